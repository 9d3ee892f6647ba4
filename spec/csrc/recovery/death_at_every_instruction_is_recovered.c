/* The test steps through each operation that changes a segment, instruction by instruction. After each change, it opens a copy of the segment
 * as if the process had died at that point. The checker finds no fault, and every sealed object has all of its bytes. Nothing unsealed of the
 * dead process is left, and the survivor's leases and handles are unchanged. All operations work, and after all objects are freed, no byte is
 * used. */
#include "contain.h"
#include "lanes.h"
#include "promised.h"
#include "stepper.h"

#include "segment/client/client.h"
#include "segment/layout/entry.h"
#include "segment/lock/lock.h"
#include "segment/lock/lock_queue.h"
#include "object/eviction/list.h"
#include "object/holders/holder_bits.h"
#include "object/structures/channel_rows.h"
#include "object/structures/claims.h"
#include "object/table/name_index.h"
#include "object/structures/structure.h"
#include "process/housekeeping.h"
#include "process/notifier.h"
#include "segment/pages/chunk_map.h"

#define MOST 160
#define SURVIVOR 0u /* client records are allocated in order */
#define MAX_POINTS 4000u

/* ---- the content of a store ------------------------------------------------------------------------ */

typedef struct object {
	uint32_t slot, id[4], pins;
	bool leased, handled; /* by the survivor */
	bool is_transient;
	bool is_doomed; /* transient, and only the process that dies holds it */
} object;

typedef struct picture {
	object objects[MOST];
	uint32_t count;
} picture;

static const pm_entry *entry_at(const segment_view *view, uint32_t slot) {
	return (const pm_entry *)(view->base + view->super->plan.entries_at) + slot;
}

static const uint64_t *holder_bits_at(const segment_view *view, uint32_t slot) {
	return (const uint64_t *)(view->base + view->super->plan.holder_bits_at) +
	       (uint64_t)slot * 2 * view->super->plan.holder_words;
}

static uint64_t handles_at(const segment_view *view, uint32_t slot) {
	const uint32_t first = entry_at(view, slot)->inline_handle;
	return holder_bits_at(view, slot)[view->super->plan.holder_words] | (first != 0 ? 1ull << (first - 1) : 0);
}

static bool are_their_length(const uint8_t *bytes, uint32_t count) {
	for (uint32_t i = 0; i < count; i++)
		if (bytes[i] != (uint8_t)count)
			return false;
	return true;
}

/* The object that the messages of do_send_two share. */
#define TWO_MESSAGES_BYTES (3 + 104 + sizeof(plasmid_message) + 105)

/* Checks the object's bytes. Every in-band byte that these tests write is the length of the value. The bytes of a structure change. */
static bool as_written(const segment_view *view, const pm_entry *entry) {
	const uint8_t *bytes = view->base + view->super->plan.heap_at + (uint64_t)entry->start * PM_MIN_GRANULE;
	if (entry->name_bytes != 0 && bytes[pm_name_at(entry->bytes, entry->references)] == PM_STRUCTURE_MARK)
		return true;
	if (entry->inband == TWO_MESSAGES_BYTES)
		return are_their_length(bytes + 3, 104) && are_their_length(bytes + entry->inband - 105, 105);
	return are_their_length(bytes, entry->inband);
}

/* Counts all pins of an object: its own count, its name, and its pin records. */
static uint32_t pins_of(const segment_view *view, uint32_t slot) {
	const pm_entry *entry = entry_at(view, slot);
	uint32_t pins = pm_entry_inline_pins(entry);
	for (uint32_t at = 1; at <= view->super->entries_reserved; at++)
		pins += pm_word_state(entry_at(view, at)->word) == PM_PIN && entry_at(view, at)->references == slot;
	return pins;
}

/* Promised objects count even without their bytes, because the survivor retains them. */
static void take_picture(const segment_view *view, picture *out) {
	out->count = 0;
	for (uint32_t slot = 1; slot <= view->super->entries_reserved; slot++) {
		const pm_entry *entry = entry_at(view, slot);
		if (!pm_entry_retainable(entry))
			continue;
		CHECK(out->count < MOST);
		object *at = &out->objects[out->count++];
		*at = (object){.slot = slot,
		               .pins = pins_of(view, slot),
		               .leased = (holder_bits_at(view, slot)[0] >> SURVIVOR & 1) != 0,
		               .handled = (handles_at(view, slot) >> SURVIVOR & 1) != 0};
		at->is_transient = pm_entry_transient(entry);
		at->is_doomed = at->is_transient && at->pins == 0 && entry->contained == 0 && !at->leased && !at->handled;
		memcpy(at->id, entry->id, sizeof at->id);
	}
}

static const object *find(const picture *in, const object *what) {
	for (uint32_t i = 0; i < in->count; i++)
		if (memcmp(in->objects[i].id, what->id, sizeof what->id) == 0)
			return &in->objects[i];
	return NULL;
}

/* ---- operations ------------------------------------------------------------------------------------ */

static const char *name;
static plasmid_store *store;
static plasmid_ref target;
static uint32_t token;

static plasmid_options options;
static bool told;     /* the survivor is subscribed to all events */
static bool promises; /* the survivor is a server, and retains promised objects */

static void open_store(void) {
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
}

static plasmid_item item_of(uint32_t bytes, const char *label, const plasmid_ref *refs, uint32_t count,
                            uint32_t flags) {
	static uint8_t data[5000];
	memset(data, (int)(uint8_t)bytes, sizeof data);
	return (plasmid_item){.inband = (uint64_t)(uintptr_t)data,
	                      .inband_bytes = bytes,
	                      .references = (uint64_t)(uintptr_t)refs,
	                      .reference_count = count,
	                      .name = (uint64_t)(uintptr_t)label,
	                      .name_bytes = label == NULL ? 0 : (uint16_t)strlen(label),
	                      .flags = flags};
}

static plasmid_ref put(uint32_t bytes, const char *label, const plasmid_ref *refs, uint32_t count, uint32_t flags) {
	plasmid_item item = item_of(bytes, label, refs, count, flags);
	WELL(plasmid_put_many(store, &item, 1));
	token = item.token;
	return item.ref;
}

static uint32_t draft(uint32_t bytes, const char *label, const plasmid_ref *refs, uint32_t count) {
	plasmid_item item = item_of(bytes, label, refs, count, 0);
	int32_t made = plasmid_create(store, &item);
	WELL(made);
	target = item.ref;
	return (uint32_t)made;
}

static plasmid_ref named(const char *label) {
	plasmid_exchange *exchange = plasmid_exchange_of(store);
	memcpy(exchange->name, label, strlen(label));
	WELL(plasmid_find(store, (uint32_t)strlen(label)));
	return exchange->ref;
}

/* In-band bytes as `as_written` expects them. */
static uint32_t fetch(uint32_t number, uint32_t bytes, const plasmid_ref *refs, uint32_t count) {
	return receive(store, row_of(number, 0).ref, bytes, (uint8_t)bytes, refs, count);
}

/* Retains two promised objects, and a copy that contains the first. */
static void keep_promises(void) {
	WELL(plasmid_server(store, PLASMID_SERVER_JOIN));
	for (uint32_t i = 1; i <= 3; i++)
		promise(store, i, ELSEWHERE, &token);
	const plasmid_ref first = row_of(1, 0).ref;
	fetch(3, 900, &first, 1);
}

/* Creates the objects that every operation finds: pinned, leased, contained and cached ones, and some with handles. */
static void survive(void) {
	open_store();
	plasmid_ref inner[2] = {put(40, NULL, NULL, 0, 0), put(700, NULL, NULL, 0, 0)};
	put(100, "container", inner, 2, PLASMID_ITEM_PIN);
	put(200, "pinned", NULL, 0, PLASMID_ITEM_PIN);
	plasmid_ref leased = put(3000, "leased", NULL, 0, 0);
	plasmid_item large = item_of(64, "large", NULL, 0, PLASMID_ITEM_PIN);
	plasmid_span span = {.bytes = 40000};
	large.buffers = (uint64_t)(uintptr_t)&span;
	large.buffer_count = 1;
	WELL(plasmid_put_many(store, &large, 1));
	WELL(plasmid_lease(store, REF(large.ref)));
	WELL(plasmid_lease(store, REF(leased)));
	for (uint32_t i = 0; i < 6; i++) {
		char label[16];
		snprintf(label, sizeof label, "cache/%u", i);
		put(50 + 90 * i, label, NULL, 0, 0);
		WELL(plasmid_forget(store, token));
	}
	if (told)
		WELL(plasmid_subscribe(store, UINT32_MAX, 0));
	if (promises)
		keep_promises();
	pause_here();
}

static void begin(void) {
	open_store();
}

static void begin_draft(void) {
	open_store();
	token = draft(300, "new", NULL, 0);
}

static void begin_container_draft(void) {
	open_store();
	static plasmid_ref refs[2];
	refs[0] = named("pinned");
	refs[1] = named("cache/1");
	token = draft(300, "new", refs, 2);
}

static void begin_pinned(void) {
	open_store();
	target = named("pinned");
}

static void begin_name_pinned(void) {
	open_store();
	target = put(300, "version", NULL, 0, PLASMID_ITEM_PIN_NAME);
	WELL(plasmid_forget(store, token));
}

static void begin_cached(void) {
	open_store();
	target = named("cache/2");
}

static void do_export(void) {
	WELL(plasmid_export(store, REF(target), 0, 3600000));
}
static void do_export_shared(void) {
	WELL(plasmid_export(store, REF(target), PLASMID_EXPORT_SHARED, 0));
}

static void begin_exported(void) {
	begin_cached();
	do_export();
	do_export();
}

static void begin_shared(void) {
	begin_cached();
	do_export_shared();
}

static void begin_weak(void) {
	begin_shared();
	WELL(plasmid_close(store));
	begin_cached();
}

static void begin_weak_and_shared(void) {
	begin_weak();
	do_export_shared();
}

static void do_end_weak(void) {
	CHECK(plasmid_end_weak_pins(store, PLASMID_SHORT_OF_SLOTS) == 1);
}

/* The most recent pin. */
static void do_adopt(void) {
	const plasmid_ref pin = plasmid_exchange_of(store)->ref;
	WELL(plasmid_adopt(store, REF(target), pin.slot, pin.id[0], pin.id[1]));
}

static void begin_over(void) {
	begin_cached();
	WELL(plasmid_export(store, REF(target), 0, 1));
	usleep(3000);
}

