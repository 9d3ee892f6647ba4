/* table_pages.h - returns the memory of the unused rows at the ends of the tables.
 *
 * Refs contain slots, so rows never move, and a table shrinks only as far as its last used row. A sweep lowers the
 * high-water marks to that row, and sorts the free lists so that low rows are reused first. The next sweep returns what
 * is still far above the marks, so tables that fill up again in between keep their pages.
 *
 * A returned row reads as an ABSENT entry, which is what a reader with a stale slot must find. If the file system has no
 * page for that reader, recovery/truncation.h provides the zeros.
 *
 * All functions require the lock. */
#ifndef PM_OBJECT_TABLE_PAGES_H
#define PM_OBJECT_TABLE_PAGES_H

#include "segment/client/client.h"

/* Shrinks the object table to `slots`, or as far as its objects allow. */
void pm_table_pages_limit(pm_client *client, uint32_t slots);

/* Lowers the high-water marks of the tables that are at most half full. */
void pm_table_pages_mark_idle(pm_client *client);

/* Shrinks the tables by one step. Returns 1 if there may be more, 0 if not, or an error. */
int32_t pm_table_pages_return(pm_client *client);

/* Punches all rows that are not reserved. Returns a negative error, or another number on success. */
int32_t pm_table_pages_punch(pm_client *client);

#endif
