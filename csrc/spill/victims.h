/* victims.h - selects the objects that are evicted to disk first. */
#ifndef PM_SPILL_VICTIMS_H
#define PM_SPILL_VICTIMS_H

#include "segment/client.h"

#define PM_MAX_VICTIMS 16384u /* per pass */

typedef struct pm_victim {
	uint64_t age; /* time of last use */
	uint64_t word, bytes, sum;
	uint64_t at;    /* offset of its payload in the file */
	uint64_t known; /* its in-memory checksum word, or 0; see object/table/payload_sum.h */
	uint32_t slot, start, granules;
	bool clean; /* its copy on disk still exists */
} pm_victim;

/* Fills `victims`, which must have room for 2 * PM_MAX_VICTIMS, least recently used first. With `own`, considers only
 * objects charged to this client's quota. Acquires the lock as needed. Returns the count, or LOCK_TIMEOUT. */
int32_t pm_victims_find(pm_client *client, bool own, pm_victim *victims);

/* Builds the victim record for an object that can be spilled. Requires the lock. */
pm_victim pm_victim_at(const pm_client *client, uint32_t slot);

/* Returns whether the object can be spilled now. Requires the lock. */
bool pm_victim_can_spill(const pm_client *client, uint32_t slot);

#endif
