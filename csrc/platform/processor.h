/* processor.h - CPU feature detection. */
#ifndef PM_PLATFORM_PROCESSOR_H
#define PM_PLATFORM_PROCESSOR_H

#include "platform/platform.h"

/* Returns whether AVX2 is usable. Always false on targets other than x64. */
bool pm_has_avx2(void);

#endif
