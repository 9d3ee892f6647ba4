#include "segment/lock.h"

#include "base/failpoint.h"
#include "segment/descriptors.h"
#include "base/error.h"
#include "platform/atomic.h"
#include "platform/barrier.h"
#include "platform/bytelock.h"
#include "platform/clock.h"
#include "platform/futex.h"
#include "platform/process.h"
#include "platform/thread.h"
#include "segment/capacity.h"
#include "segment/waiters.h"

#define CHECK_OWNER_NS 4000000u /* how often a waiter checks that the lock's owner is still alive */

/* A spinning waiter polls the lock about every 0.1 microseconds. The lock is held for under a microsecond and soon
 * retaken, so longer pauses would miss the gaps and serialize busy processes. After SPIN_NS the waiter sleeps,
 * because the owner may need its core. */
#define PAUSES_PER_CHECK 3
#define CHECKS_PER_CLOCK 8 /* lock polls per clock read while spinning; a clock read costs as much as a poll */
#define SPIN_NS 20000u

/* How long to wait for a woken thread to take the lock. The wait is bounded because that thread may be stopped or
 * dead. */
#define HANDOFF_NS 300000u

#ifdef PLASMID_DEBUG_CHECK
__thread const void *pm_unwind_frame;
#endif

/* Returns whether a client's process is still running even though it lost the file lock that normally shows it is
 * alive. Returns false for a process in another pid namespace. */
static __attribute__((noinline, cold)) bool runs_without_lock(const pm_client *client, const pm_client_record *record) {
	const pm_process process = {.started = pm_load_relaxed(&record->started),
	                            .pid = pm_load_relaxed(&record->pid),
	                            .space = pm_load_relaxed(&record->pid_namespace)};
	return pm_load(&record->state) != PM_CLIENT_FREE && pm_process_maps(&process, pm_client_file_id(client));
}

bool pm_client_alive(const pm_client *client, uint32_t slot, uint32_t epoch) {
	if (slot >= client->plan.max_clients)
		return false;
	if ((pm_load(&client->records[slot].epoch) & 0xfffff) != (epoch & 0xfffff))
		return false; /* the slot was reused, so its previous owner is dead */
	int probe = pm_probe_fd(client);
	if (probe < 0 || pm_bytelock_held(probe, PM_LOCK_BYTES_AT + slot, 1) != 0)
		return true;
	return !pm_file_is(probe, pm_client_file_id(client)) || runs_without_lock(client, &client->records[slot]);
}

void pm_refuse(pm_client *client) {
	uint32_t none = 0;
	pm_cas(&client->refused, &none, PM_REFUSED_TRUNCATED);
	pm_store(&client->truncation.hole_seen, 1);
	pm_barrier_everywhere();
}

bool pm_reaped_alive_slow(pm_client *client) {
	uint32_t none = 0;
	/* A missing magic number means that the file was truncated and then extended with zeros. */
	if (client->super->plan.magic != PM_MAGIC)
		pm_refuse(client);
	else
		pm_cas(&client->refused, &none, PM_REFUSED_REAPED);
	return true;
}

bool pm_truncated(const pm_client *client) {
	pm_file_info info;
	uint64_t length = pm_file_length(client); /* read before the stat, because the file may grow in between */
	return pm_file_stat(pm_store_fd(client), &info) == 0 && info.bytes < length;
}

/* Rebuilds the store's indexes and counts after a lock owner died or aborted in the middle of an update. */
static __attribute__((noinline, cold)) int32_t repair(pm_client *client) {
	int32_t r = client->repair(client);
	if (r == 0)
		pm_store(&client->super->damaged, 0);
	else
		pm_lock_release(client);
	return r;
}

int32_t pm_unwound(pm_client *client) {
	if (!pm_unwind_here.damaged)
		return pm_refusal(client);
	pm_store(&client->super->damaged, 1);
	pm_lock_release(client);
	return pm_fail(PLASMID_E_CORRUPT, "a table in %s was damaged; the next call rebuilds it", client->file.path);
}

static int32_t repair_if_damaged(pm_client *client) {
	return __builtin_expect(pm_load_relaxed(&client->super->damaged) != 0, 0) ? repair(client) : 0;
}

/* Called when the store has grown or its capacity word is corrupt. */
static __attribute__((noinline, cold)) int32_t update_capacity(pm_client *client) {
	int32_t r = pm_capacity_update(client);
	if (r == 0)
		return repair_if_damaged(client);
	pm_lock_release(client);
	return r;
}

