#include "object/lanes/recycle.h"

#include "base/failpoint.h"
#include "object/eviction/policy.h"
#include "object/holders/holder_bits.h"
#include "object/holders/token.h"
#include "object/lifecycle/lifecycle.h"
#include "object/space/reservation.h"
#include "object/table/name_index.h"
#include "object/table/object_table.h"
#include "platform/cpu/prefetch.h"

#define MAX_FREE_SLOTS 64u
#define SETTLE_AHEAD 8u /* prefetch distance, in deferred slots */

void pm_lane_defer(pm_client *client, uint32_t slot) {
	pm_lane *lane = client->lane;
	pm_entry *entry = pm_entry_at(client, slot);
	if ((pm_load_relaxed(&entry->latch) & PM_DEFERRED) != 0)
		return;
	uint32_t count = lane->deferred_count;
	PM_VERIFY(count < PM_LANE_DEFERRED);
	pm_store_relaxed(&entry->latch, PM_LATCHED | PM_DEFERRED);
	lane->deferred[count] = slot;
	lane->deferred_count = count + 1;
}

static void cache_slot(pm_client *client, uint32_t slot) {
	pm_lane *lane = client->lane;
	pm_entry *entry = pm_entry_at(client, slot);
	pm_store(&entry->word, pm_word(pm_word_version(pm_load(&entry->word)), 0, PLASMID_ABSENT));
	pm_store_relaxed(&entry->free_next, lane->free_slot);
	lane->free_slot = slot;
	lane->free_count++;
}

static uint32_t take_cached_slot(pm_client *client, pm_lane *lane) {
	uint32_t slot = lane->free_slot;
	PM_VERIFY(lane->free_count > 0 && slot != 0 && slot <= pm_slots_used(client));
	const pm_entry *entry = pm_entry_at(client, slot);
	PM_VERIFY(pm_state_of(entry) == PLASMID_ABSENT);
	lane->free_slot = entry->free_next;
	lane->free_count--;
	return slot;
}

/* Turns the slot into an empty, preallocated entry with the extent of heap node `node`. Unlike pm_entry_fill_reserved, it
 * leaves the fields of the eviction list alone, in which the slot may still be linked. */
static void preallocate(plasmid_store *store, uint32_t slot, uint32_t node, uint64_t extent, uint32_t token) {
	pm_client *client = store->client;
	pm_entry *entry = pm_entry_at(client, slot);
	pm_store(&entry->word, pm_word(pm_word_version(pm_load(&entry->word)) + 1, 0, PLASMID_ABSENT));
	pm_fence_release(); /* a reader of the slot's previous object must see the new version before the new fields */
	uint32_t id[4];
	pm_id_generate(client, id);
	for (int i = 0; i < 4; i++)
		pm_store_relaxed(&entry->id[i], id[i]);
	entry->node = node;
	pm_store_relaxed(&entry->extent, extent);
	pm_store_relaxed(&entry->bytes, 0);
	pm_store_relaxed(&entry->parts, 0);
	pm_store_relaxed(&entry->references, 0);
	pm_store_relaxed(&entry->name_bytes, 0);
	entry->name_capacity = 0;
	entry->name_order = 0;
	entry->linked = entry->pins = entry->contained = entry->pin_records = 0;
	entry->named = entry->charged = entry->name_pins = entry->promised = entry->expires = entry->watched = 0;
	entry->transient = 1;
	entry->creator_epoch = client->epoch;
	if (!pm_evictable(entry)) /* the list is sorted by stamp */
		entry->stamp = client->super->clock;
	client->lane->sealed++;
	pm_preallocation_add(store, pm_packed_extent_granules(extent), token);
}

/* Moves the extent of a removed object into a preallocated entry: in its own slot if no handle retains that, otherwise in
 * a slot from the lane. Returns false if there is no slot, or no room in the cache. */
static bool cache_extent(plasmid_store *store, uint32_t slot, bool handled) {
	pm_client *client = store->client;
	pm_entry *entry = pm_entry_at(client, slot);
	const uint32_t node = pm_own_node(client, slot, entry->node);
	const uint64_t extent = entry->extent;
	PM_VERIFY(client->nodes[node].start == entry->start && client->nodes[node].size >= entry->granules &&
	          entry->granules > 0);
	if (!pm_preallocation_has_room(store, entry->granules) || (handled && client->lane->free_slot == 0))
		return false;
	uint32_t target = handled ? take_cached_slot(client, client->lane) : slot;
	uint32_t token = pm_token_take(client, PM_TOKEN_PREALLOCATION, target, store->index);
	if (token == 0) {
		if (handled)
			cache_slot(client, target);
		return false;
	}
	if (handled && PM_EXTENT_OWNER(client->nodes[node]) != PM_OWNER_UNKNOWN)
		PM_EXTENT_OWNER(client->nodes[node]) = PM_OWNER_UNKNOWN;
	entry->node = 0;
	preallocate(store, target, node, extent, token);
	return true;
}

