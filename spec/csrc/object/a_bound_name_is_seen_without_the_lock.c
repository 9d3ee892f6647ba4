/* An object counts as bound exactly while its name resolves to it. Two names with the same hash can both be read
 * without the lock. */
#include "support.h"

#include "platform/time/clock.h"
#include "object/table/name_index.h"
#include "segment/lock/lock.h"

#define TRIED (1u << 19) /* names; about 32 pairs of them collide */
#define LABEL_BYTES 8u

static plasmid_ref put(plasmid_store *store, const char *name, uint32_t flags) {
	plasmid_item item = {.inband = (uint64_t)(uintptr_t) "value",
	                     .inband_bytes = 5,
	                     .name = (uint64_t)(uintptr_t)name,
	                     .name_bytes = name == NULL ? 0 : (uint32_t)strlen(name),
	                     .flags = flags};
	WELL(plasmid_put_many(store, &item, 1));
	return item.ref;
}

static int compare(const void *a, const void *b) {
	return (*(const uint64_t *)a > *(const uint64_t *)b) - (*(const uint64_t *)a < *(const uint64_t *)b);
}

static void write_label(char *label, uint32_t number) {
	snprintf(label, LABEL_BYTES + 1, "%08x", number);
}

/* Finds two names with the same hash in this store. */
static void find_twins(const pm_client *client, char twins[2][LABEL_BYTES + 1]) {
	static uint64_t hashed[TRIED];
	for (uint32_t i = 0; i < TRIED; i++) {
		write_label(twins[0], i * 2654435761u);
		hashed[i] = (uint64_t)pm_name_hash(client, (const uint8_t *)twins[0], LABEL_BYTES) << 32 | i * 2654435761u;
	}
	qsort(hashed, TRIED, sizeof *hashed, compare);
	uint32_t at = 1;
	while (at < TRIED && hashed[at] >> 32 != hashed[at - 1] >> 32)
		at++;
	CHECK(at < TRIED);
	write_label(twins[0], (uint32_t)hashed[at - 1]);
	write_label(twins[1], (uint32_t)hashed[at]);
}

static void twins_are_read_without_the_lock(plasmid_store *store) {
	char twins[2][LABEL_BYTES + 1];
	find_twins(store->client, twins);
	const plasmid_ref refs[2] = {put(store, twins[0], 0), put(store, twins[1], 0)};
	plasmid_exchange *exchange = plasmid_exchange_of(store);
	WELL(pm_lock(store->client));
	for (int i = 0; i < 2; i++) {
		memcpy(exchange->name, twins[i], LABEL_BYTES);
		CHECK(plasmid_peek_name(store, LABEL_BYTES) == 5 && exchange->ref.slot == refs[i].slot);
	}
	pm_unlock(store->client);
}

int main(void) {
	const char *name = fresh_name();
	plasmid_options options = {.capacity = 1u << 20};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	plasmid_ref first = put(store, "page", 0), nameless = put(store, NULL, 0);
	CHECK(plasmid_is_bound(store, REF(first)) == 1);
	CHECK(plasmid_is_bound(store, REF(nameless)) == 0);
	plasmid_ref second = put(store, "page", PLASMID_ITEM_REPLACE);
	CHECK(plasmid_is_bound(store, REF(first)) == 0); /* the handle keeps the object, but not its name */
	CHECK(plasmid_is_bound(store, REF(second)) == 1);
	WELL(plasmid_free(store, REF(second)));
	CHECK(plasmid_is_bound(store, REF(second)) == 0);
	CHECK(plasmid_is_bound(store, 1, 1, 1, 1, 1) == 0);
	twins_are_read_without_the_lock(store);
	const double before = (double)pm_monotonic_ns() / 1e6, now = plasmid_clock_ms();
	CHECK(before <= now && now <= (double)pm_monotonic_ns() / 1e6);
	WELL(plasmid_close(store));
	CHECK(plasmid_is_bound(store, REF(second)) == PLASMID_E_CLOSED);
	WELL(plasmid_destroy(DIRECTORY, name));
	return 0;
}
