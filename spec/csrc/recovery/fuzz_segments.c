/* A fuzzer for segments and spill files. Each case makes a small store, changes fields of its tables, its heap or its spill files, and
 * calls the whole API on the result. Every call returns: with a value, or with an error that has a code. No access leaves the mappings,
 * nothing hangs, and a few calls later the checker finds no fault.
 *
 * Half of the changes get their checksums recomputed, as by a program that knows the format. A case follows from its seed:
 *
 *   PLASMID_FUZZ_SEED=N      runs this case alone, and prints its changes
 *   PLASMID_FUZZ_SECONDS=N   runs for so long instead of for a fixed number of cases */
#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "lanes.h"
#include "promised.h"

#include "segment/client/client.h"
#include "segment/layout/entry.h"
#include "segment/layout/fingerprint.h"
#include "object/table/spill_location.h"
#include "platform/time/clock.h"
#include "base/checksum.h"
#include "spill/directories/directories.h"
#include "spill/files/file_format.h"
#include "segment/views/mapping_table.h"

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/common_interface_defs.h>
#endif

#define OBJECTS 48u
#define CASE_LIMIT 30 /* seconds */
#define ROUNDS 4u     /* rounds of changes and calls per store */
#define NOTES 4096u

/* The details of a case, which the parent prints after a failure. */
typedef struct report {
	char notes[NOTES];
	uint32_t length;
} report;

static report *shared;
static uint64_t random_state, random_stream;
static plasmid_store *store;
static plasmid_ref refs[OBJECTS];
static char folder[128], name[64];
static bool spills, summed, in_lane, changes_tombstones;

static uint32_t below(uint32_t limit) {
	return limit == 0 ? 0 : roll(&random_state) % limit;
}

static uint64_t wide(void) {
	return (uint64_t)roll(&random_state) << 33 ^ (uint64_t)roll(&random_state) << 11 ^ roll(&random_state);
}

/* Ids, hash keys and socket names are derived from the seed too. */
int __wrap_pm_random(void *to, size_t bytes);
int __wrap_pm_random(void *to, size_t bytes) {
	for (size_t i = 0; i < bytes; i++)
		((uint8_t *)to)[i] = (uint8_t)(roll(&random_stream) >> 7);
	return 0;
}

__attribute__((format(printf, 1, 2))) static void note(const char *format, ...) {
	va_list arguments;
	va_start(arguments, format);
	int length = vsnprintf(shared->notes + shared->length, NOTES - shared->length, format, arguments);
	va_end(arguments);
	shared->length =
			length < 0 || shared->length + (uint32_t)length >= NOTES ? NOTES - 1 : shared->length + (uint32_t)length;
}

/* ---- the store ----------------------------------------------------------------------------------- */

static plasmid_options options_of_case(void) {
	plasmid_options options = {.capacity = 2u << 20, .max_objects = 8192, .max_clients = 5, .lock_timeout_ms = 2000};
	options.flags = summed ? PLASMID_OPEN_CHECKSUM : 0;
	if (spills) {
		options.spill_folders = (uint64_t)(uintptr_t)folder;
		options.spill_count = 1;
		options.spill_file_bytes = 256u << 10;
	}
	return options;
}

static int32_t open_store(void) {
	plasmid_options options = options_of_case();
	return plasmid_open(DIRECTORY, name, &options, &store);
}

static uint32_t words_of(uint32_t i) {
	static const uint32_t words[] = {10, 300, 9000, 25, 2500, 14000, 0, 700};
	return words[i % 8];
}

/* Object i holds its own number, repeated. Some have names of up to 512 bytes, and some contain others. */
static int32_t put_object(uint32_t i, uint32_t flags) {
	static uint32_t words[700000];
	char label[PLASMID_NAME_BYTES + 1];
	uint32_t count = spills && i == 7 ? 600000 : words_of(i);
	for (uint32_t k = 0; k < count; k++)
		words[k] = i;
	memset(label, 'a' + (int)(i % 26), sizeof label);
	snprintf(label, 8, "n/%u", i);
	label[strlen(label)] = '/';
	plasmid_span spans[] = {{.address = (uint64_t)(uintptr_t)words, .bytes = count / 3 * 4ull},
	                        {.address = (uint64_t)(uintptr_t)words, .bytes = (count - count / 3) * 4ull}};
	plasmid_item item = {.inband = (uint64_t)(uintptr_t)words,
	                     .inband_bytes = i % 5 == 4 ? 1200 : 4,
	                     .buffers = (uint64_t)(uintptr_t)spans,
	                     .buffer_count = i % 8 == 6 ? 0 : 2,
	                     .references = (uint64_t)(uintptr_t)refs,
	                     .reference_count = i % 6 == 5 ? (i < 12 ? 3 : 12) : 0,
	                     .name = (uint64_t)(uintptr_t)label,
	                     .name_bytes = i % 4 == 3   ? 0
	                                   : i % 4 == 2 ? 300 + i * 4
	                                                : 6 + i % 20,
	                     .flags = flags};
	int32_t r = plasmid_put_many(store, &item, 1);
	if (r == 0) {
		refs[i] = item.ref;
		r = (int32_t)item.token;
	}
	return r;
}

static void put_smalls(uint32_t count) {
	for (uint32_t i = 0; i < count; i++) {
		memset(plasmid_exchange_of(store)->data, (int)i, 64);
		int32_t token = (i % 3 == 0 ? put_evictable : plasmid_put_small)(store, 1 + below(200));
		if (token > 0 && i % 4 != 0)
			plasmid_forget(store, (uint32_t)token);
	}
}

