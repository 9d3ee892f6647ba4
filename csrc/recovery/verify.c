#include "heap/heap.h"
#include "recovery/verify.h"

#include <stdlib.h>

#include "segment/layout/entry.h"
#include "base/error.h"
#include "base/interrupt.h"
#include "object/lanes/recycle.h"
#include "object/lifecycle/event_log.h"
#include "object/eviction/policy.h"
#include "object/holders/holder_bits.h"
#include "object/table/name_index.h"
#include "platform/cpu/atomic.h"
#include "object/holders/pin.h"
#include "object/lifecycle/promise.h"
#include "object/table/spill_location.h"
#include "object/space/quota.h"
#include "object/table/object_table.h"
#include "segment/lock/lock.h"
#include "segment/settings/capacity.h"

#define FAULT(...) return pm_fail(PLASMID_E_CORRUPT, __VA_ARGS__)

#define RECORD(entry) (&client->records[pm_word_creator(pm_load(&(entry)->word)) - 1])

/* Sums over all slots, to compare with the superblock. */
typedef struct totals {
	uint32_t objects, extents, evictable, names, free_slots, dropping;
	uint64_t granules;
	uint32_t *contained; /* per slot: number of references to it from other objects; NULL: not counted */
	uint32_t *charged;   /* per client: granules that count against its quota */
	uint32_t spilled;
	uint32_t *live; /* per spill file: number of objects in it */
	uint64_t spilled_bytes;
	uint32_t pins, linked_pins, timed_pins;
	uint32_t promised;
	const uint32_t *interrupt;
} totals;

#define STOP_IF_INTERRUPTED(sums)        \
	if (pm_interrupted((sums)->interrupt)) \
	return PM_VERIFY_INTERRUPTED

static int32_t check_extent(const pm_client *client, uint32_t slot, uint32_t state, totals *sums) {
	const pm_superblock *super = client->super;
	const pm_entry *entry = pm_entry_at(client, slot);
	bool oversize = pm_oversize(client, entry), leased = !oversize && pm_leased(client, slot);
	bool needed =
			state == PLASMID_CREATED || state == PLASMID_SEALED || entry->in_drop ||
			(state == PLASMID_FREED && leased && entry->granules != 0) || (state == PLASMID_SPILLED && oversize) ||
			(state == PLASMID_SPILLED && pm_trailer_granules(client, entry) > 0 && client->locations[slot].trailer != 0);
	/* An object that was aborted before sealing keeps its extent while a client still has a view of it. An object that
	 * was discarded as damaged has no extent even then. */
	bool allowed = needed || ((state == PLASMID_GONE || state == PLASMID_PROMISED) && leased);
	if (entry->node == 0 ? needed : !allowed)
		FAULT("slot %u: state %u, %s extent", slot, state, needed ? "but no" : "and still an");
	if (entry->node == 0)
		return 0;
	if (entry->node >= super->nodes_reserved)
		FAULT("slot %u: node %u of %u", slot, entry->node, super->nodes_reserved);
	const pm_extent *extent = &client->nodes[entry->node];
	uint64_t on_disk = client->locations == NULL ? 0 : client->locations[slot].trailer;
	uint32_t start = on_disk != 0 ? pm_packed_extent_start(on_disk) : entry->start;
	uint32_t granules = on_disk != 0 ? pm_packed_extent_granules(on_disk) : entry->granules;
	if (extent->start != start || extent->size < granules || !pm_owns_node(client, slot, extent))
		FAULT("slot %u: extent %u+%u, but node %u has %u+%u of slot %u", slot, start, granules, entry->node, extent->start,
		      extent->size, PM_EXTENT_OWNER(*extent));
	sums->extents++;
	sums->granules += extent->size;
	if (entry->charged && RECORD(entry)->charge >> 32 == entry->creator_epoch)
		sums->charged[RECORD(entry) - client->records] += entry->granules;
	return 0;
}

