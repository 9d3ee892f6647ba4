/* A follower is notified when its name is rebound, and when it is unbound by a replacement, free or eviction. Whether
 * an object still has its name can be checked without the lock. */
#include <poll.h>
#include <stdbool.h>
#include <unistd.h>

#include "support.h"

#define CAPACITY (1u << 20)
#define SAME 1
#define UNBOUND 2

static plasmid_store *open_store(const char *name) {
	plasmid_options options = {.capacity = CAPACITY};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	return store;
}

/* Puts an unreferenced object. */
static plasmid_ref put(plasmid_store *store, const char *name, uint64_t bytes) {
	static uint8_t zeros[CAPACITY];
	plasmid_span span = {.address = (uint64_t)(uintptr_t)zeros, .bytes = bytes};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span,
	                     .buffer_count = 1,
	                     .name = (uint64_t)(uintptr_t)name,
	                     .name_bytes = name == NULL ? 0 : (uint32_t)strlen(name),
	                     .flags = PLASMID_ITEM_REPLACE};
	WELL(plasmid_put_many(store, &item, 1));
	WELL(plasmid_forget(store, item.token));
	return item.ref;
}

static int32_t watch(plasmid_store *store, const plasmid_ref *known) {
	memcpy(plasmid_exchange_of(store)->name, "model", 5);
	return plasmid_watch_rebound(store, 5, known->id[0], known->id[1], known->id[2], known->id[3]);
}

static bool woken(plasmid_store *store) {
	struct pollfd socket = {.fd = plasmid_wake_fd(store), .events = POLLIN};
	char bytes[16];
	while (poll(&socket, 1, HANG_MS) == 1) {
		CHECK(read(socket.fd, bytes, sizeof bytes) > 0);
		if ((plasmid_events(store) & PLASMID_EVENT_WAKE) != 0)
			return true;
	}
	return false;
}

int main(void) {
	plasmid_store *writer = open_store("follow"), *store = open_store("follow");
	const plasmid_ref none = {0};
	CHECK(plasmid_wake_fd(store) >= 0);
	CHECK(watch(store, &none) == UNBOUND);
	plasmid_ref first = put(writer, "model", 100);
	CHECK(woken(store) && watch(store, &none) == 0);
	CHECK(memcmp(&plasmid_exchange_of(store)->ref, &first, sizeof first) == 0);
	CHECK(watch(store, &first) == SAME && plasmid_is_bound(store, REF(first)) == 1);

	/* Two versions in a row are one change. */
	put(writer, "model", 200);
	plasmid_ref second = put(writer, "model", 300);
	CHECK(plasmid_is_bound(store, REF(first)) == 0 && plasmid_is_bound(store, REF(second)) == 1);
	CHECK(woken(store) && watch(store, &first) == 0);
	CHECK(memcmp(&plasmid_exchange_of(store)->ref, &second, sizeof second) == 0);

	CHECK(watch(store, &second) == SAME);
	WELL(plasmid_free(writer, REF(second)));
	CHECK(plasmid_is_bound(store, REF(second)) == 0);
	CHECK(woken(store) && watch(store, &second) == UNBOUND);

	plasmid_ref third = put(writer, "model", 400);
	CHECK(woken(store) && watch(store, &third) == SAME);
	WELL(plasmid_lookup_done(store));
	/* Without reading it in between, which would count as a use. */
	for (int i = 0; i < 1000; i++)
		put(writer, NULL, 10000);
	CHECK(plasmid_is_bound(store, REF(third)) == 0);
	CHECK(woken(store) && watch(store, &third) == UNBOUND);

	/* An unnamed object, and refs to missing objects. */
	plasmid_ref nameless = put(writer, NULL, 100), wrong = {.slot = UINT32_MAX};
	CHECK(plasmid_is_bound(store, REF(nameless)) == 0 && plasmid_is_bound(store, REF(none)) == 0);
	CHECK(plasmid_is_bound(store, REF(wrong)) == 0);

	WELL(plasmid_close(store));
	CHECK(plasmid_is_bound(store, REF(third)) == PLASMID_E_CLOSED && watch(store, &third) == PLASMID_E_CLOSED);
	WELL(plasmid_close(writer));
	WELL(plasmid_destroy(DIRECTORY, "follow"));
	return 0;
}