/* Replaces, frees and drops small objects in the lane, and leaves it unsettled. */
static void work_in_lane(void) {
	for (uint32_t i = 0; i < 120; i++) {
		static const uint8_t data[100];
		char label[16];
		plasmid_item item = {.inband = (uint64_t)(uintptr_t)data,
		                     .inband_bytes = below(sizeof data),
		                     .name = (uint64_t)(uintptr_t)label,
		                     .name_bytes = (uint32_t)snprintf(label, sizeof label, "lane/%u", below(12)),
		                     .flags = below(4)};
		use_lane(store);
		if (plasmid_put_many(store, &item, 1) != 0)
			continue;
		if (below(4) == 0)
			plasmid_free(store, REF(item.ref));
		if (below(2) == 0)
			plasmid_forget(store, item.token);
		else
			collect(store, item.token);
	}
}

/* Promises objects of another node, and receives half of them. */
static void promise_some(void) {
	WELL(plasmid_server(store, PLASMID_SERVER_JOIN));
	for (uint32_t i = 0; i < 12; i++) {
		uint32_t token;
		plasmid_ref ref = promise(store, i, i % 3 == 0 ? 0 : ELSEWHERE, &token);
		if (i % 2 == 0)
			WELL(plasmid_forget(store, receive(store, ref, 400 + i, (uint8_t)i, refs, refs[i].slot != 0)));
		if (i % 4 == 0)
			WELL(plasmid_forget(store, token));
	}
}

static void fill(void) {
	for (uint32_t i = 0; i < OBJECTS; i++) {
		int32_t token = put_object(i, i % 3 == 0 ? 0 : PLASMID_ITEM_PIN);
		for (int turn = 0; token == PLASMID_E_STORE_FULL && turn < 20 && plasmid_spill(store, 256u << 10) > 0; turn++)
			token = put_object(i, i % 3 == 0 ? 0 : PLASMID_ITEM_PIN);
		if (token > 0 && i % 7 != 0)
			WELL(plasmid_forget(store, (uint32_t)token));
	}
	put_smalls(80);
	promise_some();
	if (spills) {
		WELL(plasmid_spill(store, 700u << 10));
		plasmid_restore(store, REF(refs[1]), 1000);
	}
	if (refs[9].slot != 0)
		plasmid_free(store, REF(refs[9]));
	WELL(plasmid_check(store));
	if (in_lane)
		work_in_lane();
}

/* ---- changes ------------------------------------------------------------------------------------- */

typedef struct field {
	const char *text;
	size_t at, bytes;
} field;

#define F(type, member)                                                    \
	{                                                                        \
#type "." #member, offsetof(type, member), sizeof(((type *)0)->member) \
	}

static const field of_plan[] = {F(pm_plan, version),      F(pm_plan, page),
                                F(pm_plan, capacity),     F(pm_plan, max_objects),
                                F(pm_plan, max_clients),  F(pm_plan, holder_words),
                                F(pm_plan, flags),        F(pm_plan, clients_at),
                                F(pm_plan, entries_at),   F(pm_plan, heap_at),
                                F(pm_plan, file_bytes),   F(pm_plan, spill_at),
                                F(pm_plan, locations_at), F(pm_plan, spill_directories),
                                F(pm_plan, spill_sum),    F(pm_plan, generation),
                                F(pm_plan, names_at),     F(pm_plan, holder_bits_at),
                                F(pm_plan, nodes_at),     F(pm_plan, capacity_limit),
                                F(pm_plan, first_objects)};
static const field of_super[] = {F(pm_superblock, lock),
                                 F(pm_superblock, lock_queue.head),
                                 F(pm_superblock, lock_queue.tail),
                                 F(pm_superblock, lock_queue.starving),
                                 F(pm_superblock, subscribers),
                                 F(pm_superblock, damaged),
                                 F(pm_superblock, capacity),
                                 F(pm_superblock, collect),
                                 F(pm_superblock, space_watchers),
                                 F(pm_superblock, tombstone_cursor),
                                 F(pm_superblock, entries_reserved),
                                 F(pm_superblock, nodes_reserved),
                                 F(pm_superblock, committed),
                                 F(pm_superblock, touched),
                                 F(pm_superblock, trims),
                                 F(pm_superblock, entries_used),
                                 F(pm_superblock, free_slot),
                                 F(pm_superblock, objects),
                                 F(pm_superblock, name_buckets),
                                 F(pm_superblock, names),
                                 F(pm_superblock, newest),
                                 F(pm_superblock, oldest),
                                 F(pm_superblock, evictable),
                                 F(pm_superblock, drop_head),
                                 F(pm_superblock, drop_tail),
                                 F(pm_superblock, clock),
                                 F(pm_superblock, order),
                                 F(pm_superblock, event_head),
                                 F(pm_superblock, event_tail),
                                 F(pm_superblock, event_next),
                                 F(pm_superblock, sealed_total),
                                 F(pm_superblock, promises),
                                 F(pm_superblock, node),
                                 F(pm_superblock, promised),
                                 F(pm_superblock, promise_lists),
                                 F(pm_superblock, chunks)};
static const field of_heap[] = {F(pm_heap, small_map),     F(pm_heap, tree_map),   F(pm_heap, limit),
                                F(pm_heap, maximum),       F(pm_heap, used),       F(pm_heap, free),
                                F(pm_heap, used_count),    F(pm_heap, free_count), F(pm_heap, dv),
                                F(pm_heap, node_high),     F(pm_heap, node_free),  F(pm_heap, spare),
                                F(pm_heap, node_reserved), F(pm_heap, tree),       F(pm_heap, small)};
