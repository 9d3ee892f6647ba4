#include "object/space/reservation.h"

#include <string.h>

#include "segment/layout/entry.h"
#include "base/failpoint.h"
#include "object/lifecycle/create.h"
#include "base/error.h"
#include "object/lifecycle/event_log.h"
#include "object/lifecycle/lifecycle.h"
#include "object/holders/holder_bits.h"
#include "object/eviction/policy.h"
#include "object/table/payload_sum.h"
#include "platform/cpu/atomic.h"
#include "platform/time/clock.h"
#include "object/space/quota.h"
#include "object/space/space.h"
#include "object/table/object_table.h"
#include "object/holders/token.h"

/* A batch of preallocated entries may use at most 1/MAX_SHARE of the table and of the heap, so that a nearly full store
 * has little to reclaim from them. */
#define MAX_SHARE 256u

static bool is_large_enough(const pm_client *client, uint32_t granules) {
	const uint32_t min = MAX_SHARE * PM_PREALLOCATION_SLOTS;
	return pm_max_objects(client) >= min && pm_heap_granules(client) >= min * granules;
}

bool pm_preallocation_wanted(plasmid_store *store, uint32_t granules) {
	if (granules > PM_PREALLOCATION_SIZES && (granules > PM_PREALLOCATION_MAX_SIZE || !pm_contended(store->client)))
		return false;
	if (pm_subscribed(store->client))
		return false;
	pm_preallocation *preallocation = &store->preallocations[granules - 1];
	if (preallocation->puts < PM_PREALLOCATION_SLOTS) {
		preallocation->puts++;
		return false;
	}
	return is_large_enough(store->client, granules);
}

bool pm_preallocation_has_room(plasmid_store *store, uint32_t granules) {
	return store->preallocations[granules - 1].puts >= PM_PREALLOCATION_SLOTS &&
	       pm_preallocation_count(store, granules) < pm_preallocation_batch(granules) &&
	       is_large_enough(store->client, granules);
}

/* The entry's version and extent are saved in the token, so that the put that later uses the entry can check that it is
 * unchanged. */
void pm_preallocation_add(plasmid_store *store, uint32_t granules, uint32_t token) {
	pm_client *client = store->client;
	pm_token *at = pm_token_at(client, token);
	const uint32_t slot = at->slot;
	pm_entry *entry = pm_entry_at(client, slot);
	uint32_t version = pm_word_version(pm_load(&entry->word));
	at->count = version;
	at->extent = entry->extent;
	pm_held_block_use(client, slot); /* the put will add a handle without the lock, so flag the slot's block now */
	pm_add(&client->records[client->slot].preallocated, 1);
	PM_FAILPOINT("preallocate:filled");
	pm_store(&entry->word, pm_word(version, client->slot + 1, PLASMID_CREATED) | PM_WORD_PREALLOCATED);
	PM_FAILPOINT("preallocate:published");
	pm_preallocation *preallocation = &store->preallocations[granules - 1];
	preallocation->tokens[preallocation->count++] = token;
}

/* Returns true if the store has room to preallocate one more entry of this size, possibly after an eviction. */
static bool has_spare_space(const pm_client *client, uint32_t granules) {
	const pm_superblock *super = client->super;
	if (!pm_quota_allows(client, granules))
		return false;
	if (super->evictable != 0)
		return true;
	bool slots = pm_slot_available(client) || super->entries_reserved < pm_max_objects(client);
	return slots &&
	       (super->committed < pm_heap_granules(client) || super->heap.free >= 2 * PM_PREALLOCATION_SLOTS * granules);
}

int32_t pm_preallocation_fill(plasmid_store *store, uint32_t granules, bool *locked) {
	pm_client *client = store->client;
	const pm_preallocation *preallocation = &store->preallocations[granules - 1];
	const uint32_t batch = pm_preallocation_batch(granules);
	int32_t r = 0;
	while (preallocation->count < batch && (preallocation->count == 0 || has_spare_space(client, granules))) {
		uint32_t slot, node;
		r = pm_space_take(client, granules, 1, &slot, &node, locked);
		if (r != 0)
			break;
		/* pm_space_take may have released the lock. Stop if a client has subscribed meanwhile, which rules out lock-free
		 * puts. */
		if (pm_subscribed(client)) {
			pm_space_return(client, slot, node);
			break;
		}
		uint32_t token = pm_token_take(client, PM_TOKEN_PREALLOCATION, slot, store->index);
		if (token == 0) {
			pm_space_return(client, slot, node);
			r = pm_fail(PLASMID_E_NO_MEMORY, "no memory for a handle");
			break;
		}
		pm_entry_fill_reserved(client, slot, node);
		pm_entry_at(client, slot)->stamp = pm_recency_tick(client);
		client->super->sealed_total++;
		pm_preallocation_add(store, granules, token);
	}
	return preallocation->count > 0 && *locked ? 0 : r;
}