static void do_stats(void) {
	plasmid_stats stats;
	WELL(plasmid_stats_of(store, &stats));
}

static void begin_container(void) {
	open_store();
	target = named("container");
}

static void begin_held(void) {
	open_store();
	target = put(400, "mine", NULL, 0, 0);
}

static void begin_leased(void) {
	open_store();
	target = named("large");
	WELL(plasmid_lease(store, REF(target)));
	token = (uint32_t)((plasmid_buffer_row *)(uintptr_t)plasmid_exchange_of(store)->rows)[0].context;
}

/* Fills the table with evictable objects, so that each put reuses a slot. */
static void begin_full(void) {
	open_store();
	for (uint32_t i = 0; i < 70; i++) {
		put(60, NULL, NULL, 0, 0);
		WELL(plasmid_forget(store, token));
	}
}

static void do_put_small(void) {
	memset(plasmid_exchange_of(store)->data, 33, 33);
	const int32_t handle = plasmid_put_small(store, 33);
	WELL(handle);
	token = (uint32_t)handle;
}

/* Puts as many objects as a store needs before it preallocates, and one more. */
static void begin_preallocated(void) {
	open_store();
	for (uint32_t i = 0; i < PM_PREALLOCATION_SLOTS + 1; i++)
		do_put_small();
}

static void begin_before_preallocation(void) {
	open_store();
	for (uint32_t i = 0; i < PM_PREALLOCATION_SLOTS; i++)
		do_put_small();
}

/* Holes of several sizes between retained objects. */
static void begin_ragged(void) {
	open_store();
	uint32_t tokens[20];
	for (uint32_t i = 0; i < 20; i++) {
		target = put(100 + 200 * (i % 7), NULL, NULL, 0, 0);
		tokens[i] = token;
	}
	for (uint32_t i = 0; i < 20; i += 3)
		WELL(plasmid_forget(store, tokens[i]));
}

static void do_add_sums(void) {
	plasmid_store *other;
	options.flags = PLASMID_OPEN_CHECKSUM;
	WELL(plasmid_open(DIRECTORY, name, &options, &other));
}

static void do_subscribe(void) {
	WELL(plasmid_subscribe(store, UINT32_MAX, 1));
}

static void begin_subscribed(void) {
	open_store();
	do_subscribe();
}

static void do_unsubscribe(void) {
	WELL(plasmid_unsubscribe(store, 1));
}

/* One client has used up its quota. Other clients have older evictable objects. */
static void begin_quota(void) {
	options.quota = 20 * PM_MIN_GRANULE;
	open_store();
	options.quota = 0;
	for (uint32_t i = 0; i < 10; i++) {
		put(100, NULL, NULL, 0, 0);
		WELL(plasmid_forget(store, token));
	}
}

static void do_put_over_quota(void) {
	put(400, "over", NULL, 0, 0);
}

static void do_put_named(void) {
	put(900, "cache/0", NULL, 0, PLASMID_ITEM_REPLACE | PLASMID_ITEM_PIN);
}
/* It is too long for a put in one critical section. */
static void do_put_named_draft(void) {
	put(4100, "cache/0", NULL, 0, PLASMID_ITEM_REPLACE);
}
static void do_put_new_name(void) {
	put(70, "new", NULL, 0, 0);
}
static void do_replace_pinned(void) {
	put(310, "version", NULL, 0, PLASMID_ITEM_REPLACE | PLASMID_ITEM_PIN_NAME);
}
static void do_replace_unpinned(void) {
	put(310, "version", NULL, 0, PLASMID_ITEM_REPLACE);
}
static void do_put_container(void) {
	plasmid_ref refs[2] = {named("cache/4"), named("container")};
	put(90, "outer", refs, 2, 0);
}
static void do_put_many(void) {
	plasmid_item items[3] = {item_of(77, "many/0", NULL, 0, 0), item_of(77, NULL, NULL, 0, 0),
	                         item_of(77, "many/1", NULL, 0, 0)};
	WELL(plasmid_put_many(store, items, 3));
}
/* A batch replaces two of the survivor's objects, one of them twice, and adds a name. Its values have these lengths. */
#define BATCH_NAMES 3
static const char *const BATCH[BATCH_NAMES] = {"cache/1", "many/0", "pinned"};
#define BATCH_BYTES 77

static void do_replace_many(void) {
	plasmid_item items[BATCH_NAMES + 1] = {item_of(0, BATCH[0], NULL, 0, PLASMID_ITEM_REPLACE)};
	for (int i = 0; i < BATCH_NAMES; i++)
		items[i + 1] = item_of(BATCH_BYTES, BATCH[i], NULL, 0, PLASMID_ITEM_REPLACE | PLASMID_ITEM_PIN_NAME);
	WELL(plasmid_put_many(store, items, BATCH_NAMES + 1));
}
static void die_replacing_many(void) {
	open_store();
	pause_here();
	do_replace_many();
}
static int32_t bytes_of(const char *label) {
	memcpy(plasmid_exchange_of(store)->name, label, strlen(label));
	return plasmid_peek_name(store, (uint32_t)strlen(label));
}
static void begin_counted_pin(void) {
	open_store();
	target = put(300, "version", NULL, 0, PLASMID_ITEM_PIN);
	WELL(plasmid_forget(store, token));
}
static void expect_target(void) {
	WELL(plasmid_put_if(store, 0, 0, 0, PLASMID_IF_UPDATE | PLASMID_IF_BOUND, REF(target)));
}
static void do_update(void) {
	expect_target();
	do_replace_pinned();
}
static void do_update_unpinned(void) {
	expect_target();
	do_replace_unpinned();
}
/* Returns the version that has the name. No other version is left. */
static const pm_entry *only_version(void) {
	const uint32_t bound = named("version").slot;
	for (uint32_t slot = 1; slot <= store->client->super->entries_used; slot++) {
		const pm_entry *entry = pm_entry_at(store->client, slot);
		if (pm_state_of(entry) == PLASMID_SEALED && (entry->bytes == 300 || entry->bytes == 310))
			CHECK(slot == bound);
	}
	return pm_entry_at(store->client, bound);
}
static void look_for_one_pinned_version(void) {
	CHECK(pm_entry_pinned(only_version()));
}
static void look_for_pin_until_replaced(void) {
	const pm_entry *entry = only_version();
	CHECK(pm_entry_pinned(entry) == (entry->bytes == 300));
}
static void look_for_both_or_none(void) {
	CHECK(bytes_of("many/0") == bytes_of("many/1"));
}
static void look_for_all_or_none(void) {
	int replaced = 0;
	for (int i = 0; i < BATCH_NAMES; i++)
		replaced += bytes_of(BATCH[i]) == BATCH_BYTES;
	CHECK(replaced == BATCH_NAMES || (replaced == 0 && bytes_of(BATCH[0]) == 140 && bytes_of(BATCH[2]) == 200));
}
static void look_for_all_replaced(void) {
	look_for_all_or_none();
	CHECK(bytes_of(BATCH[2]) == BATCH_BYTES);
}
static void do_create(void) {
	draft(500, "new", NULL, 0);
}
static void do_seal(void) {
	WELL(plasmid_seal(store, token));
}
static void do_abort(void) {
	WELL(plasmid_abort(store, token));
}
static void do_pin(void) {
	WELL(plasmid_pin(store, REF(target)));
}
static void do_unpin(void) {
	WELL(plasmid_unpin(store, REF(target)));
}
static void do_peer_pin(void) {
	WELL(plasmid_renew_peer_pins(store, 3600000));
	WELL(plasmid_track(store, REF(target), PLASMID_PEER_PIN_SET));
}
static void begin_peer_pinned(void) {
	begin_cached();
	do_peer_pin();
}
static void do_peer_unpin(void) {
	WELL(plasmid_track(store, REF(target), PLASMID_PEER_PIN_CLEAR));
}
static void do_refresh(void) {
	WELL(plasmid_touch(store, REF(target)));
}
static void do_expire(void) {
	WELL(plasmid_expire(store, REF(target), 0));
}
static void do_free(void) {
	WELL(plasmid_free(store, REF(target)));
}
static void do_hold(void) {
	WELL(plasmid_retain(store, REF(target)));
}
static void do_forget(void) {
	WELL(plasmid_forget(store, token));
}
static void do_lease(void) {
	WELL(plasmid_lease(store, REF(target)));
}
static void do_release(void) {
	plasmid_release(NULL, (void *)plasmid_context(store, token));
	WELL(plasmid_drain(store));
}
static void do_evict_many(void) {
	plasmid_span span = {.bytes = 600000};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
	WELL(plasmid_create(store, &item));
}
/* An object that only an evictable container retains is in the way. */
static void begin_in_the_way(void) {
	open_store();
	plasmid_span span = {.bytes = 500000};
	plasmid_item inner = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
	WELL(plasmid_put_many(store, &inner, 1));
	put(60, NULL, &inner.ref, 1, 0);
	WELL(plasmid_forget(store, token));
	WELL(plasmid_forget(store, inner.token));
}
static void do_take_back(void) {
	plasmid_span span = {.bytes = options.capacity - 4096};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
	CHECK(plasmid_create(store, &item) == PLASMID_E_STORE_FULL);
}
static void do_grow(void) {
	plasmid_span span = {.bytes = 1200000};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
	WELL(plasmid_create(store, &item));
}
static void do_trim(void) {
	WELL(trim_store(store));
}

/* A replaced version that only this process's handle keeps. It contains another object. */
static void begin_replaced(void) {
	open_store();
	const plasmid_ref inner = named("cache/1");
	put(300, "version", &inner, 1, PLASMID_ITEM_PIN_NAME);
	uint32_t first = token;
	do_replace_pinned();
	token = first;
}
static void do_put_transient(void) {
	put(300, NULL, NULL, 0, PLASMID_ITEM_TRANSIENT);
}
static void begin_transient(void) {
	open_store();
	do_put_transient();
}
static void begin_transient_draft(void) {
	open_store();
	plasmid_item item = item_of(300, NULL, NULL, 0, PLASMID_ITEM_TRANSIENT);
	const int32_t made = plasmid_create(store, &item);
	WELL(made);
	token = (uint32_t)made;
}

