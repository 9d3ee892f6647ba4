/* bulk_write.h - reserves and fills large parts of the heap, on several threads (platform/threads/parallel.h).
 *
 * File calls are the cheapest way to allocate and to fill new pages: they neither zero nor map them. But the kernel
 * runs only one of them per file at a time, whereas page faults run in parallel. So the calling thread works through
 * the file, and the helpers through the writable mapping. Huge pages are cheaper than either. */
#ifndef PM_SEGMENT_BULK_WRITE_H
#define PM_SEGMENT_BULK_WRITE_H

#include "segment/client/client.h"

#define PM_BULK_BYTES (4u << 20) /* minimum size of an object whose pages are reserved in parallel */

/* Where to write an object's bytes. */
typedef struct pm_destination {
	pm_client *client;
	uint8_t *to;   /* the object's first byte, in any writable mapping */
	uint64_t at;   /* its offset in the heap */
	uint64_t cold; /* offset in the object at which its never-written pages begin */
} pm_destination;

/* Returns where a heap should end that grows to at least `to` bytes, so that its last huge page is complete. */
uint64_t pm_bulk_end(const pm_client *client, uint64_t to);

/* Tries to allocate the pages of the heap's bytes [from, to) without changing their contents, if that pays for an object of
 * this size. Returns false if the caller must reserve them in the ordinary way, which also reports why that fails. Call it
 * without the lock. */
bool pm_bulk_reserve(pm_client *client, uint64_t from, uint64_t to, uint64_t object_bytes);

/* Copies `bytes` bytes to `offset` in the object, or writes zeros if `from` is NULL. The pages must be reserved. */
void pm_bulk_write(const pm_destination *destination, uint64_t offset, const uint8_t *from, uint64_t bytes);

#endif
