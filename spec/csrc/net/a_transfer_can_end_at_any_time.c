/* Several threads receive payloads concurrently. They cancel transfers at any time, close their stores, and truncate
 * the destination file. Once a transfer has finished, nothing writes to its memory. */
#include "api/store.h"
#include "node.h"

#define PAYLOAD (2u * CHUNK + 99u)
#define MAX_ORDERS 16
#define THREADS 3u

static node server;
static uint8_t *payload;

static answer right(void) {
	return (answer){.payload = payload, .bytes = PAYLOAD, .sent = ALL, .flipped = ALL};
}

static plasmid_span allocate(void) {
	uint8_t *memory = malloc(PAYLOAD);
	CHECK(memory != NULL);
	return (plasmid_span){.address = (uint64_t)(uintptr_t)memory, .bytes = PAYLOAD};
}

static uint8_t *memory_of(const plasmid_span *to) {
	return (uint8_t *)(uintptr_t)to->address;
}

static void there_are_so_many_orders_and_no_more(void) {
	plasmid_store *store = open_for_receiving(), *other = open_for_receiving();
	plasmid_received state;
	plasmid_span to[32];
	int32_t orders[32];
	uint32_t begun = 0, ended = 0;
	answer how = right();
	how.slice = 1u << 20;
	how.pause_ms = 1;
	node_answer(&server, how);
	for (uint32_t i = 0; i < 32; i++)
		to[i] = allocate();
	for (; begun < MAX_ORDERS; begun++)
		CHECK((orders[begun] = begin_receive(store, &server, &to[begun], 1, 0, 0)) > 0);
	/* The first transfer to finish wakes all callers that were rejected. */
	if (begin_receive(other, &server, &to[begun], 1, 0, 0) == 0) {
		CHECK(plasmid_receive_poll(other, (uint32_t)orders[0], &state) == PLASMID_E_INVALID);
		CHECK(end_receive(store, orders[ended], &state) == 0);
		CHECK(memcmp(memory_of(&to[ended]), payload, PAYLOAD) == 0);
		ended++;
		wait_for_wake(other);
	}
	for (; ended < 32; ended++) {
		while (begun < 32 && (orders[begun] = begin_receive(store, &server, &to[begun], 1, 0, 0)) != 0)
			begun++;
		CHECK(end_receive(store, orders[ended], &state) == 0 && state.bytes == PAYLOAD);
		CHECK(memcmp(memory_of(&to[ended]), payload, PAYLOAD) == 0);
	}
	for (uint32_t i = 0; i < 32; i++)
		free(memory_of(&to[i]));
	WELL(plasmid_close(other));
	WELL(plasmid_close(store));
}

/* Fails if anything was written after the transfer finished. */
static void expect_untouched(const plasmid_span *to, uint64_t *seed) {
	memset(memory_of(to), 0xee, PAYLOAD);
	if (roll(seed) % 4 == 0)
		wait_ms(1);
	for (uint32_t i = 0; i < PAYLOAD; i += 1009)
		CHECK(memory_of(to)[i] == 0xee);
}

static void *cancel_often(void *argument) {
	uint64_t seed = (uintptr_t)argument;
	plasmid_received state;
	plasmid_span to[3] = {allocate(), allocate(), allocate()};
	for (uint32_t turn = 0; turn < scaled(12); turn++) {
		plasmid_store *store = open_for_receiving();
		for (uint32_t i = 0; i < 10; i++) {
			int32_t orders[3];
			for (uint32_t j = 0; j < 3; j++)
				CHECK((orders[j] = begin_receive(store, &server, &to[j], 1, 0, 0)) >= 0);
			const struct timespec pause = {.tv_nsec = roll(&seed) % 8 == 0 ? 0 : roll(&seed) % 2000000};
			nanosleep(&pause, NULL);
			for (uint32_t j = 0; j < 3; j++) {
				if (orders[j] == 0)
					continue;
				if (roll(&seed) % 4 == 0) {
					CHECK(end_receive(store, orders[j], &state) == 0);
					CHECK(memcmp(memory_of(&to[j]), payload, PAYLOAD) == 0);
				}
				WELL(plasmid_receive_end(store, (uint32_t)orders[j]));
				expect_untouched(&to[j], &seed);
			}
		}
		/* Closing the store cancels the remaining transfers. */
		for (uint32_t j = 0; j < 3; j++)
			CHECK(begin_receive(store, &server, &to[j], 1, 0, 0) >= 0);
		if (turn % 2 == 0)
			wait_ms(1);
		WELL(plasmid_close(store));
		for (uint32_t j = 0; j < 3; j++)
			expect_untouched(&to[j], &seed);
	}
	for (uint32_t j = 0; j < 3; j++)
		free(memory_of(&to[j]));
	return NULL;
}

