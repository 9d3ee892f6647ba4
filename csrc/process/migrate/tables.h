/* tables.h - converts layout 5 records to the current layout. */
#ifndef PM_PROCESS_MIGRATE_TABLES_H
#define PM_PROCESS_MIGRATE_TABLES_H

#include "segment/layout.h"
#include "process/migrate/layout5.h"

/* Computes the sizes and offsets of the converted store. The heap stays in place, followed by room for it to grow and
 * then by the new tables. */
void pm_migrate_plan(const pm5_plan *from, pm_plan *to);

/* Writes the converted tables, and a temporary copy of the new superblock at the end of the file. The caller must have
 * reserved the space. Returns 0, or -1 with errno. */
int pm_migrate_tables(int fd, const pm5_superblock *from, const pm_plan *plan);

/* Converts a store's spill settings and counters. */
void pm_migrate_spill(const pm5_spill *from, pm_spill *to);

#endif
