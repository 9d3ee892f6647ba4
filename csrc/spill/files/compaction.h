/* compaction.h - removes dead spill files and merges partly dead ones into new files.
 *
 * This stops a single object from holding on to a large file, and a few small objects from using one table row each. */
#ifndef PM_SPILL_COMPACTION_H
#define PM_SPILL_COMPACTION_H

#include "segment/client/client.h"

/* Removes spill files that hold no live objects, and merges small files if the file table is nearly full. With `idle`
 * (no caller is waiting), also rewrites files that hold mostly freed objects. Acquires the lock as needed. Returns the
 * number of files removed, or LOCK_TIMEOUT. A file that cannot be rewritten is left unchanged. */
int32_t pm_spill_compact(pm_client *client, bool idle);

/* Rewrites files, those with the most dead space first, until a new file of `bytes` fits within the disk limit or
 * nothing more can be reclaimed. Returns 0 or LOCK_TIMEOUT. */
int32_t pm_spill_compact_for_space(pm_client *client, uint64_t bytes);

#endif
