/* allocate.c - allocates and frees extents. heap/heap.h defines the terms. */
#include "heap/bins.h"

/* Returns whether splitting a small request off the end of the extent breaks up fewer whole pages than splitting it off
 * the front. `lead` and `tail` are the granules before the extent's first whole page and after its last one. */
static inline bool saves_pages_from_back(const pm_extent *extent, uint32_t size) {
	uint32_t lead = -extent->start & (PM_HEAP_PAGE - 1);
	uint32_t tail = (extent->start + extent->size) & (PM_HEAP_PAGE - 1);
	if (!pages_in(extent))
		return false;
	return pages_for(size > tail ? size - tail : 0) < pages_for(size > lead ? size - lead : 0);
}

/* Makes `node` the designated victim, and returns the previous one to its bin. */
static void set_dv(pm_heap *heap, pm_extent *nodes, uint32_t node) {
	if (heap->dv) {
		PM_VERIFY(nodes[valid_node(heap, heap->dv)].link[KIND] == IS_DV);
		heap->free_count--;
		free_insert(heap, nodes, heap->dv);
	}
	nodes[node].link[KIND] = IS_DV;
	heap->dv = node;
	heap->free_count++;
}

/* Frees the granules before the extent's first multiple of `align`. The extent must already be removed from its bin. */
static inline void drop_lead(pm_heap *heap, pm_extent *nodes, uint32_t node, uint32_t align) {
	uint32_t lead = lead_of(&nodes[node], align);
	if (lead)
		free_insert(heap, nodes, split_front(heap, nodes, node, lead));
}

/* Frees the granules after the extent's last multiple of `align`. The extent must already be removed from its bin. */
static inline void drop_tail(pm_heap *heap, pm_extent *nodes, uint32_t node, uint32_t align) {
	uint32_t tail = (nodes[node].start + nodes[node].size) & (align - 1);
	if (tail)
		free_insert(heap, nodes, split_back(heap, nodes, node, tail));
}

static inline uint32_t take_from_dv(pm_heap *heap, pm_extent *nodes, uint32_t size) {
	uint32_t node = heap->dv;
	PM_VERIFY(nodes[node].link[KIND] == IS_DV);
	if (nodes[node].size > size)
		return mark_used(heap, nodes, split_front(heap, nodes, node, size));
	free_remove(heap, nodes, node);
	return mark_used(heap, nodes, node);
}

static uint32_t take_from_top(pm_heap *heap, pm_extent *nodes, uint32_t size, uint32_t align) {
	if (!fits(&nodes[TOP], size, align))
		return 0;
	drop_lead(heap, nodes, TOP, align);
	return mark_used(heap, nodes, split_front(heap, nodes, TOP, size));
}

/* Returns whether to allocate from the back of a free extent rather than from its front. A page-aligned allocation goes
 * next to the larger neighbour, which leaves the free remainder next to the smaller one. Over 1,000 traces of two
 * workloads (perf/native/programs/heap.c, p = 0.45 and 0.48), this rule raised the mean heap occupancy from 0.925 to
 * 0.928 and from 0.888 to 0.898. The opposite rule lowered it to 0.921 and 0.878. */
static inline bool splits_from_back(const pm_extent *nodes, uint32_t node, uint32_t size, uint32_t align) {
	if (align == 1)
		return saves_pages_from_back(&nodes[node], size);
	return nodes[nodes[node].next].size > nodes[nodes[node].prev].size;
}

/* Allocates from a free extent that is in a bin. If the request is small, the remainder becomes the designated
 * victim. Otherwise it goes back to a bin. */
static uint32_t take_from_bin(pm_heap *heap, pm_extent *nodes, uint32_t node, uint32_t size, uint32_t align) {
	uint32_t rest = node;
	verify_neighbours(heap, nodes, node); /* splits_from_back reads the neighbours */
	bool back = splits_from_back(nodes, node, size, align);
	PM_VERIFY(fits(&nodes[node], size, align));
	free_remove(heap, nodes, node);
	if (back)
		drop_tail(heap, nodes, node, align);
	else
		drop_lead(heap, nodes, node, align);
	if (nodes[node].size == size)
		return mark_used(heap, nodes, node);
	node = back ? split_back(heap, nodes, rest, size) : split_front(heap, nodes, rest, size);
	if (align == 1 && size <= MAX_SMALL)
		set_dv(heap, nodes, rest);
	else
		free_insert(heap, nodes, rest);
	return mark_used(heap, nodes, node);
}

