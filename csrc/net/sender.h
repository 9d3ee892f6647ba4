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

/* A store that sends payloads. */
typedef struct pm_send_user {
	/* A sender thread calls this before sending each chunk's checksum, and with `wake` set when a send has finished. Must
	 * return false if the payload's memory may no longer be valid, and must not call back into the sender. */
	bool (*notify)(struct pm_send_user *user, bool wake);
} pm_send_user;

/* Starts sending a payload. Returns the send's number (>= 1), or 0 if too many sends are running or this process has no
 * connection that matches `what`. Errors: INVALID, NO_MEMORY, SYSTEM. */
int32_t pm_sender_order(pm_send_user *user, const plasmid_send *what);

/* Returns 1 while the send is in progress and 0 once it is complete. Sets *sent to the number of payload bytes sent so
 * far. Errors: NODE_UNAVAILABLE, TIMED_OUT, ABORTED, SYSTEM. */
int32_t pm_sender_poll(const pm_send_user *user, uint32_t number, uint64_t *sent);

/* Frees a send. If it is still running, this shuts down its connection. On return, no thread reads the payload any
 * more. */
void pm_sender_end_order(const pm_send_user *user, uint32_t number);

/* Frees all sends that `user` started. */
void pm_sender_leave(const pm_send_user *user);

#endif
