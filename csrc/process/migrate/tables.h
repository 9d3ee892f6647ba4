/* tables.h - converts the records of a released layout to the current layout. */
#ifndef PM_PROCESS_MIGRATE_TABLES_H
#define PM_PROCESS_MIGRATE_TABLES_H

#include "segment/layout/layout.h"
#include "process/migrate/released.h"

/* Computes the sizes and offsets of the converted store. The heap stays in place, followed by room for it to grow and
 * then by the new tables. */
void pm_migrate_plan(const pm_released *old, pm_plan *plan);

/* Writes the converted tables, and a temporary copy of the new superblock at the end of the file. The caller must have
 * reserved the space. Returns 0, or -1 with errno. */
int pm_migrate_tables(int fd, const pm_released *old, const pm_plan *plan);

/* Converts a store's spill settings and counters. */
void pm_migrate_spill(const pm5_spill *from, pm_spill *to);

#endif
