/* thread.h - emulates threads on a single-threaded host.
 *
 * An emulated thread is a function that does some work and then sleeps in pm_futex_wait. The host restarts it from the
 * beginning on a later event loop iteration, so it must not rely on local variables surviving a sleep. */
#ifndef PM_PLATFORM_WASM_THREAD_H
#define PM_PLATFORM_WASM_THREAD_H

#include "platform/time/clock.h"
#include "platform/platform.h"

typedef uint32_t pm_thread;

int pm_thread_start(pm_thread *thread, const char *name, void *(*run)(void *), void *argument);

/* Runs the thread until its function returns. */
void pm_thread_join(pm_thread thread);

void pm_thread_detach(pm_thread thread);

static inline pm_thread pm_thread_self(void) {
	return 1;
}

static inline bool pm_thread_equal(pm_thread a, pm_thread b) {
	return a == b;
}

static inline void pm_thread_yield(void) {}

#define pm_thread_cpu_ns pm_monotonic_ns

/* Threads never really exit, so destructors are never called. */
typedef const void *pm_thread_key;

static inline int pm_thread_key_create(pm_thread_key *key, void (*destructor)(void *)) {
	(void)destructor;
	*key = NULL;
	return 0;
}

static inline void *pm_thread_get(pm_thread_key key) {
	return (void *)(uintptr_t)key;
}

static inline int pm_thread_set(pm_thread_key key, const void *value) {
	(void)key;
	(void)value;
	return 0;
}

typedef bool pm_once;
#define PM_ONCE_INIT false

static inline void pm_call_once(pm_once *once, void (*init)(void)) {
	if (*once)
		return;
	*once = true;
	init();
}

/* With a single thread, mutexes are no-ops. */
typedef struct pm_mutex {
	uint8_t unused;
} pm_mutex;
#define PM_MUTEX_INIT \
	{ 0 }

static inline void pm_mutex_init(pm_mutex *mutex) {
	(void)mutex;
}

static inline void pm_mutex_destroy(pm_mutex *mutex) {
	(void)mutex;
}

static inline void pm_mutex_lock(pm_mutex *mutex) {
	(void)mutex;
}

static inline bool pm_mutex_try_lock(pm_mutex *mutex) {
	(void)mutex;
	return true;
}

static inline bool pm_mutex_lock_within(pm_mutex *mutex, uint64_t timeout_ns) {
	(void)mutex;
	(void)timeout_ns;
	return true;
}

static inline void pm_mutex_unlock(pm_mutex *mutex) {
	(void)mutex;
}

typedef struct pm_condition {
	uint8_t unused;
} pm_condition;

static inline void pm_condition_init(pm_condition *condition) {
	(void)condition;
}

static inline void pm_condition_destroy(pm_condition *condition) {
	(void)condition;
}

bool pm_condition_wait_within(pm_condition *condition, pm_mutex *mutex, uint64_t timeout_ns);

static inline void pm_condition_wait(pm_condition *condition, pm_mutex *mutex) {
	pm_condition_wait_within(condition, mutex, UINT64_MAX);
}

void pm_condition_broadcast(pm_condition *condition);

static inline void pm_condition_signal(pm_condition *condition) {
	pm_condition_broadcast(condition);
}

#endif
