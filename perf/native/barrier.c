/* A barrier in shared memory, at which the processes of a benchmark start together. */
#include <linux/futex.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdint.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define API __attribute__((visibility("default")))
#define NS 1000000000ll

typedef struct barrier {
	_Atomic uint32_t arrived;
	_Atomic uint32_t round; /* futex word: changes when the barrier opens or is cancelled */
	_Atomic uint32_t ended;
	double start_ns;
} barrier;

static int64_t now_ns(void) {
	struct timespec t;
	clock_gettime(CLOCK_MONOTONIC, &t);
	return t.tv_sec * NS + t.tv_nsec;
}

static void open_next(barrier *at) {
	atomic_fetch_add(&at->round, 1);
	syscall(SYS_futex, &at->round, FUTEX_WAKE, INT_MAX, NULL, NULL, 0);
}

/* Waits until `count` threads have arrived. Returns the common start time (CLOCK_MONOTONIC, ns), -1 if the barrier was
 * cancelled, or -2 on timeout.
 */
API double barrier_join(barrier *at, uint32_t count, int32_t timeout_ms) {
	uint32_t round = atomic_load(&at->round);
	int64_t until = now_ns() + timeout_ms * 1000000ll;
	if (atomic_load(&at->ended))
		return -1;
	if (atomic_fetch_add(&at->arrived, 1) + 1 == count) {
		atomic_store(&at->arrived, 0);
		at->start_ns = (double)now_ns();
		open_next(at);
		return at->start_ns;
	}
	while (atomic_load(&at->round) == round) {
		int64_t left = until - now_ns();
		if (left <= 0)
			return -2;
		struct timespec timeout = {.tv_sec = left / NS, .tv_nsec = left % NS};
		syscall(SYS_futex, &at->round, FUTEX_WAIT, round, &timeout, NULL, 0);
	}
	return atomic_load(&at->ended) ? -1 : at->start_ns;
}

/* Cancels the barrier and wakes all waiters. */
API void barrier_end(barrier *at) {
	atomic_store(&at->ended, 1);
	open_next(at);
}
