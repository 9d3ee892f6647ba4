/* reservation.h - slots and extents that a store preallocates, so that small puts are lock-free.
 *
 * Two processes putting small objects would otherwise spend most of their time bouncing the lock and its cache
 * lines. So a store that puts often reserves a batch of slots and extents in one critical section. These entries are
 * CREATED and fully initialized, but empty. No other process knows their ids, so a put can fill one and publish it
 * with a single store to its word:
 *
 *   (absent) --fill, under the lock--> reserved --take--> taken --put--> SEALED
 *                                         \--revoked for space (under the lock), or its creator exits--> (absent)
 *
 * Taking and revoking are both a compare-and-swap on the word. Other lock holders do nothing else with the entry
 * until it is sealed. Reserved entries are included in the object count, so inspections subtract the number kept in
 * each client's record.
 *
 * While processes compete for the lock, named puts use these entries too, and so do larger sizes. The extents that a
 * thread frees in its lane become entries again; see object/lanes/recycle.h.
 *
 * A store has one reservation per size and belongs to one thread, so the reservation itself needs no lock. */
#ifndef PM_OBJECT_RESERVATION_H
#define PM_OBJECT_RESERVATION_H

#include "segment/client/client.h"

/* Returns how many entries of this size a store may preallocate. Larger sizes get fewer, so that none takes more bytes. */
static inline uint32_t pm_preallocation_batch(uint32_t granules) {
	return granules <= PM_PREALLOCATION_SIZES ? PM_PREALLOCATION_SLOTS
	                                          : PM_PREALLOCATION_SLOTS * PM_PREALLOCATION_SIZES / granules;
}

/* Counts a put of this many granules. Returns whether the store should reserve entries of this size. */
bool pm_preallocation_wanted(plasmid_store *store, uint32_t granules);

/* Preallocates at least one entry for puts of this size, and more if space is plentiful. Requires the lock, and sets
 * *locked to false if it had to release the lock and could not retake it. Returns 0, or the error from allocating the
 * first entry. */
int32_t pm_preallocation_fill(plasmid_store *store, uint32_t granules, bool *locked);

/* Like pm_preallocation_fill, for a put that does not need the entries itself: does nothing unless they are wanted, used up
 * and space is plentiful. Fails only if the lock was lost. */
int32_t pm_preallocation_refill(plasmid_store *store, uint32_t granules, bool *locked);

/* Returns the store's count of entries of this size. */
static inline uint32_t pm_preallocation_count(const plasmid_store *store, uint32_t granules) {
	return store->preallocations[granules - 1].count;
}

/* Returns true if the store puts objects of this size often, and may preallocate another entry for them. */
bool pm_preallocation_has_room(plasmid_store *store, uint32_t granules);

/* Publishes the filled entry in the token's slot as preallocated. Requires the lock or the lane. */
void pm_preallocation_add(plasmid_store *store, uint32_t granules, uint32_t token);

/* Takes an entry of this size, and returns its token, or 0. The caller seals the entry with a handle, and then calls
 * pm_preallocation_used. */
uint32_t pm_preallocation_take(plasmid_store *store, uint32_t granules);
static inline void pm_preallocation_used(pm_client *client, pm_token *at) {
	at->kind = PM_TOKEN_HANDLE;
	pm_add(&client->records[client->slot].preallocated, -1);
}

/* Puts an object into a preallocated entry without taking the lock. The payload is the first `bytes` bytes of the
 * store's exchange buffer, and must fit in `granules`. Returns the handle's token, or 0 if no entry is left. */
uint32_t pm_preallocation_put(plasmid_store *store, uint32_t granules, uint32_t bytes);

/* Revokes the entries of a store that may belong to another thread. Requires the lock. */
void pm_preallocation_revoke_store(const plasmid_store *store);

/* Releases all reserved entries of a store that is being closed. Requires the lock. */
void pm_preallocation_end(plasmid_store *store);

#endif