/* Leaves a free extent of two chunks in front of a pinned object, and more free space behind it. */
static void begin_gap(void) {
	open_store();
	plasmid_span spans[2] = {{.bytes = 720000}, {.bytes = 40000}};
	plasmid_item items[2];
	for (int i = 0; i < 2; i++)
		items[i] = (plasmid_item){.buffers = (uint64_t)(uintptr_t)&spans[i], .buffer_count = 1, .flags = PLASMID_ITEM_PIN};
	WELL(plasmid_put_many(store, items, 2));
	WELL(plasmid_free(store, REF(items[0].ref)));
}
static void do_housekeeping(void) {
	WELL(pm_housekeeping(store->client));
}
static void begin_idle(void) {
	begin_gap();
	do_housekeeping();
}
static void begin_hole(void) {
	begin_gap();
	do_trim();
	CHECK(pm_hole_granules(store->client, 0, store->client->super->committed) > 0);
}
/* Leaves tables and a name index that have grown once, and are nearly empty. */
static void begin_spare_rows(void) {
	static plasmid_ref refs[PM_FIRST_SLOTS + 8];
	open_store();
	for (uint32_t i = 0; i < sizeof refs / sizeof *refs; i++) {
		char label[16];
		snprintf(label, sizeof label, "row/%u", i);
		refs[i] = put(8, label, NULL, 0, 0);
		WELL(plasmid_forget(store, token));
	}
	for (uint32_t i = 0; i < sizeof refs / sizeof *refs; i++)
		WELL(plasmid_free(store, REF(refs[i])));
	do_housekeeping();
}
static void do_shrink_tables(void) {
	do_housekeeping();
	CHECK(store->client->super->entries_reserved == PM_FIRST_SLOTS);
}
static void do_fill_hole(void) {
	plasmid_span span = {.bytes = 600000};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
	WELL(plasmid_create(store, &item));
}

static void do_resize(void) {
	WELL(plasmid_resize(store, 4 * options.capacity));
}
static void do_reap(void) {
	WELL(plasmid_reap(store));
}
static void do_open(void) {
	open_store();
}
static void do_close(void) {
	WELL(plasmid_close(store));
}

static plasmid_ref put_room(uint32_t bytes) {
	plasmid_span span = {.bytes = bytes};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
	int32_t made = plasmid_create(store, &item);
	WELL(made);
	int32_t handle = plasmid_seal(store, (uint32_t)made);
	WELL(handle);
	plasmid_release(NULL, (void *)(uintptr_t)item.context);
	token = (uint32_t)handle;
	return plasmid_exchange_of(store)->ref;
}

/* Fills the store. Two objects are retained only by views, and one more object fits only if both are removed. */
static void begin_viewed(void) {
	open_store();
	put_room(700000);
	for (uint32_t i = 0; i < 2; i++) {
		target = put_room(90000);
		WELL(plasmid_lease(store, REF(target)));
		WELL(plasmid_forget(store, token));
	}
	plasmid_span span = {.bytes = 150000};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
	while (plasmid_create(store, &item) != PLASMID_E_STORE_FULL)
		;
}

static void do_privatize(void) {
	CHECK(plasmid_privatize(store, UINT64_MAX) > 0);
}

/* The client has a lease, a handle, a transient object and a draft when it is killed. */
static void die_holding(void) {
	begin_leased();
	WELL(plasmid_retain(store, REF(named("cache/3"))));
	do_put_transient();
	plasmid_ref refs[2] = {named("pinned"), named("cache/1")};
	draft(300, "draft", refs, 2);
	pause_here();
}

static void die_exporting(void) {
	begin_exported();
	WELL(plasmid_export(store, REF(named("cache/4")), PLASMID_EXPORT_OWNED, 0));
	pause_here();
}

static void die_putting(void) {
	open_store();
	pause_here();
	do_put_container();
}

/* A long operation yields the lock twice: to a waiter that has stopped sleeping, and to one that is woken but never
 * takes it. */
static void do_give_turns(void) {
	pm_client *client = store->client;
	WELL(pm_lock(client));
	client->super->lock |= PM_LOCK_WAITERS;
	WELL(pm_lock_yield(client));
	client->super->waking = 1;
	WELL(pm_lock_yield(client));
	CHECK(client->super->waking == 0);
	pm_unlock(client);
}

/* The lock is reserved for a starving waiter that has gone, and so is freed again. Then it is found reserved, as if that
 * waiter had died just after its wake-up. */
static void do_reserve_lock(void) {
	pm_client *client = store->client;
	pm_lock_queue *queue = &client->super->lock_queue;
	WELL(pm_lock(client));
	pm_lock_ticket ticket = pm_lock_queue_ticket(queue);
	pm_lock_queue_enter(queue, &ticket);
	queue->starving = 1;
	client->super->lock |= PM_LOCK_WAITERS;
	pm_unlock(client);
	CHECK(client->super->lock == 0 && queue->head == queue->tail);
	client->super->lock = PM_LOCK_RESERVED;
	WELL(pm_lock(client));
	pm_unlock(client);
}

static void die_freeing(void) {
	begin_container();
	pause_here();
	do_free();
}

/* ---- operations in a lane -------------------------------------------------------------------------------- */

#define LANE_BYTES 500u /* with a name, the largest size of which a 4 MiB store preallocates entries */

/* The lock has not been taken since the lane was used, so the operation did not fall back to it. */
static void was_in_lane(void) {
	CHECK(store->client->super->lanes != 0);
}

static void put_in_lane(const char *label, uint32_t flags) {
	target = put(LANE_BYTES, label, NULL, 0, flags);
	was_in_lane();
}

/* Leaves an unreferenced object named "own" in the eviction list, and a few preallocated entries. */
static void begin_lane(void) {
	open_store();
	for (uint32_t i = 0; i < 2 * PM_PREALLOCATION_SLOTS - 4; i++) {
		use_lane(store);
		put(LANE_BYTES, "own", NULL, 0, PLASMID_ITEM_REPLACE);
		WELL(plasmid_free(store, REF(named("own"))));
		do_stats(); /* settles the lane, so that the extent is not cached */
		WELL(plasmid_forget(store, token));
	}
	target = put(LANE_BYTES, "own", NULL, 0, 0);
	WELL(plasmid_forget(store, token));
	do_stats();
	use_lane(store);
}
static void do_lane_replace(void) {
	put_in_lane("own", PLASMID_ITEM_REPLACE | PLASMID_ITEM_PIN_NAME);
}
/* The extent of the survivor's object has a size that this store does not cache. */
static void do_lane_replace_other(void) {
	put_in_lane("cache/0", PLASMID_ITEM_REPLACE);
}
static void do_lane_put(void) {
	put_in_lane("new", 0);
}
static void do_lane_free(void) {
	do_free();
	was_in_lane();
}
static void do_lane_forget(void) {
	do_forget();
	was_in_lane();
}
static void do_lane_dispose(void) {
	collect(store, token);
	WELL(plasmid_drain(store));
	was_in_lane();
}
static void begin_lane_held(void) {
	begin_lane();
	do_lane_put();
}
static void do_lane_put_transient(void) {
	put_in_lane(NULL, PLASMID_ITEM_TRANSIENT);
}
static void begin_lane_transient(void) {
	begin_lane();
	do_lane_put_transient();
}
static void begin_lane_pinned(void) {
	begin_lane();
	do_lane_replace();
	do_lane_forget();
}
static void do_lane_update(void) {
	expect_target();
	do_lane_replace();
}
static void do_lane_update_unpinned(void) {
	expect_target();
	put_in_lane("own", PLASMID_ITEM_REPLACE);
}
static void begin_lane_freed(void) {
	begin_lane_held();
	do_lane_free();
	do_stats();
}
/* The lane has a slot that can take over the extent of the target, which has a handle. */
static void begin_lane_slot(void) {
	begin_lane_freed();
	do_lane_forget();
	do_lane_put();
	CHECK(store->client->lanes[store->client->slot].free_count == 1);
}
/* No entry is left, so the next put has to reuse a replaced object whose handle was collected. */
static void begin_lane_garbage(void) {
	begin_lane();
	pm_notifier_stop(store->client); /* it would end the handle first */
	do_lane_replace();
	const uint32_t garbage = token;
	do_lane_replace();
	do_lane_forget();
	while (store->client->records[store->client->slot].preallocated > 0)
		put_in_lane(NULL, 0);
	collect(store, garbage);
}
static void begin_lane_unsettled(void) {
	begin_lane_slot();
	do_lane_forget();
	do_lane_replace();
	do_lane_replace_other();
}
static void do_lane_return(void) {
	WELL(pm_lane_return(store->client));
}
static void die_in_lane(void) {
	begin_lane();
	pause_here();
	do_lane_replace();
}

/* The name has an object, the old or the new one. */
static void look_for_own(void) {
	named("own");
}
static void look_for_own_pinned(void) {
	CHECK(pm_entry_pinned(pm_entry_at(store->client, named("own").slot)));
}

/* ---- operations on shared structures ------------------------------------------------------------------- */

#define CLAIM(row) plasmid_claim(store, token, row, 0, 0, 1, 1, PLASMID_CLAIM_WAIT)

static void open_structure(uint32_t bytes, uint32_t references) {
	plasmid_structure structure = {.bytes = bytes, .references = references};
	memcpy(plasmid_exchange_of(store)->name, "\xffLjobs", 6);
	int32_t made = plasmid_structure_open(store, 6, &structure);
	WELL(made);
	token = (uint32_t)made;
}
static void do_open_structure(void) {
	open_structure(100, 2);
}
static void begin_structure(void) {
	open_store();
	do_open_structure();
	target = named("cache/2");
}
static void do_contain(void) {
	WELL(contain_object(store, token, 1, REF(target)));
}
static void begin_contained(void) {
	begin_structure();
	do_contain();
	target = named("cache/3");
}
static void do_contain_nothing(void) {
	WELL(contain_object(store, token, 1, 0, 0, 0, 0, 0));
}
static void begin_claims(void) {
	open_store();
	open_structure(PM_CLAIMS_AT + PLASMID_CLAIM_GROUP * PLASMID_CLAIM_BYTES, 0);
}
static void do_claim(void) {
	CHECK(CLAIM(0) == 1);
}
static void begin_claimed(void) {
	begin_claims();
	do_claim();
	CHECK(CLAIM(0) == 0); /* a thread that waits for itself */
}
static void do_end_claim(void) {
	WELL(plasmid_claim_end(store, token, 1, 0, 0));
}

