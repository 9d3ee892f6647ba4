/* limit_overflow.h - the structure that owns the shards of a rate limiter, and allocates and frees them.
 *
 * Each shard is an object that the structure contains. Group g has the references 2g and 2g + 1, so that a shard is
 * replaced without a moment in which the group has none. All functions require the lock. */
#ifndef PM_OBJECT_LIMIT_OVERFLOW_H
#define PM_OBJECT_LIMIT_OVERFLOW_H

#include "object/structures/limit_shard.h"

#define PM_SHARD_MAX_CELLS ((uint32_t)((PLASMID_STRUCTURE_BYTES - sizeof(pm_limit_shard)) / sizeof(pm_limit_cell)))

/* Finds the shard of a group, in order to modify it. Leaves shard->memory NULL if there is none. Returns the slot of a
 * shard that has been spilled, and otherwise 0. */
uint32_t pm_shards_find(pm_client *client, uint32_t overflow, uint32_t group, pm_shard *shard);

/* Returns the size of a group's shard in bytes, or 0 if it has none. */
uint64_t pm_shards_bytes(const pm_client *client, uint32_t overflow, uint32_t group);

/* Returns whether the shards can grow by `bytes`, and still leave as much of the store, and of this client's
 * quota, to others as they occupy. */
bool pm_shards_has_room(const pm_client *client, uint32_t overflow, uint64_t bytes);

/* Creates a draft for a shard of `size` cells, and zeroes it. Returns and unlocks like pm_create_begin. */
int32_t pm_shards_allocate(pm_client *client, uint32_t overflow, uint32_t size, uint32_t *draft, pm_shard *shard,
                           bool *locked);

/* Seals `draft` as the shard of a group, and frees the previous one. With draft 0, the group is left without a shard. */
void pm_shards_replace(pm_client *client, uint32_t overflow, uint32_t group, uint32_t draft);

static inline plasmid_limit_overflow *pm_shards_header(const pm_client *client, uint32_t overflow) {
	return (plasmid_limit_overflow *)pm_payload_writable(client, pm_entry_at(client, overflow));
}

#endif
