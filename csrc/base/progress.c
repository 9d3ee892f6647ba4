#include "base/progress.h"

#include <stddef.h>

#include "platform/cpu/atomic.h"

#define STEPS_PER_REPORT 2048u /* about a millisecond of the slowest steps */

static __thread struct {
	uint32_t *counter;
	uint32_t steps;
} progress;

void pm_progress_begin(uint32_t *counter) {
	progress.counter = counter;
}

void pm_progress_step(void) {
	if (++progress.steps % STEPS_PER_REPORT == 0 && progress.counter != NULL)
		pm_add(progress.counter, 1);
}
