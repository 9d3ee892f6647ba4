/* checksum.h - an incremental checksum that detects accidental corruption, not tampering.
 *
 * The data is split into eight columns of 4-byte words. Each column has two 64-bit sums: the sum of its words, and the
 * sum of all running totals of the first. Changing one or two words in a column always changes its sums; any other
 * change goes undetected with probability 2^-64. pm_checksum_end mixes all sums into 8 bytes. Based on J. G. Fletcher,
 * "An Arithmetic Checksum for Serial Transmissions" (1982). The inner loop uses only addition, which has a higher
 * throughput than multiplication. */
#ifndef PM_BASE_CHECKSUM_H
#define PM_BASE_CHECKSUM_H

#include <stdint.h>

#define PM_CHECKSUM_STEP 32u /* bytes; each pm_checksum_add but the last must add a multiple of this */

typedef struct pm_checksum {
	uint64_t first[8], second[8], bytes;
} pm_checksum;

static inline void pm_checksum_begin(pm_checksum *sum) {
	*sum = (pm_checksum){.bytes = 0};
}

/* Adds a block of input. If another process writes to it concurrently, the checksum is meaningless, and the caller must
 * detect that write by other means. */
void pm_checksum_add(pm_checksum *sum, const uint8_t *from, uint64_t count);

/* Adds the checksum of a part of the input, which `bytes_after` more bytes follow. Parts can be added in any order, and
 * by several threads at once. */
void pm_checksum_merge(pm_checksum *sum, const pm_checksum *part, uint64_t bytes_after);

uint64_t pm_checksum_end(const pm_checksum *sum);

#endif
