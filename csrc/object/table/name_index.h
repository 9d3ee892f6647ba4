/* name_index.h - maps names to slots. Ids need no index, because a ref contains its slot and objects never change
 * slots.
 *
 * The index is a chained hash table with its bucket heads in the segment. It grows by linear hashing, one bucket at
 * a time, so its size follows the number of names rather than the number of slots. The low bits of a hash select the
 * bucket, with one bit fewer if that bucket does not exist yet. A new bucket is split off the one with the same low
 * bits.
 *
 * Writers hold the lock, or lock one chain from their lane. Readers may search without it, but a chain can change under them, so a miss is inconclusive
 * and must be repeated under the lock. A hit is validated against the entry's word. */
#ifndef PM_OBJECT_NAME_INDEX_H
#define PM_OBJECT_NAME_INDEX_H

#include "segment/client/client.h"

void pm_index_clear(pm_client *client);

/* These hash functions are seeded per store, so results differ between stores. */
uint64_t pm_string_hash(const pm_client *client, const uint8_t *text, uint32_t bytes);
uint32_t pm_name_hash(const pm_client *client, const uint8_t *name, uint32_t bytes);

/* Adds the name of the object in `slot` to the index. `hash` is the name's pm_name_hash. */
void pm_index_add_name(pm_client *client, uint32_t slot, uint32_t hash);
void pm_index_remove_name(pm_client *client, uint32_t slot);

/* Removes a name that a batch is about to replace, and sets the entry's `name_next` to PM_NAME_WITHDRAWN. Lock-free readers
 * must then take the lock to learn which object has the name. A rebuild undoes this. */
#define PM_NAME_WITHDRAWN UINT32_MAX
void pm_index_withdraw_name(pm_client *client, uint32_t slot);

/* Adds the number of names that lanes have bound, modulo 2^32, and grows the index accordingly. */
void pm_index_count_names(pm_client *client, uint32_t added);

/* Loads the entries that adding up to PM_PREFETCHED_NAMES names will visit into the CPU's cache. Lock-free. */
#define PM_PREFETCHED_NAMES 16u
void pm_index_prefetch(const pm_client *client, const uint32_t *hashes, uint32_t count);

/* Merges buckets until there are at most `count`. */
void pm_index_shrink(pm_client *client, uint32_t count);

/* For a thread in a lane (object/lanes/lane.h): lock and unlock the chain of this hash. The lock is a bit in the chain's
 * head, so it needs no cache line of its own. pm_chain_lock returns false if the chain stays locked for a moment. */
bool pm_chain_lock(pm_client *client, uint32_t hash);
void pm_chain_unlock(pm_client *client, uint32_t hash);

/* Links `fresh` into the locked chain in place of `old`, with one store. Either may be 0. The caller updates their
 * `named` flags and the count of names. */
void pm_chain_replace(pm_client *client, uint32_t hash, uint32_t old, uint32_t fresh);

/* Returns the slot of the object that has this name, or of the draft that has reserved it, or 0. Requires the lock, or
 * that of the chain. */
uint32_t pm_index_find_name(const pm_client *client, const uint8_t *name, uint32_t bytes, uint32_t hash);

/* Lock-free form of pm_index_find_name; a result of 0 is inconclusive. */
uint32_t pm_index_find_name_optimistic(const pm_client *client, const uint8_t *name, uint32_t bytes, uint32_t hash);

/* Like pm_index_find_name_optimistic, but compares only the hash and length, so it may find a different name. */
uint32_t pm_index_guess_name(const pm_client *client, uint32_t bytes, uint32_t hash);

/* Returns true only if no sealed object has had a name with this hash throughout the call. Lock-free, so it may return
 * false without a reason. A rebuild or pm_index_shrink can make it wrong, which is why those wake all waiters. */
bool pm_index_lacks(const pm_client *client, uint32_t hash);

/* Writes the slots of the next few chains, or of part of a long one, and returns their number. Requires the lock. *cursor starts at 0, and
 * is 0 again at the end.
 *
 * The cursor is a hash with its bits reversed. In that order, each bucket covers one range of hashes, whatever the size
 * of the index. So no name is missed or repeated if the index grows or is rebuilt between calls. */
uint32_t pm_index_scan(const pm_client *client, uint32_t *cursor, uint32_t slots[PLASMID_SCAN_ROWS]);

/* Checks that each bound name is in the right chain exactly once, and that the chains hold nothing else. Requires
 * the lock. Safe on corrupt tables. Returns false if it is interrupted (base/interrupt.h). */
bool pm_index_consistent(const pm_client *client, const uint32_t *interrupt);

/* Returns a pointer to an object's name, which is entry->name_bytes long. Requires the lock. */
static inline const uint8_t *pm_name_of(const pm_client *client, const pm_entry *entry) {
	PM_VERIFY(entry->name_bytes <= entry->name_capacity && entry->name_capacity <= PLASMID_NAME_BYTES);
	return pm_trailer(client, entry) + entry->references * sizeof(pm_reference);
}

#endif
