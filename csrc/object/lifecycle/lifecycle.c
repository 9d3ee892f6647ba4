#include "heap/heap.h"
#include "object/lifecycle/lifecycle.h"

#include "segment/wait/awaited_names.h"
#include "base/failpoint.h"
#include "base/progress.h"
#include "segment/layout/entry.h"
#include "object/lifecycle/changes.h"
#include "object/lifecycle/event_log.h"
#include "object/holders/collectable.h"
#include "object/holders/holder_bits.h"
#include "object/table/name_index.h"
#include "object/eviction/policy.h"
#include "object/holders/pin.h"
#include "object/lifecycle/promise.h"
#include "object/table/spill_location.h"
#include "platform/cpu/atomic.h"
#include "platform/time/clock.h"
#include "object/space/quota.h"
#include "object/table/object_table.h"
#include "object/table/tombstones.h"
#include "segment/views/view_mapping.h"
#include "segment/wait/waiters.h"

/* Freeing a smaller object that still has views is not reported as a collectable change. A loop of such objects makes the
 * engine collect their views often enough, and more collections would only slow it down. */
#define NOTED_FREED_BYTES (256u << 10)
/* Number of refs released immediately when the object that contains them is removed; later calls release the rest. */
#define CHILDREN_AT_ONCE 64u

void pm_space_released(pm_client *client) {
	if (pm_load_relaxed(&client->super->space_watchers) != 0)
		pm_notify_all(client);
}

static void release_extent(pm_client *client, pm_entry *entry) {
	uint32_t slot = (uint32_t)(entry - client->entries);
	pm_uncharge(client, entry);
	pm_heap_free(&client->super->heap, client->nodes, pm_own_node(client, slot, entry->node));
	entry->node = 0;
	if (client->locations != NULL)
		pm_store(&client->locations[slot].trailer, 0);
	pm_space_released(client);
}

void pm_release_extent(pm_client *client, uint32_t slot) {
	pm_entry *entry = pm_entry_at(client, slot);
	pm_uncharge(client, entry);
	pm_store(&entry->granules, 0);
	PM_FAILPOINT("privatize:published");
	release_extent(client, entry);
}

/* Handles the PROMISED state for pm_update_retention. Frees the bytes left by an aborted draft or a dropped copy, once
 * they have no views and their refs are released. Removes the object if nothing retains it. */
static __attribute__((noinline)) void update_promised(pm_client *client, uint32_t slot) {
	pm_entry *entry = pm_entry_at(client, slot);
	bool leased = pm_leased(client, slot), oversize = pm_oversize(client, entry);
	if (entry->in_drop)
		return;
	if (entry->node != 0 && (!leased || oversize))
		release_extent(client, entry);
	if (!leased && entry->granules != 0) {
		if (oversize)
			pm_disk_location_clear(client, slot);
		pm_promise_clear_bytes(entry);
	}
	if (leased || pm_entry_pinned(entry) || entry->contained != 0 || pm_handled(client, slot))
		return;
	pm_notify(client, entry->id[0]);
	pm_changes_removed(client, slot);
	pm_promise_end(client, slot);
	pm_slot_release(client, slot);
	pm_space_released(client);
}

/* Removes a transient object that nothing retains. Most have only an extent and a slot to release, and skipping the
 * other steps of pm_retire matters to a loop that replaces small objects. */
static void remove_transient(pm_client *client, uint32_t slot) {
	pm_entry *entry = pm_entry_at(client, slot);
	if (entry->linked != 0 || entry->promised || entry->named || entry->charged || entry->watched ||
	    pm_evictable(entry) || client->locations != NULL) {
		pm_retire(client, slot, PLASMID_GONE);
		return;
	}
	uint32_t node = pm_own_node(client, slot, entry->node);
	pm_event_add(client, PLASMID_KIND_EVICT, slot);
	entry->node = 0;
	pm_slot_release(client, slot);
	pm_fence_release(); /* readers must see the new state before another object reuses these bytes */
	pm_heap_free(&client->super->heap, client->nodes, node);
	pm_space_released(client);
}

