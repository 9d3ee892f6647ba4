/* lane_lock.h - the shared mode of the segment's lock.
 *
 * Any number of clients may be in their *lanes* at once, or one thread may hold the lock, but never both. Entering a
 * lane writes only to that lane, so it does not slow other processes. object/lanes/lane.h describes what a thread may
 * do there.
 *
 *   entering a lane                                taking the lock
 *     take the lane's word                           take the lock word
 *     set the lane's bit in superblock.lanes         wait until each lane whose bit is set is free
 *     is the lock free? no: leave, wait, retry       settle those lanes, and clear their bits
 *
 * Each side writes its word before it reads the other's, so at least one sees the other. The holder visits only lanes
 * that were used since the lock was last taken, so the cost does not grow with idle clients.
 *
 * A lane's word has the same format as the lock word, and its owner is treated like the lock's: if it dies, the next
 * holder of the lock rebuilds the tables; if it is stopped, calls that need the lock fail with LOCK_TIMEOUT.
 *
 * A lane excludes the other threads of its process, so it also guards the process's own tables
 * (segment/client/client.h). */
#ifndef PM_SEGMENT_LANE_LOCK_H
#define PM_SEGMENT_LANE_LOCK_H

#include "segment/client/client.h"

static inline uint32_t pm_lane_index(const pm_client *client) {
	return client->slot % PM_LANES;
}

/* Returns false if every put has to update something that the lock guards: the exact order of use, a quota, or the state
 * of spilling. */
static inline bool pm_lanes_allowed(const pm_client *client) {
	return (pm_load_relaxed(&client->plan.flags) & PLASMID_OPEN_LRU) == 0 && client->quota == 0 &&
	       pm_load_relaxed(&client->spill) == NULL;
}

/* Records that another process had the lock when this one needed it. From then on this client uses its lane, if it may. */
static inline void pm_note_contention(pm_client *client) {
	if (pm_lanes_allowed(client))
		pm_store_relaxed(&client->contention, PM_CONTENDED);
}

/* Enters this client's lane, and sets client->lane. Returns false if the lock or the lane stays busy for more than a
 * few microseconds; the caller then takes the lock. Sets *interrupted if the lock has been taken since the lane was last
 * used. The caller must have set an unwind point (segment/lock/lock.h). */
bool pm_lane_try_enter(pm_client *client, bool *interrupted);

/* Leaves the lane, and then notifies the clients that wait for a change made in it. */
void pm_lane_leave(pm_client *client);

/* Spins until a lock word is 0. Returns false if that takes more than a few microseconds. */
bool pm_becomes_free(const uint32_t *word);

/* Returns the lock word of a client that the lock's holder is waiting for, or 0. For error messages. */
uint32_t pm_lanes_blocker(const pm_client *client);

#endif
