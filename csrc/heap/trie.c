#include "heap/trie.h"

static inline void ring_insert(const pm_heap *heap, pm_extent *nodes, uint32_t holder, uint32_t node) {
	uint32_t next = valid_node(heap, nodes[holder].link[NEXT]);
	nodes[node].link[KIND] = IN_RING;
	nodes[node].link[UP] = holder;
	nodes[node].link[NEXT] = next;
	nodes[next].link[UP] = node;
	nodes[holder].link[NEXT] = node;
}

/* Returns the root of a bin's trie, or 0. */
static inline uint32_t root_of(const pm_heap *heap, const pm_extent *nodes, uint32_t bin) {
	uint32_t root = valid_node(heap, heap->tree[bin]);
	PM_VERIFY(root == 0 || (nodes[root].link[KIND] < FIRST_TAG && nodes[root].link[UP] == 0));
	return root;
}

/* Returns the root of a bin's trie. According to tree_map, that bin must be non-empty. */
static inline uint32_t tree_bin_root(const pm_heap *heap, const pm_extent *nodes, uint32_t bin) {
	PM_VERIFY(bin < PM_HEAP_TREE_BINS && heap->tree[bin] != 0);
	return root_of(heap, nodes, bin);
}

void pm_trie_insert(pm_heap *heap, pm_extent *nodes, uint32_t node) {
	uint64_t key = key_of(&nodes[node]), path = path_bits_of(key);
	uint32_t bin = tree_bin_of(key), at = root_of(heap, nodes, bin), side, depth = 0;
	nodes[node].link[LEFT] = nodes[node].link[RIGHT] = nodes[node].link[UP] = nodes[node].link[NEXT] = 0;
	if (!at) {
		heap->tree[bin] = node;
		heap->tree_map |= 1ull << bin;
		return;
	}
	while (key_of(&nodes[at]) != key) {
		PM_VERIFY(depth++ < MAX_DEPTH);
		side = (uint32_t)(path >> 63);
		path <<= 1;
		if (!nodes[at].link[side]) {
			nodes[at].link[side] = node;
			nodes[node].link[UP] = at;
			return;
		}
		at = child_of(heap, nodes, at, side);
	}
	ring_insert(heap, nodes, at, node);
}

/* Removes a leaf below `node` from the tree and returns it; 0 if `node` is itself a leaf. */
static uint32_t leaf_remove(const pm_heap *heap, pm_extent *nodes, uint32_t node) {
	uint32_t leaf = node, up = 0, side = 0, *link = nodes[leaf].link;
	for (uint32_t depth = 0; (link[LEFT] | link[RIGHT]) != 0; depth++) {
		PM_VERIFY(depth < MAX_DEPTH);
		side = link[RIGHT] ? RIGHT : LEFT;
		up = leaf;
		leaf = child_of(heap, nodes, leaf, side);
		link = nodes[leaf].link;
	}
	if (!up)
		return 0;
	nodes[up].link[side] = 0;
	return leaf;
}

void pm_trie_remove(pm_heap *heap, pm_extent *nodes, uint32_t node) {
	uint32_t *link = nodes[node].link, replacement = valid_node(heap, link[NEXT]),
					 bin = tree_bin_of(key_of(&nodes[node]));
	PM_VERIFY(link[KIND] < FIRST_TAG);
	PM_VERIFY(link[UP] != 0 || heap->tree[bin] == node);
	PM_VERIFY(replacement == 0 || (nodes[replacement].link[KIND] == IN_RING && nodes[replacement].link[UP] == node));
	/* Replace the node with an extent of the same key or, failing that, with any leaf below it. Either is valid here,
	 * because its key starts with the path bits that lead to this position. */
	if (!replacement)
		replacement = leaf_remove(heap, nodes, node);
	if (replacement) {
		nodes[replacement].link[LEFT] = child_of(heap, nodes, node, LEFT);
		nodes[replacement].link[RIGHT] = child_of(heap, nodes, node, RIGHT);
		nodes[replacement].link[UP] = link[UP];
		if (link[LEFT])
			nodes[link[LEFT]].link[UP] = replacement;
		if (link[RIGHT])
			nodes[link[RIGHT]].link[UP] = replacement;
	}
	if (link[UP]) {
		uint32_t *up = nodes[valid_node(heap, link[UP])].link;
		PM_VERIFY(up[LEFT] == node || up[RIGHT] == node);
		up[up[LEFT] == node ? LEFT : RIGHT] = replacement;
		return;
	}
	heap->tree[bin] = replacement;
	if (!replacement)
		heap->tree_map &= ~(1ull << bin);
}

