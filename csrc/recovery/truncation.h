/* truncation.h - handles a file that is truncated, moved or removed while in use.
 *
 *   truncated   Accesses past the new end raise SIGBUS, in views and in the core. The handler maps zero pages there so
 *               that the thread can continue; its current call may see those zeros, and all later calls fail with
 *               DESTROYED. A disk read error is treated the same way.
 *               Tables must not turn to zeros under the lock holder, so other threads wait for it to release the lock.
 *               If the holder itself faults, it unwinds to the call that acquired the lock (segment/lock/lock.h).
 *   unlinked    Also covers a moved file. Other processes can no longer open the store and would create a new one
 *               with its name. The first process to notice marks the store as destroyed for all clients.
 *   oversize    The file of one oversize object was truncated. The store keeps working, and the object reads as zeros
 *               until the next get (segment/views/view_mapping.h).
 *   hole        No data is lost: a trim freed pages that a lock-free reader is accessing, and the file system is full.
 *               The handler maps zero pages, which fail that reader's validation. From then on, `hole_seen`
 *               invalidates all lock-free reads, and new views remap their pages. Returned rows of the tables are
 *               handled in the same way, and remapped when the lock is next taken. */
#ifndef PM_RECOVERY_TRUNCATION_H
#define PM_RECOVERY_TRUNCATION_H

#include "segment/views/mapping_table.h"

/* Handles a SIGBUS at `address` within the mapping. Returns true if the instruction can be retried. Returns false if
 * this thread holds the store's lock, or if another thread holds it and does not release it within a few seconds. */
bool pm_truncation_handle_fault(const pm_mapping *mapping, uintptr_t address);

/* Disables this client if the store's file was truncated, and marks the store as destroyed if the file was moved or
 * removed. Costs two system calls. */
void pm_truncation_check(pm_client *client);

#endif
