/* Several stores of a process request restores concurrently (spill/io_thread.h). They poll or abandon the requests,
 * while others spill the same objects again, free them, and close. Each request completes once and retains its object
 * until then. Afterwards, nothing is leased. */
#include <fcntl.h>
#include <pthread.h>

#include "spilling.h"

#include "platform/cpu/atomic.h"

#define OBJECTS 120u
#define WORDS 4000u
#define THREADS 3u
#define MAX_ORDERS 64

static spilling s;
static plasmid_ref refs[OBJECTS];
static char aside[160]; /* a second name of the FIFO */
static uint32_t is_opening;

/* Reports an open of a FIFO, and makes it succeed even if the test has removed its name by then. */
int __real_pm_file_open(int dir_fd, const char *path, int flags);
int __wrap_pm_file_open(int dir_fd, const char *path, int flags);
int __wrap_pm_file_open(int dir_fd, const char *path, int flags) {
	struct stat info;
	if (stat(path, &info) != 0 || !S_ISFIFO(info.st_mode))
		return __real_pm_file_open(dir_fd, path, flags);
	pm_store(&is_opening, 1);
	return __real_pm_file_open(dir_fd, aside, flags);
}

static void spill_all(plasmid_store *store) {
	WELL(plasmid_drain(store));
	while (plasmid_spill(store, CAPACITY) > 0) {
	}
}

static plasmid_store *initialize(uint32_t count) {
	spilling_begin(&s, 1);
	plasmid_store *store = spilling_open(&s);
	for (uint32_t i = 0; i < count; i++)
		refs[i] = put_number(store, i, WORDS, i % 2, NULL, 0);
	spill_all(store);
	CHECK(stats_of(store).spilled == count);
	return store;
}

/* Returns the result of the completed request: 0 or an error. */
static int32_t wait_for(plasmid_store *store, int32_t order) {
	int32_t r = 1;
	for (uint32_t turn = 0; r == 1 && turn < 20000; turn++) {
		r = plasmid_restore_poll(store, (uint32_t)order);
		if (r == 1)
			wait_ms(1);
	}
	CHECK(r <= 0);
	return r;
}

static int32_t begin(plasmid_store *store, uint32_t number) {
	return plasmid_restore_begin(store, REF(refs[number]));
}

static void end(plasmid_store *store, int32_t order) {
	WELL(plasmid_restore_end(store, (uint32_t)order));
	WELL(plasmid_drain(store));
}

static void an_order_keeps_its_object_until_it_is_looked_at(void) {
	plasmid_store *store = initialize(10);
	int32_t order = begin(store, 3);
	CHECK(order > 0 && wait_for(store, order) == 0);
	spill_all(store);
	CHECK(plasmid_state(store, REF(refs[3])) == 0 && stats_of(store).spilled == 9);
	CHECK(plasmid_restore_poll(store, (uint32_t)order) == 0);
	end(store, order);
	CHECK(plasmid_restore_poll(store, (uint32_t)order) == PLASMID_E_INVALID);
	spill_all(store);
	CHECK(stats_of(store).spilled == 10);
	/* Requests for an in-memory or removed object complete immediately. */
	check_number(store, refs[4], 4, WORDS);
	order = begin(store, 4);
	CHECK(wait_for(store, order) == 0);
	end(store, order);
	WELL(plasmid_free(store, REF(refs[5])));
	order = begin(store, 5);
	CHECK(wait_for(store, order) == PLASMID_E_FREED);
	end(store, order);
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	spilling_end(&s);
}

