/* verify.h - checks a store's indexes, lists, counters and allocator state against its object entries. */
#ifndef PM_RECOVERY_VERIFY_H
#define PM_RECOVERY_VERIFY_H

#include "segment/client/client.h"

/* Checks the store's consistency. Requires the lock. Returns 0, NO_MEMORY, or CORRUPT with the first problem found as
 * the error detail. */
int32_t pm_verify(const pm_client *client);

#define PM_VERIFY_INTERRUPTED 1

/* Like pm_verify, but returns PM_VERIFY_INTERRUPTED as soon as another thread sleeps on the lock. */
int32_t pm_verify_unless_awaited(const pm_client *client);

/* Checks the slots [from, to) and their links, but nothing that needs a scan of the whole store. `from` is at least 1. */
int32_t pm_verify_slots(const pm_client *client, uint32_t from, uint32_t to);

#endif
