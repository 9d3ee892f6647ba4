/* extent.h - operations on extent nodes: links, size keys, splitting and merging. Internal to the heap. */
#ifndef PM_HEAP_EXTENT_H
#define PM_HEAP_EXTENT_H

#include <stdbool.h>

#include "base/failpoint.h"
#include "heap/heap.h"
#include "base/unwind.h"
#include "platform/cpu/prefetch.h"

/* Indexes of a node's links; base/heap_records.h has the table of their meanings. */
enum {
	KIND = 0,
	LEFT = 0,
	RIGHT = 1,
	UP = 2,
	NEXT = 3
};

/* State tags, stored in link[KIND]. A value below FIRST_TAG is not a tag: the node is then in a tree, and the value is
 * the index of its left child. */
#define FIRST_TAG 0xfffffff0u
#define IS_SLOT PM_EXTENT_IS_SLOT /* the slot is unused and describes no extent */
#define IS_USED PM_EXTENT_IS_USED
#define IS_TOP 0xfffffff2u
#define IS_DV 0xfffffff3u
#define IN_BIN 0xfffffff4u
#define IN_RING 0xfffffff5u

/* Dummy node that heads the address-ordered list; tagged IS_USED; its UP and NEXT links may hold garbage. */
#define ANCHOR 0u
#define TOP 1u

#define MAX_SMALL (PM_HEAP_SMALL_BINS - 1u) /* in granules; every larger extent contains a whole page */
#define MIN_KEY 128u                        /* smallest sort key (key_of) of an extent that contains a whole page */
#define MAX_KEY 0x1ffffffffull

static inline uint32_t pages_in(const pm_extent *extent) {
	uint64_t first = ((uint64_t)extent->start + PM_HEAP_PAGE - 1) / PM_HEAP_PAGE;
	uint64_t end = ((uint64_t)extent->start + extent->size) / PM_HEAP_PAGE;
	return end > first ? (uint32_t)(end - first) : 0;
}

/* Returns the sort key of a free extent. Keys order extents by their number of whole pages, then by size, so the best
 * fit for p pages is the smallest key >= 128 * p. The size is in granules, 64 to a page. The key equals 128 * pages
 * plus the granules in the two partial pages at the ends, which are at most 2 * 63. */
static inline uint64_t key_of(const pm_extent *extent) {
	return extent->size + (uint64_t)PM_HEAP_PAGE * pages_in(extent);
}

static inline uint32_t octave_of(uint64_t key) {
	return 63u - (uint32_t)__builtin_clzll(key);
}

/* Returns `size` (in granules) as a number of pages, rounded up. An extent with that many whole pages always fits
 * it. */
static inline uint32_t pages_for(uint32_t size) {
	return (uint32_t)(((uint64_t)size + PM_HEAP_PAGE - 1) / PM_HEAP_PAGE);
}

static inline uint32_t lead_of(const pm_extent *extent, uint32_t align) {
	return -extent->start & (align - 1);
}

static inline bool fits(const pm_extent *extent, uint32_t size, uint32_t align) {
	return (uint64_t)lead_of(extent, align) + size <= extent->size;
}

static inline bool is_free(const pm_extent *nodes, uint32_t node) {
	return nodes[node].link[KIND] != IS_USED;
}

/* ---- corruption checks ---------------------------------------------------------------------------- */

/* Verifies that a node index is in range, and returns it. */
static inline uint32_t valid_node(const pm_heap *heap, uint32_t node) {
	PM_VERIFY(node < heap->node_high);
	return node;
}

/* Verifies that an extent's neighbours link back to it and are contiguous with it. */
static inline void verify_neighbours(const pm_heap *heap, const pm_extent *nodes, uint32_t node) {
	const pm_extent *extent = &nodes[node], *previous = &nodes[valid_node(heap, extent->prev)];
	uint32_t end = extent->prev == ANCHOR ? 0 : previous->start + previous->size;
	PM_VERIFY(previous->next == node && end == extent->start);
	if (node == TOP) {
		PM_VERIFY((uint64_t)extent->start + extent->size == heap->limit);
		return;
	}
	const pm_extent *next = &nodes[valid_node(heap, extent->next)];
	PM_VERIFY(next->prev == node && extent->start + extent->size == next->start);
}

