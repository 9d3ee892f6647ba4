/* recycle.h - what a lane (lane.h) does with the slots and extents that it frees, and how they return to the store.
 *
 *   an extent   becomes a preallocated entry of the thread's store (object/space/reservation.h). That cache is bounded,
 *               and is revoked when others need space, when the process is idle, and when it dies.
 *   a slot      goes on the lane's free list, until an extent needs it or the lane is settled.
 *
 * What does not fit into these caches is deferred, and freed when the lane is settled. */
#ifndef PM_OBJECT_LANES_RECYCLE_H
#define PM_OBJECT_LANES_RECYCLE_H

#include "segment/client/client.h"

/* These two require the lane, room in its list of deferred slots, and the entry's latch. pm_lane_defer leaves it to the
 * lock's next holder to update the slot's place in the eviction list and its retention. pm_lane_recycle releases the
 * extent of a FREED or GONE object, and its slot unless a handle retains that. */
void pm_lane_defer(pm_client *client, uint32_t slot);
void pm_lane_recycle(plasmid_store *store, uint32_t slot);

/* The remaining functions require the lock. */

/* Applies the deferred work of the lanes whose bits are set, and adds their statistics to the store's. */
void pm_lanes_settle(pm_client *client, uint64_t lanes);

/* For rebuilds: adds the totals of all lanes to the store's, and discards their other state. */
void pm_lanes_clear(pm_client *client);

/* Returns true if no lane has any state, which holds whenever the lock is held. */
bool pm_lanes_settled(const pm_client *client);

#endif
