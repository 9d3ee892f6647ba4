/* holder_bits.h - leases and handles. The segment has one bit per object, client and kind; the counts are kept in
 * each process's own memory.
 *
 * A client's bit is set while its count for the slot is positive, with one exception: a put into a preallocated entry
 * records its handle in pm_entry.inline_handle instead, if the client's index fits. Several slots share a cache line of
 * bits, so processes that put unrelated objects would otherwise write to the same lines.
 *
 * Only the first acquire and the last release touch the segment, each with a single store, so the primary data is
 * always consistent. Changes require the lock, or the object's latch in a lane. */
#ifndef PM_OBJECT_HOLDER_BITS_H
#define PM_OBJECT_HOLDER_BITS_H

#include "platform/cpu/atomic.h"
#include "segment/client/client.h"

void pm_lease_add(pm_client *client, uint32_t slot, uint32_t count);
/* Like pm_lease_add, for a caller that accesses the object through the core's writable mapping (PM_MAPPING_FIXED). The
 * object cannot be moved to private memory while this lease exists. */
void pm_lease_add_fixed(pm_client *client, uint32_t slot);
void pm_handle_add(pm_client *client, uint32_t slot);
/* Like pm_handle_add, for a preallocated entry that this thread has taken. Needs no lock, because no other process can
 * have a handle on it yet. */
void pm_handle_add_inline(plasmid_store *store, uint32_t slot);

/* Each drops one lease or handle, and returns true if it was this process's last on the object. The caller must then
 * call pm_update_retention. */
bool pm_lease_drop(pm_client *client, uint32_t slot);
bool pm_handle_drop(pm_client *client, uint32_t slot);

/* Flags the block of slots that contains `slot` as one in which this process holds objects, so that
 * pm_reap_prepare scans it. */
static inline void pm_held_block_use(pm_client *client, uint32_t slot) {
	uint8_t *block = &client->held.blocks[slot >> client->held.block_shift];
	if (pm_load_relaxed(block) == 0)
		pm_store_relaxed(block, 1);
}

/* Returns what `held.handled` lacks, modulo 2^32: each store counts its lock-free puts itself, so that they need no atomic
 * addition. Call it without the lock. */
uint32_t pm_inline_handles_added(const pm_client *client);

static inline uint32_t pm_inline_handle(const pm_client *client, uint32_t slot) {
	return pm_load_relaxed(&pm_entry_at(client, slot)->inline_handle);
}

/* Returns one 64-bit word of the bitmap of clients that have a handle on the object, including the inline one. */
uint64_t pm_handle_bits(const pm_client *client, uint32_t slot, uint32_t word);

bool pm_leased(const pm_client *client, uint32_t slot);
bool pm_handled(const pm_client *client, uint32_t slot);
uint32_t pm_lease_clients(const pm_client *client, uint32_t slot);
uint32_t pm_handle_clients(const pm_client *client, uint32_t slot);

/* Returns true if any client has a lease or a handle on the object. The two bitmaps are adjacent, so one loop covers
 * both. Inline because a put into a full store calls it twice. */
static inline bool pm_leased_or_handled(const pm_client *client, uint32_t slot) {
	if (pm_inline_handle(client, slot) != 0)
		return true;
	const uint64_t *words = pm_leases_at(client, slot), *end = words + 2 * client->plan.holder_words;
	uint64_t all = 0;
	for (; words != end; words += 2)
		all |= pm_load_relaxed(&words[0]) | pm_load_relaxed(&words[1]);
	return all != 0;
}

/* Clears the lease and handle of the client at index `record`. Returns true if it had either. */
bool pm_holder_clear(pm_client *client, uint32_t slot, uint32_t record);

/* Clears the leases and handles of all clients that are not in the bitmap `kept`. */
void pm_holders_restrict(pm_client *client, uint32_t slot, const uint64_t *kept);

/* Clears all leases and handles. */
void pm_holders_reset(pm_client *client, uint32_t slot);

#endif
