/* error.h - the detail message of each thread's last error. */
#ifndef PM_BASE_ERROR_H
#define PM_BASE_ERROR_H

#include <stdbool.h>
#include <stdint.h>

#include "plasmid.h"

/* Saves a printf-style message as this thread's error detail. Returns `code`, so that a caller can write `return
 * pm_fail(code, "...")`. */
int32_t pm_fail(int32_t code, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Like pm_fail, for a failed system call: `what` names the operation and errno gives the cause. ENOSPC and EDQUOT map
 * to NO_SPACE, ENOMEM to NO_MEMORY, and everything else to SYSTEM. */
int32_t pm_fail_errno(const char *what);

/* Sets plasmid_cause, after pm_fail has cleared it. Returns `code`. */
int32_t pm_caused_by(int32_t number, int32_t code);

/* Set from a timeout of the store's lock until this thread calls plasmid_detail; see segment/lock/lock.h. */
extern _Thread_local bool pm_timeout_unread;

#endif
