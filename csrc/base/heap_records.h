/* heap_records.h - the allocator's data structures that are stored in a segment. See heap/heap.h for the terms. */
#ifndef PM_BASE_HEAP_RECORDS_H
#define PM_BASE_HEAP_RECORDS_H

#include <stddef.h>
#include <stdint.h>

enum {
	PM_HEAP_GRANULE = 64,     /* bytes */
	PM_HEAP_PAGE = 64,        /* granules */
	PM_HEAP_SMALL_BINS = 127, /* size limit of the small bins, in granules; from here on an extent has a whole page */
	PM_HEAP_TREE_BINS = 52,   /* number of tree bins: two per power of two, for sizes (as sort keys) from 2^7 to 2^33 */
	PM_HEAP_MIN_NODES = 2,    /* the node table always needs slot 0 (the list head) and slot 1 (the last free extent) */
};

/* Describes one extent. Extents form a list in address order, from nodes[0].next to the top, in which
 *
 *   first.start == 0,  node.start + node.size == nodes[node.next].start,  top.start + top.size == limit
 *
 * and no two adjacent extents are both free. The top is always last and may be empty. The meaning of the links depends
 * on the node's state:
 *
 *                link[0]      link[1]       link[2]            link[3]
 *   used         state tag    owner         -                  -
 *   in a bin     state tag    -             previous in bin    next in bin
 *   in a tree    left child   right child   parent             head of its ring
 *   in a ring    state tag    -             previous in ring   next in ring
 *   dv, top      state tag    -             -                  -
 *   free slot    state tag    -             -                  next free slot
 *
 * A ring is the list of extents that have the same key as a tree node. */
typedef struct pm_extent {
	uint32_t start;      /* granules from the heap's base */
	uint32_t size;       /* granules */
	uint32_t prev, next; /* nodes of the adjacent extents in memory; 0 = none */
	uint32_t link[4];
} pm_extent;

_Static_assert(sizeof(pm_extent) == 32, "a node is half a cache line");

/* A word in a used extent's node, in which the caller records the extent's owner. The allocator sets it to 0 on
 * allocation and then leaves it alone until the extent is freed. */
#define PM_EXTENT_OWNER(node) ((node).link[1])

/* The fixed part of the heap, in the superblock.
 *
 *   used + free == limit <= maximum
 *   used_count + free_count + 1 (the top) + |free slots| == node_high - 1 < node_reserved
 *   spare == |free slots| + node_reserved - node_high
 *   small[k] != 0 <=> bit k of small_map,  tree[k] != 0 <=> bit k of tree_map
 *   {free extents} == {top} + {dv, if any} + {in small bins} + {in tree bins} */
typedef struct pm_heap {
	uint64_t small_map[2];
	uint64_t tree_map;
	uint32_t limit, maximum;         /* current and maximum heap size, in granules */
	uint32_t used, free;             /* used and free granules; `free` includes the extent at the heap's end (the top) */
	uint32_t used_count, free_count; /* numbers of used and free extents, not counting the top */
	/* Node of the free extent that serves small requests first ("designated victim"); 0 = none. */
	uint32_t dv;
	uint32_t node_reserved; /* number of usable slots in the node table, including slot 0 */
	uint32_t node_high;     /* high-water mark: slots from this index on have never been used */
	uint32_t node_free;     /* head of the list of free slots, 0 = none */
	uint32_t spare;         /* number of slots that are available for new nodes */
	uint32_t tree[PM_HEAP_TREE_BINS];
	uint32_t small[PM_HEAP_SMALL_BINS + 1]; /* small[k] heads the list of free extents of k granules; [0] is unused */
	uint32_t zero;                          /* pads the struct to a multiple of 8 bytes */
} pm_heap;

_Static_assert(sizeof(pm_heap) == 792, "the heap shares the superblock's page, and has no hidden padding");

#endif
