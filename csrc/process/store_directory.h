/* store_directory.h - locks the directory of a store's file against other processes that create or destroy stores in
 * it. */
#ifndef PM_PROCESS_STORE_DIRECTORY_H
#define PM_PROCESS_STORE_DIRECTORY_H

#include "segment/client/client.h"

typedef struct pm_store_directory {
	int dir_fd, lock;
} pm_store_directory;

/* Returns the base name of the client's file. */
const char *pm_store_file_name(const pm_client *client);

/* Locks the directory that contains the store's file. Errors: LOCK_TIMEOUT, SYSTEM. */
int32_t pm_store_directory_lock(pm_client *client, pm_store_directory *at);

/* Returns false with errno set if the directory cannot be locked within `timeout_ns`. */
bool pm_store_directory_try_lock(pm_client *client, uint64_t timeout_ns, pm_store_directory *at);

void pm_store_directory_unlock(const pm_store_directory *at);

/* Returns whether the store's file name still refers to the file that this client opened. Looks the name up relative to
 * `dir_fd`, because the full path may exceed PATH_MAX. */
bool pm_store_is_linked(const pm_client *client, int dir_fd);

#endif
