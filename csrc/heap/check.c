/* check.c - checks every heap invariant without allocating memory.
 *
 * Why these checks are sufficient:
 *
 *   1. Start offsets increase along the address list, so no node appears in it twice.
 *   2. The list of free slots terminates, so no slot appears in it twice. The state tags keep the two lists disjoint.
 *   3. The lengths of the two lists add up to the number of slots. So every slot is in exactly one of them, and a
 *      binned node that is not tagged as a free slot is in the address list.
 *   4. The members of a bin are distinct: lists terminate, and trie children point to their parent and are on the
 *      correct side. The bins hold as many nodes as the address list has binned extents, so each of those is in
 *      exactly one bin. */
#include "base/interrupt.h"
#include "heap/trie.h"

typedef struct checker {
	const pm_heap *heap;
	const pm_extent *nodes;
	uint32_t node;   /* the node that is being checked */
	uint32_t binned; /* number of free extents not yet found in a bin; must be 0 after all bins are checked */
	uint32_t dv_count;
	const uint32_t *interrupt;
} checker;

#define REQUIRE(condition, message) \
	do {                              \
		if (!(condition))               \
			return message;               \
	} while (0)

static const char *check_head(const pm_heap *heap, const pm_extent *nodes, uint32_t node_mapped) {
	REQUIRE(heap->node_reserved <= node_mapped && heap->node_reserved <= FIRST_TAG, "more slots reserved than mapped");
	REQUIRE(heap->node_high >= PM_HEAP_MIN_NODES && heap->node_high <= heap->node_reserved, "bad high-water mark");
	REQUIRE(heap->limit <= heap->maximum, "limit above the maximum");
	REQUIRE((uint64_t)heap->used + heap->free == heap->limit, "used + free is not the limit");
	REQUIRE(heap->dv != TOP && heap->dv < heap->node_high, "designated victim out of range");
	REQUIRE(!heap->dv || nodes[heap->dv].link[KIND] == IS_DV, "designated victim has the wrong tag");
	REQUIRE(nodes[ANCHOR].link[KIND] == IS_USED, "anchor is not tagged as used");
	REQUIRE(nodes[TOP].link[KIND] == IS_TOP, "top has the wrong tag");
	REQUIRE(!heap->zero, "the padding is not zero");
	REQUIRE(!(heap->small_map[0] & 1) && !heap->small[0], "small bin 0 is not empty");
	REQUIRE(!(heap->small_map[1] >> 63) && !heap->small[PM_HEAP_SMALL_BINS], "the unused last small bin is not empty");
	REQUIRE(!(heap->tree_map >> PM_HEAP_TREE_BINS), "tree bitmap has a bit beyond the last bin");
	for (uint32_t i = 0; i <= PM_HEAP_SMALL_BINS; i++)
		REQUIRE(!heap->small[i] == !(heap->small_map[i / 64] >> i % 64 & 1), "small bin disagrees with the bitmap");
	for (uint32_t i = 0; i < PM_HEAP_TREE_BINS; i++)
		REQUIRE(!heap->tree[i] == !(heap->tree_map >> i & 1), "tree bin disagrees with the bitmap");
	return NULL;
}

static const char *check_address_list(checker *check) {
	const pm_heap *heap = check->heap;
	const pm_extent *nodes = check->nodes;
	uint64_t end = 0, used = 0;
	uint32_t previous = ANCHOR, node = nodes[ANCHOR].next, used_count = 0, free_count = 0, kind;
	bool after_free = false;
	for (;; previous = node, node = nodes[node].next) {
		check->node = node;
		REQUIRE(!pm_interrupted(check->interrupt), "interrupted");
		REQUIRE(node != ANCHOR && node < heap->node_high, "address list link out of range");
		REQUIRE(nodes[node].prev == previous, "inconsistent prev link in the address list");
		REQUIRE(nodes[node].start == end, "gap or overlap between extents");
		end += nodes[node].size;
		kind = nodes[node].link[KIND];
		REQUIRE(kind < FIRST_TAG || kind <= IN_RING, "unknown state tag");
		REQUIRE(kind != IS_SLOT && (kind != IS_TOP || node == TOP), "extent is tagged as a free slot or as the top");
		REQUIRE(kind == IS_USED || !after_free, "two adjacent free extents");
		if (node == TOP)
			break;
		REQUIRE(nodes[node].size > 0, "empty extent");
		after_free = kind != IS_USED;
		free_count += after_free;
		used_count += !after_free;
		if (!after_free)
			used += nodes[node].size;
		check->dv_count += kind == IS_DV;
		check->binned += after_free && kind != IS_DV;
	}
	REQUIRE(nodes[TOP].next == ANCHOR, "top is not the last extent");
	REQUIRE(end == heap->limit, "the top does not end at the limit");
	REQUIRE(used == heap->used, "wrong count of used granules");
	REQUIRE(used_count == heap->used_count, "wrong count of used extents");
	REQUIRE(free_count == heap->free_count, "wrong count of free extents");
	REQUIRE(check->dv_count == (heap->dv != 0), "wrong count of designated victims");
	return NULL;
}

