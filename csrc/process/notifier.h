/* notifier.h - the notifier thread. A process has one per segment.
 *
 * It sleeps on `notifier_seq` in its client record. When woken, it notifies waiting event loops through their wake
 * sockets and drains released tokens. While there are waiters it also checks for dead clients. It detaches from the
 * segment once no store is open and the last lease is released. */
#ifndef PM_PROCESS_NOTIFIER_H
#define PM_PROCESS_NOTIFIER_H

#include "segment/client.h"

/* Starts the thread. Returns 0 or SYSTEM. The caller holds the registry mutex. */
int32_t pm_notifier_start(pm_client *client);

/* Selects which heap mapping to prefault. */
enum pm_ahead {
	PM_AHEAD_READ, /* the read-only mapping used by views */
	PM_AHEAD_WRITE /* the writable mapping used by the core */
};

/* Asks the thread to prefault a large object's pages while the caller starts reading or writing it. Without this, page
 * faults make reads 1.5 times and writes 2 times slower. Takes constant time. */
void pm_prefault(pm_client *client, enum pm_ahead mapping, uint64_t at, uint64_t bytes);

/* Call after a store or its wake socket was added or removed. The caller holds the registry mutex. */
void pm_notify_sockets_changed(pm_client *client);

/* Marks the store's event loop as waiting, until it is woken. */
void pm_notify_arm(plasmid_store *store);

/* Wakes the thread. */
void pm_notifier_wake(pm_client *client);

/* Stops and joins the thread. Must not be called from that thread or with the registry mutex held. */
void pm_notifier_stop(pm_client *client);

#endif