static const field of_record[] = {
		F(pm_client_record, epoch),         F(pm_client_record, state),       F(pm_client_record, pid),
		F(pm_client_record, charge),        F(pm_client_record, quota),       F(pm_client_record, oldest),
		F(pm_client_record, subscriptions), F(pm_client_record, blocked),     F(pm_client_record, loop_waiting),
		F(pm_client_record, preallocated),  F(pm_client_record, wake_socket), F(pm_client_record, notifying),
		F(pm_client_record, mapped)};
static const field of_entry[] = {F(pm_entry, word),          F(pm_entry, id),
                                 F(pm_entry, bytes),         F(pm_entry, start),
                                 F(pm_entry, granules),      F(pm_entry, inband),
                                 F(pm_entry, buffers),       F(pm_entry, references),
                                 F(pm_entry, linked),        F(pm_entry, check),
                                 F(pm_entry, name_order),    F(pm_entry, stamp),
                                 F(pm_entry, pins),          F(pm_entry, name_bytes),
                                 F(pm_entry, name_capacity), F(pm_entry, contained),
                                 F(pm_entry, node),          F(pm_entry, free_next),
                                 F(pm_entry, name_next),     F(pm_entry, list_prev),
                                 F(pm_entry, list_next),     F(pm_entry, evictable),
                                 F(pm_entry, in_drop),       F(pm_entry, inline_handle),
                                 F(pm_entry, name_hash),     F(pm_entry, cold),
                                 F(pm_entry, creator_epoch), {"pm_entry.flags", offsetof(pm_entry, in_drop) + 1, 1}};
static const field of_lane[] = {F(pm_lane, lock),           F(pm_lane, names),
                                F(pm_lane, free_slot),      F(pm_lane, free_count),
                                F(pm_lane, sealed),         F(pm_lane, order),
                                F(pm_lane, deferred_count), {"pm_lane.deferred", offsetof(pm_lane, deferred), 32}};
static const field of_lanes[] = {F(pm_superblock, lanes)}, of_chain[] = {{"names", 0, 4}};
static const field of_tombstone_marks[] = {F(pm_superblock, lane_tombstones)};
static const field of_bucket[] = {F(pm_tombstone_bucket, added), F(pm_tombstone_bucket, digests)};
static const field of_node[] = {F(pm_extent, start), F(pm_extent, size), F(pm_extent, prev), F(pm_extent, next),
                                F(pm_extent, link)};
static const field of_place[] = {F(pm_disk_location, file_offset), F(pm_disk_location, sum),
                                 F(pm_disk_location, trailer),     F(pm_disk_location, target),
                                 F(pm_disk_location, restorer),    F(pm_disk_location, check),
                                 F(pm_disk_location, target_node), F(pm_disk_location, used)};
static const field of_file[] = {F(pm_spill_file, number),    F(pm_spill_file, bytes), F(pm_spill_file, state),
                                F(pm_spill_file, owner),     F(pm_spill_file, check), F(pm_spill_file, live),
                                F(pm_spill_file, live_bytes)};
static const field of_spill[] = {F(pm_spill, directories), F(pm_spill, limit),        F(pm_spill, file_bytes),
                                 F(pm_spill, numbers),     F(pm_spill, busy),         F(pm_spill, needs_compaction),
                                 F(pm_spill, mark),        F(pm_spill, disk_bytes),   F(pm_spill, spilled),
                                 F(pm_spill, path_hash),   F(pm_spill, spilled_bytes)};
static const field of_reference[] = {F(pm_reference, id), F(pm_reference, slot)};
static const field of_buffer[] = {F(pm_buffer, offset), F(pm_buffer, bytes)};
static const field of_hold[] = {{"holds", 0, 8}};
static const field of_promise[] = {F(pm_promise, node),      F(pm_promise, slot),      F(pm_promise, check),
                                   F(pm_promise, next),      F(pm_promise, list_next), F(pm_promise, list_prev),
                                   F(pm_promise, server),    F(pm_promise, failure),   F(pm_promise, priority),
                                   F(pm_promise, failed_ms), F(pm_promise, list)};
static const field of_heads[] = {{"promise_heads", 0, 4}};
static const field of_sums[] = {{"sums", 0, 8}}, of_sums_mark[] = {F(pm_superblock, sums)};
static const field of_event[] = {F(pm_event, number), F(pm_event, slot), F(pm_event, kind), F(pm_event, name_bytes)};

#define PICK(fields) (&(fields)[below(sizeof(fields) / sizeof(fields)[0])])

/* The segment that is changed: in use, or mapped for this purpose. */
typedef struct target {
	uint8_t *base;
	pm_superblock *super;
	pm_plan plan; /* the original plan */
} target;

static pm_entry *entry_at(const target *t, uint32_t slot) {
	return (pm_entry *)(t->base + t->plan.entries_at) + slot;
}

