#include "segment/lock/lock_queue.h"

#include "platform/cpu/atomic.h"
#include "platform/threads/futex.h"
#include "platform/threads/thread.h"

/* The processor time for which a thread keeps its ticket. Longer turns are no fairer, and make the others wait longer. */
#define TURN_NS 2000000u
/* A ticket expires once this many younger ones have been called, because a release would have to skip them all again. */
#define MAX_OVERTAKEN 128

static __thread struct {
	const pm_lock_queue *queue;
	uint32_t number;
	uint64_t from_ns;
} turn;

static uint32_t *cell_of(pm_lock_queue *queue, uint32_t ticket) {
	return &queue->cells[ticket % PM_LOCK_CELLS];
}

static bool keeps_ticket(const pm_lock_queue *queue, uint64_t cpu_ns) {
	return turn.queue == queue && cpu_ns - turn.from_ns < TURN_NS && (int32_t)(pm_load(&queue->tail) - turn.number) > 0 &&
	       (int32_t)(pm_load(&queue->head) - turn.number) <= MAX_OVERTAKEN;
}

pm_lock_ticket pm_lock_queue_ticket(pm_lock_queue *queue) {
	uint64_t cpu_ns = pm_thread_cpu_ns();
	if (!keeps_ticket(queue, cpu_ns)) {
		turn.queue = queue;
		turn.number = pm_add(&queue->tail, 1);
		turn.from_ns = cpu_ns;
	}
	return (pm_lock_ticket){.number = turn.number};
}

void pm_lock_queue_enter(pm_lock_queue *queue, pm_lock_ticket *ticket) {
	ticket->cell = pm_load(cell_of(queue, ticket->number));
	uint32_t head = pm_load(&queue->head);
	while ((int32_t)(ticket->number - head) < 0)
		if (pm_cas(&queue->head, &head, ticket->number))
			head = ticket->number;
	ticket->ahead = ticket->number - head;
}

bool pm_lock_queue_sleep(pm_lock_queue *queue, const pm_lock_ticket *ticket, uint64_t timeout_ns) {
	return pm_futex_wait(cell_of(queue, ticket->number), ticket->cell, timeout_ns) == 0;
}

bool pm_lock_queue_wake(pm_lock_queue *queue) {
	uint32_t head = pm_load(&queue->head);
	for (uint32_t skipped = 0; head != pm_load(&queue->tail);) {
		/* No cell has a sleeper, so the remaining tickets are stale or corrupt. */
		uint32_t next = skipped < PM_LOCK_CELLS ? head + 1 : pm_load(&queue->tail);
		if (!pm_cas(&queue->head, &head, next))
			continue;
		pm_add(cell_of(queue, head), 1);
		/* Wake all, because in a very long queue a younger ticket may have slept on this cell first. */
		if (pm_futex_wake(cell_of(queue, head), INT32_MAX) > 0)
			return true;
		head = next;
		skipped++;
	}
	return false;
}
