#include "object/holders/collectable.h"

#include "base/racy.h"
#include "segment/layout/entry.h"
#include "segment/lock/lock.h"

/* A channel's message that has been received is GONE. */
static bool is_removed(uint32_t state) {
	return state == PLASMID_FREED || state == PLASMID_GONE;
}

/* Only small objects have inline handles, so the scan reads no entry of an object that is not held. */
static uint64_t holder_bits(const pm_client *client, uint32_t slot, uint32_t word) {
	const uint64_t leases = pm_load_relaxed(&pm_leases_at(client, slot)[word]);
	const uint64_t handles = pm_load_relaxed(&pm_handles_at(client, slot)[word]);
	/* The handle of a removed object keeps only its slot. */
	return handles != 0 && !is_removed(pm_state_of(pm_entry_at(client, slot))) ? leases | handles : leases;
}

static bool is_held_by(const pm_client *client, uint32_t slot, pm_holder_filter filter) {
	uint64_t holders = 0;
	for (uint32_t i = 0; i < client->plan.holder_words; i++) {
		uint64_t self = i == client->slot / 64 ? 1ull << client->slot % 64 : 0;
		holders |= holder_bits(client, slot, i) & ((filter.own ? self : 0) | (filter.others ? ~self : 0));
	}
	return holders != 0;
}

/* One bit per client, so that a scan asks the system about each at most once. */
typedef struct client_states {
	uint64_t known[PM_MAX_CLIENTS / 64], stopped[PM_MAX_CLIENTS / 64];
} client_states;

static bool has_stopped_holder(const pm_client *client, uint32_t slot, client_states *states) {
	for (uint32_t i = 0; i < client->plan.holder_words; i++) {
		const uint64_t holders = holder_bits(client, slot, i);
		for (uint64_t bits = holders & ~states->known[i]; bits != 0; bits &= bits - 1) {
			const uint32_t bit = (uint32_t)__builtin_ctzll(bits);
			states->stopped[i] |= (uint64_t)pm_word_stopped(client, pm_lock_word(i * 64 + bit, 0)) << bit;
		}
		states->known[i] |= holders;
		if ((holders & states->stopped[i]) != 0)
			return true;
	}
	return false;
}

PM_RACY static uint32_t collectable_granules(const pm_entry *entry) {
	uint32_t state = pm_state_of(entry), granules = entry->granules;
	bool collectable = state == PLASMID_SEALED
	                       ? pm_entry_transient(entry) && !pm_entry_pinned(entry) && entry->contained == 0
	                       : is_removed(state) && entry->node != 0;
	return collectable && granules >= PM_COLLECTABLE_GRANULES ? granules : 0;
}

PM_RACY uint64_t pm_collectable_granules(const pm_client *client, pm_holder_filter filter) {
	uint32_t used = client->super->entries_used;
	uint64_t total = 0;
	client_states states = {0};
	for (uint32_t slot = 1; slot <= used && slot <= client->plan.max_objects; slot++) {
		const uint32_t granules = is_held_by(client, slot, filter) ? collectable_granules(pm_entry_at(client, slot)) : 0;
		if (granules != 0 && !(filter.skips_stopped && has_stopped_holder(client, slot, &states)))
			total += granules;
	}
	return total;
}