static int32_t check_pin(const pm_client *client, uint32_t slot) {
	const pm_entry *record = pm_entry_at(client, slot);
	if (!pm_pin_intact(record) || pm_word_creator(pm_load(&record->word)) > client->plan.max_clients)
		FAULT("slot %u: invalid pin checksum or owner", slot);
	if (!pm_pin_bare(record) || pm_leased_or_handled(client, slot))
		FAULT("slot %u: a pin with an extent or a holder, or in a list of objects", slot);
	if (!pm_pin_holds(client, record))
		FAULT("slot %u pins an object that is gone", slot);
	return 0;
}

/* Checks that a slot has a valid row in the promise table if and only if its `promised` flag is set. */
static int32_t check_promise(const pm_client *client, uint32_t slot, uint32_t state) {
	bool promised = pm_entry_at(client, slot)->promised;
	if (promised != pm_promise_intact(client, slot))
		FAULT("slot %u: %s", slot, promised ? "promised, but its row is damaged" : "not promised, but it has a row");
	if (promised ? state == PLASMID_GONE : state == PLASMID_PROMISED)
		FAULT("slot %u: state %u, and %spromised", slot, state, promised ? "" : "not ");
	return 0;
}

/* Checks the fields of one entry. This must run before any check that uses those fields as indexes. */
static int32_t check_entry(const pm_client *client, uint32_t slot) {
	const pm_superblock *super = client->super;
	const pm_entry *entry = pm_entry_at(client, slot);
	uint64_t word = pm_load(&entry->word);
	uint32_t state = pm_word_state(word);
	bool preallocated = pm_word_preallocated(word);
	bool spills = client->locations != NULL;
	if (state == PM_PIN)
		return check_pin(client, slot);
	if ((state > (spills ? PLASMID_SPILLED : PLASMID_GONE) && state != PLASMID_PROMISED) ||
	    pm_word_creator(word) > client->plan.max_clients || (preallocated && state != PLASMID_CREATED))
		FAULT("slot %u: invalid state word %llx", slot, (unsigned long long)word);
	if ((entry->latch & (PM_LATCHED | PM_DEFERRED)) != 0)
		FAULT("slot %u is still deferred or latched by a lane", slot);
	if (state == PLASMID_SEALED && entry->check != pm_entry_checksum(entry))
		FAULT("slot %u: wrong checksum", slot);
	if (state != PLASMID_ABSENT && check_promise(client, slot, state) != 0)
		return PLASMID_E_CORRUPT;
	/* A spilled object keeps only its references and name in the heap, in a separate extent, so it needs different
	 * checks. */
	bool on_disk = state == PLASMID_SPILLED || (spills && client->locations[slot].trailer != 0);
	bool extent = !on_disk &&
	              (state == PLASMID_CREATED || state == PLASMID_SEALED || (state != PLASMID_ABSENT && entry->node != 0));
	if (extent && !(preallocated ? pm_entry_in_heap(client, entry) : pm_entry_in_bounds(client, entry)))
		FAULT("slot %u: its parts do not fit into %u granules", slot, entry->granules);
	if (entry->charged && pm_word_creator(word) == 0)
		FAULT("slot %u is charged but has no creator", slot);
	if (on_disk && (!pm_entry_fits(client, entry) || !pm_trailer_in_heap(client, slot)))
		FAULT("slot %u: its parts do not fit, or its references and name are outside of the heap", slot);
	if ((preallocated || (!extent && !on_disk)) && entry->linked != 0)
		FAULT("slot %u: %u refs linked, but no object", slot, entry->linked);
	if (state == PLASMID_SEALED && (entry->stamp > super->clock || entry->name_order > super->order))
		FAULT("slot %u: its stamp or name order is in the future", slot);
	return 0;
}

