/* closed_stores.h - reclaims the memory of closed stores and detached clients.
 *
 * An application may hold on to a closed Store and keep calling it, so a plasmid_store lives until the garbage
 * collector finalizes the buffer that represents it (plasmid_drop). A client lives until no plasmid_store refers to it
 * and the deallocators of all its tokens have run. Client structs and their registry indexes are recycled but never
 * freed, because a deallocator still reads the struct's last fields after pushing its token. All functions here require
 * the registry mutex. */
#ifndef PM_PROCESS_CLOSED_STORES_H
#define PM_PROCESS_CLOSED_STORES_H

#include "segment/client/client.h"

/* Returns a blank client, recycled if possible, or NULL if out of memory. */
pm_client *pm_client_new(void);

/* Queues a detached (or never attached) client for reuse. */
void pm_client_recycle(pm_client *client);

/* Processes the stores that were garbage collected since the last call, and frees the stores and clients that are no
 * longer needed. */
void pm_closed_stores_free(void);

/* Called once a store is fully closed. Frees it now if the garbage collector has finalized it, and otherwise later. */
void pm_store_release(plasmid_store *store);

#endif
