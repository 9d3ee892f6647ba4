/* copy.h - large copies between pages that are already mapped.
 *
 * Whether it pays to bypass the caches, or to use several threads, depends on the processor, the size and the load. So
 * each process times its first copies of each size with every method, then uses the fastest, and repeats that trial
 * now and then. Plain memcpy is one of the methods. */
#ifndef PM_PLATFORM_COPY_H
#define PM_PLATFORM_COPY_H

#include <stdint.h>
#include <string.h>

#define PM_LARGE_COPY_BYTES (1u << 20)

/* Copies with non-temporal stores, so the CPU need not read a cache line before overwriting it. Other processors than
 * x64 use memcpy; those of arm64 detect such writes by themselves. */
void pm_copy_nontemporal(uint8_t *to, const uint8_t *from, uint64_t bytes);

/* Copies at least PM_LARGE_COPY_BYTES. */
void pm_copy_large(uint8_t *to, const uint8_t *from, uint64_t bytes);

static inline void pm_copy(uint8_t *to, const uint8_t *from, uint64_t bytes) {
	if (bytes < PM_LARGE_COPY_BYTES)
		memcpy(to, from, bytes);
	else
		pm_copy_large(to, from, bytes);
}

#endif
