/* tombstones.h - the ids of recently freed objects. They tell FREED from LOST after an object's slot has been reused.
 *
 * The lock's holder writes to a ring in the superblock. Each lane has a table of its own, so that a free there writes no
 * shared cache line. A lookup searches the ring, and one bucket of every lane's table. It needs no lock. */
#ifndef PM_OBJECT_TOMBSTONES_H
#define PM_OBJECT_TOMBSTONES_H

#include "platform/cpu/atomic.h"
#include "segment/client/client.h"

/* Returns true if the lane's table is allocated; see pm_space_reserve_tombstones. */
static inline bool pm_lane_has_tombstones(const pm_client *client, uint32_t lane) {
	return pm_load(&client->super->lane_tombstones[lane]) == PM_LANE_TOMBSTONES;
}

/* Requires the lock. */
void pm_tombstone_add(pm_client *client, const uint32_t id[4]);

/* Requires the lane, whose table must be allocated. */
void pm_tombstone_add_in_lane(pm_client *client, const uint32_t id[4]);

bool pm_tombstone_has(const pm_client *client, const uint32_t id[4]);

#endif
