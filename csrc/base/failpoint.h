/* failpoint.h - assertions and failpoints (named points at which a test can kill or stop the process).
 *
 * Both are compiled out of release builds. The build with AddressSanitizer has failpoints, because CI runs no other that
 * does. Failpoints are named "operation:completed-step". */
#ifndef PM_BASE_FAILPOINT_H
#define PM_BASE_FAILPOINT_H

#include <stdint.h>

#if defined(PLASMID_DEBUG_CHECK) || defined(__SANITIZE_ADDRESS__)
#define PM_HAS_FAILPOINTS
void pm_failpoint(const char *name);
#define PM_FAILPOINT(name) pm_failpoint(name)
#else
#define PM_FAILPOINT(name) ((void)0)
#endif

#ifdef PLASMID_DEBUG_CHECK
#include <assert.h>
#define PM_ASSERT(condition) assert(condition)
#else
#define PM_ASSERT(condition) ((void)0)
#endif

/* Runs `first`, then `second`. A test build with PLASMID_PLANTED_BUG runs them in reverse, to prove that the tests
 * detect the wrong order. */
#ifdef PLASMID_PLANTED_BUG
#define PM_ORDERED(first, second) \
	do {                            \
		second;                       \
		first;                        \
	} while (0)
#else
#define PM_ORDERED(first, second) \
	do {                            \
		first;                        \
		second;                       \
	} while (0)
#endif

/* Arms a failpoint: the process is killed the nth time it reaches `name`, or stopped if `name` has the prefix
 * "stop:". */
int32_t pm_failpoint_set(const char *name, uint32_t nth);

#endif
