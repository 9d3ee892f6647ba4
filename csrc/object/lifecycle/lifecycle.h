/* lifecycle.h - what happens to an object as its holders are added and removed.
 *
 *   retained by     while SEALED           after FREED or GONE
 *   a lease         not evicted            the bytes stay
 *   pin, handle,    not evicted            handles: the slot stays, so that
 *   containment     (may be spilled)       their refs report FREED, not LOST
 *   nothing         evictable, or removed  bytes and slot are released
 *                   if it is transient
 *
 * An unfulfilled promise (object/lifecycle/promise.h) is removed when nothing retains it.
 *
 * All functions require the lock. */
#ifndef PM_OBJECT_LIFECYCLE_H
#define PM_OBJECT_LIFECYCLE_H

#include "segment/client/client.h"

/* Updates an object according to what still retains it: makes it evictable or not, removes it if it is transient, or
 * releases a removed object's bytes and slot. Call it after each change to its leases, handles, pins, containers or state. */
void pm_update_retention(pm_client *client, uint32_t slot);

/* Removes a SEALED, SPILLED, CREATED or PROMISED object. `state` is FREED for an explicit free, else GONE. */
void pm_retire(pm_client *client, uint32_t slot, uint32_t state);

/* Removes an object, and records that it was freed explicitly. */
void pm_free_object(pm_client *client, uint32_t slot);

/* Returns a promised object to PROMISED, discarding its local copy or draft. */
void pm_promise_reset(pm_client *client, uint32_t slot);

/* Aborts a draft. For the draft of a promised object, `promised` is the entry's word from when the draft was created;
 * if the word has changed, another process has freed the object. For other drafts, pass 0. */
void pm_draft_end(pm_client *client, uint32_t slot, uint64_t promised);

/* Drops the lease held by a promised object's draft. That lease protects the bytes until the writer is done, because
 * other processes can free the object. */
void pm_draft_lease_end(pm_client *client, uint32_t slot);

/* Quarantines a damaged object: it becomes GONE. */
void pm_quarantine(pm_client *client, uint32_t slot);

/* Removes one pin from a pinned object; the caller then calls pm_update_retention. Pins that other processes created
 * by exporting a ref as JSON are removed first, because the ref's receiver is expected to remove them. Next is the
 * object's own pin count, and last are pins that expire automatically. */
void pm_unpin(pm_client *client, uint32_t slot);

/* Decrements a shared pin's count of exported refs, and removes the pin when the count reaches 0. */
void pm_unpin_shared(pm_client *client, uint32_t record);

/* Removes expired pins. Returns true if there were any. */
bool pm_end_due_pins(pm_client *client);

/* Frees an entry that was preallocated for a future put. Returns false if it is not such an entry, or if a put has just
 * started to use it. */
bool pm_preallocation_revoke(pm_client *client, uint32_t slot);

/* Frees the entries that any client has preallocated for future puts. Returns false if there were none. */
bool pm_preallocations_revoke_all(pm_client *client);

/* Releases up to `limit` contained refs of removed containers. Returns true if some are left. */
bool pm_release_children(pm_client *client, uint32_t limit);

/* Releases the extent of an object that is FREED or GONE, after its last views moved to private memory. */
void pm_release_extent(pm_client *client, uint32_t slot);

/* Notifies the waiters for space, if there are any. */
void pm_space_released(pm_client *client);

#endif
