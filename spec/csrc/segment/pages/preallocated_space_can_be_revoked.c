/* One store puts small objects, for which it preallocates space. Another store needs the whole capacity again and again, and gets it whenever
 * the first holds no object. Each put returns its own object, or reports that the store is full. */
#include <pthread.h>

#include "support.h"

#include "platform/cpu/atomic.h"

#define CAPACITY (16u << 20)
#define SIZES 8
#define PUTS_PER_ROUND 5000u

static const char *name;
static uint32_t stop;

static plasmid_store *open_store(void) {
	plasmid_options options = {.capacity = CAPACITY};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	return store;
}

static void *take_all(void *argument) {
	plasmid_store *store = open_store();
	uint64_t *taken = argument;
	plasmid_span span = {.bytes = CAPACITY - 64};
	while (pm_load(&stop) == 0) {
		plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
		int32_t draft = plasmid_create(store, &item);
		CHECK(draft > 0 || draft == PLASMID_E_STORE_FULL);
		if (draft < 0)
			continue;
		pm_store(taken, pm_load(taken) + 1);
		WELL(plasmid_abort(store, (uint32_t)draft));
		plasmid_release(NULL, (void *)(uintptr_t)item.context);
		WELL(plasmid_drain(store));
		usleep(50); /* otherwise nearly all puts would be refused */
	}
	WELL(plasmid_close(store));
	return NULL;
}

/* Clearing a full heap yields the lock many times, so it may never find a busy store without an object in use. */
static void pause_until_taken(plasmid_store *store, const uint64_t *taken) {
	WELL(plasmid_drain(store));
	const uint64_t before = pm_load(taken);
	for (uint32_t waited_ms = 0; pm_load(taken) == before; waited_ms++) {
		CHECK(waited_ms < HANG_MS);
		wait_ms(1);
	}
}

int main(void) {
	name = fresh_name();
	plasmid_store *store = open_store();
	plasmid_exchange *exchange = plasmid_exchange_of(store);
	plasmid_ref last = {0};
	uint64_t random = 1, taken = 0, full = 0, puts = 0;
	pthread_t other;
	CHECK(pthread_create(&other, NULL, take_all, &taken) == 0);
	for (uint32_t i = 0; puts < scaled(500000); i++) {
		uint32_t bytes = (roll(&random) % SIZES) * 64 + 8;
		memcpy(exchange->data, &i, sizeof i);
		int32_t token = plasmid_put_small(store, bytes);
		if (token == PLASMID_E_STORE_FULL) {
			full++;
			continue;
		}
		WELL(token);
		CHECK(token != 0 && memcmp(&last, &exchange->ref, sizeof last) != 0);
		last = exchange->ref;
		WELL(plasmid_peek(store, REF(last)));
		CHECK(memcmp(exchange->data, &i, sizeof i) == 0);
		plasmid_release(NULL, (void *)(uintptr_t)plasmid_context(store, (uint32_t)token));
		if (++puts % PUTS_PER_ROUND == 0)
			pause_until_taken(store, &taken);
	}
	pm_store(&stop, 1);
	CHECK(pthread_join(other, NULL) == 0);
	WELL(plasmid_drain(store));
	WELL(plasmid_check(store));
	printf("%llu puts, %llu refused, %llu times all the room was taken\n", (unsigned long long)puts,
	       (unsigned long long)full, (unsigned long long)taken);
	CHECK(taken >= puts / PUTS_PER_ROUND);
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
	return 0;
}
