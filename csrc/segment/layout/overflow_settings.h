/* overflow_settings.h - where calls go if a store without spilling is full; see spill/directories/directories.h.
 *
 * The record lies in what was padding when the layout was released, so the fingerprint cannot cover it. */
#ifndef PM_SEGMENT_OVERFLOW_SETTINGS_H
#define PM_SEGMENT_OVERFLOW_SETTINGS_H

#include "segment/layout/layout.h"

#define PM_OVERFLOW_SETTINGS_AT 2304u /* offset in the page of pm_spill */
#define PM_OVERFLOW_ROOTS 4u          /* see pm_client.overflow_roots */

/* A second record follows, which holds the next directory while the first is being replaced. */
typedef struct pm_overflow_settings {
	char directory[PM_SPILL_PATH];
	uint64_t limit; /* maximum total size of the files, in bytes, for a process that has not computed its own */
	uint32_t check;
	uint32_t unused;
	uint64_t last_file, last_file_check; /* once the store spills, files with a higher number are spill files */
} pm_overflow_settings;

_Static_assert(offsetof(pm_overflow_settings, limit) == 256 && offsetof(pm_overflow_settings, last_file) == 272 &&
                   sizeof(pm_overflow_settings) == 288,
               "overflow settings");

#endif
