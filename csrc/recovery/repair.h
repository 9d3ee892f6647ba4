/* repair.h - verifies a store before its first use, and repairs it if needed.
 *
 * While no process has a store open, faulty memory or a stray write to the file may flip a bit, which the core would
 * notice only after following a bad link. So the first client verifies the derived tables and rebuilds them from the
 * primary data if they are wrong. Checksums determine which objects are valid. A large store that was left cleanly is
 * exempt; see process/clean_mark.h. */
#ifndef PM_RECOVERY_REPAIR_H
#define PM_RECOVERY_REPAIR_H

#include "segment/client/client.h"

/* Verifies and repairs the store. Requires the lock, with no other client active. Returns 0, or CORRUPT or NO_MEMORY,
 * in which case the store must not be used. */
int32_t pm_repair_file(pm_client *client);

/* Repairs the recorded table and heap sizes, then rebuilds the indexes, lists and allocator state. pm_lock calls this
 * when the previous lock holder died or gave up in the middle of an update. Requires the lock; other clients may be
 * active. */
int32_t pm_repair(pm_client *client);

#endif
