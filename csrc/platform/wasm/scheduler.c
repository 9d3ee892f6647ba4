#include "platform/threads/thread.h"

#include "platform/threads/futex.h"
#include "platform/wasm/host.h"

#define MAX_THREADS 256u

typedef struct thread {
	void *(*run)(void *);
	void *argument;
} thread;

static thread threads[MAX_THREADS];

/* True while an emulated thread is running. If that thread sleeps, it is suspended rather than blocking the host. */
static bool suspendable;

int pm_thread_start(pm_thread *started, const char *name, void *(*run)(void *), void *argument) {
	(void)name;
	for (uint32_t i = 0; i < MAX_THREADS; i++) {
		if (threads[i].run != NULL)
			continue;
		threads[i] = (thread){.run = run, .argument = argument};
		*started = i + 2; /* IDs start at 2: 0 means no thread, and 1 is the application's thread */
		host_run_threads();
		return 0;
	}
	errno = EAGAIN;
	return -1;
}

void pm_thread_join(pm_thread joined) {
	thread entry = threads[joined - 2];
	threads[joined - 2].run = NULL;
	if (entry.run != NULL)
		entry.run(entry.argument);
}

/* A thread only ever detaches itself, just before it exits, so its slot can be freed now. */
void pm_thread_detach(pm_thread detached) {
	threads[detached - 2].run = NULL;
}

/* Exported to the host: runs a thread until it sleeps or returns. Returns 0 if `index` is past the last slot. */
__attribute__((visibility("default"))) int32_t host_thread_run(uint32_t index) {
	if (index >= MAX_THREADS)
		return 0;
	thread entry = threads[index];
	if (entry.run == NULL)
		return 1;
	suspendable = true;
	entry.run(entry.argument);
	suspendable = false;
	if (threads[index].argument == entry.argument)
		threads[index].run = NULL;
	return 1;
}

/* Exported to the host: returns the number of sleeping threads, which the host must run periodically. */
__attribute__((visibility("default"))) int32_t host_thread_count(void) {
	int32_t count = 0;
	for (uint32_t i = 0; i < MAX_THREADS; i++)
		count += threads[i].run != NULL;
	return count;
}

static void sleep(uint64_t timeout_ns) {
	if (suspendable) {
		suspendable = false;
		host_suspend();
	}
	host_sleep((double)timeout_ns / 1e6);
}

/* There is only one real thread, so nothing can change `word` while this function blocks. */
int pm_futex_wait(uint32_t *word, uint32_t seen, uint64_t timeout_ns) {
	if (*word != seen)
		return 0;
	if (timeout_ns != 0)
		sleep(timeout_ns);
	return 1;
}

int pm_futex_wake(uint32_t *word, int count) {
	(void)word;
	(void)count;
	host_run_threads();
	return 0;
}

bool pm_condition_wait_within(pm_condition *condition, pm_mutex *mutex, uint64_t timeout_ns) {
	(void)condition;
	(void)mutex;
	sleep(timeout_ns);
	return true; /* callers must expect spurious wake-ups */
}

void pm_condition_broadcast(pm_condition *condition) {
	(void)condition;
	host_run_threads();
}
