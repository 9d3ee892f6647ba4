/* A conditional put replaces only the object that the caller has seen, and only while a shared word has not
 * increased. */
#include "support.h"

#define WORD 3u

static plasmid_store *store;
static uint32_t structure;
static uint64_t *words;

static void open_structure(void) {
	plasmid_structure made = {.bytes = 64};
	memcpy(plasmid_exchange_of(store)->name, "\xffKwords", 7);
	int32_t token = plasmid_structure_open(store, 7, &made);
	WELL(token);
	structure = (uint32_t)token;
	words = (uint64_t *)(uintptr_t)made.at;
}

static int32_t put(uint32_t bytes, plasmid_ref *ref) {
	static const char value[100000];
	plasmid_item item = {.inband = (uint64_t)(uintptr_t)value,
	                     .inband_bytes = bytes,
	                     .name = (uint64_t)(uintptr_t) "page",
	                     .name_bytes = 4,
	                     .flags = PLASMID_ITEM_REPLACE};
	int32_t r = plasmid_put_many(store, &item, 1);
	*ref = item.ref;
	return r;
}

static int32_t put_if(uint32_t bytes, uint64_t most, plasmid_ref owner, plasmid_ref *ref) {
	WELL(plasmid_put_if(store, structure, WORD, most, 0, REF(owner)));
	return put(bytes, ref);
}

/* Large objects are copied without the lock, so they take a different code path. */
static void check(uint32_t bytes) {
	plasmid_ref none = {0}, first, second, refused;
	words[WORD] = 7;
	CHECK(put_if(bytes, 6, none, &refused) == PLASMID_E_CONFLICT);
	WELL(put_if(bytes, 7, none, &first));
	CHECK(put_if(bytes, 7, none, &refused) == PLASMID_E_CONFLICT);
	CHECK(plasmid_is_bound(store, REF(first)) == 1);
	WELL(put_if(bytes, 7, first, &second));
	CHECK(put_if(bytes, 7, first, &refused) == PLASMID_E_CONFLICT);
	/* The condition applied to one put only. */
	WELL(put(bytes, &first));
	WELL(plasmid_free(store, REF(first)));
	WELL(plasmid_put_if(store, structure, WORD, 7, 1, REF(second)));
	CHECK(put(bytes, &refused) == PLASMID_E_CONFLICT);
	/* The name is free, so the object that the caller has seen does not matter. */
	WELL(put_if(bytes, 7, second, &first));
	WELL(plasmid_free(store, REF(first)));
}

int main(void) {
	const char *name = fresh_name();
	plasmid_options options = {.capacity = 4u << 20};
	plasmid_ref ref, none = {0};
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	open_structure();
	check(5);
	check(100000);
	WELL(plasmid_put_if(store, structure, 8, 7, 0, REF(none)));
	CHECK(put(5, &ref) == PLASMID_E_INVALID);
	WELL(plasmid_put_if(store, structure + 1000, 0, 7, 0, REF(none)));
	CHECK(put(5, &ref) == PLASMID_E_INVALID);
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
	return 0;
}
