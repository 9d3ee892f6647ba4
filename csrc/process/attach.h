/* attach.h - attaches this process to a segment as a client, and detaches it. */
#ifndef PM_PROCESS_ATTACH_H
#define PM_PROCESS_ATTACH_H

#include "segment/client/client.h"

/* Attaches this process to the store as a client. Locks a free client slot, increments the slot's epoch, cleans up
 * after the slot's previous owner if that process died, and fills in the client record. Errors: CLIENTS_FULL,
 * LOCK_TIMEOUT, NO_MEMORY, DESTROYED. */
int32_t pm_attach(pm_client *client);

/* Marks a client as lingering, and returns free pages (process/housekeeping.h). If it was the last active one, also marks
 * the store as clean (process/clean_mark.h). */
void pm_deactivate(pm_client *client);

/* Releases the client slot. The caller must already have released all of the client's leases and handles. */
void pm_detach(pm_client *client);

/* Returns true if the store would be destroyed if this client closed it now. Requires the lock. */
bool pm_last_close_due(const pm_client *client);

/* Destroys the store if it was created with PLASMID_OPEN_LAST_CLOSE and no other client is active. A client that has
 * closed the store but still has views of its objects does not count as active. */
void pm_last_close_end(pm_client *client);

/* Marks a client as lingering: it has closed the store but still has views of its objects. If the store was created
 * with PLASMID_OPEN_LAST_CLOSE and no other client is active, also destroys it, waiting at most `timeout_ns` for the
 * lock. */
void pm_linger(pm_client *client, uint64_t timeout_ns);

#endif
