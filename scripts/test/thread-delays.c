/* A library for LD_PRELOAD that delays single threads of the C tests at random: see delays.ts.
 *
 * The core's threads block all signals, so the timer of delays.c would not reach them. They pause around calls into the
 * C library instead. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdint.h>
#include <string.h>
#include <sys/syscall.h>

/* Longer than the period of an idle notifier thread, which can then run between any two calls of a test. */
#define MAX_PAUSE_NS 400000000
#define MAX_NS_BETWEEN_PAUSES 60000000

/* Every wrapped function takes and returns integers or pointers, so one type serves for all. */
typedef long function(long, long, long, long, long, long, long);

typedef struct duration {
	int64_t seconds, ns;
} duration;

enum {
	MONOTONIC = 1
};

/* NULL in other programs, such as ctest. */
static function *system_call;
static __thread int64_t next_pause_ns __attribute__((tls_model("initial-exec")));

__attribute__((constructor)) static void start(void) {
	if (strncmp(program_invocation_short_name, "test_", strlen("test_")) == 0)
		system_call = dlsym(RTLD_NEXT, "syscall");
}

/* Makes raw system calls, because a sanitizer's wrappers are not safe in every place that this runs in. */
static void maybe_pause(void) {
	if (system_call == NULL)
		return;
	const int saved = errno;
	duration now;
	uint32_t rolls[4];
	system_call(SYS_clock_gettime, MONOTONIC, (long)&now, 0, 0, 0, 0);
	const int64_t now_ns = now.seconds * 1000000000 + now.ns;
	if (now_ns >= next_pause_ns && system_call(SYS_getrandom, (long)rolls, sizeof rolls, 0, 0, 0, 0) > 0 &&
	    rolls[0] % 8 == 0) {
		const duration pause = {.ns = rolls[1] % (rolls[2] % 8 == 0 ? MAX_PAUSE_NS : MAX_PAUSE_NS / 50)};
		next_pause_ns = now_ns + pause.ns + rolls[3] % MAX_NS_BETWEEN_PAUSES;
		system_call(SYS_nanosleep, (long)&pause, 0, 0, 0, 0, 0);
	}
	errno = saved;
}

#define DELAYED(name)                                                                                   \
	static function *real_##name;                                                                         \
	__attribute__((constructor)) static void find_##name(void) { real_##name = dlsym(RTLD_NEXT, #name); } \
	function delayed_##name __asm__(#name);                                                               \
	long delayed_##name(long a, long b, long c, long d, long e, long f, long g) {                         \
		if (real_##name == NULL)                                                                            \
			find_##name();                                                                                    \
		maybe_pause();                                                                                      \
		const long result = real_##name(a, b, c, d, e, f, g);                                               \
		maybe_pause();                                                                                      \
		return result;                                                                                      \
	}

DELAYED(clock_gettime)
DELAYED(fallocate)
DELAYED(fcntl)
DELAYED(fork)
DELAYED(fstat)
DELAYED(kill)
DELAYED(madvise)
DELAYED(nanosleep)
DELAYED(poll)
DELAYED(pthread_create)
DELAYED(pthread_mutex_unlock)
DELAYED(pwrite)
DELAYED(read)
DELAYED(syscall)
DELAYED(write)