/* Finishes acquiring the lock: sets `lock_thread` to this thread, then checks that `refused` is not set. No fence is
 * needed between that write and that read, because a thread that sets `refused` runs a process-wide barrier before it
 * reads `lock_thread` (recovery/truncation.c). */
static int32_t finish_acquire(pm_client *client) {
	pm_store_relaxed(&client->lock_thread, pm_thread_self());
	__atomic_signal_fence(__ATOMIC_SEQ_CST);
	if (__builtin_expect(pm_load_relaxed(&client->refused) != 0 || pm_reaped_alive(client), 0)) {
		pm_lock_release(client);
		return pm_refusal(client);
	}
	if (__builtin_expect(pm_load_relaxed(&client->super->capacity) != pm_load_relaxed(&client->size.capacity_word), 0))
		return update_capacity(client);
	return repair_if_damaged(client);
}

int32_t pm_refusal(const pm_client *client) {
	if (pm_load(&client->refused) == PM_REFUSED_FORKED)
		return pm_fail(PLASMID_E_FORKED, "this process was forked from the one that opened the store");
	if (pm_load(&client->refused) == PM_REFUSED_REAPED)
		return pm_fail(
				PLASMID_E_CLOSED,
				"other processes considered this process dead and released its leases and pins, because something in it "
				"closed the descriptors of %s. Open the store again",
				client->file.path);
	return pm_fail(
			PLASMID_E_DESTROYED,
			"%s was truncated by another program, or cannot be read. The bytes that were last read from it may be zeros",
			client->file.path);
}

/* Takes the lock if it is free, and returns whether it did. `bits` is 0 or PM_LOCK_WAITERS. Reading the last byte of
 * the tables first makes a truncated file raise SIGBUS now, rather than in the middle of an update. */
static bool take_free(pm_client *client, uint32_t bits) {
	uint32_t expected = 0;
	(void)*(const volatile uint8_t *)client->truncation.last_table_byte;
	return pm_cas(&client->super->lock, &expected, client->lock_word | bits);
}

static bool try_take(pm_client *client) {
	return take_free(client, 0);
}

int32_t pm_lock_try_once(pm_client *client) {
	return try_take(client) ? finish_acquire(client) : PLASMID_E_LOCK_TIMEOUT;
}

static int32_t timeout_error(pm_client *client, uint32_t seen, uint64_t timeout_ns) {
	uint32_t owner = (seen & ~PM_LOCK_WAITERS) >> 20;
	uint32_t pid = owner == 0 || owner > client->plan.max_clients ? 0 : pm_load_relaxed(&client->records[owner - 1].pid);
	return pm_fail(PLASMID_E_LOCK_TIMEOUT,
	               "process %u has held the lock for more than %llu ms. It is alive, but may be stopped", pid,
	               (unsigned long long)(timeout_ns / 1000000u));
}

/* Finishes taking the lock from a dead owner, which may have left the tables inconsistent. Sets `damaged` first, so
 * that the next owner rebuilds them if this client cannot. */
static int32_t take_over(pm_client *client) {
	pm_store(&client->super->damaged, 1);
	return finish_acquire(client);
}

/* Spins briefly to take the lock, and returns whether it succeeded. `bits` is ORed into the new lock word. */
static bool spin(pm_client *client, uint32_t bits) {
	uint64_t from = pm_monotonic_ns();
	do {
		for (int check = 0; check < CHECKS_PER_CLOCK; check++) {
			if (pm_load_relaxed(&client->super->lock) == 0 && take_free(client, bits))
				return true;
			for (int i = 0; i < PAUSES_PER_CHECK; i++)
				pm_relax();
		}
	} while (pm_monotonic_ns() - from < SPIN_NS);
	return false;
}

/* Sets the waiters bit on a held lock, so that its release wakes a thread. Returns the word, or 0 if the lock is
 * free. */
static uint32_t announce_sleep(uint32_t *word) {
	uint32_t seen = pm_load(word);
	while (seen != 0 && (seen & PM_LOCK_WAITERS) == 0)
		if (pm_cas(word, &seen, seen | PM_LOCK_WAITERS))
			return seen | PM_LOCK_WAITERS;
	return seen;
}

