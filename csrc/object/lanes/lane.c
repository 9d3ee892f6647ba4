#include "object/lanes/lane.h"

#include <string.h>

#include "base/failpoint.h"
#include "object/eviction/policy.h"
#include "object/holders/collectable.h"
#include "object/holders/holder_bits.h"
#include "object/holders/pin.h"
#include "object/holders/token.h"
#include "object/lanes/recycle.h"
#include "object/lifecycle/event_log.h"
#include "object/space/reservation.h"
#include "object/space/growth.h"
#include "object/space/space_queue.h"
#include "object/table/name_index.h"
#include "object/table/object_table.h"
#include "object/table/payload_sum.h"
#include "object/table/tombstones.h"
#include "platform/time/clock.h"
#include "segment/layout/entry.h"
#include "segment/pages/map_for_write.h"
#include "segment/lock/release_queue.h"
#include "segment/wait/waiters.h"

/* A call adds INTERRUPTION_COST to the store's debt if the lock was taken since the previous one, and otherwise repays 1.
 * At MAX_DEBT, the store's next PAUSE_CALLS calls go straight to the lock. */
#define INTERRUPTION_COST 2u
#define MAX_DEBT 128u
#define PAUSE_CALLS 1024u

#define LATCH_CHECKS 64

_Static_assert(PM_PREALLOCATION_MAX_SIZE < PM_COLLECTABLE_GRANULES, "preallocated objects are never collectable");

/* Returns true if the store has subscribers or waiters for space, or if work is due under the lock. */
static bool needs_lock(pm_client *client) {
	const pm_superblock *super = client->super;
	return pm_load_relaxed(&client->refused) != 0 || pm_reaped_alive(client) || pm_load_relaxed(&super->damaged) != 0 ||
	       pm_load_relaxed(&super->capacity) != pm_load_relaxed(&client->size.capacity_word) ||
	       pm_load_relaxed(&super->settings) != pm_load_relaxed(&client->lane_settings) || pm_subscribed(client) ||
	       pm_queued(client) || pm_load_relaxed(&super->space_watchers) != 0 || super->drop_head != 0 ||
	       pm_pins_due(client) || pm_has_postponed(client);
}

static void update_debt(plasmid_store *store, bool interrupted) {
	if (!interrupted) {
		store->lane_debt -= store->lane_debt > 0;
	} else if ((store->lane_debt += INTERRUPTION_COST) >= MAX_DEBT) {
		store->lane_debt = 0;
		store->lane_pause = PAUSE_CALLS;
	}
}

int32_t pm_lane_enter_within(plasmid_store *store) {
	pm_client *client = store->client;
	bool interrupted = false, entered = pm_lane_try_enter(client, &interrupted);
	if (entered && needs_lock(client)) {
		pm_lane_leave(client);
		entered = false;
	}
	update_debt(store, interrupted || !entered);
	if (!entered)
		return PM_LANE_DECLINED;
	if (pm_load_relaxed(&client->contention) != PM_CONTENDED)
		pm_store_relaxed(&client->contention, PM_CONTENDED);
	return 0;
}

/* ---- one object ------------------------------------------------------------------------------------ */

static bool try_latch(pm_entry *entry) {
	for (int check = 0; check < LATCH_CHECKS; check++) {
		uint8_t unlatched = pm_load_relaxed(&entry->latch) & PM_DEFERRED;
		if (pm_cas(&entry->latch, &unlatched, unlatched | PM_LATCHED))
			return true;
		pm_relax();
	}
	return false;
}

static void unlatch(pm_entry *entry) {
	pm_store(&entry->latch, pm_load_relaxed(&entry->latch) & PM_DEFERRED);
}

/* Returns true for a small object that has no lease, and has nothing to do with refs, promises, servers, quotas or pin records. */
static bool is_plain(const pm_client *client, uint32_t slot) {
	const pm_entry *entry = pm_entry_at(client, slot);
	return entry->references == 0 && !entry->promised && !entry->watched && !entry->charged && entry->pin_records == 0 &&
	       entry->granules <= PM_PREALLOCATION_MAX_SIZE && !pm_leased(client, slot);
}

/* Takes the latch of a plain SEALED or FREED object, if the lane has room to defer it. If `id` is not NULL, the object must
 * have that id. */
static bool latch(pm_client *client, uint32_t slot, const uint32_t *id) {
	pm_entry *entry = pm_entry_linked(client, slot);
	if (client->lane->deferred_count >= PM_LANE_DEFERRED)
		return false;
	if (!try_latch(entry))
		return false;
	/* Read nothing else before the state and the id match, because another lane may be filling the entry. */
	uint32_t state = pm_state_of(entry);
	if ((state == PLASMID_SEALED || state == PLASMID_FREED) && (id == NULL || pm_id_equal(entry->id, id)) &&
	    is_plain(client, slot))
		return true;
	unlatch(entry);
	return false;
}

