/* evict_to_disk.h - frees memory by writing objects to spill files.
 *
 * Victims are SEALED objects that are referenced but not leased, least recently used first. Referenced objects are not
 * in a recency list, because every get would need the lock to update it. Instead, a get records its time in the disk
 * location at most once per pass (object/table/spill_location.h), and the pass sorts by that.
 *
 * If an allocation has failed although enough bytes are free, the victims are those of one region instead
 * (object/eviction/region.h). If no region can be cleared for it, nothing is spilled.
 *
 * A pass selects victims under the lock and writes their bytes without it. It need not mark them: if the entry's word
 * is unchanged, so are the object, its extent and its bytes. The pass then reacquires the lock in batches and switches
 * each unchanged object to SPILLED with one atomic write. An object that still has a copy on disk is not written again.
 *
 * After a crash, files that are incomplete or unreferenced are removed (spill/files/file_table.h). */
#ifndef PM_SPILL_EVICT_TO_DISK_H
#define PM_SPILL_EVICT_TO_DISK_H

#include "segment/client/client.h"

/* Frees roughly `bytes` of the heap by spilling objects to disk. Returns the number of objects evicted, which is 0 if
 * none can be spilled. If another process is already spilling, only waits for it and returns 1. Errors: SPILL_LIMIT,
 * SPILL, NO_MEMORY, LOCK_TIMEOUT. */
int32_t pm_spill_evict_to_disk(pm_client *client, uint64_t bytes);

/* Spills one object, unless it is already on disk. Errors: NOT_SEALED, FREED, LOST, INVALID (it must stay in memory),
 * SPILL_LIMIT, SPILL, NO_MEMORY, LOCK_TIMEOUT. */
int32_t pm_spill_object(pm_client *client, uint32_t slot, const uint32_t id[4]);

/* Frees disk space after a spill file did not fit. Drops the disk copies of objects that are also in memory, then
 * compacts files until one of that size fits. Errors: LOCK_TIMEOUT. */
int32_t pm_spill_drop_copies(pm_client *client);

#endif
