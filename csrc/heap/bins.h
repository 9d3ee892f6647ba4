/* bins.h - the index of free extents. Extents that contain no whole page are kept in lists, and the others in tries.
 * One extent, the designated victim, is in neither; see heap/heap.h. */
#ifndef PM_HEAP_BINS_H
#define PM_HEAP_BINS_H

#include "heap/trie.h"

static inline void bin_insert(pm_heap *heap, pm_extent *nodes, uint32_t node) {
	uint32_t size = nodes[node].size, next = heap->small[size];
	PM_ASSERT(size > 0 && size <= MAX_SMALL);
	nodes[node].link[KIND] = IN_BIN;
	nodes[node].link[UP] = 0;
	nodes[node].link[NEXT] = next;
	nodes[valid_node(heap, next)].link[UP] = node; /* if next is 0, this harmlessly writes to the dummy node 0 */
	heap->small[size] = node;
	heap->small_map[size / 64] |= 1ull << size % 64;
}

static inline void bin_remove(pm_heap *heap, pm_extent *nodes, uint32_t node) {
	uint32_t size = nodes[node].size, next = valid_node(heap, nodes[node].link[NEXT]), previous = nodes[node].link[UP];
	PM_VERIFY(nodes[node].link[KIND] == IN_BIN && size > 0 && size <= MAX_SMALL);
	nodes[next].link[UP] = previous;
	if (previous) {
		PM_VERIFY(nodes[valid_node(heap, previous)].link[NEXT] == node);
		nodes[previous].link[NEXT] = next;
		return;
	}
	PM_VERIFY(heap->small[size] == node);
	heap->small[size] = next;
	if (!next)
		heap->small_map[size / 64] &= ~(1ull << size % 64);
}

static inline void free_insert(pm_heap *heap, pm_extent *nodes, uint32_t node) {
	heap->free_count++;
	if (pages_in(&nodes[node]))
		pm_trie_insert(heap, nodes, node);
	else
		bin_insert(heap, nodes, node);
}

/* Removes a free extent from the index of free extents, wherever it is kept. The extent stays linked to its neighbours
 * in memory. */
static inline void free_remove(pm_heap *heap, pm_extent *nodes, uint32_t node) {
	uint32_t kind = nodes[node].link[KIND];
	heap->free_count--;
	if (kind == IN_BIN)
		bin_remove(heap, nodes, node);
	else if (kind == IN_RING)
		ring_remove(heap, nodes, node);
	else if (kind == IS_DV)
		heap->dv = 0;
	else
		pm_trie_remove(heap, nodes, node);
}

/* Returns the best-fitting free extent, or 0 if none fits. Does not consider the extent at the heap's end (the top). */
uint32_t pm_bins_best(const pm_heap *heap, const pm_extent *nodes, uint32_t size, uint32_t align);

#endif
