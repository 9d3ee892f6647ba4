/* racy.h - deliberately racy reads of memory that another process may be writing.
 *
 * A lock-free reader detects a concurrent write by comparing the entry's word before and after reading the payload.
 * ThreadSanitizer cannot see that, so in TSan builds these functions read byte by byte without instrumentation. */
#ifndef PM_BASE_RACY_H
#define PM_BASE_RACY_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#ifdef __SANITIZE_THREAD__
#define PM_RACY __attribute__((no_sanitize("thread"), noinline)) /* marks a function that does racy reads */
__attribute__((no_sanitize("thread"), noinline, unused)) static void pm_racy_copy(uint8_t *to, const uint8_t *from,
                                                                                  uint64_t bytes) {
	for (uint64_t i = 0; i < bytes; i++)
		((volatile uint8_t *)to)[i] = ((const volatile uint8_t *)from)[i];
}
__attribute__((no_sanitize("thread"), noinline, unused)) static bool pm_racy_equal(const uint8_t *a, const uint8_t *b,
                                                                                   uint64_t bytes) {
	for (uint64_t i = 0; i < bytes; i++)
		if (((const volatile uint8_t *)a)[i] != ((const volatile uint8_t *)b)[i])
			return false;
	return true;
}
#else
#define PM_RACY
static inline void pm_racy_copy(uint8_t *to, const uint8_t *from, uint64_t bytes) {
	memcpy(to, from, bytes);
}
/* Most names are short. Compare those as two overlapping words, which the compiler does without calling memcmp. */
static inline bool pm_racy_equal(const uint8_t *a, const uint8_t *b, uint64_t bytes) {
	if (bytes >= 4 && bytes <= 8)
		return memcmp(a, b, 4) == 0 && memcmp(a + bytes - 4, b + bytes - 4, 4) == 0;
	if (bytes > 8 && bytes <= 16)
		return memcmp(a, b, 8) == 0 && memcmp(a + bytes - 8, b + bytes - 8, 8) == 0;
	return memcmp(a, b, bytes) == 0;
}
#endif

#endif
