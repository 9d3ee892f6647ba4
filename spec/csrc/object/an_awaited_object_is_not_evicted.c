/* An object with an awaited name still exists when its waiter reads it, even if many objects were put meanwhile. This holds for event loops and
 * for blocked threads. After all waiters have read it, or if one takes too long, the object can be evicted like any other. */
#include <pthread.h>

#include "support.h"

#include "segment/wait/awaited_names.h"
#include "segment/client/client.h"
#include "platform/cpu/atomic.h"

#define CAPACITY (4u << 20)

static plasmid_store *open_store(const char *name) {
	plasmid_options options = {.capacity = CAPACITY};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	return store;
}

static uint32_t set_name(plasmid_store *store, const char *name) {
	memcpy(plasmid_exchange_of(store)->name, name, strlen(name));
	return (uint32_t)strlen(name);
}

/* Puts an unreferenced object. It replaces the object with its name. */
static void put(plasmid_store *store, const char *name, uint64_t bytes) {
	static uint8_t zeros[CAPACITY];
	plasmid_span span = {.address = (uint64_t)(uintptr_t)zeros, .bytes = bytes};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span,
	                     .buffer_count = 1,
	                     .name = (uint64_t)(uintptr_t)name,
	                     .name_bytes = (uint32_t)strlen(name),
	                     .flags = PLASMID_ITEM_REPLACE};
	WELL(plasmid_put_many(store, &item, 1));
	WELL(plasmid_forget(store, item.token));
}

/* Puts three times as much as the store has space for. */
static void flood(plasmid_store *store) {
	char name[32];
	for (int i = 0; i < 120; i++) {
		snprintf(name, sizeof name, "flood/%d", i);
		put(store, name, 100000);
	}
}

static bool there(plasmid_store *store, const char *name) {
	return plasmid_find(store, set_name(store, name)) == 0;
}

static void a_loop_finds_it(plasmid_store *producer, plasmid_store *store) {
	CHECK(plasmid_watch_name(store, set_name(store, "awaited")) == 1);
	put(producer, "awaited", 100);
	flood(producer);
	CHECK((plasmid_events(store) & PLASMID_EVENT_WAKE) != 0);
	flood(producer);
	put(producer, "awaited", 200); /* the name is bound again before the waiter reads */
	flood(producer);
	CHECK(there(store, "awaited"));
	WELL(plasmid_lookup_done(store));
	flood(producer);
	CHECK(!there(store, "awaited"));
}

typedef struct blocked {
	const char *name;
	plasmid_store *store;
	uint32_t registered, awake, read, over;
} blocked;

/* Set once this thread has registered the name that it waits for. */
static __thread uint32_t *registered;

void __real_pm_wait_register(pm_client *client, uint32_t hash);
void __wrap_pm_wait_register(pm_client *client, uint32_t hash);
void __wrap_pm_wait_register(pm_client *client, uint32_t hash) {
	__real_pm_wait_register(client, hash);
	if (registered != NULL)
		pm_store(registered, 1);
}

static void *block(void *argument) {
	blocked *at = argument;
	at->store = open_store(at->name);
	registered = &at->registered;
	CHECK(plasmid_block_name(at->store, set_name(at->store, "blocked"), 30000) == 0);
	pm_store(&at->awake, 1);
	while (pm_load(&at->read) == 0)
		wait_ms(1);
	CHECK(there(at->store, "blocked"));
	WELL(plasmid_lookup_done(at->store));
	pm_store(&at->over, 1);
	return NULL;
}

static void await_word(const uint32_t *word) {
	while (pm_load(word) == 0)
		wait_ms(1);
}

/* Another thread of this process has finished its lookup long before. That lookup must not count for the blocked thread. */
static void a_thread_that_blocks_finds_it(const char *name, plasmid_store *producer, plasmid_store *loop) {
	pthread_t thread;
	blocked at = {.name = name};
	CHECK(pthread_create(&thread, NULL, block, &at) == 0);
	await_word(&at.registered);
	CHECK(plasmid_watch_name(loop, set_name(loop, "blocked")) == 1);
	put(producer, "blocked", 100);
	await_word(&at.awake);
	CHECK((plasmid_events(loop) & PLASMID_EVENT_WAKE) != 0);
	CHECK(there(loop, "blocked"));
	WELL(plasmid_lookup_done(loop));
	flood(producer);
	pm_store(&at.read, 1);
	await_word(&at.over);
	CHECK(pthread_join(thread, NULL) == 0);
	WELL(plasmid_close(at.store));
	flood(producer);
	CHECK(!there(loop, "blocked"));
}

static void a_note_counts_for_a_while(plasmid_store *producer, plasmid_store *store) {
	pm_client *client = store->client;
	CHECK(plasmid_watch_name(store, set_name(store, "late")) == 1);
	put(producer, "late", 100);
	flood(producer);
	CHECK(there(producer, "late"));
	client->records[client->slot].awaited_ms -= PM_AWAITED_MS;
	flood(producer);
	CHECK(!there(producer, "late"));
	plasmid_events(store);
	WELL(plasmid_lookup_done(store));
}

/* An awaited object larger than half of the store is not evicted while other objects can be. */
static void a_large_one_goes_last(plasmid_store *producer, plasmid_store *store) {
	CHECK(plasmid_watch_name(store, set_name(store, "large")) == 1);
	put(producer, "large", CAPACITY / 8 * 5);
	flood(producer);
	CHECK(there(store, "large"));
	plasmid_events(store);
	WELL(plasmid_lookup_done(store));
	flood(producer);
	CHECK(!there(store, "large"));
}

/* If nothing else is evictable, awaited objects retain at most half of the store. */
static void it_takes_half_at_most(plasmid_store *producer, plasmid_store *store) {
	CHECK(plasmid_watch_name(store, set_name(store, "large")) == 1);
	put(producer, "large", CAPACITY / 8 * 5);
	put(producer, "next", CAPACITY / 8 * 5);
	CHECK(!there(store, "large"));
	plasmid_events(store);
	WELL(plasmid_lookup_done(store));
}

/* The notifier thread closes a store that the application has dropped, and cancels its wait. */
static void a_dropped_store_waits_no_longer(const char *name, const pm_client *client) {
	const uint32_t *waiting = &client->records[client->slot].waiting;
	uint32_t before = pm_load(waiting);
	plasmid_store *store = open_store(name);
	CHECK(plasmid_watch_name(store, set_name(store, "never")) == 1);
	CHECK(pm_load(waiting) == before + 1);
	plasmid_drop(NULL, store);
	for (int i = 0; i < 20000 && pm_load(waiting) != before; i++)
		wait_ms(1);
	CHECK(pm_load(waiting) == before);
}

int main(void) {
	const char *name = fresh_name();
	plasmid_store *producer = open_store(name), *store = open_store(name);
	a_loop_finds_it(producer, store);
	a_note_counts_for_a_while(producer, store);
	a_large_one_goes_last(producer, store);
	it_takes_half_at_most(producer, store);
	a_thread_that_blocks_finds_it(name, producer, store);
	a_dropped_store_waits_no_longer(name, producer->client);
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	WELL(plasmid_close(producer));
	WELL(plasmid_destroy(DIRECTORY, name));
	return 0;
}
