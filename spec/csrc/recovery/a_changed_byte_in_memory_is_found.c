/* In a store with checksums, every sealed object has one, however it was created. Checks and spills detect a corrupted
 * payload byte and quarantine the object, unless it has a copy on disk or on another node. Shared structures may
 * change. */
#include <fcntl.h>

#include "lanes.h"
#include "object/table/payload_sum.h"
#include "spilling.h"
#include "worker.h"

#define ROWS 8

static spilling s;

/* Flips one bit of the store's file. */
static void flip(uint64_t at, uint32_t bit) {
	char path[256];
	uint8_t byte;
	snprintf(path, sizeof path, "%s/%s.plasmid", DIRECTORY, s.name);
	int file = open(path, O_RDWR | O_CLOEXEC);
	CHECK(file >= 0 && pread(file, &byte, 1, (off_t)at) == 1);
	byte ^= (uint8_t)(1u << bit);
	CHECK(pwrite(file, &byte, 1, (off_t)at) == 1 && close(file) == 0);
}

static void damage(plasmid_store *store, plasmid_ref ref, uint64_t offset) {
	const pm_client *client = store->client;
	const pm_entry *entry = pm_entry_at(client, ref.slot);
	CHECK(offset < entry->bytes && pm_word_state(entry->word) == PLASMID_SEALED);
	flip(client->plan.heap_at + (uint64_t)entry->start * PM_MIN_GRANULE + offset, (uint32_t)offset % 8);
}

/* Checks all payloads. Returns the number of damaged objects; the last one is in *row. */
static uint32_t check_all(plasmid_store *store, bool repairs, plasmid_payload_check *check, plasmid_object_row *row) {
	plasmid_object_row rows[ROWS];
	uint32_t damaged = 0;
	*check = (plasmid_payload_check){.bytes = 0};
	do {
		int32_t r = plasmid_check_payloads(store, repairs, check, rows, ROWS);
		WELL(r);
		if (r > 0)
			*row = rows[r - 1];
		damaged += (uint32_t)r;
	} while (check->cursor != 0);
	return damaged;
}

static void expect_clean(plasmid_store *store, uint32_t verified, uint32_t unchecked) {
	plasmid_payload_check check;
	plasmid_object_row row;
	CHECK(check_all(store, false, &check, &row) == 0);
	CHECK(check.verified == verified && check.unchecked == unchecked);
	WELL(plasmid_check(store));
}

static plasmid_ref put_small_ref(plasmid_store *store, uint32_t bytes) {
	memset(plasmid_exchange_of(store)->data, (int)bytes, bytes);
	WELL(plasmid_put_small(store, bytes));
	return plasmid_exchange_of(store)->ref;
}

static plasmid_ref draft_ref(plasmid_store *store, uint64_t bytes) {
	plasmid_span span = {.bytes = bytes};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
	int32_t draft = plasmid_create(store, &item);
	WELL(draft);
	memset((void *)(uintptr_t)item.room, 7, bytes);
	WELL(plasmid_seal(store, (uint32_t)draft));
	plasmid_release(NULL, (void *)(uintptr_t)item.context);
	return item.ref;
}

static uint32_t open_structure(plasmid_store *store, plasmid_structure *structure) {
	*structure = (plasmid_structure){.bytes = 4096};
	memcpy(plasmid_exchange_of(store)->name, "\xffXsums", 6);
	int32_t token = plasmid_structure_open(store, 6, structure);
	WELL(token);
	return (uint32_t)token;
}

/* Creates objects by every method. Each gets a checksum that detects a corrupted byte. */
static void every_object_has_a_checksum(plasmid_store *store) {
	plasmid_ref refs[16];
	uint32_t count = 0, token;
	refs[count++] = put_small_ref(store, 100);
	for (uint32_t i = 0; i < PM_PREALLOCATION_SLOTS + 5; i++) /* the last ones are put without the lock */
		refs[count] = put_small_ref(store, 90);
	count++;
	refs[count++] = put_number(store, 1, 10, 1, NULL, 0);
	refs[count++] = put_number(store, 2, 40000, 1, refs, 1);
	refs[count++] = draft_ref(store, 200);
	refs[count++] = draft_ref(store, 70001);
	WELL(plasmid_server(store, PLASMID_SERVER_JOIN));
	for (uint32_t i = 1; i <= 2; i++) {
		refs[count] = promise(store, i, 0, &token);
		receive(store, refs[count], i * 2500, 9, NULL, 0);
		count++;
	}
	refs[count] = promise(store, 3, 0, &token);
	memset(plasmid_exchange_of(store)->data, 5, 33);
	WELL(plasmid_fulfil(store, REF(refs[count]), 33));
	count++;
	/* An object that reuses the slot of an evicted or transient object gets its own checksum. */
	for (uint32_t i = 0; i < 10000; i++)
		WELL(plasmid_forget(store, (uint32_t)(i % 2 ? put_evictable : plasmid_put_small)(store, 300)));
	for (uint32_t i = 0; i < count; i++) {
		plasmid_payload_check check;
		plasmid_object_row row;
		uint64_t bytes = pm_entry_at(store->client, refs[i].slot)->bytes, offset = bytes * 5 / 7;
		damage(store, refs[i], offset);
		CHECK(check_all(store, false, &check, &row) == 1);
		CHECK(memcmp(&row.ref, &refs[i], sizeof row.ref) == 0 && row.state == PLASMID_SEALED);
		damage(store, refs[i], offset); /* flips the byte back */
		CHECK(check_all(store, false, &check, &row) == 0 && check.unchecked == 0);
	}
}

