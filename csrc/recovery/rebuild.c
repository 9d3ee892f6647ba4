#include "heap/heap.h"
#include "recovery/rebuild.h"

#include <stdlib.h>
#include <string.h>

#include "segment/layout/entry.h"
#include "base/failpoint.h"
#include "base/error.h"
#include "base/progress.h"
#include "object/lanes/recycle.h"
#include "object/lifecycle/batch.h"
#include "object/lifecycle/changes.h"
#include "object/lifecycle/event_log.h"
#include "object/lifecycle/lifecycle.h"
#include "object/holders/holder_bits.h"
#include "object/table/name_index.h"
#include "segment/lock/lock.h"
#include "object/eviction/policy.h"
#include "object/holders/pin.h"
#include "object/lifecycle/promise.h"
#include "object/table/spill_location.h"
#include "platform/cpu/atomic.h"
#include "object/space/quota.h"
#include "object/structures/channel_rows.h"
#include "object/table/object_table.h"
#include "segment/wait/waiters.h"
#include "segment/settings/capacity.h"

/* The new state of each slot:
 *
 *   found                                          becomes
 *   ABSENT                                         ABSENT, leases and handles cleared
 *   CREATED, in a committed batch                  SEALED or SPILLED; see object/lifecycle/batch.h
 *   CREATED, creator alive                         CREATED; the creator may seal a reserved entry at any time
 *                                                  (object/space/reservation.h)
 *   CREATED, oversize, its file is reserved        CREATED, with the extent of its trailer
 *   CREATED, creator dead                          GONE if a handle exists, else ABSENT
 *   SEALED, fields and checksum valid              SEALED
 *   SEALED, otherwise (quarantine)                 GONE with 0 granules if a handle or lease exists, else ABSENT
 *   SPILLED, in a complete file, checksum valid    SPILLED, keeping the target extent of a live client's restore
 *   SPILLED, otherwise (quarantine)                as for SEALED
 *   FREED or GONE, leased, fields valid            unchanged, with its extent
 *   FREED or GONE, leased, oversize                unchanged, without an extent; its file is retained
 *   FREED or GONE, with a handle or a restore      unchanged, without an extent
 *   FREED, and its home has yet to be told         unchanged, without an extent
 *   FREED or GONE, otherwise                       ABSENT
 *   a pin, unowned or with a live owner, on an     unchanged; see object/holders/pin.h
 *   object that can be retained
 *   a promised object that is PROMISED, or would   PROMISED if still referenced, else ABSENT
 *   become GONE or ABSENT above
 *   anything else                                  ABSENT */

#define RESTORE_TARGET 0x80000000u /* flag in pm_used.owner: an object is being restored into this extent */

typedef struct list {
	pm_used *used;
	uint32_t count;
} list;

static bool alive(const pm_client *client, uint32_t record, const uint8_t *living) {
	return record < client->plan.max_clients && living[record] != 0;
}

/* Sets living[i] to 1 if client i is alive. The rebuild later drops the leases and handles of all other clients. */
static void find_living(const pm_client *client, uint8_t *living) {
	for (uint32_t i = 0; i < client->plan.max_clients; i++) {
		const pm_client_record *record = &client->records[i];
		living[i] = i == client->slot ||
		            (pm_load(&record->state) != PM_CLIENT_FREE && pm_client_alive(client, i, pm_load(&record->epoch)));
	}
}

static void set_state(const pm_client *client, pm_entry *entry, uint32_t state) {
	uint32_t creator = pm_word_creator(pm_load(&entry->word));
	bool kept = state != PLASMID_ABSENT && creator <= client->plan.max_clients;
	pm_store(&entry->word, pm_word(pm_word_version(pm_load(&entry->word)), kept ? creator : 0, state));
}

static bool is_committed(const pm_client *client, uint64_t span) {
	return pm_packed_extent_granules(span) > 0 &&
	       (uint64_t)pm_packed_extent_start(span) + pm_packed_extent_granules(span) <= client->super->committed;
}

static bool is_spilled_intact(const pm_client *client, uint32_t slot) {
	return client->locations != NULL && pm_disk_location_intact(client, slot) && pm_trailer_in_heap(client, slot);
}

