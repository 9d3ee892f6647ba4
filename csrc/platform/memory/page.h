/* page.h - the page size of the system: 4 KiB, or up to 64 KiB on some arm64 machines. */
#ifndef PM_PLATFORM_PAGE_H
#define PM_PLATFORM_PAGE_H

#include "platform/platform.h"

/* Returns the system's page size, which is the granularity of mappings and page faults. */
uint64_t pm_page_bytes(void);

#endif
