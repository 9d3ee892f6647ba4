/* receiver.h - a thread pool that downloads payloads from other machines, off the event loop. An order is one download.
 * Its states:
 *
 *   FREE --order--> WAITING --> [RESOLVING -->] RECEIVING --done or failed--> ENDED --end_order--> FREE
 *
 * pm_receiver_end_order frees a WAITING order at once, interrupts and waits for a RECEIVING one, and marks a RESOLVING
 * one as ABANDONED, to be freed by its thread.
 *
 * All stores in a process share the pool. Threads start on demand and stop when the last user leaves. */
#ifndef PM_NET_RECEIVER_H
#define PM_NET_RECEIVER_H

#include <stdbool.h>
#include <stdint.h>

#include "plasmid.h"

#define PM_RECEIVE_ORDERS 16u
#define PM_RECEIVE_THREADS 8u

/* A store that uses the download pool. The store sets `notify`; the other fields are private to receiver.c. */
typedef struct pm_receive_user {
	/* A pool thread calls this after each chunk and when a download ends. `wake` is true if the store should poll its
	 * downloads. Must return false if the destination memory is no longer valid, and must not call back into the
	 * receiver. */
	bool (*notify)(struct pm_receive_user *user, bool wake);
	struct pm_receive_user *next;
	bool joined, refused;
} pm_receive_user;

/* Queues a download. Returns its number (>= 1), or 0 if the queue is full; the pool then calls `user->notify` once
 * there is room. Errors: INVALID, NO_MEMORY, SYSTEM. */
int32_t pm_receiver_order(pm_receive_user *user, const plasmid_receive *what);

/* Returns 1 while the download is in progress, 0 once the payload has arrived, or an error from pm_transfer_run. */
int32_t pm_receiver_poll(const pm_receive_user *user, uint32_t number, plasmid_received *state);

/* Frees a download, cancelling it if it is still running. On return, no thread writes to its destinations any more. */
void pm_receiver_end_order(const pm_receive_user *user, uint32_t number);

/* Frees all downloads of `user` and unregisters it. If it was the pool's last user, also stops and joins the
 * threads. */
void pm_receiver_leave(pm_receive_user *user);

#endif
