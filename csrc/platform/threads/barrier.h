/* barrier.h - a memory barrier that one thread forces on all threads of the process, so that their hot paths need no
 * fence of their own. */
#ifndef PM_PLATFORM_BARRIER_H
#define PM_PLATFORM_BARRIER_H

#include "platform/platform.h"

/* Executes a full barrier on every thread of the process. The first call takes milliseconds. Async-signal-safe. */
void pm_barrier_everywhere(void);

#endif
