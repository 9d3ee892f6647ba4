/* When space is needed, both policies evict expired objects first. Retained objects stay. */
#include "support.h"

#include "segment/client/client.h"

#define CAPACITY (1u << 20)
#define BYTES 4000u
#define OBJECTS 200u

static plasmid_ref put(plasmid_store *store, bool kept) {
	int32_t token = put_evictable(store, BYTES);
	WELL(token);
	plasmid_ref ref = plasmid_exchange_of(store)->ref;
	if (!kept)
		WELL(plasmid_forget(store, (uint32_t)token));
	return ref;
}

static void they_go_first(uint32_t flags, bool rebuilt) {
	const char *name = fresh_name();
	plasmid_options options = {.capacity = CAPACITY, .flags = flags};
	plasmid_store *store;
	static plasmid_ref refs[OBJECTS];
	uint32_t lost = 0;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	for (uint32_t i = 0; i < OBJECTS; i++)
		refs[i] = put(store, i == 3);
	/* The newest half expires, at once or soon; the others later, or never. */
	for (uint32_t i = 0; i < OBJECTS; i++)
		if (i >= OBJECTS / 2 || i == 3)
			WELL(plasmid_expire(store, REF(refs[i]), i % 2 * 20));
		else if (i % 2 == 0)
			WELL(plasmid_expire(store, REF(refs[i]), 3600000));
	wait_ms(60);
	if (rebuilt)
		pm_store(&store->client->super->damaged, 1);
	/* As many new objects as there are expired ones. */
	for (uint32_t i = 0; i < OBJECTS / 2 - 10; i++)
		put(store, false);
	for (uint32_t i = 0; i < OBJECTS; i++) {
		int32_t r = plasmid_state(store, REF(refs[i]));
		CHECK(r == 0 || (r == PLASMID_E_LOST && i >= OBJECTS / 2));
		lost += r != 0;
	}
	CHECK(lost > 10);
	WELL(plasmid_check(store));
	CHECK(plasmid_expire(store, 1, 1, 1, 1, 1, 0) == PLASMID_E_LOST);
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

int main(void) {
	they_go_first(0, false);
	they_go_first(PLASMID_OPEN_LRU, false);
	they_go_first(0, true);
	return 0;
}