/* Changes the state of a sealed object to FREED or GONE. */
static void remove_as(pm_client *client, pm_entry *entry, uint32_t state) {
	PM_VERIFY(pm_entry_intact(client, entry));
	uint64_t word = pm_load(&entry->word);
	pm_store(&entry->word, pm_word(pm_word_version(word), pm_word_creator(word), state));
	pm_fence_release(); /* readers must see the new state before another object reuses these bytes */
	PM_FAILPOINT("lane:removed");
}

/* The lane's form of pm_update_retention. Releases the object's latch. */
static void update_and_unlatch(plasmid_store *store, uint32_t slot) {
	pm_client *client = store->client;
	pm_entry *entry = pm_entry_at(client, slot);
	if (pm_state_of(entry) != PLASMID_SEALED) {
		pm_lane_recycle(store, slot);
	} else if (!pm_entry_pinned(entry) && entry->contained == 0 && !pm_handled(client, slot)) {
		if (pm_entry_transient(entry)) {
			remove_as(client, entry, PLASMID_GONE);
			pm_lane_recycle(store, slot);
		} else {
			pm_lane_defer(client, slot);
		}
	}
	unlatch(entry);
}

/* ---- handles --------------------------------------------------------------------------------------- */

bool pm_lane_end_token(plasmid_store *store, uint32_t token) {
	pm_client *client = store->client;
	const pm_token *at = pm_token_at(client, token);
	uint32_t slot = at->slot;
	if (at->viewed != 0)
		return false;
	if (slot == 0)
		return true;
	if (at->kind != PM_TOKEN_HANDLE || !latch(client, slot, NULL))
		return false;
	pm_token_retire(client, token);
	pm_handle_drop(client, slot);
	PM_FAILPOINT("lane:dropped");
	update_and_unlatch(store, slot);
	return true;
}

/* Ends the next released token, if there is one. Sets *done if there is none. */
static bool drain_one(plasmid_store *store, bool *done) {
	uint32_t token = pm_released_first(store->client);
	*done = token == 0;
	if (*done)
		return true;
	/* A release that another thread has just postponed may need the token. */
	if (pm_has_postponed(store->client) || !pm_lane_end_token(store, token))
		return false;
	pm_released_recycle_first(store->client);
	return true;
}

/* Draining only as much as is needed leaves the other objects of a garbage collection for later puts to reuse. */
bool pm_lane_drain(plasmid_store *store, uint32_t granules, uint32_t entries) {
	bool done = false;
	for (uint32_t steps = 0; pm_preallocation_count(store, granules) < entries && !done && steps < PM_DRAIN_BATCH;
	     steps++)
		if (!drain_one(store, &done))
			return false;
	return true;
}

bool pm_lane_drain_all(plasmid_store *store) {
	bool done = false;
	for (uint32_t steps = 0; !done && steps < PM_DRAIN_BATCH; steps++)
		if (!drain_one(store, &done))
			return false;
	return done;
}

/* ---- put ------------------------------------------------------------------------------------------- */

/* Writes the item into a preallocated entry that it has taken, and seals it. Writes every field that the checksum
 * covers, because the entry may have been corrupted since it was preallocated. */
static void seal(plasmid_store *store, const pm_token *at, const plasmid_item *item, uint32_t flags,
                 uint64_t name_order) {
	pm_client *client = store->client;
	const uint32_t slot = at->slot, bytes = item->inband_bytes;
	const uint64_t offset = pm_to_bytes(client, pm_packed_extent_start(at->extent));
	pm_entry *entry = pm_entry_at(client, slot);
	pm_handle_add_inline(store, slot);
	pm_store_relaxed(&entry->extent, at->extent);
	pm_store_relaxed(&entry->bytes, bytes);
	pm_store_relaxed(&entry->parts, bytes);
	pm_store_relaxed(&entry->references, 0);
	pm_store_relaxed(&entry->name_bytes, (uint16_t)item->name_bytes);
	entry->name_capacity = (uint16_t)item->name_bytes;
	entry->name_order = name_order;
	entry->pins = (flags & PLASMID_ITEM_PIN) != 0;
	entry->version_pins = 0;
	entry->name_pins = (flags & PLASMID_ITEM_PIN_NAME) != 0;
	entry->transient = item->name_bytes > 0 || (flags & PLASMID_ITEM_TRANSIENT) != 0;
	entry->named = item->name_bytes > 0;
	entry->made_s = pm_unix_seconds();
	pm_map_page_ahead(client, offset, bytes);
	if (bytes > 0)
		memcpy(client->heap_writable + offset, (const void *)(uintptr_t)item->inband, bytes);
	if (item->name_bytes > 0)
		memcpy(client->heap_writable + offset + pm_name_at(bytes, 0), (const void *)(uintptr_t)item->name,
		       item->name_bytes);
	pm_sum_write_if_wanted(client, slot);
	pm_store_relaxed(&entry->check, pm_entry_checksum(entry));
	PM_FAILPOINT("lane:filled");
	pm_store(&entry->word, pm_word(at->count, client->slot + 1, PLASMID_SEALED));
	PM_FAILPOINT("lane:published");
}

