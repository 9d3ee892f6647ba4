/* A wait for the lock outlasts a rebuild or a check that takes many timeouts. It still ends if the repair stands still, or
 * at the caller's own deadline. The waiter's clock is simulated, and each of its sleeps allows the repair some steps. */
#include "base/progress.h"
#include "no_housekeeping.h"
#include "puppets.h"
#include "segment/lock/lock_queue.h"

#define OBJECTS 4000u
#define TIMEOUT_MS 100u
#define SLEEP_MS 30u
#define STEPS_PER_SLEEP 1024u

static struct {
	uint32_t is_repairing;
	uint32_t steps, allowed, max_steps;
	uint32_t sleeps;
} * shared;

static const char *name;
static plasmid_store *store;
static bool is_paced, is_waiter;
static uint64_t now_ns;

void __real_pm_progress_step(void);
void __wrap_pm_progress_step(void);
void __wrap_pm_progress_step(void) {
	if (is_paced) {
		pm_store(&shared->is_repairing, 1);
		while (pm_load(&shared->steps) == pm_load(&shared->allowed))
			usleep(100);
	}
	__real_pm_progress_step();
	if (is_paced)
		pm_add(&shared->steps, 1);
}

bool __real_pm_lock_queue_sleep(pm_lock_queue *queue, const pm_lock_ticket *ticket, uint64_t timeout_ns);
bool __wrap_pm_lock_queue_sleep(pm_lock_queue *queue, const pm_lock_ticket *ticket, uint64_t timeout_ns);
bool __wrap_pm_lock_queue_sleep(pm_lock_queue *queue, const pm_lock_ticket *ticket, uint64_t timeout_ns) {
	if (!is_waiter || pm_load(&shared->is_repairing) == 0)
		return __real_pm_lock_queue_sleep(queue, ticket, timeout_ns);
	if (shared->allowed < shared->max_steps)
		pm_add(&shared->allowed, STEPS_PER_SLEEP);
	while (pm_load(&shared->is_repairing) != 0 && pm_load(&shared->steps) != shared->allowed)
		usleep(100);
	shared->sleeps++;
	pm_add(&now_ns, SLEEP_MS * 1000000ull);
	return false;
}

/* The waiter's clock also ticks on each reading, which ends spins. */
int __real_clock_gettime(clockid_t clock, struct timespec *time);
int __wrap_clock_gettime(clockid_t clock, struct timespec *time);
int __wrap_clock_gettime(clockid_t clock, struct timespec *time) {
	if (!is_waiter || clock != CLOCK_MONOTONIC)
		return __real_clock_gettime(clock, time);
	uint64_t ns = pm_add(&now_ns, 1000);
	*time = (struct timespec){.tv_sec = (time_t)(ns / 1000000000u), .tv_nsec = (long)(ns % 1000000000u)};
	return 0;
}

static int64_t attach(void) {
	plasmid_options options = {.capacity = 4u << 20, .max_objects = 2 * OBJECTS};
	options.lock_timeout_ms = is_waiter ? TIMEOUT_MS : 60000;
	int32_t r = plasmid_open(DIRECTORY, name, &options, &store);
	if (r == 0)
		stop_housekeeping(store);
	return r;
}

static int64_t fill(void) {
	static plasmid_item items[OBJECTS];
	static char names[OBJECTS][8];
	for (uint32_t i = 0; i < OBJECTS; i++)
		items[i] = (plasmid_item){.name = (uint64_t)(uintptr_t)names[i],
		                          .name_bytes = (uint32_t)snprintf(names[i], sizeof names[i], "n%u", i)};
	return plasmid_put_many(store, items, OBJECTS);
}

static int64_t paced(puppet_function *function) {
	is_paced = true;
	int64_t r = function();
	is_paced = false;
	pm_store(&shared->is_repairing, 0);
	return r;
}

static int64_t take_lock(void) {
	plasmid_stats stats;
	return plasmid_stats_of(store, &stats);
}

static int64_t rebuild(void) {
	pm_store(&store->client->super->damaged, 1);
	return paced(take_lock);
}

static int64_t check_as_first_client(void) {
	return paced(attach);
}

static int64_t become_waiter(void) {
	now_ns = 1000000000000ull;
	is_waiter = true;
	return 0;
}

static int64_t take_lock_as_server(void) {
	pm_store(&store->client->server_loop, pm_thread_self());
	int64_t r = take_lock();
	pm_store(&store->client->server_loop, 0);
	return r;
}

/* The object exists, but the wait has to take the lock to protect it from eviction. */
static int64_t wait_for_three_timeouts(void) {
	return plasmid_block_name(store, (uint32_t)sprintf((char *)plasmid_exchange_of(store)->name, "n1"), 3 * TIMEOUT_MS);
}

/* Returns the result of `wait` during `repair`, which stands still after `max_steps`. */
static int64_t during(puppet holder, puppet_function *repair, uint32_t max_steps, puppet waiter,
                      puppet_function *wait) {
	shared->steps = shared->allowed = shared->sleeps = 0;
	shared->max_steps = max_steps;
	puppet_begin(holder, repair);
	while (pm_load(&shared->is_repairing) == 0)
		usleep(100);
	int64_t r = puppet_call(waiter, wait);
	pm_store(&shared->allowed, UINT32_MAX);
	CHECK(puppet_result(holder) == 0);
	CHECK(shared->sleeps * SLEEP_MS >= 3 * TIMEOUT_MS);
	return r;
}

int main(void) {
	shared = shared_memory(sizeof *shared);
	name = fresh_name();
	puppet filler = puppet_start(), holder = puppet_start(), waiter = puppet_start();
	CHECK(puppet_call(filler, attach) == 0 && puppet_call(filler, fill) == 0);
	puppet_kill(filler);
	puppet_call(waiter, become_waiter);
	CHECK(during(holder, check_as_first_client, UINT32_MAX, waiter, attach) == 0);
	CHECK(during(holder, rebuild, UINT32_MAX, waiter, take_lock) == 0);
	CHECK(during(holder, rebuild, UINT32_MAX, waiter, take_lock_as_server) == 0);
	CHECK(during(holder, rebuild, UINT32_MAX, waiter, wait_for_three_timeouts) == PLASMID_E_TIMED_OUT);
	CHECK(during(holder, rebuild, 16 * STEPS_PER_SLEEP, waiter, take_lock_as_server) == PLASMID_E_LOCK_TIMEOUT);
	puppet_kill(waiter);
	waiter = puppet_start();
	CHECK(puppet_call(waiter, become_waiter) == 0 && puppet_call(waiter, attach) == 0);
	CHECK(during(holder, rebuild, 16 * STEPS_PER_SLEEP, waiter, take_lock) == PLASMID_E_LOCK_TIMEOUT);
	CHECK(shared->sleeps <= 16 + TIMEOUT_MS / SLEEP_MS + 1);
	puppet_kill(holder);
	puppet_kill(waiter);
	WELL(plasmid_destroy(DIRECTORY, name));
	return 0;
}
