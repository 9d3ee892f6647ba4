/* Processes that sleep on the lock get it in order of arrival, a starving one gets it before a running one, and one that is killed or stopped
 * is passed over. One that returns within its turn keeps its place. The test stretches the sleeps, so that it hangs if
 * any of this depends on a timeout. */
#include <pthread.h>
#include <sched.h>
#include <signal.h>

#include "api/store.h"
#include "no_housekeeping.h"
#include "segment/lock/lock.h"
#include "support.h"

#define WAITERS 6
#define FOREVER_NS 1000000000000ull

typedef struct board {
	uint32_t opened, started[WAITERS], sleeps[WAITERS];
	uint32_t order[WAITERS + 1], count; /* who has had the lock; changed under it */
	uint32_t returning;
} board;

static board *shared;
static const char *name;
static pm_client *client;
static pid_t pids[WAITERS];
static __thread int waiter = -1;
static uint32_t short_sleeps; /* how many of a waiter's sleeps keep their time limit */

int __real_pm_futex_wait(uint32_t *word, uint32_t seen, uint64_t timeout_ns);
int __wrap_pm_futex_wait(uint32_t *word, uint32_t seen, uint64_t timeout_ns);
int __wrap_pm_futex_wait(uint32_t *word, uint32_t seen, uint64_t timeout_ns) {
	bool stretched = waiter >= 0 && pm_add(&shared->sleeps[waiter], 1) >= short_sleeps;
	return __real_pm_futex_wait(word, seen, stretched ? FOREVER_NS : timeout_ns);
}

static uint64_t cpu_step_ns = FOREVER_NS; /* the processor time between two waits */

uint64_t __wrap_pm_thread_cpu_ns(void);
uint64_t __wrap_pm_thread_cpu_ns(void) {
	static __thread uint64_t cpu_ns;
	return cpu_ns += cpu_step_ns;
}

static plasmid_store *open_store(void) {
	plasmid_options options = {.capacity = 1u << 20, .lock_timeout_ms = 60000};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	stop_housekeeping(store);
	client = store->client;
	return store;
}

static void take_turn(uint32_t who) {
	WELL(pm_lock(client));
	shared->order[shared->count++] = who;
	pm_unlock(client);
}

static void wait_for_state(pid_t pid, char state) {
	char path[64], text[512];
	snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
	for (;; wait_ms(1)) {
		FILE *file = fopen(path, "r");
		CHECK(file != NULL && fgets(text, sizeof text, file) != NULL);
		fclose(file);
		if (strrchr(text, ')')[2] == state)
			return;
	}
}

/* Forks the waiters, and returns once all have opened the store. Each runs `work` when it is started. */
static plasmid_store *fork_waiters(bool starves, void (*work)(uint32_t who)) {
	name = fresh_name();
	memset(shared, 0, sizeof *shared);
	for (int i = 0; i < WAITERS; i++) {
		short_sleeps = starves && i == 0;
		CHECK((pids[i] = fork()) >= 0);
		if (pids[i] != 0)
			continue;
		open_store();
		pm_add(&shared->opened, 1);
		while (pm_load(&shared->started[i]) == 0)
			wait_ms(1);
		waiter = i;
		work((uint32_t)i);
		_exit(0);
	}
	plasmid_store *store = open_store();
	while (pm_load(&shared->opened) < WAITERS)
		wait_ms(1);
	return store;
}

/* Lets them fall asleep on the lock, one by one. With `starves`, the first wakes once, and asks for the next turn. */
static void start_waiters(bool starves) {
	for (int i = 0; i < WAITERS; i++) {
		pm_store(&shared->started[i], 1);
		while (pm_load(&shared->sleeps[i]) <= (starves && i == 0))
			wait_ms(1);
		wait_for_state(pids[i], 'S');
	}
	CHECK(pm_load(&client->super->lock_queue.starving) == starves);
}

static void join(int from, int to) {
	for (int i = from, status; i < to; i++)
		CHECK(waitpid(pids[i], &status, 0) == pids[i] && status == 0);
}

