/* free_pages.h - returns the memory of free heap space to the system, and steers allocations to memory that is still
 * there.
 *
 * Every few seconds, a sweep (process/housekeeping.h) returns the chunks (segment/pages/chunk_map.h) that are idle, and
 * then marks the free chunks as idle. An allocation clears the mark, so space that is reused between sweeps keeps its
 * pages. Free space at the end of the heap is returned by shrinking the heap, and any other by punching holes.
 *
 * All functions require the lock. */
#ifndef PM_OBJECT_FREE_PAGES_H
#define PM_OBJECT_FREE_PAGES_H

#include "segment/pages/chunk_map.h"

/* Another process may be reserving pages without the lock. Call this before a punch, to make it start over. */
static inline void pm_trims_count(pm_client *client) {
	pm_store_relaxed(&client->super->trims, client->super->trims + 1);
}

/* Frees the memory of the bytes [from, to) of the store's file. Returns 1 on success, 0 if the file system does not
 * support this, or an error. */
int32_t pm_pages_punch(pm_client *client, uint64_t from, uint64_t to);

/* Marks exactly the free chunks as idle. */
void pm_free_pages_mark_idle(pm_client *client);

/* Returns one step of free space to the system, to keep the critical section short: only idle chunks if `idle_only` is
 * set. Adds the number of bytes to *bytes. Returns 1 if there may be more, 0 if not, or an error. */
int32_t pm_free_pages_return(pm_client *client, bool idle_only, uint64_t *bytes);

/* Returns the pages beyond the first `granules` of the heap to the system. Returns false if any of them is in use. */
bool pm_free_pages_limit(pm_client *client, uint32_t granules);

/* Punches one step of the space that should have no pages: the holes, and then what lies beyond the heap's end. Starts
 * at the granule *cursor, and advances it. Returns like pm_free_pages_return. */
int32_t pm_free_pages_punch_missing(pm_client *client, uint32_t *cursor);

/* Frees the memory behind the heap's byte range [from, to), skipping any part below the heap's committed size. Takes
 * the lock. Errors: LOCK_TIMEOUT, SYSTEM. */
int32_t pm_free_pages_punch(pm_client *client, uint64_t from, uint64_t to);

/* Call for a newly allocated extent. Returns true and clears its idle marks, or false if it overlaps a hole. */
bool pm_free_pages_use_slow(pm_client *client, uint32_t node);
static inline bool pm_free_pages_use(pm_client *client, uint32_t node) {
	return __builtin_expect(client->super->chunks.has_marks == 0, 1) || pm_free_pages_use_slow(client, node);
}

/* Finds free space that overlaps no hole. Returns the node of the free extent and sets *start, or returns 0. */
uint32_t pm_free_pages_find(const pm_client *client, uint32_t granules, uint32_t align, uint32_t *start);

#endif
