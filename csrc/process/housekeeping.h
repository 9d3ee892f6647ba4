/* housekeeping.h - periodic work that lets a store's memory shrink while no application calls it. The notifier thread
 * of every process runs it, so it needs no server and keeps no process alive. */
#ifndef PM_PROCESS_HOUSEKEEPING_H
#define PM_PROCESS_HOUSEKEEPING_H

#include "segment/client.h"

/* Free pages are returned to the system after one to two of these intervals. */
#define PM_SWEEP_INTERVAL_MS 5000u

/* Releases what dead processes and removed containers hold, returns the idle pages to the system, and marks the free
 * ones as idle (object/space/free_pages.h). Takes the lock. Returns 0 or an error. */
int32_t pm_housekeeping(pm_client *client);

/* Calls pm_housekeeping, unless this process attached or any process called it within the last interval. */
void pm_housekeeping_when_due(pm_client *client);

/* Settles this process's lane and revokes its preallocated entries. pm_housekeeping_when_due does this once the lane has
 * been idle for 200 ms. Returns 0 or an error. */
int32_t pm_lane_return(pm_client *client);

#endif