/* Returns a new value for a field of 1, 2, 4 or 8 bytes: a flipped bit, a bound, a neighbour of the old value, or a random number. */
static uint64_t changed(uint64_t old, uint32_t bits) {
	static const uint64_t bounds[] = {0,
	                                  1,
	                                  2,
	                                  63,
	                                  64,
	                                  255,
	                                  4095,
	                                  4096,
	                                  8191,
	                                  8192,
	                                  8193,
	                                  32768,
	                                  65535,
	                                  65536,
	                                  INT32_MAX,
	                                  UINT32_MAX,
	                                  UINT32_MAX - 15,
	                                  1ull << 48,
	                                  INT64_MAX,
	                                  UINT64_MAX,
	                                  UINT64_MAX - 63};
	switch (below(6)) {
	case 0:
	case 1:
	case 2:
		return old ^ 1ull << below(bits);
	case 3:
		return bounds[below(sizeof bounds / sizeof bounds[0])];
	case 4:
		return old + below(5) - 2;
	default:
		return wide() >> below(64);
	}
}

static void change(uint8_t *at, const field *of, uint32_t index) {
	uint32_t width = of->bytes >= 8 && of->bytes % 8 == 0 && below(2) ? 8 : of->bytes % 4 == 0 ? 4 : (uint32_t)of->bytes;
	uint32_t part = below((uint32_t)of->bytes / width) * width;
	uint64_t old = 0;
	memcpy(&old, at + of->at + part, width);
	uint64_t value = changed(old, width * 8) & (width == 8 ? UINT64_MAX : (1ull << width * 8) - 1);
	memcpy(at + of->at + part, &value, width);
	note("  %s[%u]+%u: %llx to %llx\n", of->text, index, part, (unsigned long long)old, (unsigned long long)value);
}

static void reseal(target *t) {
	uint64_t hash = 2, word;
	for (size_t at = 0; at < offsetof(pm_plan, seal); at += sizeof word) {
		memcpy(&word, (const char *)&t->super->plan + at, sizeof word);
		hash = pm_hash_add(hash, word);
	}
	t->super->plan.seal = hash;
	note("  (resealed)\n");
}

static uint32_t any_slot(const target *t) {
	uint32_t used = 120;
	for (int turn = 0; turn < 20; turn++) {
		uint32_t slot = 1 + below(used);
		if (entry_at(t, slot)->word % 256 != PLASMID_ABSENT)
			return slot;
	}
	return below(used);
}

static void reckon_entry(target *t, uint32_t slot) {
	entry_at(t, slot)->check = pm_entry_checksum(entry_at(t, slot));
	if (t->plan.locations_at != 0) {
		pm_disk_location *location = (pm_disk_location *)(t->base + t->plan.locations_at) + slot;
		location->check = pm_disk_location_checksum(entry_at(t, slot), location);
	}
	note("  (checksums of slot %u recomputed)\n", slot);
}

/* Returns the address of an object's trailer or of its first byte. NULL: its entry already has impossible values. */
static uint8_t *payload_of(const target *t, uint32_t slot, bool trailer) {
	const pm_entry *entry = entry_at(t, slot);
	uint64_t at = (uint64_t)entry->start * PM_MIN_GRANULE;
	if (trailer) {
		uint64_t apart =
				t->plan.locations_at == 0 ? 0 : ((pm_disk_location *)(t->base + t->plan.locations_at) + slot)->trailer;
		uint64_t offset = pm_references_at(entry->bytes);
		at = apart != 0 ? (uint64_t)pm_packed_extent_start(apart) * PM_MIN_GRANULE + offset % PM_MIN_GRANULE : at + offset;
	}
	return at + 4096 < t->plan.capacity ? t->base + t->plan.heap_at + at : NULL;
}

static void change_reference(target *t) {
	for (int turn = 0; turn < 400; turn++) {
		uint32_t slot = 1 + below(120);
		uint8_t *at = entry_at(t, slot)->references == 0 ? NULL : payload_of(t, slot, true);
		uint32_t index = below(entry_at(t, slot)->references);
		if (at != NULL && index < 100) {
			change(at + index * sizeof(pm_reference), PICK(of_reference), slot);
			return;
		}
	}
}

static void change_buffer(target *t) {
	uint32_t slot = any_slot(t);
	const pm_entry *entry = entry_at(t, slot);
	uint8_t *at = entry->buffers == 0 || entry->inband > 4000 ? NULL : payload_of(t, slot, false);
	if (at != NULL)
		change(at + pm_table_at(entry->inband) + below(2) * sizeof(pm_buffer), PICK(of_buffer), slot);
}

static void change_entry(target *t) {
	uint32_t slot = any_slot(t);
	change((uint8_t *)entry_at(t, slot), PICK(of_entry), slot);
	if (below(2) == 0)
		reckon_entry(t, slot);
}

static void change_spill(target *t) {
	uint32_t slot = any_slot(t), file = 1 + below(8);
	switch (below(4)) {
	case 0:
		change(t->base + t->plan.spill_at, PICK(of_spill), 0);
		if (below(2) == 0)
			return;
		t->super->plan.spill_sum = pm_directories_checksum((pm_spill *)(t->base + t->plan.spill_at));
		reseal(t);
		return;
	case 1:
		change(t->base + t->plan.files_at + file * sizeof(pm_spill_file), PICK(of_file), file);
		return;
	default:
		change(t->base + t->plan.locations_at + slot * sizeof(pm_disk_location), PICK(of_place), slot);
		if (below(2) == 0)
			reckon_entry(t, slot);
	}
}

