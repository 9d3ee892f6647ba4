/* segment.h - creates and opens a store's file.
 *
 * A new file is fully initialized before it is linked into the directory. An existing file is used only after its plan
 * has been validated. */
#ifndef PM_PROCESS_SEGMENT_H
#define PM_PROCESS_SEGMENT_H

#include "segment/client/client.h"

/* A flag for pm_segment_open, beside those of plasmid.h: opens a store with any sharing number, and leaves that as it is.
 * The client cannot attach then, but can destroy the store. */
#define PM_OPEN_ANY_SHARING (1u << 31)

/* Builds the path of a store's file and sets *path to it; the caller must free it. On error (BAD_NAME, NO_MEMORY),
 * *path is unchanged. */
int32_t pm_segment_path(const char *directory, const char *name, char **path);

/* Opens or creates the store's file and sets up the client's descriptors, mappings and pointers, without attaching the
 * client. Errors: BAD_NAME, BAD_SEGMENT, VERSION, NO_SPACE, NO_STORE, LOCK_TIMEOUT, SYSTEM, INVALID. */
int32_t pm_segment_open(const char *directory, const char *name, const plasmid_options *options, pm_client *client);

/* Destroys the store if it was created with PLASMID_OPEN_LAST_CLOSE and no process has it open. Returns whether it did.
 * `client` must not be attached. */
bool pm_segment_destroy_if_unused(pm_client *client);

/* Cleans up after an open that failed with `error`, and returns that error. Also calls pm_segment_destroy_if_unused, so
 * that a temporary store that this open created is not left behind. */
int32_t pm_segment_abort_open(pm_client *client, int32_t error);

/* Unmaps and closes the file. */
void pm_segment_close(pm_client *client);

/* Marks the store as destroyed and unlinks its file. Returns 0, LOCK_TIMEOUT or SYSTEM; after an error, the next
 * process to open the store removes the file. */
int32_t pm_segment_destroy(pm_client *client);

/* Removes the store's file when this build cannot open it, because it is damaged or has another layout. Returns 0,
 * BAD_SEGMENT (not a file owned by this user), LOCK_TIMEOUT or SYSTEM. */
int32_t pm_segment_remove(pm_client *client);

#endif
