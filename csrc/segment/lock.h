/* lock.h - the lock of a segment.
 *
 * The word is 0, or its owner's {slot + 1 : 11, epoch : 20} with a bit on top that means "a thread sleeps". Without
 * waiters, taking and releasing it costs no system call. After a few milliseconds, a waiter checks whether the owner is
 * alive, because the kernel releases the lock byte of a dead process. If the owner is dead, the waiter replaces it in
 * the word in one step, and first runs the recovery. If the waiter dies during the recovery, the word names it, and the
 * next waiter does the same.
 *
 * A stopped owner is alive. Other threads give up after their timeout with LOCK_TIMEOUT, but nobody takes its lock
 * away. */
#ifndef PM_SEGMENT_LOCK_H
#define PM_SEGMENT_LOCK_H

#include "segment/client.h"
#include "base/failpoint.h"
#include "base/unwind.h"

#define PM_LOCK_WAITERS 0x80000000u

/* Debug builds check that the lock is released by the function with the unwind point, or by a function that it calls. */
#ifdef PLASMID_DEBUG_CHECK
extern __thread const void *pm_unwind_frame;
#define PM_UNWIND_POINT_HERE(here) (pm_unwind_frame = __builtin_frame_address(0), pm_jump_set((here)->step))
#else
#define PM_UNWIND_POINT_HERE(here) pm_jump_set((here)->step)
#endif

/* Calls `call`, which may return with the lock, from a function that releases the lock before it returns. An unwind loses the changes of
 * that function's local variables, so it must only return then. */
#define PM_UNWIND_POINT(client, call)        \
	__extension__({                            \
		int32_t unwound_;                        \
		pm_unwind *point_ = &pm_unwind_here;     \
		point_->holder = &(client)->lock_thread; \
		if (__builtin_expect(!point_->known, 0)) \
			pm_unwind_register();                  \
		if (PM_UNWIND_POINT_HERE(point_) == 0)   \
			unwound_ = (call);                     \
		else                                     \
			unwound_ = pm_unwound(client);         \
		unwound_;                                \
	})

/* Returns the error of a call after an unwind. */
int32_t pm_unwound(pm_client *client);

/* Takes the lock. Returns 0, LOCK_TIMEOUT, an error of the recovery, or the reason why the client refuses all calls. */
#define pm_lock(client) PM_UNWIND_POINT(client, pm_relock(client))

/* Like pm_lock, with a timeout of its own. */
#define pm_lock_within(client, timeout_ns) PM_UNWIND_POINT(client, pm_relock_within(client, timeout_ns))

/* Reacquires a lock that the caller held and this function released. */
int32_t pm_relock(pm_client *client);
int32_t pm_relock_within(pm_client *client, uint64_t timeout_ns);

/* Takes the lock if it is free; otherwise returns LOCK_TIMEOUT at once. */
#define pm_lock_try(client) PM_UNWIND_POINT(client, pm_lock_try_once(client))
int32_t pm_lock_try_once(pm_client *client);

/* Does this thread have the lock? A signal handler may then unwind it, after pm_lock_abandon has marked the lock as not
 * held. */
bool pm_lock_held_here(const pm_client *client);
void pm_lock_abandon(pm_client *client);

/* Releases the lock, and then notifies the clients that wait for a change made under it (segment/waiters.h). */
void pm_lock_release(pm_client *client);
static inline __attribute__((always_inline)) void pm_unlock(pm_client *client) {
	PM_ASSERT(!pm_lock_held_here(client) || (uintptr_t)__builtin_frame_address(0) <= (uintptr_t)pm_unwind_frame);
	pm_lock_release(client);
}

/* Between two sections of long work: waits a moment for the thread that the release has woken. That takes longer to run than the caller takes to
 * come back, so it would always find the lock taken. */
void pm_lock_give_turn(pm_client *client);

/* Lets other threads take the lock. Returns as pm_relock: after an error, the caller does not hold it. */
static inline __attribute__((always_inline)) int32_t pm_lock_yield(pm_client *client) {
	pm_unlock(client);
	pm_lock_give_turn(client);
	return pm_relock(client);
}

/* Was this client reaped while it was alive? Other clients regard it as alive as long as it has the lock on its byte,
 * which other code in the process may close by mistake. Afterwards another client may have its record, so it refuses
 * all calls. */
bool pm_reaped_alive_slow(pm_client *client);
static inline bool pm_reaped_alive(pm_client *client) {
	const pm_client_record *record = &client->records[client->slot];
	bool whole = !client->enlisted ||
	             (pm_load_relaxed(&record->epoch) == client->epoch && pm_load_relaxed(&record->state) != PM_CLIENT_FREE);
	return __builtin_expect(!whole, 0) && pm_reaped_alive_slow(client);
}

/* Refuses all later calls, because the file was truncated. A thread that is about to take the lock is visible in
 * `lock_thread`, or notices the refusal. Signal handlers may call it. */
void pm_refuse(pm_client *client);

/* Is the file shorter than its plan says? Costs one system call. */
bool pm_truncated(const pm_client *client);

/* Returns the error of a client that refuses all calls. */
int32_t pm_refusal(const pm_client *client);

/* Is the client of a record or a lock word alive? Only the low 20 bits of `epoch` count. */
bool pm_client_alive(const pm_client *client, uint32_t slot, uint32_t epoch);

static inline uint32_t pm_lock_word(uint32_t slot, uint32_t epoch) {
	return (slot + 1) << 20 | (epoch & 0xfffff);
}

/* Is the client of this lock word alive? */
static inline bool pm_word_alive(const pm_client *client, uint32_t word) {
	return word == client->lock_word || (word != 0 && pm_client_alive(client, (word >> 20) - 1, word));
}

#endif
