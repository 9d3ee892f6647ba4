/* clock.h - clocks. Every duration in the core is in milliseconds or nanoseconds, and its name ends in the unit. */
#ifndef PM_PLATFORM_CLOCK_H
#define PM_PLATFORM_CLOCK_H

#include "platform/platform.h"

#ifdef __wasm__
#include "platform/wasm/clock.h"
#else
#include <time.h>

typedef struct pm_clock_offsets {
	int64_t monotonic_ns;
	int64_t boot_ns;
} pm_clock_offsets;

/* How far the clocks of this process's time namespace are ahead of the machine's. Processes store times in a segment
 * for each other, so every reading subtracts these offsets. */
extern pm_clock_offsets pm_time_namespace;

static inline uint64_t pm_namespace_clock_ns(clockid_t clock) {
	struct timespec t;
	clock_gettime(clock, &t);
	return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

static inline uint64_t pm_monotonic_ns(void) {
	return pm_namespace_clock_ns(CLOCK_MONOTONIC) - (uint64_t)pm_time_namespace.monotonic_ns;
}

/* At least pm_monotonic_ms, and several times as fast to read. The kernel's coarse clock lags by one tick, at most 10 ms. */
static inline uint64_t pm_monotonic_bound_ms(void) {
	const uint64_t coarse_ns = pm_namespace_clock_ns(CLOCK_MONOTONIC_COARSE) - (uint64_t)pm_time_namespace.monotonic_ns;
	return (coarse_ns + 50000000u) / 1000000u;
}

/* The monotonic time as other programs in this time namespace read it. */
static inline uint64_t pm_local_monotonic_ns(void) {
	return pm_namespace_clock_ns(CLOCK_MONOTONIC);
}

/* Unlike the monotonic time, this includes the time for which the machine was suspended. */
static inline uint64_t pm_uptime_ns(void) {
	return pm_namespace_clock_ns(CLOCK_BOOTTIME) - (uint64_t)pm_time_namespace.boot_ns;
}

static inline uint64_t pm_unix_ns(void) {
	return pm_namespace_clock_ns(CLOCK_REALTIME);
}

static inline uint64_t pm_unix_ms(void) {
	struct timespec t;
	clock_gettime(CLOCK_REALTIME_COARSE, &t);
	return (uint64_t)t.tv_sec * 1000u + (uint64_t)t.tv_nsec / 1000000u;
}

static inline uint32_t pm_unix_seconds(void) {
	struct timespec t;
	clock_gettime(CLOCK_REALTIME_COARSE, &t);
	return (uint32_t)t.tv_sec;
}

/* A signal may end the sleep early. */
static inline void pm_sleep_ns(uint64_t ns) {
	const struct timespec pause = {.tv_sec = (time_t)(ns / 1000000000u), .tv_nsec = (long)(ns % 1000000000u)};
	nanosleep(&pause, NULL);
}

#endif

static inline uint64_t pm_monotonic_ms(void) {
	return pm_monotonic_ns() / 1000000u;
}

#endif
