/* directory_owners.h - tracks which processes use a spill subdirectory.
 *
 * Each subdirectory has a `.store` file that records its store's lifetime mode and path. Every process that has the
 * store open holds a shared lock on that file, so others can tell that the store is in use even if the store's own file
 * is in another container. */
#ifndef PM_SPILL_DIRECTORY_OWNERS_H
#define PM_SPILL_DIRECTORY_OWNERS_H

#include <stdbool.h>
#include <stddef.h>

/* Marks the directory as in use by taking a shared lock on its `.store` file. Returns a handle that holds the lock
 * until pm_directory_detach or process exit. If `text` is not NULL, creates the file with that content. Returns NULL if
 * the file is missing or cannot be locked. */
void *pm_directory_attach(const char *directory, const char *text);
void pm_directory_detach(void *attached);

/* Returns whether the directory has a `.store` file, which one that was recreated does not. */
bool pm_directory_is_original(const char *directory);

/* Returns whether any process uses the directory, or that cannot be determined. Returns false if there is no `.store`
 * file, as with stores from older versions. */
bool pm_directory_in_use(const char *directory);

/* Locks the directory exclusively, provided that no process uses it, and reads its `.store` file into `text`. Returns a
 * descriptor that the caller must close, or -1. */
int pm_directory_lock_exclusive(const char *directory, char *text, size_t capacity);

#endif
