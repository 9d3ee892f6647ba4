/* One bit of a segment's metadata flips while the store is in use. Every call returns the right result, or an error with a code. No call
 * loops, crashes, or returns the bytes of another object. A few calls later, the store has rebuilt its derived data. */
#include "contain.h"
#include "lanes.h"
#include "spilling.h"

#include "segment/client/client.h"

#define OBJECTS 20u
#define BATCH 100u     /* flips per child process */
#define LANE_BATCH 60u /* further flips, while a lane is in use */
#define BATCH_LIMIT 60 /* seconds per batch */

static plasmid_store *store;
static plasmid_ref refs[OBJECTS];
static bool spills; /* the store spills, and also has preallocated entries and names of 300 bytes */

/* Returns whether the store refuses all calls, because the bit was in the file's identity or in this client's record. */
static bool refused(int32_t r) {
	return r == PLASMID_E_CLOSED || r == PLASMID_E_DESTROYED;
}

static bool allowed(int32_t r) {
	return r >= 0 || refused(r) || r == PLASMID_E_CORRUPT || r == PLASMID_E_LOST || r == PLASMID_E_FREED ||
	       r == PLASMID_E_NOT_FOUND || r == PLASMID_E_NOT_SEALED || r == PLASMID_E_NAME_TAKEN || r == PLASMID_E_LARGE ||
	       r == PLASMID_E_SPILLED || r == PLASMID_E_STORE_FULL || r == PLASMID_E_TABLE_FULL ||
	       r == PLASMID_E_NOT_PINNED || r == PLASMID_E_NO_MEMORY ||
	       (spills && (r == PLASMID_E_SPILL || r == PLASMID_E_SPILL_LIMIT));
}

#define ALLOW(call)            \
	do {                         \
		int32_t allowed_ = (call); \
		if (!allowed(allowed_))    \
			WELL(allowed_);          \
	} while (0)

static uint32_t words_of(uint32_t i) {
	return i % 3 == 0 ? 25 : i % 3 == 1 ? 750 : 10000;
}

/* Puts objects of three sizes, filled with their own numbers. Half of them are pinned, and one contains another. */
static void fill(void) {
	static uint32_t words[10000];
	char name[301];
	memset(name, 'n', sizeof name);
	for (uint32_t i = 0; i < OBJECTS; i++) {
		for (uint32_t k = 0; k < words_of(i); k++)
			words[k] = i;
		plasmid_span span = {.address = (uint64_t)(uintptr_t)words, .bytes = words_of(i) * 4ull};
		plasmid_item item = {.inband = (uint64_t)(uintptr_t)words,
		                     .inband_bytes = 4,
		                     .buffers = (uint64_t)(uintptr_t)&span,
		                     .buffer_count = 1,
		                     .references = (uint64_t)(uintptr_t)&refs[0],
		                     .reference_count = i == 5,
		                     .name = (uint64_t)(uintptr_t)name,
		                     .name_bytes = (uint32_t)snprintf(name, sizeof name, "o/%u", i),
		                     .flags = i % 2 == 0 ? PLASMID_ITEM_PIN : 0};
		if (spills && i % 2 == 1) {
			name[item.name_bytes] = '/';
			item.name_bytes = 300;
		}
		WELL(plasmid_put_many(store, &item, 1));
		refs[i] = item.ref;
		WELL(plasmid_forget(store, item.token));
	}
	WELL(plasmid_free(store, REF(refs[3])));
	for (uint32_t i = 0; spills && i < 50; i++) {
		int32_t token = plasmid_put_small(store, 100);
		WELL(token);
		WELL(plasmid_forget(store, (uint32_t)token));
	}
	if (spills)
		WELL(plasmid_spill(store, 200u << 10));
	WELL(plasmid_check(store));
}

/* Replaces, frees and drops small objects in the lane, and leaves it unsettled. */
static void work_in_lane(uint64_t *random) {
	for (uint32_t i = 0; i < 150; i++) {
		char *name = (char *)plasmid_exchange_of(store)->name;
		uint32_t key = roll(random) % 12;
		plasmid_item item = {.inband = (uint64_t)(uintptr_t)&key,
		                     .inband_bytes = sizeof key,
		                     .name = (uint64_t)(uintptr_t)name,
		                     .name_bytes = (uint32_t)sprintf(name, "lane/%u", key),
		                     .flags = PLASMID_ITEM_REPLACE};
		use_lane(store);
		int32_t r = plasmid_put_many(store, &item, 1);
		ALLOW(r);
		if (r != 0)
			continue;
		ALLOW(r = plasmid_peek(store, REF(item.ref)));
		CHECK(r < 0 || (r == sizeof key && memcmp(plasmid_exchange_of(store)->data, &key, sizeof key) == 0));
		if (i % 5 == 0)
			ALLOW(plasmid_free(store, REF(item.ref)));
		if (i % 2 == 0)
			ALLOW(plasmid_forget(store, item.token));
		else
			collect(store, item.token);
	}
}

