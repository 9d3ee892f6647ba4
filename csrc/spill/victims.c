#include "spill/victims.h"

#include <stdlib.h>

#include "object/eviction/policy.h"
#include "segment/awaited_names.h"
#include "segment/entry.h"
#include "object/lifecycle/lifecycle.h"
#include "object/holders/holder_bits.h"
#include "object/table/payload_sum.h"
#include "object/lifecycle/promise.h"
#include "segment/lock.h"
#include "object/table/spill_location.h"
#include "platform/atomic.h"
#include "object/space/quota.h"

#define SCAN_BATCH 1024u /* slots scanned before the lock is released and reacquired */

bool pm_victim_can_spill(const pm_client *client, uint32_t slot) {
	const pm_entry *entry = pm_entry_at(client, slot);
	if (pm_state_of(entry) != PLASMID_SEALED || pm_evictable(entry) || entry->node == 0 || pm_leased(client, slot) ||
	    pm_promise_is_copy(client, slot))
		return false;
	/* Check the entry for corruption first. Spilling computes a new checksum, which would make a corrupt entry look
	 * valid. */
	PM_VERIFY(pm_entry_intact(client, entry));
	/* The object's references and name (`rest` granules) stay in memory, so spilling helps only if the object is larger
	 * than that. They must also fit at the front of the extent without overlapping their current position (see
	 * move_within in spill/evict_to_disk.c). */
	uint32_t rest = pm_trailer_granules(client, entry);
	return rest < entry->granules && pm_to_granules(client, pm_references_at(entry->bytes)) >= rest;
}

static uint64_t age_of(const pm_client *client, uint32_t slot) {
	const pm_entry *entry = pm_entry_at(client, slot);
	const pm_disk_location *location = &client->locations[slot];
	uint64_t used = pm_load_relaxed(&location->used);
	bool own = pm_load_relaxed(&location->used_version) == pm_word_version(pm_load(&entry->word));
	return own && used > entry->stamp ? used : entry->stamp;
}

pm_victim pm_victim_at(const pm_client *client, uint32_t slot) {
	const pm_entry *entry = pm_entry_at(client, slot);
	return (pm_victim){.age = age_of(client, slot),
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
			if (pm_name_awaited(client, slot))
				continue;
			if (!pm_victim_can_spill(client, slot) || (own && !pm_charged_to(client, entry)))
				continue;
			victims[count++] = pm_victim_at(client, slot);
		}
		pm_unlock(client);
		if (count == 2 * PM_MAX_VICTIMS)
			count = prune(victims, count);
	} while (slot <= used);
	return (int32_t)prune(victims, count);
}
