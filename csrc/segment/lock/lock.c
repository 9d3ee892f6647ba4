#include "segment/lock/lock.h"

#include "base/failpoint.h"
#include "segment/client/descriptors.h"
#include "base/error.h"
#include "platform/cpu/atomic.h"
#include "platform/threads/barrier.h"
#include "platform/files/bytelock.h"
#include "platform/time/clock.h"
#include "platform/threads/futex.h"
#include "platform/process/process.h"
#include "platform/threads/thread.h"
#include "segment/settings/capacity.h"
#include "segment/lock/lane_lock.h"
#include "segment/lock/lock_queue.h"
#include "segment/lock/release_queue.h"
#include "segment/wait/waiters.h"
#include "segment/settings/settings.h"

#define CHECK_OWNER_NS 4000000u /* how often a waiter checks that the lock's owner is still alive */

/* A spinning waiter polls the lock about every 0.1 microseconds. The lock is held for under a microsecond and soon
 * retaken, so longer pauses would miss the gaps and serialize busy processes. After SPIN_NS the waiter sleeps,
 * because the owner may need its core. */
#define PAUSES_PER_CHECK 3
#define CHECKS_PER_CLOCK 8 /* lock polls per clock read while spinning; a clock read costs as much as a poll */
#define SPIN_NS 20000u

/* The oldest waiter has the lock reserved once it has waited this long. That leaves the lock idle for one wake-up. */
#define STARVING_NS 1000000u

/* A sleep lasts one CHECK_OWNER_NS for the waiter and each one ahead of it, up to this many. If hundreds of waiters all
 * checked the owner that often, they would take its processor. */
#define MAX_SLEEP_CHECKS 25u

/* How long to wait for a woken thread to take the lock. The wait is bounded because that thread may be stopped or
 * dead. */
#define HANDOFF_NS 300000u

/* A brief wait checks this often whether the lock's owner is stopped. It cannot see that for a frozen container or
 * another pid namespace, so an owner that keeps the lock for STUCK_NS counts as stuck too. The finding is valid for
 * STUCK_VALID_NS after it was last confirmed. */
#define CHECK_STOPPED_NS 20000000u
#define STUCK_NS 500000000u
#define STUCK_VALID_NS 300000000u
#define BRIEF_WAITS_PER_TIMEOUT 10u /* keeps brief waits short beside a short timeout, except in a server */

__thread bool pm_waits_briefly;

/* The stuck lock that this thread last found, and its client. A server's event loop uses client->stuck_lock instead. */
static __thread pm_stuck_lock stuck_here;
static __thread const pm_client *stuck_client;

#ifdef PLASMID_DEBUG_CHECK
__thread const void *pm_unwind_frame;
#endif

static pm_process process_of(const pm_client_record *record) {
	return (pm_process){.started = pm_load_relaxed(&record->started),
	                    .pid = pm_load_relaxed(&record->pid),
	                    .space = pm_load_relaxed(&record->pid_namespace)};
}

/* Returns whether a client's process is still running even though it lost the file lock that normally shows it is
 * alive. Returns false for a process in another pid namespace. */