/* Returns whether the slot still needs its spill file. */
static bool needs_file(const pm_client *client, uint32_t slot, uint32_t state) {
	if (state == PLASMID_CREATED || ((state == PLASMID_FREED || state == PLASMID_GONE) && pm_leased(client, slot)))
		return pm_disk_location_reserved(client, slot);
	return pm_state_sealed(state) && pm_disk_location_intact(client, slot);
}

/* Updates a slot's record of where its object is on disk, to match the state that the rebuild gave the slot. */
static void rebuild_disk_location(pm_client *client, uint32_t slot) {
	pm_disk_location *location = &client->locations[slot];
	uint32_t state = pm_state_of(pm_entry_at(client, slot));
	uint64_t file_offset = location->file_offset;
	bool valid = needs_file(client, slot, state);
	location->target_node = 0;
	/* Overwrite a valid location directly instead of clearing it first. Otherwise a crash in between would lose the
	 * object. */
	if (valid)
		pm_disk_location_set(client, slot, file_offset);
	else
		pm_store(&location->file_offset, 0);
	if (state != PLASMID_SPILLED && (state != PLASMID_CREATED || !valid))
		pm_store(&location->trailer, 0);
	/* `target` is the heap extent that a client is reading the spilled object into. Keep it only while that client is
	 * alive and still reading. Once the object is SEALED, its entry records the extent instead. */
	bool reader = state != PLASMID_ABSENT && state != PLASMID_SEALED && pm_word_alive(client, location->restorer) &&
	              is_committed(client, location->target);
	if (!reader) {
		pm_store(&location->restorer, 0);
		pm_store(&location->target, 0);
	}
	if (state == PLASMID_SPILLED) {
		client->spill->spilled++;
		client->spill->spilled_bytes += pm_entry_at(client, slot)->bytes;
	}
}

/* If the pin's owner is dead, removes the pin or turns it into a weak pin. */
static void rebuild_pin(const pm_client *client, pm_entry *record, const uint8_t *living) {
	uint32_t owner = pm_word_creator(pm_load(&record->word));
	if (owner != 0 &&
	    !(alive(client, owner - 1, living) && record->creator_epoch == pm_load(&client->records[owner - 1].epoch)) &&
	    !pm_pin_weaken(record))
		set_state(client, record, PLASMID_ABSENT);
}

/* Links each pin into its object's list of pins again, or removes the pin if the object no longer exists. */
static void link_pins(pm_client *client) {
	for (uint32_t slot = 1; slot <= client->super->entries_used; slot++) {
		pm_progress_step();
		if (pm_state_of(pm_entry_at(client, slot)) == PM_PIN && !pm_pin_relink(client, slot))
			set_state(client, pm_entry_at(client, slot), PLASMID_ABSENT);
	}
}

/* Resets the object to PROMISED (announced but not yet written). Returns true if it keeps its heap extent, because a
 * client still has a view from an aborted attempt to write it. A later step frees the object if it is unreferenced. */
static bool rebuild_promised(const pm_client *client, pm_entry *entry, bool leased) {
	uint64_t word = pm_load(&entry->word);
	entry->linked = 0;
	if (word == pm_word(pm_word_version(word), 0, PLASMID_PROMISED) && leased && pm_entry_in_bounds(client, entry))
		return true;
	pm_store(&entry->word, pm_word(pm_word_version(word) + 1, 0, PLASMID_PROMISED));
	pm_promise_clear_bytes(entry);
	return false;
}

