/* sweep.h - removes what killed processes left behind: last-close stores without clients, and spill directories without
 * a store.
 *
 * It never removes anything that a process has open, that is meant to live until Store.destroy, or that belongs to
 * another user. */
#ifndef PM_PROCESS_SWEEP_H
#define PM_PROCESS_SWEEP_H

#include "segment/client.h"

/* Removes the named store if it is abandoned or destroyed, and otherwise the orphans in its spill directories. In the
 * result, bit 0 is set if the store was removed, and the higher bits count the orphans removed. */
int32_t pm_sweep_store(const char *directory, const char *name);

/* Sweeps a bounded part of the directory, and removes orphans in the spill directories of `client`. Every open calls
 * this, so it runs at most once per minute per directory and process. */
void pm_sweep_if_due(const char *directory, const pm_client *client);

#endif
