/* notifier.h - the notifier thread. A process has one per segment.
 *
 * It sleeps on `notifier_seq` in its client record. When woken, it notifies waiting event loops through their wake
 * sockets and drains released tokens and postponed releases. While there are waiters it also checks for dead clients. It runs the housekeeping, and detaches from the
 * segment once no store is open and the last lease is released. */
#ifndef PM_PROCESS_NOTIFIER_H
#define PM_PROCESS_NOTIFIER_H

#include "segment/client/client.h"

/* Starts the notifier thread. Returns 0 or SYSTEM. The caller holds the registry mutex. */
int32_t pm_notifier_start(pm_client *client);

/* Asks the notifier thread to prefault a large object's pages while the caller starts reading it. Without prefaulting,
 * reads take 1.5 times as long. Returns without waiting. */
void pm_prefault(pm_client *client, uint64_t at, uint64_t bytes);

/* Recomputes `stores.only_socket`: the wake socket that all of this client's stores share, or 0 if they differ. Call
 * after adding or removing a store or its wake socket. The caller holds the registry mutex. */
void pm_notify_sockets_changed(pm_client *client);

/* Sends a datagram to the store's event loop, if it has a socket. If that fails, the notifier thread tries again on each
 * pass, because later events send none. The caller holds the registry mutex. */
void pm_notify_send(plasmid_store *store);

/* Marks the store's event loop as waiting for a wake-up. The next wake-up clears the mark. */
void pm_notify_arm(plasmid_store *store);

/* Stops and joins the notifier thread. Must not be called from that thread or with the registry mutex held. */
void pm_notifier_stop(pm_client *client);

#endif
