#include "heap/bins.h"

/* Returns the first extent in the small bin for `size`. According to small_map, that bin must be non-empty. */
static inline uint32_t first_in_bin(const pm_heap *heap, uint32_t size) {
	PM_VERIFY(heap->small[size] != 0);
	return valid_node(heap, heap->small[size]);
}

static inline uint32_t small_at_least(const pm_heap *heap, uint32_t size) {
	uint64_t word = size / 64 == 0 ? heap->small_map[0] & (~0ull << size % 64) : 0;
	if (word)
		return first_in_bin(heap, (uint32_t)__builtin_ctzll(word));
	if (size > MAX_SMALL)
		return 0;
	word = heap->small_map[1] & (size < 64 ? ~0ull : ~0ull << size % 64);
	return word ? first_in_bin(heap, 64 + (uint32_t)__builtin_ctzll(word)) : 0;
}

/* Returns the best-fitting free extent for a request of `size` granules with no alignment, or 0. The tries are ordered
 * by whole pages, and an extent can have up to 126 granules besides those pages. So the search starts at the lowest
 * page count that could hold `size`. If the match is too short, the search repeats from the match's page count. This
 * takes at most three rounds, because an extent with pages_for(size) pages always fits. */
static uint32_t best_unaligned(const pm_heap *heap, const pm_extent *nodes, uint32_t size) {
	uint32_t node = small_at_least(heap, size);
	if (node || !heap->tree_map)
		return node;
	uint64_t pages = size > MAX_SMALL ? pages_for(size - MAX_SMALL) : 1, wanted;
	PM_ASSERT(pages > 0);
	for (;;) {
		wanted = PM_HEAP_PAGE * pages + size;
		if (wanted < 2 * PM_HEAP_PAGE * pages)
			wanted = 2 * PM_HEAP_PAGE * pages;
		node = pm_trie_at_least(heap, nodes, wanted);
		if (!node || nodes[node].size >= size)
			return node;
		PM_VERIFY(pages_in(&nodes[node]) > pages);
		pages = pages_in(&nodes[node]);
	}
}

/* Returns a free extent for a request whose alignment is below PM_HEAP_PAGE, or 0. An extent that such a request has left
 * is aligned, so the best fit by size alone is tried first. */
static __attribute__((noinline)) uint32_t best_finely_aligned(const pm_heap *heap, const pm_extent *nodes,
                                                              uint32_t size, uint32_t align) {
	uint32_t node = best_unaligned(heap, nodes, size), dv = valid_node(heap, heap->dv);
	if (node && !fits(&nodes[node], size, align))
		node = best_unaligned(heap, nodes, size + align - 1);
	return !node && dv && fits(&nodes[dv], size, align) ? dv : node;
}

uint32_t pm_bins_best(const pm_heap *heap, const pm_extent *nodes, uint32_t size, uint32_t align) {
	if (align > 1 && align < PM_HEAP_PAGE)
		return best_finely_aligned(heap, nodes, size, align);
	uint32_t node = align == 1 ? best_unaligned(heap, nodes, size)
	                           : pm_trie_at_least(heap, nodes, 2 * ((uint64_t)size + align - PM_HEAP_PAGE)),
					 dv = valid_node(heap, heap->dv);
	PM_VERIFY(!node || fits(&nodes[node], size, align));
	if (dv && fits(&nodes[dv], size, align) && (!node || key_of(&nodes[dv]) <= key_of(&nodes[node])))
		node = dv;
	/* A tree node has a list (its ring) of other extents with the same key, most recently freed first. Prefer the head of
	 * that list: it is the likeliest to be in the CPU cache, and removing it leaves the tree unchanged. */
	if (node && nodes[node].link[KIND] < FIRST_TAG && nodes[node].link[NEXT])
		node = valid_node(heap, nodes[node].link[NEXT]);
	return node;
}
