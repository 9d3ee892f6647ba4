/* migrate.h - converts a store in place from a released layout to the current one.
 *
 *   layout 5    superblock | tables | heap
 *   converted   superblock | (hole) | heap | (hole) | tables
 *
 * The heap is by far the largest part, so it is not moved; slots, extents and spill files are unchanged too. The heap
 * can grow into the hole after it, and the new tables follow that hole. They need about as much memory as the old
 * tables, which are freed at the end. The store is marked as damaged so that the first client rebuilds the derived
 * tables.
 *
 * The {version, page} pair after the magic number records progress. Each step is committed by one 8-byte write:
 *
 *   {5, page}         The old store. Space for the new tables may already be reserved past its end.
 *   {N, CONVERTING}   The old data is intact, but old builds refuse to open it. The next open starts over.
 *   {N, MOVING}       The new tables are complete. The file's last 64 KiB are copied over its first (idempotent).
 *   {N, page}         The new store.
 *
 * All writes use system calls rather than a mapping, so a crash can only fall between two of them. */
#ifndef PM_PROCESS_MIGRATE_MIGRATE_H
#define PM_PROCESS_MIGRATE_MIGRATE_H

#include <stdbool.h>

#include "segment/layout.h"

/* Returns whether pm_migrate can convert the store: it has a supported older layout, or its conversion was interrupted.
 * `plan` is the header read from the start of the file. */
bool pm_migrate_supports(const pm_plan *plan);

/* Converts the store in `fd`, which must be this process's only descriptor for the file. The caller holds the directory
 * lock and must reopen the file afterwards. Returns 0 on success or if the store is already converted, and VERSION if a
 * client of the older build has it open. BAD_SEGMENT, NO_SPACE, NO_MEMORY and SYSTEM leave the old store unchanged. */
int32_t pm_migrate(int fd, const char *path, uint64_t timeout_ns);

/* Marks a store with an older layout as destroyed, so that its clients notice. Returns true if the store has spill
 * directories, and then fills `plan` and `spill` so that the caller can locate them. */
bool pm_migrate_destroy(int fd, pm_plan *plan, pm_spill *spill);

#endif
