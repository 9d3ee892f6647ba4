/* nontemporal_copy.h - copies that bypass the caches, for data larger than any cache. */
#ifndef PM_PLATFORM_NONTEMPORAL_COPY_H
#define PM_PLATFORM_NONTEMPORAL_COPY_H

#include <stdint.h>
#include <string.h>

#define PM_NONTEMPORAL_BYTES (4u << 20) /* from this size on, a copy would evict everything else from the caches */

/* Copies with non-temporal stores, so the CPU need not read a cache line before overwriting it. memcpy only does this
 * for sizes far above the reported size of the last-level cache. */
void pm_copy_nontemporal(uint8_t *to, const uint8_t *from, uint64_t bytes);

/* Copies any amount of data, choosing the faster method for its size. */
static inline void pm_copy(uint8_t *to, const uint8_t *from, uint64_t bytes) {
	if (bytes < PM_NONTEMPORAL_BYTES)
		memcpy(to, from, bytes);
	else
		pm_copy_nontemporal(to, from, bytes);
}

#endif
