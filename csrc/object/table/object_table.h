/* object_table.h - the slots of the object table, and ids. */
#ifndef PM_OBJECT_OBJECT_TABLE_H
#define PM_OBJECT_OBJECT_TABLE_H

#include <string.h>

#include "segment/client/client.h"
#include "platform/cpu/atomic.h"

/* Returns true if a slot is available without growing the table. */
static inline bool pm_slot_available(const pm_client *client) {
	return client->super->free_slot != 0 || client->super->entries_used < client->super->entries_reserved;
}

/* Allocates a slot and increments its version. Returns 0 if the table would have to grow first. The slot stays ABSENT
 * until the caller publishes a new state. */
uint32_t pm_slot_allocate(pm_client *client);

/* Frees a slot that was allocated but never published. */
void pm_slot_return(pm_client *client, uint32_t slot);

/* Releases a removed object's slot, which becomes ABSENT. */
void pm_slot_release(pm_client *client, uint32_t slot);

/* Compares ids. The lock holder may be writing to `at` concurrently. */
static inline bool pm_id_equal(const uint32_t at[4], const uint32_t id[4]) {
	return pm_load_relaxed(&at[0]) == id[0] && pm_load_relaxed(&at[1]) == id[1] && pm_load_relaxed(&at[2]) == id[2] &&
	       pm_load_relaxed(&at[3]) == id[3];
}

/* Returns the ref of the object in the slot. */
static inline void pm_ref_of(const pm_client *client, uint32_t slot, plasmid_ref *ref) {
	const uint32_t *id = pm_entry_at(client, slot)->id;
	ref->slot = slot;
	/* This may run without the lock: the caller checks the entry's word afterwards. */
	for (int i = 0; i < 4; i++)
		ref->id[i] = pm_load_relaxed(&id[i]);
}

/* Returns true if the slot holds an object, as opposed to nothing, a pin record or a reserved entry. */
static inline bool pm_slot_is_object(uint64_t word) {
	return pm_word_state(word) != PLASMID_ABSENT && pm_word_state(word) != PM_PIN && !pm_word_preallocated(word);
}

/* Returns the total number of reserved entries (object/space/reservation.h), which superblock.objects includes. */
uint32_t pm_slots_preallocated(const pm_client *client);

/* Updates the counters after `count` preallocated entries of a client were freed unused. Requires the lock. */
void pm_slots_forget_preallocated(pm_client *client, pm_client_record *record, uint32_t count);

/* Creates a new id of 128 random bits. */
void pm_id_generate(pm_client *client, uint32_t id[4]);

#endif