/* Picks a byte in the lane, in its tombstones, in the marks of either, or in one of its `count` deferred entries. */
static uint8_t *byte_of_lane(pm_lane *lane, uint32_t choice, uint32_t count, uint64_t *random) {
	const pm_client *client = store->client;
	pm_tombstone_bucket *buckets = client->lane_tombstones[pm_lane_index(client)].buckets;
	if (choice == 0)
		return (uint8_t *)&client->super->lanes;
	if (choice == 1)
		return &client->super->lane_tombstones[roll(random) % PM_LANES];
	if (choice == 2)
		return (uint8_t *)&buckets[roll(random) % PM_TOMBSTONE_BUCKETS] + roll(random) % 16;
	if (choice < 6)
		return (uint8_t *)lane + roll(random) % (offsetof(pm_lane, deferred) + 4 * count);
	return (uint8_t *)pm_entry_at(client, lane->deferred[roll(random) % count]) + roll(random) % sizeof(pm_entry);
}

static void turn_in_lane(uint64_t *random) {
	pm_lane *lane = &store->client->lanes[pm_lane_index(store->client)];
	uint32_t choice = roll(random) % 10, count = lane->deferred_count;
	if (count == 0) /* the notifier thread has just settled the lane */
		return;
	uint8_t *at = byte_of_lane(lane, choice, count, random);
	*at ^= (uint8_t)(1u << (roll(random) % 8));
}

static void turn(uint64_t *random) {
	uint8_t *base = store->client->base;
	uint64_t end = store->client->plan.heap_at, at;
	/* Flip a bit in a nonzero word, because most of the table space is still unused. */
	do
		at = roll(random) % end;
	while (base[at] == 0 && roll(random) % 64 != 0);
	base[at] ^= (uint8_t)(1u << (roll(random) % 8));
}

/* Checks that a copied or leased object has its own bytes. */
static void look(uint32_t i) {
	const plasmid_exchange *exchange = plasmid_exchange_of(store);
	int32_t r = plasmid_peek(store, REF(refs[i]));
	if (r == PLASMID_E_SPILLED) {
		ALLOW(plasmid_restore(store, REF(refs[i]), 5000));
		r = plasmid_peek(store, REF(refs[i]));
	}
	ALLOW(r);
	if (r >= 0)
		CHECK(memcmp(exchange->data, &i, sizeof i) == 0);
	if (r != PLASMID_E_LARGE)
		return;
	r = plasmid_lease(store, REF(refs[i]));
	ALLOW(r);
	if (r < 0)
		return;
	CHECK(exchange->buffers == 1 && memcmp(exchange->data, &i, sizeof i) == 0);
	const plasmid_buffer_row *row = (const plasmid_buffer_row *)(uintptr_t)exchange->rows;
	const uint32_t *view = (const uint32_t *)(uintptr_t)row->address;
	CHECK(row->bytes == words_of(i) * 4ull && view[0] == i && view[words_of(i) - 1] == i);
	plasmid_release(NULL, (void *)(uintptr_t)row->context);
}

/* Bits flip only in the tables, so every payload is intact. */
static void check_payloads(void) {
	plasmid_payload_check check = {.bytes = 0};
	plasmid_object_row row;
	int32_t r;
	do
		r = plasmid_check_payloads(store, 1, &check, &row, 1);
	while (r == 0 && check.cursor != 0);
	CHECK(r <= 0);
	ALLOW(r == PLASMID_E_INVALID ? 0 : r); /* the store has no checksums */
}