uint32_t pm_heap_allocate(pm_heap *heap, pm_extent *nodes, uint32_t size, uint32_t align) {
	uint32_t node;
	PM_ASSERT(size > 0 && (align & (align - 1)) == 0);
	PM_ASSERT(size % align == 0);
	PM_VERIFY(heap->node_high <= heap->node_reserved);
	if (heap->spare < 3)
		return PM_HEAP_NEEDS_NODES;
	if (align == 1 && size <= MAX_SMALL) {
		node = valid_node(heap, heap->small[size]);
		if (node) {
			PM_VERIFY(nodes[node].size == size);
			heap->free_count--;
			bin_remove(heap, nodes, node);
			return mark_used(heap, nodes, node);
		}
		if (heap->dv && nodes[valid_node(heap, heap->dv)].size >= size)
			return take_from_dv(heap, nodes, size);
	}
	node = pm_bins_best(heap, nodes, size, align);
	if (node)
		return take_from_bin(heap, nodes, node, size, align);
	return take_from_top(heap, nodes, size, align);
}

uint32_t pm_heap_allocate_at(pm_heap *heap, pm_extent *nodes, uint32_t node, uint32_t start, uint32_t size) {
	uint32_t lead = start - nodes[node].start;
	PM_VERIFY(is_free(nodes, node) && start >= nodes[node].start && (uint64_t)lead + size <= nodes[node].size);
	if (node != TOP)
		free_remove(heap, nodes, node);
	if (lead)
		free_insert(heap, nodes, split_front(heap, nodes, node, lead));
	if (node != TOP && nodes[node].size == size)
		return mark_used(heap, nodes, node);
	uint32_t used = split_front(heap, nodes, node, size);
	if (node != TOP)
		free_insert(heap, nodes, node);
	return mark_used(heap, nodes, used);
}

void pm_heap_free(pm_heap *heap, pm_extent *nodes, uint32_t node) {
	PM_VERIFY(heap->node_high <= heap->node_reserved);
	PM_VERIFY(node > TOP && node < heap->node_high && nodes[node].link[KIND] == IS_USED);
	verify_neighbours(heap, nodes, node);
	uint32_t size = nodes[node].size, previous = nodes[node].prev, next = nodes[node].next;
	heap->used -= size;
	heap->free += size;
	heap->used_count--;
	/* Coalesce with the free neighbours. The top and the designated victim absorb the freed extent and keep their
	 * nodes, so they stay out of the bins. */
	if (next == TOP || (next == heap->dv && next)) {
		merge_previous(heap, nodes, next);
		if (!is_free(nodes, previous))
			return;
		free_remove(heap, nodes, previous);
		merge_previous(heap, nodes, next);
		return;
	}
	if (is_free(nodes, next)) {
		free_remove(heap, nodes, next);
		merge_next(heap, nodes, node);
	}
	if (previous == heap->dv && previous) {
		merge_next(heap, nodes, previous);
		return;
	}
	if (is_free(nodes, previous)) {
		free_remove(heap, nodes, previous);
		merge_previous(heap, nodes, node);
	}
	free_insert(heap, nodes, node);
}

void pm_heap_shrink(pm_heap *heap, pm_extent *nodes, uint32_t node, uint32_t size) {
	uint32_t rest = split_back(heap, nodes, node, nodes[node].size - size);
	nodes[rest].link[KIND] = IS_USED;
	heap->used_count++;
	pm_heap_free(heap, nodes, rest);
}

/* Removes a free extent from its bin and counts its granules as used. The caller then merges it into a used extent. */
static void count_as_used(pm_heap *heap, pm_extent *nodes, uint32_t neighbour) {
	free_remove(heap, nodes, neighbour);
	heap->used += nodes[neighbour].size;
	heap->free -= nodes[neighbour].size;
}

void pm_heap_widen(pm_heap *heap, pm_extent *nodes, uint32_t node) {
	verify_neighbours(heap, nodes, node);
	uint32_t next = nodes[node].next, previous = nodes[node].prev;
	if (next == TOP && nodes[TOP].size > 0) {
		mark_used(heap, nodes, split_front(heap, nodes, TOP, nodes[TOP].size));
		heap->used_count--;
		merge_next(heap, nodes, node);
	} else if (next != TOP && is_free(nodes, next)) {
		count_as_used(heap, nodes, next);
		merge_next(heap, nodes, node);
	}
	if (is_free(nodes, previous)) {
		count_as_used(heap, nodes, previous);
		merge_previous(heap, nodes, node);
	}
}

void pm_heap_cut(pm_heap *heap, pm_extent *nodes, uint32_t node, uint32_t from, uint32_t to) {
	uint32_t start = nodes[node].start, end = start + nodes[node].size;
	PM_VERIFY(start <= from && from < to && to <= end);
	if (to < end)
		pm_heap_shrink(heap, nodes, node, to - start);
	if (from == start)
		return;
	uint32_t front = split_front(heap, nodes, node, from - start);
	nodes[front].link[KIND] = IS_USED;
	heap->used_count++;
	pm_heap_free(heap, nodes, front);
}
