#include "base/unwind.h"

#include <stdlib.h>

#include "platform/cpu/atomic.h"
#include "platform/process/process.h"
#include "platform/process/signal.h"

__thread pm_unwind pm_unwind_here;

static pm_once once = PM_ONCE_INIT;
static pm_thread_key key;
static uint32_t ready; /* nonzero once `key` has been created */

/* Runs at thread exit and marks the thread's unwind point as unregistered. If a later thread-exit destructor acquires a
 * lock, that call registers the point again. */
static void unregister(void *unwind) {
	((pm_unwind *)unwind)->known = false;
}

static void create_key(void) {
	pm_store(&ready, pm_thread_key_create(&key, unregister) == 0);
}

void pm_unwind_register(void) {
	pm_call_once(&once, create_key);
	/* If registration fails, the signal handler cannot unwind this thread, so a fault under the lock terminates the
	 * process. */
	pm_unwind_here.known = pm_load(&ready) != 0 && pm_thread_set(key, &pm_unwind_here) == 0;
}

static bool holds_lock(const pm_unwind *unwind) {
	pm_thread holder = unwind->holder != NULL ? pm_load(unwind->holder) : 0;
	return holder != 0 && pm_thread_equal(holder, pm_thread_self());
}

pm_unwind *pm_unwind_find(void) {
	pm_unwind *unwind = pm_load(&ready) != 0 ? pm_thread_get(key) : NULL;
	return unwind != NULL && holds_lock(unwind) ? unwind : NULL;
}

void pm_unwind_from_signal(pm_unwind *unwind, bool damaged, const void *context) {
	unwind->damaged = damaged;
	pm_signal_leave(context);
	pm_jump_to(unwind->step);
}

void pm_unwind_damaged(void) {
	static const char message[] = "plasmid: a process-local table is corrupt; aborting.\n";
	if (!holds_lock(&pm_unwind_here)) {
		pm_stderr_write(message, sizeof message - 1);
		abort();
	}
	pm_unwind_here.damaged = true;
	pm_jump_to(pm_unwind_here.step);
}
