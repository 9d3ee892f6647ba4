/* room.h - decides what an allocation that does not fit evicts.
 *
 * It evicts nothing until it knows a region (object/eviction/region.h) that can be cleared. Then it evicts in the policy's
 * order, up to twice its size: that keeps the policy going, and is enough for most small puts. If there is still no gap, it
 * evicts one of the next victims that suffices, or else clears the cheapest region. So it evicts about four times its
 * size at most, unless the policy's next victim alone is larger, or every region has a larger object.
 *
 * All functions require the lock, and release it regularly. They fail with LOCK_TIMEOUT and *locked false. */
#ifndef PM_OBJECT_SPACE_ROOM_H
#define PM_OBJECT_SPACE_ROOM_H

#include "segment/client/client.h"

/* One allocation's progress. The caller sets the first three fields, and zeroes the others. */
typedef struct pm_room {
	uint32_t granules, align;
	bool bypasses_queue; /* it may use the space that is set aside for a waiting put */
	int32_t refused;     /* the file system's error, if that has kept the heap from growing */
	uint32_t evicted;    /* granules, in the policy's order */
	uint32_t regions;    /* regions that it has begun to clear */
	bool is_possible, has_revoked, is_queued;
} pm_room;

/* Frees some space. Returns 1 if the allocation should be retried, 0 if it cannot fit, or an error. */
int32_t pm_room_make(pm_client *client, pm_room *room, bool *locked);

/* Call when the allocation has its extent, or with node 0 when it has failed and still has the lock. */
void pm_room_end_slow(pm_client *client, const pm_room *room, uint32_t node);
static inline void pm_room_end(pm_client *client, const pm_room *room, uint32_t node) {
	if (__builtin_expect(room->regions != 0 || room->is_queued, 0))
		pm_room_end_slow(client, room, node);
}

static inline void pm_demand_add(pm_demand *demand, uint32_t granules, uint32_t align) {
	demand->granules += granules;
	demand->smallest = demand->count++ == 0 || granules < demand->smallest ? granules : demand->smallest;
	if (granules > demand->largest) {
		demand->largest = granules;
		demand->largest_align = align;
		demand->largest_count = 0;
	}
	demand->largest_count += granules == demand->largest;
}

enum pm_lack {
	PM_LACKS_NOTHING = 0,
	PM_LACKS_SPACE,
	PM_LACKS_SLOTS,
	PM_LACKS_QUOTA
};

/* Returns what the objects would still lack if everything were evicted, or an error. If in doubt, they lack nothing. */
int32_t pm_room_lack(pm_client *client, const pm_demand *demand, bool *locked);

/* Returns 0 if the last allocation that failed was a batch that these means (enum pm_means) cannot make fit. Otherwise returns
 * 1, or an error. */
int32_t pm_room_batch_may_fit(pm_client *client, uint32_t means, bool *locked);

/* Call when a batch of `granules` has failed although it lacked nothing, and has released its drafts. Their places have left
 * gaps that are too short, so this evicts what is between them, for the next attempt. Returns 0 or an error. */
int32_t pm_room_merge_gaps(pm_client *client, uint64_t granules, bool *locked);

#endif
