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

/* A user of the pool, i.e. a store. All fields except `notify` are private to receiver.c. */
typedef struct pm_receive_user {
	/* Called from pool threads after each chunk, and with `wake` set when the user should poll its orders. Returns false
	 * if the destination memory is no longer valid. Must not call back into the receiver. */
	bool (*notify)(struct pm_receive_user *user, bool wake);
	struct pm_receive_user *next;
	bool joined, refused;
} pm_receive_user;

/* Queues a download. Returns the order's number (>= 1), or 0 if all slots are in use, in which case the user is
 * notified when one is freed. Errors: INVALID, NO_MEMORY, SYSTEM. */
int32_t pm_receiver_order(pm_receive_user *user, const plasmid_receive *what);

/* Returns 1 while the order is in progress, 0 once the payload has arrived, or an error from pm_transfer_run. */
int32_t pm_receiver_poll(const pm_receive_user *user, uint32_t number, plasmid_received *state);

/* Frees an order, cancelling it if it is still running. On return, no thread writes to its destinations any more. */
void pm_receiver_end_order(const pm_receive_user *user, uint32_t number);

/* Frees all of a user's orders. If this was the last user, also stops and joins the threads. */
void pm_receiver_leave(pm_receive_user *user);

#endif
