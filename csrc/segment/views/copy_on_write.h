/* copy_on_write.h - writes through views, which stay private to this process; see view_mapping.h */
#ifndef PM_SEGMENT_COPY_ON_WRITE_H
#define PM_SEGMENT_COPY_ON_WRITE_H

#include "segment/client/client.h"
#include "segment/layout/entry.h"
#include "segment/views/mapping_table.h"
#include "platform/cpu/atomic.h"

/* The extent of an object, in bytes of the heap. */
typedef struct pm_heap_range {
	uint64_t at, bytes;
} pm_heap_range;

/* Returns the byte range of the object's extent, or an empty range if it is outside the heap. Callers remap this range,
 * so a damaged entry must not make them overwrite unrelated memory. */
static inline pm_heap_range pm_heap_range_of(const pm_client *client, uint32_t slot) {
	uint64_t extent = pm_load_relaxed(&pm_entry_at(client, slot)->extent);
	pm_heap_range in_heap = {.at = pm_to_bytes(client, pm_packed_extent_start(extent)),
	                         .bytes = pm_to_bytes(client, pm_packed_extent_granules(extent))};
	return in_heap.at + in_heap.bytes <= pm_capacity(client) ? in_heap : (pm_heap_range){0, 0};
}

/* Returns true if the object shares no page with another object. */
bool pm_mapping_owns_pages(const pm_client *client, uint32_t slot);

/* Makes the object in `slot` copy-on-write in the mapping `seen`. This process must hold a lease on it. Returns 0 or
 * an errno. Called from the signal handler, which then retries the faulting instruction. */
int pm_mapping_copy_on_write(const pm_mapping *seen, uint32_t slot);

/* Counts objects whose part of the client's heap mapping has become private, or with a negative number, shared again. */
void pm_cow_count_in_heap(pm_client *client, int32_t objects);

/* Returns true if new reads must stay out of the heap mapping, because this process has too many of those, or could have
 * after writes to the views that it holds. Requires the lock. */
bool pm_cow_is_at_limit(const pm_client *client);

/* Waits briefly while another thread finishes changing a mapping. Sleeps instead of spinning, because that thread may
 * have a lower priority. */
void pm_cow_wait(void);

/* Handles SIGBUS in a mapping of a file on disk: maps zeros over the faulting page and marks the mapping copy-on-write.
 * Returns false if out of memory. Called from the signal handler. */
bool pm_mapping_zero_page(const pm_mapping *seen, uintptr_t address);

/* Returns true if part of the draft's mapping was replaced with zeros, losing bytes written to it. */
bool pm_mapping_was_zeroed(const pm_client *client, uint32_t slot);

#endif
