/* plasmid_evict removes an unreferenced object and spills a retained one, regardless of when they were last used. */
#include "spilling.h"

static plasmid_ref put(plasmid_store *store, uint8_t fill, uint64_t bytes, uint32_t flags) {
	uint8_t *data = malloc(bytes);
	memset(data, fill, bytes);
	plasmid_span span = {.address = (uint64_t)(uintptr_t)data, .bytes = bytes};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1, .flags = flags};
	WELL(plasmid_put_many(store, &item, 1));
	WELL(item.status);
	WELL(plasmid_forget(store, item.token));
	free(data);
	return item.ref;
}

static void cache_leaves_the_store(plasmid_store *store) {
	plasmid_ref older = put(store, 1, 50000, 0), newer = put(store, 2, 50000, 0);
	uint64_t evicted = stats_of(store).evicted_total;
	WELL(plasmid_evict(store, REF(newer)));
	CHECK(plasmid_peek(store, REF(newer)) == PLASMID_E_LOST && plasmid_peek(store, REF(older)) == PLASMID_E_LARGE);
	CHECK(stats_of(store).evicted_total == evicted + 1);
	CHECK(plasmid_evict(store, REF(newer)) == PLASMID_E_LOST);
	WELL(plasmid_free(store, REF(older)));
	CHECK(plasmid_evict(store, REF(older)) == PLASMID_E_FREED);
}

static void a_kept_object_goes_to_disk_alone(plasmid_store *store) {
	plasmid_ref first = put(store, 3, 50000, PLASMID_ITEM_PIN), second = put(store, 4, 50000, PLASMID_ITEM_PIN);
	uint64_t used = stats_of(store).used;
	WELL(plasmid_evict(store, REF(second)));
	CHECK(plasmid_peek(store, REF(first)) == PLASMID_E_LARGE && plasmid_peek(store, REF(second)) == PLASMID_E_SPILLED);
	CHECK(stats_of(store).used + 50000 <= used);
	WELL(plasmid_evict(store, REF(second))); /* already on disk */

	WELL(plasmid_restore(store, REF(second), 1000));
	WELL(plasmid_lease(store, REF(second)));
	const plasmid_buffer_row *view = (const plasmid_buffer_row *)(uintptr_t)plasmid_exchange_of(store)->rows;
	CHECK(plasmid_evict(store, REF(second)) == PLASMID_E_INVALID);
	CHECK(plasmid_peek(store, REF(second)) == PLASMID_E_LARGE);
	plasmid_release(NULL, (void *)(uintptr_t)view->context);
	WELL(plasmid_drain(store));
	WELL(plasmid_evict(store, REF(second))); /* its copy on disk is used again */
	CHECK(plasmid_peek(store, REF(second)) == PLASMID_E_SPILLED);
}

int main(void) {
	spilling s;
	spilling_begin(&s, 1);
	plasmid_store *store = spilling_open(&s);
	cache_leaves_the_store(store);
	a_kept_object_goes_to_disk_alone(store);
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	spilling_end(&s);

	plasmid_options options = {.capacity = 1u << 20};
	const char *name = fresh_name();
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	plasmid_ref kept = put(store, 5, 50000, PLASMID_ITEM_PIN), cache = put(store, 6, 50000, 0);
	CHECK(plasmid_evict(store, REF(kept)) == PLASMID_E_INVALID);
	WELL(plasmid_evict(store, REF(cache)));
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
	return 0;
}
