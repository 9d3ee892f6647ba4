/* An update (PLASMID_IF_UPDATE) replaces only the version that it has read, under the lock and in a lane. Updaters with
 * tickets go in order, and one that is dead, stopped or late is skipped. */
#include <signal.h>
#include <stdbool.h>
#include <sys/prctl.h>

#include "lanes.h"
#include "process/notifier.h"
#include "support.h"

#define WRITERS 3u
#define HOUR_MS 3600000u
#define ASYNC (-1)

static const char *name;

static plasmid_store *open_store(void) {
	const plasmid_options options = {.capacity = 4u << 20, .max_objects = 8192, .lock_timeout_ms = 60000};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	plasmid_exchange_of(store)->name[0] = 'n';
	return store;
}

static uint32_t read_count(plasmid_store *store, plasmid_ref *seen) {
	uint32_t count = 0;
	const int32_t r = plasmid_peek_name(store, 1);
	CHECK(r == sizeof count || r == PLASMID_E_NOT_FOUND);
	*seen = r < 0 ? (plasmid_ref){0} : plasmid_exchange_of(store)->ref;
	if (r > 0)
		memcpy(&count, plasmid_exchange_of(store)->data, sizeof count);
	return count;
}

static bool write_count(plasmid_store *store, plasmid_ref seen, uint32_t count, uint32_t flags) {
	plasmid_item item = {.inband = (uint64_t)(uintptr_t)&count,
	                     .inband_bytes = sizeof count,
	                     .name = (uint64_t)(uintptr_t) "n",
	                     .name_bytes = 1,
	                     .flags = PLASMID_ITEM_REPLACE | flags};
	use_lane(store);
	WELL(plasmid_put_if(store, 0, 0, 0, PLASMID_IF_UPDATE | (seen.slot != 0 ? PLASMID_IF_BOUND : 0), REF(seen)));
	const int32_t r = plasmid_put_many(store, &item, 1);
	CHECK(r == PLASMID_E_CONFLICT || (r == 0 && item.token == 0));
	return r == 0;
}

static void increment(plasmid_store *store, uint32_t times, uint32_t flags) {
	for (plasmid_ref seen; times > 0;) {
		const uint32_t count = read_count(store, &seen);
		times -= write_count(store, seen, count + 1, flags);
	}
}

static pid_t start(void (*run)(void)) {
	pid_t pid = fork();
	CHECK(pid >= 0);
	if (pid == 0) {
		CHECK(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0);
		run();
		_exit(0);
	}
	return pid;
}

static void end(plasmid_store *store) {
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
	name = fresh_name();
}

static void write_many(void) {
	plasmid_store *store = open_store();
	increment(store, scaled(20000), PLASMID_ITEM_PIN_NAME);
	WELL(plasmid_close(store));
}

static void no_update_is_lost(void) {
	plasmid_stats stats;
	plasmid_ref seen;
	int status;
	for (uint32_t i = 0; i < WRITERS; i++)
		start(write_many);
	for (uint32_t i = 0; i < WRITERS; i++)
		CHECK(wait(&status) > 0 && status == 0);
	plasmid_store *store = open_store();
	WELL(plasmid_stats_of(store, &stats));
	CHECK(read_count(store, &seen) == WRITERS * scaled(20000) && stats.objects == 1);
	end(store);
}

static void a_lane_checks_the_condition_and_keeps_or_ends_the_pin(void) {
	plasmid_ref stale, seen;
	plasmid_store *store = open_store();
	pm_notifier_stop(store->client); /* it may take the lock */
	increment(store, 2 * PM_PREALLOCATION_SLOTS, PLASMID_ITEM_PIN_NAME);
	const uint32_t count = read_count(store, &stale);
	const uint64_t clock = store->client->super->clock;
	increment(store, 1000, PLASMID_ITEM_PIN);
	CHECK(store->client->super->clock == clock);
	/* The lane reuses a few slots, so one of these versions has the slot of the stale one. */
	for (uint32_t i = 0; i < 2 * PM_PREALLOCATION_SLOTS; i++) {
		CHECK(!write_count(store, stale, 0, 0) && !write_count(store, (plasmid_ref){0}, 0, 0));
		increment(store, 1, PLASMID_ITEM_PIN_NAME);
	}
	CHECK(read_count(store, &seen) == count + 1000 + 2 * PM_PREALLOCATION_SLOTS);
	CHECK(pm_entry_at(store->client, seen.slot)->name_pins);
	increment(store, 1, 0);
	CHECK(store->client->super->lanes != 0);
	read_count(store, &seen);
	CHECK(plasmid_unpin(store, REF(seen)) == PLASMID_E_NOT_PINNED);
	WELL(plasmid_free(store, REF(seen)));
	CHECK(!write_count(store, seen, 0, 0));
	end(store);
}

