/* notifier.h - the notifier thread, which a process has for each segment.
 *
 * It sleeps on the word `notifier_seq` of its client's record. After a wake-up, it notifies the waiting event loops through their wake sockets, and
 * drains released tokens. It also looks for dead clients while there are waiters. When no store is open and the last lease has ended, it
 * detaches from the segment. */
#ifndef PM_PROCESS_NOTIFIER_H
#define PM_PROCESS_NOTIFIER_H

#include "segment/client.h"

/* Starts the thread. Returns 0 or SYSTEM. Under the registry's mutex. */
int32_t pm_notifier_start(pm_client *client);

/* The mappings of the heap that the thread prepares. */
enum pm_ahead {
	PM_AHEAD_READ, /* that of views */
	PM_AHEAD_WRITE /* that of the core's writes */
};

/* Asks the thread to map the pages of a large object while its reader or writer begins. Otherwise the faults would make a read take half as
 * long again, and a write twice as long. The call takes the same time for any size. */
void pm_prefault(pm_client *client, enum pm_ahead mapping, uint64_t at, uint64_t bytes);

/* A store, or the wake socket of one, has come or gone. Under the registry's mutex. */
void pm_notify_sockets_changed(pm_client *client);

/* Marks the store's event loop as waiting, until it is woken. */
void pm_notify_arm(plasmid_store *store);

/* Wakes the thread. */
void pm_notifier_wake(pm_client *client);

/* Stops the thread, and waits for its end. Not from the thread itself, and without the registry's mutex. */
void pm_notifier_stop(pm_client *client);

#endif