/* Decides and sets the state of a slot after recovery. Returns true if the slot keeps its heap extent. */
static bool rebuild_slot(pm_client *client, uint32_t slot, const uint8_t *living) {
	pm_superblock *super = client->super;
	pm_entry *entry = pm_entry_at(client, slot);
	uint64_t word = pm_load(&entry->word);
	uint32_t state = pm_word_state(word);
	if (state == PM_PIN) {
		pm_holders_reset(client, slot); /* a pin has no holders */
		rebuild_pin(client, entry, living);
		return false;
	}
	bool leased = pm_leased(client, slot), handled = pm_handled(client, slot);
	bool promised = pm_promise_intact(client, slot);
	/* The word's creator and `preallocated` fields matter only for unsealed (CREATED) objects. In other states, clear
	 * invalid values instead of treating the object as damaged. */
	if (state != PLASMID_CREATED && (pm_word_creator(word) > client->plan.max_clients || pm_word_preallocated(word))) {
		word = pm_word(pm_word_version(word), 0, state);
		pm_store(&entry->word, word);
	}
	/* `name_bytes` must be 0 (the object no longer has its name) or equal to `name_capacity`. Repair any other value. */
	if (entry->name_bytes != 0 && entry->name_bytes != entry->name_capacity)
		pm_store(&entry->name_bytes, entry->name_capacity);
	if (state == PLASMID_CREATED) {
		uint32_t record = pm_word_creator(word) - 1;
		bool kept = alive(client, record, living) && entry->creator_epoch == pm_load(&client->records[record].epoch);
		if (kept && pm_oversize(client, entry) && pm_disk_location_reserved(client, slot) &&
		    pm_trailer_in_heap(client, slot))
			return false;
		if (pm_word_preallocated(word)) /* atomic store: the entry's creator may be reading `linked` without the lock */
			pm_store_relaxed(&entry->linked, 0);
		if (kept && (pm_word_preallocated(word) ? pm_entry_in_heap(client, entry) : pm_entry_in_bounds(client, entry)))
			return true;
		/* This preallocated entry is being discarded. It was already counted in `sealed_total` and in its client's
		 * `preallocated` count, so subtract it from both. */
		if (pm_word_preallocated(word))
			super->sealed_total--;
		if (pm_word_preallocated(word) && alive(client, record, living))
			pm_add(&client->records[record].preallocated, -1);
		state = promised ? PLASMID_PROMISED : PLASMID_GONE;
		pm_store_relaxed(&entry->linked, 0);
	} else if (state == PLASMID_SPILLED && is_spilled_intact(client, slot)) {
		if (leased && !pm_oversize(client, entry)) /* a spilled object has no views, so its lease bits are stale */
			memset(pm_leases_at(client, slot), 0, client->plan.holder_words * sizeof(uint64_t));
		return false;
	} else if (pm_state_sealed(state)) {
		if (state == PLASMID_SEALED && pm_entry_intact(client, entry))
			return true;
		super->quarantined++;
		pm_event_quarantined(client, slot);
		state = promised ? PLASMID_PROMISED : PLASMID_GONE;
		entry->linked = 0;
	} else if (state == PLASMID_PROMISED) {
		state = promised ? PLASMID_PROMISED : PLASMID_GONE;
	} else if ((state == PLASMID_FREED || state == PLASMID_GONE) && leased && pm_entry_in_bounds(client, entry)) {
		entry->linked = 0;
		return true;
	}
	if (state == PLASMID_PROMISED)
		return rebuild_promised(client, entry, leased);
	entry->linked = 0;
	bool keep = (state == PLASMID_FREED || state == PLASMID_GONE) &&
	            (leased || handled || pm_remote_free_pending(client, slot) ||
	             (pm_disk_location_restoring(client, slot) && pm_word_alive(client, client->locations[slot].restorer)));
	if (leased && !(pm_oversize(client, entry) && pm_disk_location_reserved(client, slot)))
		pm_store_relaxed(&entry->granules, 0);
	set_state(client, entry, keep ? state : PLASMID_ABSENT);
	if (!keep)
		pm_holders_reset(client, slot);
	return false;
}

/* Counts a sample of a sort's comparisons as progress, because each is much cheaper than other steps. */
static void note_comparison(uint32_t slot, uint32_t other) {
	if ((slot + other) % 31 == 0)
		pm_progress_step();
}

static int by_start(const void *a, const void *b) {
	const pm_used *x = a, *y = b;
	note_comparison(x->owner, y->owner);
	return x->start < y->start ? -1 : x->start > y->start;
}

/* Returns which of two overlapping extents to drop: index `at` or `at - 1`. Chooses the less recently used one, because
 * it probably belongs to a freed object that only looks alive because its state was corrupted. */
static uint32_t stale_of(const pm_client *client, const list *extents, uint32_t at) {
	const pm_used *used = extents->used;
	if (at == 0 || pm_entry_at(client, used[at].owner & ~RESTORE_TARGET)->stamp <
	                   pm_entry_at(client, used[at - 1].owner & ~RESTORE_TARGET)->stamp)
		return at;
	return at - 1;
}

