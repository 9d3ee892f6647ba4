/* thread.h - threads and synchronization. Only pm_thread_self, pm_thread_equal, pm_thread_get and pm_thread_yield are
 * async-signal-safe. */
#ifndef PM_PLATFORM_THREAD_H
#define PM_PLATFORM_THREAD_H

#ifdef __wasm__
#include "platform/wasm/thread.h"
#else
#include <pthread.h>
#include <sched.h>

#include "platform/platform.h"

/* ---- threads (0 = no thread) -------------------------------------------------------------------- */

typedef pthread_t pm_thread;

/* Starts a background thread with all signals blocked except SIGSEGV and SIGBUS (see process/fault_handler.c).
 * Allocates. Returns 0, or -1 with errno. */
int pm_thread_start(pm_thread *thread, const char *name, void *(*run)(void *), void *argument);

static inline void pm_thread_join(pm_thread thread) {
	pthread_join(thread, NULL);
}

/* A detached thread must not be joined. */
static inline void pm_thread_detach(pm_thread thread) {
	pthread_detach(thread);
}

static inline pm_thread pm_thread_self(void) {
	return pthread_self();
}

static inline bool pm_thread_equal(pm_thread a, pm_thread b) {
	return pthread_equal(a, b) != 0;
}

static inline void pm_thread_yield(void) {
	sched_yield();
}

/* Returns the processor time that this thread has used. Costs a system call. */
uint64_t pm_thread_cpu_ns(void);

/* ---- thread-specific pointers --------------------------------------------------------------------- */

typedef pthread_key_t pm_thread_key;

/* `destructor` is called with a thread's non-null value when that thread exits. Returns 0, or -1 if out of keys. */
static inline int pm_thread_key_create(pm_thread_key *key, void (*destructor)(void *)) {
	return pthread_key_create(key, destructor) == 0 ? 0 : -1;
}

static inline void *pm_thread_get(pm_thread_key key) {
	return pthread_getspecific(key);
}

/* Returns 0, or -1 if out of memory. */
static inline int pm_thread_set(pm_thread_key key, const void *value) {
	return pthread_setspecific(key, value) == 0 ? 0 : -1;
}

/* ---- once ---------------------------------------------------------------------------------------- */

typedef pthread_once_t pm_once;
#define PM_ONCE_INIT PTHREAD_ONCE_INIT

/* Runs `init` exactly once. Concurrent callers wait until it has finished. */
static inline void pm_call_once(pm_once *once, void (*init)(void)) {
	pthread_once(once, init);
}

/* ---- process-local mutexes and condition variables ------------------------------------------------- */

typedef pthread_mutex_t pm_mutex;
#define PM_MUTEX_INIT PTHREAD_MUTEX_INITIALIZER

static inline void pm_mutex_init(pm_mutex *mutex) {
	pthread_mutex_init(mutex, NULL);
}

static inline void pm_mutex_destroy(pm_mutex *mutex) {
	pthread_mutex_destroy(mutex);
}

static inline void pm_mutex_lock(pm_mutex *mutex) {
	pthread_mutex_lock(mutex);
}

/* Returns false if another thread holds the mutex. */
static inline bool pm_mutex_try_lock(pm_mutex *mutex) {
	return pthread_mutex_trylock(mutex) == 0;
}

/* Returns false if the mutex could not be acquired within `timeout_ns`. */
bool pm_mutex_lock_within(pm_mutex *mutex, uint64_t timeout_ns);

static inline void pm_mutex_unlock(pm_mutex *mutex) {
	pthread_mutex_unlock(mutex);
}

typedef pthread_cond_t pm_condition;

void pm_condition_init(pm_condition *condition);

static inline void pm_condition_destroy(pm_condition *condition) {
	pthread_cond_destroy(condition);
}

/* May wake spuriously. */
static inline void pm_condition_wait(pm_condition *condition, pm_mutex *mutex) {
	pthread_cond_wait(condition, mutex);
}

/* Like pm_condition_wait, for at most `timeout_ns`. Returns false on timeout. */
bool pm_condition_wait_within(pm_condition *condition, pm_mutex *mutex, uint64_t timeout_ns);

static inline void pm_condition_signal(pm_condition *condition) {
	pthread_cond_signal(condition);
}

static inline void pm_condition_broadcast(pm_condition *condition) {
	pthread_cond_broadcast(condition);
}

#endif

#endif
