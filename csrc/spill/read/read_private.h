/* read_private.h - reads a spilled object into process-private memory.
 *
 * Restoring an object needs heap space, which the store frees by spilling other objects. If the disk is full or at its
 * limit, the object is read into private memory instead and stays on disk. So a sealed object is readable even when
 * both heap and disk are full. */
#ifndef PM_SPILL_READ_PRIVATE_H
#define PM_SPILL_READ_PRIVATE_H

#include "segment/client/client.h"
#include "object/space/private_copy.h"

/* Reads the spilled object in `slot` into private memory and sets *copy, whose reference count starts at 1. Called with
 * the lock held, but releases it during I/O; *locked reports whether the lock was reacquired. Errors: SPILLED (the
 * object changed; look it up again), FREED, LOST (the file is missing or damaged), SPILL, NO_MEMORY. */
int32_t pm_spill_read_private(pm_client *client, uint32_t slot, pm_private_copy **copy, bool *locked);

#endif
