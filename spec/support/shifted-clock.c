/* A library for LD_PRELOAD that shifts the time of day of one process. The file in PLASMID_TEST_CLOCK holds the shift
 * in seconds, and a test changes it while the process runs. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

/* No machine has been running for 30 years, so a later deadline is a time of day. */
#define LONGEST_UPTIME_S 1000000000

static const int32_t no_shift;
static const volatile int32_t *shift_s = &no_shift;

__attribute__((constructor)) static void map_shift(void) {
	const int file = open(getenv("PLASMID_TEST_CLOCK"), O_RDONLY);
	const void *mapping = mmap(NULL, sizeof *shift_s, PROT_READ, MAP_SHARED, file, 0);
	if (mapping == MAP_FAILED)
		abort();
	shift_s = mapping;
	close(file);
}

/* Uses the system call, because an allocator may ask for the time while dlsym allocates. */
int clock_gettime(clockid_t clock, struct timespec *now) {
	const int result = (int)syscall(SYS_clock_gettime, clock, now);
	if (result == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE))
		now->tv_sec += *shift_s;
	return result;
}

int gettimeofday(struct timeval *restrict now, void *restrict zone) {
	(void)zone;
	struct timespec exact;
	clock_gettime(CLOCK_REALTIME, &exact);
	*now = (struct timeval){.tv_sec = exact.tv_sec, .tv_usec = exact.tv_nsec / 1000};
	return 0;
}

time_t time(time_t *now) {
	struct timespec exact;
	clock_gettime(CLOCK_REALTIME, &exact);
	if (now != NULL)
		*now = exact.tv_sec;
	return exact.tv_sec;
}

/* The kernel compares a deadline with the real clock, so a shifted one would end at once or after hours. */
int pthread_cond_timedwait(pthread_cond_t *restrict condition, pthread_mutex_t *restrict mutex,
                           const struct timespec *restrict deadline) {
	if (deadline->tv_sec < LONGEST_UPTIME_S)
		return pthread_cond_clockwait(condition, mutex, CLOCK_MONOTONIC, deadline);
	const struct timespec real = {.tv_sec = deadline->tv_sec - *shift_s, .tv_nsec = deadline->tv_nsec};
	return pthread_cond_clockwait(condition, mutex, CLOCK_REALTIME, &real);
}
