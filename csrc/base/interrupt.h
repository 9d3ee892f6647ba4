/* interrupt.h - lets a long scan stop early, when another thread sets the top bit of a word. */
#ifndef PM_BASE_INTERRUPT_H
#define PM_BASE_INTERRUPT_H

#include <stdbool.h>
#include <stddef.h>

#include "base/progress.h"
#include "platform/cpu/atomic.h"

#define PM_INTERRUPT_BIT 0x80000000u

/* Call once per step of the scan, which also counts as progress. `interrupt` is NULL for a scan that runs to its end. */
static inline bool pm_interrupted(const uint32_t *interrupt) {
	pm_progress_step();
	return interrupt != NULL && (pm_load_relaxed(interrupt) & PM_INTERRUPT_BIT) != 0;
}

#endif
