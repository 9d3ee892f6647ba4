/* put.c - creates and seals objects in one call. Start at plasmid_put_many: put_many allocates drafts, copies the
 * payloads and seals them. put_one and plasmid_put_small are the fast paths for one small object. */
#include <string.h>

#include "segment/layout/entry.h"
#include "base/failpoint.h"
#include "object/lifecycle/batch.h"
#include "object/lifecycle/create.h"
#include "base/error.h"
#include "object/lanes/lane.h"
#include "object/lifecycle/event_log.h"
#include "object/lifecycle/lifecycle.h"
#include "object/holders/holder_bits.h"
#include "object/holders/inherited_pins.h"
#include "object/table/payload_sum.h"
#include "object/table/name_index.h"
#include "segment/lock/lock.h"
#include "object/eviction/policy.h"
#include "platform/time/clock.h"
#include "platform/threads/parallel.h"
#include "object/space/space.h"
#include "object/table/object_table.h"
#include "spill/write/evict_to_disk.h"
#include "spill/write/oversize.h"
#include "object/space/reservation.h"
#include "object/structures/structure.h"
#include "api/store.h"
#include "object/holders/token.h"

#define COPY_LOCKED_BYTES 4096u /* up to this size, copying under the lock is cheaper than unlocking for it */

/* Counts a handle on the object, and writes the object's ref to *ref. The caller has already allocated the token. */
static void add_handle(pm_client *client, uint32_t slot, plasmid_ref *ref) {
	pm_handle_add(client, slot);
	pm_ref_of(client, slot, ref);
}

/* Creates and seals a small object in one critical section, without a draft. */
static int32_t put_locked(plasmid_store *store, const plasmid_item *item, const pm_object_layout *layout,
                          bool *locked) {
	pm_client *client = store->client;
	uint32_t slot, node;
	int32_t r = pm_space_take(client, layout->granules, layout->align, &slot, &node, locked);
	if (r != 0)
		return r;
	uint32_t token = pm_token_take(client, PM_TOKEN_HANDLE, slot, store->index);
	if (token == 0) {
		pm_space_return(client, slot, node);
		return pm_fail(PLASMID_E_NO_MEMORY, "no memory for a handle");
	}
	pm_entry_fill(client, slot, node, item, layout);
	add_handle(client, slot, &store->exchange->ref);
	pm_entry_publish(client, slot, store->exchange->data);
	return (int32_t)token;
}

/* Puts a small object under the lock. Not inlined, so that its lock-free caller does not pay for the error recovery
 * setup that taking the lock needs (PM_UNWIND_POINT in segment/lock/lock.h). */
static __attribute__((noinline)) int32_t put_small_locked(plasmid_store *store, uint32_t bytes, bool preallocated) {
	const plasmid_item item = {
			.inband = (uint64_t)(uintptr_t)store->exchange->data, .inband_bytes = bytes, .flags = PLASMID_ITEM_TRANSIENT};
	pm_object_layout layout;
	bool locked = true;
	int32_t r = pm_object_layout_of(store->client, &item, &layout);
	if (r == 0)
		r = pm_enter_call(store);
	if (r != 0)
		return r;
	preallocated = preallocated && !pm_subscribed(store->client);
	if (preallocated)
		r = pm_preallocation_fill(store, layout.granules, &locked);
	/* Use a preallocated entry while the lock is still held, because other processes can revoke it afterwards. If
	 * preallocating had to release the lock, the entry may be gone already; put_locked is the fallback. */
	if (preallocated && r == 0)
		r = (int32_t)pm_preallocation_put(store, layout.granules, bytes);
	if (r == 0)
		r = put_locked(store, &item, &layout, &locked);
	if (locked)
		pm_exit_call(store);
	return r;
}

/* Reuses the space of this process's garbage-collected objects as preallocated entries, without the lock. Returns 0,
 * even if the lane is unavailable, or an error. */
static __attribute__((noinline)) int32_t recycle_in_lane(plasmid_store *store, uint32_t granules) {
	int32_t r = pm_lane_enter(store);
	if (r != 0)
		return r == PM_LANE_DECLINED ? 0 : r;
	pm_lane_drain(store, granules, pm_preallocation_batch(granules));
	pm_lane_leave(store->client);
	return 0;
}

