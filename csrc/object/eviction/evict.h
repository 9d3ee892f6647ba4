/* evict.h - removes unreferenced objects to reclaim their space.
 *
 * policy.h decides the order. Spilling to disk has its own policy, in spill/write/victims.c.
 *
 * All functions require the lock. */
#ifndef PM_OBJECT_EVICTION_EVICT_H
#define PM_OBJECT_EVICTION_EVICT_H

#include "segment/client/client.h"

/* Returns the object that pm_evict would evict, or 0. */
uint32_t pm_evict_next(pm_client *client);

/* Removes the object from the heap by the first of these `means` (means.h) that applies, if that needs no more than the
 * lock. Returns false if it stays. */
bool pm_evict_by(pm_client *client, uint32_t slot, uint32_t means);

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