static void a_check_quarantines(plasmid_store *store) {
	plasmid_payload_check check;
	plasmid_object_row row;
	plasmid_event_row event;
	uint32_t token;
	WELL(plasmid_server(store, PLASMID_SERVER_JOIN));
	plasmid_ref ref = put_number(store, 50, 3000, 1, NULL, 0), copy = promise(store, 40, ELSEWHERE, &token);
	receive(store, copy, 3000, 1, NULL, 0);
	int32_t subscription = plasmid_subscribe(store, 1u << PLASMID_KIND_LOST, 0);
	WELL(subscription);
	damage(store, ref, 4000);
	CHECK(check_all(store, true, &check, &row) == 1 && row.state != PLASMID_SEALED && row.name_bytes == 4);
	CHECK(plasmid_state(store, REF(ref)) == PLASMID_E_LOST && stats_of(store).quarantined_total == 1);
	CHECK(plasmid_next_events(store, (uint32_t)subscription, &event, 1) == 1 && event.kind == PLASMID_KIND_LOST);
	WELL(plasmid_unsubscribe(store, (uint32_t)subscription));
	damage(store, copy, 0);
	CHECK(check_all(store, true, &check, &row) == 1 && row.state == PLASMID_PROMISED);
	CHECK(check_all(store, true, &check, &row) == 0 && stats_of(store).quarantined_total == 1);
}

static void a_flipped_bit_in_the_table_does_no_harm(plasmid_store *store) {
	plasmid_ref ref = put_number(store, 60, 100, 0, NULL, 0);
	plasmid_payload_check check;
	plasmid_object_row row;
	for (uint32_t bit = 0; bit < 64; bit++) {
		uint64_t at = store->client->plan.sums_at + ref.slot * sizeof(uint64_t) + bit / 8;
		flip(at, bit % 8);
		CHECK(check_all(store, true, &check, &row) == 0);
		flip(at, bit % 8);
	}
}

static void a_spill_verifies(plasmid_store *store) {
	plasmid_payload_check check;
	plasmid_object_row row;
	plasmid_ref good = put_number(store, 70, 3000, 0, NULL, 0), bad = put_number(store, 71, 3000, 0, NULL, 0);
	plasmid_ref worse = put_number(store, 72, 3000, 1, NULL, 0), restored = put_number(store, 73, 3000, 0, NULL, 0);
	uint64_t before = stats_of(store).quarantined_total;
	damage(store, bad, 100);
	CHECK(plasmid_evict(store, REF(bad)) == PLASMID_E_LOST);
	damage(store, worse, 5000);
	WELL(plasmid_spill(store, CAPACITY));
	CHECK(plasmid_state(store, REF(worse)) == PLASMID_E_LOST && stats_of(store).quarantined_total == before + 2);
	check_number(store, good, 70, 3000);
	/* Its spill file is still intact. */
	check_number(store, restored, 73, 3000);
	damage(store, restored, 9000);
	CHECK(check_all(store, true, &check, &row) == 1 && row.state == PLASMID_SPILLED);
	check_number(store, restored, 73, 3000);
	CHECK(stats_of(store).quarantined_total == before + 2);
}

static void a_structure_may_change(plasmid_store *store) {
	plasmid_payload_check check;
	plasmid_object_row row;
	plasmid_structure structure;
	for (uint8_t turn = 1; turn <= 3; turn++) {
		uint32_t token = open_structure(store, &structure);
		memset((void *)(uintptr_t)structure.at, turn, structure.bytes);
		CHECK(check_all(store, true, &check, &row) == 0 && check.unchecked == 1);
		plasmid_release(NULL, (void *)(uintptr_t)structure.context);
		WELL(plasmid_drain(store));
		(void)token;
		WELL(plasmid_pin(store, REF(structure.ref)));
		WELL(plasmid_evict(store, REF(structure.ref)));
		WELL(plasmid_restore(store, REF(structure.ref), 10000)); /* this gives it a checksum */
	}
	WELL(plasmid_free(store, REF(structure.ref)));
}

