/* progress.h - lets a long critical section show that it advances, so that the lock's waiters don't time out
 * (segment/lock/lock.h). The counter is thread-local, because sort callbacks and the heap know nothing of the
 * segment. */
#ifndef PM_BASE_PROGRESS_H
#define PM_BASE_PROGRESS_H

#include <stdint.h>

/* Directs this thread's steps to `counter`. Call it in each critical section, before the first step. */
void pm_progress_begin(uint32_t *counter);

/* Counts one iteration of a loop whose length grows with the store. The loop must be bounded, or waits are not. */
void pm_progress_step(void);

#endif
