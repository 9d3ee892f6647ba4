/* privatize.h - reclaims the space of objects that are retained only by this process's views.
 *
 * JavaScript can keep a view reachable long after its last use, for example in an async function's frame, so garbage
 * collection does not release it. When the heap is full of such objects, they are evicted and their views are moved
 * to private memory (segment/views/view_mapping.h):
 *
 *   SEALED --removed--> GONE, leased --mappings replaced by copies--> GONE, leased, 0 granules
 *
 * The extent is then free. A crash at any point leaves a GONE object leased by a dead client. */
#ifndef PM_OBJECT_PRIVATIZE_H
#define PM_OBJECT_PRIVATIZE_H

#include "segment/client/client.h"

/* Makes room for the last failed allocation by moving views to private memory, up to `limit` bytes in total. Requires
 * the lock, but releases it while copying. `store` is the calling store's index. Returns the number of objects moved,
 * NO_MEMORY (see plasmid_privatize), or a lock error with *locked set to false. */
int32_t pm_privatize(pm_client *client, uint32_t store, uint64_t limit, bool *locked);

#endif