void pm_update_retention(pm_client *client, uint32_t slot) {
	pm_entry *entry = pm_entry_at(client, slot);
	uint32_t state = pm_state_of(entry);
	if (state == PLASMID_SEALED) {
		bool kept = pm_entry_pinned(entry) || entry->contained != 0 || pm_leased_or_handled(client, slot);
		if (pm_entry_transient(entry)) {
			if (!kept) {
				remove_transient(client, slot);
				return;
			}
			pm_collectable_note(client, entry);
		}
		if (kept && pm_evictable(entry)) {
			pm_eviction_remove(client, slot);
			if (entry->promised)
				pm_promise_changed(client, slot);
		}
		if (!kept && !pm_evictable(entry)) {
			pm_eviction_insert(client, slot);
			pm_space_released(client);
			if (entry->promised)
				pm_promise_changed(client, slot);
		}
		return;
	}
	if (state == PLASMID_SPILLED) {
		/* Remove a spilled object as soon as nothing retains it. An object that a thread is waiting for stays until that
		 * thread releases its lease, or until the next spill pass. */
		if (!pm_name_awaited(client, slot) && !pm_entry_pinned(entry) && entry->contained == 0 &&
		    !pm_leased_or_handled(client, slot))
			pm_retire(client, slot, PLASMID_GONE);
		return;
	}
	if (state != PLASMID_FREED && state != PLASMID_GONE) {
		if (state == PLASMID_PROMISED)
			update_promised(client, slot);
		return;
	}
	bool leased = pm_leased(client, slot), oversize = pm_oversize(client, entry);
	if (entry->node != 0 && (!leased || oversize) && !entry->in_drop)
		release_extent(client, entry);
	if (leased && state == PLASMID_FREED && pm_to_bytes(client, entry->granules) >= NOTED_FREED_BYTES)
		pm_collectable_note(client, entry);
	if (oversize && !leased) {
		pm_disk_location_clear(client, slot);
		pm_space_released(client);
	}
	if (!leased && !entry->in_drop && !pm_handled(client, slot) && !pm_disk_location_restoring(client, slot)) {
		if (entry->promised && pm_remote_free_pending(client, slot))
			return;
		if (entry->promised)
			pm_promise_end(client, slot);
		pm_slot_release(client, slot);
		pm_space_released(client);
	}
}

bool pm_release_children(pm_client *client, uint32_t limit) {
	pm_superblock *super = client->super;
	while (super->drop_head != 0 && limit > 0) {
		uint32_t slot = super->drop_head;
		pm_entry *entry = pm_entry_linked(client, slot);
		PM_VERIFY(entry->in_drop && entry->linked <= entry->references);
		const pm_reference *references = (const pm_reference *)pm_trailer(client, entry);
		while (entry->linked > 0 && limit > 0) {
			const pm_reference *reference = &references[--entry->linked];
			limit--;
			uint32_t target = pm_reference_slot(client, reference);
			if (target == 0 || pm_entry_at(client, target)->contained == 0)
				continue;
			pm_entry_at(client, target)->contained--;
			pm_update_retention(client, target);
		}
		if (entry->linked > 0)
			break;
		super->drop_head = entry->list_next;
		if (super->drop_head == 0)
			super->drop_tail = 0;
		entry->in_drop = 0;
		pm_update_retention(client, slot);
	}
	return super->drop_head != 0;
}

/* Queues a removed object's contained refs for release, and releases the first batch. */
static inline void drop_children(pm_client *client, uint32_t slot) {
	pm_superblock *super = client->super;
	pm_entry *entry = pm_entry_at(client, slot);
	entry->in_drop = 1;
	entry->list_next = 0;
	bool first = super->drop_tail == 0;
	*(first ? &super->drop_head : &pm_entry_linked(client, super->drop_tail)->list_next) = slot;
	super->drop_tail = slot;
	/* If other containers are queued, do not recurse: releasing one of them may be what triggered this removal. */
	if (first)
		pm_release_children(client, CHILDREN_AT_ONCE);
}

