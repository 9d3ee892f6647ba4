/* stepper.h - steps a process through an operation, one instruction at a time, and tests a death at each change of the segment.
 *
 * ptrace stops the process after every instruction that may write to the segment. When the segment has changed, its image is copied to
 * another file, in which only the survivor's lock byte is locked. A new process finds exactly this state if the stepped process dies at
 * that point. */
#ifndef SPEC_STEPPER_H
#define SPEC_STEPPER_H

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/stat.h>
#include <sys/user.h>

#include "segment/layout/table_offsets.h"
#include "process/housekeeping.h"
#include "segment/layout/layout.h"
#include "next_write.h"
#include "support.h"

/* The notifier thread is not traced, so its housekeeping would change the segment while an image is copied. Stepping
 * through an open can take longer than the sweep interval, before the test could call stop_housekeeping. */
void __wrap_pm_housekeeping_when_due(pm_client *client);
void __wrap_pm_housekeeping_when_due(pm_client *client) {
	(void)client;
}

/* The I/O thread is not traced either. It would take over a compaction that is meant to be stepped. */
void __wrap_pm_io_thread_compact(pm_client *client);
void __wrap_pm_io_thread_compact(pm_client *client) {
	(void)client;
}

/* A segment's file, mapped for reading. */
typedef struct segment_view {
	int fd;
	const uint8_t *base;
	uint64_t bytes;
	const pm_superblock *super;
} segment_view;

static inline const char *path_of_store(const char *store) {
	static char path[2][256];
	static int turn;
	char *to = path[turn++ & 1];
	snprintf(to, sizeof path[0], "%s/%s.plasmid", DIRECTORY, store);
	return to;
}

/* False if there is no such file yet. */
static inline bool view_segment(const char *store, segment_view *view) {
	struct stat info;
	view->fd = open(path_of_store(store), O_RDWR | O_CLOEXEC);
	if (view->fd < 0)
		return false;
	CHECK(fstat(view->fd, &info) == 0);
	view->bytes = (uint64_t)info.st_size;
	view->base = mmap(NULL, view->bytes, PROT_READ, MAP_SHARED, view->fd, 0);
	CHECK(view->base != MAP_FAILED);
	view->super = (const pm_superblock *)view->base;
	return true;
}

static inline void leave_segment(segment_view *view) {
	munmap((void *)(uintptr_t)view->base, view->bytes);
	close(view->fd);
}

/* The parts of the file that are in use. */
typedef struct part {
	uint64_t at, bytes;
} part;

#define PARTS 14
#define FILES_LOOKED_AT 8u /* more files than any operation here creates */

static inline uint32_t later_of(uint32_t end, uint64_t span) {
	uint32_t other = pm_packed_extent_start(span) + pm_packed_extent_granules(span);
	return other > end ? other : end;
}

/* Includes the tables that a store gets when it overflows. */
static inline pm_plan plan_of(const segment_view *view) {
	pm_plan plan = view->super->plan;
	if (pm_version_has_late_spill(plan.layout))
		pm_plan_add_spill(&plan, 0);
	return plan;
}

/* Returns the end of the used part of the heap. Restored objects and the trailers of spilled ones may lie beyond the
 * last put. */
static inline uint32_t heap_end(const segment_view *view) {
	const pm_superblock *s = view->super;
	const pm_entry *entries = (const pm_entry *)(view->base + s->plan.entries_at);
	const uint64_t locations_at = plan_of(view).locations_at;
	const pm_disk_location *places = (const pm_disk_location *)(view->base + locations_at);
	uint32_t end = s->touched;
	for (uint32_t slot = 1; locations_at != 0 && slot <= s->entries_used; slot++) {
		if (pm_word_state(entries[slot].word) == PLASMID_SEALED)
			end = later_of(end, pm_packed_extent(entries[slot].start, entries[slot].granules));
		end = later_of(later_of(end, places[slot].trailer), places[slot].target);
	}
	return end;
}

