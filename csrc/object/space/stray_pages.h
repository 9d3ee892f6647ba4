/* stray_pages.h - accounts for the memory of the store's file, and returns the pages that the segment has no record of.
 *
 * Pages are reserved before they are recorded, and struck from the record before they are punched, so that recorded
 * space always has memory. A process that dies or fails in between leaves *stray* pages, and so does a lock-free reader
 * that touches returned space. The file system's count of the file's blocks reveals them all.
 *
 * All functions require the lock, except where noted. */
#ifndef PM_OBJECT_STRAY_PAGES_H
#define PM_OBJECT_STRAY_PAGES_H

#include "segment/client/client.h"

/* Returns the memory of the whole file, or 0 if the file system does not report it. Needs no lock. */
uint64_t pm_allocated_bytes(const pm_client *client);

/* These return the recorded memory of the heap, and of everything else. */
uint64_t pm_committed_bytes(const pm_client *client);
uint64_t pm_metadata_bytes(const pm_client *client);

/* Returns the size of the stray pages, including those that a live process is about to record. It is 0 for an amount
 * that rounding could explain. */
uint64_t pm_stray_bytes(const pm_client *client);

/* Releases the lock in order to reserve pages, which pm_stray_pages_return then leaves alone. */
void pm_reserving_begin(pm_client *client);

/* Reacquires the lock, and sets *locked. Returns the error if that fails, and otherwise `result`. */
int32_t pm_reserving_end(pm_client *client, int32_t result, bool *locked);

/* Punches one step of the unrecorded space. *cursor and *bytes are 0 for the first step. Adds the number of bytes to *bytes. Returns
 * 1 if there may be more, 0 if not, or an error. */
int32_t pm_stray_pages_return(pm_client *client, uint32_t *cursor, uint64_t *bytes);

#endif
