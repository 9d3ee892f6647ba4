#include "spill/write/victims.h"

#include <stdlib.h>

#include "object/eviction/region.h"
#include "object/space/room.h"
#include "segment/wait/awaited_names.h"
#include "segment/layout/entry.h"
#include "object/lifecycle/lifecycle.h"
#include "object/table/payload_sum.h"
#include "segment/lock/lock.h"
#include "object/table/spill_location.h"
#include "platform/cpu/atomic.h"
#include "object/space/quota.h"

#define SCAN_BATCH 1024u /* slots scanned before the lock is released and reacquired */

pm_victim pm_victim_at(const pm_client *client, uint32_t slot) {
	const pm_entry *entry = pm_entry_at(client, slot);
	return (pm_victim){.age = pm_last_use(client, slot),
	                   .word = pm_load(&entry->word),
	                   .bytes = entry->bytes,
	                   .known = pm_sum_of(client, slot),
	                   .slot = slot,
	                   .start = entry->start,
	                   .granules = entry->granules - pm_trailer_granules(client, entry),
	                   .clean = client->locations[slot].file_offset != 0};
}

static int oldest_first(const void *a, const void *b) {
	const pm_victim *x = a, *y = b;
	return x->age < y->age ? -1 : x->age > y->age;
}

static uint32_t prune(pm_victim *victims, uint32_t count) {
	qsort(victims, count, sizeof *victims, oldest_first);
	return count < PM_MAX_VICTIMS ? count : PM_MAX_VICTIMS;
}

int32_t pm_victims_find(pm_client *client, bool own, pm_victim *victims) {
	uint32_t count = 0, used;
	uint32_t slot = 1;
	do {
		if (slot > 1)
			pm_lock_await_handoff(client);
		int32_t r = pm_lock(client);
		if (r != 0)
			return r;
		used = pm_slots_used(client);
		for (uint32_t steps = 0; slot <= used && steps < SCAN_BATCH && count < 2 * PM_MAX_VICTIMS; slot++, steps++) {
			const pm_entry *entry = pm_entry_at(client, slot);
			/* An unreferenced spilled object is kept while a client waits for its name. Free it if that wait has ended. */
			if (pm_state_of(entry) == PLASMID_SPILLED)
				pm_update_retention(client, slot);
			/* In a store that only overflows, nothing but the results of calls goes to disk. */
			if (pm_name_awaited(client, slot) || !(pm_spills(client) || entry->promised))
				continue;
			if (!pm_can_spill(client, slot) || (own && !pm_charged_to(client, entry)))
				continue;
			victims[count++] = pm_victim_at(client, slot);
		}
		pm_unlock(client);
		if (count == 2 * PM_MAX_VICTIMS)
			count = prune(victims, count);
	} while (slot <= used);
	return (int32_t)prune(victims, count);
}

typedef struct collection {
	pm_victim *victims;
	uint32_t count;
	bool has_views;
} collection;

static bool collect(pm_client *client, uint32_t slot, void *context) {
	collection *it = context;
	const uint32_t means = pm_means_of(client, slot, PM_BY_SPILLING | PM_BY_MOVING_VIEWS);
	it->has_views |= means == PM_BY_MOVING_VIEWS;
	if (means == PM_BY_SPILLING)
		it->victims[it->count++] = pm_victim_at(client, slot);
	return it->count < PM_MAX_VICTIMS;
}

/* Returns like pm_victims_for_shortage. */
static int32_t find_in_region(pm_client *client, uint64_t bytes, pm_victim *victims, bool *locked) {
	const pm_heap *heap = &client->super->heap;
	/* While little is free, any gap will be used soon, and the least recently used objects are the best choice. */
	const bool is_fragmented = pm_to_bytes(client, heap->free) >= bytes;
	/* Views come last, because the process may have no private memory to spare for them. */
	pm_region_search search =
			pm_region_for_shortage(client, PM_BY_RECLAIMING & ~PM_BY_MOVING_VIEWS, is_fragmented ? UINT32_MAX : 0);
	int32_t r = pm_room_batch_may_fit(client, PM_BY_RECLAIMING, locked);
	if (r <= 0)
		return r;
	r = pm_region_find(client, &search, locked);
	search.means = PM_BY_RECLAIMING;
	if (r == 0 && !pm_region_found(&search))
		r = pm_region_find(client, &search, locked);
	if (r != 0 || !pm_region_found(&search) || !is_fragmented)
		return r != 0 || !pm_region_found(&search) ? r : PM_ANY_VICTIMS;
	collection it = {.victims = victims};
	r = pm_region_visit(client, &search, collect, &it, locked);
	if (r < 0 || it.count == 0)
		return r < 0 ? r : it.has_views ? 0 : PM_ANY_VICTIMS;
	/* Add what follows the region, for the next large objects and so that files are not tiny. */
	const pm_zone zone = search.found.zone;
	if (r > 0 && pm_region_extend(client, &search, zone.from + bytes / pm_to_bytes(client, 1)))
		r = pm_region_visit(client, &search, collect, &it, locked);
	return r < 0 ? r : (int32_t)it.count;
}

int32_t pm_victims_for_shortage(pm_client *client, uint64_t bytes, pm_victim *victims) {
	bool locked = true;
	int32_t r = pm_lock(client);
	if (r != 0)
		return r;
	const bool is_due = client->shortage.awaits_spill && client->shortage.wanted != PM_WANTED_SLOT;
	client->shortage.awaits_spill = false;
	r = is_due ? find_in_region(client, bytes, victims, &locked) : PM_ANY_VICTIMS;
	if (locked)
		pm_unlock(client);
	return r;
}
