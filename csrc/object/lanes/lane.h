/* lane.h - small puts, frees and dropped handles that run in several processes at once.
 *
 * A thread in a lane (segment/lock/lane_lock.h) excludes the lock's holder, but not other lanes. So it may read
 * everything that the lock guards, but writes only:
 *
 *   its lane         the slots that it has freed, the slots whose retention is deferred, and its share of the statistics
 *   its own entries  the preallocated ones (object/space/reservation.h); it adds the extents that it frees to them
 *   a name's chain   after locking that chain (object/table/name_index.h)
 *   an object        its entry, holder bits and heap node's owner, after taking the entry's latch
 *   its tombstones   object/table/tombstones.h
 *
 * It never waits for a chain or a latch. If one is busy, or if anything else is out of the ordinary, the operation
 * returns false before it has changed the object, and the caller repeats it under the lock.
 *
 * The heap and the eviction list are not written in a lane. Instead, a slot that has to enter or leave the list, or whose
 * extent or slot cannot be cached, is *deferred*: listed in the lane. It may be reused while it is still linked. The next
 * thread that takes the lock *settles* all lanes before it does anything else, so code under the lock never sees a lane's
 * state.
 *
 * Everything in a lane is derived data, and the primary data changes in the same order as under the lock. So after a
 * death in a lane, the ordinary rebuild applies. Until then, the dead client's chain and latches stay taken, which keeps
 * other lanes away from whatever it left half done. */
#ifndef PM_OBJECT_LANES_LANE_H
#define PM_OBJECT_LANES_LANE_H

#include "segment/client/client.h"
#include "segment/lock/lane_lock.h"
#include "segment/lock/lock.h"

/* Returns true if this call should try a lane. Lanes pay only while other processes write, and while the lock is rarely
 * needed, because each use of the lock costs every lane a few cache misses. */
static inline bool pm_lane_wanted(plasmid_store *store) {
	if (!pm_contended(store->client))
		return false;
	if (store->lane_pause == 0)
		return true;
	store->lane_pause--;
	return false;
}

#define PM_LANE_DECLINED 1

/* Enters the lane; pm_lane_leave leaves it. Returns 0, PM_LANE_DECLINED if the caller must take the lock instead, or an
 * error. Like pm_lock, it sets an unwind point. */
#define pm_lane_enter(store) PM_UNWIND_POINT((store)->client, pm_lane_enter_within(store))
int32_t pm_lane_enter_within(plasmid_store *store);

/* Allocates the lane's table of tombstones if needed. If that fails, pauses the lane and returns false. */
bool pm_lane_prepare_free(plasmid_store *store);

/* The remaining functions require the lane. */

/* Ends handles that the garbage collector has released, until `entries` entries of this size are
 * preallocated. Returns false if it came to a token that needs the lock. */
bool pm_lane_drain(plasmid_store *store, uint32_t granules, uint32_t entries);

/* Ends all released handles. Returns false if there are many, or if one needs the lock. */
bool pm_lane_drain_all(plasmid_store *store);

/* Puts an item without buffers or refs, and sets its ref and token. `hash` is the hash of its name, if it has one.
 * Checks the name against the store's put condition, which must not involve a structure. */
bool pm_lane_put(plasmid_store *store, plasmid_item *item, uint32_t granules, uint32_t hash);

/* Frees a sealed object. Call pm_lane_prepare_free before entering the lane. */
bool pm_lane_free(plasmid_store *store, uint32_t slot, const uint32_t id[4]);

/* Ends a handle's token, but does not recycle it. */
bool pm_lane_end_token(plasmid_store *store, uint32_t token);

#endif
