/* scan.h - the periodic scan for dead clients, which waiting processes share.
 *
 * A scan costs system calls for each client, so if every waiter scanned, the total would be quadratic. Instead, a process
 * that completes a scan records when it began. A waiter scans only once that record is older than its own interval, and
 * sleeps no longer than until then. The process that scanned last goes a little early, so normally it alone scans.
 *
 * Nothing is assigned in advance, so there is nothing to take over. If that process dies, is stopped or blocks, even in
 * the middle of a scan, the record just ages, and the others scan in time. */
#ifndef PM_RECOVERY_SCAN_H
#define PM_RECOVERY_SCAN_H

#include "segment/client/client.h"

/* Cleans up after dead clients, unless some process has checked for them recently: within 100 ms, 50 ms for a server, or
 * 10 ms while this process waits for a claim. Every wait calls this before sleeping. Returns the nanoseconds until the
 * next check is due, which is the longest that the caller may sleep. */
uint64_t pm_scan_when_due(pm_client *client);

/* Returns true, once per scan, if the last scan found a client with undelivered wake-ups (segment/wait/waiters.h). For
 * the notifier thread. */
bool pm_scan_found_wakeups(pm_client *client);

#endif