void pm_lane_recycle(plasmid_store *store, uint32_t slot) {
	pm_client *client = store->client;
	const pm_entry *entry = pm_entry_at(client, slot);
	const bool handled = pm_handled(client, slot);
	if (pm_evictable(entry))
		pm_lane_defer(client, slot);
	if (entry->node != 0) {
		if (!cache_extent(store, slot, handled))
			pm_lane_defer(client, slot);
	} else if (!handled && client->lane->free_count < MAX_FREE_SLOTS) {
		cache_slot(client, slot);
	} else if (!handled) {
		pm_lane_defer(client, slot);
	}
}

/* ---- under the lock -------------------------------------------------------------------------------- */

static void add_totals(pm_superblock *super, pm_lane *lane) {
	super->sealed_total += lane->sealed;
	super->freed_total += lane->freed;
	super->order = lane->order > super->order ? lane->order : super->order;
	lane->sealed = lane->freed = lane->order = 0;
}

/* Prefetches an entry in two steps: first the entry itself, and later its neighbors in the eviction list. Prefetching
 * never faults, so only the slot that is read has to be valid. */
static void prefetch_deferred(const pm_client *client, const pm_lane *lane, uint32_t index, uint32_t count) {
	if (index + SETTLE_AHEAD < count) {
		const pm_entry *entry = pm_entry_at(client, lane->deferred[index + SETTLE_AHEAD]);
		pm_prefetch_write(&entry->word);
		pm_prefetch_write(&entry->list_prev);
		pm_prefetch_read(pm_leases_at(client, lane->deferred[index + SETTLE_AHEAD]));
	}
	if (index + SETTLE_AHEAD / 2 >= count)
		return;
	const pm_entry *entry = pm_entry_linked(client, lane->deferred[index + SETTLE_AHEAD / 2]);
	if (pm_evictable(entry)) {
		pm_prefetch_write(&pm_entry_at(client, entry->list_prev)->list_next);
		pm_prefetch_write(&pm_entry_at(client, entry->list_next)->list_prev);
	}
}

static void settle(pm_client *client, pm_lane *lane) {
	const uint32_t count = lane->deferred_count;
	PM_VERIFY(count <= PM_LANE_DEFERRED && lane->free_count <= MAX_FREE_SLOTS);
	for (uint32_t i = 0; i < count; i++) {
		const uint32_t slot = lane->deferred[i];
		prefetch_deferred(client, lane, i, count);
		pm_entry *entry = pm_entry_linked(client, slot);
		PM_VERIFY(slot <= pm_slots_used(client) && entry->latch == PM_DEFERRED);
		entry->latch = 0;
		pm_eviction_remove(client, slot);
		pm_update_retention(client, slot);
	}
	lane->deferred_count = 0;
	PM_FAILPOINT("lane:settled");
	while (lane->free_slot != 0)
		pm_slot_return(client, take_cached_slot(client, lane));
	PM_VERIFY(lane->free_count == 0);
	add_totals(client->super, lane);
}

void pm_lanes_settle(pm_client *client, uint64_t lanes) {
	uint32_t names = 0;
	for (lanes &= pm_lanes_mask(&client->plan); lanes != 0; lanes &= lanes - 1) {
		pm_lane *lane = &client->lanes[__builtin_ctzll(lanes)];
		settle(client, lane);
		names += lane->names;
		lane->names = 0;
	}
	pm_index_count_names(client, names);
}

void pm_lanes_clear(pm_client *client) {
	for (uint32_t i = 0; i < pm_lane_count(&client->plan); i++) {
		pm_lane *lane = &client->lanes[i];
		add_totals(client->super, lane);
		lane->deferred_count = lane->free_slot = lane->free_count = lane->names = 0;
	}
}

bool pm_lanes_settled(const pm_client *client) {
	uint64_t any = 0;
	for (uint32_t i = 0; i < pm_lane_count(&client->plan); i++) {
		const pm_lane *lane = &client->lanes[i];
		any |= lane->deferred_count | lane->free_slot | lane->free_count | lane->names;
		any |= lane->sealed | lane->freed | lane->order;
	}
	return any == 0;
}
