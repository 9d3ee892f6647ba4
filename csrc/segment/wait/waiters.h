/* waiters.h - wakes clients that wait for an object, a name or an event.
 *
 * Each client has one bit per hash bucket. A waiter sets its bit and then checks the object; a sealer publishes the
 * object and then clears the bucket's bits. Whatever the interleaving, one of them sees the other. The sealer wakes
 * each client's blocked threads, and its notifier thread if an event loop is waiting. Woken threads recheck, and set
 * the bit again if the object is still missing.
 *
 * The sealer only records the bucket under the lock, and wakes the waiters after releasing it. Otherwise a woken
 * thread would often preempt the sealer and then block on the lock that the sealer holds. If the sealer dies in
 * between, waiters find out because they poll for dead clients ten times a second, and reaping wakes all clients. If
 * it is stopped there, its record still shows the pending notification: blocked threads poll at the same rate, and
 * the notifier thread wakes the event loops.
 *
 * A waker also notes in the waiter's record what has changed. A hash belongs to one of 32 *groups*, and within that to
 * one of 32 *columns*. Normally the waker notes only the group, and the woken loop checks all of its waiters there. It has
 * to, because changes go unnoticed until it has set its bit again. A loop with many waiters in a group marks that as
 * *crowded*. A waker then leaves the bit set, and notes the group and the column in `woken_keys`. Either way is always
 * correct, so the mark is only a hint.
 *
 * One datagram at a time is enough for an event loop. Its record's `loop_waiting` is the number of a *round*, which is
 * even, and changes whenever the loop takes its events. A waker that has sent a datagram adds 1 if the round is still
 * the same, and later wakers then send none. */
#ifndef PM_SEGMENT_WAITERS_H
#define PM_SEGMENT_WAITERS_H

#include "segment/client/client.h"

/* Returns a new value for `loop_waiting`, which is never 0. */
static inline uint32_t pm_next_round(pm_client *client) {
	return 2 + 2 * (pm_add(&client->wake_round, 1) % (1u << 30));
}

static inline uint32_t pm_wake_column(uint32_t hash) {
	return hash / PM_WAKE_GROUPS % PM_WAKE_COLUMNS;
}

/* Starts a new round if an event loop is waiting, so that the next waker sends a datagram. */
void pm_wait_renew(pm_client *client);

void pm_wait_register(pm_client *client, uint32_t hash);
void pm_wait_register_events(pm_client *client);
/* Registers the server to be woken when a client requests a promised object. */
void pm_wait_register_requests(pm_client *client);
/* Registers this client to be woken whenever space is freed (by pm_notify_all). */
void pm_wait_register_space(pm_client *client);

/* Returns true if some client has undelivered notifications. Delivery takes microseconds unless that client is
 * stopped. */
bool pm_wakeups_pending(const pm_client *client);

/* These queue a wake-up that is delivered when the lock is released. In order, they wake the waiters on `hash`, the
 * event subscribers, the server, and all clients. All require the lock. */
void pm_notify(pm_client *client, uint32_t hash);
void pm_notify_subscribers(pm_client *client);
void pm_notify_server(pm_client *client);
void pm_notify_all(pm_client *client);

/* Like pm_notify, for one thread of the client at index `record`, which is registered for `hash`. If that client has a
 * waiting event loop, it finds `topic` in its `woken_keys`, and no other client is woken. Change the state first. */
void pm_notify_topic(pm_client *client, uint32_t record, uint32_t hash, uint32_t topic);

/* Delivers the queued wake-ups. Call it directly after the atomic exchange that releases the lock. */
void pm_deliver_wakeups(pm_client *client, pm_pending_wakeups pending_wakeups);

/* Wakes this client's threads and event loops immediately. */
void pm_wake_own(pm_client *client);

/* Wakes the waiting threads and event loops of the client with this lock word. Lock-free. */
void pm_wake_word(pm_client *client, uint32_t word);

/* Wakes the threads and event loops of all clients immediately. */
void pm_wake_all(pm_client *client);

/* Wakes this client's notifier thread. */
void pm_notifier_wake(pm_client *client);

/* Makes the notifier threads of the other clients check for events now. Their waiters stay asleep. */
void pm_wake_notifiers(pm_client *client);

#endif