static void nothing_is_written_after_the_end(void) {
	pthread_t threads[THREADS];
	node_answer(&server, right());
	for (uintptr_t i = 0; i < THREADS; i++)
		CHECK(pthread_create(&threads[i], NULL, cancel_often, (void *)(i + 1)) == 0);
	for (uint32_t i = 0; i < THREADS; i++)
		pthread_join(threads[i], NULL);
}

/* Cancelling does not wait for the node. */
static void a_silent_node_delays_no_end(void) {
	plasmid_span to[MAX_ORDERS];
	for (uint32_t j = 0; j < MAX_ORDERS; j++)
		to[j] = allocate();
	answer how = right();
	how.silent = true;
	for (uint32_t i = 0; i < 4; i++) {
		plasmid_store *store = open_for_receiving();
		how.sent = (uint64_t)i * 500000;
		node_answer(&server, how);
		for (uint32_t j = 0; j < MAX_ORDERS; j++)
			CHECK(begin_receive(store, &server, &to[j], 1, 0, FOREVER_MS) > 0);
		wait_ms(20);
		WELL(plasmid_receive_end(store, 1));
		WELL(plasmid_close(store));
	}
	for (uint32_t j = 0; j < MAX_ORDERS; j++)
		free(memory_of(&to[j]));
}

/* Some threads stay free for other nodes. */
static void a_silent_node_delays_no_other_node(void) {
	plasmid_store *store = open_for_receiving();
	plasmid_received state;
	plasmid_span to = allocate(), other = allocate();
	answer how = right();
	node silent;
	node_begin(&silent);
	how.silent = true;
	how.sent = 0;
	node_answer(&silent, how);
	node_answer(&server, right());
	for (uint32_t i = 0; i < MAX_ORDERS - 1; i++)
		CHECK(begin_receive(store, &silent, &to, 1, 0, FOREVER_MS) > 0);
	for (uint32_t i = 0; i < 5; i++)
		CHECK(end_receive(store, begin_receive(store, &server, &other, 1, 0, 0), &state) == 0);
	CHECK(memcmp(memory_of(&other), payload, PAYLOAD) == 0);
	WELL(plasmid_close(store));
	node_end(&silent);
	free(memory_of(&to));
	free(memory_of(&other));
}

static void *receive_and_return(void *unused) {
	plasmid_span *to = unused;
	plasmid_store *store = open_for_receiving();
	for (uint32_t i = 0; i < 4; i++)
		CHECK(begin_receive(store, &server, &to[i], 1, 0, 0) > 0);
	return NULL;
}

static void orders_end_with_their_thread(void) {
	plasmid_span to[4] = {allocate(), allocate(), allocate(), allocate()};
	uint64_t seed = 5;
	node_answer(&server, right());
	for (uint32_t turn = 0; turn < scaled(40); turn++) {
		pthread_t thread;
		CHECK(pthread_create(&thread, NULL, receive_and_return, to) == 0);
		pthread_join(thread, NULL);
		for (uint32_t i = 0; i < 4; i++)
			expect_untouched(&to[i], &seed);
	}
	for (uint32_t i = 0; i < 4; i++)
		free(memory_of(&to[i]));
}

