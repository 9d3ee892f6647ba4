/* holder_bits.h - leases and handles. The segment has one bit per object, client and kind. The number of leases and
 * handles is in the memory of each process.
 *
 * bit(slot, client) == (count(slot) of that client > 0), for each kind.
 *
 * Only the first and the last one change the segment, each by one store, so the primary data is always consistent.
 * Under the lock. */
#ifndef PM_OBJECT_HOLDER_BITS_H
#define PM_OBJECT_HOLDER_BITS_H

#include "platform/atomic.h"
#include "segment/client.h"

void pm_lease_add(pm_client *client, uint32_t slot, uint32_t count);
/* Like pm_lease_add, for bytes that the caller uses in the core's own mapping (PM_MAPPING_FIXED). The object does not
 * move to private memory until the lease ends. */
void pm_lease_add_fixed(pm_client *client, uint32_t slot);
void pm_handle_add(pm_client *client, uint32_t slot);

/* Return true if this was the last one of this process. The caller then calls pm_update_retention. */
bool pm_lease_drop(pm_client *client, uint32_t slot);
bool pm_handle_drop(pm_client *client, uint32_t slot);

/* Notes that this process gets a lease or handle on the slot, so that pm_held_objects looks there. */
static inline void pm_held_block_use(pm_client *client, uint32_t slot) {
	uint8_t *block = &client->held_blocks[slot >> client->held_shift];
	if (pm_load_relaxed(block) == 0)
		pm_store_relaxed(block, 1);
}

/* Counts the objects that this process leases, and those that it has handles on. */
void pm_held_objects(pm_client *client, uint32_t *leased, uint32_t *handled);

bool pm_leased(const pm_client *client, uint32_t slot);
bool pm_handled(const pm_client *client, uint32_t slot);
uint32_t pm_lease_clients(const pm_client *client, uint32_t slot);
uint32_t pm_handle_clients(const pm_client *client, uint32_t slot);

/* The words of both kinds are neighbours. It is inline because a put into a full store calls it twice. */
static inline bool pm_leased_or_handled(const pm_client *client, uint32_t slot) {
	const uint64_t *words = pm_leases_at(client, slot), *end = words + 2 * client->plan.holder_words;
	uint64_t all = 0;
	for (; words != end; words += 2)
		all |= pm_load_relaxed(&words[0]) | pm_load_relaxed(&words[1]);
	return all != 0;
}

/* Ends all leases and handles of the client with that record on the object. Returns true if there were any. */
bool pm_holder_clear(pm_client *client, uint32_t slot, uint32_t record);

#endif