static void change_lane(target *t) {
	pm_lane *lane = (pm_lane *)(t->base + t->plan.lanes_at);
	uint32_t index = below(64), slot = lane->deferred[below(8)];
	switch (below(6)) {
	case 0:
		change((uint8_t *)t->super, of_lanes, 0);
		return;
	case 1:
		change(t->base + t->plan.names_at + index * 4ull, of_chain, index);
		return;
	case 2:
	case 3:
		slot = slot <= t->plan.first_objects ? slot : 0;
		change((uint8_t *)entry_at(t, slot), PICK(of_entry), slot);
		if (below(2) == 0)
			reckon_entry(t, slot);
		return;
	default:
		change((uint8_t *)lane, PICK(of_lane), 0);
	}
}

static void change_tombstones(target *t) {
	uint32_t index = below(PM_TOMBSTONE_BUCKETS);
	if (below(2) == 0)
		change((uint8_t *)t->super, of_tombstone_marks, 0);
	else
		change(t->base + t->plan.tombstones_at + index * sizeof(pm_tombstone_bucket), PICK(of_bucket), index);
}

static void change_segment(target *t) {
	uint32_t index;
	if (changes_tombstones && below(2) == 0) {
		change_tombstones(t);
		return;
	}
	if (in_lane && below(2) == 0) {
		change_lane(t);
		return;
	}
	if (summed && below(10) == 0) {
		index = any_slot(t);
		change(t->base + t->plan.sums_at + index * sizeof(uint64_t), of_sums, index);
		return;
	}
	if (summed && below(20) == 0) {
		change((uint8_t *)t->super, of_sums_mark, 0);
		return;
	}
	switch (below(spills ? 19 : 16)) {
	case 0:
		change((uint8_t *)&t->super->plan, PICK(of_plan), 0);
		if (below(2) == 0)
			reseal(t);
		return;
	case 1:
		change((uint8_t *)t->super, PICK(of_super), 0);
		return;
	case 2:
		change((uint8_t *)&t->super->heap, PICK(of_heap), 0);
		return;
	case 3:
		index = below(5);
		change(t->base + t->plan.clients_at + index * sizeof(pm_client_record), PICK(of_record), index);
		return;
	case 4:
		index = below(120) * 2 * t->plan.holder_words + below(2);
		change(t->base + t->plan.holder_bits_at + index * 8ull, of_hold, index);
		return;
	case 5:
	case 6:
		index = below(250);
		change(t->base + t->plan.nodes_at + index * sizeof(pm_extent), PICK(of_node), index);
		return;
	case 7:
		change_reference(t);
		return;
	case 8:
		change_buffer(t);
		return;
	case 9:
		index = below(64);
		change(t->base + t->plan.events_at + index * sizeof(pm_event), PICK(of_event), index);
		return;
	case 10:
	case 11:
	case 12:
		change_entry(t);
		return;
	case 13:
	case 14:
		index = any_slot(t);
		change(t->base + t->plan.promises_at + index * sizeof(pm_promise), PICK(of_promise), index);
		return;
	case 15:
		index = below(pm_promise_heads(t->plan.first_objects));
		change(t->base + t->plan.promise_heads_at + index * 4ull, of_heads, index);
		return;
	default:
		change_spill(t);
	}
}

/* ---- spill files --------------------------------------------------------------------------------- */

/* The paths of all spill files, in order. */
static uint32_t list_files(char paths[][512], uint32_t most) {
	uint32_t count = 0;
	DIR *outer = opendir(folder);
	for (struct dirent *each = outer == NULL ? NULL : readdir(outer); each != NULL; each = readdir(outer)) {
		char own[400];
		if (each->d_name[0] == '.')
			continue;
		snprintf(own, sizeof own, "%s/%.255s", folder, each->d_name);
		DIR *inner = opendir(own);
		for (struct dirent *file = inner == NULL ? NULL : readdir(inner); file != NULL && count < most;
		     file = readdir(inner))
			if (file->d_name[0] != '.')
				snprintf(paths[count++], 512, "%s/%.100s", own, file->d_name);
		if (inner != NULL)
			closedir(inner);
	}
	if (outer != NULL)
		closedir(outer);
	qsort(paths, count, sizeof paths[0], (int (*)(const void *, const void *))strcmp);
	return count;
}

static void change_file(void) {
	static const field of_header[] = {F(pm_spill_header, magic),     F(pm_spill_header, id),
	                                  F(pm_spill_header, bytes),     F(pm_spill_header, inband),
	                                  F(pm_spill_header, buffers),   F(pm_spill_header, references),
	                                  F(pm_spill_header, generation)};
	char paths[32][512];
	uint32_t count = list_files(paths, 32), index = below(count);
	int fd = count == 0 ? -1 : open(paths[index], O_RDWR | O_CLOEXEC);
	struct stat info;
	if (fd < 0 || fstat(fd, &info) != 0 || info.st_size < 4096) {
		if (fd >= 0)
			close(fd);
		return;
	}
	uint8_t block[sizeof(pm_spill_header)];
	off_t at = below(4) == 0 ? 0 : (off_t)(wide() % ((uint64_t)info.st_size / 64)) * 64;
	if (below(8) == 0) {
		note("  %s is cut to %lld\n", paths[index], (long long)at);
		CHECK(ftruncate(fd, at) == 0);
	} else {
		note("  %s at %lld:\n", paths[index], (long long)at);
		CHECK(pread(fd, block, sizeof block, at) >= 0);
		change(block, PICK(of_header), index);
		CHECK(pwrite(fd, block, sizeof block, at) == (ssize_t)sizeof block);
	}
	close(fd);
}

/* ---- use ----------------------------------------------------------------------------------------- */

