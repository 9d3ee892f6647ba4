/* rebuild.h - crash recovery. There is no log: all derived data is rebuilt from the primary data. */
#ifndef PM_RECOVERY_REBUILD_H
#define PM_RECOVERY_REBUILD_H

#include "segment/client/client.h"

/* Removes dead clients' unsealed objects, discards damaged objects, and rebuilds the indexes, lists and allocator state
 * from the object entries. Requires the lock. Idempotent: after a crash, the next lock holder starts over. Returns 0,
 * NO_MEMORY or CORRUPT. */
int32_t pm_rebuild(pm_client *client);

/* Clamps the counts of reserved table slots and committed heap to valid values, since the rebuild uses them as loop
 * bounds. */
void pm_clamp_counts(pm_client *client);

/* Runs pm_rebuild, increments the store's `recovered` counter, and wakes all clients. */
int32_t pm_recover(pm_client *client);

#endif
