/* orphan_files.h - removes spill files left by dead processes: incomplete files, and files with no row in the file
 * table.
 *
 * The directory is listed before the table is read. A row is allocated before its file is created, and file numbers are
 * never reused. So a listed file that has no row cannot belong to any client. */
#ifndef PM_SPILL_ORPHAN_FILES_H
#define PM_SPILL_ORPHAN_FILES_H

#include "segment/client/client.h"

/* Cleans up after dead clients, then removes the spill files that they left behind. Acquires the lock as needed.
 * Returns the number of files removed, or an error: LOCK_TIMEOUT, NO_MEMORY. */
int32_t pm_spill_remove_orphan_files(pm_client *client);

#endif
