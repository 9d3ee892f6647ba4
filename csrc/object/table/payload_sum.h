/* payload_sum.h - checksums of in-memory payloads, for stores opened with PLASMID_OPEN_CHECKSUM.
 *
 *   word of a slot   [ tag of the object's id : 32 | checksum of its payload : 32 ]
 *
 * The word is written atomically before the object is SEALED. A word with a different tag belongs to an earlier
 * object in the slot, so words never need clearing and a crash in the middle of a seal is harmless. Objects sealed
 * before checksums were enabled have no word, and neither do shared structures, which are mutable.
 *
 * The checksum is the one used for spill files, folded to 32 bits. So spilling an object also verifies it, and
 * restoring it supplies a missing word. */
#ifndef PM_OBJECT_PAYLOAD_SUM_H
#define PM_OBJECT_PAYLOAD_SUM_H

#include "platform/cpu/atomic.h"
#include "segment/client/client.h"

/* Returns true if checksums are enabled. They are never disabled again. */
static inline bool pm_sums_enabled(const pm_client *client) {
	return __builtin_expect(pm_load_relaxed(&client->super->sums) == PM_SUMS, 0);
}

/* Computes and stores the payload checksum of a draft, or of a preallocated entry that a put has taken. Does not need
 * the lock. */
void pm_sum_write(pm_client *client, uint32_t slot);

/* Like pm_sum_write, if the store has checksums and the object is in memory. */
static inline void pm_sum_write_if_wanted(pm_client *client, uint32_t slot) {
	if (pm_sums_enabled(client) && !pm_oversize(client, pm_entry_at(client, slot)))
		pm_sum_write(client, slot);
}

/* Stores an already computed payload checksum for the object. */
void pm_sum_set(const pm_client *client, uint32_t slot, uint64_t sum);

/* Removes the stored checksum of an object whose payload is about to change. */
void pm_sum_clear(const pm_client *client, uint32_t slot);

/* Returns the object's stored checksum word (tag and checksum), or 0 if it has none. */
uint64_t pm_sum_of(const pm_client *client, uint32_t slot);

/* Returns true if `sum` matches `word`, a stored checksum from pm_sum_of. A `word` of 0 (no checksum) matches
 * anything. */
bool pm_sum_matches(uint64_t word, uint64_t sum);

/* Computes the checksum of `bytes` bytes of the heap, starting at granule `start`. */
uint64_t pm_sum_compute(pm_client *client, uint32_t start, uint64_t bytes);

#endif