static inline int parts_of(const segment_view *view, part parts[PARTS]) {
	const pm_superblock *s = view->super;
	uint64_t slots = (uint64_t)s->entries_reserved + 1;
	int count = 0;
	parts[count++] = (part){0, s->plan.names_at};
	parts[count++] = (part){s->plan.names_at, slots * sizeof(uint32_t)};
	parts[count++] = (part){s->plan.entries_at, slots * sizeof(pm_entry)};
	parts[count++] = (part){s->plan.holder_bits_at, slots * 2 * s->plan.holder_words * sizeof(uint64_t)};
	parts[count++] = (part){s->plan.nodes_at, (uint64_t)s->nodes_reserved * sizeof(pm_extent)};
	parts[count++] = (part){s->plan.heap_at, (uint64_t)heap_end(view) * PM_MIN_GRANULE};
	/* Include one record beyond the count, because it may be partly written. */
	uint64_t cells = s->event_next > 1 || s->subscribers > 0 ? s->event_head + 1 : 0;
	parts[count++] = (part){s->plan.events_at, (cells < PM_EVENT_CELLS ? cells : PM_EVENT_CELLS) * sizeof(pm_event)};
	if (s->promises == PM_PROMISES) {
		parts[count++] = (part){s->plan.promises_at, slots * sizeof(pm_promise)};
		parts[count++] = (part){s->plan.promise_heads_at, pm_promise_heads(s->plan.first_objects) * sizeof(uint32_t)};
	}
	if (s->sums == PM_SUMS)
		parts[count++] = (part){s->plan.sums_at, slots * sizeof(uint64_t)};
	for (uint32_t lane = pm_lane_count(&s->plan); lane > 0; lane--)
		if (s->lane_tombstones[lane - 1] != 0) {
			parts[count++] = (part){s->plan.tombstones_at, lane * sizeof(pm_lane_tombstones)};
			break;
		}
	const pm_plan plan = plan_of(view);
	if (plan.files_at == 0)
		return count;
	parts[count++] = (part){plan.spill_at, s->plan.files_at == 0 ? PM_PAGE : sizeof(pm_spill)};
	parts[count++] = (part){plan.files_at, FILES_LOOKED_AT * sizeof(pm_spill_file)};
	parts[count++] = (part){plan.locations_at, slots * sizeof(pm_disk_location)};
	return count;
}

/* The content of the segment at the last check. */
typedef struct shadow {
	uint8_t *bytes;
	uint64_t size;
} shadow;

/* Returns whether the segment has changed since the last check, and updates the shadow copy. */
static inline bool changed(const segment_view *view, shadow *last) {
	part parts[PARTS];
	bool any = last->bytes == NULL;
	if (any) {
		last->size = view->bytes;
		last->bytes = calloc(1, last->size);
		CHECK(last->bytes != NULL);
	}
	int count = parts_of(view, parts);
	for (int i = 0; i < count; i++) {
		if (memcmp(last->bytes + parts[i].at, view->base + parts[i].at, parts[i].bytes) == 0)
			continue;
		memcpy(last->bytes + parts[i].at, view->base + parts[i].at, parts[i].bytes);
		any = true;
	}
	return any;
}

/* Copies the segment to a store with that name. Returns the descriptor that holds the survivor's lock byte. */
static inline int copy_segment(const segment_view *view, const char *store, uint32_t survivor) {
	part parts[PARTS];
	struct stat info;
	int count = parts_of(view, parts);
	int fd = open(path_of_store(store), O_RDWR | O_CREAT | O_EXCL, 0600);
	/* The file may have grown since it was mapped. */
	CHECK(fd >= 0 && fstat(view->fd, &info) == 0 && ftruncate(fd, info.st_size) == 0);
	/* Committed space must exist in the copy, even if nothing was written there. */
	uint64_t committed = (uint64_t)view->super->committed * PM_MIN_GRANULE;
	CHECK(committed == 0 || fallocate(fd, 0, (off_t)view->super->plan.heap_at, (off_t)committed) == 0);
	for (int i = 0; i < count; i++)
		CHECK(pwrite(fd, view->base + parts[i].at, parts[i].bytes, (off_t)parts[i].at) == (ssize_t)parts[i].bytes);
	/* The copy stands for the store itself, so its clients must have opened this file. */
	CHECK(fstat(fd, &info) == 0);
	const uint32_t inode = (uint32_t)info.st_ino, unknown = 0;
	CHECK(pwrite(fd, &unknown, sizeof unknown, offsetof(pm_superblock, birth)) == sizeof unknown);
	for (uint32_t i = 0; i < view->super->plan.max_clients; i++) {
		const uint64_t at = view->super->plan.clients_at + i * sizeof(pm_client_record) + offsetof(pm_client_record, file);
		CHECK(pwrite(fd, &inode, sizeof inode, (off_t)at) == sizeof inode);
	}
	struct flock byte = {.l_type = F_WRLCK, .l_start = (off_t)(PM_LOCK_BYTES_AT + survivor), .l_len = 1};
	CHECK(fcntl(fd, F_OFD_SETLK, &byte) == 0);
	return fd;
}

/* The survivor dies, too. */
static inline void let_survivor_die(int fd) {
	struct flock none = {.l_type = F_UNLCK, .l_start = (off_t)PM_LOCK_BYTES_AT, .l_len = PM_MAX_CLIENTS};
	CHECK(fcntl(fd, F_OFD_SETLK, &none) == 0);
}

/* A child that runs `what` up to its first pause(), which is a stop with SIGSTOP. */
static inline void pause_here(void) {
	raise(SIGSTOP);
}

static inline pid_t start_child(void (*what)(void), bool traced) {
	pid_t pid = fork();
	CHECK(pid >= 0);
	if (pid == 0) {
		/* A failing test must leave no process behind. */
		CHECK(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0);
		if (traced)
			CHECK(ptrace(PTRACE_TRACEME, 0, NULL, NULL) == 0);
		what();
		_exit(0);
	}
	int status;
	CHECK(waitpid(pid, &status, WUNTRACED) == pid);
	CHECK(WIFSTOPPED(status) && WSTOPSIG(status) == SIGSTOP);
	return pid;
}

