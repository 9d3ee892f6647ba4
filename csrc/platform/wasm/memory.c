/* memory.c - a page allocator for linear memory. Mapping a file returns a pointer to the file's own bytes, so all
 * mappings are coherent. */
#include "platform/memory/huge_pages.h"
#include "platform/memory/memory.h"

#include <string.h>

#include "platform/memory/page.h"
#include "platform/wasm/host.h"
#include "platform/wasm/pages.h"

#define MAX_BLOCKS 4096u
#define DIRTY_BYTES 65536u /* `dirty` has one flag per this many bytes, set if they may be nonzero */

/* A run of pages. Blocks are sorted by address; gaps between them may belong to malloc. */
typedef struct block {
	uint32_t at, bytes;
	bool used;
} block;

static block blocks[MAX_BLOCKS];
static uint32_t count;
static uint8_t dirty[(1ull << 32) / DIRTY_BYTES];

uint64_t pm_page_bytes(void) {
	return 4096;
}

static void insert(uint32_t index, block fresh) {
	memmove(&blocks[index + 1], &blocks[index], (count - index) * sizeof *blocks);
	blocks[index] = fresh;
	count++;
}

static void remove_block(uint32_t index) {
	count--;
	memmove(&blocks[index], &blocks[index + 1], (count - index) * sizeof *blocks);
}

static bool touches_next(uint32_t index) {
	return index + 1 < count && blocks[index].at + blocks[index].bytes == blocks[index + 1].at;
}

/* Exported to the host, which calls it after growing the memory. Adds the new pages to the free blocks; they must lie
 * above all existing blocks. */
__attribute__((visibility("default"))) void host_give_pages(uint32_t from, uint32_t bytes) {
	if (count > 0 && !blocks[count - 1].used && blocks[count - 1].at + blocks[count - 1].bytes == from)
		blocks[count - 1].bytes += bytes;
	else if (count < MAX_BLOCKS)
		insert(count, (block){.at = from, .bytes = bytes});
}

void pm_pages_mark_dirty(const void *at, uint64_t bytes) {
	if (bytes > 0)
		memset(&dirty[(uintptr_t)at / DIRTY_BYTES], 1,
		       (size_t)(((uintptr_t)at + bytes - 1) / DIRTY_BYTES - (uintptr_t)at / DIRTY_BYTES + 1));
}

/* Zeroes a range, skipping pages that were never marked as dirty. Those are already zero, and writing to them would
 * make the OS commit memory. */
void pm_pages_clear(void *at, uint64_t bytes) {
	uint8_t *from = at, *end = from + bytes;
	while (from < end) {
		uint64_t rest = DIRTY_BYTES - (uintptr_t)from % DIRTY_BYTES, left = (uint64_t)(end - from);
		uint64_t step = rest < left ? rest : left;
		if (dirty[(uintptr_t)from / DIRTY_BYTES] != 0)
			memset(from, 0, step);
		if (step == DIRTY_BYTES)
			dirty[(uintptr_t)from / DIRTY_BYTES] = 0;
		from += step;
	}
}

static void *allocate(uint64_t bytes) {
	for (uint32_t i = 0; i < count; i++) {
		if (blocks[i].used || blocks[i].bytes < bytes)
			continue;
		if (blocks[i].bytes > bytes) {
			if (count == MAX_BLOCKS)
				break;
			insert(i + 1, (block){.at = blocks[i].at + (uint32_t)bytes, .bytes = blocks[i].bytes - (uint32_t)bytes});
		}
		blocks[i] = (block){.at = blocks[i].at, .bytes = (uint32_t)bytes, .used = true};
		return (void *)(uintptr_t)blocks[i].at;
	}
	errno = ENOMEM;
	return NULL;
}

/* Returns how much the memory must grow for `bytes` to fit, counting a free block at the end. */
static uint64_t missing(uint64_t bytes) {
	uint64_t available = count > 0 && !blocks[count - 1].used ? blocks[count - 1].bytes : 0;
	return bytes - (available < bytes ? available : 0);
}

