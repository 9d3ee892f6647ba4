/* table_offsets.h - computes the offsets of a segment's tables, and the checksum of its plan. */
#ifndef PM_SEGMENT_TABLE_OFFSETS_H
#define PM_SEGMENT_TABLE_OFFSETS_H

#include "segment/layout.h"

#define PM_MOVE_BYTES 65536u /* space at the file's end that stages the new superblock during a layout migration */
_Static_assert(sizeof(pm_superblock) <= PM_MOVE_BYTES, "superblock");

/* Computes all offsets in the plan from its sizes. For a store converted from an older layout, the caller must set
 * `tables_at` and `heap_at`. For a new store, the caller leaves both 0, and they are computed too. */
void pm_plan_compute_offsets(pm_plan *plan);

uint64_t pm_plan_checksum(const pm_plan *plan);

/* Returns true if the heap is the last part of the file. In a migrated store the tables follow the heap, and the
 * file starts out at its final length, with a hole for the heap to grow into. */
bool pm_heap_is_last(const pm_plan *plan);

/* Returns the offset after the last table. */
uint64_t pm_plan_tables_end(const pm_plan *plan);

#endif
