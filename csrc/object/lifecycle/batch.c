#include "object/lifecycle/batch.h"

#include "base/progress.h"
#include "object/holders/token.h"
#include "object/table/name_index.h"
#include "object/table/spill_location.h"
#include "platform/cpu/atomic.h"
#include "segment/layout/entry.h"
#include "segment/lock/lock.h"
#include "segment/lock/postponed.h"

/* A batch reuses these fields, which a draft no longer needs once it is written. */
#define NEXT(entry) ((entry)->cold)
#define REPLACES(entry) ((entry)->list_prev)

void pm_batch_add(pm_client *client, uint32_t slot, uint32_t next) {
	pm_entry *entry = pm_entry_at(client, slot);
	NEXT(entry) = next;
	pm_store(&entry->word, pm_load(&entry->word) | PM_WORD_BATCHED);
}

void pm_batch_set_lookup(pm_client *client, uint32_t slot, const pm_name_lookup *lookup) {
	pm_entry *entry = pm_entry_at(client, slot);
	pm_store_relaxed(&entry->name_hash, lookup->hash);
	REPLACES(entry) = lookup->replaces;
}

static void seal(pm_client *client, uint32_t slot) {
	const pm_entry *entry = pm_entry_at(client, slot);
	pm_name_lookup lookup = {.hash = entry->name_hash};
	if (entry->name_bytes != 0 && !entry->named) {
		/* If the name is in the index again, an earlier object of this batch has it. */
		uint32_t earlier = pm_index_find_name(client, pm_name_of(client, entry), entry->name_bytes, lookup.hash);
		lookup.replaces = earlier != 0 ? earlier : REPLACES(entry);
	}
	pm_create_commit(client, slot, &lookup);
}

/* A no-op release. Postponing it ensures that some thread takes the lock later, which completes an abandoned batch. */
static int32_t take_lock_only(pm_client *client, const void *unused) {
	(void)client, (void)unused;
	return 0;
}

/* Lets other threads take the lock before the draft in `slot` is sealed. Returns whether this thread must still seal it.
 * If not, a rebuild has done so or will. */
static bool pause_before(pm_client *client, uint32_t slot, bool *locked) {
	pm_superblock *super = client->super;
	if (pm_load(&super->batch_paused) != 0)
		return true;
	pm_store(&super->batch_paused, slot);
	pm_store(&super->batch_sealing, 0);
	*locked = pm_lock_yield(client) == 0;
	if (!*locked) {
		pm_cas(&super->batch_paused, &slot, slot | PM_BATCH_ABANDONED);
		if (pm_load(&client->refused) == 0)
			pm_postpone(client, take_lock_only, &slot, sizeof slot);
		return false;
	}
	if (pm_load(&super->batch_paused) != slot)
		return false;
	pm_store(&super->batch_sealing, slot);
	pm_store(&super->batch_paused, 0);
	return true;
}

bool pm_batch_commit(pm_client *client, const plasmid_item *items, uint32_t count, bool pauses) {
	bool locked = true;
	for (uint32_t i = 0; i < count && !pauses; i++) {
		uint32_t replaced = REPLACES(pm_entry_at(client, items[i].ref.slot));
		if (replaced != 0)
			pm_index_withdraw_name(client, replaced);
	}
	bool seals = true;
	for (uint32_t i = 0; i < count; i++) {
		uint32_t slot = items[i].ref.slot;
		pm_token_at(client, items[i].token)->kind = PM_TOKEN_HANDLE;
		if (!seals)
			continue;
		pm_store(&client->super->batch_sealing, slot);
		seals = !pauses || i == 0 || i % PM_ITEMS_PER_SECTION != 0 || pause_before(client, slot, &locked);
		if (seals)
			seal(client, slot);
	}
	if (seals)
		pm_store(&client->super->batch_sealing, 0);
	return locked;
}

bool pm_batch_abandon(pm_client *client, uint32_t record) {
	uint32_t slot = pm_load(&client->super->batch_paused) & ~PM_BATCH_ABANDONED;
	if (slot == 0 || slot > pm_slots_used(client) ||
	    pm_word_creator(pm_load(&pm_entry_at(client, slot)->word)) != record + 1)
		return false;
	pm_or(&client->super->batch_paused, PM_BATCH_ABANDONED);
	return true;
}

static bool is_intact(const pm_client *client, uint32_t slot) {
	const pm_entry *entry = pm_entry_at(client, slot);
	if (entry->linked != entry->references || (entry->name_bytes != 0 && entry->name_bytes != entry->name_capacity))
		return false;
	return pm_oversize(client, entry) ? pm_disk_location_reserved(client, slot) && pm_trailer_in_heap(client, slot)
	                                  : pm_entry_in_bounds(client, entry);
}

/* Seals the drafts from *position on. The position may be stale or damaged, so only flagged drafts are accepted. */
static void complete(pm_client *client, uint32_t *position) {
	const uint32_t slots = client->super->entries_reserved;
	uint32_t slot = pm_load(position) & ~PM_BATCH_ABANDONED;
	if (slot != 0 && slot <= slots && pm_state_sealed(pm_state_of(pm_entry_at(client, slot))))
		slot = NEXT(pm_entry_at(client, slot));
	while (slot != 0 && slot <= slots && pm_word_batched(pm_load(&pm_entry_at(client, slot)->word)) &&
	       is_intact(client, slot)) {
		pm_progress_step();
		pm_store(position, slot);
		pm_create_publish(client, slot);
		slot = NEXT(pm_entry_at(client, slot));
	}
	pm_store(position, 0);
}

void pm_batches_recover(pm_client *client) {
	complete(client, &client->super->batch_sealing);
	complete(client, &client->super->batch_paused);
}
