/* reap.h - finds dead clients and releases their leases, handles and drafts.
 *
 * Reaping scans all slots in short critical sections. Every step is idempotent, so if a reaper dies, the next one
 * starts over. A process that takes over a dead client's slot first increments the epoch, which stops any reaper in
 * progress, and then reaps the slot itself before it creates or retains anything. */
#ifndef PM_RECOVERY_REAP_H
#define PM_RECOVERY_REAP_H

#include "segment/client/client.h"

/* Releases all leases, handles, unsealed objects and pins of the dead client with index `record`. Stops if the record's
 * epoch is no longer `epoch`, which means that a new client has taken it over. Call without the lock. Returns 0 or
 * LOCK_TIMEOUT. */
int32_t pm_reap(pm_client *client, uint32_t record, uint32_t epoch);

/* Records which sections of the table this client still holds objects in, so that reaping it can skip the others. A
 * process that exits with live views is cleaned up by reaping. Call without the lock, once all its stores are closed
 * and nothing is postponed. Opening a store must reset `held_check`. */
void pm_reap_prepare(pm_client *client);

/* Cleans up after all dead clients. Call without the lock. Returns the number of dead clients, or LOCK_TIMEOUT. */
int32_t pm_reap_dead(pm_client *client);

/* Like pm_reap_dead, but waits for the lock only briefly. */
int32_t pm_reap_dead_briefly(pm_client *client);

/* Releases this process's pins, and marks the objects that it had promised to create as lost. Called, without the lock,
 * when the process closes its last store. */
int32_t pm_end_own_pins(pm_client *client);

#endif