/* Discards an object as damaged, because its heap extent overlaps another one. If the extent was only the destination
 * of a restore from disk, cancels that restore instead. */
static void quarantine(pm_client *client, uint32_t owner) {
	uint32_t slot = owner & ~RESTORE_TARGET;
	pm_entry *entry = pm_entry_at(client, slot);
	if (slot != owner) {
		pm_store(&client->locations[slot].restorer, 0);
		pm_store(&client->locations[slot].target, 0);
		return;
	}
	if (pm_state_sealed(pm_state_of(entry)))
		pm_event_quarantined(client, slot);
	pm_uncharge(client, entry);
	entry->linked = 0;
	pm_store_relaxed(&entry->granules, 0);
	if (client->locations != NULL)
		pm_store(&client->locations[slot].trailer, 0);
	if (pm_state_of(entry) == PLASMID_SPILLED) {
		client->spill->spilled--;
		client->spill->spilled_bytes -= entry->bytes;
	}
	bool held = pm_leased(client, slot) || pm_handled(client, slot) || pm_disk_location_restoring(client, slot);
	if (entry->promised && pm_state_of(entry) != PLASMID_FREED)
		rebuild_promised(client, entry, false);
	else
		set_state(client, entry, held ? PLASMID_GONE : PLASMID_ABSENT);
	pm_disk_location_clear(client, slot);
}

/* Rebuilds the allocator's state from the used extents, and records each extent's new heap node in the object that owns
 * it. */
static int32_t rebuild_heap(pm_client *client, list *extents) {
	pm_superblock *super = client->super;
	qsort(extents->used, extents->count, sizeof *extents->used, by_start);
	for (;;) {
		uint32_t at = pm_heap_rebuild(&super->heap, client->nodes, super->nodes_reserved, super->committed,
		                              pm_heap_granules(client), extents->used, extents->count);
		if (at == extents->count)
			break;
		if (at == PM_HEAP_NEEDS_NODES)
			return pm_fail(PLASMID_E_CORRUPT, "the heap's table is too small for %u extents", extents->count);
		super->quarantined++;
		at = stale_of(client, extents, at);
		quarantine(client, extents->used[at].owner);
		memmove(&extents->used[at], &extents->used[at + 1], (extents->count - at - 1) * sizeof *extents->used);
		extents->count--;
	}
	for (uint32_t i = 0; i < extents->count; i++) {
		pm_progress_step();
		uint32_t slot = extents->used[i].owner & ~RESTORE_TARGET, node = extents->used[i].node;
		if (slot != extents->used[i].owner)
			client->locations[slot].target_node = node;
		else
			pm_entry_at(client, slot)->node = node;
		PM_EXTENT_OWNER(client->nodes[node]) = slot;
	}
	return 0;
}

static void count_references(pm_client *client, uint32_t slot) {
	pm_entry *entry = pm_entry_at(client, slot);
	uint32_t state = pm_state_of(entry);
	/* Without refs, the fields that locate the trailer may be unchecked: in a preallocated entry, or a spilled object. */
	if (entry->linked == 0 || (!pm_state_sealed(state) && state != PLASMID_CREATED))
		return;
	const pm_reference *references = (const pm_reference *)pm_trailer(client, entry);
	for (uint32_t i = 0; i < entry->linked; i++) {
		pm_progress_step();
		uint32_t target = pm_reference_slot(client, &references[i]);
		/* An absent target counts too, because it may be promised again in the same slot. */
		if (target != 0)
			pm_entry_at(client, target)->contained++;
	}
}

/* Adds an object to the name index. If two objects have the same name, the one with the higher `name_order` (the newer
 * one) keeps it, and the other loses it permanently. */
static void bind_name(pm_client *client, uint32_t slot) {
	pm_entry *entry = pm_entry_at(client, slot);
	if (!pm_entry_binds_name(entry))
		return;
	const uint8_t *name = pm_name_of(client, entry);
	uint32_t hash = pm_name_hash(client, name, entry->name_bytes);
	uint32_t other = pm_index_find_name(client, name, entry->name_bytes, hash);
	if (other != 0) {
		pm_entry *bound = pm_entry_at(client, other);
		if (bound->name_order >= entry->name_order) {
			pm_store(&entry->name_bytes, 0);
			return;
		}
		pm_index_remove_name(client, other);
		pm_store(&bound->name_bytes, 0);
	}
	pm_index_add_name(client, slot, hash);
}

