/* no_housekeeping.h - for tests in which no other thread may change the store, however long they take. */
#ifndef SPEC_NO_HOUSEKEEPING_H
#define SPEC_NO_HOUSEKEEPING_H

#include "segment/client/client.h"

static inline void stop_housekeeping(plasmid_store *store) {
	pm_store(&store->client->notifier.first_sweep_ms, UINT64_MAX);
	pm_store(&store->client->notifier.idle_check_ms, UINT64_MAX);
}

#endif
