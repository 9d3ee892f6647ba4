/* memory.h - file mappings and anonymous memory. */
#ifndef PM_PLATFORM_MEMORY_H
#define PM_PLATFORM_MEMORY_H

#include "platform/platform.h"

#define PM_HUGE_PAGE_BYTES (2u << 20)

/* Page protection. */
enum pm_access {
	PM_ACCESS_NONE,
	PM_ACCESS_READ,
	PM_ACCESS_WRITE /* read and write */
};

/* Where writes to a file mapping are visible. */
enum pm_sharing {
	PM_SHARED, /* in the file, and in all its mappings */
	PM_PRIVATE /* only in this mapping (copy-on-write) */
};

void *pm_memory_map(int fd, uint64_t offset, uint64_t bytes, enum pm_access access, enum pm_sharing sharing);

/* Like pm_memory_map, but atomically replaces the pages at `at`: other threads see either the old or the new pages. */
int pm_memory_map_at(void *at, int fd, uint64_t offset, uint64_t bytes, enum pm_access access, enum pm_sharing sharing);

/* Allocates zeroed read-write pages. With `commit`, the kernel reserves and populates all of them now; otherwise it
 * populates each on first use. */
void *pm_memory_alloc(uint64_t bytes, bool commit);

/* Atomically replaces the pages at `at` with zeroed ones. */
int pm_memory_zero_at(void *at, uint64_t bytes, enum pm_access access);

/* Moves pages to `to`, atomically replacing the mapping there. */
int pm_memory_move(void *to, void *from, uint64_t bytes);

/* Maps a shared file mapping a second time, and moves its page tables there. The first one stays valid. Fails before
 * Linux 5.13. */
void *pm_memory_map_again(void *from, uint64_t bytes);

/* Returns how many mappings the kernel allows a process (vm.max_map_count). */
uint32_t pm_memory_max_mappings(void);

/* Returns whether this process has an address space limit (`ulimit -v`). */
bool pm_memory_limited(void);

/* Unmaps a file mapping or anonymous memory. */
void pm_memory_free(void *at, uint64_t bytes);

int pm_memory_protect(void *at, uint64_t bytes, enum pm_access access);

/* Discards all writes to private pages, which revert to the file's contents or to zeros. Shared pages are only
 * unmapped until their next use. */
int pm_memory_discard(void *at, uint64_t bytes);

/* Allocates the pages that contain this range and maps them for writing, without changing their contents. Fails instead
 * of raising SIGBUS, and before Linux 5.14. */
int pm_memory_populate(void *at, uint64_t bytes);

/* Populates the first and the last page of PM_HUGE_PAGE_BYTES. Returns true if a single fault mapped both. */
bool pm_memory_faults_huge(void *at);

/* Prefaults the page of this address, and returns true if it was mapped already. */
bool pm_memory_was_mapped(const void *at);

/* Prefaults a fixed number of pages spread over the range, and returns true if all were mapped already. */
bool pm_memory_seems_mapped(const void *at, uint64_t bytes);

/* Best-effort prefault, to avoid page faults on first use. `at` must be page-aligned. Ranges that are already partly
 * mapped may be skipped. Callers may ignore a failure. */
int pm_memory_prefault(const void *at, uint64_t bytes);

#endif