/* Slow path of plasmid_put_small, when no entry is preallocated. Recycles some in the lane, or else puts under the lock. */
static __attribute__((noinline)) int32_t put_small_slow(plasmid_store *store, uint32_t bytes, bool preallocated) {
	const uint32_t granules = pm_inband_granules(store->client, bytes);
	uint32_t token = 0;
	if (preallocated && pm_lane_wanted(store)) {
		int32_t r = recycle_in_lane(store, granules);
		if (r != 0)
			return r;
		token = pm_preallocation_put(store, granules, bytes);
	}
	return token != 0 ? (int32_t)token : put_small_locked(store, bytes, preallocated);
}

/* Puts exchange.data when it is too large to copy under the lock. Not inlined, so that smaller puts need no
 * plasmid_item on the stack. */
static __attribute__((noinline)) int32_t put_exchange(plasmid_store *store, uint32_t bytes) {
	if (bytes > PLASMID_DATA_BYTES)
		return pm_fail(PLASMID_E_INVALID, "%u bytes do not fit into the exchange", bytes);
	plasmid_item item = {
			.inband = (uint64_t)(uintptr_t)store->exchange->data, .inband_bytes = bytes, .flags = PLASMID_ITEM_TRANSIENT};
	int32_t r = plasmid_put_many(store, &item, 1);
	if (r != 0)
		return r;
	store->exchange->ref = item.ref;
	return (int32_t)item.token;
}

PLASMID_API int32_t plasmid_put_small(plasmid_store *store, uint32_t bytes) {
	if (bytes > COPY_LOCKED_BYTES)
		return put_exchange(store, bytes);
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	uint32_t granules = pm_inband_granules(store->client, bytes);
	bool preallocated = pm_preallocation_wanted(store, granules);
	uint32_t token = preallocated ? pm_preallocation_put(store, granules, bytes) : 0;
	return token != 0 ? (int32_t)token : put_small_slow(store, bytes, preallocated);
}

/* Yields the lock every PM_ITEMS_PER_SECTION items; `i` is the next item's index. Returns 0, or an error with
 * *locked set to false. */
static int32_t yield_before(pm_client *client, uint32_t i, bool *locked) {
	int32_t r = __builtin_expect(i % PM_ITEMS_PER_SECTION == 0 && i > 0, 0) ? pm_lock_yield(client) : 0;
	*locked = r == 0;
	return r;
}

/* Ends the tokens of the first `made` items, which aborts their drafts. Without the lock, only queues the tokens; the
 * next calls that take the lock then end them. */
static void abort_drafts(pm_client *client, const plasmid_item *items, uint32_t made, bool *locked) {
	for (uint32_t i = 0; i < made; i++) {
		if (*locked)
			yield_before(client, i, locked);
		pm_token_drop(client, items[i].token, *locked);
	}
}

/* Returns NAME_TAKEN for items[last]. If an earlier item has the same name, the error message says so. */
static int32_t name_taken(const plasmid_item *items, uint32_t last) {
	const void *name = (const void *)(uintptr_t)items[last].name;
	uint32_t bytes = items[last].name_bytes;
	for (uint32_t i = 0; i < last; i++)
		if (items[i].name_bytes == bytes && memcmp((const void *)(uintptr_t)items[i].name, name, bytes) == 0)
			return pm_fail(PLASMID_E_NAME_TAKEN, "the name \"%.*s\" is used by two objects in one call", (int)bytes,
			               (const char *)name);
	return PLASMID_E_NAME_TAKEN;
}

static int32_t demand_of(pm_client *client, const plasmid_item *items, uint32_t count, pm_demand *demand,
                         bool *locked) {
	*demand = (pm_demand){0};
	for (uint32_t i = 0; i < count; i++) {
		pm_object_layout layout;
		int32_t r = yield_before(client, i, locked);
		if (r == 0)
			r = pm_object_layout_of(client, &items[i], &layout);
		if (r != 0)
			return r;
		const bool is_on_disk = pm_oversize_applies(client, &items[i], &layout);
		pm_demand_add(demand, is_on_disk ? 1 : layout.granules, is_on_disk ? 1 : layout.align);
	}
	return 0;
}

