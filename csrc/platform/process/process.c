#include "platform/process/process.h"

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "platform/time/clock.h"

/* 1-based indexes of fields in /proc/PID/stat */
#define STATE_FIELD 3
#define STARTED_FIELD 22
#define STAT_BYTES 1024u
#define CHUNK 16384u

uint32_t pm_user_id(void) {
	return geteuid();
}

void pm_stderr_write(const char *text, size_t bytes) {
	ssize_t ignored = write(STDERR_FILENO, text, bytes);
	(void)ignored;
}

void pm_process_kill(void) {
	kill(getpid(), SIGKILL);
}

void pm_process_stop(void) {
	kill(getpid(), SIGSTOP);
}

static void kill_group(int number) {
	(void)number;
	kill(0, SIGKILL);
}

void pm_process_die_with_parent(uint32_t parent) {
	/* The kernel signals only this process, so a handler has to pass the kill on to the group. No runtime uses this
	 * real-time signal, and Valgrind reserves the one above it. */
	const int relayed = SIGRTMAX - 1;
	const struct sigaction action = {.sa_handler = kill_group};
	int number = getpgrp() == getpid() && sigaction(relayed, &action, NULL) == 0 ? relayed : SIGKILL;
	prctl(PR_SET_PDEATHSIG, number);
	if ((uint32_t)getppid() != parent)
		kill(getpid(), number);
}

#ifdef __GLIBC__

/* The packaged core is built against glibc but must also run on musl. glibc exports only __register_atfork and
 * __cxa_at_quick_exit; musl exports only pthread_atfork and at_quick_exit. The references are weak because the linker
 * would otherwise link in glibc's static wrappers for the latter two, and those call the glibc-only functions. */
extern int __register_atfork(void (*)(void), void (*)(void), void (*)(void), void *library) __attribute__((weak));
extern __typeof__(pthread_atfork) pthread_atfork __attribute__((weak));
extern int __cxa_at_quick_exit(void (*)(void *), void *library) __attribute__((weak));
extern __typeof__(at_quick_exit) at_quick_exit __attribute__((weak));

extern void *__dso_handle __attribute__((visibility("hidden")));

static void at_fork(void (*before)(void), void (*parent)(void), void (*child)(void)) {
	if (__register_atfork != NULL)
		__register_atfork(before, parent, child, &__dso_handle);
	else
		pthread_atfork(before, parent, child);
}

static void at_quick(void (*end)(void)) {
	if (__cxa_at_quick_exit != NULL)
		__cxa_at_quick_exit((void (*)(void *))end, &__dso_handle);
	else
		at_quick_exit(end);
}

#else
#define at_fork pthread_atfork
#define at_quick at_quick_exit
#endif

void pm_process_at_fork(void (*before)(void), void (*parent)(void), void (*child)(void)) {
	at_fork(before, parent, child);
}

void pm_process_at_exit(void (*end)(void)) {
	atexit(end);
	at_quick(end); /* Bun exits through quick_exit, which skips atexit handlers */
}

static uint32_t pid_namespace(void) {
	struct stat info;
	return stat("/proc/self/ns/pid", &info) == 0 ? (uint32_t)info.st_ino : 0;
}

/* Returns whether /proc/PID describes this process. It does not for a process in another pid namespace, nor if /proc
 * was mounted for a parent namespace, as after `unshare --pid` alone. */
static bool is_in_proc(const pm_process *process) {
	char self[16] = "";
	return process->space != 0 && process->space == pid_namespace() &&
	       readlink("/proc/self", self, sizeof self - 1) > 0 && atoi(self) == getpid();
}

/* Reads /proc/PID/stat into `text`; pid 0 means this process. Returns the start of a field, or "" if there is none. */
static const char *stat_field(uint32_t pid, int index, char text[STAT_BYTES]) {
	char path[32] = "/proc/self/stat";
	if (pid != 0)
		snprintf(path, sizeof path, "/proc/%u/stat", pid);
	pm_file_read_text(path, text, STAT_BYTES);
	/* Skip to the end of the second field, the command name in parentheses, because the name may contain spaces or
	 * ')'. */
	const char *at = strrchr(text, ')');
	for (int field = 2; at != NULL && field < index; field++)
		at = strchr(at + 1, ' ');
	return at == NULL ? "" : at + 1;
}

static uint64_t started(uint32_t pid) {
	char text[STAT_BYTES];
	uint64_t ticks = strtoull(stat_field(pid, STARTED_FIELD, text), NULL, 10);
	/* The kernel adds the offset of the reader's time namespace. */
	return ticks == 0 ? 0 : ticks - (uint64_t)(pm_time_namespace.boot_ns / (1000000000 / sysconf(_SC_CLK_TCK)));
}

/* Allows a difference of one tick, because the offset of a time namespace need not be a whole number of ticks. */
static bool has_same_start(const pm_process *process) {
	return process->started != 0 && started(process->pid) - process->started + 1 <= 2;
}

bool pm_process_is_stopped(const pm_process *process) {
	char text[STAT_BYTES];
	return is_in_proc(process) && *stat_field(process->pid, STATE_FIELD, text) == 'T';
}

void pm_process_self(pm_process *process) {
	*process = (pm_process){.started = started(0), .pid = (uint32_t)getpid(), .space = pid_namespace()};
}

uint64_t pm_boot_id(void) {
	char text[64];
	const char *last = strrchr(pm_file_read_text("/proc/sys/kernel/random/boot_id", text, sizeof text), '-');
	return last == NULL ? 0 : strtoull(last + 1, NULL, 16);
}

/* Returns whether /proc/PID/maps lists the file. It does not once the process has exited or called exec. */
static bool maps_file(uint32_t pid, pm_file_id file) {
	char path[32], wanted[64], text[CHUNK];
	size_t carried = 0;
	bool found = false;
	snprintf(path, sizeof path, "/proc/%u/maps", pid);
	int fd = pm_file_open(PM_WORKING_DIRECTORY, path, 0);
	if (fd < 0)
		return false;
	int length = snprintf(wanted, sizeof wanted, " %02x:%02x %llu ", major(file.device), minor(file.device),
	                      (unsigned long long)file.inode);
	for (ssize_t got; !found && (got = read(fd, text + carried, sizeof text - carried)) > 0;) {
		size_t end = carried + (size_t)got;
		found = memmem(text, end, wanted, (size_t)length) != NULL;
		carried = end < (size_t)length ? end : (size_t)length;
		memmove(text, text + end - carried, carried);
	}
	close(fd);
	return found;
}

bool pm_process_maps(const pm_process *process, pm_file_id file) {
	return is_in_proc(process) && has_same_start(process) && maps_file(process->pid, file);
}
