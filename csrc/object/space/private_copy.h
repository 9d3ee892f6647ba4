/* private_copy.h - a reference-counted copy of an object's payload in process-private memory. */
#ifndef PM_OBJECT_PRIVATE_COPY_H
#define PM_OBJECT_PRIVATE_COPY_H

#include <stdalign.h>
#include <stdint.h>

#include "segment/layout/layout.h"

typedef struct pm_private_copy {
	uint32_t views;
	alignas(PM_ALIGNMENT) uint8_t payload[];
} pm_private_copy;

/* Creates a copy with a view count of 1. Returns NULL if out of memory. */
pm_private_copy *pm_private_copy_new(uint64_t bytes);

/* Adds a view. */
pm_private_copy *pm_private_copy_share(pm_private_copy *copy);

/* Removes a view. The last one frees the copy. */
void pm_private_copy_drop(pm_private_copy *copy);

#endif
