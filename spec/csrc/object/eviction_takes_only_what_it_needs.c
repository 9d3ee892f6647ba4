/* A put into a full store removes at most four times its size, and nothing if it cannot fit. That holds for evicting, for
 * spilling and for releasing weak pins, and the lock is released regularly meanwhile. */
#include <pthread.h>

#include "base/error.h"
#include "heap/heap.h"
#include "lanes.h"
#include "object/space/space_queue.h"
#include "object/table/object_table.h"
#include "promised.h"
#include "spilling.h"

#define KIB 1024u
#define MIB (1024u * KIB)
#define HEAP (4 * MIB)
#define MAX_OBJECTS 70000u

static plasmid_store *store;
static const char *name;
static pm_superblock *super;
static plasmid_ref refs[MAX_OBJECTS];
static uint32_t count;
static uint64_t seed = 1;

/* ---- what happens while the lock is released -------------------------------------------------------- */

static __thread uint32_t gaps, failing_gap, steps, max_steps;
static __thread void (*in_gap)(void);

uint32_t __real_pm_means_of(pm_client *client, uint32_t slot, uint32_t allowed);
uint32_t __wrap_pm_means_of(pm_client *client, uint32_t slot, uint32_t allowed);
uint32_t __wrap_pm_means_of(pm_client *client, uint32_t slot, uint32_t allowed) {
	max_steps = ++steps > max_steps ? steps : max_steps;
	return __real_pm_means_of(client, slot, allowed);
}

int32_t __real_pm_relock(pm_client *client);
int32_t __wrap_pm_relock(pm_client *client);
int32_t __wrap_pm_relock(pm_client *client) {
	steps = 0;
	if (++gaps == failing_gap)
		return pm_fail(PLASMID_E_LOCK_TIMEOUT, "injected");
	if (in_gap != NULL)
		in_gap();
	return __real_pm_relock(client);
}

/* ---- stores ----------------------------------------------------------------------------------------- */

static void open_with(plasmid_options options) {
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	stop_housekeeping(store);
	super = store->client->super;
}

static void begin(plasmid_options options) {
	name = fresh_name();
	options.capacity = HEAP;
	options.max_objects = options.max_objects != 0 ? options.max_objects : MAX_OBJECTS;
	open_with(options);
	count = 0;
}