static void do_join_claims(void) {
	CHECK(plasmid_claim(store, token, 2, 0, 0, 1, 2, PLASMID_CLAIM_JOIN) == 1);
}
static void begin_limits(void) {
	open_store();
	open_structure(PLASMID_LIMIT_GROUP_BYTES, 0);
	for (uint32_t key = 0; key < PLASMID_LIMIT_GROUP_KEYS; key++) {
		memcpy(plasmid_exchange_of(store)->name, &key, sizeof key);
		CHECK(take_uses(store, token, sizeof key, 1, 9, 3600000) == 1);
	}
}
static void do_limit_forgets_a_key(void) {
	memcpy(plasmid_exchange_of(store)->name, "new", 4);
	CHECK(take_uses(store, token, 4, 1, 9, 3600000) == 1);
}

/* A limiter of one group that can grow, with a window of 1,000 seconds. Its keys are numbers. */
static uint32_t overflow_token;
#define KEYS_OF_FULL_SHARD 56u /* 15 in rows, and 41 in a shard of the minimum size */

static void open_growing_limits(void) {
	plasmid_structure overflow = {.bytes = sizeof(plasmid_limit_overflow), .references = 2};
	open_structure(PLASMID_LIMIT_GROUP_BYTES, 0);
	memcpy(plasmid_exchange_of(store)->name, "\xffR+", 3);
	int32_t made = plasmid_structure_open(store, 3, &overflow);
	WELL(made);
	overflow_token = (uint32_t)made;
}
/* Returns the uses that the key has afterwards. With overflow 0, it does not use the shards. */
static uint32_t use_key(uint32_t overflow, uint32_t action, uint32_t key, uint32_t seconds_ago) {
	plasmid_limited limited;
	memcpy(plasmid_exchange_of(store)->name, &key, sizeof key);
	CHECK(plasmid_limit_use(store, token, overflow, action, sizeof key, 1, 9, 1000000, 0, 1e12 - 1000.0 * seconds_ago) ==
	      1);
	memcpy(&limited, plasmid_exchange_of(store), sizeof limited);
	return 9 - limited.remaining;
}
static void use_keys(uint32_t from, uint32_t to, uint32_t seconds_ago) {
	for (uint32_t key = from; key < to; key++)
		use_key(overflow_token, PLASMID_LIMIT_TAKE, key, seconds_ago);
}
static void begin_unused_limits(void) {
	open_store();
	open_growing_limits();
}
static void begin_full_group(void) {
	open_store();
	open_growing_limits();
	use_keys(0, PLASMID_LIMIT_GROUP_KEYS, 0);
}
static void begin_full_shard(void) {
	begin_full_group();
	use_keys(PLASMID_LIMIT_GROUP_KEYS, KEYS_OF_FULL_SHARD, 0);
}
static void begin_old_shard(void) {
	open_store();
	open_growing_limits();
	use_keys(0, 40, 1100);
	use_keys(40, KEYS_OF_FULL_SHARD, 500);
}
static void do_limit_adds_a_key(void) {
	use_keys(999, 1000, 0);
}
/* The keys [from, to) have their use, also without the shards. A new key has at most `inherited` uses of others. */
static void look_for_uses(uint32_t from, uint32_t to, uint32_t inherited) {
	plasmid_store *examiner = store;
	open_store();
	open_growing_limits();
	for (uint32_t key = from; key < to; key++)
		CHECK(use_key(overflow_token, PLASMID_LIMIT_PEEK, key, 0) == 1 && use_key(0, PLASMID_LIMIT_PEEK, key, 0) >= 1);
	CHECK(use_key(overflow_token, PLASMID_LIMIT_TAKE, 1000, 0) <= 1 + inherited);
	plasmid_release(NULL, (void *)plasmid_context(store, token));
	plasmid_release(NULL, (void *)plasmid_context(store, overflow_token));
	WELL(plasmid_close(store));
	store = examiner;
}
static void look_for_full_group(void) {
	look_for_uses(0, PLASMID_LIMIT_GROUP_KEYS, 1);
}
static void look_for_full_shard(void) {
	look_for_uses(0, KEYS_OF_FULL_SHARD, 0);
}
static void look_for_old_shard(void) {
	look_for_uses(40, KEYS_OF_FULL_SHARD, 0);
}

/* ---- operations on channels ------------------------------------------------------------------------------- */

#define CAPACITY 5u

static uint32_t receiver;
static uint64_t channel_context;
static uint32_t channel_mode;

static uint32_t open_channel_named(char letter, uint64_t *context) {
	const plasmid_channel header = {.capacity = CAPACITY, .mode = channel_mode, .changing = 1};
	plasmid_structure structure = {
			.bytes = PLASMID_CHANNEL_BYTES(CAPACITY), .references = CAPACITY, .first = sizeof header};
	memcpy(plasmid_exchange_of(store)->name,
	       "\xff"
	       "Cjobs",
	       6);
	plasmid_exchange_of(store)->name[2] = (uint8_t)letter;
	memcpy(plasmid_exchange_of(store)->data, &header, sizeof header);
	int32_t made = plasmid_structure_open(store, 6, &structure);
	WELL(made);
	*context = structure.context;
	return (uint32_t)made;
}
static void open_channel(void) {
	token = open_channel_named('j', &channel_context);
}
static void join_channel(void) {
	int32_t row = plasmid_channel_join(store, token, 0);
	WELL(row);
	receiver = (uint32_t)row;
}
/* The length of each message is its number. */
static void send_message(uint32_t number) {
	plasmid_message *message = (plasmid_message *)plasmid_exchange_of(store)->data;
	message->bytes = (int32_t)number;
	memset(message + 1, (uint8_t)number, number);
	CHECK(send_messages(store, token, 0, 0, 1) == 1);
}
static void begin_channel(void) {
	open_store();
	open_channel();
	for (uint32_t i = 1; i <= 3; i++)
		send_message(100 + i);
}
static void do_send(void) {
	send_message(104);
}
static void do_send_two(void) {
	uint8_t *at = plasmid_exchange_of(store)->data;
	for (int32_t number = 104; number <= 105; number++, at += sizeof(plasmid_message) + 104) {
		((plasmid_message *)at)->bytes = number;
		memset(at + sizeof(plasmid_message), number, (size_t)number);
	}
	CHECK(send_messages(store, token, 0, 0, 2) == 2);
}
static void do_join_channel(void) {
	join_channel();
}
static void begin_receiver(void) {
	begin_channel();
	join_channel();
}
static void do_fetch(void) {
	CHECK(plasmid_channel_receive(store, token, receiver, 2, 1) == 2);
}
/* Hands the first message to the application: see PLASMID_MESSAGE_TAKEN. */
static uint32_t give_first(uint32_t change) {
	const plasmid_message *message = (const plasmid_message *)plasmid_exchange_of(store)->data;
	int32_t r;
	uint32_t slot = pm_structure_slot(store, token, &r), row = message->row;
	uint8_t *bytes = pm_payload_writable(store->client, pm_entry_at(store->client, slot));
	pm_store((uint32_t *)(bytes + message->state_at), message->state + change);
	return row;
}
static void begin_taken(void) {
	begin_receiver();
	do_fetch();
	give_first(1);
}
static void begin_leased_message(void) {
	begin_receiver();
	do_fetch();
	target.slot = give_first(2);
}
static void do_settle(void) {
	CHECK(plasmid_channel_settle(store, token, receiver, target.slot, 0) == 1);
}
static void do_retry(void) {
	CHECK(plasmid_channel_settle(store, token, receiver, target.slot, 1) == 1);
}
static void do_leave(void) {
	WELL(plasmid_channel_leave(store, token, receiver, 0));
}

/* After the death, the channel has these messages in order, and works. */
static void receive_messages(uint32_t first, uint32_t least, uint32_t most) {
	uint32_t last = 0, count = 0;
	plasmid_store *examiner = store;
	open_store();
	open_channel();
	join_channel();
	while (plasmid_channel_receive(store, token, receiver, 1, 0) == 1) {
		const plasmid_message *message = (const plasmid_message *)plasmid_exchange_of(store)->data;
		const uint8_t *bytes = (const uint8_t *)(message + 1);
		CHECK(message->bytes > (int32_t)last && bytes[0] == (uint8_t)message->bytes);
		CHECK(count > 0 || message->bytes <= (int32_t)first);
		last = (uint32_t)message->bytes;
		count++;
		CHECK(plasmid_channel_settle(store, token, receiver, give_first(1), 0) == 1);
	}
	CHECK(count >= least && count <= most);
	WELL(plasmid_channel_look(store, token));
	CHECK(((const plasmid_channel_state *)plasmid_exchange_of(store)->data)->length == 0);
	for (uint32_t i = 1; i <= CAPACITY; i++)
		send_message(i);
	CHECK(plasmid_channel_receive(store, token, receiver, CAPACITY + 1, 0) == CAPACITY);
	WELL(plasmid_check(store));
	plasmid_release(NULL, (void *)(uintptr_t)channel_context);
	WELL(plasmid_close(store));
	store = examiner;
}
/* No other receiver got the messages of the fan-out channel, so they are dropped with the receiver. */
static void look_for_none(void) {
	channel_mode = PLASMID_CHANNEL_FANOUT;
	plasmid_store *examiner = store;
	open_store();
	open_channel();
	join_channel();
	WELL(plasmid_channel_look(store, token));
	CHECK(((const plasmid_channel_state *)plasmid_exchange_of(store)->data)->length == 0);
	for (uint32_t i = 1; i <= CAPACITY; i++)
		send_message(i);
	for (uint32_t i = 1; i <= CAPACITY; i++)
		CHECK(plasmid_channel_receive(store, token, receiver, 1, 0) == 1);
	WELL(plasmid_check(store));
	plasmid_release(NULL, (void *)(uintptr_t)channel_context);
	WELL(plasmid_close(store));
	store = examiner;
}
static void begin_fan_out(void) {
	channel_mode = PLASMID_CHANNEL_FANOUT;
	open_store();
	open_channel();
	join_channel();
	for (uint32_t i = 1; i <= 3; i++)
		send_message(100 + i);
}
static void do_receive_one(void) {
	CHECK(plasmid_channel_receive(store, token, receiver, 1, 1) == 1);
}
static void look_for_all(void) {
	receive_messages(101, 3, 3);
}
static void look_for_sent(void) {
	receive_messages(101, 3, 4);
}
static void look_for_two_sent(void) {
	receive_messages(101, 3, 5);
}
static void look_for_taken(void) {
	receive_messages(102, 2, 2);
}
static void look_for_settled(void) {
	receive_messages(102, 2, 3);
}

/* ---- delays, suspects and dead letters --------------------------------------------------------------------- */

#define HOUR_MS 3600000u

