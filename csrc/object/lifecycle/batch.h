/* batch.h - seals several drafts, all or none, even if the process dies.
 *
 *   add      Links each finished draft to the next one. Until the commit, a death aborts them like any other drafts.
 *   commit   Withdraws the names that will be replaced from the index, so that lock-free readers of those names wait for
 *            the lock instead of finding an old object beside a new one. One write to `superblock.batch_sealing` then
 *            commits the batch.
 *   seal     Seals the drafts in order. The superblock always points to the first one that may be unsealed, and a rebuild
 *            continues from there.
 *
 * A large batch that replaces no name lets other threads take the lock while it is being sealed. Its position is in
 * `batch_paused` meanwhile. If its process dies or cannot take the lock again, the lock's next holder rebuilds the store
 * (segment/lock/lock.c). Only one batch can pause at a time.
 *
 * All functions require the lock. */
#ifndef PM_OBJECT_BATCH_H
#define PM_OBJECT_BATCH_H

#include "object/lifecycle/create.h"

#define PM_ITEMS_PER_SECTION 1024u /* a larger batch lets other threads take the lock in between */

/* Adds a draft that is written and retains its refs. `next` is the slot of the next draft, or 0. */
void pm_batch_add(pm_client *client, uint32_t slot, uint32_t next);

/* Records the result of pm_create_may_commit for a draft. Required for each draft that replaces a name, in the critical
 * section of pm_batch_commit. */
void pm_batch_set_lookup(pm_client *client, uint32_t slot, const pm_name_lookup *lookup);

/* Commits and seals the drafts of `items`, which cannot fail, and makes their tokens handles. Set `pauses` only if none
 * replaces a name. Returns whether the lock is still held. */
bool pm_batch_commit(pm_client *client, const plasmid_item *items, uint32_t count, bool pauses);

/* If the paused batch is that of the dead client in `record`, leaves it to the lock's next holder and returns true. */
bool pm_batch_abandon(pm_client *client, uint32_t record);

/* Seals what is left of committed batches. Changes only primary data and the event log, so a rebuild must follow. */
void pm_batches_recover(pm_client *client);

#endif
