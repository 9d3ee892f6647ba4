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

#include "segment/client/client.h"

/* Returns the maximum size of a spill file that holds several objects. This is the smallest of the configured file
 * size, the disk space reserved for compaction, and the store's initial capacity. */
uint64_t pm_file_table_max_bytes(const pm_client *client);

/* Returns whether a process might still have the file mapped. Only objects larger than the heap are mapped from their
 * files, so this is true for any file larger than the smallest capacity that the store has had. */
bool pm_file_table_is_mapped(const pm_client *client, const pm_spill_file *file);

/* Allocates a table row for a new file of `bytes`, reusing the row of a file that is no longer needed if possible.
 * Requires the lock. Returns the row's index, 0 if the table is full, or SPILL_LIMIT. The last sixteenth of the disk
 * limit is available only if `compacting` is set, so that compaction can still run when the rest is full. */
int32_t pm_file_table_begin(pm_client *client, uint64_t bytes, bool compacting);

/* Returns whether pm_file_table_begin would succeed with `compacting` false. Requires the lock. */
bool pm_file_table_may_begin(const pm_client *client, uint64_t bytes);

/* Marks the file as fully written. Call this after renaming it to its final name. Requires the lock. */
void pm_file_table_complete(pm_client *client, uint32_t index);

/* Clears the file's owner (the process that is writing it). From then on, the file is kept only while it holds a live
 * object, even if it is incomplete. Requires the lock. */
void pm_file_table_disown(pm_client *client, uint32_t index);

/* Like pm_file_table_disown, but also requests a compaction. Call this when writing the file has finished or failed.
 * Requires the lock. */
void pm_file_table_finish(pm_client *client, uint32_t index);

/* Takes the lock for pm_file_table_finish, or postpones that. */
void pm_file_table_release(pm_client *client, uint32_t index);

/* Removes the spill files that hold no live object and that no process is writing. Acquires the lock as needed. Returns
 * the number removed, or LOCK_TIMEOUT. */
int32_t pm_file_table_remove_dead(pm_client *client);

/* Returns the length on disk of the spill file that `file_offset` points into, or 0 if this process cannot find it. Runs
 * without the lock. */
uint64_t pm_file_table_length(const pm_client *client, uint64_t file_offset);

/* Opens the spill file that `file_offset` points into, and writes its path to `path` for error messages. Returns the
 * descriptor, or -1 with errno. This runs without the lock, so the file may have been replaced; the caller must verify
 * what it reads. */
int pm_file_table_open(const pm_client *client, uint64_t file_offset, char *path);

/* Returns the error for a file whose contents are wrong: LOST, or SPILL if this process may have read another directory
 * than the store's (spill/directories/directory_identity.h). `damage` continues a sentence that ends with the file's
 * path. */
int32_t pm_file_table_damaged(pm_client *client, uint64_t file_offset, const char *damage);

/* Returns the error for a file that could not be opened or read. errno has the cause, or is 0 if the file is too short. */
int32_t pm_file_table_failed(pm_client *client, uint64_t file_offset, const char *path);

/* Returns a file number above all that have been used. Requires the lock. */
uint64_t pm_file_table_next_number(const pm_client *client);

#endif
