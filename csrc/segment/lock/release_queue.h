/* release_queue.h - the queue of a process's postponed releases; see segment/lock/postponed.h. */
#ifndef PM_SEGMENT_RELEASE_QUEUE_H
#define PM_SEGMENT_RELEASE_QUEUE_H

#include <stddef.h>

#include "segment/client/client.h"

/* Runs under the lock, possibly on another thread, so it must not release the lock or write to the exchange. Nor may it
 * drain released tokens, because the releases behind it may need them. */
typedef int32_t pm_release_function(pm_client *client, const void *arguments);

/* Queues a release with a copy of its arguments. Takes no lock. Returns false if out of memory. */
bool pm_release_queue_push(pm_client *client, pm_release_function *release, const void *arguments, size_t bytes);

/* Returns true if releases are waiting for the lock. */
static inline bool pm_has_postponed(const pm_client *client) {
	bool any = pm_load_relaxed(&client->postponed.pushed) != NULL || pm_load_relaxed(&client->postponed.ordered) != NULL;
	return __builtin_expect(any, 0) && pm_load_relaxed(&client->refused) == 0;
}

/* Runs all releases in order. Requires the lock. */
void pm_release_queue_run(pm_client *client);

/* Empties the queue of a client that will not take the lock again. */
void pm_release_queue_discard(pm_client *client);

#endif
