/* heap.h - the allocator. It tracks a store's used and free granules and chooses where each allocation goes.
 *
 * Terms
 *   granule   the unit of all sizes and offsets here: 64 bytes, except in very large stores (segment/layout/layout.h)
 *   page      64 granules. With larger granules, a system page spans fewer, and callers pass that as `align`
 *   extent    a run of granules, either all used or all free
 *   node      an extent's descriptor, stored in a slot of a side table. The allocator never touches payload memory
 *   lead      the granules of an extent before its first whole page; the tail is those after its last whole page
 *   bin       the free extents of one size or size range. Small bins are lists of extents that contain no whole page,
 *             one per size. Tree bins are bitwise tries of the other extents, two per power of two
 *   dv        the designated victim: the remainder of the extent last split for a small request. Further small
 *             requests are served from it, so objects of similar age end up adjacent
 *   top       the free extent that ends at the limit. It is used last, so that warm memory is reused first
 *   limit     the end of committed memory, which can grow up to the maximum
 *
 * The algorithm is dlmalloc's, except that the best fit is the extent with the fewest whole pages, then the fewest
 * granules. So a page request never splits a longer run of pages than necessary, regardless of partial pages at the
 * ends.
 *
 * All allocator state is derived: pm_heap_rebuild recomputes it from the list of used extents, so a process can safely
 * crash anywhere in this code. The caller must hold the store's lock. */
#ifndef PM_HEAP_HEAP_H
#define PM_HEAP_HEAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/heap_records.h"
#include "base/unwind.h"

#define PM_HEAP_NEEDS_NODES UINT32_MAX

/* A used extent, as passed to pm_heap_rebuild. The caller sets the first three fields, and pm_heap_rebuild sets
 * `node`. */
typedef struct pm_used {
	uint32_t start, size, owner, node;
} pm_used;

/* Creates an empty heap of `limit` granules. node_reserved is at least PM_HEAP_MIN_NODES. */
void pm_heap_init(pm_heap *heap, pm_extent *nodes, uint32_t node_reserved, uint32_t limit, uint32_t maximum);

/* Grows the heap to `new_limit` granules, which must be between its current limit and its maximum. The caller must have
 * committed the memory. */
void pm_heap_grow(pm_heap *heap, pm_extent *nodes, uint32_t new_limit);

/* Returns the heap size, in granules, at which the request would fit in the free extent at the heap's end. Returns 0 if
 * that size exceeds the maximum. If the request already fits there, the result is at most the current size. */
uint32_t pm_heap_wanted_limit(const pm_heap *heap, const pm_extent *nodes, uint32_t size, uint32_t align);

/* Shrinks the heap so that `keep` free granules remain after the last used extent, rounded up to a page. Returns the
 * number of granules released. The caller may then decommit that many granules, starting at the new limit. */
uint32_t pm_heap_trim(pm_heap *heap, pm_extent *nodes, uint32_t keep);

/* Lowers the node table's high-water mark to just past the highest slot in use. If the mark moves, the free slots
 * are relinked in ascending order, so that new nodes fill the start of the table and it can shrink again. */
void pm_heap_lower_nodes(pm_heap *heap, pm_extent *nodes);

/* Sets the number of usable slots in the node table, which must not be below its high-water mark. */
void pm_heap_reserve_nodes(pm_heap *heap, uint32_t node_reserved);

/* Allocates `size` granules (> 0) at a multiple of `align`, a power of two that divides `size`. Returns the node, 0
 * if no free extent fits, or PM_HEAP_NEEDS_NODES if the node table has fewer than 3 spare slots. */
uint32_t pm_heap_allocate(pm_heap *heap, pm_extent *nodes, uint32_t size, uint32_t align);

/* Allocates the granules [start, start + size) from the free extent `node`, which must contain them. Returns the new
 * node. The node table must have two spare slots. */
uint32_t pm_heap_allocate_at(pm_heap *heap, pm_extent *nodes, uint32_t node, uint32_t start, uint32_t size);

/* Frees a used extent and merges it with its free neighbours. */
void pm_heap_free(pm_heap *heap, pm_extent *nodes, uint32_t node);

/* Shrinks a used extent to its first `size` granules; `size` must be less than its current size. The node table must
 * have one spare slot. */