#ifndef __SANITIZE_THREAD__ /* TSan reports remapping a truncated file as a race with its readers */
/* The payload is written to a draft while the store's file is truncated. */
static void a_truncated_store_ends_the_transfer(void) {
	answer how = right();
	how.slice = 100000;
	how.pause_ms = 1;
	node_answer(&server, how);
	for (uint32_t turn = 0; turn < scaled(40) + 4; turn++) {
		plasmid_store *store;
		plasmid_received state;
		char path[256];
		const char *name = fresh_name();
		const plasmid_options options = {.capacity = 32u << 20};
		WELL(plasmid_open(DIRECTORY, name, &options, &store));
		snprintf(path, sizeof path, "%s/%s.plasmid", DIRECTORY, name);
		plasmid_span part = {.address = 0, .bytes = PAYLOAD};
		plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&part, .buffer_count = 1};
		WELL(plasmid_create(store, &item));
		plasmid_span to = {.address = item.room, .bytes = PAYLOAD};
		int32_t order = begin_receive(store, &server, &to, 1, 0, 0), r;
		CHECK(order > 0);
		wait_ms(turn % 24);
		CHECK(truncate(path, (off_t)(turn % 2 * 8192)) == 0);
		for (uint32_t i = 0; (r = plasmid_receive_poll(store, (uint32_t)order, &state)) == 1; i++) {
			CHECK(i < 20000);
			wait_ms(1);
		}
		CHECK(r == 0 || r == PLASMID_E_DESTROYED || r == PLASMID_E_SYSTEM || r == PLASMID_E_TRANSFER);
		WELL(plasmid_receive_end(store, (uint32_t)order));
		plasmid_release(NULL, (void *)(uintptr_t)item.context);
		plasmid_close(store);
		unlink(path);
	}
}
#endif

static plasmid_store *refused_store;
static uint32_t has_ended;

/* The receiver holds its mutex while it reports the end, so a poll that begins now waits for this function. */
static bool refuse_during_poll(pm_receive_user *user, bool has_result) {
	(void)user;
	if (has_result) {
		pm_store(&has_ended, 1);
		wait_ms(20);
		pm_refuse(refused_store->client);
	}
	return false;
}

/* A truncation that is detected during a poll is reported as such, and not as the transfer that it aborted. */
static void a_poll_reports_why_the_transfer_was_aborted(void) {
	plasmid_received state;
	plasmid_span to = allocate();
	char path[256];
	refused_store = open_for_receiving();
	refused_store->receives.notify = refuse_during_poll;
	snprintf(path, sizeof path, "%s", refused_store->client->file.path);
	node_answer(&server, right());
	int32_t order = begin_receive(refused_store, &server, &to, 1, 0, 0);
	CHECK(order > 0);
	for (uint32_t i = 0; pm_load(&has_ended) == 0; i++) {
		CHECK(i < 20000);
		wait_ms(1);
	}
	CHECK(plasmid_receive_poll(refused_store, (uint32_t)order, &state) == PLASMID_E_DESTROYED);
	plasmid_close(refused_store);
	unlink(path);
	free(memory_of(&to));
}

/* A child inherits no transfers, and can start its own. */
static void a_forked_child_receives_for_itself(void) {
	plasmid_store *store = open_for_receiving();
	plasmid_received state;
	plasmid_span to = allocate();
	answer how = right();
	how.slice = 100000;
	how.pause_ms = 1;
	node_answer(&server, how);
	int32_t order = begin_receive(store, &server, &to, 1, 0, 0);
	wait_ms(5);
	pid_t child = fork();
	if (child == 0) {
		CHECK(plasmid_receive_poll(store, (uint32_t)order, &state) == PLASMID_E_FORKED);
		CHECK(plasmid_receive_end(store, (uint32_t)order) == 0);
#ifndef __SANITIZE_THREAD__ /* it does not support new threads in such a child */
		plasmid_store *own = open_for_receiving();
		CHECK(end_receive(own, begin_receive(own, &server, &to, 1, 0, 0), &state) == 0);
		CHECK(memcmp(memory_of(&to), payload, PAYLOAD) == 0);
		WELL(plasmid_close(own));
#endif
		_exit(0);
	}
	int status;
	CHECK(child > 0 && end_receive(store, order, &state) == 0);
	CHECK(memcmp(memory_of(&to), payload, PAYLOAD) == 0);
	CHECK(waitpid(child, &status, 0) == child && status == 0);
	WELL(plasmid_close(store));
	free(memory_of(&to));
}

int main(void) {
	uint64_t seed = 1;
	payload = malloc(PAYLOAD);
	CHECK(payload != NULL);
	for (uint32_t i = 0; i < PAYLOAD; i++)
		payload[i] = (uint8_t)roll(&seed);
	node_begin(&server);
	there_are_so_many_orders_and_no_more();
	nothing_is_written_after_the_end();
	a_silent_node_delays_no_end();
	a_silent_node_delays_no_other_node();
	orders_end_with_their_thread();
#ifndef __SANITIZE_THREAD__
	a_truncated_store_ends_the_transfer();
#endif
	a_poll_reports_why_the_transfer_was_aborted();
	a_forked_child_receives_for_itself();
	node_end(&server);
	free(payload);
	return 0;
}
