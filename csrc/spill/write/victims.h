/* victims.h - selects the objects that are evicted to disk first. */
#ifndef PM_SPILL_VICTIMS_H
#define PM_SPILL_VICTIMS_H

#include "segment/client/client.h"

#define PM_MAX_VICTIMS 16384u /* maximum number of objects that one spill pass considers */

typedef struct pm_victim {
	uint64_t age; /* value of the store's logical clock at the object's last use */
	uint64_t word, bytes, sum;
	uint64_t at;    /* offset of the object's payload in the new spill file */
	uint64_t known; /* checksum recorded for the payload in memory, or 0; see object/table/payload_sum.h */
	uint32_t slot, start, granules;
	bool clean; /* the object already has a copy on disk, so it need not be written */
} pm_victim;

/* Fills `victims` with the objects that can be spilled, least recently used first. The array must have room for 2 *
 * PM_MAX_VICTIMS. With `own`, considers only objects that count against this client's quota. Acquires the lock as
 * needed. Returns the count, or LOCK_TIMEOUT. */
int32_t pm_victims_find(pm_client *client, bool own, pm_victim *victims);

/* Returns a description of the object in `slot`, with the fields needed to spill it. Requires the lock. */
pm_victim pm_victim_at(const pm_client *client, uint32_t slot);

#define PM_ANY_VICTIMS INT32_MAX

/* If an allocation has failed since the last spill pass, fills `victims` with the objects in the region that is cheapest to
 * clear for it (object/eviction/region.h), and with their neighbours up to a span of `bytes`. Returns their count, 0 if
 * spilling would not help, PM_ANY_VICTIMS if pm_victims_find should choose, or LOCK_TIMEOUT. Acquires the lock as needed. */
int32_t pm_victims_for_shortage(pm_client *client, uint64_t bytes, pm_victim *victims);

#endif
