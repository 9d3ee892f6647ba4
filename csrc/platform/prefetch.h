/* prefetch.h - asks the processor for a cache line ahead of its use.
 *
 * GCC regards a function that only prefetches as one without effects, and removes its calls. An empty instruction is an
 * effect. */
#ifndef PM_PLATFORM_PREFETCH_H
#define PM_PLATFORM_PREFETCH_H

static inline void pm_prefetch_read(const void *address) {
	__builtin_prefetch(address, 0);
	__asm__ volatile("");
}

static inline void pm_prefetch_write(const void *address) {
#ifdef __x86_64__
	/* Compilers use it only with an option. Processors that lack it ignore it. */
	__asm__ volatile("prefetchw (%0)" : : "r"(address));
#else
	__builtin_prefetch(address, 1);
	__asm__ volatile("");
#endif
}

#endif
