#include "platform/memory/huge_pages.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "platform/cpu/atomic.h"
#include "platform/files/file.h"
#include "platform/memory/memory.h"
#include "platform/threads/thread.h"
#include "platform/time/clock.h"

#ifndef MADV_COLLAPSE
#define MADV_COLLAPSE 25 /* Linux 6.1 */
#endif

#define SETTINGS "/sys/kernel/mm/transparent_hugepage/"
#define SLOW_NS 15000000u /* several times as long as allocating small pages takes */
#define MAX_BACKOFF 2048u /* pages; a system that always refuses is asked once for each 4 GiB */

static pm_once once = PM_ONCE_INIT;
static bool is_wanted, is_enabled;
/* The number of pages to skip after the next failure, and now. Threads may overwrite each other's updates, which only
 * changes the number of attempts slightly. */
static uint32_t backoff, to_skip;

static bool contains(const char *path, const char *word) {
	char text[128];
	return strstr(pm_file_read_text(path, text, sizeof text), word) != NULL;
}

/* MADV_COLLAPSE itself ignores `enabled`. In `shmem_enabled`, "never" is the default and so not a decision. */
static void read_settings(void) {
	const char *setting = getenv("PLASMID_HUGE_PAGES");
	is_wanted = setting == NULL || strcmp(setting, "0") != 0;
	is_enabled = is_wanted && contains(SETTINGS "hpage_pmd_size", "2097152") &&
	             !contains(SETTINGS "enabled", "[never]") && !contains(SETTINGS "hugepages-2048kB/enabled", "[never]") &&
	             !contains(SETTINGS "shmem_enabled", "[deny]");
}

bool pm_huge_pages_enabled(void) {
	pm_call_once(&once, read_settings);
	return is_enabled;
}

void pm_huge_pages_advise(void *at, uint64_t bytes) {
	pm_call_once(&once, read_settings);
	if (is_wanted)
		madvise(at, bytes, MADV_HUGEPAGE);
}

/* A single failure skips nothing, because a busy machine or a competing process can cause one. */
static void record(bool went_well) {
	const uint32_t pages = pm_load_relaxed(&backoff);
	if (!went_well)
		pm_store_relaxed(&to_skip, pages);
	pm_store_relaxed(&backoff, went_well ? pages / 2 : pages < MAX_BACKOFF / 4 ? 4 * pages + 2 : MAX_BACKOFF);
}

bool pm_huge_page_allocate(void *at) {
	const uint32_t skipped = pm_load_relaxed(&to_skip);
	if (skipped > 0)
		pm_store_relaxed(&to_skip, skipped - 1);
	/* The kernel collapses only a range that has a page already. */
	if (skipped > 0 || !pm_huge_pages_enabled() || pm_memory_populate(at, 1) != 0)
		return false;
	const uint64_t start_ns = pm_monotonic_ns();
	const bool is_huge = madvise(at, PM_HUGE_PAGE_BYTES, MADV_COLLAPSE) == 0;
	record(is_huge && pm_monotonic_ns() - start_ns < SLOW_NS);
	return is_huge;
}
