/* lookup.h - finds an object and reads its state, lock-free where possible.
 *
 * An entry's word acts as a seqlock: it changes with every state change, and its version changes whenever the slot
 * is reused. So everything read between two equal loads of the word belongs to one object in one state. A racing
 * read may see another object's bytes, but never touches unmapped memory. */
#ifndef PM_OBJECT_LOOKUP_H
#define PM_OBJECT_LOOKUP_H

#include "object/table/object_table.h"
#include "platform/cpu/atomic.h"
#include "segment/client/client.h"
#include "segment/layout/entry.h"

/* A copy of an object's entry. */
typedef struct pm_entry_copy {
	uint32_t slot;
	uint64_t word;
	uint64_t bytes;
	uint32_t start, inband, buffers, references;
	bool good; /* the size and location fields match the entry's checksum */
} pm_entry_copy;

/* Reads the entry in `slot`. Returns false if it holds another object or changed during the read. */
static inline __attribute__((always_inline)) bool pm_entry_copy_take(const pm_client *client, uint32_t slot,
                                                                     const uint32_t *id, pm_entry_copy *object) {
	const pm_entry *entry = pm_entry_at(client, slot);
	uint64_t word = pm_load(&entry->word);
	if (id != NULL && !pm_id_equal(entry->id, id))
		return false;
	object->slot = slot;
	object->word = word;
	object->bytes = pm_load_relaxed(&entry->bytes);
	uint64_t extent = pm_load_relaxed(&entry->extent), parts = pm_load_relaxed(&entry->parts);
	object->start = (uint32_t)extent;
	object->inband = (uint32_t)parts;
	object->buffers = (uint32_t)(parts >> 32);
	object->references = pm_load_relaxed(&entry->references);
	object->good = (uint16_t)pm_load_relaxed(&entry->check) ==
	               pm_entry_location_checksum(object->bytes, extent, parts, object->references);
	pm_fence_acquire();
	return pm_load_relaxed(&entry->word) == word && pm_word_state(word) != PLASMID_ABSENT;
}

/* Looks up a ref. Takes no lock if the object is in the slot that the ref names. Returns 0 and fills *object if the
 * object is SEALED. Otherwise returns FREED, LOST, NOT_SEALED or SPILLED; the last two also set object->slot. */
int32_t pm_lookup(pm_client *client, uint32_t slot, const uint32_t id[4], pm_entry_copy *object);

/* Slow path of pm_lookup, for an object that is missing, unsealed or corrupt, or that changed during the read. Pass 0
 * for `slot` if the ref's slot is out of range. */
int32_t pm_lookup_slow(pm_client *client, uint32_t slot, const uint32_t id[4], pm_entry_copy *object);

/* Inline form of pm_lookup, for hot paths. */
static inline __attribute__((always_inline)) int32_t pm_lookup_inline(pm_client *client, uint32_t slot,
                                                                      const uint32_t id[4], pm_entry_copy *object) {
	if (slot == 0 || slot > pm_load_relaxed(&client->super->entries_reserved) || slot > client->plan.max_objects)
		return pm_lookup_slow(client, 0, id, object);
	if (pm_entry_copy_take(client, slot, id, object) && object->good && pm_word_state(object->word) == PLASMID_SEALED)
		return 0;
	return pm_lookup_slow(client, slot, id, object);
}

/* Like pm_lookup, for a name. Returns NOT_FOUND if no sealed object has it, or LOCK_TIMEOUT. */
int32_t pm_lookup_name(pm_client *client, const uint8_t *name, uint32_t bytes, pm_entry_copy *object);

/* Like pm_lookup_name, but waits at most `timeout_ns` for the lock, if it needs it. */
int32_t pm_lookup_name_within(pm_client *client, const uint8_t *name, uint32_t bytes, uint64_t timeout_ns,
                              pm_entry_copy *object);

/* Returns true if the copy is still valid. Call it after reading the bytes that it describes. */
static inline bool pm_entry_copy_valid(const pm_client *client, const pm_entry_copy *object) {
	pm_fence_acquire();
	return pm_load_relaxed(&pm_entry_at(client, object->slot)->word) == object->word;
}

/* Returns the slot of a ref's object in any state, or 0 with the reason in *code. Requires the lock. */
uint32_t pm_locate(const pm_client *client, uint32_t slot, const uint32_t id[4], int32_t *code);

/* Finds the slot of a SEALED or SPILLED object. Returns 0, or NOT_SEALED, FREED or LOST. Requires the lock. */
int32_t pm_locate_sealed(const pm_client *client, uint32_t slot, const uint32_t id[4], uint32_t *found);

/* Like pm_locate_sealed, but also finds unfulfilled promises, which can be retained too. */
int32_t pm_locate_retainable(const pm_client *client, uint32_t slot, const uint32_t id[4], uint32_t *found);

/* Returns the error code for a state, or 0 for SEALED. */
int32_t pm_state_code(uint32_t state);

#endif
