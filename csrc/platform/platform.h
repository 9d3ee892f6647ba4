/* platform.h - the contract of this directory, which contains all of the core's system calls. To port the core, replace
 * this directory.
 *
 *   layers    Nothing here includes a higher layer, and higher layers use no system headers, flags or structs.
 *   errors    A fallible function returns 0 or a descriptor on success, and -1 with errno on failure (NULL if it
 *             returns memory). Callers may rely only on the documented errno values. Functions that close or free
 *             preserve errno.
 *   EINTR     Interrupted calls are retried. Only sleeps return early, so their callers must recheck their condition.
 *   signals   Functions are async-signal-safe unless documented otherwise.
 *   threads   All functions are thread-safe.
 *   memory    Functions do not allocate heap memory unless documented otherwise.
 *   units     Sizes and offsets are in bytes. The name of a duration ends in its unit. */
#ifndef PM_PLATFORM_PLATFORM_H
#define PM_PLATFORM_PLATFORM_H

#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#endif