static void use(uint64_t *random) {
	static const uint32_t word[5000];
	plasmid_object_row rows[8];
	plasmid_holder_row holders[8];
	plasmid_heap_part parts[8] = {0};
	uint32_t next;
	for (uint32_t i = 0; i < OBJECTS; i++)
		look(i);
	for (uint32_t i = 0; i < 30; i++) {
		int32_t token = plasmid_put_small(store, 1 + roll(random) % 200);
		ALLOW(token);
		plasmid_item item = {.inband = (uint64_t)(uintptr_t)word, .inband_bytes = roll(random) % sizeof word};
		int32_t r = plasmid_put_many(store, &item, 1);
		ALLOW(r);
		if (r == 0 && i % 2 == 0)
			ALLOW(plasmid_forget(store, item.token));
		if (token > 0 && i % 3 == 0)
			ALLOW(plasmid_forget(store, (uint32_t)token));
	}
	for (uint32_t i = 0; i < OBJECTS; i++) {
		plasmid_disk_place place;
		plasmid_ref contained[8];
		ALLOW(plasmid_disk_place_of(store, REF(refs[i]), &place, contained, 8));
		ALLOW(plasmid_touch(store, REF(refs[i])));
		ALLOW(i % 2 == 0 ? plasmid_unpin(store, REF(refs[i])) : plasmid_free(store, REF(refs[i])));
	}
	ALLOW(list_objects(store, 1, rows, 8, &next));
	plasmid_object_row named[PLASMID_SCAN_ROWS];
	ALLOW(plasmid_scan(store, PLASMID_SCAN_BY_NAME, NULL, 0, &(uint32_t){0}, named, PLASMID_SCAN_ROWS));
	ALLOW(plasmid_holders(store, holders, 8));
	ALLOW(plasmid_heap_map(store, 1, parts, 8, &next));
	uint32_t cursor[2] = {0, 0};
	plasmid_ref containers[8];
	for (uint32_t i = 0; i < OBJECTS; i++) {
		ALLOW(plasmid_containers_of(store, refs[i].id[0], refs[i].id[1], refs[i].id[2], refs[i].id[3], cursor, containers,
		                            8));
		int32_t r = plasmid_evict(store, REF(refs[i]));
		ALLOW(r == PLASMID_E_INVALID ? 0 : r); /* it must stay in memory */
	}
	check_payloads();
	ALLOW(trim_store(store));
	int32_t r = 0;
	for (int i = 0; i < 4; i++)
		r = plasmid_check(store);
	if (!refused(r))
		WELL(r);
}

/* If the store was rejected, its spill directory may remain. */
static void remove_folder(const char *folder) {
	char command[256];
	snprintf(command, sizeof command, "rm -r '%s'", folder);
	CHECK(system(command) == 0);
}

static void batch(uint64_t seed) {
	alarm(BATCH_LIMIT);
	uint64_t random = seed * 0x9e3779b97f4a7c15ull + 1;
	for (uint32_t i = 0; i < BATCH + LANE_BATCH; i++) {
		spilling s;
		const bool in_lane = i >= BATCH;
		spills = i % 3 == 0 && !in_lane;
		spilling_begin(&s, spills);
		s.options.capacity = spills ? 2u << 20 : 1u << 20;
		s.options.max_objects = spills || in_lane ? 8192 : 96;
		s.options.max_clients = 5;
		s.options.lock_timeout_ms = 2000;
		s.options.flags = i % 2 == 0 ? PLASMID_OPEN_CHECKSUM : 0;
		store = spilling_open(&s);
		fill();
		if (in_lane)
			work_in_lane(&random);
		(in_lane && i % 4 != 0 ? turn_in_lane : turn)(&random);
		if (in_lane)
			work_in_lane(&random);
		use(&random);
		plasmid_close(store);
		plasmid_destroy(DIRECTORY, s.name);
		if (spills)
			remove_folder(s.folders[0]);
	}
	_exit(0);
}

/* The argument is the number of batches. */
int main(int count, char **arguments) {
#if defined(PLASMID_DEBUG_CHECK) || defined(__SANITIZE_THREAD__)
	puts("skipped: this core ends the process at the first fault that its checker finds, or is watched for races that "
	     "turned bits make");
	return 0;
#endif
	uint32_t batches = count > 1 ? (uint32_t)atoi(arguments[1]) : getenv("PLASMID_TEST_QUICK") != NULL ? 3 : 15;
	for (uint32_t seed = 1; seed <= batches; seed++) {
		int status;
		pid_t pid = fork();
		CHECK(pid >= 0);
		if (pid == 0)
			batch(seed);
		CHECK(waitpid(pid, &status, 0) == pid);
		if (status != 0)
			fprintf(stderr, "batch %u: status %x\n", seed, (unsigned)status);
		CHECK(status == 0);
	}
	printf("%u bits turned in use\n", batches * (BATCH + LANE_BATCH));
	return 0;
}
