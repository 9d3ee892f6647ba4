/* With LD_PRELOAD, the core's background threads exit at once. Without it, this file has no effect.
 *
 * Callgrind runs one thread at a time, and switches at system calls. The notifier's periodic scan therefore tends to run
 * just while the main thread sends a wake-up, takes that for an undelivered one, and has the main thread check all of its
 * watches. On a busy machine, that falls into every counted batch.
 *
 * The notifier also sweeps the free pages every five seconds, after which a small put takes 7% more instructions in the
 * core. Whether that happens before a batch depends on the machine's speed. */
#include <dlfcn.h>
#include <pthread.h>
#include <string.h>

typedef void *routine(void *);
typedef int creator(pthread_t *, const pthread_attr_t *, routine *, void *);

static void *do_nothing(void *argument) {
	return argument;
}

static int is_in_core(routine *run) {
	void *address;
	memcpy(&address, &run, sizeof address);
	Dl_info found;
	return dladdr(address, &found) != 0 && strstr(found.dli_fname, "libplasmid.so") != NULL;
}

__attribute__((visibility("default"))) int pthread_create(pthread_t *thread, const pthread_attr_t *attributes,
                                                          routine *run, void *argument) {
	const void *next = dlsym(RTLD_NEXT, "pthread_create");
	creator *create;
	memcpy(&create, &next, sizeof create);
	return create(thread, attributes, is_in_core(run) ? do_nothing : run, argument);
}
