/* signal.h - handles SIGSEGV and SIGBUS, and forwards faults that are not ours.
 *
 * Other code in the process may install a handler over ours. That is fine if it chains to the previous handler. If it
 * does not, it would swallow our faults and the instruction would fault forever. So pm_signal_reinstall reinstalls our
 * handler, which forwards only foreign faults to the other one. If that handler then chains back to ours, we recognize
 * the signal context and forward to the handler that was installed before ours. */
#ifndef PM_PLATFORM_SIGNAL_H
#define PM_PLATFORM_SIGNAL_H

#include "platform/platform.h"

enum pm_fault_kind {
	PM_FAULT_OTHER,
	PM_FAULT_ACCESS, /* protection violation on a mapped page */
	PM_FAULT_MISSING /* the page is beyond the end of the mapped file */
};

/* A fault, as its handler receives it. */
typedef struct pm_fault {
	enum pm_fault_kind kind;
	bool sent; /* sent by a process rather than caused by an instruction */
	uintptr_t address;
	int number; /* `number`, `info` and `context` are the raw sigaction arguments */
	void *info;
	const void *context; /* the ucontext of the interrupted code */
} pm_fault;

typedef void pm_fault_handler(const pm_fault *fault);

/* Installs handlers for the signals of faults: `on_access` for SIGSEGV, `on_missing` for SIGBUS. Call it once per
 * process. */
void pm_signal_install(pm_fault_handler *on_access, pm_fault_handler *on_missing);

/* Reinstalls our handlers if other code replaced them. Costs one system call per signal. */
void pm_signal_reinstall(void);

/* Called from a handler: forwards the signal to the handler that would otherwise have received it, with that handler's
 * signal mask. If the default action applies, the process terminates when the caller returns. */
void pm_signal_forward(const pm_fault *fault);

/* Called from a handler: restores the default action, so that the fault terminates the process when the caller
 * returns. */
void pm_signal_terminate(const pm_fault *fault);

/* Called from a handler before pm_jump_to: restores the signal mask of the interrupted code. */
void pm_signal_leave(const void *context);

#endif
