/* random.h - random bytes from the system. */
#ifndef PM_PLATFORM_RANDOM_H
#define PM_PLATFORM_RANDOM_H

#include "platform/platform.h"

/* Fills the buffer with random bytes. Returns 0, or -1 with errno. */
int pm_random(void *bytes, size_t count);

#endif