static void end(void) {
	WELL(plasmid_check(store));
	CHECK(super->queued == 0 && super->recovered == 0);
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

/* Puts an object with `bytes` in-band bytes, and drops its handle. */
static int32_t put_item(plasmid_store *to, uint32_t bytes, plasmid_item item, plasmid_ref *ref) {
	static uint8_t zeros[HEAP];
	item.inband = (uint64_t)(uintptr_t)zeros;
	item.inband_bytes = bytes;
	int32_t r = plasmid_put_many(to, &item, 1);
	if (r == 0)
		WELL(plasmid_forget(to, item.token));
	if (r == 0 && ref != NULL)
		*ref = item.ref;
	return r;
}

static int32_t put(uint32_t bytes, uint32_t flags) {
	return put_item(store, bytes, (plasmid_item){.flags = flags}, NULL);
}

static void add(uint32_t bytes, uint32_t flags) {
	WELL(put_item(store, bytes, (plasmid_item){.flags = flags}, &refs[count++]));
}

static bool has_room(uint32_t bytes) {
	return (uint64_t)super->heap.used * 64 + bytes <= HEAP;
}

/* Makes the order of use differ from the order in memory. */
static void shuffle(void) {
	for (uint32_t left = count; left > 0; left--) {
		const uint32_t i = roll(&seed) % left;
		const plasmid_ref ref = refs[i];
		refs[i] = refs[left - 1];
		refs[left - 1] = ref;
		WELL(plasmid_pin(store, REF(ref)));
		WELL(plasmid_unpin(store, REF(ref)));
	}
}

/* Fills the store with objects of `min` to `max` bytes. Every `period`th is pinned. */
static void fill(uint32_t min, uint32_t max, uint32_t period) {
	while (has_room(max))
		add(min + roll(&seed) % (max - min + 1), period != 0 && count % period == 0 ? PLASMID_ITEM_PIN : 0);
	shuffle();
}

/* Returns the bytes that a put has removed from the heap. */
static uint64_t removed_by_put(uint32_t bytes, uint32_t flags) {
	const uint64_t before = super->heap.used;
	WELL(put(bytes, flags));
	return (before + pm_granules_for(store->client, bytes) - super->heap.used) * 64;
}

static void expect_refusal(uint32_t bytes) {
	const uint64_t evicted = super->evicted_total;
	CHECK(put(bytes, 0) == PLASMID_E_STORE_FULL && super->evicted_total == evicted);
}

/* ---- eviction --------------------------------------------------------------------------------------- */

static void little_is_evicted(uint32_t flags) {
	begin((plasmid_options){.flags = flags});
	fill(512, 8 * KIB, 0);
	for (uint32_t i = 0; i < 2000; i++)
		CHECK(removed_by_put(512 + roll(&seed) % (8 * KIB - 512), 0) <= 4 * 8 * KIB);
	for (uint32_t bytes = 16 * KIB; bytes <= 512 * KIB; bytes *= 2)
		CHECK(removed_by_put(bytes, PLASMID_ITEM_PIN) <= 4 * bytes);
	end();
}

/* Returns the hits of skewed reads that put what they miss, with a large put after every `period` reads. */
static uint32_t hits(uint32_t flags, uint32_t period) {
	uint32_t found = 0;
	uint64_t state = 1;
	begin((plasmid_options){.flags = flags});
	memset(refs, 0, sizeof refs);
	for (uint32_t i = 1; i <= scaled(20000); i++) {
		const uint32_t key = roll(&state) % (2u << roll(&state) % 13);
		if (refs[key].slot != 0 && plasmid_peek(store, REF(refs[key])) >= 0)
			found++;
		else
			WELL(put_item(store, 512 + key * 7919 % 7680, (plasmid_item){0}, &refs[key]));
		if (i % period == 0)
			WELL(put(128 * KIB, 0));
	}
	end();
	return found;
}

static void large_puts_cost_few_hits(uint32_t flags) {
	CHECK(hits(flags, 1000) >= hits(flags, UINT32_MAX) * 98 / 100);
}

static void a_large_neighbour_stays(void) {
	begin((plasmid_options){0});
	for (uint32_t i = 0; i < 100; i++)
		add(4 * KIB, 0);
	add(2 * MIB, 0);
	fill(4 * KIB, 4 * KIB, 0);
	for (uint32_t i = 0; i < 4; i++)
		CHECK(removed_by_put(64 * KIB, PLASMID_ITEM_PIN) <= 4 * 64 * KIB);
	end();
}

/* Each of the oldest objects is followed by a large one that is in use, and the small ones at the end are newer. */
static void a_wasteful_region_is_the_last_resort(void) {
	begin((plasmid_options){.flags = PLASMID_OPEN_LRU});
	for (uint32_t i = 0; i < 40; i++) {
		add(KIB, 0);
		add(92 * KIB, PLASMID_ITEM_PIN);
	}
	while (has_room(KIB))
		add(KIB, 0);
	for (uint32_t i = 1; i < 80; i += 2)
		WELL(plasmid_unpin(store, REF(refs[i])));
	CHECK(removed_by_put(8 * KIB, 0) <= 4 * 8 * KIB);
	end();
}

static void a_put_that_cannot_fit_evicts_nothing(void) {
	begin((plasmid_options){0});
	add(HEAP / 2, PLASMID_ITEM_PIN);
	fill(512, 8 * KIB, 0);
	expect_refusal(HEAP / 2 + 4 * KIB);
	WELL(put(HEAP / 2, 0));
	end();

	begin((plasmid_options){0});
	fill(KIB, KIB, 4);
	expect_refusal(3 * KIB + 1);
	expect_refusal(64 * KIB);
	CHECK(removed_by_put(3 * KIB, 0) <= 4 * 3 * KIB);
	end();
}

static void one_region_among_many_pins_is_found(bool knows_owners) {
	begin((plasmid_options){0});
	while (has_room(256))
		add(256, count % 100 == 0 && count != 12000 ? PLASMID_ITEM_PIN : 0);
	shuffle();
	for (uint32_t i = 0; i < count && !knows_owners; i++)
		PM_EXTENT_OWNER(store->client->nodes[pm_entry_at(store->client, refs[i].slot)->node]) = PM_OWNER_UNKNOWN;
	max_steps = 0;
	expect_refusal(52 * KIB);
	CHECK(removed_by_put(44 * KIB, 0) <= 4 * 44 * KIB);
	CHECK(max_steps <= 3 * PM_REGION_STEPS);
	end();
}

static int32_t put_batch(uint32_t objects, uint32_t bytes) {
	static uint8_t zeros[MIB];
	static plasmid_item items[3000];
	for (uint32_t i = 0; i < objects; i++)
		items[i] = (plasmid_item){.inband = (uint64_t)(uintptr_t)zeros, .inband_bytes = bytes};
	int32_t r = plasmid_put_many(store, items, objects);
	for (uint32_t i = 0; i < objects && r == 0; i++)
		WELL(plasmid_forget(store, items[i].token));
	return r;
}

static void a_batch_that_cannot_fit_evicts_nothing(void) {
	begin((plasmid_options){0});
	add(HEAP / 2, PLASMID_ITEM_PIN);
	while (has_room(MIB))
		add(4 * KIB, 0);
	CHECK(put_batch(2049, KIB) == PLASMID_E_STORE_FULL && put_batch(3, 700 * KIB) == PLASMID_E_STORE_FULL);
	CHECK(super->evicted_total == 0);
	WELL(put_batch(2048, KIB));
	end();

	begin((plasmid_options){0});
	fill(4 * KIB, 4 * KIB, 16);
	CHECK(put_batch(65, 32 * KIB) == PLASMID_E_STORE_FULL && super->evicted_total == 0);
	WELL(put_batch(40, 32 * KIB));
	end();

	begin((plasmid_options){.max_objects = 100});
	for (uint32_t i = 0; i < 100; i++)
		add(KIB, i % 2 == 0 ? PLASMID_ITEM_PIN : 0);
	CHECK(put_batch(51, 64) == PLASMID_E_TABLE_FULL);
	expect_refusal(HEAP - 4 * KIB);
	CHECK(super->evicted_total == 0);
	WELL(put_batch(50, 64));
	end();
}

/* The first one goes anywhere, which wastes the space of at most one. A batch needs no such slack, but a second attempt. */
static void large_objects_are_packed(bool is_batch) {
	begin((plasmid_options){0});
	add(HEAP / 2, PLASMID_ITEM_PIN);
	fill(512, 8 * KIB, 0);
	if (is_batch && put_batch(8, 256 * KIB) != 0)
		WELL(put_batch(8, 256 * KIB));
	for (uint32_t i = 0; i < 7 && !is_batch; i++)
		WELL(put(240 * KIB, PLASMID_ITEM_PIN));
	end();
}

static void end_with_large_objects(void) {
	for (uint32_t i = 0; i < 16; i++)
		WELL(put(HEAP / 16, PLASMID_ITEM_PIN));
	end();
}

/* Small objects have filled the store. The entries that are preallocated for more of them remain, in one run or all over
 * the heap, and must not take the room of large objects. */
static void an_emptied_store_holds_as_much_as_a_new_one(bool is_scattered) {
	plasmid_ref ref;
	begin((plasmid_options){0});
	for (uint32_t i = 0; i < 2 * PM_PREALLOCATION_SLOTS; i++) {
		add(64, 0);
		add(30 * KIB, 0);
	}
	for (uint32_t i = 0; i < count && is_scattered; i += 2)
		WELL(plasmid_free(store, REF(refs[i])));
	while (pm_slots_preallocated(store->client) == 0) {
		const int32_t token = plasmid_put_small(store, 8);
		WELL(token);
		ref = plasmid_exchange_of(store)->ref;
		WELL(plasmid_free(store, REF(ref)));
		WELL(plasmid_forget(store, (uint32_t)token));
	}
	for (uint32_t i = 0; i < count; i++)
		plasmid_free(store, REF(refs[i]));
	CHECK(super->heap.used == PM_PREALLOCATION_SLOTS - 1 && (super->heap.free_count > 1) == is_scattered);
	end_with_large_objects();
}

/* The same for the entries that a lane makes of what it frees. If a handle retains the freed slot, the heap does not know
 * their owner. */
static void a_lane_keeps_no_room_from_large_objects(void) {
	uint32_t tokens[2 * PM_PREALLOCATION_SLOTS], unknown = 0;
	plasmid_ref first;
	begin((plasmid_options){0});
	WELL(put_item(store, HEAP / 32, (plasmid_item){0}, &first));
	for (; count < 2 * PM_PREALLOCATION_SLOTS; count++) {
		const int32_t token = plasmid_put_small(store, 8);
		WELL(token);
		tokens[count] = (uint32_t)token;
		refs[count] = plasmid_exchange_of(store)->ref;
	}
	WELL(plasmid_free(store, REF(first)));
	use_lane(store);
	for (uint32_t i = 0; i < count; i++) {
		WELL(plasmid_free(store, REF(refs[i])));
		if (i == 0)
			WELL(plasmid_check(store)); /* settles the lane, so that this handle yields a slot without an extent */
		WELL(plasmid_forget(store, tokens[i]));
	}
	WELL(plasmid_drain(store));
	for (uint32_t node = 0; (node = pm_heap_next(&super->heap, store->client->nodes, node)) != 0;)
		unknown += pm_heap_is_used(store->client->nodes, node) && pm_extent_slot(store->client, node) == 0;
	CHECK(unknown == PM_PREALLOCATION_SLOTS);
	end_with_large_objects();
}

static void a_put_beyond_the_quota_evicts_nothing(void) {
	begin((plasmid_options){.quota = MIB});
	add(MIB / 2, PLASMID_ITEM_PIN);
	for (uint32_t i = 0; i < 128; i++)
		add(4 * KIB, 0);
	expect_refusal(MIB / 2 + 1);
	CHECK(put_batch(129, 4 * KIB) == PLASMID_E_STORE_FULL && super->evicted_total == 0);
	CHECK(removed_by_put(64 * KIB, 0) == 64 * KIB);
	WELL(put(MIB / 2, 0));
	end();
}

/* Fills the store with objects that only a container of a container retains. */
static void fill_with_containers(uint32_t flags) {
	while (has_room(5 * KIB)) {
		plasmid_ref ref;
		const plasmid_item outer = {.references = (uint64_t)(uintptr_t)&ref, .reference_count = 1, .flags = flags};
		WELL(put_item(store, 4 * KIB, (plasmid_item){0}, &ref));
		WELL(put_item(store, 8, (plasmid_item){.references = outer.references, .reference_count = 1}, &ref));
		WELL(put_item(store, 8, outer, &refs[count++]));
	}
	shuffle();
}

static void only_the_necessary_containers_go(void) {
	begin((plasmid_options){0});
	fill_with_containers(0);
	CHECK(removed_by_put(256 * KIB, 0) <= 4 * 256 * KIB && super->evicted_total <= 4 * 64);
	WELL(put(HEAP, 0));
	end();

	begin((plasmid_options){0});
	fill_with_containers(0);
	for (uint32_t i = 0; i < count; i += 2)
		WELL(plasmid_pin(store, REF(refs[i])));
	expect_refusal(256 * KIB);
	end();
}

/* Half of the store belongs to a pinned container, and an evictable one holds a part of the rest. */
static void a_batch_counts_only_containers_that_can_go(void) {
	plasmid_ref ref;
	const plasmid_item container = {.references = (uint64_t)(uintptr_t)&ref, .reference_count = 1};
	begin((plasmid_options){0});
	WELL(put_item(store, HEAP / 2, (plasmid_item){0}, &ref));
	WELL(put_item(store, 8, container, &ref));
	WELL(plasmid_pin(store, REF(ref)));
	WELL(put_item(store, MIB, (plasmid_item){0}, &ref));
	WELL(put_item(store, 8, container, NULL));
	fill(4 * KIB, 4 * KIB, 0);
	CHECK(put_batch(10, 256 * KIB) == PLASMID_E_STORE_FULL && super->evicted_total == 0);
	WELL(put_batch(1500, KIB));
	end();
}

static void few_copies_are_dropped(void) {
	begin((plasmid_options){0});
	WELL(plasmid_server(store, PLASMID_SERVER_JOIN));
	/* The second half of the copies fills the gaps between the first, so that neighbours differ in age. */
	static plasmid_ref gaps_between[HEAP / (8 * KIB)];
	for (uint32_t token, i = 0; i < HEAP / (4 * KIB); i++) {
		if (i >= HEAP / (8 * KIB))
			WELL(plasmid_free(store, REF(gaps_between[i - HEAP / (8 * KIB)])));
		WELL(plasmid_forget(store, receive(store, promise(store, i, ELSEWHERE, &token), 4 * KIB, 0, NULL, 0)));
		if (i < HEAP / (8 * KIB))
			WELL(put_item(store, 4 * KIB, (plasmid_item){.flags = PLASMID_ITEM_PIN}, &gaps_between[i]));
	}
	CHECK(removed_by_put(64 * KIB, PLASMID_ITEM_PIN) <= 4 * 64 * KIB);
	expect_refusal(HEAP - 32 * KIB);
	end();
}

/* ---- other threads ---------------------------------------------------------------------------------- */

static plasmid_store *other;

static void *put_beside(void *unused) {
	for (uint32_t i = 0; i < 20; i++)
		WELL(put_item(other, 64, (plasmid_item){.flags = PLASMID_ITEM_PIN}, NULL));
	return unused;
}

static void put_in_another_thread(void) {
	pthread_t thread;
	if (super->queued != 0)
		CHECK(pthread_create(&thread, NULL, put_beside, NULL) == 0 && pthread_join(thread, NULL) == 0);
}

static void rebuild(void) {
	if (gaps % 4 == 0)
		pm_store(&super->damaged, 1);
}

/* The region has more objects than one critical section examines. */
static void a_long_eviction_gives_way(void) {
	begin((plasmid_options){0});
	WELL(plasmid_open(DIRECTORY, name, &(plasmid_options){0}, &other));
	while (has_room(128))
		add(128, 0);
	in_gap = put_in_another_thread;
	max_steps = gaps = 0;
	CHECK(removed_by_put(MIB, PLASMID_ITEM_PIN) <= MIB + MIB / 4);
	CHECK(max_steps <= 2 * PM_REGION_STEPS && gaps > 16);

	in_gap = NULL;
	gaps = 0;
	failing_gap = 8;
	CHECK(put(600 * KIB, 0) == PLASMID_E_LOCK_TIMEOUT && super->queued != 0);
	failing_gap = 0;
	super->queue.waiters[0].seen_ms -= PM_QUEUE_STALE_MS;
	WELL(put(128, 0));
	CHECK(super->queued == 0);

	in_gap = rebuild;
	CHECK(removed_by_put(200 * KIB, 0) <= 4 * 200 * KIB);
	in_gap = NULL;
	super->recovered = 0;
	WELL(plasmid_close(other));
	end();
}

/* Readers hold one of two objects at any time, and the waiter needs the space of both. */
static void readers_do_not_starve_a_waiter(void) {
	begin((plasmid_options){0});
	add(HEAP / 2, 0);
	add(HEAP / 2, 0);
	int32_t held = plasmid_retain(store, REF(refs[0])), ticket = plasmid_queue(store);
	WELL(held);
	WELL(plasmid_queue_try(store, (uint32_t)ticket));
	expect_refusal(HEAP);
	super->queue.chosen_ms -= 1000;
	expect_refusal(HEAP);
	for (uint32_t turn = 1; turn <= 3; turn++) {
		const int32_t next = plasmid_retain(store, REF(refs[turn % 2]));
		WELL(plasmid_forget(store, (uint32_t)held));
		held = next;
		WELL(plasmid_queue_try(store, (uint32_t)ticket));
		if (put(HEAP, 0) == 0)
			break;
		CHECK(turn < 3);
	}
	WELL(plasmid_queue_leave(store));
	end();
}

/* ---- retained objects ------------------------------------------------------------------------------- */

static void few_weak_pins_end(void) {
	begin((plasmid_options){0});
	add(HEAP / 2, PLASMID_ITEM_PIN);
	count = 0;
	fill(4 * KIB, 4 * KIB, 0);
	for (uint32_t i = 0; i < count; i++)
		WELL(plasmid_export(store, REF(refs[i]), PLASMID_EXPORT_SHARED, 0));
	WELL(plasmid_close(store));
	open_with((plasmid_options){0});
	expect_refusal(HEAP / 2 + 1);
	CHECK(plasmid_end_weak_pins(store, PLASMID_SHORT_OF_MEMORY) == 0);
	CHECK(put_batch(10, 256 * KIB) == PLASMID_E_STORE_FULL);
	CHECK(plasmid_end_weak_pins(store, PLASMID_SHORT_OF_MEMORY) == 0);
	expect_refusal(256 * KIB);
	CHECK(plasmid_end_weak_pins(store, PLASMID_SHORT_OF_MEMORY) <= 2 * 64);
	WELL(put(256 * KIB, 0));
	end();
}

/* Returns the bytes that were spilled, and sets *r to the result of the put. */
static uint64_t spilled_by_put(uint32_t bytes, int32_t *r) {
	const uint64_t before = store->client->spill->spilled_bytes;
	while ((*r = put(bytes, PLASMID_ITEM_PIN)) == PLASMID_E_STORE_FULL && plasmid_spill(store, bytes) > 0)
		;
	return store->client->spill->spilled_bytes - before;
}

static void little_is_spilled(bool has_names) {
	spilling s;
	int32_t r;
	spilling_begin(&s, 1);
	begin(s.options);
	snprintf(s.name, sizeof s.name, "%s", name);
	for (char label[16] = {0}; has_room(5 * KIB); count++) {
		const uint32_t length = (uint32_t)snprintf(label, sizeof label, "n%u", count);
		const plasmid_span span = {.address = (uint64_t)(uintptr_t)label, .bytes = sizeof label};
		const plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span,
		                           .buffer_count = 1,
		                           .name = (uint64_t)(uintptr_t)label,
		                           .name_bytes = has_names ? length : 0};
		WELL(put_item(store, 4 * KIB, item, &refs[count]));
	}
	shuffle();
	for (uint32_t i = 0; i < count; i++)
		WELL(plasmid_pin(store, REF(refs[i])));
	CHECK(spilled_by_put(256 * KIB, &r) <= 4 * 256 * KIB && r == 0);
	CHECK(spilled_by_put(128 * KIB, &r) <= 4 * 128 * KIB && r == 0);
	/* Small objects with leases can neither be spilled nor moved. */
	for (uint32_t i = 0; i < count; i += 4)
		if (state_of(store, refs[i]) == PLASMID_SEALED)
			WELL(plasmid_lease(store, REF(refs[i])));
	CHECK(spilled_by_put(2 * MIB, &r) == 0 && r == PLASMID_E_STORE_FULL);
	CHECK(put_batch(1000, 4 * KIB) == PLASMID_E_STORE_FULL && plasmid_spill(store, HEAP) == 0);
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	spilling_end(&s);
}

