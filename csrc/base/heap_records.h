/* heap_records.h - the allocator's data structures that are stored in a segment. See heap/heap.h for the terms. */
#ifndef PM_BASE_HEAP_RECORDS_H
#define PM_BASE_HEAP_RECORDS_H

#include <stddef.h>
#include <stdint.h>

enum {
	PM_HEAP_GRANULE = 64,     /* bytes */
	PM_HEAP_PAGE = 64,        /* granules */
	PM_HEAP_SMALL_BINS = 127, /* an extent of 127 granules always contains a whole page */
	PM_HEAP_TREE_BINS = 52,   /* two per power of two, for size keys from 2^7 to 2^33 */
	PM_HEAP_MIN_NODES = 2,    /* slot 0 is the null node and list head; slot 1 is the top */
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
	uint32_t prev, next; /* address neighbours, 0 = none */
	uint32_t link[4];
} pm_extent;

_Static_assert(sizeof(pm_extent) == 32, "a node is half a cache line");

/* A word of user data in a used extent. It is 0 after allocation and is preserved until the extent is freed. */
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
	uint32_t limit, maximum;         /* granules */
	uint32_t used, free;             /* granules, including the top */
	uint32_t used_count, free_count; /* extents, not including the top */
	uint32_t dv;                     /* node of the designated victim (see heap/heap.h), 0 = none */
	uint32_t node_reserved;          /* number of usable slots, including slot 0 */
	uint32_t node_high;              /* high-water mark: slots from this index on have never been used */
	uint32_t node_free;              /* head of the list of free slots, 0 = none */
	uint32_t spare;                  /* slots available for new nodes */
	uint32_t tree[PM_HEAP_TREE_BINS];
	uint32_t small[PM_HEAP_SMALL_BINS + 1]; /* small[k]: extents of k granules; small[0] is unused */
	uint32_t zero;                          /* pads the struct to a multiple of 8 bytes */
} pm_heap;

_Static_assert(sizeof(pm_heap) == 792, "the heap shares the superblock's page, and has no hidden padding");

#endif
