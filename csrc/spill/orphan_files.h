/* orphan_files.h - removes spill files left by dead processes: incomplete files, and files with no row in the file
 * table.
 *
 * A row is allocated before its file is created, and the numbers of removed rows are never reused. So a file that is
 * listed first and then found to have no row belongs to no client. */
#ifndef PM_SPILL_ORPHAN_FILES_H
#define PM_SPILL_ORPHAN_FILES_H

#include "segment/client.h"

/* Reaps dead clients and removes orphaned files. Acquires the lock as needed. Returns the number of files removed,
 * LOCK_TIMEOUT or NO_MEMORY. */
int32_t pm_spill_remove_orphan_files(pm_client *client);

#endif
