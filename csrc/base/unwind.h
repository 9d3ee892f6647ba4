/* unwind.h - non-local exit from code that holds the segment lock. A thread that cannot continue jumps (siglongjmp)
 * back to the call that acquired the lock, which then returns an error. Each thread has one unwind point. There are two
 * causes:
 *
 *   truncated   The file was truncated (recovery/truncation.h). The lock is never released, so that no client sees
 *               half-updated tables. Threads waiting for it detect the truncation themselves.
 *   damaged     A table holds an impossible value, from a bit flip or a stray write to the file. The lock word is
 *               marked so that the next owner rebuilds the derived tables, as after a crash (segment/lock/lock.c). */
#ifndef PM_BASE_UNWIND_H
#define PM_BASE_UNWIND_H

#include "platform/process/jump.h"
#include "platform/threads/thread.h"

typedef struct pm_unwind {
	pm_jump step;
	const pm_thread *holder; /* points to the variable that records which thread holds the lock */
	bool damaged;
	bool known; /* true once pm_unwind_register has made this struct visible to signal handlers */
} pm_unwind;

extern __thread pm_unwind pm_unwind_here;

/* Registers this thread's unwind point for signal handlers. A handler must not access pm_unwind_here directly: in a
 * dynamically loaded library, a thread's first access to a thread-local variable allocates memory. So every thread that
 * acquires a lock publishes the address through pm_thread_set; reading it with pm_thread_get never allocates. */
void pm_unwind_register(void);

/* Returns this thread's unwind point if it holds a segment lock, otherwise NULL. Async-signal-safe. */
pm_unwind *pm_unwind_find(void);

/* Jumps from a signal handler back to the call that acquired the lock. `context` is the handler's ucontext argument. */
_Noreturn void pm_unwind_from_signal(pm_unwind *unwind, bool damaged, const void *context);

/* Jumps back to the call that acquired the lock, reporting that the tables are damaged. The caller must hold the lock
 * and must not be a signal handler. */
_Noreturn void pm_unwind_damaged(void);

/* Checks an invariant of the shared tables while the lock is held. If it is violated, jumps back to the call that
 * acquired the lock, which fails with CORRUPT. */
#define PM_VERIFY(condition) (__builtin_expect(!(condition), 0) ? pm_unwind_damaged() : (void)0)

#endif