void *pm_pages_alloc(uint64_t bytes) {
	bytes = (bytes + DIRTY_BYTES - 1) & ~(uint64_t)(DIRTY_BYTES - 1);
	void *at = allocate(bytes);
	while (at == NULL && bytes <= UINT32_MAX && host_grow((uint32_t)missing(bytes)) != 0)
		at = allocate(bytes);
	return at;
}

void pm_pages_free(void *at) {
	uint32_t i = 0;
	while (i < count && blocks[i].at != (uintptr_t)at)
		i++;
	if (i == count || !blocks[i].used)
		return;
	pm_pages_clear(at, blocks[i].bytes);
	blocks[i].used = false;
	if (touches_next(i) && !blocks[i + 1].used) {
		blocks[i].bytes += blocks[i + 1].bytes;
		remove_block(i + 1);
	}
	if (i > 0 && touches_next(i - 1) && !blocks[i - 1].used) {
		blocks[i - 1].bytes += blocks[i].bytes;
		remove_block(i);
	}
}

uint32_t pm_memory_max_mappings(void) {
	return UINT32_MAX;
}

bool pm_memory_limited(void) {
	return true;
}

void *pm_memory_alloc(uint64_t bytes, bool commit) {
	(void)commit;
	void *at = pm_pages_alloc(bytes);
	if (at != NULL)
		pm_pages_mark_dirty(at, bytes);
	return at;
}

/* Exported to the host, which uses it to allocate memory for the arguments of its calls into the core. */
__attribute__((visibility("default"))) void *host_memory_take(uint32_t bytes) {
	return pm_memory_alloc(bytes, false);
}

__attribute__((visibility("default"))) void host_memory_give(void *at) {
	pm_pages_free(at);
}

/* Unsupported: linear memory cannot be remapped, so a private copy cannot replace shared pages in place. */
int pm_memory_map_at(void *at, int fd, uint64_t offset, uint64_t bytes, enum pm_access access,
                     enum pm_sharing sharing) {
	(void)at, (void)fd, (void)offset, (void)bytes, (void)access, (void)sharing;
	errno = ENOTSUP;
	return -1;
}

int pm_memory_move(void *to, void *from, uint64_t bytes) {
	(void)to, (void)from, (void)bytes;
	errno = ENOTSUP;
	return -1;
}

int pm_memory_zero_at(void *at, uint64_t bytes, enum pm_access access) {
	(void)at, (void)bytes, (void)access;
	errno = ENOTSUP;
	return -1;
}

/* No-op: linear memory has no page protection. */
int pm_memory_protect(void *at, uint64_t bytes, enum pm_access access) {
	(void)at, (void)bytes, (void)access;
	return 0;
}

int pm_memory_discard(void *at, uint64_t bytes) {
	(void)at, (void)bytes;
	errno = ENOTSUP;
	return -1;
}

int pm_memory_populate(void *at, uint64_t bytes) {
	(void)at, (void)bytes;
	return -1;
}

bool pm_huge_pages_enabled(void) {
	return false;
}

void pm_huge_pages_advise(void *at, uint64_t bytes) {
	(void)at, (void)bytes;
}

bool pm_huge_page_allocate(void *at, enum pm_huge_purpose purpose) {
	(void)at, (void)purpose;
	return false;
}

bool pm_memory_faults_huge(void *at) {
	(void)at;
	return false;
}

void *pm_memory_map_again(void *from, uint64_t bytes) {
	(void)from, (void)bytes;
	return NULL;
}

bool pm_memory_was_mapped(const void *at) {
	(void)at;
	return true;
}

bool pm_memory_seems_mapped(const void *at, uint64_t bytes) {
	(void)at, (void)bytes;
	return true;
}

int pm_memory_prefault(const void *at, uint64_t bytes) {
	(void)at, (void)bytes;
	return 0;
}
