/* collectable.h - finds objects whose memory only waits for a garbage collection.
 *
 * An object is collectable if only leases and handles keep its bytes, and they will be released with the last of those:
 * it has been removed, or it is transient (segment/layout/entry.h). The core cannot know whether the application still
 * uses the refs and views, so it reports such objects, and the binding decides when to collect garbage. */
#ifndef PM_OBJECT_COLLECTABLE_H
#define PM_OBJECT_COLLECTABLE_H

#include "object/holders/large_objects.h"

/* Reports that the object may be collectable now. Requires the lock. */
static inline void pm_collectable_note(pm_client *client, const pm_entry *entry) {
	uint32_t *changes = &client->super->collectable_changes;
	if (entry->granules < PM_COLLECTABLE_GRANULES)
		return;
	pm_store(changes, pm_load_relaxed(changes) + 1);
	pm_large_set_add(client, (uint32_t)(entry - client->entries));
}

typedef struct pm_holder_filter {
	bool own, others;   /* an object counts if this process holds it, or if another one does */
	bool skips_stopped; /* unless a signal has stopped one of its holders */
	bool is_exact;      /* whether to scan the whole table for the objects of others, instead of one more section */
} pm_holder_filter;

/* Returns the granules of the collectable objects that pass the filter. It takes no lock, so the result is an
 * estimate. It visits only the members of object/holders/large_objects.h. */
uint64_t pm_collectable_granules(pm_client *client, pm_holder_filter filter);

#endif