/* The file of a freed object is removed during the read. The result must be "freed", not "lost". */
static void what_is_freed_while_it_is_read_is_not_lost(void) {
	char path[1024] = "";
	plasmid_store *store = initialize(1);
	snprintf(aside, sizeof aside, "%s-aside", s.folders[0]);
	CHECK(spilling_files(&s, path) == 1 && unlink(path) == 0);
	/* An open of the file waits for a writer. */
	CHECK(mkfifo(path, 0600) == 0 && link(path, aside) == 0);
	int32_t order = begin(store, 0);
	CHECK(order > 0);
	while (pm_load(&is_opening) == 0)
		wait_ms(1);
	WELL(plasmid_free(store, REF(refs[0])));
	int writer = -1;
	for (uint32_t turn = 0; turn < 5000 && writer < 0; turn++, wait_ms(1))
		writer = open(aside, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
	CHECK(writer >= 0 && close(writer) == 0);
	CHECK(wait_for(store, order) == PLASMID_E_FREED);
	end(store, order);
	CHECK(unlink(aside) == 0 && stats_of(store).quarantined_total == 0);
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	spilling_end(&s);
}

static void there_are_so_many_and_no_more(void) {
	plasmid_store *store = initialize(OBJECTS);
	plasmid_store *other = spilling_open(&s);
	int32_t orders[MAX_ORDERS];
	/* All request the same object: the first reads it, and each gets a lease. */
	for (int i = 0; i < MAX_ORDERS; i++)
		CHECK((orders[i] = begin(i % 2 == 0 ? store : other, 1)) > 0);
	CHECK(begin(store, 2) == 0 && begin(other, 2) == 0);
	CHECK(plasmid_restore_poll(other, (uint32_t)orders[0]) == PLASMID_E_INVALID);
	for (int i = 0; i < MAX_ORDERS; i += 2)
		CHECK(wait_for(store, orders[i]) == 0);
	/* Closing the other store cancels its requests. */
	WELL(plasmid_close(other));
	int32_t order = begin(store, 2);
	CHECK(order > 0 && wait_for(store, order) == 0);
	end(store, order);
	for (int i = 0; i < MAX_ORDERS; i += 2)
		end(store, orders[i]);
	spill_all(store);
	CHECK(stats_of(store).spilled == OBJECTS);
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	spilling_end(&s);
}

/* Makes requests, and abandons some before they complete. */
static void *order_about(void *argument) {
	uint64_t seed = (uintptr_t)argument;
	plasmid_store *store = spilling_open(&s);
	for (uint32_t i = 0; i < scaled(600); i++) {
		uint32_t number = roll(&seed) % OBJECTS;
		int32_t order = begin(store, number);
		if (order == 0)
			continue;
		CHECK(order > 0);
		if (roll(&seed) % 3 == 0) {
			end(store, order);
			continue;
		}
		int32_t r = wait_for(store, order);
		CHECK(r == 0 || r == PLASMID_E_STORE_FULL);
		if (r == 0)
			CHECK(plasmid_state(store, REF(refs[number])) == 0);
		if (r == 0)
			check_number(store, refs[number], number, WORDS);
		end(store, order);
		if (roll(&seed) % 8 == 0)
			WELL(plasmid_spill(store, CAPACITY / 4));
	}
	/* Some are still pending. */
	for (uint32_t i = 0; i < 10; i++)
		CHECK(begin(store, roll(&seed) % OBJECTS) >= 0);
	WELL(plasmid_close(store));
	return NULL;
}

static void many_threads_order_at_once(void) {
	pthread_t threads[THREADS];
	plasmid_store *store = initialize(OBJECTS);
	for (uintptr_t i = 0; i < THREADS; i++)
		CHECK(pthread_create(&threads[i], NULL, order_about, (void *)(i + 1)) == 0);
	for (uint32_t i = 0; i < THREADS; i++)
		pthread_join(threads[i], NULL);
	spill_all(store);
	CHECK(stats_of(store).spilled == OBJECTS);
	for (uint32_t i = 0; i < OBJECTS; i++) {
		check_number(store, refs[i], i, WORDS);
		WELL(plasmid_drain(store));
	}
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	spilling_end(&s);
}

/* The last store closes during a read, and waits for the thread. */
static void it_ends_with_the_last_store(void) {
	for (uint32_t turn = 0; turn < scaled(30); turn++) {
		plasmid_store *store = initialize(20);
		for (uint32_t i = 0; i < turn % 20; i++)
			CHECK(begin(store, i) > 0);
		WELL(plasmid_close(store));
		spilling_end(&s);
	}
}

int main(void) {
	an_order_keeps_its_object_until_it_is_looked_at();
	what_is_freed_while_it_is_read_is_not_lost();
	there_are_so_many_and_no_more();
	many_threads_order_at_once();
	it_ends_with_the_last_store();
	return 0;
}
