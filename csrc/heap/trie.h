/* trie.h - bitwise tries of the free extents that contain a whole page, two per power of two of the key.
 *
 * The bits of a key below its two highest set its path through a trie. A node at depth d shares its first d path bits
 * with all its descendants. Its remaining bits are unconstrained, so its key may be less or greater than theirs. */
#ifndef PM_HEAP_TRIE_H
#define PM_HEAP_TRIE_H

#include "heap/extent.h"

/* The key's two highest bits select the bin; the remaining bits are its path in that bin's trie. */
static inline uint32_t tree_bin_of(uint64_t key) {
	PM_VERIFY(key >= MIN_KEY && key <= MAX_KEY);
	uint32_t octave = octave_of(key);
	return (octave - 7) * 2 + (uint32_t)(key >> (octave - 1) & 1);
}

/* Upper bound on the depth of a trie, used to detect cycles. A key has at most 33 bits, and each level consumes one. */
#define MAX_DEPTH 34u

/* Returns a child of the node, or 0. */
static inline uint32_t child_of(const pm_heap *heap, const pm_extent *nodes, uint32_t node, uint32_t side) {
	uint32_t child = valid_node(heap, nodes[node].link[side]);
	PM_VERIFY(child == 0 || (nodes[child].link[KIND] < FIRST_TAG && nodes[child].link[UP] == node));
	return child;
}

/* Returns the bits of the key that choose its path through the trie (all but the two highest), shifted up to bit 63. */
static inline uint64_t path_bits_of(uint64_t key) {
	return key << (65 - octave_of(key));
}

static inline void ring_remove(const pm_heap *heap, pm_extent *nodes, uint32_t node) {
	uint32_t next = valid_node(heap, nodes[node].link[NEXT]), previous = valid_node(heap, nodes[node].link[UP]);
	PM_VERIFY(nodes[previous].link[NEXT] == node);
	nodes[previous].link[NEXT] = next;
	nodes[next].link[UP] = previous;
}

void pm_trie_insert(pm_heap *heap, pm_extent *nodes, uint32_t node);

/* Removes a node from its trie. If other extents with the same key are listed under the node (in its ring), the first
 * of them takes its place. Use ring_remove for those extents. */
void pm_trie_remove(pm_heap *heap, pm_extent *nodes, uint32_t node);

/* Returns the node with the smallest key >= wanted, or 0. */
uint32_t pm_trie_at_least(const pm_heap *heap, const pm_extent *nodes, uint64_t wanted);

/* Returns the node with the largest key <= bound, or 0. */
uint32_t pm_trie_at_most(const pm_heap *heap, const pm_extent *nodes, uint64_t bound);

#endif
