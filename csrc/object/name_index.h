/* name_index.h - finds the slot of a name. Ids need no index, because a ref contains its slot, and objects never change
 * their slot.
 *
 * The index is a chained hash table whose heads are in the segment. It grows by linear hashing, one head at a time, so
 * a store with a million slots costs nothing until it has a million objects. The low bits of a hash select a head, with
 * one bit fewer if that head is not in use yet. A new head takes its share from the head with the same low bits.
 *
 * Writers have the lock. Readers may search without it, although a chain can change during the search. So a failed
 * search proves nothing: the reader takes the lock and searches again. A successful search is checked against the
 * entry's word afterwards. */
#ifndef PM_OBJECT_NAME_INDEX_H
#define PM_OBJECT_NAME_INDEX_H

#include "segment/client.h"

void pm_index_clear(pm_client *client);

/* Each store has another hash function. */
uint64_t pm_text_hash(const pm_client *client, const uint8_t *text, uint32_t bytes);
uint32_t pm_name_hash(const pm_client *client, const uint8_t *name, uint32_t bytes);

/* Binds the name in the entry, which has this hash, to the object. */
void pm_index_add_name(pm_client *client, uint32_t slot, uint32_t hash);
void pm_index_remove_name(pm_client *client, uint32_t slot);

/* Returns the slot to which the name is bound, or the CREATED one that has reserved it, or 0. Under the lock. */
uint32_t pm_index_find_name(const pm_client *client, const uint8_t *name, uint32_t bytes, uint32_t hash);

/* Like pm_index_find_name, but without the lock: 0 proves nothing. */
uint32_t pm_index_find_name_optimistic(const pm_client *client, const uint8_t *name, uint32_t bytes, uint32_t hash);

/* Like pm_index_find_name_optimistic, but the result may have another name of this length and hash. */
uint32_t pm_index_guess_name(const pm_client *client, uint32_t bytes, uint32_t hash);

/* Do the chains contain each bound name once, in the right chain, and nothing else? Under the lock. Safe on damaged
 * tables. */
bool pm_index_consistent(const pm_client *client);

/* Returns the name of an object: `name_bytes` of the entry, at most PLASMID_NAME_BYTES. Under the lock. */
static inline const uint8_t *pm_name_of(const pm_client *client, const pm_entry *entry) {
	PM_VERIFY(entry->name_bytes <= entry->name_capacity && entry->name_capacity <= PLASMID_NAME_BYTES);
	return pm_trailer(client, entry) + entry->references * sizeof(pm_reference);
}

#endif
