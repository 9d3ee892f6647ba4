/* barrier.h - a memory barrier that one thread forces on all threads of the process, so that their hot paths need no
 * fence of their own. */
#ifndef PM_PLATFORM_BARRIER_H
#define PM_PLATFORM_BARRIER_H

#include "platform/platform.h"

/* Must run once before the first pm_barrier_everywhere. */
void pm_barrier_prepare(void);

/* Executes a full barrier on every thread of the process. Async-signal-safe. */
void pm_barrier_everywhere(void);

#endif
