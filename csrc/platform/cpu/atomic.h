/* atomic.h - atomic operations on plain fields in mapped memory.
 *
 * C11 does not define _Atomic for memory shared between processes. On every supported target, lock-free operations are
 * address-free, and the compiler builtins accept the plain integers in segment/layout/layout.h. */
#ifndef PM_PLATFORM_ATOMIC_H
#define PM_PLATFORM_ATOMIC_H

#include <stdint.h>

#define pm_load(p) __atomic_load_n((p), __ATOMIC_ACQUIRE)
#define pm_load_relaxed(p) __atomic_load_n((p), __ATOMIC_RELAXED)
#define pm_store(p, v) __atomic_store_n((p), (v), __ATOMIC_RELEASE)
#define pm_store_relaxed(p, v) __atomic_store_n((p), (v), __ATOMIC_RELAXED)
#define pm_exchange(p, v) __atomic_exchange_n((p), (v), __ATOMIC_ACQ_REL)
#define pm_or(p, v) __atomic_fetch_or((p), (v), __ATOMIC_SEQ_CST)
#define pm_and(p, v) __atomic_fetch_and((p), (v), __ATOMIC_SEQ_CST)
#define pm_add(p, v) __atomic_fetch_add((p), (v), __ATOMIC_SEQ_CST)
#define pm_fence() __atomic_thread_fence(__ATOMIC_SEQ_CST)
/* A full fence for use right after pm_exchange, pm_add, pm_or or pm_and. On x64 those operations already act as full
 * CPU fences, so a compiler barrier is enough. */
#ifdef __x86_64__
#define pm_fence_after_update() __atomic_signal_fence(__ATOMIC_SEQ_CST)
#else
#define pm_fence_after_update() pm_fence()
#endif
#define pm_fence_acquire() __atomic_thread_fence(__ATOMIC_ACQUIRE)
#define pm_fence_release() __atomic_thread_fence(__ATOMIC_RELEASE) /* earlier stores become visible before later ones */
#define pm_cas(p, expected, desired) \
	__atomic_compare_exchange_n((p), (expected), (desired), 0, __ATOMIC_ACQ_REL, __ATOMIC_ACQUIRE)

static inline void pm_relax(void) {
#if defined(__x86_64__)
	__builtin_ia32_pause();
#elif defined(__aarch64__)
	__asm__ volatile("yield");
#endif
}

#endif
