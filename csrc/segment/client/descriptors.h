/* descriptors.h - the file descriptors of a client.
 *
 * Other code in the process may close one by mistake, after which its number may refer to another file. So slow
 * paths get their descriptors from these functions, which check the file's identity and reopen the store's file if
 * needed. They never touch the other file.
 *
 * The lock on the client's byte does not depend on a descriptor: a mapping of the lock file holds it for the life of
 * the process. */
#ifndef PM_SEGMENT_DESCRIPTORS_H
#define PM_SEGMENT_DESCRIPTORS_H

#include "segment/client/client.h"
#include "platform/files/file.h"

static inline pm_file_id pm_client_file_id(const pm_client *client) {
	return (pm_file_id){.device = client->file.device, .inode = client->file.inode};
}

/* Returns a descriptor for resizing, allocating and mapping the store's file. Returns -1 with EBADF if the
 * descriptor was lost and the path now refers to another file. Async-signal-safe. */
int pm_store_fd(const pm_client *client);

/* Like pm_store_fd, but its open file description holds no lock, so it can probe other clients' locks. */
int pm_probe_fd(const pm_client *client);

/* Returns the socket that sends wake-ups, or -1 with errno. */
int pm_wake_sender_fd(const pm_client *client);

/* Returns the error to report when a descriptor cannot be recovered. */
int32_t pm_descriptor_lost(const pm_client *client);

/* Keeps the file lock that shows this client is alive until pm_lock_file_drop or process exit, even if its descriptor
 * is closed. Errors: NO_MEMORY, SYSTEM. */
int32_t pm_lock_file_keep(pm_client *client);
void pm_lock_file_drop(pm_client *client);

/* Closes the descriptors that are unneeded or can be reopened. Called when the process runs out of descriptors. */
void pm_descriptors_release_spare(pm_client *client);

/* Closes all descriptors that still belong to the client. */
void pm_descriptors_close(pm_client *client);

#endif
