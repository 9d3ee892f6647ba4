/* region.h - finds the range of the heap that is cheapest to clear for an allocation.
 *
 * Neighbours in the eviction order are rarely neighbours in memory, so removing objects in that order until a gap
 * appears can empty most of a store. Eviction, spilling, the release of weak pins and the queue of waiting puts
 * therefore choose a region first, each with the means (means.h) that it has. If there is none, they remove nothing.
 *
 * A region costs the sizes of its objects, weighted by their means and by how recently they were used. A search tries
 * the regions that begin at the next victims of the eviction policy, and walks the whole heap only if none of those can
 * be cleared without removing more than twice the size that is needed. It changes nothing that a crash could damage.
 *
 * All functions require the lock. Those with a `locked` parameter release it every PM_REGION_STEPS extents, so their
 * results may be out of date, and fail with LOCK_TIMEOUT and *locked false. */
#ifndef PM_OBJECT_EVICTION_REGION_H
#define PM_OBJECT_EVICTION_REGION_H

#include "object/eviction/means.h"

#define PM_REGION_STEPS 4096u
#define PM_REGION_REMOVALS 256u /* this many removals take about as long as PM_REGION_STEPS steps */

/* The granules [from, to). */
typedef struct pm_zone {
	uint32_t from, to;
} pm_zone;

typedef struct pm_region {
	pm_zone zone;      /* empty if there is no region */
	uint32_t last, at; /* the node of its last extent, and where that began when the region was chosen */
} pm_region;

/* By slot, the number of references from containers that can be evicted; see containers.h. */
typedef struct pm_released {
	const uint32_t *counts;
	uint32_t slots;
} pm_released;

/* Returns true if all containers of the object can be evicted. */
static inline bool pm_is_released(const pm_client *client, pm_released released, uint32_t slot) {
	return slot < released.slots && released.counts[slot] >= pm_entry_at(client, slot)->contained;
}

typedef struct pm_region_search {
	uint32_t granules, align;
	uint32_t means;   /* enum pm_means */
	uint32_t effort;  /* the search stops once it has examined this many extents and has found a region */
	bool cannot_grow; /* the file system is full, so only memory that the heap already has counts */
	pm_zone avoided;
	pm_released released; /* optional */
	/* Optional: called before the lock is released, with the range that is likely to be chosen. */
	void (*reserve)(pm_client *client, struct pm_region_search *search, pm_zone zone);

	pm_region found;
	/* If nothing was found: */
	bool has_containers; /* some object that could be cleared contains refs */
	uint64_t awaited;    /* granules of the evictable objects whose names are awaited */
} pm_region_search;

static inline bool pm_region_found(const pm_region_search *search) {
	return search->found.zone.to != 0;
}

/* Sets search->found. The region has at least one object. If `locked` is NULL, keeps the lock and examines only a part
 * of a large heap. Returns 0 or an error. */
int32_t pm_region_find(pm_client *client, pm_region_search *search, bool *locked);

/* Returns a search for the allocation that last failed in this process. */
pm_region_search pm_region_for_shortage(const pm_client *client, uint32_t means, uint32_t effort);

/* Calls `visit` for the objects in search->found, until it returns false. It may remove objects, and may be called for one
 * twice. Returns 1 if it has accepted all, 0 if not, or an error. */
typedef bool pm_region_visitor(pm_client *client, uint32_t slot, void *context);
int32_t pm_region_visit(pm_client *client, pm_region_search *search, pm_region_visitor *visit, void *context,
                        bool *locked);

/* Replaces search->found with the extents that follow it and begin before the granule `to`, up to PM_REGION_STEPS of them,
 * whatever they hold. Returns false if there are none. */
bool pm_region_extend(const pm_client *client, pm_region_search *search, uint64_t to);

/* Returns the slot of the object that a used extent belongs to, or 0 if the heap has no record of it. */
static inline uint32_t pm_extent_slot(const pm_client *client, uint32_t node) {
	const uint32_t slot = PM_EXTENT_OWNER(client->nodes[node]);
	return slot <= client->super->entries_used && slot <= client->plan.max_objects ? slot : 0;
}

#endif
