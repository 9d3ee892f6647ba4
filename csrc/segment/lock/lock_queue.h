/* lock_queue.h - the order in which threads that sleep on the segment's lock are woken.
 *
 * A thread takes a ticket before it first sleeps, and sleeps on the futex of its ticket's cell. A release wakes the oldest
 * ticket:
 *
 *   waiter                                     releaser
 *     read the cell                              release the lock
 *     move `head` back to the ticket, if past    advance `head` past the oldest ticket
 *     is the lock still held? then sleep,        change that ticket's cell, and wake its futex
 *     unless the cell has changed                nobody slept there? repeat with the next ticket
 *
 * Nobody has to leave the queue. The ticket of a thread that is gone, killed or stopped has no sleeper, and is skipped at
 * the cost of one system call. A thread that was woken or skipped, but didn't get the lock, returns to its position.
 *
 * A ticket lasts for a *turn* of 2 ms of the thread's processor time. Otherwise, with more threads than cores, chance would
 * decide whether a thread makes one call or thousands before it has to wait for all the others again.
 *
 * The queue only decides who is woken, and every sleep has a time limit. So any values are safe, and a rebuild leaves
 * them alone. */
#ifndef PM_SEGMENT_LOCK_QUEUE_H
#define PM_SEGMENT_LOCK_QUEUE_H

#include "segment/layout/layout.h"

/* A thread's place in the queue. */
typedef struct pm_lock_ticket {
	uint32_t number;
	uint32_t cell;  /* the value of its cell at the last pm_lock_queue_enter */
	uint32_t ahead; /* the number of older tickets at that time */
} pm_lock_ticket;

/* Returns the ticket of this thread's turn, or starts a new turn at the end of the queue. */
pm_lock_ticket pm_lock_queue_ticket(pm_lock_queue *queue);

/* Makes sure that the ticket is in the queue. After this call and a fence, check the lock, and then sleep. */
void pm_lock_queue_enter(pm_lock_queue *queue, pm_lock_ticket *ticket);

/* Sleeps until the ticket is called, which may have happened since pm_lock_queue_enter. Returns false on timeout. */
bool pm_lock_queue_sleep(pm_lock_queue *queue, const pm_lock_ticket *ticket, uint64_t timeout_ns);

/* Wakes the thread that has waited longest. Returns false if none is asleep. Call it after a fence. */
bool pm_lock_queue_wake(pm_lock_queue *queue);

#endif
