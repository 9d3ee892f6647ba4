/* housekeeping.h - periodic work that lets a store's memory shrink while no application calls it. The notifier thread
 * of every process runs it, so it needs no server and keeps no process alive. */
#ifndef PM_PROCESS_HOUSEKEEPING_H
#define PM_PROCESS_HOUSEKEEPING_H

#include "segment/client/client.h"

/* Free pages are returned to the system after one to two of these intervals. */
#define PM_SWEEP_INTERVAL_MS 5000u

/* Releases what dead processes and removed containers hold, returns the idle pages to the system, and marks the free
 * ones as idle (object/space/trim.h). Takes the lock. Returns 0 or an error. */
int32_t pm_housekeeping(pm_client *client);

/* Calls pm_housekeeping, unless this process attached or any process called it within the last interval. Empties a
 * store that was destroyed, because the system frees its file only when every process has closed it. */
void pm_housekeeping_when_due(pm_client *client);

/* For a client that is no longer active, and may not have lived long enough to sweep. Does a sweep that is due: now
 * rather than when it attached, so that it has had the chance to reuse the idle pages. After the last client, nobody may
 * sweep for a long time. So that one also returns all free pages, unless a replacement of the contents would need them. */
void pm_housekeeping_on_leaving(pm_client *client, bool is_last);

/* Settles this process's lane and revokes its preallocated entries. pm_housekeeping_when_due does this once the lane has
 * been idle for 200 ms. Returns 0 or an error. */
int32_t pm_lane_return(pm_client *client);

#endif
