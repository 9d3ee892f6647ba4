/* private_memory.h - moves the mappings of an object to private memory, in four steps; see view_mapping.h
 *
 *   begin     under the lock: makes the mappings read-only; a writer waits until `end`
 *             (the caller then takes one lease on the object per part, with the part's mapping)
 *   copy      without the lock: copies the bytes that each mapping shows
 *   finish    under the lock: replaces each mapping by its copy, with one system call. A reader sees the same bytes
 *             before and after
 *   end       in any case: lets writers continue */
#ifndef PM_SEGMENT_PRIVATE_MEMORY_H
#define PM_SEGMENT_PRIVATE_MEMORY_H

#include "segment/client/client.h"

#define PM_PRIVATE_PARTS 8u

typedef struct pm_private_part {
	uint32_t mapping, cover; /* mapping-table rows: the one to copy (0: the heap), and one for a copy over the heap */
	bool was_private;        /* the mapping was copy-on-write */
	void *copy;              /* what the mapping shows */
} pm_private_part;

typedef struct pm_privatizing {
	uint32_t slot, count;
	uint64_t offset, bytes; /* the object's extent in the heap */
	pm_private_part parts[PM_PRIVATE_PARTS];
} pm_privatizing;

/* Starts moving the views of the object in `slot` to private memory. Returns false if it has too many mappings, a
 * copy of each would bring the private bytes above `limit`, or the mapping table is full; do not call pm_privatize_end
 * in that case. */
bool pm_privatize_begin(pm_client *client, uint32_t slot, uint64_t limit, pm_privatizing *it);

/* Copies the bytes of each mapping to private memory. Returns false if out of memory. */
bool pm_privatize_copy(const pm_client *client, pm_privatizing *it);

/* Replaces each mapping with its private copy. Returns false if the kernel refused to replace one. */
bool pm_privatize_finish(pm_client *client, pm_privatizing *it);

void pm_privatize_end(pm_client *client, pm_privatizing *it);

#endif
