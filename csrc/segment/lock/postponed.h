/* postponed.h - releases that outlast a stuck lock.
 *
 * A release gives back something that this process holds: a token, a claim, a message, a place in a queue. Other
 * processes wait for that, and the caller could do nothing with an error, so a release never fails on the lock. If the
 * lock is stuck, the release is queued in private memory.
 *
 * The next thread of this process that takes the lock runs the queue before anything else, in order. So a thread's later
 * calls always see its earlier releases. The notifier thread waits for the lock while the queue is not empty. If the
 * process dies first, it is reaped as usual. */
#ifndef PM_SEGMENT_POSTPONED_H
#define PM_SEGMENT_POSTPONED_H

#include "segment/lock/release_queue.h"

/* Queues a release with a copy of its arguments. Call without the lock. Returns PLASMID_POSTPONED. */
int32_t pm_postpone(pm_client *client, pm_release_function *release, const void *arguments, size_t bytes);

/* Takes the lock and runs the release, or postpones it if the lock is stuck. */
int32_t pm_run_or_postpone(pm_client *client, pm_release_function *release, const void *arguments, size_t bytes);

#endif
