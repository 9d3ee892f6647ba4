/* prefetch.h - cache line prefetching.
 *
 * GCC treats a function that only prefetches as free of side effects and removes calls to it. The empty asm statements
 * prevent that. */
#ifndef PM_PLATFORM_PREFETCH_H
#define PM_PLATFORM_PREFETCH_H

static inline void pm_prefetch_read(const void *address) {
	__builtin_prefetch(address, 0);
	__asm__ volatile("");
}

static inline void pm_prefetch_write(const void *address) {
#ifdef __x86_64__
	/* Use assembly, because compilers emit prefetchw only with a special flag. CPUs that lack the instruction ignore
	 * it. */
	__asm__ volatile("prefetchw (%0)" : : "r"(address));
#else
	__builtin_prefetch(address, 1);
	__asm__ volatile("");
#endif
}

#endif
