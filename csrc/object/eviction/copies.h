/* copies.h - evicts local copies of other nodes' objects. When space runs out and nothing is evictable, copies are
 * dropped, oldest first, before any other retained object is touched. A dropped copy returns to PROMISED, and the
 * next reader fetches it again. */
#ifndef PM_OBJECT_EVICTION_COPIES_H
#define PM_OBJECT_EVICTION_COPIES_H

#include "segment/client/client.h"

/* Drops one local copy of a remote object that has no views. If `own` is set, considers only copies charged to this
 * client's quota. Returns false if it found none. Requires the lock. */
bool pm_evict_copy(pm_client *client, bool own);

#endif