int main(void) {
	little_is_evicted(0);
	little_is_evicted(PLASMID_OPEN_LRU);
	large_puts_cost_few_hits(0);
	large_puts_cost_few_hits(PLASMID_OPEN_LRU);
	a_large_neighbour_stays();
	a_wasteful_region_is_the_last_resort();
	for (uint32_t i = 0; i < scaled(16); i++)
		large_objects_are_packed(i % 2 == 0);
	an_emptied_store_holds_as_much_as_a_new_one(false);
	an_emptied_store_holds_as_much_as_a_new_one(true);
	a_lane_keeps_no_room_from_large_objects();
	a_put_that_cannot_fit_evicts_nothing();
	a_batch_that_cannot_fit_evicts_nothing();
	a_put_beyond_the_quota_evicts_nothing();
	only_the_necessary_containers_go();
	a_batch_counts_only_containers_that_can_go();
	few_copies_are_dropped();
	readers_do_not_starve_a_waiter();
	few_weak_pins_end();
	little_is_spilled(false);
	little_is_spilled(true);
#ifdef PLASMID_DEBUG_CHECK
	return 0; /* the others have too many objects to check the store after every call */
#endif
	one_region_among_many_pins_is_found(true);
	one_region_among_many_pins_is_found(false);
	a_long_eviction_gives_way();
	return 0;
}
