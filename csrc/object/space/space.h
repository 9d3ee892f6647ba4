/* space.h - allocates a slot and an extent for a new object: from free space first, then by growing, then by
 * evicting. */
#ifndef PM_OBJECT_SPACE_H
#define PM_OBJECT_SPACE_H

#include "heap/heap.h"
#include "object/space/room.h"

/* Allocates a slot (still ABSENT) and an extent of `granules`. May release the lock temporarily, so the caller must
 * recheck shared state. On STORE_FULL, TABLE_FULL or NO_SPACE, nothing is allocated and the lock is still held. On
 * LOCK_TIMEOUT it is not, and *locked is false. */
int32_t pm_space_take(pm_client *client, uint32_t granules, uint32_t align, uint32_t *slot, uint32_t *node,
                      bool *locked);

/* Fails like pm_space_take if the objects cannot all fit, whatever is evicted. Evicts nothing. */
int32_t pm_space_admit(pm_client *client, const pm_demand *demand, bool *locked);

/* Returns true if an allocation certainly needs no eviction. */
static inline bool pm_space_is_ample(const pm_client *client, uint32_t granules, uint32_t align) {
	const pm_superblock *super = client->super;
	return super->evictable == 0 || (client->quota == 0 && super->objects < pm_max_objects(client) &&
	                                 pm_heap_wanted_limit(&super->heap, client->nodes, granules, align) != 0);
}

/* Like pm_space_take, but allocates only a slot. Errors: TABLE_FULL. */
int32_t pm_space_take_slot(pm_client *client, uint32_t *slot, bool *locked);

/* Allocates only an extent, for an object that already has a slot. May release the lock temporarily, so the caller must
 * check that the object still exists. */
int32_t pm_space_take_extent(pm_client *client, uint32_t granules, uint32_t align, uint32_t *node, bool *locked);

/* Allocates an unaligned extent if one is free and has its pages. Never releases the lock. Returns its node, or 0. */
uint32_t pm_space_try_extent(pm_client *client, uint32_t granules);

/* Frees a slot and an extent that were allocated but not used. */
void pm_space_return(pm_client *client, uint32_t slot, uint32_t node);

#endif
