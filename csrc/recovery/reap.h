/* reap.h - finds dead clients, and ends their leases, handles and drafts.
 *
 * Reaping visits all slots in short critical sections. Each step is idempotent, so if a reaper dies, the next one
 * starts again. A process that takes over a dead client's slot increases the epoch first. A reaper in progress then
 * stops, and the new client reaps the slot itself before it creates or retains anything. */
#ifndef PM_RECOVERY_REAP_H
#define PM_RECOVERY_REAP_H

#include "segment/client.h"

/* Ends all leases, handles, drafts and owned pins of the client with that record, while its epoch is `epoch`. Without
 * the lock. 0 or LOCK_TIMEOUT. */
int32_t pm_reap(pm_client *client, uint32_t record, uint32_t epoch);

/* Reaps all dead clients. Returns their number, or LOCK_TIMEOUT. Without the lock. */
int32_t pm_reap_dead(pm_client *client);

/* Reaps dead clients if no thread of this process has checked for them in the last 100 ms (a server: 50 ms). Every wait
 * calls this before it sleeps. Returns the nanoseconds until the next check is due, and the caller sleeps no longer than
 * that. Wake-ups in between do not delay the check. */
uint64_t pm_reap_when_due(pm_client *client);

/* Ends the pins that this process owns, and the objects that it was to have made, when it closes its last store. Without
 * the lock. */
int32_t pm_end_own_pins(pm_client *client);

#endif