/* Returns the node with the smallest key in a subtree. */
static uint32_t trie_min(const pm_heap *heap, const pm_extent *nodes, uint32_t at) {
	uint32_t best = at;
	uint64_t best_key = key_of(&nodes[at]), key;
	for (uint32_t depth = 0;; depth++) {
		PM_VERIFY(depth <= MAX_DEPTH);
		at = child_of(heap, nodes, at, nodes[at].link[LEFT] ? LEFT : RIGHT);
		if (!at)
			return best;
		key = key_of(&nodes[at]);
		if (key < best_key)
			best = at, best_key = key;
	}
}

/* Returns the node with the largest key in a subtree. */
static uint32_t trie_max(const pm_heap *heap, const pm_extent *nodes, uint32_t at) {
	uint32_t best = at;
	uint64_t best_key = key_of(&nodes[at]), key;
	for (uint32_t depth = 0;; depth++) {
		PM_VERIFY(depth <= MAX_DEPTH);
		at = child_of(heap, nodes, at, nodes[at].link[RIGHT] ? RIGHT : LEFT);
		if (!at)
			return best;
		key = key_of(&nodes[at]);
		if (key > best_key)
			best = at, best_key = key;
	}
}

/* Walks down the trie along the bits of `wanted`. Whenever the walk goes left, the right subtree holds only larger
 * keys. The deepest such subtree holds the smallest of those keys. */
uint32_t pm_trie_at_least(const pm_heap *heap, const pm_extent *nodes, uint64_t wanted) {
	if (wanted > MAX_KEY)
		return 0;
	uint32_t bin = tree_bin_of(wanted), at = root_of(heap, nodes, bin), best = 0, skipped = 0, depth = 0;
	uint64_t path = path_bits_of(wanted), best_key = UINT64_MAX, key;
	for (; at; path <<= 1) {
		PM_VERIFY(depth++ <= MAX_DEPTH);
		key = key_of(&nodes[at]);
		if (key == wanted)
			return at;
		if (key > wanted && key < best_key)
			best = at, best_key = key;
		if (path >> 63) {
			at = child_of(heap, nodes, at, RIGHT);
		} else {
			if (nodes[at].link[RIGHT])
				skipped = child_of(heap, nodes, at, RIGHT);
			at = child_of(heap, nodes, at, LEFT);
		}
	}
	if (skipped) {
		skipped = trie_min(heap, nodes, skipped);
		if (key_of(&nodes[skipped]) < best_key)
			best = skipped;
	}
	if (best)
		return best;
	uint64_t above = heap->tree_map & (~1ull << bin);
	return above ? trie_min(heap, nodes, tree_bin_root(heap, nodes, (uint32_t)__builtin_ctzll(above))) : 0;
}

/* The mirror image of pm_trie_at_least: finds the largest key that is at most `bound`. */
uint32_t pm_trie_at_most(const pm_heap *heap, const pm_extent *nodes, uint64_t bound) {
	if (bound < MIN_KEY)
		return 0;
	uint32_t bin = tree_bin_of(bound), at = root_of(heap, nodes, bin), best = 0, skipped = 0, depth = 0;
	uint64_t path = path_bits_of(bound), best_key = 0, key;
	for (; at; path <<= 1) {
		PM_VERIFY(depth++ <= MAX_DEPTH);
		key = key_of(&nodes[at]);
		if (key == bound)
			return at;
		if (key < bound && key > best_key)
			best = at, best_key = key;
		if (!(path >> 63)) {
			at = child_of(heap, nodes, at, LEFT);
		} else {
			if (nodes[at].link[LEFT])
				skipped = child_of(heap, nodes, at, LEFT);
			at = child_of(heap, nodes, at, RIGHT);
		}
	}
	if (skipped) {
		skipped = trie_max(heap, nodes, skipped);
		if (key_of(&nodes[skipped]) > best_key)
			best = skipped;
	}
	if (best)
		return best;
	uint64_t below = heap->tree_map & ((1ull << bin) - 1);
	return below ? trie_max(heap, nodes, tree_bin_root(heap, nodes, octave_of(below))) : 0;
}
