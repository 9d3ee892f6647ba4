/* sweep.h - removes what killed processes left behind: last-close stores without clients, and spill directories without
 * a store.
 *
 * It never removes anything that a process has open, that is meant to live until Store.destroy, or that belongs to
 * another user. */
#ifndef PM_PROCESS_SWEEP_H
#define PM_PROCESS_SWEEP_H

#include "segment/client/client.h"

/* Removes the named store if it is abandoned or destroyed. Otherwise removes the subdirectories that dead stores left
 * in its spill directories. Bit 0 of the result is set if the store was removed; the higher bits count the
 * subdirectories removed. */
int32_t pm_sweep_store(const char *directory, const char *name);

/* Removes abandoned stores from `directory`, and the leftovers of dead stores from the spill directories of `client`.
 * Every open calls this, so it limits the work: a process checks each directory at most once per minute, and only a
 * bounded number of its entries. */
void pm_sweep_if_due(const char *directory, const pm_client *client);

#endif
