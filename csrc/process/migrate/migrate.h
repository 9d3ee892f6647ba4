/* migrate.h - converts a store in place from a released layout to the current one.
 *
 *   released    superblock | tables | heap
 *   converted   superblock | (hole) | heap | (hole) | tables
 *
 * The heap is by far the largest part, so it is not moved; slots, extents and spill files are unchanged too. The heap
 * can grow into the hole after it, and the new tables follow that hole. They need about as much memory as the old
 * tables, which are freed at the end. The store is marked as damaged so that the first client rebuilds the derived
 * tables.
 *
 * A store that an earlier release has converted already has its tables after the heap, and the new ones follow those.
 *
 * The {version, page} pair after the magic number records progress, with the step in the low bits of the page size.
 * Each step is committed by one 8-byte write:
 *
 *   {old, page}              The old store. Space for the new tables may already be reserved past its end.
 *   {N, page | CONVERTING}   The old data is intact, but old builds refuse to open it. The next open starts over.
 *   {N, page | MOVING}       The new tables are complete. The file's last 64 KiB are copied over its first (idempotent).
 *   {N, page}                The new store.
 *
 * A conversion of layout 5 that release 0.2 left unfinished has the same steps, marked with a page size of 0. It is
 * completed too. The marks must differ, or 0.2 would resume a conversion to a layout that it does not know.
 *
 * All writes use system calls rather than a mapping, so a crash can only fall between two of them. */
#ifndef PM_PROCESS_MIGRATE_MIGRATE_H
#define PM_PROCESS_MIGRATE_MIGRATE_H

#include <stdbool.h>

#include "segment/layout/layout.h"

/* Returns whether pm_migrate can convert the store: it has a supported older layout, or its conversion was interrupted.
 * `plan` is the header read from the start of the file. */
bool pm_migrate_supports(const pm_plan *plan);

/* Converts the store in `fd`, which must be this process's only descriptor for the file. The caller holds the directory
 * lock and must reopen the file afterwards. Returns 0 on success or if there is nothing left to do, and VERSION if a
 * client of the older build has it open. BAD_SEGMENT, NO_SPACE, NO_MEMORY and SYSTEM leave the old store unchanged. */
int32_t pm_migrate(int fd, const char *path, uint64_t timeout_ns);

/* Returns the VERSION error for such a store if the caller must not convert it. Changes nothing. */
int32_t pm_migrate_refuse(int fd, const char *path);

/* Marks a store with an older layout as destroyed, so that its clients notice. Returns true if the store has spill
 * directories, and then fills `plan` and `spill` so that the caller can locate them. */
bool pm_migrate_destroy(int fd, const char *path, pm_plan *plan, pm_spill *spill);

#endif
