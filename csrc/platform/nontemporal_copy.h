/* nontemporal_copy.h - copies that bypass the caches, for data larger than any cache. */
#ifndef PM_PLATFORM_NONTEMPORAL_COPY_H
#define PM_PLATFORM_NONTEMPORAL_COPY_H

#include <stdint.h>
#include <string.h>

#define PM_NONTEMPORAL_BYTES (4u << 20) /* pm_copy bypasses the caches from this size on, to avoid flushing them */

/* Copies with non-temporal stores, so the CPU need not read a cache line before overwriting it. memcpy uses such stores
 * too, but only for copies much larger than the last-level cache. */
void pm_copy_nontemporal(uint8_t *to, const uint8_t *from, uint64_t bytes);

/* Copies any amount of data, choosing the faster method for its size. */
static inline void pm_copy(uint8_t *to, const uint8_t *from, uint64_t bytes) {
	if (bytes < PM_NONTEMPORAL_BYTES)
		memcpy(to, from, bytes);
	else
		pm_copy_nontemporal(to, from, bytes);
}

#endif