static void finish(plasmid_store *store) {
	CHECK(client->super->recovered == 0);
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

/* `signal` is 0, or what the first waiter gets while it is next in line. */
static void waiters_come_in_order(bool starves, int signal) {
	plasmid_store *store = fork_waiters(starves, take_turn);
	WELL(pm_lock(client));
	pm_store(&client->super->lock_queue.starving, 0); /* from contention while the store was opened */
	start_waiters(starves);
	if (signal != 0) {
		CHECK(kill(pids[0], signal) == 0);
		CHECK(waitpid(pids[0], NULL, WUNTRACED) == pids[0]);
	}
	pm_unlock(client);
	/* A thread that is running would win the race for a lock that was simply released. */
	if (starves && pm_lock_try(client) == 0) {
		CHECK(shared->count > 0);
		pm_unlock(client);
	}
	uint32_t first = signal != 0;
	join((int)first, WAITERS);
	for (uint32_t i = first; i < WAITERS; i++)
		CHECK(shared->order[i - first] == i);
	if (signal == SIGSTOP) {
		CHECK(kill(pids[0], SIGCONT) == 0);
		join(0, 1);
	}
	CHECK(shared->count == WAITERS - (signal == SIGKILL));
	finish(store);
}

static uint64_t work_ns;

/* The first waiter works for `work_ns`, and then waits again while the second has the lock. */
static void first_returns(uint32_t who) {
	WELL(pm_lock(client));
	shared->order[pm_add(&shared->count, 1)] = who;
	if (who == 1) {
		while (pm_load(&shared->returning) == 0 || pm_load(&shared->sleeps[0]) == 0)
			wait_ms(1);
		wait_for_state(pids[0], 'S');
	}
	pm_unlock(client);
	if (who != 0)
		return;
	while (pm_load(&shared->count) < 2)
		wait_ms(1);
	pm_store(&shared->sleeps[0], 0);
	pm_store(&shared->returning, 1);
	cpu_step_ns = work_ns;
	take_turn(0);
}

static void a_returning_waiter_comes(uint32_t place, uint64_t after_ns) {
	work_ns = after_ns;
	plasmid_store *store = fork_waiters(false, first_returns);
	WELL(pm_lock(client));
	pm_store(&client->super->lock_queue.starving, 0);
	start_waiters(false);
	pm_unlock(client);
	join(0, WAITERS);
	CHECK(shared->count == WAITERS + 1 && shared->order[place] == 0);
	finish(store);
}

/* As if the thread for which it was reserved had been killed just after it was woken. */
static void an_abandoned_reservation_ends(void) {
	name = fresh_name();
	plasmid_store *store = open_store();
	shared->count = 0;
	pm_store(&client->super->lock, PM_LOCK_RESERVED);
	take_turn(0);
	pm_store(&client->super->lock_queue.starving, 1);
	WELL(pm_lock(client));
	pm_or(&client->super->lock, PM_LOCK_WAITERS);
	pm_unlock(client);
	CHECK(pm_lock_try(client) == 0);
	pm_unlock(client);
	finish(store);
}

static void *contend(void *unused) {
	(void)unused;
	take_turn(0);
	return NULL;
}

/* Flips each bit of the queue's counters while a thread waits, whose sleeps keep their time limits. */
static void a_damaged_queue_blocks_nobody(void) {
	name = fresh_name();
	plasmid_store *store = open_store();
	pm_lock_queue *queue = &client->super->lock_queue;
	uint32_t *words[] = {&queue->head, &queue->tail, &queue->starving};
	for (uint32_t bit = 0; bit < 96; bit++) {
		pthread_t thread;
		shared->count = 0;
		WELL(pm_lock(client));
		CHECK(pthread_create(&thread, NULL, contend, NULL) == 0);
		while ((pm_load(&client->super->lock) & PM_LOCK_WAITERS) == 0)
			sched_yield();
		__atomic_fetch_xor(words[bit / 32], 1u << bit % 32, __ATOMIC_SEQ_CST);
		pm_unlock(client);
		CHECK(pthread_join(thread, NULL) == 0 && shared->count == 1);
	}
	finish(store);
}

int main(void) {
#ifdef __SANITIZE_THREAD__
	printf("the children open stores: their threads may hang in a fork that the thread sanitizer watches\n");
	return 0;
#endif
	shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	CHECK(shared != MAP_FAILED);
	const int signals[] = {0, SIGKILL, SIGSTOP};
	for (int i = 0; i < 6; i++)
		waiters_come_in_order(i % 2 == 1, signals[i / 2]);
	a_returning_waiter_comes(2, 1000000);
	a_returning_waiter_comes(WAITERS, 3000000);
	an_abandoned_reservation_ends();
	a_damaged_queue_blocks_nobody();
	return 0;
}
