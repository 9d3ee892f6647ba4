/* list.h - the list of evictable (sealed and unreferenced) objects, newest first. Only the policy (policy.h)
 * modifies it. */
#ifndef PM_OBJECT_EVICTION_LIST_H
#define PM_OBJECT_EVICTION_LIST_H

#include "platform/atomic.h"
#include "segment/client.h"

/* Values of pm_entry.evictable. Readers change EVICTABLE to MARKED without the lock; all else happens under it. */
enum pm_evictable_state {
	PM_RETAINED = 0,
	PM_EVICTABLE = 1,
	PM_EVICTABLE_MARKED = 3
};

static inline bool pm_evictable(const pm_entry *entry) {
	return pm_load_relaxed(&entry->evictable) != PM_RETAINED;
}

/* Advances the recency clock and returns the new stamp. The clock is read without the lock
 * (object/table/spill_location.h). */
static inline uint64_t pm_recency_tick(pm_client *client) {
	uint64_t now = client->super->clock + 1;
	pm_store_relaxed(&client->super->clock, now);
	return now;
}

/* Adds an object at the new end, with a new stamp. */
void pm_list_push(pm_client *client, uint32_t slot);

/* Adds an object at the old end, with a stamp before that of the others. */
void pm_list_push_oldest(pm_client *client, uint32_t slot);

/* Appends an object at the old end, keeping its stamp. Used by rebuilds; does not set any client's `oldest` hint. */
void pm_list_append(pm_client *client, uint32_t slot);

/* Removes an object that is in the list. */
void pm_list_remove(pm_client *client, uint32_t slot);

#endif
