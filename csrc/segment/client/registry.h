/* registry.h - the segments that this process has attached to. */
#ifndef PM_SEGMENT_REGISTRY_H
#define PM_SEGMENT_REGISTRY_H

#include "segment/client/client.h"

#define PM_REGISTRY_SIZE (1u << 20)

/* Protects creating, finding, attaching and detaching clients. Deallocators, and threads with the store's lock, must
 * not take it. */
extern pm_mutex pm_registry_mutex;

/* Returns the client with this index (possibly detached), or NULL if the index was never used. Needs no mutex,
 * because registered clients are never freed and keep their index. */
pm_client *pm_registry_at(uint32_t index);

/* Returns the highest index in use. */
uint32_t pm_registry_last(void);

/* The caller of pm_registry_find, pm_registry_add and pm_registry_hide must hold pm_registry_mutex. */
pm_client *pm_registry_find(uint64_t device, uint64_t inode);
int32_t pm_registry_add(pm_client *client);
/* Hides a client from lookups. Deallocators can still reach it by index. */
void pm_registry_hide(pm_client *client);

/* Calls `visit` for each client that is not hidden. Does not take the mutex, so a forked child can call it. */
void pm_registry_each(void (*visit)(pm_client *));

#endif