/* Fails early if the items cannot all fit, so that nothing is evicted for a batch that would fail anyway. */
static __attribute__((noinline)) int32_t admit_all(pm_client *client, const plasmid_item *items, uint32_t count,
                                                   bool *locked) {
	pm_demand demand;
	int32_t r = demand_of(client, items, count, &demand, locked);
	return r != 0 ? r : pm_space_admit(client, &demand, locked);
}

/* Handles a batch that did not fit, after its drafts were aborted. Records how much space it needs. If it had passed
 * admit_all, the cause was fragmentation, so this also merges gaps for the retry. Returns STORE_FULL or another
 * error. */
static __attribute__((noinline, cold)) int32_t refuse_all(pm_client *client, const plasmid_item *items, uint32_t count,
                                                          bool was_admitted, bool *locked) {
	pm_demand demand;
	int32_t r = demand_of(client, items, count, &demand, locked);
	if (r == 0)
		client->shortage.batch = demand;
	if (r == 0 && was_admitted)
		r = pm_room_merge_gaps(client, demand.granules, locked);
	return r != 0 ? r : PLASMID_E_STORE_FULL;
}

/* Creates a draft for each item. A draft's token is later reused for the object's handle, so that no allocation can
 * fail once the object is sealed. */
static int32_t begin_all(plasmid_store *store, plasmid_item *items, uint32_t count, uint64_t *bytes, bool *locked) {
	pm_client *client = store->client;
	bool is_admitted = false;
	for (uint32_t i = 0; i < count; i++) {
		pm_object_layout layout;
		uint32_t slot;
		int32_t r = yield_before(client, i, locked);
		if (r == 0)
			r = pm_object_layout_of(client, &items[i], &layout);
		if (r == 0 && count > 1 && !is_admitted && !pm_space_is_ample(client, layout.granules, layout.align)) {
			r = admit_all(client, items + i, count - i, locked);
			is_admitted = r == 0;
		}
		if (r == 0)
			r = pm_create_item(client, &items[i], &layout, &slot, locked);
		if (r == 0) {
			items[i].ref.slot = slot;
			items[i].token = pm_token_take(client, PM_TOKEN_DRAFT, slot, store->index);
			if (items[i].token == 0) {
				pm_retire(client, slot, PLASMID_GONE);
				r = pm_fail(PLASMID_E_NO_MEMORY, "no memory for handles");
			}
		}
		if (r == PLASMID_E_NAME_TAKEN)
			r = name_taken(items, i);
		items[i].status = r;
		if (r != 0) {
			abort_drafts(client, items, i, locked);
			return r == PLASMID_E_STORE_FULL && count > 1 && *locked ? refuse_all(client, items, count, is_admitted, locked)
			                                                         : r;
		}
		*bytes += layout.bytes + items[i].reference_count * sizeof(pm_reference);
	}
	return 0;
}

static void write_payload(pm_client *client, uint32_t slot, const plasmid_item *item) {
	if (item->buffer_count == 0 && item->inband_bytes <= COPY_LOCKED_BYTES) {
		if (item->inband_bytes > 0)
			memcpy(pm_payload_writable(client, pm_entry_at(client, slot)), (const void *)(uintptr_t)item->inband,
			       item->inband_bytes);
		return;
	}
	pm_destination destination = pm_destination_of(client, slot);
	pm_object_write(item, &destination, false);
}

static int32_t write_all(pm_client *client, plasmid_item *items, uint32_t count) {
	for (uint32_t i = 0; i < count; i++) {
		uint32_t slot = items[i].ref.slot;
		if (items[i].reference_count > 0)
			pm_create_write_references(client, slot, &items[i]);
		if (pm_oversize(client, pm_entry_at(client, slot))) {
			items[i].status = pm_oversize_write(client, slot, &items[i]);
			if (items[i].status != 0)
				return items[i].status;
			continue;
		}
		write_payload(client, slot, &items[i]);
		pm_sum_write_if_wanted(client, slot);
	}
	return 0;
}

