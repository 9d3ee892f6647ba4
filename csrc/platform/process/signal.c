#include "platform/process/signal.h"

#include <signal.h>
#include <string.h>
#include <ucontext.h>

#include "platform/cpu/atomic.h"

#define SIGNALS 2u
#define MAX_OTHERS 16u    /* we reinstall our handler over at most this many other handlers per signal */
#define MAX_FORWARDED 32u /* maximum number of signals being forwarded to other handlers at one time */

/* The state of a signal that the core handles. Only one thread at a time writes it, but signal handlers may read it at
 * any time. */
static struct handled_signal {
	int number;
	pm_fault_handler *handler;
	uint32_t count;                           /* entries in `others` */
	struct sigaction others[MAX_OTHERS + 1u]; /* other code's handlers: [0] was installed before ours, the rest after */
} signals[SIGNALS];

static uint32_t terminating;                 /* nonzero once a signal is about to terminate the process */
static const void *forwarded[MAX_FORWARDED]; /* ucontext pointers of the signals being forwarded to other handlers */

static struct handled_signal *signal_of(int number) {
	return &signals[signals[0].number == number ? 0 : 1];
}

static void handle(int number, siginfo_t *info, void *context);

/* Returns whether our handler is installed without SA_SIGINFO. This happens when the runtime replaces our handler and
 * later restores it. */
static bool lacks_info(const struct sigaction *current) {
	return current->sa_sigaction == handle && (current->sa_flags & SA_SIGINFO) == 0;
}

static void install(int number) {
	struct sigaction action;
	memset(&action, 0, sizeof action);
	action.sa_sigaction = handle;
	action.sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER; /* SA_NODEFER: our handler may itself fault */
	sigemptyset(&action.sa_mask);
	sigaction(number, &action, NULL);
}

static void handle(int number, siginfo_t *info, void *context) {
	struct sigaction current;
	if (sigaction(number, NULL, &current) == 0 && lacks_info(&current)) {
		install(number);
		return; /* without SA_SIGINFO, `info` is invalid; returning makes the instruction fault again */
	}
	const pm_fault fault = {.kind = number == SIGSEGV && info->si_code == SEGV_ACCERR ? PM_FAULT_ACCESS
	                                : number == SIGBUS && info->si_code == BUS_ADRERR ? PM_FAULT_MISSING
	                                                                                  : PM_FAULT_OTHER,
	                        .sent = info->si_code <= 0,
	                        .address = (uintptr_t)info->si_addr,
	                        .number = number,
	                        .info = info,
	                        .context = context};
	signal_of(number)->handler(&fault);
}

static void set_up(struct handled_signal *entry, int number, pm_fault_handler *handler) {
	entry->number = number;
	entry->handler = handler;
	/* Save the previous handler before installing ours, which may need to forward a signal to it immediately. */
	sigaction(number, NULL, &entry->others[0]);
	pm_store(&entry->count, 1);
	install(number);
}

void pm_signal_install(pm_fault_handler *on_access, pm_fault_handler *on_missing) {
	set_up(&signals[0], SIGSEGV, on_access);
	set_up(&signals[1], SIGBUS, on_missing);
}

static void reinstall(struct handled_signal *entry) {
	struct sigaction current;
	if (entry->number == 0 || entry->count > MAX_OTHERS || sigaction(entry->number, NULL, &current) != 0 ||
	    current.sa_sigaction == handle)
		return;
	/* Remember the handler that replaced ours, unless it is the same one as last time. */
	if (entry->others[entry->count - 1].sa_sigaction != current.sa_sigaction) {
		entry->others[entry->count] = current;
		pm_store(&entry->count, entry->count + 1);
	}
	install(entry->number);
}

void pm_signal_reinstall(void) {
	static uint32_t busy; /* set while a thread is running this function */
	if (pm_exchange(&busy, 1) != 0)
		return;
	for (uint32_t i = 0; i < SIGNALS && pm_load(&terminating) == 0; i++)
		reinstall(&signals[i]);
	pm_store(&busy, 0);
}

static void terminate(int number, const siginfo_t *info) {
	pm_store(&terminating, 1);
	signal(number, SIG_DFL);
	if (info->si_code <= 0)
		raise(number); /* the signal came from a process, not a fault, so returning would not raise it again */
}

void pm_signal_terminate(const pm_fault *fault) {
	terminate(fault->number, fault->info);
}

/* Returns the context's index in `forwarded`, or MAX_FORWARDED if it is absent. */
static uint32_t find_forwarded(const void *context) {
	uint32_t at = 0;
	while (at < MAX_FORWARDED && pm_load(&forwarded[at]) != context)
		at++;
	return at;
}

/* Adds the context to `forwarded`. Returns its index, or MAX_FORWARDED if the table is full. */
static uint32_t begin_forwarding(const void *context) {
	for (uint32_t at = 0; at < MAX_FORWARDED; at++) {
		const void *none = NULL;
		if (pm_cas(&forwarded[at], &none, context))
			return at;
	}
	return MAX_FORWARDED;
}

static void end_forwarding(uint32_t at) {
	if (at < MAX_FORWARDED)
		pm_store(&forwarded[at], NULL);
}

static void call(const struct sigaction *other, int number, siginfo_t *info, void *context) {
	sigset_t mask = other->sa_mask;
	sigorset(&mask, &mask, &((ucontext_t *)context)->uc_sigmask);
	if ((other->sa_flags & SA_NODEFER) == 0)
		sigaddset(&mask, number);
	if ((other->sa_flags & SA_RESETHAND) != 0)
		signal(number, SIG_DFL);
	pthread_sigmask(SIG_SETMASK, &mask, NULL); /* sigreturn restores the mask when our handler returns */
	if ((other->sa_flags & SA_SIGINFO) != 0)
		other->sa_sigaction(number, info, context);
	else
		other->sa_handler(number);
}

void pm_signal_forward(const pm_fault *fault) {
	int number = fault->number;
	siginfo_t *info = fault->info;
	void *context = (void *)(uintptr_t)fault->context;
	const struct handled_signal *entry = signal_of(number);
	uint32_t last = pm_load(&entry->count) - 1;
	/* Forward to the most recently installed other handler. If this signal is already being forwarded, that handler has
	 * called ours in turn, so forward to the handler that was installed before ours. */
	uint32_t at = last == 0 || find_forwarded(context) < MAX_FORWARDED ? MAX_FORWARDED : begin_forwarding(context);
	const struct sigaction *other = &entry->others[at == MAX_FORWARDED ? 0 : last];
	bool ignored = other->sa_handler == SIG_IGN && info->si_code <= 0; /* SIG_IGN does not apply to real faults */
	if (!ignored && (other->sa_handler == SIG_DFL || other->sa_handler == SIG_IGN))
		terminate(number, info);
	else if (!ignored)
		call(other, number, info, context);
	end_forwarding(at);
}

void pm_signal_leave(const void *context) {
	end_forwarding(find_forwarded(context));
	pthread_sigmask(SIG_SETMASK, &((const ucontext_t *)context)->uc_sigmask, NULL);
}
