/* last_files.h - the last client to leave a store removes the files that nobody needs.
 *
 * What a process holds when it exits is released by whoever reaps it. If there is nobody, its files would stay on the disk
 * until the store is opened again, which may be never. */
#ifndef PM_PROCESS_LAST_FILES_H
#define PM_PROCESS_LAST_FILES_H

#include "segment/client/client.h"

/* Call it without the lock, once the client is no longer active. Gives up if another one is, or if the lock is stuck. */
void pm_last_files_remove(pm_client *client);

#endif
