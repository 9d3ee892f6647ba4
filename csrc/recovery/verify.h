/* verify.h - checks a store's indexes, lists, counters and allocator state against its object entries. */
#ifndef PM_RECOVERY_VERIFY_H
#define PM_RECOVERY_VERIFY_H

#include "segment/client.h"

/* Checks the store's consistency. Requires the lock. Returns 0, NO_MEMORY, or CORRUPT with the first problem found as
 * the error detail. */
int32_t pm_verify(const pm_client *client);

#endif