/* Updates the promise table when a promised object is removed. A freed object keeps its row until its slot is released.
 * A lost object's row is removed now, so that the id can be promised again. */
static __attribute__((noinline)) void retire_promised(pm_client *client, uint32_t slot, uint32_t state) {
	if (state != PLASMID_FREED) {
		pm_promise_end(client, slot);
		return;
	}
	pm_promise_list(client, slot, PM_PROMISE_UNLISTED);
	pm_promise_changed(client, slot);
}

static void remove_as(pm_client *client, uint32_t slot, uint32_t state, uint32_t kind) {
	pm_entry *entry = pm_entry_at(client, slot);
	PM_ASSERT(pm_state_sealed(pm_state_of(entry)) || pm_state_of(entry) == PLASMID_CREATED ||
	          pm_state_of(entry) == PLASMID_PROMISED);
	/* Removal relies on the entry to find the object's name, refs and extent, so verify that it is not corrupt. */
	PM_VERIFY(pm_state_of(entry) != PLASMID_SEALED || pm_entry_intact(client, entry));
	bool spilled = pm_state_of(entry) == PLASMID_SPILLED;
	PM_VERIFY(!spilled || client->spill != NULL);
	bool draft = pm_state_of(entry) == PLASMID_CREATED || pm_state_of(entry) == PLASMID_PROMISED;
	if (!draft)
		pm_event_add(client, kind, slot);
	pm_store(&entry->word,
	         pm_word(pm_word_version(pm_load(&entry->word)), pm_word_creator(pm_load(&entry->word)), state));
	pm_fence_release(); /* readers must see the new state before another object reuses these bytes */
	PM_FAILPOINT("remove:published");
	if (spilled) {
		client->spill->spilled--;
		client->spill->spilled_bytes -= entry->bytes;
	}
	if (!pm_oversize(client, entry))
		pm_disk_location_clear(client, slot); /* an oversize object keeps its file until its last view ends */
	if (draft || spilled)
		pm_notify(client, entry->id[0]);
	pm_changes_removed(client, slot);
	if (entry->promised)
		retire_promised(client, slot, state);
	if (entry->named)
		pm_notify(client, entry->name_hash); /* a client may be watching the name */
	pm_index_remove_name(client, slot);
	pm_eviction_remove(client, slot);
	while (entry->pin_records != 0)
		pm_pin_end(client, entry->pin_records);
	if (entry->linked > 0 && !entry->in_drop)
		drop_children(client, slot);
	else
		pm_update_retention(client, slot);
}

void pm_promise_reset(pm_client *client, uint32_t slot) {
	pm_entry *entry = pm_entry_at(client, slot);
	uint64_t word = pm_load(&entry->word);
	bool sealed = pm_word_state(word) == PLASMID_SEALED;
	PM_VERIFY(pm_promise_intact(client, slot) && (!sealed || pm_entry_intact(client, entry)));
	if (sealed) {
		pm_event_add(client, PLASMID_KIND_EVICT, slot);
		client->super->evicted_total++;
	}
	pm_uncharge(client, entry);
	/* Bump the version, so that a lock-free reader discards what it copied even if the object is fetched again. */
	pm_store(&entry->word, pm_word(pm_word_version(word) + 1, 0, PLASMID_PROMISED));
	pm_fence_release();
	PM_FAILPOINT("promise:again");
	if (!pm_oversize(client, entry))
		pm_disk_location_clear(client, slot);
	pm_eviction_remove(client, slot);
	pm_promise_list(client, slot, PM_PROMISE_UNLISTED);
	client->promises[slot].priority = 0;
	pm_promise_changed(client, slot);
	if (!sealed)
		pm_notify(client, entry->id[0]); /* so that the waiters request it again */
	if (entry->linked > 0)
		drop_children(client, slot);
	else
		pm_update_retention(client, slot);
}

