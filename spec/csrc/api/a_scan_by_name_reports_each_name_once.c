/* A scan by name reports each name that stays bound exactly once, while objects are replaced, the index grows, and
 * rebuilds shrink it. */
#include "support.h"

#include "object/table/name_index.h"
#include "recovery/rebuild.h"
#include "segment/lock/lock.h"

enum {
	STABLE = 300,
	OTHERS = 1500
};

static plasmid_store *store;
static plasmid_object_row rows[PLASMID_SCAN_ROWS];

static plasmid_ref put(char kind, uint32_t number) {
	char name[16];
	plasmid_item item = {.name = (uint64_t)(uintptr_t)name, .flags = PLASMID_ITEM_REPLACE};
	item.name_bytes = (uint32_t)snprintf(name, sizeof name, "%c/%u", kind, number);
	WELL(plasmid_put_many(store, &item, 1));
	WELL(item.status);
	WELL(plasmid_forget(store, item.token));
	return item.ref;
}

static void rebuild(void) {
	WELL(pm_lock(store->client));
	WELL(pm_rebuild(store->client));
	pm_unlock(store->client);
}

static void stable_names_are_reported_once(uint64_t random) {
	static plasmid_ref others[OTHERS];
	uint32_t seen[STABLE] = {0}, cursor = 0, other_count = 0;
	do {
		int32_t count =
				plasmid_scan(store, PLASMID_SCAN_BY_NAME, (const uint8_t *)"\2s/", 3, &cursor, rows, PLASMID_SCAN_ROWS);
		WELL(count);
		for (int32_t i = 0; i < count; i++) {
			rows[i].name[rows[i].name_bytes] = 0;
			CHECK(rows[i].name[0] == 's');
			seen[atoi((const char *)rows[i].name + 2)]++;
		}
		const int32_t stamp = plasmid_scan_stamp(store);
		CHECK(plasmid_scan_stamp(store) == stamp);
		for (int i = 0; i < 10; i++)
			put('s', roll(&random) % STABLE);
		CHECK(plasmid_scan_stamp(store) != stamp);
		for (uint32_t more = roll(&random) % 500; more > 0 && other_count < OTHERS; more--, other_count++)
			others[other_count] = put('o', other_count);
		if (cursor == 0 || roll(&random) % 4 == 0) {
			for (; other_count > 0; other_count--)
				WELL(plasmid_free(store, REF(others[other_count - 1])));
			rebuild();
		}
	} while (cursor != 0);
	for (uint32_t i = 0; i < STABLE; i++)
		CHECK(seen[i] == 1);
}

static int32_t count_of(uint32_t flags, const char *patterns) {
	uint32_t cursor = 0;
	int32_t total = 0;
	do {
		int32_t count = plasmid_scan(store, flags, (const uint8_t *)patterns, (uint32_t)strlen(patterns), &cursor, rows,
		                             PLASMID_SCAN_ROWS);
		if (count < 0)
			return count;
		total += count;
	} while (cursor != 0);
	return total;
}

/* Fills the first and the last bucket of the scan with more names than a page has rows. */
static void long_chains_are_reported_whole(void) {
	const int32_t added = 6 * PLASMID_SCAN_ROWS;
	for (int32_t number = 0, count = 0; count < added; number++) {
		char name[16];
		const uint32_t bytes = (uint32_t)snprintf(name, sizeof name, "c/%d", number);
		const uint32_t bucket = pm_name_hash(store->client, (const uint8_t *)name, bytes) % 512;
		if (bucket == 0 || bucket == 511) {
			put('c', (uint32_t)number);
			count++;
		}
	}
	CHECK(count_of(PLASMID_SCAN_BY_NAME, "\2c/") == added && count_of(PLASMID_SCAN_BY_NAME, "") == STABLE + added);
	stable_names_are_reported_once(4);
}

int main(void) {
	plasmid_options options = {.capacity = 16u << 20};
	const char *name = fresh_name();
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	CHECK(count_of(PLASMID_SCAN_BY_NAME, "") == 0);
	for (uint32_t i = 0; i < STABLE; i++)
		put('s', i);
	stable_names_are_reported_once(3);

	for (uint32_t order = 0; order <= PLASMID_SCAN_BY_NAME; order++) {
		CHECK(count_of(order, "") == STABLE);
		CHECK(count_of(order, "\4s/29\4s/30") == 12);
		CHECK(count_of(order, "\3/29") == 0);
		CHECK(count_of(order | PLASMID_SCAN_ANYWHERE, "\3/29") == 11);
		CHECK(count_of(order, "\3s/") == PLASMID_E_INVALID);
	}
	CHECK(plasmid_scan(store, PLASMID_SCAN_BY_NAME, NULL, 0, &(uint32_t){0}, rows, 1) == PLASMID_E_INVALID);
	long_chains_are_reported_whole();
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
	return 0;
}
