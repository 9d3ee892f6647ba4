/* lifecycle.h - the end of an object's retention, and its consequences.
 *
 *   kept by            while SEALED                              after FREED or GONE
 *   a lease            not evicted                               the bytes stay
 *   pin, handle,       not evicted                               handles: the slot stays, so that
 *   containment        (may be spilled)                          their refs say FREED, not LOST
 *   nothing            cache: evictable                          bytes and slot are released
 *
 * A promised object (object/promise.h) without its bytes ends when nothing keeps it.
 *
 * All functions run under the lock. */
#ifndef PM_OBJECT_LIFECYCLE_H
#define PM_OBJECT_LIFECYCLE_H

#include "segment/client.h"

/* Applies the table above to the object. Called after each change of its leases, handles, pins, containment or
 * state. */
void pm_update_retention(pm_client *client, uint32_t slot);

/* Ends a SEALED, SPILLED, CREATED or PROMISED object. `state` is FREED after an explicit free, else GONE. */
void pm_retire(pm_client *client, uint32_t slot, uint32_t state);

/* Makes a promised object PROMISED again: its copy here or its draft ends. */
void pm_promise_again(pm_client *client, uint32_t slot);

/* Ends a draft that is not sealed. `promised`: the word of the draft of a promised object, which another process may have
 * freed meanwhile; otherwise 0. */
void pm_draft_end(pm_client *client, uint32_t slot, uint64_t promised);

/* Ends the lease that the draft of a promised object has. It keeps the bytes until their writer has ended, because other
 * processes can free the object. */
void pm_draft_lease_end(pm_client *client, uint32_t slot);

/* Quarantines a damaged object: it becomes GONE. */
void pm_quarantine(pm_client *client, uint32_t slot);

/* Removes one pin from a pinned object; the caller then calls pm_update_retention. Pins of refs in other processes'
 * JSON come first, because the receiver of such a ref removes them. The object's own count comes next, and pins that
 * end by themselves come last. */
void pm_unpin(pm_client *client, uint32_t slot);

/* Removes one of the exports that a shared pin counts. */
void pm_unpin_shared(pm_client *client, uint32_t record);

/* Ends the pins whose time is over. Returns true if there were any. */
bool pm_end_due_pins(pm_client *client);

/* Releases an unused reserved entry. Returns false if it is not reserved, or its creator has just claimed it. */
bool pm_preallocation_revoke(pm_client *client, uint32_t slot);

/* Releases the reserved entries of all clients. Returns false if there were none. */
bool pm_preallocations_revoke_all(pm_client *client);

/* Releases up to `budget` contained refs of removed containers. Returns true if some are left. */
bool pm_release_children(pm_client *client, uint32_t budget);

/* Releases the extent of an object that is FREED or GONE, after its last views moved to private memory. */
void pm_release_extent(pm_client *client, uint32_t slot);

/* Notifies the waiters for space, if there are any. */
void pm_space_released(pm_client *client);

#endif
