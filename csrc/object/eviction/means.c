#include "object/eviction/means.h"

#include "object/eviction/list.h"
#include "object/holders/holder_bits.h"
#include "object/holders/pin.h"
#include "object/lifecycle/promise.h"
#include "object/table/spill_location.h"
#include "segment/wait/awaited_names.h"
#include "segment/layout/entry.h"
#include "segment/views/copy_on_write.h"

bool pm_can_spill(const pm_client *client, uint32_t slot) {
	const pm_entry *entry = pm_entry_at(client, slot);
	if (pm_state_of(entry) != PLASMID_SEALED || pm_evictable(entry) || entry->node == 0 || pm_leased(client, slot) ||
	    pm_promise_is_copy(client, slot))
		return false;
	/* Check the entry for corruption first. Spilling computes a new checksum, which would make a corrupt entry look
	 * valid. */
	PM_VERIFY(pm_entry_intact(client, entry));
	/* The object's references and name (`rest` granules) stay in memory, so spilling helps only if the object is larger
	 * than that. They must also fit at the front of the extent without overlapping their current position (see
	 * move_within in spill/write/evict_to_disk.c). */
	uint32_t rest = pm_trailer_granules(client, entry);
	return rest < entry->granules && pm_to_granules(client, pm_references_at(entry->bytes)) >= rest;
}

uint64_t pm_last_use(const pm_client *client, uint32_t slot) {
	const pm_entry *entry = pm_entry_at(client, slot);
	if (client->locations == NULL)
		return entry->stamp;
	const pm_disk_location *location = &client->locations[slot];
	uint64_t used = pm_load_relaxed(&location->used);
	bool own = pm_load_relaxed(&location->used_version) == pm_word_version(pm_load(&entry->word));
	return own && used > entry->stamp ? used : entry->stamp;
}

bool pm_weakly_retained(const pm_client *client, uint32_t slot) {
	return pm_entry_at(client, slot)->contained == 0 && !pm_handled(client, slot) && pm_pins_all_weak(client, slot);
}

/* Returns true if only this process has views of the object, and it shares no pages with other objects. */
static bool has_movable_views(pm_client *client, uint32_t slot) {
	const pm_entry *entry = pm_entry_at(client, slot);
	return client->held.leases[slot] != 0 && client->held.fixed_leases[slot] == 0 && entry->node != 0 &&
	       !entry->in_drop && !pm_oversize(client, entry) && pm_mapping_owns_pages(client, slot) &&
	       pm_lease_clients(client, slot) == 1;
}

static bool is_movable(pm_client *client, uint32_t slot) {
	if (!has_movable_views(client, slot))
		return false;
	const pm_entry *entry = pm_entry_at(client, slot);
	uint32_t state = pm_state_of(entry);
	if (state == PLASMID_SEALED)
		return !pm_name_awaited(client, slot) && !pm_entry_pinned(entry) && entry->contained == 0 &&
		       !pm_handled(client, slot) && pm_entry_intact(client, entry);
	return state == PLASMID_FREED || state == PLASMID_GONE;
}

static __attribute__((noinline)) uint32_t means_of_retained(pm_client *client, uint32_t slot, uint32_t allowed) {
	const pm_entry *entry = pm_entry_at(client, slot);
	const uint64_t word = pm_load(&entry->word);
	const bool is_sealed = pm_state_sealed(pm_word_state(word));
	if ((word & PM_WORD_PREALLOCATED) != 0 && (allowed & PM_BY_EVICTION) != 0)
		return PM_BY_EVICTION;
	if ((allowed & PM_BY_DROPPING_COPY) != 0 && pm_word_state(word) == PLASMID_SEALED &&
	    pm_promise_is_copy(client, slot) && !pm_leased(client, slot))
		return PM_BY_DROPPING_COPY;
	if ((allowed & PM_BY_SPILLING) != 0 && pm_spills(client) && pm_can_spill(client, slot) &&
	    !pm_name_awaited(client, slot))
		return PM_BY_SPILLING; /* before containers, because it is certain to work */
	if ((allowed & PM_BY_CONTAINERS) != 0 && is_sealed && entry->contained != 0 && !pm_entry_pinned(entry) &&
	    !pm_leased_or_handled(client, slot))
		return PM_BY_CONTAINERS;
	if ((allowed & PM_BY_MOVING_VIEWS) != 0 && is_movable(client, slot))
		return PM_BY_MOVING_VIEWS;
	if ((allowed & PM_BY_ENDING_WEAK_PINS) != 0 && is_sealed && entry->pin_records != 0 &&
	    pm_weakly_retained(client, slot) && (!pm_leased(client, slot) || has_movable_views(client, slot)))
		return PM_BY_ENDING_WEAK_PINS;
	return allowed & (pm_entry_pinned(entry) ? PM_BY_UNPINNING : PM_BY_WAITING);
}

uint32_t pm_means_of(pm_client *client, uint32_t slot, uint32_t allowed) {
	if (!pm_evictable(pm_entry_at(client, slot)))
		return means_of_retained(client, slot, allowed);
	if (!pm_name_awaited(client, slot))
		return allowed & PM_BY_EVICTION;
	return (allowed & PM_BY_IGNORING_WAIT) != 0 ? PM_BY_IGNORING_WAIT : allowed & PM_BY_WAITING;
}
