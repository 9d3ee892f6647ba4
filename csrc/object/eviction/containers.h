/* containers.h - makes room where objects are retained only by containers that can be evicted.
 *
 * An object does not know its containers, so this reads the refs of all evictable ones. It is a last resort for an
 * allocation that has found no region (region.h) otherwise. */
#ifndef PM_OBJECT_EVICTION_CONTAINERS_H
#define PM_OBJECT_EVICTION_CONTAINERS_H

#include "object/eviction/region.h"

/* Sets search->found to a region that can be cleared once some containers are gone, and evicts those containers, but no
 * others. Requires the lock, and releases it regularly. Returns 0, or LOCK_TIMEOUT with *locked false. */
int32_t pm_containers_evict(pm_client *client, pm_region_search *search, bool *locked);

/* Counts each object's references from evictable containers, passes the counts to `use`, and returns its result.
 * Locking is as for pm_containers_evict. */
typedef int32_t pm_released_user(pm_client *client, pm_released released, void *context, bool *locked);
int32_t pm_containers_count(pm_client *client, pm_released_user *use, void *context, bool *locked);

#endif
