/* page_tables.h - passes page tables from old reads of a large object to new ones.
 *
 * Each read has its own mapping, and nothing shows that the application has dropped one until a garbage collection.
 * Meanwhile, its page tables take memory and count the object towards RSS once more, while the next read spends most of
 * its first scan on building its own. So a new read takes the tables of the oldest read of the same extent. That mapping
 * stays valid: if it is still in use, it only faults its pages in again.
 *
 * Later reads notice such use, and then the mapping's tables are passed on once more, instead of those of a newer read.
 * The number of tables thus grows only with the number of reads that are in use at the same time. */
#ifndef PM_SEGMENT_PAGE_TABLES_H
#define PM_SEGMENT_PAGE_TABLES_H

#include "segment/views/mapping_table.h"

/* The page tables of smaller reads are not worth the system calls. */
#define PM_PASSED_TABLES_BYTES (8u << 20)

/* Call before each large read of this range of the client's file. Returns the oldest read that can spare its tables, or
 * NULL. Requires the lock. */
pm_mapping_row *pm_page_tables_count_read(const pm_client *client, uint64_t at, uint64_t bytes);

/* Maps the donor's range again, with its page tables. Returns NULL on failure. Requires the lock. */
void *pm_page_tables_take(pm_mapping_row *donor);

/* Returns true if an unwritten mapping has passed its tables on, and was not used since. Requires the lock. */
bool pm_page_tables_are_gone(pm_mapping_row *row);

#endif
