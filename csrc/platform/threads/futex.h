/* futex.h - waiting on a word in shared memory. */
#ifndef PM_PLATFORM_FUTEX_H
#define PM_PLATFORM_FUTEX_H

#include "platform/platform.h"

/* Sleeps while *word == seen, for at most `timeout_ns` (0 returns at once). Returns 0 if woken or if the word differs,
 * and 1 on timeout. A signal counts as a wake-up, so callers must recheck their condition. */
int pm_futex_wait(uint32_t *word, uint32_t seen, uint64_t timeout_ns);

/* Wakes up to `count` waiters and returns the number woken. */
int pm_futex_wake(uint32_t *word, int count);

#endif