static bool is_next(plasmid_store *store, uint32_t ticket, uint32_t hold_ms) {
	const int32_t r = plasmid_turn_wait(store, 1, ticket, hold_ms, ASYNC);
	WELL(r);
	return r == 1;
}

static void turns_are_taken_in_order(void) {
	plasmid_store *store = open_store();
	const uint32_t first = (uint32_t)plasmid_turn_ticket(store), second = (uint32_t)plasmid_turn_ticket(store);
	CHECK(is_next(store, 0, 0) && is_next(store, first, HOUR_MS));
	CHECK(!is_next(store, 0, 0) && !is_next(store, second, HOUR_MS) && is_next(store, first, HOUR_MS));
	CHECK(plasmid_turn_wait(store, 1, 0, 0, 0) == 1);     /* a blocking call would wait for its own thread */
	CHECK(plasmid_turn_wait(store, 2, 0, 0, ASYNC) == 1); /* another name */
	WELL(plasmid_turn_end(store, first));
	CHECK(is_next(store, second, HOUR_MS) && !is_next(store, 0, 0) && is_next(store, second, 1));
	wait_ms(5);
	CHECK(is_next(store, 0, 0));
	end(store);
}

static void a_waiter_that_stops_polling_is_skipped_until_it_returns(void) {
	plasmid_store *store = open_store();
	const uint32_t first = (uint32_t)plasmid_turn_ticket(store), second = (uint32_t)plasmid_turn_ticket(store);
	const uint32_t third = (uint32_t)plasmid_turn_ticket(store);
	CHECK(is_next(store, first, HOUR_MS) && plasmid_turn_wait(store, 1, second, HOUR_MS, PLASMID_TURN_WATCH) == 0);
	WELL(plasmid_turn_end(store, first));
	wait_ms(10);
	CHECK(is_next(store, third, HOUR_MS) && is_next(store, second, HOUR_MS) && !is_next(store, third, HOUR_MS));
	WELL(plasmid_turn_end(store, second));
	WELL(plasmid_turn_end(store, third));
	end(store);
}

static void hold_a_turn(void) {
	plasmid_store *store = open_store();
	CHECK(is_next(store, (uint32_t)plasmid_turn_ticket(store), HOUR_MS));
	raise(SIGSTOP);
	for (;;)
		pause();
}

static void a_turn_ends_with_its_process(bool dies) {
	int status;
	pid_t pid = start(hold_a_turn);
	CHECK(waitpid(pid, &status, WUNTRACED) == pid && WIFSTOPPED(status));
	plasmid_store *store = open_store();
	if (dies) {
		CHECK(kill(pid, SIGCONT) == 0 && waitpid(pid, &status, WCONTINUED) == pid && !is_next(store, 0, 0));
		CHECK(kill(pid, SIGKILL) == 0 && waitpid(pid, &status, 0) == pid);
	}
	while (plasmid_turn_wait(store, 1, 0, 0, 1) == 0) {
	}
	CHECK(dies || (kill(pid, SIGKILL) == 0 && waitpid(pid, &status, 0) == pid));
	end(store);
}

int main(void) {
	name = fresh_name();
	no_update_is_lost();
	a_lane_checks_the_condition_and_keeps_or_ends_the_pin();
	turns_are_taken_in_order();
	a_waiter_that_stops_polling_is_skipped_until_it_returns();
	a_turn_ends_with_its_process(true);
	a_turn_ends_with_its_process(false);
	return 0;
}
