/* lock.h - the segment's lock.
 *
 * The lock word is 0 or the owner's {slot + 1 : 11, epoch : 20}, plus a top bit that is set when a thread is
 * sleeping on it. Uncontended acquire and release need no system call. After a few milliseconds a waiter checks
 * whether the owner is alive, relying on the kernel to release a dead process's lock byte. If the owner is dead, the
 * waiter atomically takes over the word and runs recovery. If it dies during recovery, the next waiter does the
 * same.
 *
 * A running thread may take a free lock ahead of the sleepers, because waiting for one of them to wake up would make
 * every call cost a context switch. Sleepers are woken in order of arrival (segment/lock/lock_queue.h). If the oldest
 * keeps losing, the next release leaves the lock *reserved*: without an owner, but only for threads that have slept.
 * Any of those may take it, so a waiter that is killed or stopped delays the others by at most one of their sleeps.
 *
 * The lock also has a shared mode; see segment/lock/lane_lock.h.
 *
 * A stopped owner counts as alive. Its lock is never stolen; other threads fail with LOCK_TIMEOUT. One call of an
 * application may take the lock many times, but must wait for one timeout in all. So after a timeout, a thread does not
 * wait for that owner again until its binding has read the error.
 *
 * A rebuild or a check holds the lock for a time that grows with the store. The timeout therefore starts again whenever
 * superblock.progress changes (base/progress.h).
 *
 * A thread may also wait *briefly*: it fails as soon as it finds the lock stuck, and from then on without waiting at all.
 * A server's event loop always does, but waits for a repair. Other threads do for releases (segment/lock/postponed.h)
 * and for work that can be skipped. */
#ifndef PM_SEGMENT_LOCK_H
#define PM_SEGMENT_LOCK_H

#include "segment/client/client.h"
#include "base/failpoint.h"
#include "base/unwind.h"

#define PM_LOCK_RESERVED PM_LOCK_WAITERS /* the whole word: waiters, but no owner */

/* Debug builds record the stack frame that took the lock. They assert that the lock is released by that function or one
 * that it calls, because error handling jumps back to that frame. */
#ifdef PLASMID_DEBUG_CHECK
extern __thread const void *pm_unwind_frame;
#define PM_UNWIND_POINT_HERE(here) (pm_unwind_frame = __builtin_frame_address(0), pm_jump_set((here)->step))
#else
#define PM_UNWIND_POINT_HERE(here) pm_jump_set((here)->step)
#endif

/* Sets an unwind point (like setjmp) and evaluates `call`, which may take the lock. If corruption or a fault is
 * detected under the lock, control jumps back here and the macro yields an error. The enclosing function must release
 * the lock before it returns. The jump clobbers that function's locals, so afterwards it may only return. */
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

/* Called after corruption or a fault made a locked operation jump back to PM_UNWIND_POINT. Returns the error to
 * report. */
int32_t pm_unwound(pm_client *client);

/* Takes the lock. Returns 0, LOCK_TIMEOUT, a recovery error, or the error from pm_refusal. */
#define pm_lock(client) PM_UNWIND_POINT(client, pm_relock(client))

/* Like pm_lock, but also gives up after `timeout_ns` in all, whatever progress the owner makes. */
#define PM_NO_TIME_LIMIT (UINT64_MAX / 2)
#define pm_lock_within(client, timeout_ns) PM_UNWIND_POINT(client, pm_relock_within(client, timeout_ns))

/* Like pm_lock, but keeps the caller's PM_UNWIND_POINT. Use it to retake the lock after releasing it temporarily. */
int32_t pm_relock(pm_client *client);
int32_t pm_relock_within(pm_client *client, uint64_t timeout_ns);

/* Like pm_relock, but waits only briefly. */
int32_t pm_relock_briefly(pm_client *client);

/* While this is set, all of this thread's waits for a lock are brief. */
extern __thread bool pm_waits_briefly;

