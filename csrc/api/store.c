#include "api/store.h"

#include <stdio.h>
#include <stdlib.h>

#include "recovery/verify.h"
#include "recovery/truncation.h"
#include "object/lifecycle/lifecycle.h"
#include "segment/wait/waiters.h"
#include "segment/lock/lock.h"
#include "object/eviction/policy.h"
#include "object/holders/token.h"

#define REFS_PER_CALL 64u  /* each call releases up to this many refs that removed objects contained */
#define SLOTS_PER_CALL 16u /* debug builds verify the store once every (slots in use / this) calls */

#define TOUCH_WAIT_NS 5000000u

/* Marks objects as recently used, for the reads that could not do so because the lock was busy. Skips objects that have
 * changed since they were read. */
static void apply_touches(plasmid_store *store) {
	pm_client *client = store->client;
	for (uint32_t i = 0; i < store->deferred_touch_count; i++) {
		const pm_use *use = &store->deferred_touches[i];
		uint64_t word = pm_load(&pm_entry_at(client, use->slot)->word);
		if (pm_word_version(word) == use->version && pm_word_state(word) == PLASMID_SEALED)
			pm_eviction_touch(client, use->slot);
	}
	store->deferred_touch_count = 0;
}

int32_t pm_store_lock_within(plasmid_store *store, bool briefly) {
	int32_t r = briefly ? pm_relock_briefly(store->client) : pm_relock(store->client);
	if (r == 0 && store->deferred_touch_count > 0)
		apply_touches(store);
	return r;
}

/* Called when the list of deferred touches is full: takes the lock and applies them. Discards them if the lock is still busy after
 * TOUCH_WAIT_NS. */
static __attribute__((noinline, cold)) void apply_touches_late(plasmid_store *store) {
	if (pm_lock_within(store->client, TOUCH_WAIT_NS) == 0) {
		apply_touches(store);
		pm_unlock(store->client);
	}
	store->deferred_touch_count = 0;
}

static void defer_touch(plasmid_store *store, uint32_t slot, uint32_t version) {
	const pm_use *last = &store->deferred_touches[store->deferred_touch_count - (store->deferred_touch_count > 0)];
	if (store->deferred_touch_count > 0 && last->slot == slot && last->version == version)
		return;
	store->deferred_touches[store->deferred_touch_count++] = (pm_use){.slot = slot, .version = version};
}

void pm_touch_evictable(plasmid_store *store, uint32_t slot, uint64_t word) {
	pm_client *client = store->client;
	pm_entry *entry = pm_entry_at(client, slot);
	if (!pm_eviction_exact(client)) {
		pm_eviction_mark(entry);
		return;
	}
	if (pm_load_relaxed(&client->super->newest) == slot && store->deferred_touch_count == 0)
		return;
	if (pm_lock_try(client) != 0) {
		if (store->deferred_touch_count == PM_DEFERRED_TOUCHES)
			apply_touches_late(store);
		defer_touch(store, slot, pm_word_version(word));
		return;
	}
	apply_touches(store);
	if (pm_load(&entry->word) == word)
		pm_eviction_touch(client, slot);
	pm_unlock(client);
}

static inline int32_t enter_call(plasmid_store *store, bool briefly) {
	int32_t r = pm_usable(store);
	if (r == 0)
		r = pm_store_lock_within(store, briefly);
	if (r != 0)
		return r;
	pm_client *client = store->client;
	if (client->tokens.draining != 0 || pm_load_relaxed(&client->tokens.released) != 0)
		pm_drain_released(client, PM_DRAIN_BATCH);
	if (client->super->drop_head != 0)
		pm_release_children(client, REFS_PER_CALL);
	if (client->super->timed_pins != 0)
		pm_end_due_pins(client);
	return 0;
}

int32_t pm_enter_call_within(plasmid_store *store) {
	return enter_call(store, false);
}

int32_t pm_enter_briefly_within(plasmid_store *store) {
	return enter_call(store, true);
}

int32_t pm_release_call(plasmid_store *store, pm_release_function *release, const void *arguments, size_t bytes) {
	int32_t r = pm_enter_briefly(store);
	if (r != 0)
		return r == PLASMID_E_LOCK_TIMEOUT ? pm_postpone(store->client, release, arguments, bytes) : r;
	r = release(store->client, arguments);
	pm_exit_call(store);
	return r;
}

#ifdef PLASMID_DEBUG_CHECK
/* Verifies the whole store and aborts on an inconsistency. The cost grows with the table, so this runs after every call
 * in a small store and less often in a large one. */
void pm_verify_sometimes(pm_client *client) {
	if (pm_load(&client->refused) != 0 || client->unchecked++ < client->super->entries_used / SLOTS_PER_CALL)
		return;
	client->unchecked = 0;
	if (pm_verify(client) == 0)
		return;
	char fault[256];
	snprintf(fault, sizeof fault, "%s", plasmid_detail());
	/* A truncated file fails the check too, and this may be the first sign of the truncation. */
	pm_truncation_check(client);
	if (pm_load(&client->refused) != 0)
		return;
	fprintf(stderr, "plasmid: %s\n", fault);
	abort();
}
#endif

void pm_request_compaction(pm_client *client) {
	if (pm_exchange(&client->notifier.compaction_requested, 1) == 0)
		pm_notifier_wake(client);
}