static inline void end_child(pid_t pid) {
	int status;
	kill(pid, SIGKILL);
	while (waitpid(pid, &status, 0) == pid && !WIFSIGNALED(status) && !WIFEXITED(status)) {
	}
}

/* Executes one instruction. Returns false if the process paused or exited. */
static inline bool step(pid_t pid) {
	int status;
	CHECK(ptrace(PTRACE_SINGLESTEP, pid, NULL, NULL) == 0);
	CHECK(waitpid(pid, &status, 0) == pid);
	if (WIFEXITED(status))
		return false;
	CHECK(WIFSTOPPED(status));
	if (WSTOPSIG(status) == SIGSTOP)
		return false;
	CHECK(WSTOPSIG(status) == SIGTRAP);
	return true;
}

/* The address of the instruction that the process executes next. 0 on processors for which `run_to` does not work. */
static inline uintptr_t next_instruction(pid_t pid) {
#ifdef __x86_64__
	return (uintptr_t)ptrace(PTRACE_PEEKUSER, pid, offsetof(struct user, regs.rip), NULL);
#else
	(void)pid;
	return 0;
#endif
}

/* Writes come in runs, and `run_to_next_write` costs about as much as this many steps. */
#define QUIET_STEPS 16

/* Stops the process after the next instruction that changes the segment. Returns false if it paused or exited first. */
static inline bool step_to_change(pid_t pid, const segment_view *view, shadow *last) {
	for (uint32_t steps = 1;; steps++) {
		if (steps % QUIET_STEPS == 0)
			run_to_next_write(pid);
		if (!step(pid))
			return false;
		if (changed(view, last))
			return true;
	}
}

/* Runs the process at full speed until it is about to execute the instruction at `address`. Returns false if it paused or
 * exited first. */
static inline bool run_to(pid_t pid, uintptr_t address) {
#ifdef __x86_64__
	const long int3 = 0xcc;
	int status;
	long word = ptrace(PTRACE_PEEKTEXT, pid, address, NULL);
	CHECK(ptrace(PTRACE_POKETEXT, pid, address, (word & ~0xffL) | int3) == 0);
	CHECK(ptrace(PTRACE_CONT, pid, NULL, NULL) == 0 && waitpid(pid, &status, 0) == pid);
	if (WIFEXITED(status))
		return false;
	CHECK(WIFSTOPPED(status) && ptrace(PTRACE_POKETEXT, pid, address, word) == 0);
	if (WSTOPSIG(status) == SIGSTOP)
		return false;
	CHECK(WSTOPSIG(status) == SIGTRAP && next_instruction(pid) == address + 1);
	CHECK(ptrace(PTRACE_POKEUSER, pid, offsetof(struct user, regs.rip), address) == 0);
	return true;
#else
	(void)pid, (void)address;
	return false;
#endif
}

/* Whether to test a death at this point. A quick run skips most later points, which only operations with repeated steps
 * reach. */
static inline bool is_examined(uint32_t point) {
	return point < 40 || point % 17 == 0 || getenv("PLASMID_TEST_QUICK") == NULL;
}

/* Whether to run this operation. An argument selects one. */
static inline bool is_stepped(const char *what, int count, char **arguments) {
	return count < 2 || strcmp(arguments[1], what) == 0;
}

/* Some containers forbid ptrace. */
static inline bool may_step(void) {
	pid_t pid = fork();
	int status;
	CHECK(pid >= 0);
	if (pid == 0)
		_exit(ptrace(PTRACE_TRACEME, 0, NULL, NULL) == 0 ? 0 : 1);
	CHECK(waitpid(pid, &status, 0) == pid);
	if (status != 0)
		printf("NOT TRIED: this system does not allow ptrace\n");
	return status == 0;
}

/* A string instruction is stepped once per iteration, 65,000 times to clear an exchange, so make the C library use
 * loops instead. */
static inline void without_string_instructions(char **arguments) {
	static char tunables[] = "glibc.cpu.x86_rep_stosb_threshold=1000000000:glibc.cpu.x86_rep_movsb_threshold=1000000000";
	if (getenv("GLIBC_TUNABLES") != NULL)
		return;
	CHECK(setenv("GLIBC_TUNABLES", tunables, 1) == 0);
	remove_test_directory();
	CHECK(execv("/proc/self/exe", arguments) == 0);
}

/* The two processes run in turns, which is several times faster on one core than on two. */
static inline void stay_on_one_core(void) {
	cpu_set_t cores;
	CPU_ZERO(&cores);
	CPU_SET(sched_getcpu(), &cores);
	CHECK(sched_setaffinity(0, sizeof cores, &cores) == 0);
}

#endif
