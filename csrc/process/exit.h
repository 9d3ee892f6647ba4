/* exit.h - cleanup when a process exits with stores still open.
 *
 * A thread normally closes its stores before it exits, but an exiting process may stop its Workers at any point. The
 * exit handler therefore marks their stores as closed for other processes. It frees nothing that a running thread could
 * still write to; other processes reap those resources after this one is gone. */
#ifndef PM_PROCESS_EXIT_H
#define PM_PROCESS_EXIT_H

#include <stdbool.h>

/* Registers the exit handler. Call once per process. */
void pm_exit_install(void);

/* Returns whether the exit handler has run. Opening a store is refused after that, because nothing would close it. */
bool pm_exiting(void);

#endif