/* Checks that every lease and handle on the slot belongs to an existing client. */
static int32_t check_holders(const pm_client *client, uint32_t slot) {
	const uint64_t *leases = pm_leases_at(client, slot);
	if (pm_inline_handle(client, slot) > client->plan.max_clients)
		FAULT("slot %u has a handle of client %u, which does not exist", slot, pm_inline_handle(client, slot) - 1);
	for (uint32_t i = 0; i < client->plan.holder_words; i++)
		for (uint64_t bits = pm_load(&leases[i]) | pm_handle_bits(client, slot, i); bits != 0; bits &= bits - 1) {
			uint32_t record = i * 64 + (uint32_t)__builtin_ctzll(bits);
			if (record >= client->plan.max_clients || pm_load(&client->records[record].state) == PM_CLIENT_FREE)
				FAULT("slot %u has a lease or handle of client %u, which does not exist", slot, record);
		}
	return 0;
}

/* Checks the record of where a slot's object is on disk. Called only for stores with spill directories. */
static int32_t check_disk_location(const pm_client *client, uint32_t slot, uint32_t state, totals *sums) {
	const pm_entry *entry = pm_entry_at(client, slot);
	const pm_disk_location *location = &client->locations[slot];
	if (state == PLASMID_SPILLED) {
		sums->spilled++;
		sums->spilled_bytes += entry->bytes;
		if (!pm_disk_location_intact(client, slot))
			FAULT("slot %u: spilled, but its disk location is invalid", slot);
		if ((pm_leased(client, slot) && !pm_oversize(client, entry)) || pm_evictable(entry))
			FAULT("slot %u: spilled, and %s", slot, pm_evictable(entry) ? "evictable" : "leased");
	} else if (state == PLASMID_SEALED && location->trailer != 0) {
		FAULT("slot %u: in memory, but it has a separate trailer", slot);
	}
	if (state == PLASMID_CREATED && pm_oversize(client, entry) && !pm_disk_location_reserved(client, slot))
		FAULT("slot %u: larger than the heap, but it has no file", slot);
	if (location->file_offset != 0) {
		if (pm_state_sealed(state) ? !pm_disk_location_intact(client, slot) : !pm_disk_location_reserved(client, slot))
			FAULT("slot %u: state %u with an invalid disk location", slot, state);
		sums->live[pm_file_offset_file(location->file_offset)]++;
	}
	if (location->target_node == 0)
		return 0;
	const pm_extent *extent = &client->nodes[location->target_node];
	if (location->restorer == 0 || location->target_node >= client->super->nodes_reserved ||
	    extent->start != pm_packed_extent_start(location->target) || PM_EXTENT_OWNER(*extent) != slot)
		FAULT("slot %u: invalid restore target extent", slot);
	sums->extents++;
	sums->granules += extent->size;
	return 0;
}

static int32_t check_files(const pm_client *client, const totals *sums) {
	const pm_spill *spill = client->spill;
	uint64_t bytes = 0;
	for (uint32_t i = 1; i < PM_SPILL_FILES; i++) {
		const pm_spill_file *file = &client->spill_files[i];
		bytes += file->state == PM_FILE_FREE ? 0 : file->bytes;
		if (file->state != PM_FILE_FREE && file->check != pm_file_check(file))
			FAULT("spill file %u: wrong checksum", i);
		if (file->live != sums->live[i])
			FAULT("spill file %u: %u objects, counted %u", i, sums->live[i], file->live);
	}
	if (bytes != spill->disk_bytes || sums->spilled != spill->spilled || sums->spilled_bytes != spill->spilled_bytes)
		FAULT("%u spilled of %llu bytes, counted %u of %llu; %llu bytes of files, counted %llu", sums->spilled,
		      (unsigned long long)sums->spilled_bytes, spill->spilled, (unsigned long long)spill->spilled_bytes,
		      (unsigned long long)bytes, (unsigned long long)spill->disk_bytes);
	return 0;
}

static int32_t check_pin_records(const pm_client *client, uint32_t slot, totals *sums) {
	uint32_t last = 0;
	for (uint32_t at = pm_entry_at(client, slot)->pin_records; at != 0;
	     last = at, at = pm_entry_at(client, at)->name_next) {
		pm_progress_step();
		if (at > client->super->entries_used || ++sums->linked_pins > client->super->pin_records)
			FAULT("slot %u: its list of pins is broken", slot);
		const pm_entry *record = pm_entry_at(client, at);
		if (pm_state_of(record) != PM_PIN || record->references != slot || record->pin_records != last)
			FAULT("slot %u: slot %u in its list of pins is not one of its pins", slot, at);
	}
	return 0;
}

