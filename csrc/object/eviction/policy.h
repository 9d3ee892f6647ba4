/* policy.h - decides the eviction order.
 *
 * An object is evictable while it is sealed and has no lease, handle, pin or container. Both policies use the same
 * list, so a store can adopt another one:
 *
 *   LRU     Exact least recently used. Each use moves the object to the new end of the list, which takes the lock.
 *   SIEVE   A use sets a mark, lock-free and only if it is not already set. A hand sweeps from the old end to the
 *           new end, clearing marks, and evicts the first unmarked object. The hand returns to the old end once it
 *           has passed three quarters of the objects, which protects the newest quarter. It also returns after
 *           twice as many evictions as there are objects, so that long-unused objects do not linger.
 *
 * Under both policies, expired objects (expiry.h) are evicted first. An allocation that needs more adjacent space than the
 * next victims leave departs from the order; see object/space/room.h.
 *
 * Add new policies here; no other file decides the order. All functions except pm_eviction_mark require the lock. */
#ifndef PM_OBJECT_EVICTION_POLICY_H
#define PM_OBJECT_EVICTION_POLICY_H

#include "object/eviction/expiry.h"
#include "object/eviction/list.h"
#include "platform/cpu/atomic.h"

static inline bool pm_eviction_exact(const pm_client *client) {
	return (pm_load_relaxed(&client->plan.flags) & PLASMID_OPEN_LRU) != 0;
}

/* Adds an object that became evictable. That counts as a use. */
void pm_eviction_insert(pm_client *client, uint32_t slot);

/* Makes an evictable object the next one to evict. */
void pm_eviction_demote(pm_client *client, uint32_t slot);

/* Scans a batch of slots for an expired object, and makes it the next victim. */
static inline void pm_eviction_prefer_expired(pm_client *client) {
	uint32_t slot = client->super->expiring == 0 ? 0 : pm_expiry_search(client);
	if (slot != 0)
		pm_eviction_demote(client, slot);
}

/* Records a use of an object, if it is evictable. */
void pm_eviction_touch(pm_client *client, uint32_t slot);

/* Marks an object as recently used under the SIEVE policy. Lock-free: if the slot has been reused meanwhile, the wrong
 * object is marked, which is harmless. */
static inline void pm_eviction_mark(pm_entry *entry) {
	uint8_t evictable = PM_EVICTABLE;
	pm_cas(&entry->evictable, &evictable, PM_EVICTABLE_MARKED);
}

/* Removes an object from the eviction list. No-op if it is not in the list. */
void pm_eviction_remove(pm_client *client, uint32_t slot);

/* Returns the slot of the next object to evict, or 0. Repeated calls return the same slot until an object is used,
 * added or removed. */
uint32_t pm_eviction_victim(pm_client *client);

/* Iterates over the evictable objects in the order in which the policy will come to them: returns the one after `slot`, or
 * the first if `slot` is 0. After the last, it starts over. There must be an evictable object. */
static inline uint32_t pm_eviction_after(const pm_client *client, uint32_t slot) {
	const uint32_t next = slot == 0 ? client->super->hand : pm_entry_linked(client, slot)->list_prev;
	return next != 0 ? next : client->super->oldest;
}

#define PM_MAX_HEAT 124u

/* Estimates how likely an evictable object is to be used again, from 0 to PM_MAX_HEAT. */
uint32_t pm_eviction_heat(const pm_client *client, const pm_entry *entry);

/* If the object is marked as recently used, gives it a second chance by making it the newest. Returns false if it was
 * not marked, which is always the case under LRU. */
bool pm_eviction_spare(pm_client *client, uint32_t slot);

/* For rebuilds: empty the eviction list, then append each evictable object, most recently used first. */
void pm_eviction_clear(pm_client *client);
void pm_eviction_append(pm_client *client, uint32_t slot);

#endif
