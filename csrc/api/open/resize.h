/* resize.h - changes the capacity of a store; see api/open/resize.c. Sizes are in bytes, and multiples of PM_PAGE. */
#ifndef PM_API_RESIZE_H
#define PM_API_RESIZE_H

#include "segment/client/client.h"

/* Returns NO_SPACE if the store's file system is smaller than `capacity`. */
int32_t pm_check_file_system(const pm_client *client, uint64_t capacity);

/* Sets or clears PM_SETTINGS_GROWN. Requires the lock. */
int32_t pm_mark_grown(pm_client *client, bool is_grown);

/* Requires the lock. Errors: as plasmid_resize. */
int32_t pm_grow(pm_client *client, uint64_t capacity);

/* Lowers a capacity that nobody has chosen. Requires the lock. Returns CAPACITY if the rest of the heap is in use. */
int32_t pm_shrink(pm_client *client, uint64_t capacity);

#endif
