/* means.h - the ways in which an object can give up its place in the heap. All functions require the lock. */
#ifndef PM_OBJECT_EVICTION_MEANS_H
#define PM_OBJECT_EVICTION_MEANS_H

#include "segment/client/client.h"

/* Flags, in the order in which a put that needs space resorts to them. */
enum pm_means {
	PM_BY_EVICTION = 1,      /* it is evictable, or a preallocated entry */
	PM_BY_DROPPING_COPY = 2, /* it is a copy of another node's object (copies.h) */
	PM_BY_CONTAINERS = 4,    /* only containers retain it, which may or may not be evictable (containers.h) */
	PM_BY_IGNORING_WAIT = 8, /* it is evictable, but a thread waits for its name (segment/wait/awaited_names.h) */
	PM_BY_SPILLING = 16,
	PM_BY_MOVING_VIEWS = 32, /* to this process's private memory (object/space/privatize.h) */
	PM_BY_ENDING_WEAK_PINS = 64,
	PM_BY_WAITING = 128,  /* it has no pin, so its holders are likely to release it */
	PM_BY_UNPINNING = 256 /* it has a pin, which only the application can remove */
};

/* PM_BY_ALLOCATION is what an allocation tries before it fails. PM_BY_RECLAIMING adds what its caller can then try
 * without help from other processes. */
#define PM_BY_ALLOCATION (PM_BY_EVICTION | PM_BY_DROPPING_COPY | PM_BY_CONTAINERS)
#define PM_BY_RECLAIMING (PM_BY_ALLOCATION | PM_BY_SPILLING | PM_BY_MOVING_VIEWS)

/* Returns the first of the `allowed` means that applies to the object, or 0. */
uint32_t pm_means_of(pm_client *client, uint32_t slot, uint32_t allowed);

/* Returns whether the object can be spilled now. */
bool pm_can_spill(const pm_client *client, uint32_t slot);

/* Returns the store's logical clock at the last known use of a retained object. */
uint64_t pm_last_use(const pm_client *client, uint32_t slot);

/* Returns true if only weak pins, and possibly leases, retain the object. */
bool pm_weakly_retained(const pm_client *client, uint32_t slot);

#endif