/* Every byte of a view must be readable. */
static void touch(const uint8_t *at, uint64_t bytes) {
	uint8_t sum = 0;
	for (uint64_t i = 0; i < bytes; i += 512)
		sum ^= ((const volatile uint8_t *)at)[i];
	if (bytes > 0)
		sum ^= ((const volatile uint8_t *)at)[bytes - 1];
	(void)sum;
}

static void look_at_lease(bool large) {
	const plasmid_exchange *exchange = plasmid_exchange_of(store);
	const plasmid_buffer_row *rows = (const plasmid_buffer_row *)(uintptr_t)exchange->rows;
	const plasmid_reference_row *others = (const plasmid_reference_row *)(uintptr_t)exchange->reference_rows;
	uint32_t buffers = exchange->buffers, references = exchange->references, token = exchange->inband_token;
	if (exchange->inband_at != 0)
		touch((const uint8_t *)(uintptr_t)exchange->inband_at, exchange->inband);
	else
		CHECK(exchange->inband <= PLASMID_DATA_BYTES);
	for (uint32_t i = 0; i < buffers; i++) {
		if (rows[i].bytes == 0)
			continue;
		touch((const uint8_t *)(uintptr_t)rows[i].address, rows[i].bytes);
		if (large && below(16) == 0)
			*(volatile uint8_t *)(uintptr_t)rows[i].address = 1; /* a write through a view: this process alone sees it */
		plasmid_release(NULL, (void *)(uintptr_t)rows[i].context);
	}
	for (uint32_t i = 0; i < references; i++)
		if (others[i].context != 0)
			plasmid_release(NULL, (void *)(uintptr_t)others[i].context);
	if (token != 0)
		plasmid_forget(store, token);
}

static void peek(plasmid_ref ref) {
	const plasmid_exchange *exchange = plasmid_exchange_of(store);
	int32_t r = plasmid_peek(store, REF(ref));
	if (r >= 0)
		CHECK((uint32_t)r <= PLASMID_DATA_BYTES && exchange->inband <= (uint32_t)r &&
		      (exchange->buffers == 0 || pm_table_at(exchange->inband) + 16ull * exchange->buffers <= (uint32_t)r));
}

static void use_object(uint32_t i) {
	plasmid_ref ref = refs[i];
	plasmid_hold_row holder_bits[8];
	switch (below(14)) {
	case 0:
		plasmid_pin(store, REF(ref));
		break;
	case 1:
		plasmid_unpin(store, REF(ref));
		break;
	case 2:
		plasmid_touch(store, REF(ref));
		break;
	case 3:
		plasmid_holders_of(store, REF(ref), holder_bits, 8);
		break;
	case 4:
		plasmid_free(store, REF(ref));
		break;
	case 5: {
		int32_t token = plasmid_retain(store, REF(ref));
		if (token > 0 && below(2) == 0)
			plasmid_forget(store, (uint32_t)token);
		break;
	}
	case 6:
		if (plasmid_lease_private(store, REF(ref)) == 0)
			look_at_lease(words_of(i) >= 9000);
		break;
	case 7:
		plasmid_restore(store, REF(ref), 200);
		break;
	case 8: {
		char label[PLASMID_NAME_BYTES + 1];
		memset(label, 'a' + (int)(i % 26), sizeof label);
		snprintf(label, 8, "n/%u", i);
		label[strlen(label)] = '/';
		uint32_t bytes = i % 4 == 2 ? 300 + i * 4 : 6 + i % 20;
		memcpy(plasmid_exchange_of(store)->name, label, bytes);
		plasmid_peek_name(store, bytes);
		break;
	}
	case 9:
	case 10:
		peek(ref);
		break;
	default:
		if (plasmid_lease(store, REF(ref)) == 0)
			look_at_lease(words_of(i) >= 9000);
	}
}

static void use_promises(void) {
	plasmid_remote rows[8];
	plasmid_home home;
	uint32_t next = 1;
	for (uint32_t i = 0; i < 12; i++) {
		plasmid_remote row = row_of(i, i % 3 == 0 ? 0 : ELSEWHERE);
		if (plasmid_promise(store, &row, 1) != 0)
			continue;
		plasmid_request(store, REF(row.ref), 1 + below(2));
		plasmid_home_of(store, REF(row.ref), &home);
		if (below(8) == 0)
			plasmid_redirect(store, REF(row.ref), &(plasmid_home){.node = ELSEWHERE, .slot = below(5000)});
		if (below(8) == 0)
			plasmid_fail(store, REF(row.ref), -1 - (int32_t)below(12));
		if (below(8) == 0)
			plasmid_evict(store, REF(row.ref));
		plasmid_item item = draft_for(store, row.ref, 10 + below(5000), refs, below(2));
		int32_t token = item.status <= 0 ? 0
		                : below(4) == 0  ? plasmid_abort(store, item.token)
		                                 : plasmid_seal(store, item.token);
		if (item.status > 0)
			plasmid_release(NULL, (void *)(uintptr_t)item.context);
		if (token > 0)
			plasmid_forget(store, (uint32_t)token);
		if (below(4) != 0)
			plasmid_forget(store, row.token);
	}
	plasmid_requests(store, rows, 8);
	plasmid_remotes(store, 1, rows, 8, &next);
	plasmid_remote changed[64];
	plasmid_changes(store, (uint32_t[2]){0, 0}, changed, 64);
}

