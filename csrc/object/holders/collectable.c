#include "object/holders/collectable.h"

#include "base/racy.h"
#include "segment/layout/entry.h"
#include "segment/lock/lock.h"

#define SWEPT_SLOTS 2048u

/* A channel's message that has been received is GONE. */
static bool is_removed(uint32_t state) {
	return state == PLASMID_FREED || state == PLASMID_GONE;
}

/* Only small objects have inline handles, so the sweep reads no entry of an object that is not held. */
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

PM_RACY static uint32_t collectable_granules(const pm_client *client, uint32_t slot) {
	const pm_entry *entry = pm_entry_at(client, slot);
	uint32_t state = pm_state_of(entry), granules = entry->granules;
	bool collectable = state == PLASMID_SEALED
	                       ? pm_entry_transient(entry) && !pm_entry_pinned(entry) && entry->contained == 0
	                       : is_removed(state) && entry->node != 0;
	return collectable && granules >= PM_COLLECTABLE_GRANULES ? granules : 0;
}

/* Adds the collectable objects of `count` slots to the set. A process cannot know of all that others hold. */
PM_RACY static void sweep(pm_client *client, uint32_t used, uint32_t count) {
	uint32_t slot = pm_load_relaxed(&client->held.large_sweep);
	for (uint32_t i = 0; i < count && i < used; i++) {
		slot = slot < used ? slot + 1 : 1;
		if (is_held_by(client, slot, (pm_holder_filter){.others = true}) && collectable_granules(client, slot))
			pm_large_set_add(client, slot);
	}
	pm_store_relaxed(&client->held.large_sweep, slot);
}

PM_RACY static bool belongs_in_set(const pm_client *client, uint32_t slot) {
	const pm_entry *entry = pm_entry_at(client, slot);
	if (pm_state_of(entry) == PLASMID_ABSENT || !pm_may_be_large(entry))
		return false;
	return is_held_by(client, slot, (pm_holder_filter){.own = true}) || collectable_granules(client, slot) != 0;
}

/* Returns the granules of a member that passes the filter. Removes it from the set if it no longer belongs there. */
PM_RACY static uint32_t visit(pm_client *client, uint32_t slot, pm_holder_filter filter, client_states *states) {
	if (!belongs_in_set(client, slot)) {
		pm_large_set_remove(client, slot);
		/* Another thread may have added it again just before that. */
		if (!belongs_in_set(client, slot))
			return 0;
		pm_large_set_add(client, slot);
	}
	const uint32_t granules = collectable_granules(client, slot);
	const bool counts = granules != 0 && is_held_by(client, slot, filter);
	return counts && !(filter.skips_stopped && has_stopped_holder(client, slot, states)) ? granules : 0;
}

PM_RACY uint64_t pm_collectable_granules(pm_client *client, pm_holder_filter filter) {
	const uint32_t high = client->super->entries_used;
	const uint32_t used = high < client->plan.max_objects ? high : client->plan.max_objects;
	uint64_t *set = client->held.large, *summary = set + pm_large_set_words(client), total = 0;
	client_states states = {0};
	if (filter.others)
		sweep(client, used, filter.is_exact ? used : SWEPT_SLOTS);
	for (uint32_t i = 0; i <= used / 4096; i++) {
		for (uint64_t words = pm_load(&summary[i]); words != 0; words &= words - 1) {
			const uint32_t word = i * 64 + (uint32_t)__builtin_ctzll(words);
			for (uint64_t bits = pm_load(&set[word]); bits != 0; bits &= bits - 1) {
				const uint32_t slot = word * 64 + (uint32_t)__builtin_ctzll(bits);
				total += slot <= used ? visit(client, slot, filter, &states) : 0;
			}
			if (pm_load(&set[word]) != 0)
				continue;
			pm_and(&summary[i], ~(1ull << word % 64));
			if (pm_load(&set[word]) != 0)
				pm_or(&summary[i], 1ull << word % 64);
		}
	}
	return total;
}