static int32_t check_slot(const pm_client *client, uint32_t slot, totals *sums) {
	const uint32_t *contained = sums->contained;
	STOP_IF_INTERRUPTED(sums);
	const pm_entry *entry = pm_entry_at(client, slot);
	uint32_t state = pm_state_of(entry);
	bool leased = pm_leased(client, slot), handled = pm_handled(client, slot);
	if ((leased || handled) && check_holders(client, slot) != 0)
		return PLASMID_E_CORRUPT;
	if (state == PLASMID_ABSENT) {
		if (leased || handled)
			FAULT("slot %u is free, but held", slot);
		return 0;
	}
	sums->objects++;
	if (state == PM_PIN) {
		sums->pins++;
		sums->timed_pins += entry->name_order != 0;
		return 0;
	}
	if (check_pin_records(client, slot, sums) != 0)
		return PLASMID_E_CORRUPT;
	sums->names += entry->named;
	sums->evictable += pm_evictable(entry);
	sums->dropping += entry->in_drop;
	if ((state == PLASMID_FREED || state == PLASMID_GONE) && !leased && !handled && !entry->in_drop &&
	    !pm_disk_location_restoring(client, slot) && !pm_remote_free_pending(client, slot))
		FAULT("slot %u: the object is gone and has no lease or handle, but its slot is not free", slot);
	if (contained != NULL && pm_entry_retainable(entry) && entry->contained != contained[slot])
		FAULT("slot %u: contained %u times, counted %u", slot, contained[slot], entry->contained);
	if (state == PLASMID_PROMISED && !leased && !handled && !pm_entry_pinned(entry) && entry->contained == 0 &&
	    !entry->in_drop)
		FAULT("slot %u: promised, but unreferenced", slot);
	sums->promised += entry->promised;
	bool unreferenced =
			state == PLASMID_SEALED && !leased && !handled && !pm_entry_pinned(entry) && entry->contained == 0;
	if (unreferenced != pm_evictable(entry))
		FAULT("slot %u: %s", slot, unreferenced ? "unreferenced, but not evictable" : "referenced, but evictable");
	bool named = pm_entry_binds_name(entry);
	if (named != entry->named)
		FAULT("slot %u: %s", slot, named ? "its name is not bound" : "it is bound to a name, but must not be");
	if (named && pm_index_find_name(client, pm_name_of(client, entry), entry->name_bytes,
	                                pm_name_hash(client, pm_name_of(client, entry), entry->name_bytes)) != slot)
		FAULT("slot %u is not found by its name", slot);
	if (client->locations != NULL) {
		int32_t r = check_disk_location(client, slot, state, sums);
		if (r != 0)
			return r;
	}
	return check_extent(client, slot, state, sums);
}

/* Sets sums->contained[slot] to the number of references to that slot from other objects. */
static int32_t count_contained(const pm_client *client, totals *sums) {
	for (uint32_t slot = 1; slot <= client->super->entries_used; slot++) {
		STOP_IF_INTERRUPTED(sums);
		const pm_entry *entry = pm_entry_at(client, slot);
		if (entry->linked == 0 || pm_state_of(entry) == PLASMID_ABSENT)
			continue;
		const pm_reference *references = (const pm_reference *)pm_trailer(client, entry);
		for (uint32_t i = 0; i < entry->linked; i++) {
			pm_progress_step();
			/* Index 0 collects references to objects that no longer exist. */
			sums->contained[pm_reference_slot(client, &references[i])]++;
		}
	}
	return 0;
}

