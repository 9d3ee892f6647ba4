/* huge_pages.h - backs parts of a shared memory file with transparent huge pages, on an ordinary mount.
 *
 * A huge page is allocated, mapped and freed in one step instead of 512, and needs no page table in its readers. They
 * are only an optimization: every caller has another way to get its pages. */
#ifndef PM_PLATFORM_HUGE_PAGES_H
#define PM_PLATFORM_HUGE_PAGES_H

#include "platform/platform.h"

/* Decides what counts as slow. A virtual machine may have returned its free huge pages to the host but not its small ones,
 * so that they take twice as long to allocate instead of half. */
enum pm_huge_purpose {
	PM_HUGE_FOR_READERS, /* worth anything but a stall */
	PM_HUGE_FOR_WRITER,  /* worth only about the time that small pages take */
	PM_HUGE_PURPOSES
};

/* Returns false if PLASMID_HUGE_PAGES is 0, or if the system has no huge pages of PM_HUGE_PAGE_BYTES or has disabled them. */
bool pm_huge_pages_enabled(void);

/* Asks for huge pages in a mapping. Only has an effect if the file system is mounted with huge=advise. */
void pm_huge_pages_advise(void *at, uint64_t bytes);

/* Tries to allocate the PM_HUGE_PAGE_BYTES at `at` as one page, without changing their contents. The kernel may have to
 * compact memory for that, so hold no lock. After a refusal or a slow call, the next calls return false at once. */
bool pm_huge_page_allocate(void *at, enum pm_huge_purpose purpose);

#endif
