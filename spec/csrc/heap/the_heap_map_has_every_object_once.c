/* The heap map contains each object's extent exactly once, at the right position, and separates retained from evictable
 * objects. */
#include "support.h"

#include "segment/client/client.h"

enum {
	OBJECTS = 3000, /* several calls */
	PARTS = 100
};

static plasmid_store *store;

/* Draws the whole map. */
static void map(plasmid_heap_part *parts, uint32_t count) {
	uint32_t cursor = 1;
	memset(parts, 0, count * sizeof *parts);
	do
		WELL(plasmid_heap_map(store, cursor, parts, count, &cursor));
	while (cursor != 0);
}

static plasmid_ref put(uint64_t bytes, uint32_t flags) {
	static uint8_t zeros[1u << 20];
	plasmid_span span = {.address = (uint64_t)(uintptr_t)zeros, .bytes = bytes};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1, .flags = flags};
	WELL(plasmid_put_many(store, &item, 1));
	WELL(item.status);
	WELL(plasmid_forget(store, item.token));
	return item.ref;
}

static void the_map_agrees_with_the_list(void) {
	static plasmid_object_row rows[OBJECTS];
	plasmid_heap_part parts[PARTS], whole;
	uint64_t expected[PARTS][2] = {0}, part = ((64u << 20) / PM_MIN_GRANULE + PARTS - 1) / PARTS * PM_MIN_GRANULE;
	uint64_t kept = 0, cache = 0;
	uint32_t next;
	int32_t count = list_objects(store, 1, rows, OBJECTS, &next);
	CHECK(count > OBJECTS / 2 && next == 0);
	for (int32_t i = 0; i < count; i++) {
		const pm_client *client = store->client;
		uint64_t at = (uint64_t)client->nodes[pm_entry_at(client, rows[i].ref.slot)->node].start * PM_MIN_GRANULE;
		for (uint64_t byte = at; byte < at + rows[i].extent; byte += PM_MIN_GRANULE)
			expected[byte / part][rows[i].pins == 0] += PM_MIN_GRANULE;
	}
	map(parts, PARTS);
	for (uint32_t i = 0; i < PARTS; i++) {
		CHECK(parts[i].kept == expected[i][0] && parts[i].cache == expected[i][1]);
		kept += parts[i].kept;
		cache += parts[i].cache;
	}
	CHECK(kept > 0 && cache > 0);
	map(&whole, 1);
	CHECK(whole.kept == kept && whole.cache == cache);
}

int main(void) {
	plasmid_options options = {.capacity = 64u << 20};
	const char *name = fresh_name();
	uint64_t random = 3;
	static plasmid_ref refs[OBJECTS];
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	for (uint32_t i = 0; i < OBJECTS; i++)
		refs[i] = put(1 + roll(&random) % (i % 100 == 0 ? 1000000 : 5000), i % 3 == 0 ? PLASMID_ITEM_PIN : 0);
	for (uint32_t i = 0; i < OBJECTS; i += 4)
		WELL(plasmid_free(store, REF(refs[i])));
	the_map_agrees_with_the_list();

	plasmid_heap_part part = {0};
	uint32_t next;
	CHECK(plasmid_heap_map(store, 1, &part, 0, &next) == PLASMID_E_INVALID);
	CHECK(plasmid_heap_map(store, 1, &part, (64u << 20) / PM_MIN_GRANULE + 1, &next) == PLASMID_E_INVALID);
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
	return 0;
}
