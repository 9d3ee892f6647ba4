/* promise.h - waits for promised objects. */
#ifndef PM_API_PROMISE_H
#define PM_API_PROMISE_H

#include "object/table/lookup.h"
#include "segment/client/client.h"

/* Requests a promised object from the server on behalf of a waiter. Returns 1 if the caller should wait, 0 if it
 * should look the object up again, LOCK_TIMEOUT, or the error that prevents delivery. */
int32_t pm_promise_await(pm_client *client, const pm_entry_copy *object, const uint32_t id[4], uint64_t timeout_ns);

/* Fills a row for a promised object. Requires the lock. */
void pm_promise_describe(const pm_client *client, uint32_t slot, plasmid_remote *row);

#endif
