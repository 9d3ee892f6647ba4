/* lanes.h - for tests of writers that use their lanes; see csrc/object/lanes/lane.h. */
#ifndef SPEC_LANES_H
#define SPEC_LANES_H

#include "no_housekeeping.h"
#include "object/holders/token.h"
#include "segment/lock/lane_lock.h"

/* Makes the store use its lane from now on, as if it had met another process at the lock. */
static inline void use_lane(plasmid_store *store) {
	stop_housekeeping(store);
	pm_note_contention(store->client);
	store->lane_debt = store->lane_pause = 0;
}

/* Releases a handle as the garbage collector does: a later call ends it. */
static inline void collect(plasmid_store *store, uint32_t token) {
	plasmid_release(NULL, (void *)(uintptr_t)plasmid_context(store, token));
}

#endif
