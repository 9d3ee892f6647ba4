/* In a full store, copies of objects that other nodes also have revert to promised before a put fails or any object is
 * spilled. Copies with views stay. Refs to the dropped copies remain valid, and the next reader fetches their bytes. */
#include "promised.h"
#include "spilling.h"

#define COPIES 12u
#define COPY_BYTES 70000u

static plasmid_ref copies[COPIES], inner;
static uint32_t tokens[COPIES];

/* Receives copies with handles. The first contains another object that nothing else retains. */
static void receive_copies(plasmid_store *store) {
	uint32_t token;
	inner = promise(store, 99, ELSEWHERE, &token);
	WELL(plasmid_forget(store, receive(store, inner, 100, 9, NULL, 0)));
	for (uint32_t i = 0; i < COPIES; i++) {
		copies[i] = promise(store, i, ELSEWHERE, &tokens[i]);
		WELL(plasmid_forget(store, receive(store, copies[i], COPY_BYTES, (uint8_t)i, &inner, i == 0)));
	}
	WELL(plasmid_forget(store, token));
}

static uint32_t count_promised(plasmid_store *store) {
	uint32_t count = 0;
	for (uint32_t i = 0; i < COPIES; i++)
		count += state_of(store, copies[i]) == PLASMID_PROMISED;
	return count;
}

/* Puts pinned objects until the store is full. Returns their number. */
static uint32_t fill(plasmid_store *store, plasmid_ref *refs, uint32_t most) {
	uint32_t count = 0;
	for (; count < most; count++) {
		plasmid_span span = {.bytes = COPY_BYTES};
		plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1, .flags = PLASMID_ITEM_PIN};
		int32_t r = plasmid_put_many(store, &item, 1);
		if (r == PLASMID_E_STORE_FULL)
			break;
		WELL(r);
		WELL(plasmid_forget(store, item.token));
		refs[count] = item.ref;
	}
	return count;
}

static void without_a_disk(void) {
	plasmid_options options = {.capacity = 1u << 20, .max_objects = 4096};
	const char *name = fresh_name();
	plasmid_ref refs[64];
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	WELL(plasmid_server(store, PLASMID_SERVER_JOIN));
	receive_copies(store);
	WELL(plasmid_lease(store, REF(copies[3])));
	const uint8_t *view = (const uint8_t *)(uintptr_t)plasmid_exchange_of(store)->inband_at;
	CHECK(view != NULL);
	uint32_t count = fill(store, refs, 64);
	CHECK(count >= COPIES - 1);
	CHECK(count_promised(store) == COPIES - 1 && view[COPY_BYTES - 1] == 3);
	for (uint32_t i = 0; i < count; i++)
		CHECK(state_of(store, refs[i]) == PLASMID_SEALED);
	/* Only the first copy retained the object that it contained. */
	CHECK(store->client->super->evictable == 1 && store->client->super->oldest == inner.slot);
	CHECK(plasmid_watch(store, REF(copies[0])) == 1);
	WELL(plasmid_free(store, REF(refs[0])));
	WELL(plasmid_forget(store, receive(store, copies[0], 1000, 50, NULL, 0)));
	CHECK(plasmid_peek(store, REF(copies[0])) == 1000 && plasmid_exchange_of(store)->data[5] == 50);
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

static void with_a_disk(void) {
	spilling s;
	spilling_begin(&s, 1);
	plasmid_store *store = spilling_open(&s);
	WELL(plasmid_server(store, PLASMID_SERVER_JOIN));
	receive_copies(store);
	uint32_t number = 0;
	while (count_promised(store) < COPIES) {
		CHECK(stats_of(store).spilled_total == 0 && number < 200);
		put_number(store, number++, 10000, 0, NULL, 0);
	}
	for (uint32_t i = 0; i < 60; i++)
		put_number(store, number++, 10000, 0, NULL, 0);
	CHECK(stats_of(store).spilled_total > 0);
	/* A copy that was fetched again is again dropped first. */
	WELL(plasmid_forget(store, receive(store, copies[5], 1000, 5, NULL, 0)));
	uint64_t spilled = stats_of(store).spilled_total;
	CHECK(plasmid_spill(store, 500) == 1);
	CHECK(stats_of(store).spilled_total == spilled && state_of(store, copies[5]) == PLASMID_PROMISED);
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	spilling_end(&s);
}

int main(void) {
	without_a_disk();
	with_a_disk();
	return 0;
}
