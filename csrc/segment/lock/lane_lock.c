#include "segment/lock/lane_lock.h"

#include "base/failpoint.h"
#include "platform/cpu/atomic.h"
#include "platform/time/clock.h"
#include "platform/threads/futex.h"
#include "platform/threads/thread.h"
#include "segment/wait/waiters.h"

/* How long to spin for the lock or a lane. Settling a full lane takes about a quarter of this. */
#define SPIN_NS 20000u
#define CHECKS_PER_CLOCK 32

bool pm_becomes_free(const uint32_t *word) {
	if (pm_load(word) == 0)
		return true;
	uint64_t from = pm_monotonic_ns();
	do {
		for (int check = 0; check < CHECKS_PER_CLOCK; check++) {
			pm_relax();
			if (pm_load(word) == 0)
				return true;
		}
	} while (pm_monotonic_ns() - from < SPIN_NS);
	return false;
}

static void release(pm_lane *lane) {
	if (pm_exchange(&lane->lock, 0) & PM_LOCK_WAITERS)
		pm_futex_wake(&lane->lock, 1);
}

/* Returns true if the lock is free, and whoever takes it next will wait for this lane. The bit is read after the lock,
 * because a holder that has already passed the lane clears the bit before it releases the lock. The lock is then read
 * again, because a thread that finds the lane busy sets the bit too, possibly after a new holder has read it. */
static bool is_admitted(pm_superblock *super, uint64_t bit, bool *interrupted) {
	pm_fence_after_update();
	while (pm_load(&super->lock) == 0) {
		if ((pm_load(&super->lanes) & bit) != 0)
			return pm_load(&super->lock) == 0;
		*interrupted = true;
		pm_or(&super->lanes, bit);
		pm_fence_after_update();
	}
	return false;
}

bool pm_lane_try_enter(pm_client *client, bool *interrupted) {
	pm_superblock *super = client->super;
	pm_lane *lane = &client->lanes[pm_lane_index(client)];
	const uint64_t bit = 1ull << pm_lane_index(client);
	(void)*(const volatile uint8_t *)client->truncation.last_table_byte; /* as before taking the lock */
	for (int attempt = 0; attempt < 3 && pm_becomes_free(&super->lock); attempt++) {
		uint32_t none = 0;
		if (!pm_cas(&lane->lock, &none, client->lock_word)) {
			if (pm_becomes_free(&lane->lock))
				continue;
			/* The owner may have died before it set the bit. With the bit set, the lock's holder finds out. */
			pm_or(&super->lanes, bit);
			return false;
		}
		if (is_admitted(super, bit, interrupted)) {
			client->lane = lane;
			pm_store_relaxed(&client->lock_thread, pm_thread_self());
			__atomic_signal_fence(__ATOMIC_SEQ_CST); /* see pm_refuse */
			PM_FAILPOINT("lane:entered");
			return true;
		}
		release(lane);
	}
	return false;
}

void pm_lane_leave(pm_client *client) {
	pm_lane *lane = client->lane;
	pm_pending_wakeups wakeups = client->pending_wakeups;
	if (wakeups.buckets != 0) {
		client->pending_wakeups = (pm_pending_wakeups){.buckets = 0};
		pm_store_relaxed(&client->records[client->slot].notifying, 1);
	}
	client->lane = NULL;
	pm_store_relaxed(&client->lock_thread, 0);
	release(lane);
	if (wakeups.buckets != 0)
		pm_deliver_wakeups(client, wakeups);
}

uint32_t pm_lanes_blocker(const pm_client *client) {
	for (uint32_t i = 0; i < pm_lane_count(&client->plan); i++) {
		uint32_t word = pm_load_relaxed(&client->lanes[i].lock);
		if ((word & PM_LOCK_WAITERS) != 0)
			return word;
	}
	return 0;
}
