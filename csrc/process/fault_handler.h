/* fault_handler.h - handles faults in this process's segment mappings.
 *
 * Views are mapped read-only, so writing through one raises SIGSEGV. The handler remaps the object's pages as private
 * (segment/views/view_mapping.h), so the write succeeds but only this process sees it, and the store prints a warning.
 * With PLASMID_OPEN_TRAP the process is terminated instead, with a message that names the object. SIGBUS means that the
 * file was truncated; see recovery/truncation.h. All other faults are forwarded to the previous handler. */
#ifndef PM_PROCESS_FAULT_HANDLER_H
#define PM_PROCESS_FAULT_HANDLER_H

/* Installs the handler, once per process. */
void pm_fault_handler_install(void);

#endif