/* Retains the objects that the drafts refer to, and adds the handles. After that, any process can finish sealing the
 * batch if this one dies. May release the lock. */
static int32_t prepare_all(pm_client *client, plasmid_item *items, uint32_t count, bool *locked) {
	for (uint32_t i = 0; i < count; i++) {
		uint32_t slot = items[i].ref.slot;
		int32_t r = yield_before(client, i, locked);
		if (r == 0)
			r = pm_retain_children(client, slot, locked);
		if (r != 0 && *locked)
			items[i].status = r;
		if (r != 0)
			return r;
		pm_token_at(client, items[i].token)->kind = PM_TOKEN_UNDO;
		add_handle(client, slot, &items[i].ref);
		if (pm_oversize(client, pm_entry_at(client, slot)))
			pm_oversize_finish(client, slot);
		if (count > 1)
			pm_batch_add(client, slot, i + 1 < count ? items[i + 1].ref.slot : 0);
	}
	return 0;
}

/* Checks that each draft can take its name, and leaves the result for the last draft in `lookup`. */
static int32_t check_names(pm_client *client, plasmid_item *items, uint32_t count, pm_name_lookup *lookup) {
	for (uint32_t i = 0; i < count; i++) {
		items[i].status = pm_create_may_commit(client, items[i].ref.slot, items[i].flags, lookup);
		if (items[i].status != 0)
			return items[i].status;
		if (count > 1)
			pm_batch_set_lookup(client, items[i].ref.slot, lookup);
	}
	return 0;
}

/* Seals drafts whose names are reserved, or have been checked in this critical section. Returns whether the lock is still
 * held. */
static bool commit_all(pm_client *client, const plasmid_item *items, uint32_t count, const pm_name_lookup *lookup,
                       bool divisible) {
	if (count != 1)
		return pm_batch_commit(client, items, count, divisible);
	pm_token_at(client, items->token)->kind = PM_TOKEN_HANDLE;
	pm_create_commit(client, items->ref.slot, lookup);
	return true;
}

/* Checks the structure part of a plasmid_put_if condition. Returns 0 if the given word of the shared structure has not
 * exceeded the condition's maximum, and CONFLICT if it has. */
static int32_t check_word(const plasmid_store *store) {
	const pm_put_condition *condition = &store->condition;
	int32_t r;
	uint32_t structure = pm_structure_slot(store, condition->structure, &r);
	if (structure == 0)
		return r;
	const pm_entry *entry = pm_entry_at(store->client, structure);
	if (entry->bytes / sizeof(uint64_t) <= condition->word)
		return pm_fail(PLASMID_E_INVALID, "word %u is out of range for a structure of %llu bytes", condition->word,
		               (unsigned long long)entry->bytes);
	const uint64_t *words = (const uint64_t *)pm_payload_writable(store->client, entry);
	return pm_load(&words[condition->word]) <= condition->max ? 0 : pm_fail(PLASMID_E_CONFLICT, "the name has changed");
}

/* Checks the name part of the condition, given the slot of the object that has the name, or 0. */
static int32_t check_owner(const plasmid_store *store, uint32_t owner) {
	const plasmid_ref *seen = &store->condition.owner;
	bool same = owner == 0 ? !store->condition.bound
	                       : owner == seen->slot && pm_id_equal(pm_entry_at(store->client, owner)->id, seen->id);
	return same ? 0 : pm_fail(PLASMID_E_CONFLICT, "the name has changed");
}

int32_t pm_check_put_condition(const plasmid_store *store, const uint8_t *name, uint32_t bytes) {
	const pm_client *client = store->client;
	int32_t r = store->condition.structure != 0 ? check_word(store) : 0;
	return r != 0 ? r : check_owner(store, pm_index_find_name(client, name, bytes, pm_name_hash(client, name, bytes)));
}

