/* copied_store.h - recognizes a store whose file was copied while it was in use.
 *
 * A copy takes time, so its tables may describe other objects than its heap holds. No check can find that afterwards.
 * The sign is a client record that names another file: by its inode number or, because those repeat, by the birth time
 * in the superblock. A process that was killed leaves the same record as one that was writing, and a process
 * that attaches after the records were copied leaves none. */
#ifndef PM_PROCESS_COPIED_STORE_H
#define PM_PROCESS_COPIED_STORE_H

#include "segment/client/client.h"

/* Call before pm_attach. Fails with BAD_SEGMENT for such a copy and changes nothing, unless `flags` has
 * PLASMID_OPEN_ACCEPT_COPY. The stored data of 0.9 and earlier must open, so that only sets `copied_in_use`. */
int32_t pm_copied_store_check(pm_client *client, const char *directory, const char *name, uint32_t flags);

#endif
