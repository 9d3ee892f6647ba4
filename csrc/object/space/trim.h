/* trim.h - one pass that returns memory to the system: stray pages, then those of the heap, then those of the tables. */
#ifndef PM_OBJECT_TRIM_H
#define PM_OBJECT_TRIM_H

#include "segment/client/client.h"

/* The caller sets `idle_only`, and zeroes the rest. */
typedef struct pm_trim {
	bool idle_only; /* return only what has been free since the last such pass, and mark what is free for the next */
	uint32_t stage, cursor;
	uint64_t bytes; /* returned so far */
} pm_trim;

/* Does as much of the pass as fits in a short critical section. Requires the lock. Returns 1 if there is more, 0 if not,
 * or an error. */
int32_t pm_trim_step(pm_client *client, pm_trim *trim);

#endif