static void use_drafts(void) {
	for (uint32_t i = 0; i < 4; i++) {
		plasmid_span span = {.bytes = 100 + below(60000)};
		plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span,
		                     .buffer_count = 1,
		                     .references = (uint64_t)(uintptr_t)refs,
		                     .reference_count = below(4),
		                     .flags = below(8)};
		int32_t draft = plasmid_create(store, &item);
		if (draft <= 0)
			continue;
		memset((void *)(uintptr_t)item.room, 7, span.bytes);
		int32_t token = below(3) == 0 ? plasmid_abort(store, (uint32_t)draft) : plasmid_seal(store, (uint32_t)draft);
		plasmid_release(NULL, (void *)(uintptr_t)item.context);
		if (token > 0)
			plasmid_forget(store, (uint32_t)token);
	}
}

static void use_events(int32_t subscription) {
	plasmid_event_row rows[8];
	for (int turn = 0; subscription > 0 && turn < 40; turn++)
		if (plasmid_next_events(store, (uint32_t)subscription, rows, 8) <= 0)
			break;
}

static void check_payloads(void) {
	plasmid_payload_check check = {.bytes = 0};
	plasmid_object_row rows[8];
	for (int turn = 0; turn < 40; turn++)
		if (plasmid_check_payloads(store, 1, &check, rows, 8) < 0 || check.cursor == 0)
			return;
}

static void use_all(void) {
	plasmid_object_row rows[8];
	plasmid_holder_row holders[8];
	plasmid_heap_part parts[8] = {0};
	plasmid_stats stats;
	uint32_t next = 1;
	if (in_lane)
		work_in_lane();
	int32_t subscription = below(3) == 0 ? plasmid_subscribe(store, UINT32_MAX, below(2)) : 0;
	for (uint32_t turn = 0; turn < 3 * OBJECTS; turn++)
		use_object(below(OBJECTS));
	put_smalls(50);
	use_drafts();
	use_promises();
	for (int turn = 0; turn < 40 && next != 0; turn++)
		if (list_objects(store, next, rows, 8, &next) <= 0)
			break;
	plasmid_object_row named[PLASMID_SCAN_ROWS];
	plasmid_scan(store, PLASMID_SCAN_BY_NAME, (const uint8_t *)"\1n", 2, &(uint32_t){0}, named, PLASMID_SCAN_ROWS);
	plasmid_holders(store, holders, 8);
	plasmid_heap_map(store, 1, parts, 8, &next);
	plasmid_stats_of(store, &stats);
	if (below(4) == 0)
		plasmid_resize(store, stats.capacity + below(4u << 20));
	for (uint32_t i = 0; i < 8; i++) {
		int32_t token = put_object(below(OBJECTS), below(4));
		if (token == PLASMID_E_STORE_FULL)
			plasmid_spill(store, 200000);
		if (token > 0)
			plasmid_forget(store, (uint32_t)token);
	}
	use_events(subscription);
	plasmid_reap(store);
	trim_store(store);
	plasmid_compact(store);
	if (summed)
		check_payloads();
	if (subscription > 0)
		plasmid_unsubscribe(store, (uint32_t)subscription);
	plasmid_drain(store);
}

/* After a few calls, a store that still accepts calls has no fault. */
static void check_repaired(void) {
	int32_t r = PLASMID_E_CORRUPT;
	for (int turn = 0; turn < 6 && r == PLASMID_E_CORRUPT; turn++)
		r = plasmid_check(store);
	if (r == PLASMID_E_CORRUPT)
		WELL(r);
}

/* ---- a case -------------------------------------------------------------------------------------- */

/* An access outside of the core's mappings is a fault of the core, even if an unwind point would hide it. */
static struct sigaction own_action;
static void on_fault(int number, siginfo_t *info, void *context) {
	pm_mapping seen;
	if (info->si_code > 0 && !pm_mapping_find((uintptr_t)info->si_addr, &seen)) {
#ifdef __SANITIZE_ADDRESS__
		__sanitizer_print_stack_trace();
#endif
		signal(SIGSEGV, SIG_DFL);
		return;
	}
	own_action.sa_sigaction(number, info, context);
}

static void watch_faults(void) {
	struct sigaction action = {.sa_sigaction = on_fault, .sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER};
	struct sigaction before;
	CHECK(sigaction(SIGSEGV, NULL, &before) == 0);
	if (before.sa_sigaction == on_fault)
		return;
	own_action = before;
	CHECK(sigaction(SIGSEGV, &action, NULL) == 0);
}

static void change_in_use(uint32_t count) {
	target t = {.base = store->client->base, .super = store->client->super, .plan = store->client->plan};
	while (count-- > 0)
		if (spills && below(10) == 0)
			change_file();
		else
			change_segment(&t);
}

static void change_closed(uint32_t count) {
	char path[256];
	struct stat info;
	snprintf(path, sizeof path, "%s/%s.plasmid", DIRECTORY, name);
	int fd = open(path, O_RDWR | O_CLOEXEC);
	CHECK(fd >= 0 && fstat(fd, &info) == 0);
	target t = {.base = mmap(NULL, (size_t)info.st_size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_NORESERVE, fd, 0)};
	CHECK(t.base != MAP_FAILED);
	t.super = (pm_superblock *)t.base;
	t.plan = t.super->plan;
	while (count-- > 0)
		if (spills && below(10) == 0)
			change_file();
		else
			change_segment(&t);
	munmap(t.base, (size_t)info.st_size);
	close(fd);
}

