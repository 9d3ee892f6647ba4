/* expiry.h - objects that are useless after some time, such as the values of a cache.
 *
 * An expired object stays until space is needed, and then goes before all others. It is found by passes over the table of
 * objects, some slots per eviction. No pass begins before the next object expires. */
#ifndef PM_OBJECT_EVICTION_EXPIRY_H
#define PM_OBJECT_EVICTION_EXPIRY_H

#include "segment/client.h"

/* Sets the time from which on the object is useless, in milliseconds from now. Under the lock, as all functions here. */
void pm_expiry_set(pm_client *client, uint32_t slot, uint32_t ttl_ms);

/* Has the time `at` of an entry come? */
bool pm_expiry_due(uint32_t at);

/* Has the object expired? */
static inline bool pm_expired(const pm_entry *entry) {
	return entry->expires && pm_expiry_due(entry->expires_at);
}

/* Searches some slots for an evictable object that has expired. Returns its slot. 0: there is none, or the oldest object is one. */
uint32_t pm_expiry_search(pm_client *client);

#endif