static const char *check_slots(checker *check) {
	const pm_heap *heap = check->heap;
	uint32_t extents = heap->used_count + heap->free_count + 1, slots = 0, node = heap->node_free;
	for (; node; node = check->nodes[node].link[NEXT]) {
		check->node = node;
		REQUIRE(!pm_interrupted(check->interrupt), "interrupted");
		REQUIRE(node > TOP && node < heap->node_high, "free slot link out of range");
		REQUIRE(check->nodes[node].link[KIND] == IS_SLOT, "free slot has the wrong tag");
		REQUIRE(++slots < heap->node_high, "cycle in the list of free slots");
	}
	check->node = 0;
	REQUIRE(extents + slots == heap->node_high - 1, "a slot is neither an extent nor free");
	REQUIRE(heap->spare == slots + heap->node_reserved - heap->node_high, "wrong count of spare slots");
	return NULL;
}

static const char *check_list(checker *check, uint32_t previous, uint32_t kind, uint64_t key) {
	uint32_t node = kind == IN_BIN ? check->heap->small[key] : check->nodes[previous].link[NEXT];
	for (; node; previous = node, node = check->nodes[node].link[NEXT]) {
		check->node = node;
		REQUIRE(!pm_interrupted(check->interrupt), "interrupted");
		REQUIRE(node > TOP && node < check->heap->node_high, "bin link out of range");
		REQUIRE(check->nodes[node].link[KIND] == kind, "bin or ring member has the wrong tag");
		REQUIRE(check->nodes[node].link[UP] == previous, "inconsistent back link in a bin or ring");
		REQUIRE(key_of(&check->nodes[node]) == key, "extent is in the wrong bin or ring");
		REQUIRE(check->binned-- > 0, "more binned nodes than free extents");
	}
	return NULL;
}

/* A position in a trie. `prefix` encodes the `depth` turns from the root (0 = left, 1 = right), the last one in bit
 * 0. */
typedef struct trie_position {
	uint32_t node, up, depth, prefix;
} trie_position;

#define TRIE_LEVELS 32 /* a key has at most 31 bits that select a trie branch */

/* Returns whether an ancestor in the trie has the same key as `node`. That is invalid: a key has only one tree node,
 * and further extents with that key belong in the node's list (its ring). */
static bool ancestor_has_key(const pm_extent *nodes, uint32_t node) {
	uint64_t key = key_of(&nodes[node]);
	while ((node = nodes[node].link[UP]))
		if (key_of(&nodes[node]) == key)
			return true;
	return false;
}

/* Walks a trie depth first. The stack holds at most one sibling per level, and the depth is bounded by the number of
 * key bits because all keys on a path are distinct. */
static const char *check_trie(checker *check, uint32_t bin) {
	const pm_extent *nodes = check->nodes;
	trie_position stack[TRIE_LEVELS + 2];
	uint32_t count = 0;
	stack[count++] = (trie_position){.node = check->heap->tree[bin]};
	while (count) {
		trie_position at = stack[--count];
		check->node = at.node;
		REQUIRE(!pm_interrupted(check->interrupt), "interrupted");
		REQUIRE(at.node > TOP && at.node < check->heap->node_high, "tree link out of range");
		const uint32_t *link = nodes[at.node].link;
		REQUIRE(link[KIND] < FIRST_TAG, "tree node has the wrong tag");
		REQUIRE(link[UP] == at.up, "tree node has the wrong parent link");
		uint64_t key = key_of(&nodes[at.node]);
		REQUIRE(key >= MIN_KEY, "tree node contains no whole page");
		REQUIRE(tree_bin_of(key) == bin, "extent is in the wrong tree");
		REQUIRE(!at.depth || path_bits_of(key) >> (64 - at.depth) == at.prefix,
		        "tree node is on the wrong side of its parent");
		REQUIRE(!ancestor_has_key(nodes, at.node), "duplicate key in a tree");
		PM_ASSERT(at.depth < TRIE_LEVELS);
		REQUIRE(check->binned-- > 0, "more binned nodes than free extents");
		const char *problem = check_list(check, at.node, IN_RING, key);
		if (problem)
			return problem;
		for (uint32_t side = LEFT; side <= RIGHT; side++)
			if (link[side])
				stack[count++] = (trie_position){link[side], at.node, at.depth + 1, at.prefix << 1 | side};
	}
	return NULL;
}

static const char *check_bins(checker *check) {
	const char *problem = NULL;
	for (uint32_t i = 1; i <= MAX_SMALL && !problem; i++)
		problem = check_list(check, ANCHOR, IN_BIN, i);
	for (uint32_t i = 0; i < PM_HEAP_TREE_BINS && !problem; i++)
		if (check->heap->tree[i])
			problem = check_trie(check, i);
	if (problem)
		return problem;
	check->node = 0;
	REQUIRE(check->binned == 0, "free extent is in no bin");
	return NULL;
}

const char *pm_heap_check(const pm_heap *heap, const pm_extent *nodes, uint32_t node_mapped, const uint32_t *interrupt,
                          uint32_t *where) {
	checker check = {.heap = heap, .nodes = nodes, .interrupt = interrupt};
	const char *problem = check_head(heap, nodes, node_mapped);
	if (!problem)
		problem = check_address_list(&check);
	if (!problem)
		problem = check_slots(&check);
	if (!problem)
		problem = check_bins(&check);
	if (where)
		*where = check.node;
	return problem;
}
