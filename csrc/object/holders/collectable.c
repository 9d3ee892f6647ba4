#include "object/holders/collectable.h"

#include "base/racy.h"
#include "segment/entry.h"

/* Only small objects have inline handles, so the scan reads no entry of an object that is not held. */
static bool is_held_by(const pm_client *client, uint32_t slot, bool own) {
	const uint64_t *leases = pm_leases_at(client, slot), *handles = pm_handles_at(client, slot);
	uint64_t holders = 0;
	for (uint32_t i = 0; i < client->plan.holder_words; i++) {
		uint64_t self = i == client->slot / 64 ? 1ull << client->slot % 64 : 0;
		holders |= (pm_load_relaxed(&leases[i]) | pm_load_relaxed(&handles[i])) & (own ? self : ~self);
	}
	return holders != 0;
}

PM_RACY static uint32_t collectable_granules(const pm_entry *entry) {
	uint32_t state = pm_state_of(entry), granules = entry->granules;
	bool collectable = state == PLASMID_SEALED
	                       ? pm_entry_transient(entry) && !pm_entry_pinned(entry) && entry->contained == 0
	                       : state == PLASMID_FREED && entry->node != 0;
	return collectable && granules >= PM_COLLECTABLE_GRANULES ? granules : 0;
}

PM_RACY uint64_t pm_collectable_granules(const pm_client *client, bool own) {
	uint32_t used = client->super->entries_used;
	uint64_t granules = 0;
	for (uint32_t slot = 1; slot <= used && slot <= client->plan.max_objects; slot++)
		if (is_held_by(client, slot, own))
			granules += collectable_granules(pm_entry_at(client, slot));
	return granules;
}
