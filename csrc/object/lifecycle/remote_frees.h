/* remote_frees.h - frees of other nodes' objects, which this store's server has yet to deliver.
 *
 * The FREED entry is the request. It keeps its slot until the server confirms that the object's home has been told, so
 * the request needs no space, and outlives the process that made it and the server. The entry's promise row has the
 * request's state in place of a fetch priority. All functions require the lock. */
#ifndef PM_OBJECT_REMOTE_FREES_H
#define PM_OBJECT_REMOTE_FREES_H

#include "object/lifecycle/promise.h"

/* Call before freeing an object. Does nothing for a local one, or if the store is not a node. */
void pm_remote_free_request(pm_client *client, uint32_t slot);

/* Removes the slot's request, if it has one. */
void pm_remote_free_end(pm_client *client, uint32_t slot);

/* The last resort of a full table: removes the requests that the server has read. If there are only others, it releases
 * the lock and waits a limited time for the server, and then removes those too. Returns 1 if it may have freed slots, 0 if
 * there were no requests, or an error if the lock could not be reacquired. */
int32_t pm_remote_frees_reclaim(pm_client *client, bool *locked);

#endif