static int32_t check_condition(const plasmid_store *store, const plasmid_item *item) {
	const uint8_t *name = (const uint8_t *)(uintptr_t)item->name;
	return store->condition.given ? pm_check_put_condition(store, name, item->name_bytes) : 0;
}

static bool is_update(const plasmid_store *store) {
	return store->condition.given && store->condition.updates;
}

/* Call before an update allocates. Fails at once if the name has already changed, to avoid needless evictions and
 * copies. Otherwise retains the previous version, whose eviction would restart the update without a value. */
static __attribute__((noinline)) int32_t begin_update(plasmid_store *store, const plasmid_item *item) {
	pm_client *client = store->client;
	const uint8_t *name = (const uint8_t *)(uintptr_t)item->name;
	const uint32_t owner =
			pm_index_find_name(client, name, item->name_bytes, pm_name_hash(client, name, item->name_bytes));
	/* A draft that has reserved the name is reported later, or aborted if its creator has died. */
	if (owner != 0 && pm_state_of(pm_entry_at(client, owner)) == PLASMID_CREATED)
		return 0;
	int32_t r = check_owner(store, owner);
	if (r != 0 || owner == 0 || store->condition.owner_token != 0 || !pm_evictable(pm_entry_at(client, owner)))
		return r;
	store->condition.owner_token = pm_token_take(client, PM_TOKEN_HANDLE, owner, store->index);
	if (store->condition.owner_token == 0)
		return pm_fail(PLASMID_E_NO_MEMORY, "no memory for a handle");
	pm_handle_add(client, owner);
	pm_update_retention(client, owner);
	return 0;
}

/* Returns whether a batch may be sealed in several critical sections. One that replaces names may not, because
 * readers would find old objects beside new ones. */
static bool is_divisible(const plasmid_store *store, const plasmid_item *items, uint32_t count) {
	if (count <= PM_ITEMS_PER_SECTION || store->condition.given)
		return false;
	for (uint32_t i = 0; i < count; i++)
		if (items[i].name_bytes > 0 && (items[i].flags & PLASMID_ITEM_REPLACE) != 0)
			return false;
	return true;
}

/* Seals the drafts, or aborts them if a check fails or `r`, the result of writing them, is an error. Requires the
 * lock, and releases it. */
static int32_t finish(plasmid_store *store, plasmid_item *items, uint32_t count, bool divisible, int32_t r) {
	pm_client *client = store->client;
	bool locked = true;
	pm_name_lookup lookup;
	if (r == 0)
		r = prepare_all(client, items, count, &locked);
	if (r == 0 && !divisible)
		r = check_names(client, items, count, &lookup);
	if (r == 0)
		r = check_condition(store, items);
	if (r == 0 && is_update(store))
		pm_inherit_pins(client, items->ref.slot, lookup.replaces);
	if (r == 0)
		locked = commit_all(client, items, count, &lookup, divisible);
	else
		abort_drafts(client, items, count, &locked);
	if (locked)
		pm_exit_call(store);
	return r;
}

/* Writes large objects without the lock, then takes it and seals them. Not inlined, so that small puts do not pay for
 * the error recovery setup of a second pm_lock (PM_UNWIND_POINT in segment/lock/lock.h). */
static __attribute__((noinline)) int32_t write_unlocked(plasmid_store *store, plasmid_item *items, uint32_t count) {
	pm_client *client = store->client;
	int32_t written = write_all(client, items, count);
	bool divisible = is_divisible(store, items, count);
	int32_t r = pm_lock(client);
	if (r == 0)
		return finish(store, items, count, divisible, written);
	bool locked = false;
	abort_drafts(client, items, count, &locked);
	return r;
}

static int32_t put_many(plasmid_store *store, plasmid_item *items, uint32_t count) {
	uint64_t bytes = 0;
	bool locked = true;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	if (is_update(store))
		r = begin_update(store, items);
	if (r == 0)
		r = begin_all(store, items, count, &bytes, &locked);
	if (r == 0 && bytes <= COPY_LOCKED_BYTES && count <= PM_ITEMS_PER_SECTION)
		return finish(store, items, count, false, write_all(store->client, items, count));
	if (locked)
		pm_exit_call(store);
	return r != 0 ? r : write_unlocked(store, items, count);
}

