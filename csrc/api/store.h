/* store.h - the common prologue and epilogue of public calls. */
#ifndef PM_API_STORE_H
#define PM_API_STORE_H

#include "segment/client/client.h"
#include "base/error.h"
#include "segment/lock/lock.h"
#include "segment/lock/postponed.h"
#include "object/eviction/policy.h"
#include "object/table/spill_location.h"
#include "platform/cpu/atomic.h"

/* Returns 0 if the store can be used, otherwise CLOSED, FORKED or DESTROYED. */
static inline int32_t pm_usable(const plasmid_store *store) {
	if (__builtin_expect(pm_load_relaxed(&store->closed) != 0, 0))
		return pm_fail(PLASMID_E_CLOSED, "the store was closed in this process");
	if (__builtin_expect(pm_load_relaxed(&store->client->refused) != 0, 0))
		return pm_refusal(store->client);
	if (__builtin_expect(pm_load_relaxed(&store->client->super->destroyed) == PM_DESTROYED, 0))
		return pm_fail(PLASMID_E_DESTROYED, "%s was destroyed", store->client->file.path);
	return 0;
}

/* Returns how many stores other threads of this process have open on the same segment. */
int32_t pm_other_threads(const plasmid_store *store);

/* Like plasmid_find, and fills *object. */
struct pm_entry_copy;
int32_t pm_find_name(plasmid_store *store, uint32_t name_bytes, struct pm_entry_copy *object);

/* Takes the lock, then updates the LRU order for this store's earlier reads that found the lock busy. Returns 0,
 * LOCK_TIMEOUT, or an error from repairing the store. */
#define pm_store_lock(store, briefly) PM_UNWIND_POINT((store)->client, pm_store_lock_within(store, briefly))
int32_t pm_store_lock_within(plasmid_store *store, bool briefly);

/* Records a read (a touch) of an evictable object for the eviction policy. Only exact LRU needs the lock for this. If
 * the lock is busy, the touch is deferred until this store next takes it. Once PM_DEFERRED_TOUCHES are pending, the
 * reader waits a few milliseconds for the lock, and discards them if that times out. */
void pm_touch_evictable(plasmid_store *store, uint32_t slot, uint64_t word);

static inline void pm_touch(plasmid_store *store, uint32_t slot, uint64_t word) {
	if (__builtin_expect(store->client->locations != NULL, 0))
		pm_disk_location_touch(store->client, slot, word);
	if (__builtin_expect(pm_load_relaxed(&pm_entry_at(store->client, slot)->evictable) == PM_EVICTABLE, 0))
		pm_touch_evictable(store, slot, word);
}

/* Returns 0 if the condition set by plasmid_put_if holds for this name. Requires the lock. */
int32_t pm_check_put_condition(const plasmid_store *store, const uint8_t *name, uint32_t bytes);

/* Checks that the store can be used, takes the lock, and processes some of the tokens that the garbage collector has
 * released. pm_exit_call releases the lock. */
#define pm_enter_call(store) PM_UNWIND_POINT((store)->client, pm_enter_call_within(store))
int32_t pm_enter_call_within(plasmid_store *store);

/* Like pm_enter_call, but gives up on a stuck lock early. For calls whose work can be skipped. */
#define pm_enter_briefly(store) PM_UNWIND_POINT((store)->client, pm_enter_briefly_within(store))
int32_t pm_enter_briefly_within(plasmid_store *store);

/* Implements a public release call, like pm_run_or_postpone. The arguments may point to the store, because closing it
 * takes the lock first, which runs the postponed releases. */
int32_t pm_release_call(plasmid_store *store, pm_release_function *release, const void *arguments, size_t bytes);

#ifdef PLASMID_DEBUG_CHECK
void pm_verify_sometimes(pm_client *client);
#else
static inline void pm_verify_sometimes(pm_client *client) {
	(void)client;
}
#endif
/* Asks the notifier thread to compact the spill files. */
void pm_request_compaction(pm_client *client);

static inline __attribute__((always_inline)) void pm_exit_call(plasmid_store *store) {
	pm_client *client = store->client;
	bool needs_compaction = client->spill != NULL && pm_load_relaxed(&client->spill->needs_compaction) != 0;
	pm_verify_sometimes(client);
	pm_unlock(client);
	if (__builtin_expect(needs_compaction, 0))
		pm_request_compaction(client);
}

#endif
