/* An entry with impossible offsets or sizes is corrupt, even if its checksum matches. */
#include "support.h"

#include "segment/layout/entry.h"

#define COMMITTED 4096u                    /* granules */
#define LARGEST_SMALL (PM_LARGE_BYTES - 8) /* references and names begin at multiples of 8 */

typedef struct expected {
	const char *text;
	bool fits;
	pm_entry entry;
} expected;

static const expected all[] = {
		{"small", true, {.bytes = 100, .start = 3, .granules = 2}},
		{"without granules", false, {.bytes = 0, .start = 3, .granules = 0}},
		{"larger than its extent", false, {.bytes = 129, .start = 3, .granules = 2}},
		{"name behind its extent", false, {.bytes = 120, .start = 3, .granules = 2, .name_capacity = 9}},
		{"references behind its extent", false, {.bytes = 100, .start = 3, .granules = 2, .references = UINT32_MAX}},
		{"behind the heap", false, {.bytes = 100, .start = COMMITTED - 1, .granules = 2}},
		{"start near the largest number", false, {.bytes = 100, .start = UINT32_MAX, .granules = 2}},
		{"almost large, anywhere", true, {.bytes = LARGEST_SMALL, .start = 3, .granules = PM_LARGE_BYTES / PM_MIN_GRANULE}},
		{"large, with whole pages", true, {.bytes = PM_LARGE_BYTES, .start = 64, .granules = 512}},
		{"large, from the middle of a page on", false, {.bytes = PM_LARGE_BYTES, .start = 65, .granules = 512}},
		{"large, up to the middle of a page", false, {.bytes = PM_LARGE_BYTES, .start = 64, .granules = 513}},
		{"large by its name", false, {.bytes = LARGEST_SMALL, .start = 65, .granules = 576, .name_capacity = 8}},
};

int main(void) {
	static pm_superblock super = {.committed = COMMITTED};
	static pm_client client = {.super = &super, .plan = {.page = 4096, .granule_shift = PM_MIN_GRANULE_SHIFT}};
	for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
		fprintf(stderr, "%s\n", all[i].text);
		CHECK(pm_entry_in_bounds(&client, &all[i].entry) == all[i].fits);
	}
	return 0;
}