static int32_t check_drops(const pm_client *client, const totals *sums) {
	const pm_superblock *super = client->super;
	uint32_t steps = 0, last = 0;
	for (uint32_t slot = super->drop_head; slot != 0; last = slot, slot = pm_entry_at(client, slot)->list_next) {
		STOP_IF_INTERRUPTED(sums);
		if (slot > super->entries_used || ++steps > sums->dropping)
			FAULT("the drop queue is broken at slot %u", slot);
		const pm_entry *entry = pm_entry_at(client, slot);
		uint32_t state = pm_state_of(entry);
		if (!entry->in_drop || (state != PLASMID_FREED && state != PLASMID_GONE && state != PLASMID_PROMISED))
			FAULT("slot %u in the drop queue has state %u", slot, state);
	}
	if (steps != sums->dropping || last != super->drop_tail)
		FAULT("the drop queue has %u of %u entries", steps, sums->dropping);
	return 0;
}

static int32_t check_lists(const pm_client *client, totals *sums) {
	const pm_superblock *super = client->super;
	uint32_t steps = 0, last = 0;
	for (uint32_t slot = super->newest; slot != 0; last = slot, slot = pm_entry_at(client, slot)->list_next) {
		STOP_IF_INTERRUPTED(sums);
		if (slot > super->entries_used)
			FAULT("the list of evictable objects has an out-of-range link to slot %u", slot);
		const pm_entry *entry = pm_entry_at(client, slot);
		if (++steps > super->evictable || !pm_evictable(entry) || entry->list_prev != last)
			FAULT("the list of evictable objects is broken at slot %u", slot);
		if (last != 0 && entry->stamp > pm_entry_at(client, last)->stamp)
			FAULT("slot %u is newer than slot %u before it in the list of evictable objects", slot, last);
	}
	if (steps != super->evictable || last != super->oldest)
		FAULT("the list of evictable objects has %u of %u entries", steps, super->evictable);
	if (super->hand != 0 && (super->hand > super->entries_used || !pm_evictable(pm_entry_at(client, super->hand))))
		FAULT("the eviction hand is at slot %u, which is not evictable", super->hand);
	for (uint32_t slot = super->free_slot; slot != 0; slot = pm_entry_at(client, slot)->free_next) {
		STOP_IF_INTERRUPTED(sums);
		if (slot > super->entries_used || pm_state_of(pm_entry_at(client, slot)) != PLASMID_ABSENT)
			FAULT("slot %u in the free list is not free", slot);
		if (++sums->free_slots > super->entries_used)
			FAULT("the free list has a cycle");
	}
	return check_drops(client, sums);
}

/* Checks each client's quota usage and its `oldest` field. That field names a slot in the eviction list, and none of
 * the client's objects in that list may be older than that slot. */
static int32_t check_oldest(const pm_client *client, totals *sums) {
	uint32_t *passed = sums->charged; /* reuses the array: passed[i] is set once the walk reaches client i's `oldest` */
	for (uint32_t i = 0; i < client->plan.max_clients; i++) {
		if (sums->charged[i] != pm_charged(&client->records[i]))
			FAULT("client %u: %u granules charged, counted %u", i, pm_charged(&client->records[i]), sums->charged[i]);
		passed[i] = client->records[i].oldest == 0;
	}
	for (uint32_t slot = client->super->oldest; slot != 0; slot = pm_entry_at(client, slot)->list_prev) {
		STOP_IF_INTERRUPTED(sums);
		const pm_entry *entry = pm_entry_at(client, slot);
		for (uint32_t i = 0; entry->marked && i < client->plan.max_clients; i++)
			passed[i] |= client->records[i].oldest == slot;
		if (entry->charged && RECORD(entry)->charge >> 32 == entry->creator_epoch &&
		    !passed[RECORD(entry) - client->records])
			FAULT("slot %u is older than the oldest object that its client has recorded", slot);
	}
	return 0;
}

