/* limit.c - growing and trimming the heap and its node table, and size queries. */
#include "heap/bins.h"

void pm_heap_grow(pm_heap *heap, pm_extent *nodes, uint32_t new_limit) {
	uint32_t added = new_limit - heap->limit;
	PM_VERIFY(new_limit >= heap->limit && new_limit <= heap->maximum);
	verify_neighbours(heap, nodes, TOP);
	nodes[TOP].size += added;
	heap->free += added;
	heap->limit = new_limit;
	PM_ASSERT(nodes[TOP].start + nodes[TOP].size == heap->limit);
}

uint32_t pm_heap_wanted_limit(const pm_heap *heap, const pm_extent *nodes, uint32_t size, uint32_t align) {
	uint64_t end = (uint64_t)nodes[TOP].start + lead_of(&nodes[TOP], align) + size;
	PM_ASSERT(size > 0 && (align & (align - 1)) == 0);
	return end <= heap->maximum ? (uint32_t)end : 0;
}

uint32_t pm_heap_trim(pm_heap *heap, pm_extent *nodes, uint32_t keep) {
	verify_neighbours(heap, nodes, TOP);
	uint64_t wanted = (uint64_t)nodes[TOP].start + keep;
	wanted = (wanted + PM_HEAP_PAGE - 1) / PM_HEAP_PAGE * PM_HEAP_PAGE;
	if (wanted >= heap->limit)
		return 0;
	uint32_t released = heap->limit - (uint32_t)wanted;
	PM_VERIFY(released <= nodes[TOP].size);
	nodes[TOP].size -= released;
	heap->free -= released;
	heap->limit -= released;
	return released;
}

void pm_heap_lower_nodes(pm_heap *heap, pm_extent *nodes) {
	uint32_t high = heap->node_high;
	PM_VERIFY(high >= PM_HEAP_MIN_NODES && high <= heap->node_reserved);
	while (high > PM_HEAP_MIN_NODES && nodes[high - 1].link[KIND] == IS_SLOT)
		high--;
	if (high == heap->node_high)
		return;
	heap->node_high = high;
	heap->node_free = 0;
	heap->spare = heap->node_reserved - high;
	for (uint32_t slot = high - 1; slot > TOP; slot--)
		if (nodes[slot].link[KIND] == IS_SLOT)
			slot_release(heap, nodes, slot);
}

void pm_heap_reserve_nodes(pm_heap *heap, uint32_t node_reserved) {
	PM_ASSERT(node_reserved >= heap->node_high && node_reserved <= FIRST_TAG);
	heap->spare += node_reserved - heap->node_reserved;
	heap->node_reserved = node_reserved;
}

uint32_t pm_heap_top(const pm_extent *nodes) {
	return nodes[TOP].size;
}

/* Returns the extent that follows `node` in the tree bins, or the first that may hold `size` granules, or 0. */
static uint32_t next_in_trees(const pm_heap *heap, const pm_extent *nodes, uint32_t node, uint32_t size) {
	if (node != 0 && nodes[node].link[NEXT] != 0)
		return valid_node(heap, nodes[node].link[NEXT]);
	uint64_t key = node != 0 ? key_of(&nodes[node]) + 1 : 2 * (uint64_t)size / MIN_KEY * MIN_KEY;
	return key > MAX_KEY ? 0 : pm_trie_at_least(heap, nodes, key < MIN_KEY ? MIN_KEY : key);
}

uint32_t pm_heap_next_free(const pm_heap *heap, const pm_extent *nodes, uint32_t node, uint32_t size) {
	if (node == TOP)
		return 0;
	uint32_t next = node != 0 && node == heap->dv ? TOP : next_in_trees(heap, nodes, node, size);
	if (next == 0)
		next = heap->dv != 0 ? valid_node(heap, heap->dv) : TOP;
	/* Callers discard the extent's pages, so its bounds must be right. */
	PM_VERIFY(is_free(nodes, next));
	verify_neighbours(heap, nodes, next);
	return next;
}

uint32_t pm_heap_largest(const pm_heap *heap, const pm_extent *nodes) {
	uint32_t largest = nodes[TOP].size, node;
	if (heap->dv && nodes[valid_node(heap, heap->dv)].size > largest)
		largest = nodes[heap->dv].size;
	node = pm_trie_at_most(heap, nodes, MAX_KEY);
	if (node) {
		if (nodes[node].size > largest)
			largest = nodes[node].size;
		/* The extent with the most whole pages may not be the longest. One with a page fewer can be longer thanks to the
		 * partial pages at its ends, so check that too. */
		node = pm_trie_at_most(heap, nodes, 2 * PM_HEAP_PAGE * (uint64_t)pages_in(&nodes[node]) - 1);
		if (node && nodes[node].size > largest)
			largest = nodes[node].size;
	}
	for (uint32_t word = 2; word-- > 0;) {
		if (!heap->small_map[word])
			continue;
		uint32_t size = 64 * word + octave_of(heap->small_map[word]);
		if (size > largest)
			largest = size;
		break;
	}
	return largest;
}
