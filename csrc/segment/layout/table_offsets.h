/* table_offsets.h - computes the offsets of a segment's tables, and the checksum of its plan. */
#ifndef PM_SEGMENT_TABLE_OFFSETS_H
#define PM_SEGMENT_TABLE_OFFSETS_H

#include "segment/layout/layout.h"

#define PM_MOVE_BYTES 65536u /* space at the file's end that stages the new superblock during a layout migration */
_Static_assert(sizeof(pm_superblock) <= PM_MOVE_BYTES, "superblock");

/* Computes all offsets in the plan from its sizes. For a store converted from an older layout, the caller must set
 * `tables_at` and `heap_at`. For a new store, the caller leaves both 0, and they are computed too. */
void pm_plan_compute_offsets(pm_plan *plan);

uint64_t pm_plan_checksum(const pm_plan *plan);

/* Returns the object limit for a heap of `capacity` bytes. The limit grows in proportion to the capacity, up to the
 * size of the table. */
uint32_t pm_plan_objects(const pm_plan *plan, uint64_t capacity);

/* The bytes [from, to) of the file. */
typedef struct pm_range {
	uint64_t from, to;
} pm_range;

/* Some slots and heap nodes, and which of the optional tables exist. */
typedef struct pm_table_rows {
	uint32_t entries_from, entries_to, nodes_from, nodes_to;
	bool promises, sums;
} pm_table_rows;

#define PM_TABLE_RANGES 7u

/* Lists the parts of the tables that must be reserved before these rows are used. Returns their number. */
uint32_t pm_plan_table_ranges(const pm_plan *plan, const pm_table_rows *rows, pm_range ranges[PM_TABLE_RANGES]);

/* Lists the whole pages of the tables that are not needed for this many slots and heap nodes. Returns their number. */
uint32_t pm_plan_spare_ranges(const pm_plan *plan, uint32_t entries, uint32_t nodes, pm_range ranges[PM_TABLE_RANGES]);

/* Returns true if the heap is the last part of the file. In a migrated store the tables follow the heap, and the
 * file starts out at its final length, with a hole for the heap to grow into. */
bool pm_heap_is_last(const pm_plan *plan);

/* Returns the offset after the last table. */
uint64_t pm_plan_tables_end(const pm_plan *plan);

/* A store that adopts spilling gives up about half of its slots, and has the tables for it where their heap nodes would
 * be. These return the number of slots that remain, and change a process's copy of the plan accordingly. */
uint32_t pm_plan_slots_with_spill(const pm_plan *plan);
void pm_plan_add_spill(pm_plan *plan, uint32_t directories);

#endif
