/* The view of a draft can be written to. So its bytes belong to no other object until the view's deallocator has run, whatever happened to the
 * draft. */
#include "support.h"

#include "segment/client/client.h"
#include "segment/lock/lock.h"
#include "recovery/rebuild.h"

#define BYTES (256u << 10)

static plasmid_store *open_store(const char *name) {
	plasmid_options options = {.capacity = 2u << 20};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	return store;
}

static plasmid_item draft(plasmid_store *store) {
	plasmid_span span = {.bytes = BYTES};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
	int32_t r = plasmid_create(store, &item);
	item.status = r < 0 ? r : 0;
	return item;
}

static void release(const plasmid_item *item) {
	plasmid_release(NULL, (void *)(uintptr_t)item->context);
}

/* Fills the store with drafts, and aborts them all. None of them may overlap `view`. Returns their number. */
static uint32_t fill(plasmid_store *store, uint64_t view) {
	plasmid_item items[16];
	uint32_t count = 0;
	while (count < 16 && (items[count] = draft(store)).status == 0) {
		CHECK(items[count].room + BYTES <= view || view + BYTES <= items[count].room);
		count++;
	}
	for (uint32_t i = 0; i < count; i++)
		release(&items[i]);
	WELL(plasmid_drain(store));
	return count;
}

static void rebuild(plasmid_store *store) {
	WELL(pm_lock(store->client));
	WELL(pm_rebuild(store->client));
	pm_unlock(store->client);
	WELL(plasmid_check(store));
}

/* An aborted draft's bytes are not freed until its view is released. */
static void aborted(void) {
	const char *name = fresh_name();
	plasmid_store *store = open_store(name);
	uint32_t all = fill(store, 0);
	plasmid_item item = draft(store);
	WELL(item.status);
	WELL(plasmid_abort(store, item.token));
	CHECK(fill(store, item.room) < all);
	rebuild(store);
	CHECK(fill(store, item.room) < all);
	memset((void *)(uintptr_t)item.room, 1, BYTES);
	release(&item);
	WELL(plasmid_drain(store));
	CHECK(fill(store, 0) == all);
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

static void closed(void) {
	const char *name = fresh_name();
	plasmid_store *store = open_store(name), *other = open_store(name);
	uint32_t all = fill(other, 0);
	plasmid_item item = draft(store);
	WELL(item.status);
	WELL(plasmid_close(store));
	CHECK(fill(other, item.room) < all);
	/* The mapping stays as long as the view. */
	WELL(plasmid_close(other));
	memset((void *)(uintptr_t)item.room, 1, BYTES);
	other = open_store(name);
	CHECK(fill(other, item.room) < all);
	release(&item);
	WELL(plasmid_drain(other));
	CHECK(fill(other, 0) == all);
	WELL(plasmid_check(other));
	WELL(plasmid_close(other));
	WELL(plasmid_destroy(DIRECTORY, name));
}

int main(void) {
	aborted();
	closed();
	return 0;
}
