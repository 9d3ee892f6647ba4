#include "platform/threads/parallel.h"

#include <stdlib.h>

#include "platform/cpu/atomic.h"
#include "platform/process/process.h"
#include "platform/cpu/processor.h"
#include "platform/threads/thread.h"

#define DEFAULT_THREADS 8u /* enough to saturate the memory bandwidth of most machines */
#define IDLE_NS 1000000000u
#define SPINS 4000u /* the caller waits this long for the helpers' last slices before it sleeps: about 100 µs */

typedef struct sliced_job {
	uint64_t from, to, slice_bytes;
	uint64_t next; /* index of the next slice to hand out, counted from offset 0 */
	pm_slice_work *work;
	void *context;
} sliced_job;

/* All fields but `max_threads` and `cores` are written under `mutex`. */
static struct {
	pm_mutex mutex;
	pm_condition has_job, has_finished;
	sliced_job *job;  /* NULL if no caller is using the helpers */
	uint32_t wanted;  /* how many more helpers may join the job */
	uint32_t working; /* helpers that have joined it and not finished */
	uint32_t helpers;
	uint32_t max_threads, cores;
} pool;

static pm_once once = PM_ONCE_INIT;

/* Also runs in a forked child, which inherits no threads. */
static void reset(void) {
	pm_mutex_init(&pool.mutex);
	pm_condition_init(&pool.has_job);
	pm_condition_init(&pool.has_finished);
	pool.job = NULL;
	pool.wanted = pool.working = pool.helpers = 0;
}

static void initialize(void) {
	const char *text = getenv("PLASMID_COPY_THREADS");
	uint32_t threads = 0;
	for (; text != NULL && *text >= '0' && *text <= '9' && threads < PM_MAX_THREADS; text++)
		threads = threads * 10 + (uint32_t)(*text - '0');
	pool.max_threads = threads != 0 ? threads : DEFAULT_THREADS;
	pool.cores = pm_usable_cores();
	reset();
	pm_process_at_fork(NULL, NULL, reset);
}

void pm_parallel_set_threads(uint32_t threads) {
	pm_call_once(&once, initialize);
	pm_store_relaxed(&pool.max_threads, threads);
}

uint32_t pm_parallel_threads(void) {
	pm_call_once(&once, initialize);
	uint32_t threads = pm_load_relaxed(&pool.max_threads);
	return threads < pool.cores ? threads : pool.cores;
}

static void run_slices(sliced_job *job, bool is_caller) {
	for (uint64_t from; (from = pm_add(&job->next, 1) * job->slice_bytes) < job->to;) {
		uint64_t to = job->to - from < job->slice_bytes ? job->to : from + job->slice_bytes;
		from = from > job->from ? from : job->from;
		job->work(job->context, from, to - from, is_caller);
	}
}

static void *help(void *unused) {
	pm_mutex_lock(&pool.mutex);
	for (bool is_idle = false; pool.wanted > 0 || !is_idle;) {
		if (pool.wanted == 0) {
			is_idle = !pm_condition_wait_within(&pool.has_job, &pool.mutex, IDLE_NS);
			continue;
		}
		sliced_job *job = pool.job;
		pool.wanted--;
		pm_store(&pool.working, pool.working + 1);
		pm_mutex_unlock(&pool.mutex);
		run_slices(job, false);
		pm_mutex_lock(&pool.mutex);
		pm_store(&pool.working, pool.working - 1);
		pm_condition_signal(&pool.has_finished);
		is_idle = false;
	}
	pool.helpers--;
	pm_mutex_unlock(&pool.mutex);
	return unused;
}

/* Offers the job to `count` helpers. Returns false if they are serving another caller. */
static bool offer(sliced_job *job, uint32_t count) {
	pm_mutex_lock(&pool.mutex);
	bool is_free = pool.job == NULL;
	if (is_free) {
		pool.job = job;
		pool.wanted = count;
		/* If a thread cannot be started, the others take its share. */
		for (pm_thread thread; pool.helpers < count && pm_thread_start(&thread, "plasmid-copy", help, NULL) == 0;) {
			pm_thread_detach(thread);
			pool.helpers++;
		}
	}
	pm_mutex_unlock(&pool.mutex);
	if (is_free)
		pm_condition_broadcast(&pool.has_job);
	return is_free;
}

/* Waits only for helpers that have joined the job, so one that the system has not scheduled yet delays nothing. */
static void withdraw(void) {
	for (uint32_t i = 0; i < SPINS && pm_load(&pool.working) != 0; i++)
		pm_relax();
	pm_mutex_lock(&pool.mutex);
	pool.wanted = 0;
	while (pool.working != 0)
		pm_condition_wait(&pool.has_finished, &pool.mutex);
	pool.job = NULL;
	pm_mutex_unlock(&pool.mutex);
}

void pm_parallel(uint64_t from, uint64_t to, uint64_t slice_bytes, pm_slice_work *work, void *context) {
	if (from >= to)
		return;
	sliced_job job = {from, to, slice_bytes, from / slice_bytes, work, context};
	/* Waking a helper only pays if there are two whole slices. */
	uint64_t slices = (to - from) / slice_bytes, threads = slices < 2 ? 1 : pm_parallel_threads();
	bool has_help = threads > 1 && offer(&job, (uint32_t)(slices < threads ? slices : threads) - 1);
	run_slices(&job, true);
	if (has_help)
		withdraw();
}