/* Starts a process that fills the store and is killed with everything that it holds. */
static void fill_and_die(void) {
	int status;
	pid_t pid = fork();
	CHECK(pid >= 0);
	if (pid == 0) {
		random_stream ^= 0x5555;
		WELL(open_store());
		fill();
		memcpy(shared + 1, refs, sizeof refs);
		kill(getpid(), SIGKILL);
	}
	CHECK(waitpid(pid, &status, 0) == pid && WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
	memcpy(refs, shared + 1, sizeof refs);
}

static void run_case(uint64_t seed) {
	random_state = seed * 0x9e3779b97f4a7c15ull + 1;
	random_stream = random_state ^ 0x1234567;
	roll(&random_state);
	spills = below(2) == 0;
	summed = seed % 3 == 0;
	in_lane = !spills && seed % 5 < 2;
	changes_tombstones = in_lane && seed % 7 == 6;
	uint32_t way = below(5), changes = below(3) == 0 ? 1 + below(4) : 1;
	note("case %llu: %s, %s\n", (unsigned long long)seed, spills ? "spilling" : "in memory",
	     way < 3    ? "in use"
	     : way == 3 ? "closed"
	                : "after a death");
	if (way == 4) {
		fill_and_die();
	} else {
		WELL(open_store());
		fill();
	}
	if (way < 3) {
		watch_faults();
		change_in_use(changes);
	} else {
		if (way == 3)
			WELL(plasmid_close(store));
		change_closed(changes);
		int32_t r = open_store();
		if (r == PLASMID_E_CORRUPT)
			r = open_store();
		if (r < 0)
			return;
		watch_faults();
	}
	for (uint32_t round = 0; round < ROUNDS; round++) {
		use_all();
		check_repaired();
		note(" round %u\n", round + 2);
		if (in_lane)
			work_in_lane();
		change_in_use(1 + (below(4) == 0));
	}
	use_all();
	check_repaired();
	plasmid_close(store);
	if (open_store() >= 0) {
		check_repaired();
		plasmid_close(store);
	}
}

static void clean_up(void) {
	char paths[64][512];
	plasmid_destroy(DIRECTORY, name);
	for (uint32_t i = 0, count = list_files(paths, 64); i < count; i++)
		unlink(paths[i]);
	DIR *outer = opendir(folder);
	for (struct dirent *each = outer == NULL ? NULL : readdir(outer); each != NULL; each = readdir(outer))
		if (each->d_name[0] != '.')
			unlinkat(dirfd(outer), each->d_name, AT_REMOVEDIR);
	if (outer != NULL)
		closedir(outer);
	rmdir(folder);
}

/* Returns false if the case failed, after printing its changes. */
static bool case_passes(uint64_t seed, bool talk) {
	int status;
	memset(shared, 0, sizeof *shared);
	pid_t pid = fork();
	CHECK(pid >= 0);
	if (pid == 0) {
		alarm(CASE_LIMIT);
		run_case(seed);
		_exit(0);
	}
	CHECK(waitpid(pid, &status, 0) == pid);
	pid = fork();
	if (pid == 0) {
		clean_up();
		_exit(0);
	}
	CHECK(waitpid(pid, NULL, 0) == pid);
	if (talk || status != 0)
		fputs(shared->notes, stderr);
	if (status != 0)
		fprintf(stderr, "case %llu failed, status %x. Again: PLASMID_FUZZ_SEED=%llu\n", (unsigned long long)seed,
		        (unsigned)status, (unsigned long long)seed);
	return status == 0;
}

static uint64_t number_from(const char *variable, uint64_t otherwise) {
	const char *text = getenv(variable);
	return text == NULL ? otherwise : strtoull(text, NULL, 0);
}

/* Cases that have failed in longer runs. */
static const uint64_t failed_once[] = {1798113109549, 1798120763402, 1798121198373, 1798121202939,
                                       1798121204436, 1798501408455, 5009715,       5012513,
                                       5016502,       6021907,       8029425};

int main(void) {
#if defined(PLASMID_DEBUG_CHECK) || defined(__SANITIZE_THREAD__)
	puts("skipped: this core ends the process at the first fault that its checker finds, or is watched for races that "
	     "changes make");
	return 0;
#endif
	shared = mmap(NULL, sizeof *shared + sizeof refs, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	CHECK(shared != MAP_FAILED);
	snprintf(name, sizeof name, "%s", fresh_name());
	snprintf(folder, sizeof folder, "/tmp/plasmid-fuzz-XXXXXX");
	CHECK(mkdtemp(folder) != NULL);
	uint64_t seed = number_from("PLASMID_FUZZ_SEED", 0), seconds = number_from("PLASMID_FUZZ_SECONDS", 0), failures = 0;
	uint64_t first = number_from("PLASMID_FUZZ_FIRST", seconds > 0 ? pm_unix_ms() : 1), count = 0;
	uint64_t most = number_from("PLASMID_FUZZ_FAILURES", 1), end = pm_monotonic_ns() + seconds * 1000000000ull;
	if (seed != 0)
		return case_passes(seed, true) ? 0 : 1;
	for (size_t i = 0; seconds == 0 && i < sizeof failed_once / sizeof failed_once[0]; i++)
		failures += !case_passes(failed_once[i], false);
	uint64_t cases = number_from("PLASMID_FUZZ_CASES", 40);
	while (failures < most && (seconds > 0 ? pm_monotonic_ns() < end : count < cases))
		failures += !case_passes(first + count++, false);
	printf("%llu cases from seed %llu on\n", (unsigned long long)count, (unsigned long long)first);
	return failures == 0 ? 0 : 1;
}