/* Checks the put condition and allocates the handle's token. An update gets no handle. */
static int32_t admit(plasmid_store *store, plasmid_item *item, uint32_t slot) {
	int32_t r = check_condition(store, item);
	item->token = 0;
	if (r != 0 || is_update(store))
		return r;
	item->token = pm_token_take(store->client, PM_TOKEN_HANDLE, slot, store->index);
	return item->token != 0 ? 0 : pm_fail(PLASMID_E_NO_MEMORY, "no memory for a handle");
}

/* Tries the put in this process's lane. Returns 0, an error, or PM_LANE_DECLINED if the put needs the lock. */
static __attribute__((noinline)) int32_t put_in_lane(plasmid_store *store, plasmid_item *item, uint32_t granules,
                                                     uint32_t hash) {
	if (granules > PM_PREALLOCATION_MAX_SIZE)
		return PM_LANE_DECLINED;
	int32_t r = pm_usable(store);
	if (r == 0)
		r = pm_lane_enter(store);
	if (r != 0)
		return r;
	bool done = pm_lane_put(store, item, granules, hash);
	pm_lane_leave(store->client);
	return done ? 0 : PM_LANE_DECLINED;
}

/* Puts one small object that has no buffers or refs; it may have a name. This skips the draft, so it holds the lock for
 * less time than put_many. */
static int32_t put_one(plasmid_store *store, plasmid_item *item) {
	pm_client *client = store->client;
	pm_object_layout layout;
	uint32_t slot, node;
	bool locked = true;
	item->status = pm_object_layout_of(client, item, &layout);
	if (item->status != 0)
		return item->status;
	pm_name_lookup lookup = {.hash = pm_name_hash(client, (const uint8_t *)(uintptr_t)item->name, item->name_bytes)};
	const bool tries_lane = pm_lane_wanted(store) && !(store->condition.given && store->condition.structure != 0);
	int32_t r = tries_lane ? put_in_lane(store, item, layout.granules, lookup.hash) : PM_LANE_DECLINED;
	if (r != PM_LANE_DECLINED)
		return r;
	r = pm_enter_call(store);
	if (r == 0 && tries_lane)
		r = pm_preallocation_refill(store, layout.granules, &locked);
	if (r != 0)
		return r;
	if (is_update(store) && !pm_space_is_ample(client, layout.granules, layout.align))
		r = begin_update(store, item);
	if (r == 0)
		r = item->status = pm_create_place(client, item, &layout, &lookup, &slot, &node, &locked);
	if (r == 0 && (r = admit(store, item, slot)) != 0)
		pm_space_return(client, slot, node);
	if (r == 0) {
		pm_create_write_small(client, slot, node, item);
		pm_ref_of(client, slot, &item->ref);
		if (is_update(store))
			pm_inherit_pins(client, slot, lookup.replaces);
		else
			pm_handle_add(client, slot);
		pm_create_commit(client, slot, &lookup);
	}
	if (locked)
		pm_exit_call(store);
	return r;
}

static bool is_small(const plasmid_item *item) {
	return (item->buffer_count | item->reference_count) == 0 && item->inband_bytes <= COPY_LOCKED_BYTES;
}

PLASMID_API int32_t plasmid_put_if(plasmid_store *store, uint32_t structure, uint32_t word, uint64_t most,
                                   uint32_t flags, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d) {
	int32_t r = pm_usable(store);
	if (r == 0)
		store->condition = (pm_put_condition){.given = true,
		                                      .structure = structure,
		                                      .word = word,
		                                      .max = most,
		                                      .bound = (flags & PLASMID_IF_BOUND) != 0,
		                                      .updates = (flags & PLASMID_IF_UPDATE) != 0,
		                                      .owner = {.slot = slot, .id = {a, b, c, d}}};
	return r;
}

/* Releases the handles that an update no longer needs. `r` is its result. */
static __attribute__((noinline)) void end_update(plasmid_store *store, plasmid_item *item, int32_t r) {
	if (store->condition.owner_token != 0)
		plasmid_forget(store, store->condition.owner_token);
	if (r == 0 && item->token != 0 && (item->buffer_count | item->reference_count) == 0) {
		plasmid_forget(store, item->token);
		item->token = 0;
	}
}

