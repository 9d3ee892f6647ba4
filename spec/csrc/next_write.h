/* next_write.h - runs a traced process at full speed through instructions that cannot change a store.
 *
 * A single step takes about 20 microseconds in a virtual machine, and most instructions only scan tables. A process
 * changes a file only by a system call or by a write to a shared mapping, so it can run freely until the next system call if
 * those mappings are read-only. */
#ifndef SPEC_NEXT_WRITE_H
#define SPEC_NEXT_WRITE_H

#include <signal.h>
#include <stdbool.h>
#include <sys/ptrace.h>
#include <sys/user.h>

#include "support.h"

#define MAX_OTHER_THREADS 64

typedef struct stopped_threads {
	uint32_t count;
	pid_t ids[MAX_OTHER_THREADS];
} stopped_threads;

/* Stops the threads that are not traced. One that ran into a breakpoint or a read-only mapping would kill the process. */
static inline stopped_threads stop_other_threads(pid_t pid) {
	stopped_threads stopped = {0};
	char path[40];
	snprintf(path, sizeof path, "/proc/%d/task", (int)pid);
	DIR *threads = opendir(path);
	CHECK(threads != NULL);
	for (const struct dirent *thread; (thread = readdir(threads)) != NULL;) {
		const pid_t id = atoi(thread->d_name);
		int status;
		/* A thread that is exiting cannot be seized, and writes nothing more. */
		if (id == 0 || id == pid || ptrace(PTRACE_SEIZE, id, NULL, NULL) != 0)
			continue;
		CHECK(ptrace(PTRACE_INTERRUPT, id, NULL, NULL) == 0 && waitpid(id, &status, __WALL) == id);
		CHECK(stopped.count < MAX_OTHER_THREADS);
		if (WIFSTOPPED(status))
			stopped.ids[stopped.count++] = id;
	}
	closedir(threads);
	return stopped;
}

static inline void resume_threads(const stopped_threads *stopped) {
	for (uint32_t i = 0; i < stopped->count; i++)
		CHECK(ptrace(PTRACE_DETACH, stopped->ids[i], NULL, NULL) == 0);
}

#ifdef __x86_64__

#define MAX_SHARED_MAPPINGS 64
#define SYSCALL_INSTRUCTION_BYTES 2

/* The traced process is a fork, so it has this code at the same address. */
void syscall_and_trap(void);
__asm__(".pushsection .text\nsyscall_and_trap: syscall\nint3\n.popsection");

typedef struct shared_mappings {
	uint32_t count;
	unsigned long start[MAX_SHARED_MAPPINGS], end[MAX_SHARED_MAPPINGS];
} shared_mappings;

static inline shared_mappings writable_shared_mappings(pid_t pid) {
	shared_mappings found = {0};
	char path[40], access[5];
	snprintf(path, sizeof path, "/proc/%d/maps", (int)pid);
	FILE *maps = fopen(path, "re");
	CHECK(maps != NULL);
	for (unsigned long start, end; fscanf(maps, "%lx-%lx %4s%*[^\n]", &start, &end, access) == 3;) {
		if (access[1] != 'w' || access[3] != 's')
			continue;
		CHECK(found.count < MAX_SHARED_MAPPINGS && strcmp(access, "rw-s") == 0);
		found.start[found.count] = start;
		found.end[found.count++] = end;
	}
	CHECK(feof(maps) && fclose(maps) == 0);
	return found;
}

/* Makes the process call mprotect for each mapping, and then sets its registers. */
static inline void protect_mappings(pid_t pid, const shared_mappings *mappings, int protection,
                                    struct user_regs_struct registers) {
	registers.orig_rax = -1ull; /* otherwise, the kernel may restart a system call */
	/* Without mappings, an empty call ends the skipped system call, at whose end the next step would stop. */
	for (uint32_t i = 0; i == 0 || i < mappings->count; i++) {
		struct user_regs_struct call = registers;
		int status;
		call.rip = (uintptr_t)syscall_and_trap;
		call.rax = SYS_mprotect;
		call.rdi = mappings->start[i];
		call.rsi = mappings->end[i] - mappings->start[i];
		call.rdx = (unsigned)protection;
		CHECK(ptrace(PTRACE_SETREGS, pid, NULL, &call) == 0 && ptrace(PTRACE_CONT, pid, NULL, NULL) == 0);
		CHECK(waitpid(pid, &status, 0) == pid && WIFSTOPPED(status) && WSTOPSIG(status) == SIGTRAP);
		CHECK(ptrace(PTRACE_GETREGS, pid, NULL, &call) == 0 && call.rax == 0);
	}
	CHECK(ptrace(PTRACE_SETREGS, pid, NULL, &registers) == 0);
}

/* Runs the process until its next instruction is a system call or a write to shared memory. */
static inline void run_to_next_write(pid_t pid) {
	const stopped_threads others = stop_other_threads(pid);
	const shared_mappings mappings = writable_shared_mappings(pid);
	struct user_regs_struct registers;
	int status;
	CHECK(ptrace(PTRACE_GETREGS, pid, NULL, &registers) == 0);
	protect_mappings(pid, &mappings, PROT_READ, registers);
	CHECK(ptrace(PTRACE_SYSEMU, pid, NULL, NULL) == 0 && waitpid(pid, &status, 0) == pid);
	CHECK(WIFSTOPPED(status) && (WSTOPSIG(status) == SIGSEGV || WSTOPSIG(status) == SIGTRAP));
	CHECK(ptrace(PTRACE_GETREGS, pid, NULL, &registers) == 0);
	/* The kernel has skipped the system call, so go back to it. */
	if (WSTOPSIG(status) == SIGTRAP) {
		registers.rip -= SYSCALL_INSTRUCTION_BYTES;
		registers.rax = registers.orig_rax;
	}
	protect_mappings(pid, &mappings, PROT_READ | PROT_WRITE, registers);
	resume_threads(&others);
}

#else

static inline void run_to_next_write(pid_t pid) {
	(void)pid;
}

#endif

#endif