int32_t pm_preallocation_refill(plasmid_store *store, uint32_t granules, bool *locked) {
	if (!pm_preallocation_wanted(store, granules) || pm_preallocation_count(store, granules) > 0 ||
	    !has_spare_space(store->client, granules))
		return 0;
	int32_t r = pm_preallocation_fill(store, granules, locked);
	return *locked ? 0 : r;
}

/* Takes a reserved entry so that it cannot be revoked. Returns its token number and sets *taken, or returns 0 if none
 * are left. */
static inline uint32_t take_entry(plasmid_store *store, uint32_t granules, pm_token **taken) {
	pm_client *client = store->client;
	pm_preallocation *preallocation = &store->preallocations[granules - 1];
	while (preallocation->count > 0) {
		uint32_t token = preallocation->tokens[--preallocation->count];
		pm_token *at = pm_token_at(client, token);
		pm_entry *entry = pm_entry_at(client, at->slot);
		uint64_t created = pm_word(at->count, client->slot + 1, PLASMID_CREATED);
		uint64_t preallocated = created | PM_WORD_PREALLOCATED;
		/* If the entry was revoked and reused, its version differs and the CAS fails. If its extent changed, it is
		 * corrupt, which is detected when the token is ended under the lock. */
		if (__builtin_expect(pm_load_relaxed(&entry->extent) == at->extent, 1) &&
		    pm_cas(&entry->word, &preallocated, created | PM_WORD_TAKEN)) {
			*taken = at;
			return token;
		}
		/* Another client has revoked the entry. */
		pm_token_released(client, token);
		preallocation->puts = 0;
	}
	return 0;
}

uint32_t pm_preallocation_take(plasmid_store *store, uint32_t granules) {
	pm_token *at;
	return take_entry(store, granules, &at);
}

uint32_t pm_preallocation_put(plasmid_store *store, uint32_t granules, uint32_t bytes) {
	pm_client *client = store->client;
	pm_token *at;
	uint32_t token = take_entry(store, granules, &at);
	if (token == 0)
		return 0;
	/* Copy these to locals; otherwise the compiler would reload them after each atomic access. */
	const uint64_t extent = at->extent;
	const uint32_t slot = at->slot;
	plasmid_exchange *exchange = store->exchange;
	pm_entry *entry = pm_entry_at(client, slot);
	PM_FAILPOINT("preallocate:taken");
	pm_handle_add_inline(store, slot);
	/* Rewrite every field that the checksum covers, because the entry may have been corrupted since it was reserved. Skip
	 * fields that are already correct, because a lock holder may be reading them. */
	if (__builtin_expect(pm_load_relaxed(&entry->extent) != extent, 0))
		pm_store_relaxed(&entry->extent, extent);
	pm_store_relaxed(&entry->bytes, bytes);
	pm_store_relaxed(&entry->parts, bytes);
	if (__builtin_expect((pm_load_relaxed(&entry->references) | pm_load_relaxed(&entry->linked)) != 0, 0)) {
		pm_store_relaxed(&entry->references, 0);
		pm_store_relaxed(&entry->linked, 0);
	}
	entry->made_s = pm_unix_seconds();
	memcpy(client->heap_writable + pm_to_bytes(client, pm_packed_extent_start(extent)), exchange->data, bytes);
	if (pm_sums_enabled(client))
		pm_sum_write(client, slot);
	pm_store_relaxed(&entry->check, pm_entry_checksum(entry));
	pm_ref_of(client, slot, &exchange->ref);
	PM_FAILPOINT("put:filled");
	pm_store(&entry->word, pm_word(at->count, client->slot + 1, PLASMID_SEALED));
	PM_FAILPOINT("put:published");
	pm_preallocation_used(client, at);
	return token;
}

/* The counts belong to the store's thread, so this visits stale token numbers too. They lead to no entry, or to one that is
 * not preallocated, or to another one of this process. */
void pm_preallocation_revoke_store(const plasmid_store *store) {
	pm_client *client = store->client;
	for (uint32_t size = 0; size < PM_PREALLOCATION_MAX_SIZE; size++)
		for (uint32_t i = 0; i < PM_PREALLOCATION_SLOTS; i++) {
			uint32_t token = store->preallocations[size].tokens[i];
			uint32_t slot = token == 0 ? 0 : pm_token_at(client, token)->slot;
			if (slot != 0 && slot <= pm_slots_used(client) &&
			    pm_word_creator(pm_load(&pm_entry_at(client, slot)->word)) == client->slot + 1)
				pm_preallocation_revoke(client, slot);
		}
}

void pm_preallocation_end(plasmid_store *store) {
	for (uint32_t i = 0; i < PM_PREALLOCATION_MAX_SIZE; i++) {
		pm_preallocation *preallocation = &store->preallocations[i];
		while (preallocation->count > 0)
			pm_token_drop(store->client, preallocation->tokens[--preallocation->count], true);
	}
}