/* Takes the lock if it is free; otherwise returns LOCK_TIMEOUT at once. */
#define pm_lock_try(client) PM_UNWIND_POINT(client, pm_lock_try_once(client))
int32_t pm_lock_try_once(pm_client *client);

/* Returns true if this thread is the event loop of the store's server. */
static inline bool pm_is_server_loop(const pm_client *client) {
	pm_thread loop = pm_load_relaxed(&client->server_loop);
	return loop != 0 && pm_thread_equal(loop, pm_thread_self());
}

/* Call after taking the lock. The event loop then waits again for an owner that it had found stuck. */
static inline void pm_lock_unstuck(pm_client *client) {
	if (pm_is_server_loop(client))
		client->stuck_lock.until_ns = 0;
}

/* Returns true if this thread holds the lock. If so, a signal handler may call pm_lock_abandon to mark the lock as not
 * held, and then jump out of the interrupted operation. */
bool pm_lock_held_here(const pm_client *client);
void pm_lock_abandon(pm_client *client);

/* Releases the lock, and then notifies the clients that wait for a change made under it (segment/wait/waiters.h). */
void pm_lock_release(pm_client *client);
static inline __attribute__((always_inline)) void pm_unlock(pm_client *client) {
	PM_ASSERT(!pm_lock_held_here(client) || (uintptr_t)__builtin_frame_address(0) <= (uintptr_t)pm_unwind_frame);
	pm_lock_release(client);
}

/* Call after releasing the lock between two chunks of a long operation. Waits briefly for a woken thread to take the
 * lock. Otherwise that thread would starve, because waking up takes longer than relocking. */
void pm_lock_await_handoff(pm_client *client);

/* Lets other threads take the lock. Returns like pm_relock; on error the lock is not held. */
static inline __attribute__((always_inline)) int32_t pm_lock_yield(pm_client *client) {
	pm_unlock(client);
	pm_lock_await_handoff(client);
	return pm_relock(client);
}

/* Like pm_lock_yield, and sets *locked. */
static inline __attribute__((always_inline)) int32_t pm_lock_pause(pm_client *client, bool *locked) {
	int32_t r = pm_lock_yield(client);
	*locked = r == 0;
	return r;
}

/* Returns true if other clients took this one for dead and cleaned it up. That can happen if other code in the process
 * closes the descriptor of its file lock. Its record may since have been reused, so the client rejects all further
 * calls. */
bool pm_reaped_alive_slow(pm_client *client);
static inline bool pm_reaped_alive(pm_client *client) {
	const pm_client_record *record = &client->records[client->slot];
	bool intact = !client->enlisted ||
	              (pm_load_relaxed(&record->epoch) == client->epoch && pm_load_relaxed(&record->state) != PM_CLIENT_FREE);
	return __builtin_expect(!intact, 0) && pm_reaped_alive_slow(client);
}

/* Makes all later calls fail because the file was truncated, by setting `refused`. A thread that is concurrently
 * acquiring the lock either appears in `lock_thread` or sees that flag. Async-signal-safe. */
void pm_refuse(pm_client *client);

/* Returns true if the file is shorter than expected. Costs one system call. */
bool pm_truncated(const pm_client *client);

/* Returns the error for a client whose `refused` flag is set. */
int32_t pm_refusal(const pm_client *client);

/* Returns true if the client with this slot and epoch is alive. Only the low 20 bits of `epoch` are compared. */
bool pm_client_alive(const pm_client *client, uint32_t slot, uint32_t epoch);

/* Returns true if another process has the store open. */
bool pm_others_active(const pm_client *client);

static inline uint32_t pm_lock_word(uint32_t slot, uint32_t epoch) {
	return (slot + 1) << 20 | (epoch & 0xfffff);
}

/* Returns true if a signal has stopped the process of the client that a lock word identifies. */
bool pm_word_stopped(const pm_client *client, uint32_t word);

/* Returns true if the client identified by a lock word is alive. */
static inline bool pm_word_alive(const pm_client *client, uint32_t word) {
	return word == client->lock_word || (word != 0 && pm_client_alive(client, (word >> 20) - 1, word));
}

#endif
