/* space_queue.h - the FIFO queue of threads waiting for space, and the space reserved for its head.
 *
 * Each waiter has a ticket. A thread publishes its oldest waiter in a superblock row, and the lowest ticket is the
 * head. When the head finds no space, it chooses a *zone*: the range of the needed size with the fewest granules in
 * use. Until it succeeds or gives up, other allocations leave one large-enough free extent alone or, if there is
 * none, all free space in the zone. So the zone empties as its objects are removed, however many small puts run
 * concurrently.
 *
 * The head retries ten times a second. If it has not done so for PM_QUEUE_STALE_MS, it is presumed stopped or dead,
 * and the next waiter becomes the head.
 *
 * All functions except pm_queue_ticket require the lock. Restores of spilled objects bypass the queue. */
#ifndef PM_OBJECT_SPACE_QUEUE_H
#define PM_OBJECT_SPACE_QUEUE_H

#include "segment/client.h"

#define PM_QUEUE_STALE_MS 1000u

/* Returns the ticket of a new waiter; never 0. */
uint32_t pm_queue_ticket(const pm_client *client);

/* Makes this thread's next allocations use the queue position of `ticket`. With ticket 0, they have no position. */
void pm_queue_attempt(pm_client *client, uint32_t ticket);

/* Removes this thread's waiter. */
void pm_queue_leave(pm_client *client);

/* Removes the waiters of a dead client. */
void pm_queue_drop(pm_client *client, uint32_t record);

/* Like pm_heap_allocate, for use while the queue is not empty. Leaves the head's space alone unless this thread is
 * the head. */
uint32_t pm_queue_allocate(pm_client *client, uint32_t granules, uint32_t align);

/* These return false if the space of the object in `slot`, or the last free table slot, is reserved for the head of the
 * queue. */
bool pm_queue_may_replace(pm_client *client, uint32_t slot);
bool pm_queue_may_take_slot(pm_client *client);

/* Records that this thread found no space or, if `granules` is 0, no slot. If it is the head, that much is reserved
 * for it. */
void pm_queue_reserve(pm_client *client, uint32_t granules, uint32_t align);

/* Returns true if a thread of the client at index `record` is waiting for space. */
bool pm_queue_has(const pm_client *client, uint32_t record);

/* Returns true if any thread is waiting for space. */
static inline bool pm_queued(const pm_client *client) {
	return __builtin_expect(client->super->queued != 0, 0);
}

#endif