static __attribute__((noinline, cold)) bool runs_without_lock(const pm_client *client, const pm_client_record *record) {
	const pm_process process = process_of(record);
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

bool pm_others_active(const pm_client *client) {
	for (uint32_t i = 0; i < client->plan.max_clients; i++)
		if (i != client->slot && pm_load(&client->records[i].state) == PM_CLIENT_ACTIVE &&
		    pm_client_alive(client, i, pm_load(&client->records[i].epoch)))
			return true;
	return false;
}

bool pm_word_stopped(const pm_client *client, uint32_t word) {
	const uint32_t record = (word >> 20) - 1;
	if (record >= client->plan.max_clients)
		return false;
	const pm_process process = process_of(&client->records[record]);
	return pm_process_is_stopped(&process);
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
	if (client->lane != NULL)
		pm_lane_leave(client);
	else
		pm_lock_release(client);
	return pm_fail(PLASMID_E_CORRUPT, "a table in %s was damaged; the next call rebuilds it", client->file.path);
}

/* Returns whether a committed batch has lost its thread (object/lifecycle/batch.h). Call right after taking the lock. */
static __attribute__((noinline, cold)) bool is_batch_abandoned(const pm_client *client) {
	uint32_t slot = pm_load(&client->super->batch_paused);
	if (pm_load(&client->super->batch_sealing) != 0 || slot > client->super->entries_reserved ||
	    slot > pm_max_slots(client))
		return true;
	const pm_entry *entry = pm_entry_at(client, slot);
	uint64_t word = pm_load(&entry->word);
	return !pm_word_batched(word) ||
	       !pm_word_alive(client, pm_lock_word(pm_word_creator(word) - 1, entry->creator_epoch));
}

static inline int32_t repair_if_damaged(pm_client *client) {
	if (__builtin_expect(pm_load_relaxed(&client->super->batches) != 0, 0) && is_batch_abandoned(client))
		pm_store(&client->super->damaged, 1);
	return __builtin_expect(pm_load_relaxed(&client->super->damaged) != 0, 0) ? repair(client) : 0;
}

/* Called when the store's capacity or settings have changed or are corrupt, and after pm_table_holes_note. */
static __attribute__((noinline, cold)) int32_t refresh(pm_client *client) {
	int32_t r = pm_capacity_update(client);
	if (r == 0 && pm_settings_are_stale(client))
		r = client->refresh_settings(client);
	if (r == 0)
		return repair_if_damaged(client);
	pm_lock_release(client);
	return r;
}

/* Finishes acquiring the lock: sets `lock_thread` to this thread, then checks that `refused` is not set. No fence is
 * needed between that write and that read, because a thread that sets `refused` runs a process-wide barrier before it
 * reads `lock_thread` (recovery/truncation.c). */
static inline int32_t become_holder(pm_client *client) {
	pm_store_relaxed(&client->lock_thread, pm_thread_self());
	__atomic_signal_fence(__ATOMIC_SEQ_CST);
	if (__builtin_expect(pm_load_relaxed(&client->refused) != 0 || pm_reaped_alive(client), 0)) {
		pm_lock_release(client);
		return pm_refusal(client);
	}
	if (__builtin_expect(pm_load_relaxed(&client->super->capacity) != pm_load_relaxed(&client->size.capacity_word) ||
	                         pm_settings_are_stale(client),
	                     0))
		return refresh(client);
	return repair_if_damaged(client);
}

static uint32_t announce_sleep(uint32_t *word);
static int32_t timeout_error(pm_client *client, uint32_t seen, uint64_t timeout_ns);
static void release_word(pm_client *client);

static int32_t await_lane(pm_client *client, pm_lane *lane, uint64_t deadline, uint64_t timeout_ns) {
	for (uint32_t seen; (seen = announce_sleep(&lane->lock)) != 0;) {
		if (pm_futex_wait(&lane->lock, seen, CHECK_OWNER_NS) == 0)
			continue;
		/* If the file was truncated while a thread was in the lane, that thread never leaves it. */
		if (pm_truncated(client))
			pm_refuse(client);
		if (pm_load(&client->refused) != 0)
			return pm_refusal(client);
		if (!pm_client_alive(client, ((seen & ~PM_LOCK_WAITERS) >> 20) - 1, seen)) {
			/* Mark the damage first, so that it is not forgotten if this process dies as well. */
			pm_store(&client->super->damaged, 1);
			pm_cas(&lane->lock, &seen, 0);
			return 0;
		}
		if (pm_monotonic_ns() > deadline && pm_load(&lane->lock) == seen)
			return timeout_error(client, seen, timeout_ns);
	}
	return 0;
}

/* For the thread that has just taken the lock word: waits until none of these lanes has an owner. Marks the store as
 * damaged if an owner has died. With a timeout of 0, it only spins. Returns 0, LOCK_TIMEOUT, or the error from
 * pm_refusal. */
static int32_t await_lanes(pm_client *client, uint64_t lanes, uint64_t timeout_ns) {
	uint64_t deadline = 0;
	for (lanes &= pm_lanes_mask(&client->plan); lanes != 0; lanes &= lanes - 1) {
		pm_lane *lane = &client->lanes[__builtin_ctzll(lanes)];
		if (pm_becomes_free(&lane->lock))
			continue;
		if (timeout_ns == 0)
			return PLASMID_E_LOCK_TIMEOUT;
		deadline = deadline != 0 ? deadline : pm_monotonic_ns() + timeout_ns;
		int32_t r = await_lane(client, lane, deadline, timeout_ns);
		if (r != 0)
			return r;
	}
	return 0;
}

/* Waits for the lanes that were used since the lock was last taken, and settles them. Their bits are cleared last, so that
 * the next holder repeats whatever fails here. */
static __attribute__((noinline)) int32_t take_from_lanes(pm_client *client, uint64_t lanes, uint64_t timeout_ns) {
	int32_t r = await_lanes(client, lanes, timeout_ns);
	if (r != 0) {
		release_word(client); /* not pm_lock_release, because another thread of this process may be in the lane */
		return r;
	}
	r = become_holder(client);
	if (r != 0)
		return r;
	client->settle(client, lanes);
	pm_and(&client->super->lanes, ~lanes);
	return 0;
}

/* Call directly after the atomic update that took the lock word. `timeout_ns` bounds the wait for lanes. */
static int32_t finish_acquire(pm_client *client, uint64_t timeout_ns) {
	pm_fence_after_update();
#ifdef __SANITIZE_THREAD__
	/* If another process has settled this one's lane, it orders the lane's writes before ours, but TSan cannot see that. */
	if (client->slot < client->plan.max_clients)
		(void)pm_load(&client->lanes[pm_lane_index(client)].lock);
#endif
	uint64_t lanes = pm_load_relaxed(&client->super->lanes);
	return __builtin_expect(lanes == 0, 1) ? become_holder(client) : take_from_lanes(client, lanes, timeout_ns);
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

/* Takes the lock if its word is `expected`, and returns whether it did. `bits` is 0 or PM_LOCK_WAITERS. Reading the last byte of
 * the tables first makes a truncated file raise SIGBUS now, rather than in the middle of an update. */
static bool take_free(pm_client *client, uint32_t expected, uint32_t bits) {
	(void)*(const volatile uint8_t *)client->truncation.last_table_byte;
	return pm_cas(&client->super->lock, &expected, client->lock_word | bits);
}

static bool try_take(pm_client *client) {
	return take_free(client, 0, 0);
}

int32_t pm_lock_try_once(pm_client *client) {
	return try_take(client) ? finish_acquire(client, 0) : PLASMID_E_LOCK_TIMEOUT;
}

static int32_t timeout_error(pm_client *client, uint32_t seen, uint64_t timeout_ns) {
	uint32_t owner = (seen & ~PM_LOCK_WAITERS) >> 20;
	const plasmid_process process =
			pm_process_of(client, owner == 0 || owner > client->plan.max_clients ? NULL : &client->records[owner - 1]);
	return pm_fail(PLASMID_E_LOCK_TIMEOUT,
	               "process %u%s has held the lock for more than %llu ms. It is alive, but may be stopped", process.pid,
	               pm_pid_suffix(process), (unsigned long long)(timeout_ns / 1000000u));
}

/* Finishes taking the lock from a dead owner, which may have left the tables inconsistent. Sets `damaged` first, so
 * that the next owner rebuilds them if this client cannot. */
static int32_t take_over(pm_client *client, uint64_t timeout_ns) {
	pm_store(&client->super->damaged, 1);
	return finish_acquire(client, timeout_ns);
}

/* Spins briefly to take the lock, and returns whether it succeeded. `bits` is ORed into the new lock word. It is
 * PM_LOCK_WAITERS for a thread that has slept, which may also take a reserved lock. */
static bool spin(pm_client *client, uint32_t bits) {
	uint64_t from = pm_monotonic_ns();
	do {
		for (int check = 0; check < CHECKS_PER_CLOCK; check++) {
			uint32_t seen = pm_load_relaxed(&client->super->lock);
			if ((seen & ~bits) == 0 && take_free(client, seen, bits))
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

/* Queues this thread, and makes the next release wake a waiter. Returns the lock word, or 0 if the lock is free. */
static uint32_t prepare_sleep(pm_superblock *super, pm_lock_ticket *ticket, uint64_t waited_ns) {
	pm_lock_queue_enter(&super->lock_queue, ticket);
	if (ticket->ahead == 0 && waited_ns >= STARVING_NS)
		pm_store(&super->lock_queue.starving, 1);
	/* If the thread that was woken last has died, this is what resumes the wake-ups. */
	pm_store(&super->waking, 0);
	pm_fence(); /* either this thread sees the release, or the releaser sees the writes above */
	return announce_sleep(&super->lock);
}

/* Takes the lock if its owner is dead, and returns whether it did. */
static bool take_from_dead(pm_client *client) {
	uint32_t seen = pm_load(&client->super->lock), owner = seen & ~PM_LOCK_WAITERS;
	return owner != 0 && !pm_client_alive(client, (owner >> 20) - 1, owner) &&
	       pm_cas(&client->super->lock, &seen, client->lock_word | PM_LOCK_WAITERS);
}

static uint64_t sleep_ns(const pm_lock_ticket *ticket, uint64_t remaining_ns) {
	uint64_t ns = (uint64_t)CHECK_OWNER_NS * (ticket->ahead < MAX_SLEEP_CHECKS ? ticket->ahead + 1 : MAX_SLEEP_CHECKS);
	return ns < remaining_ns + CHECK_OWNER_NS ? ns : remaining_ns + CHECK_OWNER_NS;
}

/* Returns the lock word of the client that others are waiting for. */
static uint32_t current_owner(const pm_client *client) {
	uint32_t blocker = pm_lanes_blocker(client);
	return (blocker != 0 ? blocker : pm_load(&client->super->lock)) & ~PM_LOCK_WAITERS;
}

/* Returns how long the holder may still wait for lanes. It is never 0, so that a dead owner is found. */
static uint64_t time_left(uint64_t timeout_ns, uint64_t waited_ns) {
	return waited_ns < timeout_ns ? timeout_ns - waited_ns : 1;
}

/* Returns whether an owner has reported progress since *seen was read, and updates it. */
static bool has_progressed(const pm_client *client, uint32_t *seen) {
	const uint32_t before = *seen;
	*seen = pm_load_relaxed(&client->super->progress);
	return *seen != before;
}

/* Returns the total timeout of a wait that last saw progress at `waited_ns`, capped at `limit_ns`. */
static uint64_t timeout_after(const pm_client *client, uint64_t waited_ns, uint64_t limit_ns) {
	return waited_ns + client->lock_timeout_ns < limit_ns ? waited_ns + client->lock_timeout_ns : limit_ns;
}

static int32_t lock_contended(pm_client *client, uint64_t limit_ns) {
	pm_superblock *super = client->super;
	uint64_t timeout_ns = timeout_after(client, 0, limit_ns);
	uint32_t owner = pm_load_relaxed(&super->lock) & ~PM_LOCK_WAITERS;
	if (owner != 0 && owner != client->lock_word)
		pm_note_contention(client);
	if (spin(client, 0))
		return finish_acquire(client, timeout_ns);
	pm_lock_ticket ticket = pm_lock_queue_ticket(&super->lock_queue);
	uint32_t progress = pm_load_relaxed(&super->progress);
	for (uint64_t from = pm_monotonic_ns(), waited = 0;;) {
		/* Also before giving up, so that a wake-up that this thread has used is passed on. */
		uint32_t seen = prepare_sleep(super, &ticket, waited);
		if (waited > timeout_ns && (seen & ~PM_LOCK_WAITERS) != 0)
			return timeout_error(client, current_owner(client), timeout_after(client, 0, limit_ns));
		bool timed_out = seen != 0 && waited <= timeout_ns &&
		                 !pm_lock_queue_sleep(&super->lock_queue, &ticket, sleep_ns(&ticket, timeout_ns - waited));
		/* If the file was truncated while another thread held the lock, that thread never releases it. */
		if (timed_out && pm_truncated(client))
			pm_refuse(client);
		if (pm_load(&client->refused) != 0)
			return pm_refusal(client);
		if (timed_out && take_from_dead(client))
			return take_over(client, time_left(timeout_ns, waited));
		/* Read the clock before the last attempt, because the lock may have been released while this thread was
		 * descheduled. */
		waited = pm_monotonic_ns() - from;
		if (has_progressed(client, &progress))
			timeout_ns = timeout_after(client, waited, limit_ns);
		/* Other threads may still be asleep, so take the lock with the waiters bit set. Releasing it then wakes one. */
		if (spin(client, PM_LOCK_WAITERS)) {
			pm_store(&super->waking, 0);
			return finish_acquire(client, time_left(timeout_ns, waited));
		}
	}
}

/* Returns how long an owner may hold the lock before a brief wait counts it as stuck. */
static uint64_t stuck_after_ns(const pm_client *client) {
	uint64_t ns = client->lock_timeout_ns / (pm_is_server_loop(client) ? 1 : BRIEF_WAITS_PER_TIMEOUT);
	return ns < STUCK_NS ? ns : STUCK_NS;
}

/* Returns true if `owner` is stopped, or has held the lock for too long. A server waits for its own threads. */
static bool is_stuck(const pm_client *client, uint32_t owner, uint64_t held_ns) {
	uint32_t record = (owner >> 20) - 1;
	if ((owner == client->lock_word && pm_is_server_loop(client)) || record >= client->plan.max_clients)
		return false;
	return held_ns >= stuck_after_ns(client) || pm_word_stopped(client, owner);
}

static pm_stuck_lock *finding_of(pm_client *client) {
	if (pm_is_server_loop(client))
		return &client->stuck_lock;
	if (stuck_client != client)
		stuck_here.until_ns = 0;
	stuck_client = client;
	return &stuck_here;
}

/* Returns true if the owner that was found stuck seems not to have released the lock since. That would have cleared the
 * waiters bit, which pm_lanes_blocker requires too. */
static bool is_still_stuck(const pm_client *client, const pm_stuck_lock *stuck, uint64_t now) {
	const uint32_t word = stuck->owner | PM_LOCK_WAITERS;
	return now < stuck->until_ns && (pm_load(&client->super->lock) == word || pm_lanes_blocker(client) == word) &&
	       pm_word_alive(client, stuck->owner);
}

static int32_t report_stuck(pm_client *client, pm_stuck_lock *stuck) {
	uint64_t now = pm_monotonic_ns();
	stuck->until_ns = now + STUCK_VALID_NS;
	return timeout_error(client, stuck->owner, now - stuck->since_ns);
}

/* Like lock_contended, but gives up on a stuck owner. */
static __attribute__((noinline)) int32_t lock_unless_stuck(pm_client *client, uint64_t limit_ns) {
	pm_stuck_lock *stuck = finding_of(client);
	uint64_t from = pm_monotonic_ns();
	if (is_still_stuck(client, stuck, from)) {
		int32_t r = spin(client, 0) ? finish_acquire(client, 0) : PLASMID_E_LOCK_TIMEOUT;
		if (r == PLASMID_E_LOCK_TIMEOUT)
			return report_stuck(client, stuck);
		stuck->until_ns = 0;
		return r;
	}
	*stuck = (pm_stuck_lock){.owner = current_owner(client), .since_ns = from};
	pm_timeout_unread = false; /* it was about the previous finding */
	const uint64_t check_ns = stuck_after_ns(client) < CHECK_STOPPED_NS ? stuck_after_ns(client) : CHECK_STOPPED_NS;
	uint64_t timeout_ns = timeout_after(client, 0, limit_ns);
	for (uint32_t progress = pm_load_relaxed(&client->super->progress);;) {
		int32_t r = lock_contended(client, limit_ns < check_ns ? limit_ns : check_ns);
		if (r != PLASMID_E_LOCK_TIMEOUT)
			return r;
		uint64_t now = pm_monotonic_ns();
		uint32_t owner = current_owner(client);
		/* A server would have to fail its requests. Other brief waiters come back later. */
		bool awaits_repair = pm_is_server_loop(client) && has_progressed(client, &progress);
		if (awaits_repair)
			timeout_ns = timeout_after(client, now - from, limit_ns);
		if (awaits_repair || owner != stuck->owner) {
			stuck->owner = owner;
			stuck->since_ns = now;
		} else if (is_stuck(client, owner, now - stuck->since_ns)) {
			return report_stuck(client, stuck);
		}
		if (now - from >= timeout_ns)
			return timeout_error(client, owner, timeout_after(client, 0, limit_ns));
	}
}

/* Like lock_contended, but fails at once if the current call has already waited a whole timeout for the same owner. */
static __attribute__((noinline)) int32_t lock_patiently(pm_client *client, uint64_t limit_ns) {
	const uint64_t timeout_ns = client->lock_timeout_ns;
	if (limit_ns < timeout_ns)
		return lock_contended(client, limit_ns);
	pm_stuck_lock *stuck = finding_of(client);
	if (pm_timeout_unread && is_still_stuck(client, stuck, pm_monotonic_ns()))
		return timeout_error(client, stuck->owner, timeout_ns);
	int32_t r = lock_contended(client, limit_ns);
	pm_timeout_unread = r == PLASMID_E_LOCK_TIMEOUT;
	if (pm_timeout_unread) {
		uint64_t now = pm_monotonic_ns();
		*stuck = (pm_stuck_lock){current_owner(client), now - timeout_ns, now + STUCK_VALID_NS};
	}
	return r;
}

static inline int32_t relock(pm_client *client, uint64_t timeout_ns, bool briefly) {
	int32_t r = pm_lock_try_once(client);
	if (__builtin_expect(r == PLASMID_E_LOCK_TIMEOUT, 0)) {
		briefly = briefly || pm_waits_briefly || pm_is_server_loop(client);
		r = briefly ? lock_unless_stuck(client, timeout_ns) : lock_patiently(client, timeout_ns);
	}
	if (r != 0)
		return r;
	PM_FAILPOINT("lock:taken");
	if (pm_has_postponed(client))
		pm_release_queue_run(client);
	return 0;
}

int32_t pm_relock_within(pm_client *client, uint64_t timeout_ns) {
	return relock(client, timeout_ns, false);
}

int32_t pm_relock_briefly(pm_client *client) {
	return relock(client, PM_NO_TIME_LIMIT, true);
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
	return pm_relock_within(client, PM_NO_TIME_LIMIT);
}

bool pm_lock_held_here(const pm_client *client) {
	pm_thread owner = pm_load(&client->lock_thread);
	return owner != 0 && pm_thread_equal(owner, pm_thread_self());
}

void pm_lock_abandon(pm_client *client) {
	pm_store(&client->lock_thread, 0);
}

/* Wakes the oldest waiter, and returns whether there was one. The woken thread sets PM_LOCK_WAITERS again when it takes
 * the lock or goes back to sleep. */
static bool wake_one(pm_superblock *super) {
	(void)pm_exchange(&super->waking, 1);
	pm_fence_after_update(); /* a thread whose clearing of `waking` this overwrites is seen in the queue */
	if (pm_lock_queue_wake(&super->lock_queue))
		return true;
	pm_store(&super->waking, 0);
	return false;
}

/* Releases a lock that has waiters. */
static __attribute__((noinline)) void release_contended(pm_superblock *super) {
	uint32_t reserved = PM_LOCK_RESERVED;
	if (pm_load_relaxed(&super->lock_queue.starving) == 0) {
		(void)pm_exchange(&super->lock, 0);
	} else {
		pm_store_relaxed(&super->lock_queue.starving, 0);
		pm_store(&super->lock, reserved);
		/* If nobody is asleep, free the lock after all. A thread may have queued up in between, so continue below. */
		if (wake_one(super) || !pm_cas(&super->lock, &reserved, 0))
			return;
	}
	/* Without the fence, this could read a stale `waking` while the thread that just cleared it still sees the lock as
	 * held. That thread would then sleep until its timeout. */
	pm_fence_after_update();
	/* While a woken thread has yet to run, a second one would only find the lock taken. */
	if (pm_load_relaxed(&super->waking) == 0)
		wake_one(super);
}

static void release_word(pm_client *client) {
	uint32_t uncontended = client->lock_word;
	if (!pm_cas(&client->super->lock, &uncontended, 0))
		release_contended(client->super);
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
	release_word(client);
	if (has_wakeups) {
		PM_FAILPOINT("lock:released");
		pm_deliver_wakeups(client, pending_wakeups);
	}
}