static uint32_t dead_letters;

static void send_later(uint32_t number, uint32_t delay_ms) {
	plasmid_message *message = (plasmid_message *)plasmid_exchange_of(store)->data;
	message->bytes = (int32_t)number;
	memset(message + 1, (uint8_t)number, number);
	CHECK(plasmid_channel_send_after(store, token, 0, 0, 1, delay_ms) == 1);
}
static void advance_clock(uint32_t ms) {
	int32_t r;
	uint8_t *bytes = pm_payload_writable(store->client, pm_entry_at(store->client, pm_structure_slot(store, token, &r)));
	*(uint32_t *)(bytes + PLASMID_CHANNEL_LEAD_AT) += ms;
}
static void begin_delayed(void) {
	open_store();
	open_channel();
	join_channel();
	for (uint32_t i = 3; i >= 1; i--)
		send_later(100 + i, i * HOUR_MS);
}
static void do_send_later(void) {
	send_later(104, 4 * HOUR_MS);
}
static void begin_due(void) {
	begin_delayed();
	advance_clock(2 * HOUR_MS + 1000);
}
static void do_retry_later(void) {
	CHECK(plasmid_channel_retry_after(store, token, receiver, target.slot, HOUR_MS) == 1);
}
/* An isolating receiver leases the first two messages, for an hour. */
static void begin_two_leased(void) {
	begin_channel();
	int32_t row = plasmid_channel_join(store, token, PLASMID_CHANNEL_ISOLATING_RECEIVER);
	WELL(row);
	receiver = (uint32_t)row;
	for (int i = 0; i < 2; i++) {
		do_receive_one();
		target.slot = give_first(2);
		CHECK(plasmid_channel_limit_lease(store, token, receiver, target.slot, HOUR_MS) == 1);
	}
}
static void begin_expired(void) {
	begin_two_leased();
	advance_clock(2 * HOUR_MS);
}
static void do_look(void) {
	WELL(plasmid_channel_look(store, token));
}
static void begin_dead_letter(void) {
	uint64_t context;
	begin_leased_message();
	dead_letters = open_channel_named('d', &context);
}
static void do_reject(void) {
	CHECK(reject_message(store, token, receiver, target.slot, dead_letters) == 1);
}

static plasmid_queued listed[CAPACITY];

static int32_t list_channel(uint32_t channel) {
	plasmid_channel_query query = {.structure = channel, .end = CAPACITY};
	return plasmid_channel_list(store, &query, 1, listed, CAPACITY);
}
/* Stores `number` bytes with that value. */
static plasmid_ref put_number(uint32_t number) {
	memset(plasmid_exchange_of(store)->data, (uint8_t)number, number);
	WELL(plasmid_put_small(store, number));
	return plasmid_exchange_of(store)->ref;
}
static plasmid_ref failure;

static void begin_failure(void) {
	static const char table_name[] = "\377Fdobs\00001024";
	plasmid_structure table = {.bytes = 8, .references = CAPACITY, .flags = PLASMID_ITEM_PIN_NAME};
	begin_dead_letter();
	memcpy(plasmid_exchange_of(store)->name, table_name, sizeof table_name - 1);
	WELL(plasmid_structure_open(store, sizeof table_name - 1, &table));
	failure = put_number(9);
}
static void do_reject_with_failure(void) {
	CHECK(plasmid_channel_fail(store, token, receiver, target.slot, dead_letters, &failure, 0) == 1);
}
static void do_reject_within_share(void) {
	CHECK(plasmid_channel_fail(store, token, receiver, target.slot, dead_letters, &failure, PLASMID_FAIL_WITHIN_SHARE) ==
	      1);
}
static void begin_requeue(void) {
	begin_failure();
	do_reject_with_failure();
	CHECK(list_channel(dead_letters) == 1 && listed[0].failure.slot != 0);
}
static void do_requeue(void) {
	CHECK(plasmid_channel_move(store, dead_letters, listed, token) == 1);
}
static void do_purge(void) {
	CHECK(plasmid_channel_purge(store, token) == 3);
}
static void begin_restore(void) {
	open_store();
	open_channel();
	for (uint32_t i = 0; i < 2; i++)
		listed[i] = (plasmid_queued){.order = i + 1, .attempts = 4, .due_ms = i, .ref = put_number(101 + i)};
}
static void do_restore_messages(void) {
	plasmid_channel_load load = {.snapshot = 7};
	CHECK(plasmid_channel_restore(store, token, &load, listed, 2) == 0 && load.restored == 2);
}

typedef struct delivery {
	uint32_t count, attempts;
} delivery;

/* Lets all delays expire, empties a channel, and adds its messages to `found`, which is indexed by number - 101. */
static void drain(char letter, delivery found[4]) {
	plasmid_store *examiner = store;
	open_store();
	token = open_channel_named(letter, &channel_context);
	join_channel();
	advance_clock(5 * HOUR_MS);
	while (plasmid_channel_receive(store, token, receiver, 1, 0) == 1) {
		const plasmid_message *message = (const plasmid_message *)plasmid_exchange_of(store)->data;
		uint32_t i = (uint32_t)message->bytes - 101;
		CHECK(i < 4 && *(const uint8_t *)(message + 1) == 101 + i);
		found[i].count++;
		found[i].attempts = message->attempts;
		CHECK(plasmid_channel_settle(store, token, receiver, give_first(1), 0) == 1);
	}
	do_look();
	CHECK(((const plasmid_channel_state *)plasmid_exchange_of(store)->data)->length == 0);
	WELL(plasmid_check(store));
	plasmid_release(NULL, (void *)(uintptr_t)channel_context);
	WELL(plasmid_close(store));
	store = examiner;
}
/* No message is lost or duplicated, and none is charged with an attempt. */
static void look_for_unattempted(void) {
	delivery found[4] = {0};
	drain('j', found);
	for (int i = 0; i < 3; i++)
		CHECK(found[i].count == 1 && found[i].attempts == 1);
	CHECK(found[3].count <= 1);
}
static void look_for_retried(void) {
	delivery found[4] = {0};
	drain('j', found);
	for (int i = 0; i < 3; i++)
		CHECK(found[i].count == 1 && found[i].attempts == (i == 0 ? 2 : 1));
}
static void look_in_both_channels(void) {
	delivery found[4] = {0};
	drain('d', found);
	drain('j', found);
	for (int i = 0; i < 3; i++)
		CHECK(found[i].count == 1);
}
static void look_for_failure(void) {
	plasmid_store *examiner = store;
	open_store();
	token = open_channel_named('d', &channel_context);
	CHECK(list_channel(token) == 0 || listed[0].failure.slot != 0);
	plasmid_release(NULL, (void *)(uintptr_t)channel_context);
	WELL(plasmid_close(store));
	store = examiner;
	look_in_both_channels();
}
static void look_for_purged(void) {
	receive_messages(103, 0, 3);
}
/* A receiver takes what has arrived before another loader repeats the call. */
static void look_for_restored_messages(void) {
	delivery found[4] = {0};
	plasmid_store *examiner = store;
	drain('j', found);
	begin_restore();
	do_restore_messages();
	plasmid_release(NULL, (void *)(uintptr_t)channel_context);
	WELL(plasmid_close(store));
	store = examiner;
	drain('j', found);
	for (int i = 0; i < 2; i++)
		CHECK(found[i].count == 1 && found[i].attempts == 5);
}

/* ---- operations on promised objects ----------------------------------------------------------------- */

static void do_promise(void) {
	plasmid_remote rows[2] = {row_of(2, ELSEWHERE), row_of(9, ELSEWHERE)};
	WELL(plasmid_promise(store, rows, 2));
}
static void do_promise_first(void) {
	plasmid_remote row = row_of(9, 0);
	WELL(plasmid_promise(store, &row, 1));
}
static void begin_promise(void) {
	open_store();
	target = row_of(2, 0).ref;
}
static void do_promise_new(void) {
	WELL(plasmid_promise_new(store));
}
static void do_fulfil(void) {
	memset(plasmid_exchange_of(store)->data, (uint8_t)700, 700);
	WELL(plasmid_fulfil(store, REF(target), 700));
}
static void do_fulfil_many(void) {
	const plasmid_ref refs[2] = {target, target};
	const int32_t lengths[2] = {700, 1};
	int32_t codes[2];
	uint8_t *payload = memset(plasmid_exchange_of(store)->data, (uint8_t)700, 701);
	WELL(plasmid_fulfil_many(store, refs, lengths, payload, 2, codes));
	CHECK(codes[0] == 0 && codes[1] == PLASMID_E_ALREADY_SEALED);
}
static void do_receive(void) {
	plasmid_item item = draft_for(store, target, 700, NULL, 0);
	WELL(item.status);
	token = item.token;
	memset((void *)(uintptr_t)item.room, (uint8_t)700, 700);
}
static void begin_receiving(void) {
	begin_promise();
	do_receive();
}
static void begin_receiving_refs(void) {
	begin_promise();
	plasmid_ref refs[2] = {row_of(1, 0).ref, named("cache/1")};
	plasmid_item item = draft_for(store, target, 700, refs, 2);
	WELL(item.status);
	token = item.token;
	memset((void *)(uintptr_t)item.room, (uint8_t)700, 700);
}
static void begin_last_promise(void) {
	open_store();
	promise(store, 9, ELSEWHERE, &token);
}
static void do_request(void) {
	CHECK(plasmid_watch(store, REF(target)) == 1);
}
static void do_fail(void) {
	WELL(plasmid_fail(store, REF(target), PLASMID_E_LOST));
}
/* An object that the dead client had promised is lost with it, so the operation starts with the promise. */
static void do_redirect(void) {
	plasmid_home home = {.node = ELSEWHERE, .slot = 77};
	plasmid_ref own = promise(store, 9, 0, &token);
	WELL(plasmid_redirect(store, REF(own), &home));
}
static void begin_copy(void) {
	open_store();
	target = row_of(3, 0).ref;
}
static void do_evict(void) {
	WELL(plasmid_evict(store, REF(target)));
}
static void begin_large_copy(void) {
	begin_promise();
	WELL(plasmid_forget(store, fetch(2, 600000, NULL, 0)));
}
static void die_receiving(void) {
	begin_receiving_refs();
	pause_here();
	do_seal();
}

