/* list.h - the list of evictable (sealed and unreferenced) objects, newest first. Only the policy (policy.h)
 * modifies it. */
#ifndef PM_OBJECT_EVICTION_LIST_H
#define PM_OBJECT_EVICTION_LIST_H

#include "platform/cpu/atomic.h"
#include "segment/client/client.h"

/* Values of pm_entry.evictable. MARKED means evictable but recently read. Readers change EVICTABLE to MARKED without
 * the lock; every other change requires the lock. */
enum pm_evictable_state {
	PM_RETAINED = 0,
	PM_EVICTABLE = 1,
	PM_EVICTABLE_MARKED = 3
};

static inline bool pm_evictable(const pm_entry *entry) {
	return pm_load_relaxed(&entry->evictable) != PM_RETAINED;
}

/* Advances the logical clock that orders objects by last use, and returns its new value. The write is atomic because
 * other threads read the clock without the lock, for example in pm_disk_location_touch. */
static inline uint64_t pm_recency_tick(pm_client *client) {
	uint64_t now = client->super->clock + 1;
	pm_store_relaxed(&client->super->clock, now);
	return now;
}

/* Adds an object to the eviction list as the most recently used, and updates its `stamp`. */
void pm_list_push(pm_client *client, uint32_t slot);

/* Adds an object to the eviction list as the least recently used, with a `stamp` older than all others. */
void pm_list_push_oldest(pm_client *client, uint32_t slot);

/* Adds an object as the least recently used, but keeps its `stamp` and sets no client's `oldest` hint. Used to rebuild
 * the list after a crash. */
void pm_list_append(pm_client *client, uint32_t slot);

/* Removes an object that is in the list. */
void pm_list_remove(pm_client *client, uint32_t slot);

#endif
