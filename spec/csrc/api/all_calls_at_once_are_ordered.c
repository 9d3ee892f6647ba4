/* Threads that put, peek, lease, spill, restore, rebuild, subscribe and list at once, on one store. Each value read is the one that was
 * written. Under the thread sanitizer the test also proves that every word which is read without the lock is accessed atomically. */
#include <pthread.h>

#include "spilling.h"
#include "worker.h"

#include "segment/client/client.h"
#include "platform/cpu/atomic.h"
#include "platform/time/clock.h"

#define SHARED 64u
#define SMALL_WORDS 40u

static spilling s;
static uint32_t over; /* set once the workers have finished */
static plasmid_ref shared[SHARED];

static void fill_small(plasmid_exchange *exchange, uint32_t seed) {
	for (uint32_t i = 0; i < SMALL_WORDS; i++)
		((uint32_t *)exchange->data)[i] = seed;
}

static void *live(void *argument) {
	worker w;
	plasmid_store *store = spilling_open(&s);
	worker_begin(&w, store, (uint64_t)(uintptr_t)argument);
	for (uint32_t i = 0; i < scaled(60000); i++)
		worker_step(&w);
	worker_end(&w);
	WELL(plasmid_close(store));
	return NULL;
}

/* Puts from the preallocated entries, without the lock, and reads back what it put. */
static void *put_small_objects(void *argument) {
	plasmid_store *store = spilling_open(&s);
	plasmid_exchange *exchange = plasmid_exchange_of(store);
	uint32_t seed = (uint32_t)(uintptr_t)argument << 24;
	while (pm_load(&over) == 0) {
		fill_small(exchange, ++seed);
		int32_t token = plasmid_put_small(store, SMALL_WORDS * 4 - seed % 4 * 16);
		ALLOWED(token);
		if (token < 0)
			continue;
		plasmid_ref ref = exchange->ref;
		memset(exchange->data, 0, 16);
		int32_t length = plasmid_peek(store, REF(ref));
		ALLOWED(length);
		if (length > 0)
			CHECK(*(const uint32_t *)exchange->data == seed);
		plasmid_release(NULL, (void *)(uintptr_t)plasmid_context(store, (uint32_t)token));
	}
	WELL(plasmid_close(store));
	return NULL;
}

/* Reads objects without the lock while others free, evict and replace them. */
static void *look_around(void *argument) {
	uint64_t random = (uint64_t)(uintptr_t)argument;
	plasmid_store *store = spilling_open(&s);
	plasmid_exchange *exchange = plasmid_exchange_of(store);
	plasmid_ref refs[SHARED];
	int32_t lengths[SHARED];
	uint32_t shapes[2 * SHARED];
	while (pm_load(&over) == 0) {
		for (uint32_t i = 0; i < SHARED; i++) {
			refs[i].slot = 1 + roll(&random) % 3000;
			const pm_entry *entry = pm_entry_at(store->client, refs[i].slot);
			for (int k = 0; k < 4; k++)
				refs[i].id[k] = pm_load_relaxed(&entry->id[k]);
			if (i % 16 == 0)
				refs[i] = (plasmid_ref){.slot = i % 32 * 90, .id = {i / 4, 2, 3, 4}}; /* a promised object, by its id */
		}
		int32_t done = plasmid_peek_many(store, refs, SHARED, lengths, shapes);
		ALLOWED(done);
		uint64_t at = 0;
		for (int32_t i = 0; i < done; i++) {
			if (lengths[i] <= 0)
				continue;
			if (shapes[2 * i + 1] == 0)
				check_words((const uint32_t *)(exchange->data + at), shapes[2 * i]);
			at = (at + (uint64_t)lengths[i] + 7) & ~7ull;
		}
		for (int32_t i = 0; i < done; i++) {
			if (lengths[i] <= 0 || shapes[2 * i + 1] != 0)
				continue;
			const int32_t bytes = plasmid_copy_inband(store, &refs[i], NULL, 0);
			if (bytes > 0)
				check_words((const uint32_t *)exchange->data, (uint32_t)bytes);
		}
		WELL(plasmid_fill(store));
		ALLOWED(plasmid_states(store, refs, SHARED, lengths));
		exchange->name[0] = 'n';
		exchange->name[1] = '/';
		exchange->name[2] = (uint8_t)('0' + roll(&random) % 10);
		ALLOWED(plasmid_peek_name(store, 3));
		ALLOWED(plasmid_find(store, 3));
	}
	WELL(plasmid_close(store));
	return NULL;
}

