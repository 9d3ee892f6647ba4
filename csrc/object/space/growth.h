/* growth.h - reserves the pages of the tables and the heap before they are used, so that a full file system is an error
 * and not a SIGBUS. */
#ifndef PM_OBJECT_GROWTH_H
#define PM_OBJECT_GROWTH_H

#include "segment/client/client.h"

/* Each of the next four releases the lock around the system call, then publishes the newly reserved range unless
 * another process already has. After a trim in between, some of the pages may be gone again, so it publishes nothing and
 * lets the caller retry. Sets *locked to false if the lock could not be reacquired. */
int32_t pm_space_grow_entries(pm_client *client, bool *locked);
int32_t pm_space_grow_nodes(pm_client *client, bool *locked);

/* Grows the committed part of the heap by one step, for an object of `granules` that needs a heap of `min`. */
int32_t pm_space_grow_heap(pm_client *client, uint32_t granules, uint32_t min, bool *locked);

/* Reserves the pages of the holes that the last allocation ran into. */
int32_t pm_space_fill_holes(pm_client *client, uint32_t granules, bool *locked);

/* Grows the table of heap nodes until `spare` nodes are unused, or the table has its maximum size. Errors: NO_SPACE;
 * LOCK_TIMEOUT, with *locked false. */
int32_t pm_space_reserve_nodes(pm_client *client, uint32_t spare, bool *locked);

/* Allocates the promise tables if needed. Errors: NO_SPACE; LOCK_TIMEOUT, with *locked false. */
int32_t pm_space_reserve_promises(pm_client *client, bool *locked);

/* Allocates the checksum table and enables checksums if needed. Errors: NO_SPACE; LOCK_TIMEOUT, with *locked false. */
int32_t pm_space_reserve_sums(pm_client *client, bool *locked);

/* Allocates the table of tombstones for this client's lane. Needs no lock. Returns 0 or an error. */
int32_t pm_space_reserve_tombstones(pm_client *client);

/* Allocates file space for the given ranges of table entries and heap nodes. Needs no lock. Returns 0 or an error. */
int32_t pm_space_reserve_tables(pm_client *client, uint32_t entries_from, uint32_t entries_to, uint32_t nodes_from,
                                uint32_t nodes_to);

/* Allocates file space for the heap's granules [from, to). Returns 0 or an error. */
int32_t pm_space_commit(const pm_client *client, uint32_t from, uint32_t to);

#endif
