/* overflow_directory.h - lets the overflow directory last only as long as it is used.
 *
 * The directory is temporary, so a restart may take it away or name another. It stays the store's while it holds files.
 * Otherwise the next process that overflows puts its own in its place, and the last one to leave removes it. */
#ifndef PM_PROCESS_OVERFLOW_DIRECTORY_H
#define PM_PROCESS_OVERFLOW_DIRECTORY_H

#include "segment/client/client.h"

/* Describes the directory of a store that has overflowed and does not spill. Requires the lock. */
void pm_overflow_describe(pm_client *client, plasmid_overflow_place *place);

/* Gives such a store a subdirectory of `directory`, unless its own must stay; see plasmid_overflow. Requires the lock.
 * Errors: SPILL, INVALID. */
int32_t pm_overflow_renew(pm_client *client, const char *directory, uint64_t limit, bool is_shared);

/* Removes the subdirectory if it has no files and is not about to get one. Requires the lock. */
void pm_overflow_remove_if_empty(pm_client *client);

#endif
