#include "object/space/private_copy.h"

#include <stdlib.h>

#include "platform/cpu/atomic.h"

pm_private_copy *pm_private_copy_new(uint64_t bytes) {
	pm_private_copy *copy =
			aligned_alloc(alignof(pm_private_copy), pm_align(sizeof(pm_private_copy) + bytes, alignof(pm_private_copy)));
	if (copy != NULL)
		copy->views = 1;
	return copy;
}

pm_private_copy *pm_private_copy_share(pm_private_copy *copy) {
	pm_add(&copy->views, 1);
	return copy;
}

void pm_private_copy_drop(pm_private_copy *copy) {
	if (pm_add(&copy->views, UINT32_MAX) == 1)
		free(copy);
}
