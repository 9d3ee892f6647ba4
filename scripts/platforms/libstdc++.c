/* libstdc++.c - the glibc functions that GCC's static libstdc++ calls, implemented on musl.
 *
 * Bun for musl needs a shared libstdc++ for musl, which Debian does not have. scripts/platforms/musl.ts links one from
 * this file and the static library that comes with g++. */
#include <link.h>
#include <locale.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/random.h>
#include <time.h>

/* 0 makes std::shared_ptr always use atomic reference counts. */
char __libc_single_threaded = 0;

size_t __strftime_l(char *to, size_t bytes, const char *format, const struct tm *time, locale_t locale) {
	return strftime_l(to, bytes, format, time, locale);
}

uint32_t arc4random(void) {
	uint32_t bits;
	if (getrandom(&bits, sizeof bits, 0) != sizeof bits)
		abort();
	return bits;
}

/* As in glibc's dlfcn.h. */
struct dl_find_object {
	unsigned long long flags;
	void *start, *end;
	struct link_map *link_map;
	void *eh_frame;
	unsigned long long reserved[7];
};

struct search {
	uintptr_t address;
	struct dl_find_object *found;
	int result;
};

/* Stops the iteration at the loaded object that contains the address. */
static int visit(struct dl_phdr_info *object, size_t size, void *argument) {
	struct search *search = argument;
	uintptr_t start = UINTPTR_MAX, end = 0, eh_frame = 0;
	int contains = 0;
	(void)size;
	for (int i = 0; i < object->dlpi_phnum; i++) {
		const ElfW(Phdr) *header = &object->dlpi_phdr[i];
		uintptr_t from = object->dlpi_addr + header->p_vaddr, to = from + header->p_memsz;
		if (header->p_type == PT_GNU_EH_FRAME)
			eh_frame = from;
		if (header->p_type != PT_LOAD)
			continue;
		start = from < start ? from : start;
		end = to > end ? to : end;
		contains |= search->address >= from && search->address < to;
	}
	if (!contains)
		return 0;
	if (eh_frame != 0) {
		*search->found = (struct dl_find_object){.start = (void *)start, .end = (void *)end, .eh_frame = (void *)eh_frame};
		search->result = 0;
	}
	return 1;
}

/* Finds the unwind tables for an address. */
int _dl_find_object(void *address, struct dl_find_object *found) {
	struct search search = {.address = (uintptr_t)address, .found = found, .result = -1};
	dl_iterate_phdr(visit, &search);
	return search.result;
}

/* Destructors of thread-local objects, most recently registered first. */
struct destructor {
	struct destructor *next;
	void (*call)(void *);
	void *object;
};

static pthread_key_t destructors;
static pthread_once_t once = PTHREAD_ONCE_INIT;

static void destroy_all(void *first) {
	for (struct destructor *at = first; at != NULL;) {
		struct destructor *next = at->next;
		at->call(at->object);
		free(at);
		at = next;
	}
}

static void make_key(void) {
	if (pthread_key_create(&destructors, destroy_all) != 0)
		abort();
}

int __cxa_thread_atexit_impl(void (*call)(void *), void *object, void *library) {
	(void)library;
	pthread_once(&once, make_key);
	struct destructor *added = malloc(sizeof *added);
	if (added == NULL)
		return -1;
	*added = (struct destructor){.next = pthread_getspecific(destructors), .call = call, .object = object};
	return pthread_setspecific(destructors, added);
}
