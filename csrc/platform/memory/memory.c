#include "platform/memory/memory.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "platform/files/file.h"
#include "platform/memory/page.h"

#ifndef MADV_POPULATE_READ
#define MADV_POPULATE_READ 22 /* Linux 5.14 */
#define MADV_POPULATE_WRITE 23
#endif

#ifndef MREMAP_DONTUNMAP
#define MREMAP_DONTUNMAP 4
#endif

#define DEFAULT_MAX_MAPPINGS 65530u
#define SAMPLED_PAGES 8u
#define PREFAULT_STEP (1u << 20)
#define FAULT_WINDOW 65536u /* bytes that the kernel maps per read fault (fault-around) */

static int protection_of(enum pm_access access) {
	return access == PM_ACCESS_NONE ? PROT_NONE : access == PM_ACCESS_READ ? PROT_READ : PROT_READ | PROT_WRITE;
}

static void *map(void *at, int fd, uint64_t offset, uint64_t bytes, enum pm_access access, int flags) {
	void *mapped = mmap(at, bytes, protection_of(access), flags, fd, (off_t)offset);
	return mapped == MAP_FAILED ? NULL : mapped;
}

static int flags_of(enum pm_sharing sharing) {
	return (sharing == PM_SHARED ? MAP_SHARED : MAP_PRIVATE) | MAP_NORESERVE;
}

/* Suggests a free address for a mapping, or NULL. A huge page is mapped whole only if its address is aligned too. */
static void *aligned_like(uint64_t offset, uint64_t bytes) {
	if (bytes < PM_HUGE_PAGE_BYTES)
		return NULL;
	uint8_t *area = map(NULL, -1, 0, bytes + PM_HUGE_PAGE_BYTES, PM_ACCESS_NONE, flags_of(PM_PRIVATE) | MAP_ANONYMOUS);
	if (area == NULL)
		return NULL;
	munmap(area, bytes + PM_HUGE_PAGE_BYTES);
	return area + (offset - (uintptr_t)area) % PM_HUGE_PAGE_BYTES;
}

void *pm_memory_map(int fd, uint64_t offset, uint64_t bytes, enum pm_access access, enum pm_sharing sharing) {
	return map(aligned_like(offset, bytes), fd, offset, bytes, access, flags_of(sharing));
}

int pm_memory_map_at(void *at, int fd, uint64_t offset, uint64_t bytes, enum pm_access access,
                     enum pm_sharing sharing) {
	return map(at, fd, offset, bytes, access, flags_of(sharing) | MAP_FIXED) != NULL ? 0 : -1;
}

void *pm_memory_alloc(uint64_t bytes, bool commit) {
	return map(NULL, -1, 0, bytes, PM_ACCESS_WRITE,
	           MAP_PRIVATE | MAP_ANONYMOUS | (commit ? MAP_POPULATE : MAP_NORESERVE));
}

int pm_memory_zero_at(void *at, uint64_t bytes, enum pm_access access) {
	return map(at, -1, 0, bytes, access, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED | MAP_NORESERVE) != NULL ? 0 : -1;
}

int pm_memory_move(void *to, void *from, uint64_t bytes) {
	return mremap(from, bytes, bytes, MREMAP_MAYMOVE | MREMAP_FIXED, to) != MAP_FAILED ? 0 : -1;
}

/* With the same alignment, the kernel moves whole tables instead of their entries. Some C libraries would drop the hint. */
void *pm_memory_map_again(void *from, uint64_t bytes) {
	void *hint = aligned_like((uintptr_t)from, bytes);
	long mapped = syscall(SYS_mremap, from, bytes, bytes, MREMAP_MAYMOVE | MREMAP_DONTUNMAP, hint);
	return mapped == -1 ? NULL : (void *)mapped;
}

uint32_t pm_memory_max_mappings(void) {
	char text[16];
	const uint32_t count =
			(uint32_t)strtoul(pm_file_read_text("/proc/sys/vm/max_map_count", text, sizeof text), NULL, 10);
	return count != 0 ? count : DEFAULT_MAX_MAPPINGS;
}

bool pm_memory_limited(void) {
	struct rlimit limit;
	return getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY;
}

void pm_memory_free(void *at, uint64_t bytes) {
	int error = errno;
	munmap(at, bytes);
	errno = error;
}

int pm_memory_protect(void *at, uint64_t bytes, enum pm_access access) {
	return mprotect(at, bytes, protection_of(access));
}

int pm_memory_discard(void *at, uint64_t bytes) {
	return madvise(at, bytes, MADV_DONTNEED);
}

/* Returns this thread's page fault count. */
static long fault_count(void) {
	struct rusage usage = {.ru_minflt = 0};
	getrusage(RUSAGE_THREAD, &usage);
	return usage.ru_minflt + usage.ru_majflt;
}

int pm_memory_populate(void *at, uint64_t bytes) {
	uintptr_t before = (uintptr_t)at % pm_page_bytes();
	return madvise((uint8_t *)at - before, before + bytes, MADV_POPULATE_WRITE);
}

bool pm_memory_faults_huge(void *at) {
	long before = fault_count();
	return pm_memory_populate(at, 1) == 0 && pm_memory_populate((uint8_t *)at + PM_HUGE_PAGE_BYTES - 1, 1) == 0 &&
	       fault_count() == before + 1;
}

bool pm_memory_was_mapped(const void *at) {
	uint64_t page = pm_page_bytes();
	long before = fault_count();
	return madvise((void *)((uintptr_t)at / page * page), page, MADV_POPULATE_READ) == 0 && fault_count() == before;
}

bool pm_memory_seems_mapped(const void *at, uint64_t bytes) {
	for (uint32_t i = 1; i <= SAMPLED_PAGES; i++)
		if (!pm_memory_was_mapped((const uint8_t *)at + (bytes - 1) / SAMPLED_PAGES * i))
			return false;
	return true;
}

/* Prefaults a range by populating one page per FAULT_WINDOW; the kernel maps the rest of each window by itself. This is
 * twice as fast as populating every page. */
static int prefault_windows(uint8_t *from, uint64_t bytes, uint64_t page) {
	for (uint64_t at = 0; at < bytes; at += FAULT_WINDOW)
		if (madvise(from + at, page, MADV_POPULATE_READ) != 0)
			return -1;
	return 0;
}

/* Prefaults the range in steps of PREFAULT_STEP bytes. Populating pages takes time even if they are already mapped. So
 * populate the last page of each step first; if that causes no page fault, assume that the whole step is mapped. */
int pm_memory_prefault(const void *at, uint64_t bytes) {
	uint8_t *from = (uint8_t *)(uintptr_t)at;
	uint64_t page = pm_page_bytes();
	for (uint64_t step; bytes > 0; from += step, bytes -= step) {
		step = bytes < PREFAULT_STEP ? bytes : PREFAULT_STEP;
		uint64_t last = (step - 1) / page * page;
		long before = fault_count();
		if (madvise(from + last, step - last, MADV_POPULATE_READ) != 0)
			return -1;
		if (fault_count() != before && prefault_windows(from, last, page) != 0)
			return -1;
	}
	return 0;
}
