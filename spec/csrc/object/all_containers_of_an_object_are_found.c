/* Every container of an object is found exactly once, even if it has more refs than one call reads. */
#include "support.h"

#define MANY 30000u

static plasmid_store *store;

static plasmid_ref put(const plasmid_ref *references, uint32_t count) {
	plasmid_item item = {
			.references = (uint64_t)(uintptr_t)references, .reference_count = count, .flags = PLASMID_ITEM_PIN};
	WELL(plasmid_put_many(store, &item, 1));
	WELL(item.status);
	WELL(plasmid_forget(store, item.token));
	return item.ref;
}

static uint32_t containers_of(plasmid_ref ref, plasmid_ref *found, uint32_t limit) {
	uint32_t cursor[2] = {0, 0}, count = 0;
	do {
		int32_t some =
				plasmid_containers_of(store, ref.id[0], ref.id[1], ref.id[2], ref.id[3], cursor, &found[count], limit - count);
		WELL(some);
		count += (uint32_t)some;
	} while (cursor[0] != 0 && count < limit);
	return count;
}

int main(void) {
	plasmid_options options = {.capacity = 16u << 20, .max_objects = 8000};
	const char *name = fresh_name();
	static plasmid_ref list[MANY], found[1000];
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	plasmid_ref inner = put(NULL, 0), other = put(NULL, 0), expected[3];
	for (uint32_t i = 0; i < MANY; i++)
		list[i] = other;
	expected[0] = put(&inner, 1);
	list[MANY - 1] = inner;
	expected[1] = put(list, MANY);
	for (uint32_t i = 0; i < 2000; i++)
		put(&other, 1);
	list[0] = inner; /* twice in one object */
	expected[2] = put(list, MANY);

	CHECK(containers_of(inner, found, 1000) == 3 && memcmp(found, expected, sizeof expected) == 0);
	CHECK(containers_of(inner, found, 2) == 2);
	CHECK(containers_of(expected[0], found, 1000) == 0);
	CHECK(containers_of(other, found, 1000) == 1000);
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
	return 0;
}
