#include "platform/processor.h"

#if defined(__x86_64__)
#include <cpuid.h>

#include "platform/atomic.h"

static bool find_avx2(void) {
	uint32_t a, b, c, d, enabled, unused;
	if (!__get_cpuid(1, &a, &b, &c, &d) || (c & bit_OSXSAVE) == 0)
		return false;
	__asm__("xgetbv" : "=a"(enabled), "=d"(unused) : "c"(0));
	const uint32_t registers = 6; /* XCR0 bits: the OS saves XMM and YMM registers on a context switch */
	return (enabled & registers) == registers && __get_cpuid_count(7, 0, &a, &b, &c, &d) && (b & bit_AVX2) != 0;
}

/* Does not use __builtin_cpu_supports, because that needs a symbol that is missing from shared libraries linked by zig.
 * The result is cached because cpuid takes microseconds in a virtual machine. */
bool pm_has_avx2(void) {
	static uint8_t known; /* 0 = not checked yet, 1 = no, 2 = yes */
	if (pm_load_relaxed(&known) == 0)
		pm_store_relaxed(&known, (uint8_t)(find_avx2() ? 2 : 1));
	return pm_load_relaxed(&known) == 2;
}

#else

bool pm_has_avx2(void) {
	return false;
}

#endif