PLASMID_API int32_t plasmid_put_many(plasmid_store *store, plasmid_item *items, uint32_t count) {
	int32_t r = count == 1 && is_small(items) ? put_one(store, items) : put_many(store, items, count);
	/* SPILL_LIMIT means that an object is too large for the heap, and that its file would exceed the disk limit. Free
	 * disk space by dropping the disk copies of objects that are also in memory, then retry. */
	if (r == PLASMID_E_SPILL_LIMIT && pm_spill_drop_copies(store->client) >= 0)
		r = put_many(store, items, count);
	for (uint32_t tried = 1; r == PLASMID_E_SPILL && pm_oversize_may_retry(store->client, tried); tried++)
		r = put_many(store, items, count);
	if (is_update(store))
		end_update(store, items, r);
	store->condition.given = false;
	return r;
}

static const uint8_t *name_in(const plasmid_packed_item *packed) {
	return (const uint8_t *)(packed + 1);
}

/* Returns the item at *at and moves past it, or returns NULL if there is no whole one before `bytes`. */
static plasmid_packed_item *next_packed(uint8_t *items, uint32_t bytes, uint64_t *at) {
	if (*at + sizeof(plasmid_packed_item) > bytes)
		return NULL;
	plasmid_packed_item *packed = (plasmid_packed_item *)(void *)(items + *at);
	const uint64_t end = *at + sizeof *packed + packed->name_bytes + packed->inband_bytes;
	*at = (end + 3) & ~(uint64_t)3;
	return end <= bytes ? packed : NULL;
}

static int32_t put_packed(plasmid_store *store, plasmid_packed_item *packed) {
	plasmid_item item = {.name = (uint64_t)(uintptr_t)name_in(packed),
	                     .name_bytes = packed->name_bytes,
	                     .inband = (uint64_t)(uintptr_t)(name_in(packed) + packed->name_bytes),
	                     .inband_bytes = packed->inband_bytes,
	                     .flags = PLASMID_ITEM_REPLACE};
	const int32_t r = plasmid_put_many(store, &item, 1);
	packed->is_stored = r == 0;
	if (r == 0 && packed->ttl_ms != UINT32_MAX)
		plasmid_expire(store, item.ref.slot, item.ref.id[0], item.ref.id[1], item.ref.id[2], item.ref.id[3],
		               packed->ttl_ms);
	return r;
}

PLASMID_API int32_t plasmid_put_each(plasmid_store *store, uint8_t *items, uint32_t bytes) {
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	if (!is_update(store))
		return pm_fail(PLASMID_E_INVALID, "plasmid_put_each needs the condition of an update");
	const pm_put_condition condition = store->condition;
	uint64_t at = 0;
	for (uint32_t count = PM_PREFETCHED_NAMES; count == PM_PREFETCHED_NAMES && r == 0;) {
		plasmid_packed_item *group[PM_PREFETCHED_NAMES];
		uint32_t hashes[PM_PREFETCHED_NAMES];
		for (count = 0; count < PM_PREFETCHED_NAMES && (group[count] = next_packed(items, bytes, &at)) != NULL; count++)
			hashes[count] = pm_name_hash(store->client, name_in(group[count]), group[count]->name_bytes);
		pm_index_prefetch(store->client, hashes, count);
		for (uint32_t i = 0; i < count && r == 0; i++) {
			store->condition = condition;
			r = put_packed(store, group[i]);
			if (r == PLASMID_E_CONFLICT)
				r = 0;
		}
	}
	store->condition.given = false;
	return r;
}

PLASMID_API int32_t plasmid_set_copy_threads(uint32_t threads) {
	if (threads == 0 || threads > PM_MAX_THREADS)
		return pm_fail(PLASMID_E_INVALID, "the number of copy threads must be between 1 and %u", PM_MAX_THREADS);
	pm_parallel_set_threads(threads);
	return 0;
}
