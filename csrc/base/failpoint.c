#include "base/failpoint.h"

#include <stdbool.h>
#include <string.h>

#include "base/error.h"
#include "platform/cpu/atomic.h"
#include "platform/process/process.h"

#ifdef PM_HAS_FAILPOINTS
static char armed_name[64];
static uint32_t armed_count;
static bool armed_stop;

void pm_failpoint(const char *name) {
	if (pm_load(&armed_count) == 0 || strcmp(name, armed_name) != 0)
		return;
	if (pm_add(&armed_count, UINT32_MAX) != 1)
		return;
	if (armed_stop)
		pm_process_stop();
	else
		pm_process_kill();
}

int32_t pm_failpoint_set(const char *name, uint32_t nth) {
	bool stop = strncmp(name, "stop:", 5) == 0;
	strncpy(armed_name, name + (stop ? 5 : 0), sizeof armed_name - 1);
	armed_stop = stop;
	armed_count = nth;
	return 0;
}
#else
int32_t pm_failpoint_set(const char *name, uint32_t nth) {
	(void)name;
	(void)nth;
	return pm_fail(PLASMID_E_PLATFORM, "only debug builds have failpoints");
}
#endif