/* Pauses at least as long as the work since `from_ms` took. Otherwise the workers would starve for the lock under the
 * sanitizer. */
static void rest(uint64_t from_ms, uint32_t least_ms) {
	wait_ms(least_ms + (uint32_t)(pm_monotonic_ms() - from_ms));
}

/* Simulates a death under the lock: the next call rebuilds all derived data. */
static void *rebuild(void *unused) {
	(void)unused;
	plasmid_store *store = spilling_open(&s);
	while (pm_load(&over) == 0) {
		uint64_t from_ms = pm_monotonic_ms();
		pm_store(&store->client->super->damaged, 1);
		ALLOWED(plasmid_drain(store));
		rest(from_ms, 3);
	}
	WELL(plasmid_close(store));
	return NULL;
}

static void *spill(void *unused) {
	(void)unused;
	plasmid_store *store = spilling_open(&s);
	for (uint32_t i = 0; pm_load(&over) == 0; i++) {
		ALLOWED(plasmid_spill(store, 256u << 10));
		int32_t r = plasmid_restore(store, REF(shared[i % SHARED]), 1000);
		if (r != PLASMID_E_TIMED_OUT)
			ALLOWED(r);
		if (i % 16 == 0)
			ALLOWED(plasmid_compact(store));
		wait_ms(1);
	}
	WELL(plasmid_close(store));
	return NULL;
}

static void *watch(void *unused) {
	(void)unused;
	static plasmid_event_row events[64];
	static plasmid_object_row objects[64];
	static plasmid_holder_row holders[16];
	static plasmid_heap_part parts[16];
	static plasmid_remote remotes[16];
	plasmid_store *store = spilling_open(&s);
	plasmid_stats stats;
	while (pm_load(&over) == 0) {
		uint64_t from_ms = pm_monotonic_ms();
		uint32_t next = 0;
		int32_t number = plasmid_subscribe(store, UINT32_MAX, 1);
		WELL(number);
		for (int i = 0; i < 20; i++)
			WELL(plasmid_next_events(store, (uint32_t)number, events, 64));
		WELL(plasmid_unsubscribe(store, (uint32_t)number));
		WELL(plasmid_stats_of(store, &stats));
		do
			WELL(list_objects(store, next, objects, 64, &next));
		while (next != 0 && pm_load(&over) == 0);
		WELL(plasmid_holders(store, holders, 16));
		WELL(plasmid_heap_map(store, 1, parts, 16, &next));
		WELL(plasmid_remote_changes(store));
		WELL(plasmid_watch_requests(store));
		WELL(plasmid_requests(store, remotes, 16));
		WELL(plasmid_remotes(store, 1, remotes, 16, &next));
		WELL(plasmid_reap(store));
		ALLOWED(trim_store(store));
		WELL(plasmid_check(store));
		rest(from_ms, 2);
	}
	WELL(plasmid_close(store));
	return NULL;
}

int main(void) {
	void *(*const others[])(void *) = {put_small_objects, put_small_objects, look_around, rebuild, spill, watch};
	pthread_t workers[2], threads[sizeof others / sizeof others[0]];
	spilling_begin(&s, 1);
	s.options.capacity = 8u << 20;
	s.options.max_objects = 16384;
	plasmid_store *store = spilling_open(&s);
	for (uint32_t i = 0; i < SHARED; i++)
		shared[i] = put_number(store, i, 4000, 0, NULL, 0);
	for (uintptr_t i = 0; i < 2; i++)
		CHECK(pthread_create(&workers[i], NULL, live, (void *)(i + 1)) == 0);
	for (uintptr_t i = 0; i < sizeof others / sizeof others[0]; i++)
		CHECK(pthread_create(&threads[i], NULL, others[i], (void *)(i + 3)) == 0);
	for (uint32_t i = 0; i < 2; i++)
		pthread_join(workers[i], NULL);
	pm_store(&over, 1);
	for (uint32_t i = 0; i < sizeof others / sizeof others[0]; i++)
		pthread_join(threads[i], NULL);
	for (uint32_t i = 0; i < SHARED; i++) {
		check_number(store, shared[i], i, 4000);
		WELL(plasmid_drain(store));
	}
	plasmid_stats stats = stats_of(store);
	printf("%llu sealed, %llu spilled, %llu restored\n", (unsigned long long)stats.sealed_total,
	       (unsigned long long)stats.spilled_total, (unsigned long long)stats.restored_total);
	CHECK(stats.quarantined_total == 0 && stats.leases == 0 && stats.handles == 0);
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	spilling_end(&s);
	return 0;
}
