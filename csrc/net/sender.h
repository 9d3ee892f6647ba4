/* sender.h - threads that send payloads to other machines, so that the event loop does no copying or checksumming. An
 * order is one payload to send. Its states:
 *
 *   FREE --order--> SENDING --done or failed--> ENDED --end_order--> FREE
 *
 * pm_sender_end_order interrupts a SENDING order and waits for its thread. Each order gets its own thread, because
 * starting one is faster than sending 1 MiB. */
#ifndef PM_NET_SENDER_H
#define PM_NET_SENDER_H

#include <stdbool.h>
#include <stdint.h>

#include "plasmid.h"

#define PM_SEND_ORDERS 16u

/* A user of the sender, i.e. a store. */
typedef struct pm_send_user {
	/* Called from sender threads before each chunk's checksum is sent, and with `wake` set when an order has finished.
	 * Returns false if the payload memory may no longer be valid. Must not call back into the sender. */
	bool (*notify)(struct pm_send_user *user, bool wake);
} pm_send_user;

/* Starts sending a payload. Returns the order's number (>= 1), or 0 if all slots are in use or the connection was not
 * found. Errors: INVALID, NO_MEMORY, SYSTEM. */
int32_t pm_sender_order(pm_send_user *user, const plasmid_send *what);

/* Returns 1 while the order is in progress and 0 once everything is sent. Stores the payload bytes sent so far in
 * *sent. Errors: NODE_UNAVAILABLE, TIMED_OUT, ABORTED, SYSTEM. */
int32_t pm_sender_poll(const pm_send_user *user, uint32_t number, uint64_t *sent);

/* Frees an order. If it is still running, this shuts down the connection. On return, no thread reads the payload any
 * more. */
void pm_sender_end_order(const pm_send_user *user, uint32_t number);

/* Frees all of a user's orders. */
void pm_sender_leave(const pm_send_user *user);

#endif