/* A process that opened the store without checksums also computes them once another process has enabled them. */
static void the_store_has_them_for_all(void) {
	plasmid_payload_check check = {.bytes = 0};
	plasmid_object_row row;
	plasmid_store *store;
	int ready[2], go[2];
	char byte = 0;
	CHECK(pipe(ready) == 0 && pipe(go) == 0);
	snprintf(s.name, sizeof s.name, "%s", fresh_name());
	pid_t pid = fork();
	CHECK(pid >= 0);
	if (pid == 0) {
		store = spilling_open(&s);
		for (uint32_t i = 0; i < PM_PREALLOCATION_SLOTS + 5; i++) /* entries are reserved from here on */
			put_small_ref(store, 90);
		CHECK(plasmid_check_payloads(store, 0, &check, &row, 1) == PLASMID_E_INVALID && stats_of(store).checksums == 0);
		CHECK(write(ready[1], &byte, 1) == 1 && read(go[0], &byte, 1) == 1);
		for (uint32_t i = 0; i < 3 * PM_PREALLOCATION_SLOTS; i++)
			put_small_ref(store, 90);
		draft_ref(store, 40000);
		expect_clean(store, 3 * PM_PREALLOCATION_SLOTS + 1, PM_PREALLOCATION_SLOTS + 5);
		WELL(plasmid_close(store));
		_exit(0);
	}
	int status;
	CHECK(read(ready[0], &byte, 1) == 1);
	s.options.flags = PLASMID_OPEN_CHECKSUM;
	store = spilling_open(&s);
	s.options.flags = 0;
	CHECK(stats_of(store).checksums == 1 && write(go[1], &byte, 1) == 1);
	CHECK(waitpid(pid, &status, 0) == pid && status == 0);
	WELL(plasmid_close(store));
	store = spilling_open(&s);
	CHECK(stats_of(store).checksums == 1);
	WELL(plasmid_close(store));
	for (int i = 0; i < 2; i++)
		CHECK(close(ready[i]) == 0 && close(go[i]) == 0);
}

/* Puts `count` named objects in the lane, and keeps their handles. */
static void put_in_lane(plasmid_store *store, uint32_t first, uint32_t count) {
	for (uint32_t i = first; i < first + count; i++) {
		char name[16];
		plasmid_item item = {.inband = (uint64_t)(uintptr_t) "value",
		                     .inband_bytes = 5,
		                     .name = (uint64_t)(uintptr_t)name,
		                     .name_bytes = (uint16_t)snprintf(name, sizeof name, "%u", i)};
		use_lane(store);
		WELL(plasmid_put_many(store, &item, 1));
	}
}

/* Named and unnamed puts share the preallocated entries. Each entry is used once, even if checksums are enabled while
 * some are left. */
static void they_are_enabled_beside_a_lane(void) {
	const uint32_t count = PM_PREALLOCATION_SLOTS + 5;
	const char *name = fresh_name();
	plasmid_options options = {.capacity = 4u << 20, .max_objects = 8192};
	plasmid_store *store, *other;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	put_in_lane(store, 0, count);
	CHECK(store->preallocations[0].count > 0);
	options.flags = PLASMID_OPEN_CHECKSUM;
	WELL(plasmid_open(DIRECTORY, name, &options, &other));
	put_in_lane(store, count, count);
	for (uint32_t i = 0; i < count; i++)
		put_small_ref(store, 5);
	expect_clean(store, 2 * count, count);
	CHECK(stats_of(store).objects == 3 * count);
	WELL(plasmid_close(other));
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

/* Random calls of all kinds, with spills, cause no false alarm. */
static void right_payloads_pass(plasmid_store *store) {
	plasmid_payload_check check;
	plasmid_object_row row;
	worker w;
	worker_begin(&w, store, 1);
	for (uint32_t i = 0; i < scaled(20000); i++) {
		worker_step(&w);
		if (i % 500 == 0)
			CHECK(check_all(store, true, &check, &row) == 0 && check.unchecked == 0);
	}
	worker_end(&w);
	CHECK(stats_of(store).quarantined_total == 0);
}

int main(void) {
	static void (*const parts[])(plasmid_store *) = {
			every_object_has_a_checksum, a_check_quarantines, a_flipped_bit_in_the_table_does_no_harm, a_spill_verifies,
			a_structure_may_change,      right_payloads_pass};
	for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
		spilling_begin(&s, 1);
		s.options.flags = PLASMID_OPEN_CHECKSUM;
		plasmid_store *store = spilling_open(&s);
		parts[i](store);
		WELL(plasmid_check(store));
		WELL(plasmid_close(store));
		spilling_end(&s);
	}
	spilling_begin(&s, 1);
	the_store_has_them_for_all();
	spilling_end(&s);
	they_are_enabled_beside_a_lane();
	return 0;
}
