/* process.h - operations on this process, and a liveness check for other processes that is safe against pid reuse. Only
 * pm_user_id, pm_stderr_write, pm_process_kill and pm_process_stop are async-signal-safe. */
#ifndef PM_PLATFORM_PROCESS_H
#define PM_PLATFORM_PROCESS_H

#include "platform/files/file.h"

typedef struct pm_process {
	uint64_t started; /* start time in clock ticks since boot; 0 = unknown */
	uint32_t pid;
	uint32_t space; /* the pid namespace that `pid` belongs to */
} pm_process;

/* The effective user, which owns the files that this process creates. */
uint32_t pm_user_id(void);

/* Writes a message to stderr, ignoring errors. */
void pm_stderr_write(const char *text, size_t bytes);

/* Send SIGKILL or SIGSTOP to this process. */
void pm_process_kill(void);
void pm_process_stop(void);

/* Arranges for this process to be killed when the thread that spawned it exits. Kills it now if `parent` is no longer
 * its parent. If this process leads a process group, the whole group is killed. */
void pm_process_die_with_parent(uint32_t parent);

/* Registers fork handlers, like pthread_atfork: `before` runs before each fork, and `parent` and `child` run after
 * it. */
void pm_process_at_fork(void (*before)(void), void (*parent)(void), void (*child)(void));

/* Registers `callback` to run on both exit and quick_exit. */
void pm_process_at_exit(void (*callback)(void));

/* Describes this process. A field that the system does not report is 0. */
void pm_process_self(pm_process *process);

/* Returns a random number that the machine draws when it boots, or 0 if the system does not report it. */
uint64_t pm_boot_id(void);

/* Returns whether a signal has stopped the process. Returns false if that cannot be determined. */
bool pm_process_is_stopped(const pm_process *process);

/* Returns whether the process is alive and has the file mapped. Also returns false if that cannot be determined,
 * because the process is in another pid namespace or /proc is missing. */
bool pm_process_maps(const pm_process *process, pm_file_id file);

#endif
