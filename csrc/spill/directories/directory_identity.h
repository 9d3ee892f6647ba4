/* directory_identity.h - decides whether the directory that this process finds at a spill path is the store's own.
 *
 * Processes in other mount namespaces may find nothing at that path, or another directory, and a disk may be unmounted for
 * a while. So the segment records the inode of each spill subdirectory and of its parents. A process that finds something
 * else there writes no file, and declares no object lost.
 *
 * Each process keeps the subdirectory open, which lets it tell a deletion from a move or a mount. Another directory can
 * take its place if no process is left behind by that; see may_replace. None of this needs the lock. */
#ifndef PM_SPILL_DIRECTORY_IDENTITY_H
#define PM_SPILL_DIRECTORY_IDENTITY_H

#include "segment/client/client.h"

/* Records the subdirectories of a new store. */
void pm_identity_record(pm_client *client);

/* Finds the subdirectories after opening a store. With `recreate`, creates those that were deleted. */
void pm_identity_open(pm_client *client, bool recreate);
void pm_identity_close(pm_client *client);

/* Returns whether this process finds the store's subdirectory at its path. Creates nothing. */
bool pm_identity_is_found(pm_client *client, uint32_t index);

/* Returns whether any sealed object may have a copy in directory `index`. */
bool pm_identity_has_objects(const pm_client *client, uint32_t index);

/* Files with a lower number were written to a subdirectory that has been replaced. */
uint64_t pm_identity_first_file(const pm_client *client, uint32_t index);

/* Makes the subdirectory at the path the store's, and creates it if necessary. The caller must know that no process is left
 * behind by that. Returns 0, or -1 with errno. */
int pm_identity_replace(pm_client *client, uint32_t index);

/* Call before writing to spill directory `index`. Creates the subdirectory if it was deleted. Errors: SPILL, DESTROYED. */
int32_t pm_identity_check(pm_client *client, uint32_t index);

/* Like pm_identity_check, but succeeds if any of the directories can be used. */
int32_t pm_identity_check_any(pm_client *client);

/* Returns whether directory `index` has files that this process cannot remove, but another one may. */
bool pm_identity_is_hidden(pm_client *client, uint32_t index);

/* Returns the error for a spill file that is missing (`damage` is NULL) or has wrong contents: LOST if that is so for every
 * process, and otherwise SPILL. */
int32_t pm_identity_file_error(pm_client *client, uint64_t number, const char *damage);

#endif
