/* verify.h - checks all derived data of a segment against its primary data. */
#ifndef PM_RECOVERY_VERIFY_H
#define PM_RECOVERY_VERIFY_H

#include "segment/client.h"

/* Requires the lock. Returns 0, or CORRUPT with the first problem found as the error detail. */
int32_t pm_verify(const pm_client *client);

#endif
