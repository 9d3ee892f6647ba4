#include "segment/lock_queue.h"

#include "platform/atomic.h"
#include "platform/futex.h"

static uint32_t *cell_of(pm_lock_queue *queue, uint32_t ticket) {
	return &queue->cells[ticket % PM_LOCK_CELLS];
}

pm_lock_ticket pm_lock_queue_ticket(pm_lock_queue *queue) {
	return (pm_lock_ticket){.number = pm_add(&queue->tail, 1)};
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
