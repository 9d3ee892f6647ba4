/* evict.h - removes unreferenced objects to reclaim their space.
 *
 * policy.h decides the order. Spilling to disk has its own policy, in spill/victims.c.
 *
 * All functions require the lock. */
#ifndef PM_OBJECT_EVICTION_EVICT_H
#define PM_OBJECT_EVICTION_EVICT_H

#include "segment/client.h"

/* Evicts one object. Returns false if there is none. */
bool pm_evict(pm_client *client);

/* Evicts this object, which must be evictable. */
void pm_evict_object(pm_client *client, uint32_t slot);

/* Like pm_evict, but considers only objects charged to this client. Returns false if it found none. Sets *more if
 * the search was cut short; the next call resumes it. */
bool pm_evict_own(pm_client *client, bool *more);

/* Evicts the next victim if its extent has exactly the requested size, so that the caller can reuse its slot and extent
 * without going through the heap. Returns the slot (ABSENT, with a new version), or 0 if the size differs. */
uint32_t pm_evict_exactly(pm_client *client, uint32_t granules, uint32_t align);

#endif
