/* barrier.h - a process-wide memory barrier. The caller bears the whole cost, so hot paths need no fence. */
#ifndef PM_PLATFORM_BARRIER_H
#define PM_PLATFORM_BARRIER_H

#include "platform/platform.h"

/* Must run once before the first pm_barrier_everywhere. */
void pm_barrier_prepare(void);

/* Executes a full barrier on every thread of the process. Async-signal-safe. */
void pm_barrier_everywhere(void);

#endif