static int32_t check_pins(const pm_client *client, const totals *sums) {
	const pm_superblock *super = client->super;
	uint32_t timed = 0;
	for (uint32_t slot = super->timed_pins; slot != 0; slot = pm_entry_at(client, slot)->list_next) {
		pm_progress_step();
		if (slot > super->entries_used || pm_state_of(pm_entry_at(client, slot)) != PM_PIN || ++timed > sums->timed_pins)
			FAULT("the list of timed pins is broken at slot %u", slot);
	}
	if (sums->pins != super->pin_records || sums->linked_pins != sums->pins || timed != sums->timed_pins)
		FAULT("%u pins, %u of them linked and %u of %u timed, counted %u", sums->pins, sums->linked_pins, timed,
		      sums->timed_pins, super->pin_records);
	return 0;
}

static int32_t check_sums(const pm_client *client, const totals *sums) {
	const pm_superblock *super = client->super;
	if (sums->objects != super->objects || sums->objects + sums->free_slots != super->entries_used)
		FAULT("%u objects and %u free slots, counted %u of %u", sums->objects, sums->free_slots, super->objects,
		      super->entries_used);
	if (sums->evictable != super->evictable || sums->names != super->names)
		FAULT("%u evictable, %u names, counted %u and %u", sums->evictable, sums->names, super->evictable, super->names);
	if (sums->granules != super->heap.used || sums->extents != super->heap.used_count)
		FAULT("%u extents of %llu granules, the heap counts %u of %u", sums->extents, (unsigned long long)sums->granules,
		      super->heap.used_count, super->heap.used);
	if (super->heap.limit != super->committed || super->heap.maximum != pm_heap_granules(client))
		FAULT("the heap ends at %u of %u, %u are committed", super->heap.limit, super->heap.maximum, super->committed);
	return 0;
}

/* Checks that no unused client record still has preallocated entries. */
static int32_t check_records(const pm_client *client) {
	for (uint32_t i = 0; i < client->plan.max_clients; i++)
		if (pm_load(&client->records[i].state) == PM_CLIENT_FREE && pm_load(&client->records[i].preallocated) != 0)
			FAULT("client slot %u is free, but has %u reserved entries", i, client->records[i].preallocated);
	return 0;
}

static int32_t check_superblock(const pm_client *client) {
	const pm_superblock *super = client->super;
	if (super->entries_used > super->entries_reserved || super->entries_reserved > pm_max_slots(client))
		FAULT("%u of %u entries used, at most %u", super->entries_used, super->entries_reserved, pm_max_slots(client));
	if ((super->promises != 0 && super->promises != PM_PROMISES) || (super->node != 0 && super->node != PM_NODE))
		FAULT("invalid magic words for promises and nodes: %x and %x", super->promises, super->node);
	if (super->sums != 0 && super->sums != PM_SUMS)
		FAULT("invalid magic word for checksums: %x", super->sums);
	if (!pm_lanes_settled(client))
		FAULT("a lane was not settled");
	return 0;
}

static int32_t check_all(const pm_client *client, totals *sums) {
	const pm_superblock *super = client->super;
	int32_t r = check_superblock(client);
	for (uint32_t slot = 1; r == 0 && slot <= super->entries_used; slot++)
		r = pm_interrupted(sums->interrupt) ? PM_VERIFY_INTERRUPTED : check_entry(client, slot);
	if (r == 0)
		r = count_contained(client, sums);
	if (r == 0 && !pm_index_consistent(client, sums->interrupt))
		FAULT("the name index does not hold the expected %u names", super->names);
	for (uint32_t slot = 1; r == 0 && slot <= super->entries_used; slot++)
		r = check_slot(client, slot, sums);
	if (r == 0)
		r = check_lists(client, sums);
	if (r == 0 && client->spill != NULL)
		r = check_files(client, sums);
	if (r == 0)
		r = check_pins(client, sums);
	if (r == 0)
		r = check_sums(client, sums);
	if (r == 0)
		r = check_oldest(client, sums);
	if (r == 0)
		r = check_records(client);
	if (r != 0)
		return r;
	const char *promise_fault = pm_promises_check(client, sums->promised, sums->interrupt);
	if (promise_fault != NULL)
		FAULT("%s", promise_fault);
	const char *event_fault = pm_events_check(client);
	if (event_fault != NULL)
		FAULT("%s", event_fault);
	uint32_t node;
	const char *fault = pm_heap_check(&super->heap, client->nodes, super->nodes_reserved, sums->interrupt, &node);
	return fault == NULL ? 0 : pm_fail(PLASMID_E_CORRUPT, "heap node %u: %s", node, fault);
}