typedef struct stamped_slot {
	uint64_t stamp;
	uint32_t slot;
} stamped_slot;

static int newest_first(const void *a, const void *b) {
	const stamped_slot *x = a, *y = b;
	note_comparison(x->slot, y->slot);
	return x->stamp != y->stamp ? (x->stamp > y->stamp ? -1 : 1) : x->slot < y->slot ? -1 : x->slot > y->slot;
}

static void rebuild_evictable(pm_client *client, stamped_slot *order) {
	pm_superblock *super = client->super;
	uint32_t count = 0;
	for (uint32_t slot = 1; slot <= super->entries_used; slot++) {
		pm_progress_step();
		pm_entry *entry = pm_entry_at(client, slot);
		if (pm_state_of(entry) == PLASMID_SEALED && !pm_entry_pinned(entry) && entry->contained == 0 &&
		    !pm_leased(client, slot) && !pm_handled(client, slot))
			order[count++] = (stamped_slot){.stamp = entry->stamp, .slot = slot};
	}
	qsort(order, count, sizeof *order, newest_first);
	for (uint32_t i = 0; i < count; i++) {
		pm_progress_step();
		pm_eviction_append(client, order[i].slot);
	}
}

/* Resets the superblock's counters and list heads, which the rebuild then recomputes from the slots. */
static void clear_derived(pm_superblock *super) {
	super->free_slot = super->objects = super->entries_used = 0;
	super->drop_head = super->drop_tail = 0;
	super->pin_records = 0;
	pm_store_relaxed(&super->timed_pins, 0);
	pm_store_relaxed(&super->pins_due_ms, 0);
	pm_store_relaxed(&super->clock, 0);
	super->order = 0;
	super->queue.ticket = 0;
	super->expiring = super->expiry_cursor = 1; /* assume that some objects have an expiry time; the next scan recounts */
}

static void clear_charges(pm_client *client) {
	for (uint32_t i = 0; i < client->plan.max_clients; i++) {
		client->records[i].charge &= ~(uint64_t)UINT32_MAX;
		client->records[i].oldest = 0;
	}
}

/* Adds the heap extents of a spilled object to `extents`. It has up to two: `trailer` holds its references and name,
 * and `target` is the destination of a restore from disk that is in progress. */
static void add_spilled(pm_client *client, uint32_t slot, list *extents) {
	rebuild_disk_location(client, slot);
	const uint64_t spans[] = {client->locations[slot].trailer, client->locations[slot].target};
	for (uint32_t i = 0; i < 2; i++)
		if (spans[i] != 0)
			extents->used[extents->count++] = (pm_used){.start = pm_packed_extent_start(spans[i]),
			                                            .size = pm_packed_extent_granules(spans[i]),
			                                            .owner = slot | (i == 1 ? RESTORE_TARGET : 0)};
}

/* Repairs a row of the spill file table if its checksum is wrong, since all objects in that file would otherwise be
 * lost. Tries flipping each bit to find a single-bit error. If that fails, assumes that a process died while writing
 * the row. No object refers to the file in that case, so the checksum is simply recomputed. */
static void repair_file(pm_spill_file *file) {
	if (file->number == 0 && file->check == 0) {
		pm_store(&file->state, PM_FILE_FREE); /* the row has never been used */
		return;
	}
	uint64_t *words[] = {&file->number, &file->bytes};
	for (uint32_t i = 0; i < 128 && file->check != pm_file_check(file); i++) {
		*words[i / 64] ^= 1ull << i % 64;
		if (file->check != pm_file_check(file))
			*words[i / 64] ^= 1ull << i % 64;
	}
	file->check = pm_file_check(file);
}

/* Repairs the table of spill files. A file that holds a spilled object is always COMPLETE, so any other state in its
 * row must be corruption. */