/* ---- slots of the node table -------------------------------------------------------------------- */

static inline uint32_t slot_acquire(pm_heap *heap, pm_extent *nodes) {
	uint32_t slot = heap->node_free;
	PM_ASSERT(heap->spare > 0);
	heap->spare--;
	if (slot) {
		PM_VERIFY(nodes[valid_node(heap, slot)].link[KIND] == IS_SLOT);
		heap->node_free = nodes[slot].link[NEXT];
		pm_prefetch_write(&nodes[heap->node_free]); /* garbage collections free slots in bulk, so they are cold */
		return slot;
	}
	PM_VERIFY(heap->node_high < heap->node_reserved);
	return heap->node_high++;
}

static inline void slot_release(pm_heap *heap, pm_extent *nodes, uint32_t slot) {
	PM_ASSERT(slot > TOP && slot < heap->node_high);
	nodes[slot].link[KIND] = IS_SLOT;
	nodes[slot].link[NEXT] = heap->node_free;
	heap->node_free = slot;
	heap->spare++;
}

/* ---- splitting and merging ------------------------------------------------------------------------ */

/* Splits the first `size` granules off a free extent and returns their node; `node` keeps the rest. */
static inline uint32_t split_front(pm_heap *heap, pm_extent *nodes, uint32_t node, uint32_t size) {
	verify_neighbours(heap, nodes, node);
	PM_VERIFY(size > 0 && size <= nodes[node].size);
	uint32_t slot = slot_acquire(heap, nodes), previous = nodes[node].prev;
	nodes[slot].start = nodes[node].start;
	nodes[slot].size = size;
	nodes[slot].prev = previous;
	nodes[slot].next = node;
	nodes[previous].next = slot;
	nodes[node].prev = slot;
	nodes[node].start += size;
	nodes[node].size -= size;
	return slot;
}

/* Like split_front, but splits off the last `size` granules. */
static inline uint32_t split_back(pm_heap *heap, pm_extent *nodes, uint32_t node, uint32_t size) {
	verify_neighbours(heap, nodes, node);
	PM_VERIFY(size > 0 && size < nodes[node].size && nodes[node].next != 0);
	uint32_t slot = slot_acquire(heap, nodes), next = nodes[node].next;
	nodes[node].size -= size;
	nodes[slot].start = nodes[node].start + nodes[node].size;
	nodes[slot].size = size;
	nodes[slot].prev = node;
	nodes[slot].next = next;
	nodes[next].prev = slot;
	nodes[node].next = slot;
	return slot;
}

/* Merges the next extent into `node`, and releases the absorbed extent's slot. */
static inline void merge_next(pm_heap *heap, pm_extent *nodes, uint32_t node) {
	uint32_t next = valid_node(heap, nodes[node].next), after = valid_node(heap, nodes[next].next);
	PM_VERIFY(next > TOP && nodes[next].prev == node && nodes[node].start + nodes[node].size == nodes[next].start);
	nodes[node].size += nodes[next].size;
	nodes[node].next = after;
	nodes[after].prev = node;
	slot_release(heap, nodes, next);
}

/* Merges the previous extent into `node`, and releases the absorbed extent's slot. */
static inline void merge_previous(pm_heap *heap, pm_extent *nodes, uint32_t node) {
	uint32_t previous = valid_node(heap, nodes[node].prev), before = valid_node(heap, nodes[previous].prev);
	PM_VERIFY(previous > TOP && nodes[previous].next == node &&
	          nodes[previous].start + nodes[previous].size == nodes[node].start);
	nodes[node].start = nodes[previous].start;
	nodes[node].size += nodes[previous].size;
	nodes[node].prev = before;
	nodes[before].next = node;
	slot_release(heap, nodes, previous);
}

static inline uint32_t mark_used(pm_heap *heap, pm_extent *nodes, uint32_t node) {
	uint32_t size = nodes[node].size;
	verify_neighbours(heap, nodes, node);
	nodes[node].link[KIND] = IS_USED;
	PM_EXTENT_OWNER(nodes[node]) = 0;
	heap->used += size;
	heap->free -= size;
	heap->used_count++;
	PM_ASSERT(heap->used + heap->free == heap->limit);
	return node;
}

#endif
