/* While a thread waits for space, others may put only what cannot delay it: its object fits once everything that
 * existed when it started waiting is freed, however much is put meanwhile. The heap is consistent at each step. A
 * waiter that has not retried for a while delays nobody. */
#include "support.h"

#include "segment/client/client.h"
#include "platform/time/clock.h"
#include "object/space/space_queue.h"

#define CAPACITY (4u << 20)
#define OBJECTS 256u

static uint8_t zeros[CAPACITY];

static int32_t put(plasmid_store *store, uint64_t bytes, plasmid_item *item) {
	plasmid_span span = {.address = (uint64_t)(uintptr_t)zeros, .bytes = bytes};
	*item = (plasmid_item){.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1, .flags = PLASMID_ITEM_PIN};
	int32_t r = plasmid_put_many(store, item, 1);
	if (r == 0)
		WELL(plasmid_forget(store, item->token));
	return r;
}

/* Puts until nothing of this size fits any more; returns how many were put. */
static uint32_t fill(plasmid_store *store, uint64_t bytes, plasmid_item *items, uint32_t most) {
	uint32_t count = 0;
	while (count < most && put(store, bytes, &items[count]) == 0)
		count++;
	return count;
}

/* Makes the waiter appear to be this thread or another one. */
static void become_other(const plasmid_store *store) {
	pm_waiter *row = &store->client->super->queue.waiters[0];
	row->thread ^= 1;
	row->seen_ms = (uint32_t)(pm_monotonic_ns() / 1000000u);
}

static void the_first_is_served(uint64_t object_bytes, uint64_t bytes, uint64_t seed) {
	const char *name = fresh_name();
	plasmid_options options = {.capacity = CAPACITY};
	plasmid_store *store;
	static plasmid_item there[OBJECTS], later[OBJECTS];
	plasmid_item large;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	uint32_t count = fill(store, object_bytes, there, OBJECTS), left = count, put_beside = 0;
	int32_t ticket = plasmid_queue(store);
	WELL(ticket);
	WELL(plasmid_queue_try(store, (uint32_t)ticket));
	CHECK(put(store, bytes, &large) == PLASMID_E_STORE_FULL);
	for (bool served = false; !served;) {
		CHECK(left > 0);
		uint32_t i = roll(&seed) % left;
		WELL(plasmid_free(store, REF(there[i].ref)));
		there[i] = there[--left];
		become_other(store);
		for (uint64_t size = object_bytes; size >= 64; size /= 4)
			if (put_beside < OBJECTS)
				put_beside += fill(store, size, &later[put_beside], OBJECTS - put_beside < 3 ? OBJECTS - put_beside : 3);
		WELL(plasmid_check(store));
		become_other(store);
		WELL(plasmid_queue_try(store, (uint32_t)ticket));
		served = put(store, bytes, &large) == 0;
		WELL(plasmid_queue_try(store, 0));
		WELL(plasmid_check(store));
	}
	CHECK(put_beside > 0);
	WELL(plasmid_queue_leave(store));
	CHECK(store->client->super->queued == 0);
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

static void a_stopped_one_delays_nobody_for_long(void) {
	const char *name = fresh_name();
	plasmid_options options = {.capacity = CAPACITY};
	plasmid_store *store;
	static plasmid_item there[OBJECTS];
	plasmid_item item;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	uint32_t count = fill(store, 400000, there, OBJECTS);
	int32_t ticket = plasmid_queue(store);
	WELL(plasmid_queue_try(store, (uint32_t)ticket));
	CHECK(put(store, 400000, &item) == PLASMID_E_STORE_FULL);
	WELL(plasmid_free(store, REF(there[count / 2].ref)));
	become_other(store);
	CHECK(put(store, 400000, &item) == PLASMID_E_STORE_FULL);
	store->client->super->queue.waiters[0].seen_ms -= PM_QUEUE_STALE_MS;
	WELL(put(store, 400000, &item));
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

static void tickets_grow(void) {
	const char *name = fresh_name();
	plasmid_options options = {.capacity = CAPACITY};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	for (int32_t last = 0, i = 0; i < 10; i++) {
		int32_t ticket = plasmid_queue(store);
		CHECK(ticket == last + 1);
		last = ticket;
	}
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

int main(void) {
	tickets_grow();
	for (uint64_t seed = 0; seed < 2 + scaled(20); seed++) {
		the_first_is_served(100000, 2000000, seed);
		the_first_is_served(20000, 500000, seed);
	}
	a_stopped_one_delays_nobody_for_long();
	return 0;
}