static void repair_files(pm_client *client) {
	for (uint32_t i = 1; i < PM_SPILL_FILES; i++)
		repair_file(&client->spill_files[i]);
	for (uint32_t slot = 1; slot <= client->super->entries_reserved; slot++) {
		pm_progress_step();
		const pm_disk_location *location = &client->locations[slot];
		uint32_t file = pm_file_offset_file(location->file_offset);
		if (pm_state_of(pm_entry_at(client, slot)) == PLASMID_SPILLED && file != 0 && file < PM_SPILL_FILES &&
		    location->check == pm_disk_location_checksum(pm_entry_at(client, slot), location) &&
		    client->spill_files[file].number != 0 && client->spill_files[file].state != PM_FILE_COMPLETE)
			pm_store(&client->spill_files[file].state, PM_FILE_COMPLETE);
	}
}

static void clear_files(pm_client *client) {
	repair_files(client);
	pm_spill *spill = client->spill;
	spill->disk_bytes = spill->spilled_bytes = 0;
	spill->spilled = 0;
	for (uint32_t i = 1; i < PM_SPILL_FILES; i++) {
		pm_spill_file *file = &client->spill_files[i];
		pm_store_relaxed(&file->live, 0);
		file->live_bytes = 0;
		spill->disk_bytes += file->state == PM_FILE_FREE ? 0 : file->bytes;
	}
	pm_store(&spill->needs_compaction, 1);
}

/* Recomputes the entry's `promised` flag, and clears the slot's row in the promise table if the flag is false. A lost
 * (GONE) object must have no row, so that a client can promise to create it again. */
static void rebuild_promise(pm_client *client, uint32_t slot) {
	pm_entry *entry = pm_entry_at(client, slot);
	uint32_t state = pm_state_of(entry);
	entry->promised =
			state != PLASMID_ABSENT && state != PLASMID_GONE && state != PM_PIN && pm_promise_intact(client, slot);
	if (!entry->promised && client->super->promises != 0 && client->promises[slot].check != 0)
		pm_store(&client->promises[slot].check, 0);
}

/* Decides the state of every slot after recovery, and adds the heap extents that stay in use to `extents`. */
static void rebuild_slots(pm_client *client, const uint8_t *living, const uint64_t *mask, list *extents) {
	pm_superblock *super = client->super;
	for (uint32_t slot = 1; slot <= super->entries_reserved; slot++) {
		pm_progress_step();
		pm_entry *entry = pm_entry_at(client, slot);
		pm_holders_restrict(client, slot, mask);
		bool extent = rebuild_slot(client, slot, living);
		entry->contained = entry->node = entry->pin_records = 0;
		pm_store_relaxed(&entry->evictable, PM_RETAINED);
		entry->in_drop = 0; /* and with it the flags of lanes */
		entry->named = entry->charged = entry->marked = 0;
		rebuild_promise(client, slot);
		if (extent)
			pm_recharge(client, entry);
		if (extent)
			extents->used[extents->count++] = (pm_used){.start = entry->start, .size = entry->granules, .owner = slot};
		if (client->locations != NULL)
			add_spilled(client, slot, extents);
		if (pm_state_of(entry) == PLASMID_ABSENT)
			continue;
		super->entries_used = slot;
		if (pm_state_of(entry) == PM_PIN)
			continue;
		if (entry->stamp > super->clock)
			pm_store_relaxed(&super->clock, entry->stamp);
		super->order = entry->name_order > super->order ? entry->name_order : super->order;
	}
}

/* Builds the free list from the highest slot down, so that low slots are reused first. */
static void list_free_slots(pm_client *client) {
	pm_superblock *super = client->super;
	for (uint32_t slot = super->entries_used; slot > 0; slot--) {
		pm_progress_step();
		if (pm_state_of(pm_entry_at(client, slot)) == PLASMID_ABSENT) {
			pm_store_relaxed(&pm_entry_at(client, slot)->free_next, super->free_slot);
			super->free_slot = slot;
			continue;
		}
		super->objects++;
	}
}