typedef struct operation {
	const char *what;
	void (*prepare)(void), (*act)(void);
	void (*dead)(void);        /* the operation of a client that died before */
	uint32_t changes;          /* number of changes under the lock before it died; 0: when it paused */
	uint32_t max_objects, mib; /* of the store, if not the smallest */
	bool told;                 /* the survivor is subscribed to events */
	bool promises;             /* the survivor retains promised objects */
	bool sums;                 /* the store has checksums */
	bool moves_pins;           /* the pins of the object that it removes change first; `look` must check them */
	void (*look)(void);        /* additional checks after the death */
} operation;

#define UNTIL_COMMITTED UINT32_MAX /* for `changes`: it dies as soon as it has committed a batch */
#define LANE .max_objects = 8192, .mib = 4, .look = look_for_own

static const operation OPERATIONS[] = {
		{.what = "put, small", .prepare = begin, .act = do_put_small},
		{.what = "put, named, replaces", .prepare = begin, .act = do_put_named},
		{.what = "put, named, replaces through a draft", .prepare = begin, .act = do_put_named_draft},
		{.what = "put, named, takes over", .prepare = begin_full, .act = do_put_new_name},
		{.what = "update",
     .prepare = begin_counted_pin,
     .act = do_update,
     .moves_pins = true,
     .look = look_for_one_pinned_version},
		{.what = "update, asks for no pin",
     .prepare = begin_counted_pin,
     .act = do_update_unpinned,
     .moves_pins = true,
     .look = look_for_one_pinned_version},
		{.what = "update, keeps name's pin",
     .prepare = begin_name_pinned,
     .act = do_update,
     .look = look_for_one_pinned_version},
		{.what = "update, ends name's pin",
     .prepare = begin_name_pinned,
     .act = do_update_unpinned,
     .look = look_for_pin_until_replaced},
		{.what = "put, transient", .prepare = begin, .act = do_put_transient},
		{.what = "put, moves a name's pin", .prepare = begin_name_pinned, .act = do_replace_pinned},
		{.what = "put, ends a name's pin", .prepare = begin_name_pinned, .act = do_replace_unpinned},
		{.what = "put, contains", .prepare = begin, .act = do_put_container},
		{.what = "put, many", .prepare = begin, .act = do_put_many, .look = look_for_both_or_none},
		{.what = "put, many, replaces",
     .prepare = begin,
     .act = do_replace_many,
     .told = true,
     .look = look_for_all_or_none},
		{.what = "recover, a batch",
     .act = do_open,
     .dead = die_replacing_many,
     .changes = UNTIL_COMMITTED,
     .told = true,
     .look = look_for_all_replaced},
		{.what = "put, takes over", .prepare = begin_full, .act = do_put_small},
		{.what = "create", .prepare = begin, .act = do_create},
		{.what = "create, splits", .prepare = begin_ragged, .act = do_create},
		{.what = "create, evicts", .prepare = begin_full, .act = do_evict_many},
		{.what = "create, evicts container", .prepare = begin_in_the_way, .act = do_evict_many},
		{.what = "seal", .prepare = begin_draft, .act = do_seal},
		{.what = "seal, transient", .prepare = begin_transient_draft, .act = do_seal},
		{.what = "seal, contains", .prepare = begin_container_draft, .act = do_seal},
		{.what = "lock, gives turns", .prepare = begin, .act = do_give_turns},
		{.what = "lock, reserved", .prepare = begin, .act = do_reserve_lock},
		{.what = "abort", .prepare = begin_draft, .act = do_abort},
		{.what = "pin", .prepare = begin_cached, .act = do_pin},
		{.what = "unpin", .prepare = begin_pinned, .act = do_unpin},
		{.what = "export", .prepare = begin_exported, .act = do_export},
		{.what = "export, for JSON", .prepare = begin_cached, .act = do_export_shared},
		{.what = "peer pin", .prepare = begin_cached, .act = do_peer_pin},
		{.what = "peer unpin", .prepare = begin_peer_pinned, .act = do_peer_unpin},
		{.what = "adopt", .prepare = begin_exported, .act = do_adopt},
		{.what = "unpin, JSON's", .prepare = begin_shared, .act = do_unpin},
		{.what = "stats, a pin is over", .prepare = begin_over, .act = do_stats},
		{.what = "free, exported", .prepare = begin_exported, .act = do_free},
		{.what = "part, owns a pin", .prepare = begin_shared, .act = do_close},
		{.what = "part, merges weak pins", .prepare = begin_weak_and_shared, .act = do_close},
		{.what = "end weak pins", .prepare = begin_weak, .act = do_end_weak},
		{.what = "reap, owned a pin", .prepare = begin, .act = do_reap, .dead = die_exporting},
		{.what = "refresh", .prepare = begin_cached, .act = do_refresh},
		{.what = "expire", .prepare = begin_cached, .act = do_expire},
		{.what = "free", .prepare = begin_cached, .act = do_free},
		{.what = "free, contains", .prepare = begin_container, .act = do_free},
		{.what = "free, coalesces", .prepare = begin_ragged, .act = do_free},
		{.what = "hold", .prepare = begin_cached, .act = do_hold},
		{.what = "drop", .prepare = begin_held, .act = do_forget},
		{.what = "lease", .prepare = begin_cached, .act = do_lease},
		{.what = "release", .prepare = begin_leased, .act = do_release},
		{.what = "privatize", .prepare = begin_viewed, .act = do_privatize},
		{.what = "privatize, told of", .prepare = begin_viewed, .act = do_privatize, .told = true},
		{.what = "trim", .prepare = begin_full, .act = do_trim},
		{.what = "trim, makes a hole", .prepare = begin_gap, .act = do_trim},
		{.what = "sweep, marks", .prepare = begin_gap, .act = do_housekeeping},
		{.what = "sweep, shrinks the tables", .prepare = begin_spare_rows, .act = do_shrink_tables, .max_objects = 4096},
		{.what = "sweep, returns", .prepare = begin_idle, .act = do_housekeeping},
		{.what = "create, fills a hole", .prepare = begin_hole, .act = do_fill_hole},
		{.what = "drop, replaced", .prepare = begin_replaced, .act = do_forget, .told = true},
		{.what = "drop, transient", .prepare = begin_transient, .act = do_forget},
		{.what = "resize", .prepare = begin, .act = do_resize},
		{.what = "resize, full", .prepare = begin_full, .act = do_resize},
		{.what = "join", .act = do_open},
		{.what = "part", .prepare = begin_held, .act = do_close},
		{.what = "put, preallocates", .prepare = begin_before_preallocation, .act = do_put_small, .max_objects = 8192},
		{.what = "put, preallocated", .prepare = begin_preallocated, .act = do_put_small, .max_objects = 8192},
		{.what = "drop, preallocated", .prepare = begin_preallocated, .act = do_forget, .max_objects = 8192},
		{.what = "create, takes back", .prepare = begin_preallocated, .act = do_take_back, .max_objects = 8192},
		{.what = "detach, with preallocated entries", .prepare = begin_preallocated, .act = do_close, .max_objects = 8192},
		{.what = "checksums, the first", .prepare = begin_preallocated, .act = do_add_sums, .max_objects = 8192},
		{.what = "put, summed", .prepare = begin, .act = do_put_named, .sums = true},
		{.what = "put, preallocated, summed",
     .prepare = begin_preallocated,
     .act = do_put_small,
     .max_objects = 8192,
     .sums = true},
		{.what = "seal, summed", .prepare = begin_draft, .act = do_seal, .sums = true},
		{.what = "create, grows", .prepare = begin, .act = do_grow, .mib = 2},
		{.what = "put, over its quota", .prepare = begin_quota, .act = do_put_over_quota},
		{.what = "put, told of", .prepare = begin, .act = do_put_small, .told = true},
		{.what = "put, replaces, told", .prepare = begin, .act = do_put_named, .told = true},
		{.what = "put, takes over, told", .prepare = begin_full, .act = do_put_small, .told = true},
		{.what = "create, evicts, told", .prepare = begin_full, .act = do_evict_many, .told = true},
		{.what = "free, told of", .prepare = begin_container, .act = do_free, .told = true},
		{.what = "reap, told of", .prepare = begin, .act = do_reap, .dead = die_holding, .told = true},
		{.what = "recover, told", .act = do_open, .dead = die_putting, .changes = 40, .told = true},
		{.what = "subscribe", .prepare = begin_preallocated, .act = do_subscribe, .max_objects = 8192},
		{.what = "unsubscribe", .prepare = begin_subscribed, .act = do_unsubscribe},
		{.what = "part, subscribed", .prepare = begin_subscribed, .act = do_close},
		{.what = "reap", .prepare = begin, .act = do_reap, .dead = die_holding},
		{.what = "recover, early", .act = do_open, .dead = die_putting, .changes = 2},
		{.what = "recover, half-way", .act = do_open, .dead = die_putting, .changes = 40},
		{.what = "recover, freeing", .act = do_open, .dead = die_freeing, .changes = 6},
		{.what = "lane, put", .prepare = begin_lane, .act = do_lane_put, LANE},
		{.what = "lane, put, transient", .prepare = begin_lane, .act = do_lane_put_transient, LANE},
		{.what = "lane, drop, transient", .prepare = begin_lane_transient, .act = do_lane_forget, LANE},
		{.what = "lane, update",
     .prepare = begin_lane_pinned,
     .act = do_lane_update,
     .max_objects = 8192,
     .mib = 4,
     .look = look_for_own_pinned},
		{.what = "lane, update, ends pin", .prepare = begin_lane_pinned, .act = do_lane_update_unpinned, LANE},
		{.what = "lane, replace", .prepare = begin_lane, .act = do_lane_replace, LANE},
		{.what = "lane, replace, summed", .prepare = begin_lane, .act = do_lane_replace, LANE, .sums = true},
		{.what = "lane, replace, defers", .prepare = begin_lane, .act = do_lane_replace_other, LANE},
		{.what = "lane, replace, drains", .prepare = begin_lane_garbage, .act = do_lane_replace, LANE},
		{.what = "lane, free", .prepare = begin_lane, .act = do_lane_free, .max_objects = 8192, .mib = 4},
		{.what = "lane, free, moves extent", .prepare = begin_lane_slot, .act = do_lane_free, LANE},
		{.what = "lane, drop", .prepare = begin_lane_held, .act = do_lane_forget, LANE},
		{.what = "lane, drop, freed", .prepare = begin_lane_freed, .act = do_lane_forget, LANE},
		{.what = "lane, dispose", .prepare = begin_lane_freed, .act = do_lane_dispose, LANE},
		{.what = "lane, settle", .prepare = begin_lane_unsettled, .act = do_lane_return, LANE},
		{.what = "recover, a lane", .act = do_open, .dead = die_in_lane, .changes = 16, LANE},
		{.what = "structure, a new one", .prepare = begin, .act = do_open_structure},
		{.what = "contain", .prepare = begin_structure, .act = do_contain},
		{.what = "contain, another", .prepare = begin_contained, .act = do_contain},
		{.what = "contain, nothing", .prepare = begin_contained, .act = do_contain_nothing},
		{.what = "part, has a structure", .prepare = begin_contained, .act = do_close},
		{.what = "claim", .prepare = begin_claims, .act = do_claim},
		{.what = "claim, ends", .prepare = begin_claimed, .act = do_end_claim},
		{.what = "claims, joined", .prepare = begin_claimed, .act = do_join_claims},
		{.what = "limit, forgets a key", .prepare = begin_limits, .act = do_limit_forgets_a_key},
		{.what = "limit, pins", .prepare = begin_unused_limits, .act = do_limit_adds_a_key},
		{.what = "limit, overflows", .prepare = begin_full_group, .act = do_limit_adds_a_key, .look = look_for_full_group},
		{.what = "limit, grows", .prepare = begin_full_shard, .act = do_limit_adds_a_key, .look = look_for_full_shard},
		{.what = "limit, sweeps", .prepare = begin_old_shard, .act = do_limit_adds_a_key, .look = look_for_old_shard},
		{.what = "channel, send", .prepare = begin_channel, .act = do_send, .look = look_for_sent},
		{.what = "channel, send two", .prepare = begin_channel, .act = do_send_two, .look = look_for_two_sent},
		{.what = "channel, join", .prepare = begin_channel, .act = do_join_channel, .look = look_for_all},
		{.what = "channel, receive", .prepare = begin_receiver, .act = do_fetch, .look = look_for_all},
		{.what = "channel, receive more", .prepare = begin_taken, .act = do_fetch, .look = look_for_taken},
		{.what = "channel, settle", .prepare = begin_leased_message, .act = do_settle, .look = look_for_settled},
		{.what = "channel, retry", .prepare = begin_leased_message, .act = do_retry, .look = look_for_all},
		{.what = "channel, leave", .prepare = begin_leased_message, .act = do_leave, .look = look_for_all},
		{.what = "channel, part", .prepare = begin_leased_message, .act = do_close, .look = look_for_all},
		{.what = "channel, send later", .prepare = begin_delayed, .act = do_send_later, .look = look_for_unattempted},
		{.what = "channel, receive due", .prepare = begin_due, .act = do_fetch, .look = look_for_unattempted},
		{.what = "channel, retry later", .prepare = begin_leased_message, .act = do_retry_later, .look = look_for_retried},
		{.what = "channel, abandon two", .prepare = begin_two_leased, .act = do_leave, .look = look_for_unattempted},
		{.what = "channel, leases expire", .prepare = begin_expired, .act = do_look, .look = look_for_unattempted},
		{.what = "channel, dead letter", .prepare = begin_dead_letter, .act = do_reject, .look = look_in_both_channels},
		{.what = "channel, failure", .prepare = begin_failure, .act = do_reject_with_failure, .look = look_for_failure},
		{.what = "channel, undecodable", .prepare = begin_failure, .act = do_reject_within_share, .look = look_for_failure},
		{.what = "channel, requeue", .prepare = begin_requeue, .act = do_requeue, .look = look_for_failure},
		{.what = "channel, purge", .prepare = begin_channel, .act = do_purge, .look = look_for_purged},
		{.what = "channel, restore",
     .prepare = begin_restore,
     .act = do_restore_messages,
     .look = look_for_restored_messages},
		{.what = "fan out, send", .prepare = begin_fan_out, .act = do_send, .look = look_for_none},
		{.what = "fan out, receive", .prepare = begin_fan_out, .act = do_receive_one, .look = look_for_none},
		{.what = "fan out, leave", .prepare = begin_fan_out, .act = do_leave, .look = look_for_none},
		{.what = "promise", .prepare = begin, .act = do_promise, .promises = true},
		{.what = "promise, the first", .prepare = begin, .act = do_promise_first},
		{.what = "promise, new", .prepare = begin, .act = do_promise_new, .promises = true},
		{.what = "fulfil", .prepare = begin_promise, .act = do_fulfil, .promises = true},
		{.what = "fulfil, many", .prepare = begin_promise, .act = do_fulfil_many, .promises = true},
		{.what = "drop, a promise's last", .prepare = begin_last_promise, .act = do_forget, .promises = true},
		{.what = "request", .prepare = begin_promise, .act = do_request, .promises = true},
		{.what = "fail", .prepare = begin_promise, .act = do_fail, .promises = true},
		{.what = "redirect", .prepare = open_store, .act = do_redirect, .promises = true},
		{.what = "free, promised", .prepare = begin_promise, .act = do_free, .promises = true},
		{.what = "receive", .prepare = begin_promise, .act = do_receive, .promises = true},
		{.what = "seal, promised, summed", .prepare = begin_receiving, .act = do_seal, .promises = true, .sums = true},
		{.what = "seal, promised", .prepare = begin_receiving, .act = do_seal, .promises = true},
		{.what = "seal, promised, contains", .prepare = begin_receiving_refs, .act = do_seal, .promises = true},
		{.what = "abort, promised", .prepare = begin_receiving, .act = do_abort, .promises = true},
		{.what = "free, being received", .prepare = begin_receiving, .act = do_free, .promises = true},
		{.what = "evict, a copy", .prepare = begin_copy, .act = do_evict, .promises = true},
		{.what = "create, drops a copy", .prepare = begin_large_copy, .act = do_evict_many, .promises = true},
		{.what = "reap, was receiving", .prepare = begin, .act = do_reap, .dead = die_receiving, .promises = true},
		{.what = "recover, receiving", .act = do_open, .dead = die_receiving, .changes = 20, .promises = true},
};

