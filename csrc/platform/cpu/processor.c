#include "platform/cpu/processor.h"

#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "platform/files/file.h"

#define CGROUP_ROOT "/sys/fs/cgroup"

static uint64_t parse_number(const char **text) {
	uint64_t number = 0;
	for (; **text >= '0' && **text <= '9'; ++*text)
		number = number * 10 + (uint64_t)(**text - '0');
	return number;
}

/* Limits `cores` to a CPU quota, which is "TIME PERIOD". Without a quota, the time is "max" or "-1". */
static uint32_t within_quota(uint32_t cores, const char *text) {
	uint64_t time = parse_number(&text);
	text += strspn(text, " \n");
	uint64_t period = parse_number(&text);
	uint64_t allowed = period == 0 ? 0 : (time + period - 1) / period;
	return allowed == 0 || allowed > cores ? cores : (uint32_t)allowed;
}

uint32_t pm_usable_cores(void) {
	cpu_set_t allowed;
	/* The call fails on a machine with more cores than the set can hold. */
	uint32_t cores = sched_getaffinity(0, sizeof allowed, &allowed) == 0 ? (uint32_t)CPU_COUNT(&allowed) : CPU_SETSIZE;
	char quota[64], groups[PATH_MAX], path[PATH_MAX + 32];
	/* Version 1 of cgroups, as a container sees it. */
	size_t length = strlen(pm_file_read_text(CGROUP_ROOT "/cpu/cpu.cfs_quota_us", quota, sizeof quota / 2));
	pm_file_read_text(CGROUP_ROOT "/cpu/cpu.cfs_period_us", quota + length, sizeof quota / 2);
	cores = within_quota(cores, quota);
	/* Version 2: the process's own group and all its ancestors. */
	char *group = strstr(pm_file_read_text("/proc/self/cgroup", groups, sizeof groups), "0::/");
	if (group == NULL)
		return cores;
	group += strlen("0::");
	for (char *end = group + strcspn(group, "\n"); end != NULL; end = strrchr(group, '/')) {
		*end = 0;
		snprintf(path, sizeof path, CGROUP_ROOT "%s/cpu.max", group);
		cores = within_quota(cores, pm_file_read_text(path, quota, sizeof quota));
	}
	return cores;
}

uint32_t pm_processor_count(void) {
	long count = sysconf(_SC_NPROCESSORS_ONLN);
	return count < 1 ? 1 : (uint32_t)count;
}

#if defined(__x86_64__)
#include <cpuid.h>

#include "platform/cpu/atomic.h"

static bool find_avx2(void) {
	uint32_t a, b, c, d, enabled, unused;
	if (!__get_cpuid(1, &a, &b, &c, &d) || (c & bit_OSXSAVE) == 0)
		return false;
	__asm__("xgetbv" : "=a"(enabled), "=d"(unused) : "c"(0));
	const uint32_t registers = 6; /* XCR0 bits: the OS saves XMM and YMM registers on a context switch */
	return (enabled & registers) == registers && __get_cpuid_count(7, 0, &a, &b, &c, &d) && (b & bit_AVX2) != 0;
}

/* Does not use __builtin_cpu_supports, because that needs a symbol that is missing from shared libraries linked by zig.
 * The result is cached because cpuid takes microseconds in a virtual machine. */
bool pm_has_avx2(void) {
	static uint8_t known; /* 0 = not checked yet, 1 = no, 2 = yes */
	if (pm_load_relaxed(&known) == 0)
		pm_store_relaxed(&known, (uint8_t)(find_avx2() ? 2 : 1));
	return pm_load_relaxed(&known) == 2;
}

#else

bool pm_has_avx2(void) {
	return false;
}

#endif
