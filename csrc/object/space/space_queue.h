/* space_queue.h - the FIFO queue of threads waiting for space, and the space reserved for its head.
 *
 * Each waiter has a ticket. A thread publishes its oldest waiter in a superblock row, and the lowest ticket is the
 * head. When the head finds no space, it chooses a *zone*: the region (object/eviction/region.h) that is cheapest to
 * wait for. Until it succeeds or gives up, other allocations leave one large-enough free extent alone or, if there is
 * none, all free space in the zone. So the zone empties as its objects are removed, however many small puts run
 * concurrently.
 *
 * The head retries ten times a second. If it has not done so for PM_QUEUE_STALE_MS, it is presumed stopped or dead,
 * and the next waiter becomes the head.
 *
 * All functions except pm_queue_ticket require the lock. Restores of spilled objects bypass the queue. */
#ifndef PM_OBJECT_SPACE_QUEUE_H
#define PM_OBJECT_SPACE_QUEUE_H

#include "object/eviction/region.h"

#define PM_QUEUE_STALE_MS 1000u

/* Returns a ticket that gives a new waiter its position in the queue; never 0. */
uint32_t pm_queue_ticket(const pm_client *client);

/* Makes this thread's next allocations count as retries of the waiter that holds `ticket`. */
void pm_queue_attempt(pm_client *client, uint32_t ticket);

/* Makes a thread's allocations ordinary ones again. */
void pm_queue_end_attempt(pm_client *client, pm_thread thread);

/* Records that this thread's waiter has got its space, if it is the head. */
void pm_queue_count_served(pm_client *client);

/* Removes a thread of this process from the queue of threads waiting for space. */
void pm_queue_leave(pm_client *client, pm_thread thread);

/* Removes the waiters of a dead client. */
void pm_queue_drop(pm_client *client, uint32_t record);

/* Like pm_heap_allocate, for use while threads are waiting for space. Avoids the space set aside for the first waiter,
 * unless this thread is that waiter. */
uint32_t pm_queue_allocate(pm_client *client, uint32_t granules, uint32_t align);

/* Each returns false if the first waiter in the queue needs what the caller wants to take: the extent of the object in
 * `slot` (may_replace), or the last free table slot (may_take_slot). */
bool pm_queue_may_replace(pm_client *client, uint32_t slot);
bool pm_queue_may_take_slot(pm_client *client);

/* Records that this thread failed to allocate `granules`, or a slot if `granules` is 0. If the thread is first in the
 * queue, sets that much aside for it. */
void pm_queue_reserve(pm_client *client, uint32_t granules, uint32_t align);

/* Returns the zone that this thread must leave to the first waiter, which may be empty. */
pm_zone pm_queue_zone(const pm_client *client);

/* Sets a zone aside for an allocation that is about to yield the lock, unless another thread is first. Returns true if this
 * thread has joined the queue for that, and must leave it afterwards. */
bool pm_queue_hold(pm_client *client, uint32_t granules, uint32_t align, pm_zone zone);

/* Returns true if a thread of the client at index `record` is waiting for space. */
bool pm_queue_has(const pm_client *client, uint32_t record);

/* Returns true if any thread is waiting for space. */
static inline bool pm_queued(const pm_client *client) {
	return __builtin_expect(client->super->queued != 0, 0);
}

#endif