/* Seals the item in a preallocated entry. Returns false if there is none. */
static bool put(plasmid_store *store, plasmid_item *item, uint32_t granules, uint32_t flags, uint64_t name_order) {
	pm_client *client = store->client;
	uint32_t token = pm_preallocation_take(store, granules);
	if (token == 0)
		return false;
	pm_token *at = pm_token_at(client, token);
	seal(store, at, item, flags, name_order);
	pm_preallocation_used(client, at);
	pm_ref_of(client, at->slot, &item->ref);
	item->token = token;
	return true;
}

/* Puts a named item in the place of `old`, which is latched, or 0. The name's chain is locked. */
static bool put_named(plasmid_store *store, plasmid_item *item, uint32_t granules, uint32_t hash, uint32_t old) {
	pm_client *client = store->client;
	pm_lane *lane = client->lane;
	pm_entry *replaced = pm_entry_at(client, old);
	/* The order has to exceed only that of the replaced object, the only other one that has the name. */
	uint64_t order = old != 0 ? replaced->name_order + 1 : 1;
	const bool inherits = old != 0 && store->condition.given && store->condition.updates;
	if (inherits && pm_entry_plain_pins(replaced) != 0)
		return false; /* moving counted pins takes the lock */
	const bool keeps_pin = inherits && replaced->name_pins && (item->flags & PLASMID_ITEM_PIN) != 0;
	if (!put(store, item, granules, keeps_pin ? PLASMID_ITEM_PIN_NAME : item->flags, order))
		return false;
	lane->order = order > lane->order ? order : lane->order;
	if (old != 0) {
		pm_store(&replaced->name_bytes, 0);
		replaced->named = 0;
		PM_FAILPOINT("lane:unbound");
	}
	pm_chain_replace(client, hash, old, item->ref.slot);
	lane->names += old == 0;
	pm_notify(client, hash);
	return true;
}

bool pm_lane_put(plasmid_store *store, plasmid_item *item, uint32_t granules, uint32_t hash) {
	pm_client *client = store->client;
	if (!pm_lane_drain(store, granules, 1))
		return false;
	if (item->name_bytes == 0)
		return put(store, item, granules, item->flags, 0);
	if (!pm_chain_lock(client, hash))
		return false;
	uint32_t old = pm_index_find_name(client, (const uint8_t *)(uintptr_t)item->name, item->name_bytes, hash);
	const pm_put_condition *condition = store->condition.given ? &store->condition : NULL;
	bool latched = old != 0 && (item->flags & PLASMID_ITEM_REPLACE) != 0 &&
	               latch(client, old, condition != NULL ? condition->owner.id : NULL);
	bool may_bind = old != 0 ? latched : condition == NULL || !condition->bound;
	bool done = may_bind && put_named(store, item, granules, hash, old);
	pm_chain_unlock(client, hash);
	if (latched && done)
		update_and_unlatch(store, old);
	else if (latched)
		unlatch(pm_entry_at(client, old));
	if (done && condition != NULL && condition->updates && pm_lane_end_token(store, item->token)) {
		pm_token_recycle(client, item->token);
		item->token = 0;
	}
	return done;
}

/* ---- free ------------------------------------------------------------------------------------------ */

bool pm_lane_prepare_free(plasmid_store *store) {
	pm_client *client = store->client;
	if (pm_lane_has_tombstones(client, pm_lane_index(client)) || pm_space_reserve_tombstones(client) == 0)
		return true;
	store->lane_pause = PAUSE_CALLS;
	return false;
}

bool pm_lane_free(plasmid_store *store, uint32_t slot, const uint32_t id[4]) {
	pm_client *client = store->client;
	bool drained;
	/* The handle of an object that was freed earlier yields a slot, which can take over this object's extent. */
	if (client->lane->free_slot == 0 && !drain_one(store, &drained))
		return false;
	if (slot == 0 || slot > pm_slots_used(client) || !latch(client, slot, id))
		return false;
	pm_entry *entry = pm_entry_at(client, slot);
	const bool named = entry->named;
	const uint32_t hash = entry->name_hash;
	if (pm_state_of(entry) != PLASMID_SEALED || (named && !pm_chain_lock(client, hash))) {
		unlatch(entry);
		return false;
	}
	pm_tombstone_add_in_lane(client, id);
	client->lane->freed++;
	remove_as(client, entry, PLASMID_FREED);
	if (named) {
		pm_chain_replace(client, hash, slot, 0);
		entry->named = 0;
		client->lane->names--;
		pm_chain_unlock(client, hash);
		pm_notify(client, hash);
	}
	update_and_unlatch(store, slot);
	return true;
}