void pm_heap_shrink(pm_heap *heap, pm_extent *nodes, uint32_t node, uint32_t size);

#define PM_EXTENT_IS_SLOT 0xfffffff0u /* state tags; see heap/extent.h */
#define PM_EXTENT_IS_USED 0xfffffff1u

static inline bool pm_heap_is_used(const pm_extent *nodes, uint32_t node) {
	return nodes[node].link[0] == PM_EXTENT_IS_USED;
}

/* Returns true if `node` describes an extent. Safe for a stale or out-of-range index. */
static inline bool pm_heap_is_extent(const pm_heap *heap, const pm_extent *nodes, uint32_t node) {
	return node != 0 && node < heap->node_high && nodes[node].link[0] != PM_EXTENT_IS_SLOT;
}

/* Iterates over all extents in address order. Returns the one after `node`, the first if `node` is 0, and 0 at the end. */
static inline uint32_t pm_heap_next(const pm_heap *heap, const pm_extent *nodes, uint32_t node) {
	const uint32_t next = nodes[node].next;
	const uint64_t end = node == 0 ? 0 : (uint64_t)nodes[node].start + nodes[node].size;
	PM_VERIFY(next == 0 || (next < heap->node_high && nodes[next].start == end && (node == 0 || nodes[node].size != 0)));
	return next;
}

/* The granules [from, to), which begin with the extent `first`. */
typedef struct pm_heap_span {
	uint32_t first, from, to;
} pm_heap_span;

/* Returns the span of a used extent and its free neighbours: the gap that freeing it would leave. */
static inline pm_heap_span pm_heap_widened(const pm_heap *heap, const pm_extent *nodes, uint32_t node) {
	const uint32_t before = nodes[node].prev, after = nodes[node].next;
	PM_VERIFY(before < heap->node_high && after < heap->node_high);
	const uint32_t first = pm_heap_is_used(nodes, before) ? node : before,
								 last = pm_heap_is_used(nodes, after) ? node : after;
	return (pm_heap_span){first, nodes[first].start, nodes[last].start + nodes[last].size};
}

/* Grows a used extent so that it also covers the free extents directly before and after it. */
void pm_heap_widen(pm_heap *heap, pm_extent *nodes, uint32_t node);

/* Shrinks a used extent to the non-empty range [from, to) and frees the rest. The node table must have two spare
 * slots. */
void pm_heap_cut(pm_heap *heap, pm_extent *nodes, uint32_t node, uint32_t from, uint32_t to);

/* Returns the size in granules of the top, the free extent at the end of the heap. */
uint32_t pm_heap_top(const pm_extent *nodes);

/* Returns the size of the largest free extent in granules. Space that the heap could gain by growing does not count. */
uint32_t pm_heap_largest(const pm_heap *heap, const pm_extent *nodes);

/* Iterates over the free extents that may hold `size` granules: those in the tree bins by size, then the designated
 * victim, then the top. Returns the extent after `node`, the first if `node` is 0, and 0 at the end. */
uint32_t pm_heap_next_free(const pm_heap *heap, const pm_extent *nodes, uint32_t node, uint32_t size);

/* Rebuilds the heap from the used extents, which must be sorted by start and disjoint. The previous contents of `heap`
 * and `nodes` are ignored. Returns `count` on success. On failure it modifies nothing but used[].node, and returns:
 *
 *   an index              of the first extent that is empty, out of order, overlapping or past the limit.
 *                         The caller should remove that extent and retry.
 *   PM_HEAP_NEEDS_NODES   The caller should reserve more slots. 2 * count + 2 are always enough, as is the number
 *                         reserved by an earlier heap with the same extents. */
uint32_t pm_heap_rebuild(pm_heap *heap, pm_extent *nodes, uint32_t node_reserved, uint32_t limit, uint32_t maximum,
                         pm_used *used, uint32_t count);

/* Checks all heap invariants. Returns NULL if they hold. Otherwise returns a description of the problem and stores the
 * offending node in *where (which may be NULL). Safe on corrupt data: it never reads slots at or beyond node_mapped.
 * An interruption (base/interrupt.h) is reported as a problem. */
const char *pm_heap_check(const pm_heap *heap, const pm_extent *nodes, uint32_t node_mapped, const uint32_t *interrupt,
                          uint32_t *where);

#endif
