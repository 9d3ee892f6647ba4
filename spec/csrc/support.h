/* support.h - shared helpers for the core's tests: private stores, checks that report their location, and a seeded
 * generator. */
#ifndef SPEC_SUPPORT_H
#define SPEC_SUPPORT_H

#include <dirent.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "plasmid.h"
#include "shorthands.h"

#define CHECK(condition)                                                                     \
	do {                                                                                       \
		if (!(condition)) {                                                                      \
			fprintf(stderr, "%s:%d: %s (%s)\n", __FILE__, __LINE__, #condition, plasmid_detail()); \
			abort();                                                                               \
		}                                                                                        \
	} while (0)

#define WELL(call)                                                                                   \
	do {                                                                                               \
		int32_t result_ = (call);                                                                        \
		if (result_ < 0) {                                                                               \
			fprintf(stderr, "%s:%d: %s: %s, %s\n", __FILE__, __LINE__, #call, plasmid_error_name(result_), \
			        plasmid_detail());                                                                     \
			abort();                                                                                       \
		}                                                                                                \
	} while (0)

/* The directory for this test's stores. Tests run concurrently and some stop a process that holds the directory's lock, so
 * they must not share one. `verify` sets a separate root per run: see scripts/support/leftovers.ts. */
static char test_directory[96];
static pid_t test_directory_owner;
#define DIRECTORY ((const char *)test_directory)

__attribute__((constructor)) static void create_test_directory(void) {
	const char *root = getenv("PLASMID_TEST_ROOT");
	snprintf(test_directory, sizeof test_directory, "%s/plasmid-spec-XXXXXX", root == NULL ? "/dev/shm" : root);
	if (mkdtemp(test_directory) == NULL) {
		perror(test_directory);
		abort();
	}
	test_directory_owner = getpid();
}

/* Leftover files stay, so that the runner reports them. */
__attribute__((destructor)) static void remove_test_directory(void) {
	if (getpid() == test_directory_owner)
		rmdir(test_directory);
}

/* Only a hang takes this long, even on a busy machine. */
#define HANG_MS 30000
/* A timeout that outlasts the test, so that waiting for it by mistake is a hang. */
#define FOREVER_MS 3600000u

#define REF(ref) (ref).slot, (ref).id[0], (ref).id[1], (ref).id[2], (ref).id[3]

/* Returns 0 or an error code, because the number of bytes may not fit the type of other results. */
static inline int32_t trim_store(plasmid_store *store) {
	const int64_t bytes = plasmid_trim_bytes(store);
	return bytes < 0 ? (int32_t)bytes : 0;
}

/* Like plasmid_put_small, but the object stays after its handle, until it is evicted. */
static inline int32_t put_evictable(plasmid_store *store, uint32_t bytes) {
	plasmid_exchange *exchange = plasmid_exchange_of(store);
	plasmid_item item = {.inband = (uint64_t)(uintptr_t)exchange->data, .inband_bytes = bytes};
	const int32_t r = plasmid_put_many(store, &item, 1);
	if (r != 0)
		return r;
	exchange->ref = item.ref;
	return (int32_t)item.token;
}

static inline uint32_t roll(uint64_t *state) {
	*state = *state * 6364136223846793005ull + 1442695040888963407ull;
	return (uint32_t)(*state >> 33);
}

/* Returns a unique store name. */
static inline const char *fresh_name(void) {
	static char name[64];
	static int count;
	snprintf(name, sizeof name, "c%d-%d", (int)getpid(), count++);
	return name;
}

/* Scales work down in builds that instrument every memory access. */
static inline uint32_t scaled(uint32_t count) {
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__) || defined(PLASMID_DEBUG_CHECK)
	return count / 20 + 1;
#else
	return count;
#endif
}

/* Returns an anonymous in-memory file that is closed on exec. glibc 2.17 has no wrapper for this. */
static inline int memory_file(void) {
	return (int)syscall(SYS_memfd_create, "test", MFD_CLOEXEC);
}

static inline void wait_ms(uint32_t ms) {
	struct timespec t = {.tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000};
	nanosleep(&t, NULL);
}

#ifdef __SANITIZE_ADDRESS__
static uint32_t running_threads(void) {
	uint32_t count = 0;
	DIR *threads = opendir("/proc/self/task");
	if (threads == NULL)
		return 0;
	for (const struct dirent *thread; (thread = readdir(threads)) != NULL;) {
		char path[300], state;
		snprintf(path, sizeof path, "/proc/self/task/%s/stat", thread->d_name);
		FILE *file = thread->d_name[0] == '.' ? NULL : fopen(path, "re");
		if (file == NULL)
			continue;
		count += fscanf(file, "%*d (%*[^)]) %c", &state) == 1 && (state == 'R' || state == 'D');
		fclose(file);
	}
	closedir(threads);
	return count;
}
#endif

/* A starting or exiting thread holds an ASan lock, which would stay locked forever in a forked child. The wait is
 * bounded, because some tests have threads that never sleep. */
static inline void let_threads_settle(void) {
#ifdef __SANITIZE_ADDRESS__
	for (uint32_t ms = 0; ms < 200 && running_threads() > 1; ms++)
		wait_ms(1);
#endif
}

__attribute__((constructor)) static void settle_before_each_fork(void) {
	pthread_atfork(let_threads_settle, NULL, NULL);
}

#endif
