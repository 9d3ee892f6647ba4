#include "recovery/repair.h"

#include "recovery/verify.h"
#include "segment/layout/entry.h"
#include "base/error.h"
#include "base/progress.h"
#include "platform/cpu/atomic.h"
#include "recovery/rebuild.h"
#include "object/space/growth.h"
#include "segment/settings/capacity.h"

/* Raises the reserved table sizes to cover the slots in use. A size that is too low would hide entries; one that is too
 * high only wastes pages. */
static int32_t raise_tables(pm_client *client) {
	pm_superblock *super = client->super;
	uint32_t entries = super->entries_reserved, nodes = super->nodes_reserved;
	uint32_t max_nodes = pm_max_nodes(client->plan.max_objects);
	if (super->entries_used > entries && super->entries_used <= pm_max_slots(client))
		entries = super->entries_used;
	if (super->heap.node_high > nodes && super->heap.node_high <= max_nodes)
		nodes = super->heap.node_high;
	int32_t r = pm_space_reserve_tables(client, super->entries_reserved, entries, super->nodes_reserved, nodes);
	if (r != 0)
		return r;
	pm_store(&super->entries_reserved, entries);
	pm_store(&super->nodes_reserved, nodes);
	return 0;
}

/* Returns the granule at which the last object with a valid checksum ends. */
static uint32_t end_of_objects(const pm_client *client) {
	const pm_superblock *super = client->super;
	uint64_t end = 0;
	for (uint32_t slot = 1; slot <= super->entries_reserved; slot++) {
		pm_progress_step();
		const pm_entry *entry = pm_entry_at(client, slot);
		uint64_t to = (uint64_t)entry->start + entry->granules;
		uint32_t state = pm_state_of(entry); /* read once: its creator may seal the entry without the lock */
		if (client->locations != NULL && state == PLASMID_SPILLED)
			to = pm_packed_extent_start(client->locations[slot].trailer) +
			     (uint64_t)pm_packed_extent_granules(client->locations[slot].trailer);
		else if (state != PLASMID_SEALED || entry->check != pm_entry_checksum(entry))
			continue;
		if (to > end)
			end = to;
	}
	return end <= pm_heap_granules(client) ? (uint32_t)end : 0;
}

static int32_t raise_heap(pm_client *client) {
	pm_superblock *super = client->super;
	uint32_t end = (uint32_t)pm_align(end_of_objects(client), pm_to_granules(client, PM_PAGE));
	if (end <= super->committed)
		return 0;
	int32_t r = pm_space_commit(client, super->committed, end);
	if (r == 0)
		pm_store(&super->committed, end);
	return r;
}

int32_t pm_repair(pm_client *client) {
	pm_progress_begin(&client->super->progress);
	pm_clamp_counts(client);
	int32_t r = raise_tables(client);
	if (r == 0)
		r = raise_heap(client);
	return r != 0 ? r : pm_recover(client);
}

int32_t pm_repair_file(pm_client *client) {
	pm_store(&client->super->pins_due_ms, 0); /* this deadline uses the monotonic clock, which a reboot resets */
	int32_t r = pm_verify(client);
	if (r != PLASMID_E_CORRUPT)
		return r;
	r = pm_repair(client);
	return r != 0 ? r : pm_verify(client);
}
