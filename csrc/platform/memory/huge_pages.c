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
#define STALL_NS 15000000u /* several times as long as allocating small pages takes */
#define SAMPLE_BYTES (256u << 10)
#define MAX_BACKOFF 2048u /* pages; a system that always refuses is asked once for each 4 GiB */

/* Threads may overwrite each other's updates, which only changes the number of attempts slightly. */
typedef struct backoff {
	uint32_t to_skip, after_failure; /* the pages to skip now, and after the next failure */
} backoff;

static pm_once once = PM_ONCE_INIT;
static bool is_wanted, is_enabled;
static backoff backoffs[PM_HUGE_PURPOSES];
static uint64_t small_pages_ns; /* the time to allocate PM_HUGE_PAGE_BYTES as small pages; 0 until it is sampled */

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
static void record(backoff *it, bool went_well) {
	const uint32_t pages = pm_load_relaxed(&it->after_failure);
	if (!went_well)
		pm_store_relaxed(&it->to_skip, pages);
	pm_store_relaxed(&it->after_failure, went_well ? pages / 2 : pages < MAX_BACKOFF / 4 ? 4 * pages + 2 : MAX_BACKOFF);
}

/* Returns the time from which a collapse counts as slow. May allocate small pages at `at`, to time them. */
static uint64_t slow_ns(void *at, enum pm_huge_purpose purpose) {
	if (purpose == PM_HUGE_FOR_READERS)
		return STALL_NS;
	if (pm_load_relaxed(&small_pages_ns) == 0) {
		const uint64_t start_ns = pm_monotonic_ns();
		pm_memory_populate(at, SAMPLE_BYTES);
		pm_store_relaxed(&small_pages_ns, (pm_monotonic_ns() - start_ns) * (PM_HUGE_PAGE_BYTES / SAMPLE_BYTES));
	}
	const uint64_t limit_ns = pm_load_relaxed(&small_pages_ns) * 5 / 4;
	return limit_ns < STALL_NS ? limit_ns : STALL_NS;
}

bool pm_huge_page_allocate(void *at, enum pm_huge_purpose purpose) {
	backoff *it = &backoffs[purpose];
	const uint32_t skipped = pm_load_relaxed(&it->to_skip);
	if (skipped > 0)
		pm_store_relaxed(&it->to_skip, skipped - 1);
	/* The kernel collapses only a range that has a page already. */
	if (skipped > 0 || !pm_huge_pages_enabled() || pm_memory_populate(at, 1) != 0)
		return false;
	const uint64_t limit_ns = slow_ns(at, purpose), start_ns = pm_monotonic_ns();
	const bool is_huge = madvise(at, PM_HUGE_PAGE_BYTES, MADV_COLLAPSE) == 0;
	record(it, is_huge && pm_monotonic_ns() - start_ns < limit_ns);
	return is_huge;
}
