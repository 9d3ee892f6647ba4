/* processor.h - the features and the number of CPUs. */
#ifndef PM_PLATFORM_PROCESSOR_H
#define PM_PLATFORM_PROCESSOR_H

#include "platform/platform.h"

/* Returns whether AVX2 is usable. Always false on targets other than x64. */
bool pm_has_avx2(void);

/* Returns how many cores this process can keep busy: those it may run on, limited by its cgroups' CPU quotas. */
uint32_t pm_usable_cores(void);

/* Returns the number of processors that the machine has, whichever of them this process may use. At least 1. */
uint32_t pm_processor_count(void);

#endif