/* ---- checks after a death ----------------------------------------------------------------------------- */

/* Compares the objects before and after: which are gone, and which are new. */
typedef struct findings {
	bool missing[MOST], repinned[MOST];
	picture fresh;
} findings;

static void compare(const picture *before, const picture *now, findings *out) {
	memset(out, 0, sizeof *out);
	for (uint32_t i = 0; i < before->count; i++) {
		const object *was = &before->objects[i], *is = find(now, was);
		if (is == NULL) {
			out->missing[i] = true;
			continue;
		}
		CHECK(is->leased == was->leased && is->handled == was->handled);
		CHECK(is->pins + 1 >= was->pins && is->pins <= was->pins + 1);
		out->repinned[i] = is->pins != was->pins;
	}
	for (uint32_t i = 0; i < now->count; i++)
		if (find(before, &now->objects[i]) == NULL)
			out->fresh.objects[out->fresh.count++] = now->objects[i];
}

/* Nothing of the dead process is left: no draft, lease or handle, and no transient object that only it kept. No object is
 * in a hole. */
static void nothing_of_the_dead(const segment_view *view, uint32_t self) {
	uint64_t living = 1ull << SURVIVOR | 1ull << self;
	for (uint32_t slot = 1; slot <= view->super->entries_reserved; slot++) {
		const pm_entry *entry = entry_at(view, slot);
		CHECK(((holder_bits_at(view, slot)[0] | handles_at(view, slot)) & ~living) == 0);
		CHECK(pm_word_state(entry->word) != PLASMID_CREATED);
		if (pm_word_state(entry->word) != PLASMID_SEALED)
			continue;
		CHECK(as_written(view, entry));
		CHECK(!pm_entry_transient(entry) || !pm_evictable(entry));
		CHECK(pm_hole_granules(store->client, entry->start, entry->start + entry->granules) == 0);
	}
}

/* Counts the events in the ring that report the object's seal or removal. */
static uint32_t times_told(const segment_view *view, const object *of, bool end) {
	const pm_event *events = (const pm_event *)(view->base + view->super->plan.events_at);
	uint32_t times = 0;
	for (uint64_t cell = view->super->event_tail; cell < view->super->event_head;) {
		const pm_event *event = &events[cell % PM_EVENT_CELLS];
		bool is_end = event->kind == PLASMID_KIND_EVICT || event->kind == PLASMID_KIND_FREE;
		bool is_seal = event->kind == PLASMID_KIND_SEAL;
		times += memcmp(event->id, of->id, sizeof of->id) == 0 && (end ? is_end : is_seal);
		cell += 1 + (event->name_bytes + sizeof *event - 1) / sizeof *event;
	}
	return times;
}

/* The ring has each event exactly once, and no false event. So a subscriber knows exactly which objects exist. */
static void told_the_truth(const segment_view *view, const picture *before, const findings *found) {
	for (uint32_t i = 0; i < before->count; i++)
		CHECK(times_told(view, &before->objects[i], true) == found->missing[i]);
	for (uint32_t i = 0; i < found->fresh.count; i++) {
		CHECK(times_told(view, &found->fresh.objects[i], false) == 1);
		CHECK(times_told(view, &found->fresh.objects[i], true) == 0);
	}
	const pm_event *events = (const pm_event *)(view->base + view->super->plan.events_at);
	for (uint64_t cell = view->super->event_tail; cell < view->super->event_head;) {
		const pm_event *event = &events[cell % PM_EVENT_CELLS];
		object sealed = {0};
		memcpy(sealed.id, event->id, sizeof sealed.id);
		if (event->kind == PLASMID_KIND_SEAL && times_told(view, &sealed, true) == 0)
			CHECK(find(before, &sealed) != NULL || find(&found->fresh, &sealed) != NULL);
		cell += 1 + (event->name_bytes + sizeof *event - 1) / sizeof *event;
	}
}

static const operation *now_stepped;

/* Every payload that has a checksum has the right one. */
static void verify_payloads(void) {
	plasmid_payload_check check = {.bytes = 0};
	plasmid_object_row row;
	plasmid_stats stats;
	WELL(plasmid_stats_of(store, &stats));
	do
		CHECK(stats.checksums == 0 || plasmid_check_payloads(store, 0, &check, &row, 1) == 0);
	while (check.cursor != 0);
	CHECK(!now_stepped->sums || (check.verified > 0 && check.unchecked == 0));
}

static void work_as_before(void) {
	for (uint32_t i = 0; i < 3; i++) {
		do_put_small();
		target = put(60 + i, "later", NULL, 0, PLASMID_ITEM_REPLACE);
		WELL(plasmid_pin(store, REF(target)));
		WELL(plasmid_lease(store, REF(target)));
		WELL(plasmid_free(store, REF(target)));
	}
	WELL(plasmid_seal(store, draft(1500, NULL, NULL, 0)));
	WELL(plasmid_check(store));
	verify_payloads();
}

