/* clean_mark.h - spares the first client of a large store the check of all tables (recovery/repair.h), if the store was
 * left cleanly.
 *
 * The last active client to close the store, or to exit, leaves a checksum of the superblock's counters and list heads,
 * the identities in the client records, the file's inode and the machine's boot. So nobody has to clear the mark. It no
 * longer matches after a reboot, in a copy, after damage to the superblock, or once another client has attached.
 * The mark also has the file's change time, which reveals writes by other programs.
 *
 * The mark says nothing about bits that flip in the tables. Those are found on use, as in a store that stays open. */
#ifndef PM_PROCESS_CLEAN_MARK_H
#define PM_PROCESS_CLEAN_MARK_H

#include "segment/client/client.h"

/* Returns false for a store so small that it is checked anyway. Lock-free. */
bool pm_clean_mark_applies(const pm_client *client);

/* Requires the lock, with no other client active. */
void pm_clean_mark_write(pm_client *client);

/* Returns false if the file has changed since it was marked, and no client accounts for that. Call it before locking a
 * client slot or writing to the file. */
bool pm_clean_mark_is_current(const pm_client *client);

/* Requires the lock. */
bool pm_clean_mark_matches(const pm_client *client);

#endif
