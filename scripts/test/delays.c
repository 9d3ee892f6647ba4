/* A library for LD_PRELOAD that delays Bun, Node.js and Python processes at random: see delays.ts.
 *
 * A process pauses in a signal handler, and not by SIGSTOP, because the SIGCONT would also resume a process that a test
 * has stopped. The timer counts CPU time, so it interrupts threads while they work, also under a lock. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

/* Ignored by default, so it is harmless to a process that has lost the handler. */
#define PAUSE_SIGNAL SIGURG

/* Longer than a process needs to start on a busy machine, so that either a child or its parent can get ahead. */
#define MAX_START_DELAY_MS 800
#define MAX_PAUSE_MS 150
#define MAX_CPU_BETWEEN_PAUSES_MS 300

static _Atomic uint64_t state;
/* 0 in other programs, such as shells and compilers. */
static pid_t delayed_pid;
static timer_t timer;
static int (*real_execve)(const char *, char *const[], char *const[]);
static int (*real_execvp)(const char *, char *const[]);

/* SplitMix64, which needs no lock in a signal handler. */
static uint64_t random_bits(void) {
	uint64_t bits = atomic_fetch_add(&state, 0x9e3779b97f4a7c15);
	bits = (bits ^ bits >> 30) * 0xbf58476d1ce4e5b9;
	bits = (bits ^ bits >> 27) * 0x94d049bb133111eb;
	return bits ^ bits >> 31;
}

static struct timespec random_duration(uint64_t max_ms) {
	const uint64_t ns = 1 + random_bits() % (max_ms * 1000000);
	return (struct timespec){.tv_sec = ns / 1000000000, .tv_nsec = ns % 1000000000};
}

/* One pause in eight is long. Many short ones find more orders of events in the same time. */
static void pause_up_to(uint64_t max_ms) {
	struct timespec left = random_duration(random_bits() % 8 == 0 ? max_ms : max_ms / 50);
	while (nanosleep(&left, &left) != 0 && errno == EINTR) {
	}
}

static void schedule_pause(void) {
	timer_settime(timer, 0, &(struct itimerspec){.it_value = random_duration(MAX_CPU_BETWEEN_PAUSES_MS)}, NULL);
}

static void on_signal(int number, siginfo_t *info, void *context) {
	(void)number, (void)context;
	const int saved = errno;
	pause_up_to(info->si_code == SI_TIMER ? MAX_PAUSE_MS : MAX_START_DELAY_MS);
	schedule_pause();
	errno = saved;
}

/* Numbers the processes of a spec in the order in which they start, so that a seed repeats their delays. */
static uint64_t process_number(void) {
	const char *path = getenv("PLASMID_TEST_DELAY_COUNTER");
	const int file = path == NULL ? -1 : open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
	if (file < 0)
		return (uint64_t)getpid();
	const off_t number = write(file, "", 1) == 1 ? lseek(file, 0, SEEK_CUR) : getpid();
	close(file);
	return (uint64_t)number;
}

static bool is_named(const char *prefix) {
	return strncmp(program_invocation_short_name, prefix, strlen(prefix)) == 0;
}

__attribute__((constructor)) static void start(void) {
	real_execve = dlsym(RTLD_NEXT, "execve");
	real_execvp = dlsym(RTLD_NEXT, "execvp");
	const char *seed = getenv("PLASMID_TEST_DELAY_SEED");
	if (seed == NULL || !(is_named("bun") || is_named("node") || is_named("python")))
		return;
	state = strtoull(seed, NULL, 10) << 32 | process_number();
	state = random_bits();
	pause_up_to(MAX_START_DELAY_MS);
	struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = PAUSE_SIGNAL};
	if (timer_create(CLOCK_PROCESS_CPUTIME_ID, &event, &timer) != 0)
		return;
	sigaction(PAUSE_SIGNAL, &(struct sigaction){.sa_sigaction = on_signal, .sa_flags = SA_SIGINFO | SA_RESTART}, NULL);
	delayed_pid = getpid();
	schedule_pause();
}

/* Runs in a new child. Its parent is still waiting for the exec, so it pauses before its next statement. */
static void pause_parent(void) {
	if (delayed_pid != 0 && delayed_pid == getppid())
		syscall(SYS_tgkill, delayed_pid, delayed_pid, PAUSE_SIGNAL);
}

int execve(const char *path, char *const arguments[], char *const environment[]) {
	pause_parent();
	return real_execve(path, arguments, environment);
}

int execvp(const char *file, char *const arguments[]) {
	pause_parent();
	return real_execvp(file, arguments);
}
