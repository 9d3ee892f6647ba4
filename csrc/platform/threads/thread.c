#include "platform/threads/thread.h"

#include <signal.h>
#include <time.h>

#include "platform/time/clock.h"

#define STACK_BYTES (1u << 20) /* smaller than the default, which takes 8 MiB of address space per thread */

int pm_thread_start(pm_thread *thread, const char *name, void *(*run)(void *), void *argument) {
	sigset_t all, before;
	sigfillset(&all);
	sigdelset(&all, SIGSEGV);
	sigdelset(&all, SIGBUS);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	pthread_attr_t attributes;
	pthread_attr_init(&attributes);
	pthread_attr_setstacksize(&attributes, STACK_BYTES);
	errno = pthread_create(thread, &attributes, run, argument);
	pthread_attr_destroy(&attributes);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (errno != 0)
		return -1;
	pthread_setname_np(*thread, name);
	return 0;
}

uint64_t pm_thread_cpu_ns(void) {
	return pm_namespace_clock_ns(CLOCK_THREAD_CPUTIME_ID);
}

static struct timespec time_after(clockid_t clock, uint64_t ns) {
	struct timespec time;
	clock_gettime(clock, &time);
	ns += (uint64_t)time.tv_nsec;
	time.tv_sec += (time_t)(ns / 1000000000u);
	time.tv_nsec = (long)(ns % 1000000000u);
	return time;
}

bool pm_mutex_lock_within(pm_mutex *mutex, uint64_t timeout_ns) {
	const struct timespec until = time_after(CLOCK_REALTIME, timeout_ns);
	return pthread_mutex_timedlock(mutex, &until) == 0;
}

void pm_condition_init(pm_condition *condition) {
	pthread_condattr_t attributes;
	pthread_condattr_init(&attributes);
	pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
	pthread_cond_init(condition, &attributes);
	pthread_condattr_destroy(&attributes);
}

bool pm_condition_wait_within(pm_condition *condition, pm_mutex *mutex, uint64_t timeout_ns) {
	const struct timespec until = time_after(CLOCK_MONOTONIC, timeout_ns);
	return pthread_cond_timedwait(condition, mutex, &until) == 0;
}
