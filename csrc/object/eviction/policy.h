/* policy.h - decides which evictable object goes first when space is short.
 *
 * An object is evictable while it is sealed and nothing refers to it: no lease, handle, pin or container. A store has one
 * policy, fixed at its creation:
 *
 *   LRU     exactly the least recently used object. Each use moves the object to the new end of the list, which takes
 *           the lock.
 *   SIEVE   a use sets one mark, without the lock, and only if it is not set yet. A hand moves from the old end towards
 *           the new one. It spares marked objects and clears their marks, and the first object without a mark goes. When
 *           three quarters of the objects are behind it, the hand returns to the old end, so the newest quarter is
 *           safe. It also returns after twice as many evictions as there are objects. So an object that was last used
 *           long ago does not stay. Objects whose name was given to another one go before all others, because nobody can
 *           find them. The last of them goes first, because its memory is still in the CPU's caches.
 *
 * With both policies, objects that have expired (expiry.h) go first.
 *
 * A new policy goes here: no other file decides about the order. All functions but pm_eviction_mark run under the lock. */
#ifndef PM_OBJECT_EVICTION_POLICY_H
#define PM_OBJECT_EVICTION_POLICY_H

#include "object/eviction/expiry.h"
#include "object/eviction/list.h"
#include "platform/atomic.h"

static inline bool pm_eviction_exact(const pm_client *client) {
	return (client->plan.flags & PLASMID_OPEN_LRU) != 0;
}

/* Adds an object that became evictable. That counts as a use. */
void pm_eviction_insert(pm_client *client, uint32_t slot);

/* Another object has taken this one's name. Does nothing if it is not evictable. */
void pm_eviction_replaced(pm_client *client, uint32_t slot);

/* Makes an evictable object the next one to evict. */
void pm_eviction_useless(pm_client *client, uint32_t slot);

/* Searches some slots for an expired object, and makes it the next one to evict. */
static inline void pm_eviction_prefer_expired(pm_client *client) {
	uint32_t slot = client->super->expiring == 0 ? 0 : pm_expiry_search(client);
	if (slot != 0)
		pm_eviction_useless(client, slot);
}

/* Records a use of an object, if it is evictable. */
void pm_eviction_touch(pm_client *client, uint32_t slot);

/* Records a use by a reader without the lock, in a store with SIEVE. A late mark on the slot's next object is harmless. */
static inline void pm_eviction_mark(pm_entry *entry) {
	uint8_t evictable = PM_EVICTABLE;
	pm_cas(&entry->evictable, &evictable, PM_EVICTABLE_MARKED);
}

/* Removes an object that is no longer evictable. Does nothing if it was not. */
void pm_eviction_remove(pm_client *client, uint32_t slot);

/* Returns the object that goes next, or 0. It stays the next one until the objects change. */
uint32_t pm_eviction_victim(pm_client *client);

/* Spares an object if it was used since this was last asked: it becomes the newest one. LRU spares none, because its order
 * says all. */
bool pm_eviction_spare(pm_client *client, uint32_t slot);

/* A rebuild starts with no objects, and then adds all in the order of their last use, the newest first. */
void pm_eviction_clear(pm_client *client);
void pm_eviction_append(pm_client *client, uint32_t slot);

#endif
