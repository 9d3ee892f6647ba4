/* attach.h - attaches this process to a segment as a client, and detaches it. */
#ifndef PM_PROCESS_ATTACH_H
#define PM_PROCESS_ATTACH_H

#include "segment/client.h"

/* Attaches this process to a free client slot: acquires the slot's exclusive byte lock, increments its epoch, reaps its
 * dead previous owner if there is one, and publishes the client record. Errors: CLIENTS_FULL, LOCK_TIMEOUT, NO_MEMORY,
 * DESTROYED. */
int32_t pm_attach(pm_client *client);

/* Releases the client slot. All tokens must have been released. */
void pm_detach(pm_client *client);

/* Destroys a last-close store if no other client is active. Lingering clients do not count. */
void pm_last_close_end(pm_client *client);

/* Marks a client as lingering: it has closed its stores but still has views. This may destroy a last-close store. Waits
 * at most `timeout_ns` for the lock. */
void pm_linger(pm_client *client, uint64_t timeout_ns);

#endif
