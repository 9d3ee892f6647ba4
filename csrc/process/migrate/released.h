/* released.h - offsets and checksums of released layouts. The algorithms here and in released.c are frozen. */
#ifndef PM_PROCESS_MIGRATE_RELEASED_H
#define PM_PROCESS_MIGRATE_RELEASED_H

#include <stdbool.h>

#include "process/migrate/layout5.h"

/* Returns whether `plan` (the header with a store's sizes and offsets) is valid for layout 5. Checks every field. */
bool pm5_plan_is_valid(const pm5_plan *plan);

/* Checksums of a sealed entry, of its disk location, and of a store's spill settings. */
uint32_t pm5_entry_check(const pm5_entry *entry);
uint32_t pm5_location_check(const pm5_entry *entry, const pm5_location *location);
uint32_t pm5_spill_sum(const pm5_spill *spill);

#endif
