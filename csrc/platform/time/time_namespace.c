/* time_namespace.c - reads the clock offsets that clock.h subtracts. */
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "platform/time/clock.h"
#include "platform/files/file.h"
#include "platform/process/process.h"

pm_clock_offsets pm_time_namespace;

/* Parses a line of /proc/self/timens_offsets, which is "CLOCK SECONDS NANOSECONDS". Only the seconds have a sign. */
static int64_t offset_ns(const char *text, const char *clock) {
	char *at = strstr(text, clock);
	if (at == NULL)
		return 0;
	int64_t seconds = strtoll(at + strlen(clock), &at, 10);
	return seconds * 1000000000 + strtoll(at, NULL, 10);
}

/* The offsets in /proc are those of this process's future children. After unshare(2), they are not its own. */
static bool shares_namespace_with_children(void) {
	struct stat own, children;
	return stat("/proc/self/ns/time", &own) == 0 && stat("/proc/self/ns/time_for_children", &children) == 0 &&
	       own.st_ino == children.st_ino;
}

static void read_offsets(void) {
	char text[128];
	if (!shares_namespace_with_children())
		return;
	pm_file_read_text("/proc/self/timens_offsets", text, sizeof text);
	pm_time_namespace = (pm_clock_offsets){offset_ns(text, "monotonic"), offset_ns(text, "boottime")};
}

/* A namespace's offsets are fixed once it has a process, but a forked child can be in another namespace. */
static __attribute__((constructor)) void track_offsets(void) {
	read_offsets();
	pm_process_at_fork(NULL, NULL, read_offsets);
}
