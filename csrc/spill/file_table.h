/* file_table.h - the table of spill files, and their life cycle.
 *
 *   FREE --begin--> WRITING --complete--> COMPLETE --no owner, no references--> DYING --removed--> FREE
 *                      \--failed, or the owner died------------------------------^
 *
 * An oversize object references its file from the moment it is CREATED, so that file has no owner while WRITING. It
 * becomes COMPLETE when the object is sealed.
 *
 * Dead files are overwritten rather than replaced, to reuse their blocks and cached pages:
 *
 *   COMPLETE, no owner, no references --begin--> WRITING, with the same number
 *
 * A file's name depends only on its number, which is never reused once the file is DYING. So a process that finishes
 * another's removal cannot delete the wrong file. */
#ifndef PM_SPILL_FILE_TABLE_H
#define PM_SPILL_FILE_TABLE_H

#include "segment/client.h"

/* Returns the maximum size of a multi-object file: the configured size, capped by the compaction reserve and the
 * initial capacity. */
uint64_t pm_file_table_max_bytes(const pm_client *client);

/* Returns whether a process might still have the file mapped. Only objects larger than the heap are mapped from their
 * files, and the heap never shrinks, so this is true for any file larger than the initial capacity. */
bool pm_file_table_is_mapped(const pm_client *client, const pm_spill_file *file);

/* Allocates a row for a file of `bytes`, reusing a dead file if possible. Requires the lock. Returns the row's index, 0
 * if the table is full, or SPILL_LIMIT. A sixteenth of the limit is reserved for compaction, so that dead space can
 * still be reclaimed when the rest is full. */
int32_t pm_file_table_begin(pm_client *client, uint64_t bytes, bool compacting);

/* Returns whether pm_file_table_begin would succeed without using the compaction reserve. Requires the lock. */
bool pm_file_table_may_begin(const pm_client *client, uint64_t bytes);

/* Marks the file as complete, once it has its final name. Requires the lock. */
void pm_file_table_complete(pm_client *client, uint32_t index);

/* Gives up ownership of a file. Complete or not, it then lives as long as an object references it. Requires the
 * lock. */
void pm_file_table_disown(pm_client *client, uint32_t index);

/* Gives up ownership and requests a compaction. Call when writing the file has finished or failed. Requires the
 * lock. */
void pm_file_table_finish(pm_client *client, uint32_t index);

/* Removes files that have no owner and no references. Acquires the lock as needed. Returns the number removed, or
 * LOCK_TIMEOUT. */
int32_t pm_file_table_remove_dead(pm_client *client);

/* Opens the file that `file_offset` points into, and stores its path in `path` for error messages. Returns the
 * descriptor, or -1 with errno. Runs without the lock, so the row may have been reused and the caller must verify the
 * contents. */
int pm_file_table_open(const pm_client *client, uint64_t file_offset, char *path);

#endif
