/* segment_plan.h - the plan (sizes and offsets) of a store's file: computed from options, or read from an existing file
 * and validated. */
#ifndef PM_PROCESS_SEGMENT_PLAN_H
#define PM_PROCESS_SEGMENT_PLAN_H

#include "segment/layout.h"

/* Computes the plan of a new store. Errors: INVALID, PLATFORM, SYSTEM. */
int32_t pm_plan_describe(const plasmid_options *options, pm_plan *plan);

/* Computes a plan's offsets. If the file would exceed this process's file size limit (`ulimit -f`), drops the room for
 * growth. */
void pm_plan_fit_limit(pm_plan *plan);

/* Returns the number of table slots for a store with an initial limit of `objects` objects. The extra slots remain a
 * hole in the file until the heap grows and they are used. */
uint32_t pm_plan_slots(const pm_plan *plan, uint64_t objects);

/* Reads a file's superblock and validates every field that bounds a memory access. Errors: BAD_SEGMENT, VERSION,
 * PLATFORM, SYSTEM. */
int32_t pm_superblock_read(int fd, pm_superblock *super);

/* Fails with PLATFORM: the system's page size exceeds the store's, which is `page` bytes. */
int32_t pm_pages_too_large(uint32_t page);

#endif
