/* idle_mappings.h - keeps the unwritten OBJECT mappings of reads for a second after their last lease. Without huge
 * pages, scanning an object through a new mapping takes four times as long as through one whose pages are mapped.
 *
 * Like HEAP, an idle mapping shows a range of the file, so it serves whichever object has exactly that extent. No view
 * points into it. Any thread may claim one without a lock, by changing its kind from IDLE to TAKEN. */
#ifndef PM_SEGMENT_IDLE_MAPPINGS_H
#define PM_SEGMENT_IDLE_MAPPINGS_H

#include "segment/client/client.h"

/* Makes an OBJECT mapping idle. Requires the lock. */
void pm_idle_mapping_add(pm_client *client, uint32_t index);

/* Claims an idle mapping of this range of the client's file. Returns its row, as pm_mapping_reserve does, or 0. */
uint32_t pm_idle_mapping_take(const pm_client *client, uint64_t at, uint64_t bytes);

/* Unmaps the first idle mapping at or after row `from`. Returns its row, as pm_mapping_reserve does, or 0. */
uint32_t pm_idle_mapping_evict(uint32_t from);

/* Unmaps the idle mappings of a client, or of all if it is NULL. Returns whether there were any. */
bool pm_idle_mappings_drop(const pm_client *client);

/* Unmaps the client's mappings that have been idle for long. The notifier thread calls it, without the lock. */
void pm_idle_mappings_expire(pm_client *client);

#endif