/* Checks that a slot's neighbours in the eviction list and in the heap link back to it. */
static int32_t check_neighbours(const pm_client *client, uint32_t slot) {
	const pm_superblock *super = client->super;
	const pm_entry *entry = pm_entry_at(client, slot);
	if (!pm_slot_is_object(pm_load(&entry->word)))
		return 0;
	uint32_t prev = entry->list_prev, next = entry->list_next;
	if (pm_evictable(entry) && (prev > super->entries_used || next > super->entries_used ||
	                            (prev == 0 ? super->newest : pm_entry_at(client, prev)->list_next) != slot ||
	                            (next == 0 ? super->oldest : pm_entry_at(client, next)->list_prev) != slot))
		FAULT("the list of evictable objects is broken at slot %u", slot);
	if (entry->node == 0)
		return 0;
	const pm_extent *nodes = client->nodes, *extent = &nodes[entry->node];
	if (extent->prev >= super->nodes_reserved || extent->next >= super->nodes_reserved ||
	    nodes[extent->prev].next != entry->node || nodes[extent->next].prev != entry->node ||
	    nodes[extent->next].start != extent->start + extent->size)
		FAULT("heap node %u does not match its neighbours", entry->node);
	return 0;
}

static int32_t check_range(const pm_client *client, uint32_t from, uint32_t to, totals *sums) {
	int32_t r = check_superblock(client);
	for (uint32_t slot = from; r == 0 && slot < to && slot <= client->super->entries_used; slot++) {
		r = check_entry(client, slot);
		if (r == 0)
			r = check_slot(client, slot, sums);
		if (r == 0)
			r = check_neighbours(client, slot);
	}
	return r;
}

/* Checks the slots [from, to), or everything if `to` is 0. */
static int32_t verify(const pm_client *client, uint32_t from, uint32_t to, const uint32_t *interrupt) {
	if (client->super->entries_used > client->plan.max_objects)
		FAULT("%u entries used, of %u", client->super->entries_used, client->plan.max_objects);
	pm_progress_begin(&client->super->progress);
	totals sums = {.contained = to == 0 ? calloc((uint64_t)client->super->entries_used + 1, sizeof(uint32_t)) : NULL,
	               .charged = calloc(client->plan.max_clients, sizeof(uint32_t)),
	               .live = calloc(PM_SPILL_FILES, sizeof(uint32_t)),
	               .interrupt = interrupt};
	int32_t r = PLASMID_E_NO_MEMORY;
	if ((to == 0 && sums.contained == NULL) || sums.charged == NULL || sums.live == NULL)
		pm_fail(r, "out of memory while checking the store");
	else
		r = to == 0 ? check_all(client, &sums) : check_range(client, from, to, &sums);
	free(sums.contained);
	free(sums.charged);
	free(sums.live);
	return r;
}

int32_t pm_verify(const pm_client *client) {
	return verify(client, 0, 0, NULL);
}

int32_t pm_verify_unless_awaited(const pm_client *client) {
	_Static_assert(PM_LOCK_WAITERS == PM_INTERRUPT_BIT, "a waiter interrupts the check");
	int32_t r = verify(client, 0, 0, &client->super->lock);
	/* The checks of other modules report an interruption as a fault. The bit stays set until the lock is released. */
	return r == PLASMID_E_CORRUPT && pm_interrupted(&client->super->lock) ? PM_VERIFY_INTERRUPTED : r;
}

int32_t pm_verify_slots(const pm_client *client, uint32_t from, uint32_t to) {
	return verify(client, from, to, NULL);
}
