/* Waiting processes probe each client about ten times a second in all, not each. A death is still noticed within 100 ms,
 * whatever happens to the process that scans. The clock is simulated. */
#include <errno.h>

#include "no_housekeeping.h"
#include "platform/time/clock.h"
#include "puppets.h"
#include "recovery/scan.h"

#define WAITERS 12u
#define MS 1000000ull

static struct {
	uint64_t now_ns;
	uint32_t probes;
	pid_t scanner, blind, stops; /* the last process to probe, one whose probes fail, and one that stops in a probe */
} * shared;

static const char *name;
static plasmid_store *store;
static puppet waiters[WAITERS];
static uint64_t due_ns[WAITERS]; /* UINT64_MAX: not waiting */

/* It ticks on each reading, which ends spins. */
int __real_clock_gettime(clockid_t clock, struct timespec *time);
int __wrap_clock_gettime(clockid_t clock, struct timespec *time);
int __wrap_clock_gettime(clockid_t clock, struct timespec *time) {
	if (clock != CLOCK_MONOTONIC)
		return __real_clock_gettime(clock, time);
	uint64_t ns = pm_add(&shared->now_ns, 10);
	*time = (struct timespec){.tv_sec = (time_t)(ns / 1000000000u), .tv_nsec = (long)(ns % 1000000000u)};
	return 0;
}

int __real_pm_bytelock_held(int fd, uint64_t byte, uint32_t count);
int __wrap_pm_bytelock_held(int fd, uint64_t byte, uint32_t count);
int __wrap_pm_bytelock_held(int fd, uint64_t byte, uint32_t count) {
	shared->probes++;
	shared->scanner = getpid();
	if (shared->stops == getpid())
		raise(SIGSTOP);
	errno = ENOLCK;
	return shared->blind == getpid() ? -1 : __real_pm_bytelock_held(fd, byte, count);
}

static int64_t attach(void) {
	plasmid_options options = {.capacity = 1u << 20};
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	stop_housekeeping(store);
	return 0;
}

static int64_t poll_once(void) {
	return (int64_t)pm_scan_when_due(store->client);
}

static int64_t reaped(void) {
	return store->client->super->reaped;
}

static int64_t toggle_notifying(void) {
	return store->client->records[store->client->slot].notifying ^= 1;
}

static int64_t found_wakeups(void) {
	return pm_scan_found_wakeups(store->client);
}

static puppet attached(void) {
	puppet child = puppet_start();
	puppet_call(child, attach);
	return child;
}

/* Runs each waiter whenever its sleep ends. The margin covers the clock's ticks. */
static void pass(uint64_t ms) {
	for (const uint64_t end = pm_load(&shared->now_ns) + ms * MS + MS / 10;;) {
		uint32_t next = 0;
		for (uint32_t i = 1; i < WAITERS; i++)
			next = due_ns[i] < due_ns[next] ? i : next;
		const uint64_t at = due_ns[next] < end ? due_ns[next] : end;
		if (at > pm_load(&shared->now_ns))
			pm_store(&shared->now_ns, at);
		if (at == end)
			return;
		due_ns[next] = (uint64_t)puppet_call(waiters[next], poll_once);
		due_ns[next] += pm_load(&shared->now_ns);
	}
}

static uint32_t scanner(void) {
	uint32_t i = 0;
	while (waiters[i].pid != shared->scanner)
		CHECK(++i < WAITERS);
	return i;
}

static void probes_are_linear(void) {
	pass(300);
	shared->probes = 0;
	pass(1000);
	CHECK(shared->probes >= 10 * WAITERS && shared->probes <= 12 * (WAITERS + 1));
}

static puppet observer, victims[3];

static void start_victims(void) {
	for (uint32_t i = 0; i < 3; i++)
		victims[i] = attached();
}

static void deaths_are_noticed(int64_t others) {
	const int64_t before = puppet_call(observer, reaped);
	for (uint32_t i = 0; i < 3; i++)
		puppet_kill(victims[i]);
	pass(100);
	CHECK(puppet_call(observer, reaped) == before + 3 + others);
}

/* Returns the scanner right after a scan, when the next one is furthest away. */
static uint32_t after_scan(void) {
	start_victims();
	for (shared->probes = 0; shared->probes == 0;)
		pass(0);
	return scanner();
}

static void the_scanner_stops_in_a_scan(void) {
	const uint32_t stopped = after_scan();
	const int64_t before = puppet_call(observer, reaped);
	const uint64_t due = due_ns[stopped];
	int status;
	due_ns[stopped] = UINT64_MAX;
	for (uint32_t i = 0; i < 3; i++)
		puppet_kill(victims[i]);
	pm_store(&shared->now_ns, due + MS);
	shared->stops = waiters[stopped].pid;
	puppet_begin(waiters[stopped], poll_once);
	CHECK(waitpid(waiters[stopped].pid, &status, WUNTRACED) == waiters[stopped].pid && WIFSTOPPED(status));
	pass(12);
	CHECK(puppet_call(observer, reaped) == before + 3);
	probes_are_linear();
	shared->stops = 0;
	kill(waiters[stopped].pid, SIGCONT);
	puppet_result(waiters[stopped]);
	due_ns[stopped] = 0;
	probes_are_linear();
}

static void a_new_waiter_scans_at_once(void) {
	after_scan();
	const int64_t before = puppet_call(observer, reaped);
	for (uint32_t i = 0; i < 3; i++)
		puppet_kill(victims[i]);
	puppet_call(observer, poll_once);
	CHECK(puppet_call(observer, reaped) == before + 3);
}

static void all_learn_of_undelivered_wakeups(void) {
	for (int64_t round = 0; round < 2; round++) {
		const int64_t is_notifying = puppet_call(observer, toggle_notifying);
		pass(100);
		for (uint32_t i = 0; i < WAITERS; i++)
			CHECK(puppet_call(waiters[i], found_wakeups) == is_notifying && !puppet_call(waiters[i], found_wakeups));
	}
}

int main(void) {
	shared = shared_memory(sizeof *shared);
	shared->now_ns = 1000000 * MS;
	name = fresh_name();
	observer = attached();
	for (uint32_t i = 0; i < WAITERS; i++) {
		waiters[i] = attached();
		due_ns[i] = pm_load(&shared->now_ns) + i * 7 * MS;
	}
	probes_are_linear();
	after_scan();
	deaths_are_noticed(0);
	the_scanner_stops_in_a_scan();
	a_new_waiter_scans_at_once();
	all_learn_of_undelivered_wakeups();

	shared->blind = waiters[after_scan()].pid;
	deaths_are_noticed(0);
	shared->blind = 0;
	probes_are_linear();

	const uint32_t killed = after_scan();
	due_ns[killed] = UINT64_MAX;
	puppet_kill(waiters[killed]);
	deaths_are_noticed(1);
	probes_are_linear();

	for (uint32_t i = 0; i < WAITERS; i++)
		if (i != killed)
			puppet_kill(waiters[i]);
	puppet_kill(observer);
	WELL(plasmid_destroy(DIRECTORY, name));
	return 0;
}