static int32_t lock_contended(pm_client *client, uint64_t timeout_ns) {
	pm_superblock *super = client->super;
	if (spin(client, 0))
		return finish_acquire(client);
	uint64_t deadline = pm_monotonic_ns() + timeout_ns;
	bool late;
	do {
		uint32_t seen = announce_sleep(&super->lock);
		/* Clear `waking`, so that the next release wakes a waiter again. If the thread that was woken has died, another
		 * waiter gets here when its sleep times out. */
		pm_store(&super->waking, 0);
		bool timed_out = seen != 0 && pm_futex_wait(&super->lock, seen, CHECK_OWNER_NS) != 0;
		/* If the file was truncated while another thread held the lock, that thread never releases it. */
		if (timed_out && pm_truncated(client))
			pm_refuse(client);
		if (pm_load(&client->refused) != 0)
			return pm_refusal(client);
		if (timed_out && !pm_client_alive(client, ((seen & ~PM_LOCK_WAITERS) >> 20) - 1, seen)) {
			if (pm_cas(&super->lock, &seen, client->lock_word | PM_LOCK_WAITERS))
				return take_over(client);
		}
		/* Check the deadline before the last attempt, because the lock may have been released while this thread was
		 * descheduled. */
		late = pm_monotonic_ns() > deadline;
		/* Other threads may still be asleep, so take the lock with the waiters bit set. Releasing it then wakes one. */
		if (spin(client, PM_LOCK_WAITERS)) {
			pm_store(&super->waking, 0);
			return finish_acquire(client);
		}
	} while (!late);
	return timeout_error(client, pm_load(&super->lock), timeout_ns);
}

int32_t pm_relock_within(pm_client *client, uint64_t timeout_ns) {
	int32_t r = try_take(client) ? finish_acquire(client) : lock_contended(client, timeout_ns);
	if (r == 0)
		PM_FAILPOINT("lock:taken");
	return r;
}

void pm_lock_await_handoff(pm_client *client) {
	pm_superblock *super = client->super;
	if (pm_load_relaxed(&super->waking) == 0)
		return;
	uint64_t from = pm_monotonic_ns();
	while (pm_load_relaxed(&super->lock) == 0 && pm_load_relaxed(&super->waking) != 0) {
		/* Give up on the woken thread. With the flag cleared, the next release wakes another one. */
		if (pm_monotonic_ns() - from > HANDOFF_NS)
			pm_store(&super->waking, 0);
		pm_thread_yield();
	}
}

int32_t pm_relock(pm_client *client) {
	return pm_relock_within(client, client->lock_timeout_ns);
}

bool pm_lock_held_here(const pm_client *client) {
	pm_thread owner = pm_load(&client->lock_thread);
	return owner != 0 && pm_thread_equal(owner, pm_thread_self());
}

void pm_lock_abandon(pm_client *client) {
	pm_store(&client->lock_thread, 0);
}

/* Wakes one waiter, unless a previously woken one has yet to run; a second would only find the lock taken. The woken
 * thread sets PM_LOCK_WAITERS again when it takes the lock or goes back to sleep. Call this directly after the atomic
 * exchange that releases the lock. */
static void wake_one(pm_superblock *super) {
	/* Without the fence, this could read a stale `waking` while the thread that just cleared it still sees the lock as
	 * held. That thread would then sleep for CHECK_OWNER_NS. */
	pm_fence_after_update();
	if (pm_load_relaxed(&super->waking) != 0)
		return;
	pm_store(&super->waking, 1);
	if (pm_futex_wake(&super->lock, 1) == 0)
		pm_store(&super->waking, 0);
}

void pm_lock_release(pm_client *client) {
	pm_pending_wakeups pending_wakeups = client->pending_wakeups;
	bool has_wakeups = (pending_wakeups.buckets | pending_wakeups.groups) != 0;
	PM_ASSERT((pm_load(&client->super->lock) & ~PM_LOCK_WAITERS) == client->lock_word);
	if (has_wakeups) {
		client->pending_wakeups = (pm_pending_wakeups){.buckets = 0};
		pm_store_relaxed(&client->records[client->slot].notifying, 1);
	}
	pm_store_relaxed(&client->lock_thread, 0);
	if (pm_exchange(&client->super->lock, 0) & PM_LOCK_WAITERS)
		wake_one(client->super);
	if (has_wakeups) {
		PM_FAILPOINT("lock:released");
		pm_deliver_wakeups(client, pending_wakeups);
	}
}
