/* bins.h - the index of free extents: lists for extents that contain no whole page, tries for those that do, and the
 * designated victim. */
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

/* Removes a free extent from its bin or ring, or clears the designated victim. The node stays in the address list. */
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

/* Returns the best-fitting free extent other than the top, or 0 if none fits. */
uint32_t pm_bins_best(const pm_heap *heap, const pm_extent *nodes, uint32_t size, uint32_t align);

#endif