static void free_everything(const segment_view *view) {
	picture all;
	plasmid_stats stats;
	take_picture(view, &all);
	for (uint32_t i = 0; i < all.count; i++) {
		const object *at = &all.objects[i];
		const int32_t r = plasmid_free(store, at->slot, at->id[0], at->id[1], at->id[2], at->id[3]);
		if (r != PLASMID_E_LOST || !at->is_transient) /* otherwise, it has gone with its container */
			WELL(r);
	}
	WELL(plasmid_drain(store));
	WELL(plasmid_stats_of(store, &stats));
	CHECK(stats.used == 0);
	WELL(plasmid_check(store));
}

/* Runs in its own process: opens the image, recovers it, reports its objects, and uses it. */
static void examine(const char *image, int survivor, const picture *before, int to) {
	segment_view view;
	picture now;
	findings found;
	name = image;
	open_store();
	CHECK(view_segment(image, &view));
	WELL(plasmid_reap(store));
	WELL(plasmid_check(store));
	nothing_of_the_dead(&view, store->client->slot);
	take_picture(&view, &now);
	compare(before, &now, &found);
	/* Every sealed object is complete, so none is quarantined. */
	CHECK(view.super->quarantined == 0);
	verify_payloads();
	if (told) {
		CHECK(view.super->subscribers == 1);
		told_the_truth(&view, before, &found);
	}
	if (now_stepped->look != NULL)
		now_stepped->look();
	CHECK(write(to, &found, sizeof found) == (ssize_t)sizeof found);
	let_survivor_die(survivor);
	WELL(plasmid_reap(store));
	WELL(plasmid_check(store));
	free_everything(&view);
	work_as_before();
	WELL(plasmid_close(store));
	_exit(0);
}

/* ---- stepping ---------------------------------------------------------------------------------------- */

static uint32_t living = SURVIVOR; /* the client whose lock byte is held in an image */

static void stepped(void) {
	if (now_stepped->prepare != NULL)
		now_stepped->prepare();
	pause_here();
	now_stepped->act();
	pause_here();
}

static findings look_at_death(const segment_view *view, const picture *before, uint32_t point) {
	char image[80];
	findings found;
	int pipes[2], status;
	snprintf(image, sizeof image, "%s-%u", name, point);
	int survivor = copy_segment(view, image, living);
	CHECK(pipe(pipes) == 0);
	pid_t pid = fork();
	CHECK(pid >= 0);
	if (pid == 0)
		examine(image, survivor, before, pipes[1]);
	CHECK(waitpid(pid, &status, 0) == pid);
	close(pipes[1]);
	if (status != 0 || read(pipes[0], &found, sizeof found) != (ssize_t)sizeof found) {
		fprintf(stderr, "%s: dead after change %u: status %x\n", now_stepped->what, point, (unsigned)status);
		if (getenv("PLASMID_TEST_KEEP") == NULL)
			unlink(path_of_store(image));
		plasmid_destroy(DIRECTORY, name);
		exit(1);
	}
	close(pipes[0]);
	close(survivor);
	unlink(path_of_store(image));
	return found;
}

/* Waits until the kernel has dropped the lock byte of the killed survivor. */
static void wait_for_death(plasmid_store *of) {
	plasmid_stats stats;
	do {
		WELL(plasmid_reap(of));
		WELL(plasmid_stats_of(of, &stats));
	} while (stats.clients > 1);
}

/* Runs the process until it has made that many changes, or has paused. */
static void make_changes(pid_t pid, const segment_view *view, uint32_t count) {
	shadow last = {0};
	changed(view, &last);
	while (count > 0 && step_to_change(pid, view, &last))
		count--;
	free(last.bytes);
}

/* Kills the process with SIGKILL at that change, and examines the store itself. The kernel drops the locks of the process. */
static void kill_really(uint32_t change) {
	segment_view view;
	picture before;
	int status;
	name = fresh_name();
	pid_t survivor = start_child(survive, false);
	pid_t pid = start_child(stepped, true);
	CHECK(view_segment(name, &view));
	take_picture(&view, &before);
	make_changes(pid, &view, change);
	end_child(pid);
	pid = fork();
	CHECK(pid >= 0);
	if (pid == 0) {
		segment_view own;
		open_store();
		CHECK(view_segment(name, &own));
		WELL(plasmid_reap(store));
		WELL(plasmid_check(store));
		nothing_of_the_dead(&own, store->client->slot);
		kill(survivor, SIGKILL);
		wait_for_death(store);
		free_everything(&own);
		work_as_before();
		WELL(plasmid_close(store));
		_exit(0);
	}
	CHECK(waitpid(pid, &status, 0) == pid && status == 0);
	end_child(survivor);
	leave_segment(&view);
	CHECK(plasmid_destroy(DIRECTORY, name) == 0);
}

/* Checks that the state after each death is between the states before and after the operation. */
static void between(const findings *all, uint32_t points, const picture *before, const picture *after) {
	findings whole;
	compare(before, after, &whole);
	for (uint32_t i = 0; i < points; i++) {
		for (uint32_t k = 0; k < before->count; k++) {
			const object *was = &before->objects[k];
			CHECK(whole.missing[k] || !all[i].missing[k] || was->is_doomed || find(after, was)->is_doomed);
			CHECK(whole.repinned[k] || !all[i].repinned[k] || (now_stepped->moves_pins && whole.missing[k]));
		}
		for (uint32_t k = 0; k < all[i].fresh.count; k++)
			CHECK(find(&whole.fresh, &all[i].fresh.objects[k]) != NULL);
	}
}

/* Starts a client that has leases and handles, or that holds the lock and has made the given number of changes. */
static pid_t bring_near_death(const operation *what) {
	segment_view view;
	shadow last = {0};
	pid_t pid = start_child(what->dead, true);
	CHECK(view_segment(name, &view));
	changed(&view, &last);
	for (uint32_t left = what->changes; left > 0 && view.super->batch_sealing == 0;) {
		CHECK(step_to_change(pid, &view, &last));
		if (view.super->lock != 0 || view.super->lanes != 0)
			left--;
	}
	leave_segment(&view);
	free(last.bytes);
	return pid;
}

/* Returns the number of points at which the process may have died. */
static uint32_t step_through(const operation *what) {
	static findings all[MAX_POINTS];
	segment_view view;
	picture before, after;
	shadow last = {0};
	uint32_t points = 0;
	name = fresh_name();
	now_stepped = what;
	told = what->told;
	promises = what->promises;
	options = (plasmid_options){.capacity = (uint64_t)(what->mib != 0 ? what->mib : 1) << 20,
	                            .max_objects = what->max_objects != 0 ? what->max_objects : 64,
	                            .max_clients = 8,
	                            .flags = what->sums ? PLASMID_OPEN_CHECKSUM : 0};
	pid_t survivor = start_child(survive, false);
	pid_t dead = what->dead != NULL ? bring_near_death(what) : 0;
	if (dead != 0 && what->changes > 0)
		end_child(dead);
	pid_t pid = start_child(stepped, true);
	/* A client without the lock dies only after the stepped process has attached, which would reap it otherwise. */
	if (dead != 0 && what->changes == 0)
		end_child(dead);
	CHECK(view_segment(name, &view));
	take_picture(&view, &before);
	changed(&view, &last);
	while (step_to_change(pid, &view, &last)) {
		CHECK(points < MAX_POINTS);
		all[points] = is_examined(points) ? look_at_death(&view, &before, points) : (findings){0};
		points++;
	}
	take_picture(&view, &after);
	between(all, points, &before, &after);
	end_child(pid);
	end_child(survivor);
	leave_segment(&view);
	free(last.bytes);
	CHECK(plasmid_destroy(DIRECTORY, name) == 0);
	printf("%-24s %5u deaths\n", what->what, points);
	fflush(stdout);
	return points;
}

/* Steps through the creation of a store. Its file has no name before it is complete, and disappears with its creator, so the folder stays empty.
 * After that, the store is examined like any other. */
static uint32_t step_through_making(void) {
	static const operation making = {.what = "open, a new one", .act = do_open};
	segment_view view;
	picture nothing = {.count = 0};
	shadow last = {0};
	uint32_t points = 0;
	name = fresh_name();
	now_stepped = &making;
	told = false;
	options = (plasmid_options){.capacity = 1u << 20, .max_objects = 64, .max_clients = 8};
	living = options.max_clients - 1; /* no client, because the creator was the first */
	pid_t pid = start_child(stepped, true);
	while (!view_segment(name, &view)) {
		run_to_next_write(pid);
		CHECK(step(pid));
	}
	for (bool more = changed(&view, &last); more; more = step_to_change(pid, &view, &last))
		if (is_examined(points++))
			look_at_death(&view, &nothing, points - 1);
	end_child(pid);
	leave_segment(&view);
	free(last.bytes);
	CHECK(plasmid_destroy(DIRECTORY, name) == 0);
	living = SURVIVOR;
	printf("%-24s %5u deaths\n", making.what, points);
	fflush(stdout);
	return points;
}

/* Examines every point by its image, and some of them by SIGKILL. A quick run has few kills. */
static uint32_t step_and_kill(const operation *what, uint32_t *kills) {
	uint32_t points = step_through(what), most = getenv("PLASMID_TEST_QUICK") == NULL ? 8 : 2;
	for (uint32_t at = 1; what->dead == NULL && at <= points; at += 1 + points / (most - 1), ++*kills)
		kill_really(at);
	return points;
}

int main(int count, char **arguments) {
#if defined(PLASMID_DEBUG_CHECK) || defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
	printf("skipped: only the release build is stepped, because programs run that one\n");
	return 0;
#endif
	uint32_t deaths = 0, kills = 0;
	without_string_instructions(arguments);
	if (!may_step())
		return 0;
	stay_on_one_core();
	if (count < 2 || strcmp(arguments[1], "open, a new one") == 0)
		deaths += step_through_making();
	for (size_t i = 0; i < sizeof OPERATIONS / sizeof OPERATIONS[0]; i++)
		if (is_stepped(OPERATIONS[i].what, count, arguments))
			deaths += step_and_kill(&OPERATIONS[i], &kills);
	printf("%u deaths, %u of them real\n", deaths + kills, kills);
	return 0;
}
