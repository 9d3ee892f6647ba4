/* segment_plan.h - the plan (sizes and offsets) of a store's file: computed from options, or read from an existing file
 * and validated. */
#ifndef PM_PROCESS_SEGMENT_PLAN_H
#define PM_PROCESS_SEGMENT_PLAN_H

#include "segment/client/client.h"

/* Returns INVALID if no store can have this capacity in bytes. */
int32_t pm_check_capacity(uint64_t capacity);

/* Computes the sizes and offsets (the plan) of a new store's file from the options, and its record of settings.
 * `file_system_bytes` is 0 if unknown. Errors: INVALID, PLATFORM, SYSTEM. */
int32_t pm_plan_describe(const plasmid_options *options, uint64_t file_system_bytes, pm_plan *plan,
                         pm_settings *settings);

/* Returns the number of table slots for a store whose initial object limit is `objects`. The result includes slots for
 * growth, which use no memory until they are needed. */
uint32_t pm_plan_slots(const pm_plan *plan, uint64_t objects);

/* Fails with BAD_SEGMENT and the cause EPERM, for a file or directory of another user. */
int32_t pm_fail_owner(const char *kind, const char *path, uint32_t user);

/* Reads a file's superblock and validates every field that bounds a memory access. Errors: BAD_SEGMENT, VERSION,
 * PLATFORM, SYSTEM. */
int32_t pm_superblock_read(int fd, pm_superblock *super);

/* Returns the PLATFORM error for a store whose page size (`page` bytes) is smaller than this system's. */
int32_t pm_pages_too_large(uint32_t page);

/* Returns the VERSION error for a store whose layout no release has. */
int32_t pm_unreleased_layout(uint32_t version);

#endif
