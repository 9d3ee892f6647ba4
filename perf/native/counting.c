/* Lets a program under Callgrind choose which part is counted. Startup takes 100 times the instructions of the measured
 * part, and Callgrind runs ten times faster with instrumentation off.
 */
#include <stdint.h>

#if __has_include(<valgrind/callgrind.h>)
#include <valgrind/callgrind.h>
#endif

#define API __attribute__((visibility("default")))

/* Starts to count from zero. Returns 0, or -1 without Callgrind. */
API int32_t counting_start(void) {
#ifdef CALLGRIND_START_INSTRUMENTATION
	if (RUNNING_ON_VALGRIND) {
		CALLGRIND_START_INSTRUMENTATION;
		CALLGRIND_ZERO_STATS;
		return 0;
	}
#endif
	return -1;
}

/* Writes the counts to a new profile, and goes on counting from zero. */
API void counting_zero(void) {
#ifdef CALLGRIND_START_INSTRUMENTATION
	CALLGRIND_ZERO_STATS;
#endif
}

API void counting_dump(void) {
#ifdef CALLGRIND_START_INSTRUMENTATION
	CALLGRIND_DUMP_STATS;
#endif
}

/* Stops counting, writes the counts to a new profile, and resets them. */
API void counting_stop(void) {
#ifdef CALLGRIND_START_INSTRUMENTATION
	CALLGRIND_DUMP_STATS;
	CALLGRIND_STOP_INSTRUMENTATION;
#endif
}
