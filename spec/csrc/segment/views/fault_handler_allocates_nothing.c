/* A thread that has never called the core causes a fault that does not concern the core. The library was loaded at run time. The core's handler
 * passes the fault on without an allocation, because the fault may have interrupted the allocator. */
#include <dlfcn.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <sys/mman.h>

#include "support.h"

#define PAGE 4096u

static uint8_t *page;
static volatile uint32_t allocations, faults;
static _Thread_local volatile bool counting; /* the core's own thread may still be starting, and allocates then */

#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__) && defined(__GLIBC__)
/* These replace the C library's own, also for the dynamic loader, because it allocates thread-local variables. */
void *__libc_malloc(size_t bytes);
void *__libc_calloc(size_t count, size_t bytes);
void *__libc_memalign(size_t align, size_t bytes);
void *malloc(size_t bytes) {
	allocations = allocations + counting;
	return __libc_malloc(bytes);
}
void *calloc(size_t count, size_t bytes) {
	allocations = allocations + counting;
	return __libc_calloc(count, bytes);
}
void *aligned_alloc(size_t align, size_t bytes) {
	allocations = allocations + counting;
	return __libc_memalign(align, bytes);
}
#endif

/* This handler was installed before the core's. */
static void let_write(int number, siginfo_t *info, void *context) {
	(void)number, (void)context;
	if ((uintptr_t)info->si_addr - (uintptr_t)page >= PAGE)
		abort();
	faults = faults + 1;
	mprotect(page, PAGE, PROT_READ | PROT_WRITE);
}

static void *write_to_page(void *unused) {
	counting = true;
	*(volatile uint8_t *)page = 1;
	counting = false;
	return unused;
}

int main(void) {
	struct sigaction action = {.sa_sigaction = let_write, .sa_flags = SA_SIGINFO};
	plasmid_options options = {.capacity = 4u << 20, .flags = PLASMID_OPEN_LAST_CLOSE};
	plasmid_store *store;
	pthread_t thread;
	page = mmap(NULL, PAGE, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	CHECK(page != MAP_FAILED && sigaction(SIGSEGV, &action, NULL) == 0);
	void *library = dlopen(PLASMID_LIBRARY, RTLD_NOW | RTLD_LOCAL);
	CHECK(library != NULL);
	int32_t (*open)(const char *, const char *, const plasmid_options *, plasmid_store **) =
			(int32_t(*)(const char *, const char *, const plasmid_options *, plasmid_store **))dlsym(library, "plasmid_open");
	int32_t (*close)(plasmid_store *) = (int32_t(*)(plasmid_store *))dlsym(library, "plasmid_close");
	CHECK(open != NULL && close != NULL && open(DIRECTORY, fresh_name(), &options, &store) == 0);
	CHECK(pthread_create(&thread, NULL, write_to_page, NULL) == 0 && pthread_join(thread, NULL) == 0);
	CHECK(faults == 1 && allocations == 0);
	CHECK(close(store) == 0);
	return 0;
}
