/* pages.h - allocates pages of linear memory, for both files and anonymous memory. */
#ifndef PM_PLATFORM_WASM_PAGES_H
#define PM_PLATFORM_WASM_PAGES_H

#include "platform/platform.h"

/* Allocates zeroed pages, or returns NULL with ENOMEM. The caller must report writes with pm_pages_mark_dirty. */
void *pm_pages_alloc(uint64_t bytes);

/* Frees an allocation from pm_pages_alloc. Ignores any other address. */
void pm_pages_free(void *at);

/* Records that a range may hold nonzero bytes, so that pm_pages_clear will zero it. Call this before writing to it. */
void pm_pages_mark_dirty(const void *at, uint64_t bytes);

/* Zeroes a range. */
void pm_pages_clear(void *at, uint64_t bytes);

#endif