static int32_t rebuild_with(pm_client *client, uint8_t *living, list *extents, stamped_slot *order) {
	pm_superblock *super = client->super;
	uint64_t mask[PM_MAX_CLIENTS / 64] = {0};
	find_living(client, living);
	/* Recover the event log first. It checks the last event against the state of that event's object, and the steps below
	 * change those states. */
	pm_events_recover(client, living);
	pm_batches_recover(client);
	for (uint32_t i = 0; i < client->plan.max_clients; i++)
		if (living[i])
			mask[i / 64] |= 1ull << (i % 64);
		else
			pm_store(&client->records[i].preallocated, 0);
	pm_lanes_clear(client);
	clear_derived(super);
	pm_eviction_clear(client);
	clear_charges(client);
	if (client->spill != NULL)
		clear_files(client);
	rebuild_slots(client, living, mask, extents);
	PM_FAILPOINT("rebuild:judged");
	int32_t r = rebuild_heap(client, extents);
	if (r != 0)
		return r;
	pm_index_clear(client);
	pm_promises_clear(client);
	link_pins(client);
	list_free_slots(client);
	PM_FAILPOINT("rebuild:indexed");
	for (uint32_t slot = 1; slot <= super->entries_used; slot++) {
		pm_progress_step();
		pm_channel_finish_move(client, slot);
		count_references(client, slot);
		bind_name(client, slot);
		if (pm_entry_at(client, slot)->promised)
			pm_promise_relink(client, slot);
	}
	rebuild_evictable(client, order);
	/* Remove the spilled, promised and transient objects that are no longer referenced, because a dead client held their
	 * last handle or had just taken their name. */
	for (uint32_t slot = 1; slot <= super->entries_used; slot++) {
		pm_progress_step();
		const pm_entry *entry = pm_entry_at(client, slot);
		uint32_t state = pm_state_of(entry);
		if (state == PLASMID_SPILLED || state == PLASMID_PROMISED || (state == PLASMID_SEALED && pm_entry_transient(entry)))
			pm_update_retention(client, slot);
	}
	pm_changes_mark_all(client);
	PM_FAILPOINT("rebuild:done");
	return 0;
}

/* Returns `count` if it is a plausible table size. Otherwise returns the size that the table has in a new store. */
static uint32_t valid_count(uint32_t count, uint32_t max) {
	uint32_t min = max < PM_FIRST_SLOTS ? max : PM_FIRST_SLOTS;
	return count < min || count > max ? min : count;
}

/* Repairs a word that must be either 0 or `magic`: it becomes `magic` if fewer than 8 bits differ, and otherwise 0. */
static void repair_magic(uint32_t *word, uint32_t magic) {
	uint32_t repaired = __builtin_popcount(pm_load_relaxed(word) ^ magic) < 8 ? magic : 0;
	if (pm_load_relaxed(word) != repaired)
		pm_store(word, repaired);
}

void pm_clamp_counts(pm_client *client) {
	pm_superblock *super = client->super;
	uint32_t objects = pm_max_slots(client), nodes = pm_max_nodes(client->plan.max_objects);
	uint32_t granules = pm_heap_granules(client);
	if (super->entries_reserved > objects)
		super->entries_reserved = valid_count(super->entries_used, objects);
	if (super->nodes_reserved > nodes)
		super->nodes_reserved = valid_count(super->heap.node_high, nodes);
	if (super->committed > granules)
		super->committed = super->heap.limit <= granules ? super->heap.limit : 0;
	repair_magic(&super->promises, PM_PROMISES);
	repair_magic(&super->node, PM_NODE);
	repair_magic(&super->sums, PM_SUMS);
}

int32_t pm_rebuild(pm_client *client) {
	pm_progress_begin(&client->super->progress);
	pm_clamp_counts(client);
	uint64_t slots = (uint64_t)client->super->entries_reserved + 1;
	uint8_t *living = calloc(client->plan.max_clients, 1);
	list extents = {.used = malloc((client->locations != NULL ? 2 : 1) * slots * sizeof(pm_used)), .count = 0};
	stamped_slot *order = malloc(slots * sizeof *order);
	int32_t r = PLASMID_E_NO_MEMORY;
	if (living == NULL || extents.used == NULL || order == NULL)
		pm_fail(r, "out of memory while rebuilding a store of %llu slots", (unsigned long long)slots);
	else
		r = rebuild_with(client, living, &extents, order);
	free(living);
	free(extents.used);
	free(order);
	return r;
}

int32_t pm_recover(pm_client *client) {
	int32_t r = pm_rebuild(client);
	if (r != 0)
		return r;
	client->super->recovered++;
	pm_notify_all(client);
	return 0;
}
