/* clock.h - the clocks of the host. */
#ifndef PM_PLATFORM_WASM_CLOCK_H
#define PM_PLATFORM_WASM_CLOCK_H

#include "platform/platform.h"
#include "platform/wasm/host.h"

static inline uint64_t pm_monotonic_ns(void) {
	return (uint64_t)(host_monotonic_ms() * 1e6);
}

static inline uint64_t pm_monotonic_bound_ms(void) {
	return pm_monotonic_ns() / 1000000u;
}

#define pm_local_monotonic_ns pm_monotonic_ns
#define pm_uptime_ns pm_monotonic_ns

static inline uint64_t pm_unix_ms(void) {
	return (uint64_t)host_unix_ms();
}

/* The host's Unix time has only milliseconds, so it is read once, and continued with the monotonic clock. */
static inline uint64_t pm_unix_ns(void) {
	static uint64_t start_ns;
	if (start_ns == 0)
		start_ns = pm_unix_ms() * 1000000u - pm_monotonic_ns();
	return start_ns + pm_monotonic_ns();
}

static inline uint32_t pm_unix_seconds(void) {
	return (uint32_t)(host_unix_ms() / 1000);
}

static inline void pm_sleep_ns(uint64_t ns) {
	host_sleep((double)ns / 1e6);
}

#endif
