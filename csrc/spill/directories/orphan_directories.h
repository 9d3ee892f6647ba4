/* orphan_directories.h - removes spill subdirectories whose store is gone.
 *
 * A last-close store is gone once no process uses its subdirectory (spill/directories/directory_owners.h). The
 * subdirectories of a store that lives until it is destroyed are never treated as orphans, because its file may be
 * restored from a backup. Its overflow directory is, once its file has been deleted: nobody chose that directory, so nobody
 * would clean it. */
#ifndef PM_SPILL_ORPHAN_DIRECTORIES_H
#define PM_SPILL_ORPHAN_DIRECTORIES_H

#include "segment/client/client.h"

/* Marks the store's spill subdirectories as in use until pm_directories_detach. Pass `is_writer` = true if the caller has
 * just created them, or has changed the lifetime that they record. */
void pm_directories_attach(pm_client *client, bool is_writer);
void pm_directories_detach(pm_client *client);

/* Scans up to `max_entries` entries of a spill directory, and removes the subdirectories whose store is gone. Returns
 * the number removed. */
uint32_t pm_orphan_directories_remove(const char *directory, uint32_t max_entries);

#endif
