/* expiry.h - objects with a time to live, such as cache values.
 *
 * An expired object stays until space is needed, and is then evicted first. Expired objects are found by scanning
 * the object table, a few slots per eviction. A scan starts only once the earliest expiry time has passed. */
#ifndef PM_OBJECT_EVICTION_EXPIRY_H
#define PM_OBJECT_EVICTION_EXPIRY_H

#include "segment/client/client.h"

/* Sets the object to expire in `ttl_ms`. All functions here require the lock. */
void pm_expiry_set(pm_client *client, uint32_t slot, uint32_t ttl_ms);

/* Returns true if the expiry time `at` has passed. */
bool pm_expiry_due(uint32_t at);

static inline bool pm_expired(const pm_entry *entry) {
	return entry->expires && pm_expiry_due(entry->expires_at);
}

/* Scans a batch of slots for an expired, evictable object, and returns its slot or 0. Skips the scan and returns 0 if
 * the oldest evictable object has expired, because that one is evicted next anyway. */
uint32_t pm_expiry_search(pm_client *client);

#endif