void pm_draft_lease_end(pm_client *client, uint32_t slot) {
	if (pm_mapping_release(client, slot, PM_MAPPING_FIXED) && pm_lease_drop(client, slot))
		pm_update_retention(client, slot);
}

void pm_draft_end(pm_client *client, uint32_t slot, uint64_t promised) {
	if (promised == 0) {
		pm_retire(client, slot, PLASMID_GONE);
		return;
	}
	if (pm_load(&pm_entry_at(client, slot)->word) == promised)
		pm_promise_reset(client, slot);
	pm_draft_lease_end(client, slot);
}

void pm_retire(pm_client *client, uint32_t slot, uint32_t state) {
	remove_as(client, slot, state, state == PLASMID_FREED ? PLASMID_KIND_FREE : PLASMID_KIND_EVICT);
}

void pm_free_object(pm_client *client, uint32_t slot) {
	pm_tombstone_add(client, pm_entry_at(client, slot)->id);
	client->super->freed_total++;
	pm_retire(client, slot, PLASMID_FREED);
}

void pm_quarantine(pm_client *client, uint32_t slot) {
	client->super->quarantined++;
	remove_as(client, slot, PLASMID_GONE, PLASMID_KIND_LOST);
}

void pm_unpin_shared(pm_client *client, uint32_t record) {
	pm_entry *entry = pm_entry_at(client, record);
	if (entry->pins > 1)
		pm_store(&entry->pins, entry->pins - 1);
	else
		pm_pin_end(client, record);
}

void pm_unpin(pm_client *client, uint32_t slot) {
	pm_entry *entry = pm_entry_at(client, slot);
	uint32_t others = pm_pin_shared(client, slot, false);
	uint32_t own = others != 0 || pm_entry_plain_pins(entry) != 0 ? 0 : pm_pin_shared(client, slot, true);
	if (others != 0 || own != 0)
		pm_unpin_shared(client, others != 0 ? others : own);
	else if (pm_entry_plain_pins(entry) != 0)
		pm_store(&entry->pins, entry->pins - 1);
	else if (pm_entry_pinned_by_name(entry))
		entry->name_pins = 0;
	else if (pm_pin_weak(client, slot) != 0)
		pm_unpin_shared(client, pm_pin_weak(client, slot));
	else
		pm_pin_end(client, entry->pin_records);
}

bool pm_end_due_pins(pm_client *client) {
	if (!pm_pins_due(client))
		return false;
	pm_pin_walk walk = {.next = client->super->timed_pins, .now_ms = pm_monotonic_ms(), .soonest_ms = UINT64_MAX};
	bool some = false;
	pm_progress_begin(&client->super->progress);
	for (uint32_t slot; (slot = pm_pin_end_due(client, &walk)) != 0; some = true)
		pm_update_retention(client, slot);
	return some;
}

bool pm_preallocation_revoke(pm_client *client, uint32_t slot) {
	pm_entry *entry = pm_entry_at(client, slot);
	uint64_t word = pm_load(&entry->word);
	if ((word & PM_WORD_PREALLOCATED) == 0)
		return false;
	PM_VERIFY(pm_word_state(word) == PLASMID_CREATED);
	pm_client_record *creator = pm_creator_of(client, word);
	if (!pm_cas(&entry->word, &word, pm_word(pm_word_version(word), pm_word_creator(word), PLASMID_GONE)))
		return false;
	PM_FAILPOINT("revoke:published");
	pm_slots_forget_preallocated(client, creator, 1);
	pm_update_retention(client, slot);
	return true;
}

bool pm_preallocations_revoke_all(pm_client *client) {
	uint32_t preallocated = pm_slots_preallocated(client), taken = 0;
	/* `preallocated` may include entries that a put has just started to use. Those cannot be revoked, so the loop may
	 * scan the whole table without reaching that count. */
	for (uint32_t slot = 1; slot <= pm_slots_used(client) && taken < preallocated; slot++)
		taken += pm_preallocation_revoke(client, slot);
	return taken > 0;
}
