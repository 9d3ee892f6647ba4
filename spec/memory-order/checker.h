/* checker.h - the common parts of the models of lock-free protocols.
 *
 * Relacy runs each model in all orders of its threads. A load may return an older value, unless a barrier forbids it. The
 * operations are those of csrc/platform/cpu/atomic.h. Relacy orders loads as C11 does, but never moves a store before
 * an earlier load.
 *
 * The barriers of a model are numbered. It must pass with all of them, and fail without any one of them. */
#ifndef MEMORY_ORDER_CHECKER_H
#define MEMORY_ORDER_CHECKER_H

#include <relacy/relacy.hpp>

/* The number of the barrier that is missing, or of the step that comes too late; 0: none. */
extern int missing;

template <class T> using word = rl::atomic<T>;

template <class T> T load(word<T> &at) {
	return at($).load(rl::mo_acquire);
}
template <class T> T load_relaxed(word<T> &at) {
	return at($).load(rl::mo_relaxed);
}
template <class T> void store(word<T> &at, T value) {
	at($).store(value, rl::mo_release);
}
template <class T> void store_relaxed(word<T> &at, T value) {
	at($).store(value, rl::mo_relaxed);
}
template <class T> T exchange(word<T> &at, T value, rl::memory_order order = rl::mo_acq_rel) {
	return at($).exchange(value, order);
}
template <class T> T add(word<T> &at, T value) {
	return at($).fetch_add(value, rl::mo_seq_cst);
}
template <class T> T set_bits(word<T> &at, T bits) {
	return at($).fetch_or(bits, rl::mo_seq_cst);
}
template <class T> bool cas(word<T> &at, T &expected, T desired, rl::memory_order order = rl::mo_acq_rel) {
	return at($).compare_exchange_strong(expected, desired, order);
}

inline void fence() {
	rl::atomic_thread_fence(rl::mo_seq_cst, $);
}
inline void fence_acquire() {
	rl::atomic_thread_fence(rl::mo_acquire, $);
}
inline void fence_release() {
	rl::atomic_thread_fence(rl::mo_release, $);
}

/* membarrier: see csrc/platform/threads/barrier.h */
inline void barrier_everywhere() {
	rl::systemwide_fence($);
}

/* The kernel compares the word, and begins the sleep, while no other thread can wake this one. A thread that is still
 * asleep at the end of a run has missed its wake-up. */
struct futex {
	rl::mutex kernel;
	rl::var<bool> asleep;

	void reset() { asleep($) = false; }
	template <class T> void wait(word<T> &at, T expected) {
		kernel.lock($);
		fence();
		if (load_relaxed(at) == expected)
			asleep($) = true;
		kernel.unlock($);
	}
	bool wake() {
		kernel.lock($);
		bool woken = asleep($);
		asleep($) = false;
		kernel.unlock($);
		return woken;
	}
};

#endif
