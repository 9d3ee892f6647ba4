/* Measures core-to-core cache line latency. */
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdint.h>
#include <time.h>

#define API __attribute__((visibility("default")))

typedef struct game {
	_Alignas(128) _Atomic uint32_t ball;
	_Alignas(128) _Atomic uint32_t ready;
	uint32_t turns;
} game;

typedef struct player {
	game *game;
	uint32_t parity;
	int core;
	double ns;
} player;

static double now_ns(void) {
	struct timespec t;
	clock_gettime(CLOCK_MONOTONIC, &t);
	return (double)t.tv_sec * 1e9 + (double)t.tv_nsec;
}

static void *play(void *argument) {
	player *me = argument;
	game *shared = me->game;
	cpu_set_t cores;
	CPU_ZERO(&cores);
	CPU_SET((size_t)me->core, &cores);
	int pinned = sched_setaffinity(0, sizeof cores, &cores) == 0;
	atomic_fetch_add(&shared->ready, 1);
	while (atomic_load(&shared->ready) < 2)
		sched_yield();
	double start = now_ns();
	for (uint32_t turn = me->parity; turn < shared->turns; turn += 2) {
		while (atomic_load_explicit(&shared->ball, memory_order_acquire) != turn)
			;
		atomic_store_explicit(&shared->ball, turn + 1, memory_order_release);
	}
	me->ns = pinned ? now_ns() - start : -1;
	return NULL;
}

/* Bounces a cache line `turns` times between the first and last cores available to this process. Returns the ns per
 * transfer, or a negative number if there is only one core.
 */
API double ping_pong(uint32_t turns) {
	cpu_set_t cores;
	int first = -1, last = -1;
	if (sched_getaffinity(0, sizeof cores, &cores) != 0)
		return -1;
	for (int core = 0; core < CPU_SETSIZE; core++) {
		if (!CPU_ISSET((size_t)core, &cores))
			continue;
		first = first < 0 ? core : first;
		last = core;
	}
	if (first == last)
		return -1;
	game table = {.turns = turns};
	player here = {.game = &table, .parity = 0, .core = first}, there = {.game = &table, .parity = 1, .core = last};
	pthread_t one, other;
	if (pthread_create(&one, NULL, play, &here) != 0)
		return -1;
	if (pthread_create(&other, NULL, play, &there) != 0) {
		/* The second thread did not start. Let the first one, which is waiting for it, finish without any work. */
		table.turns = 0;
		atomic_store(&table.ready, 2);
		pthread_join(one, NULL);
		return -1;
	}
	pthread_join(one, NULL);
	pthread_join(other, NULL);
	return here.ns < 0 || there.ns < 0 ? -1 : here.ns / turns;
}
