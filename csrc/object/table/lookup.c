#include "object/table/lookup.h"

#include "segment/layout/entry.h"
#include "base/error.h"
#include "object/table/name_index.h"
#include "object/lifecycle/promise.h"
#include "segment/lock/lock.h"
#include "platform/cpu/atomic.h"
#include "object/table/object_table.h"
#include "object/table/tombstones.h"

int32_t pm_state_code(uint32_t state) {
	switch (state) {
	case PLASMID_SEALED:
		return 0;
	case PLASMID_CREATED:
	case PLASMID_PROMISED:
		return PLASMID_E_NOT_SEALED;
	case PLASMID_FREED:
		return PLASMID_E_FREED;
	case PLASMID_SPILLED:
		return PLASMID_E_SPILLED;
	default:
		return PLASMID_E_LOST;
	}
}

/* Returns true if the object is still in the slot, in any state. */
static bool is_in_slot(const pm_client *client, uint32_t slot, const uint32_t id[4]) {
	const pm_entry *entry = pm_entry_at(client, slot);
	return pm_state_of(entry) != PLASMID_ABSENT && pm_id_equal(entry->id, id);
}

/* Handles a sealed entry whose checksum did not match. If the mismatch persists under the lock, PM_VERIFY triggers a
 * rebuild, which quarantines the object. Returns 0 if the caller should look it up again. */
static __attribute__((noinline, cold)) int32_t handle_damage(pm_client *client, uint32_t slot) {
	int32_t r = pm_lock(client);
	if (r == PLASMID_E_CORRUPT)
		r = pm_lock(client); /* the first call detected corruption; locking again rebuilds the tables */
	if (r != 0)
		return r;
	const pm_entry *entry = pm_entry_at(client, slot);
	PM_VERIFY(pm_state_of(entry) != PLASMID_SEALED || pm_entry_intact(client, entry));
	pm_unlock(client);
	return 0;
}

static int32_t missing_code(const pm_client *client, const uint32_t id[4]) {
	const bool is_dead = id[2] == PLASMID_DEAD_ID_WORD && id[3] == PLASMID_DEAD_ID_WORD;
	return is_dead || pm_tombstone_has(client, id) ? PLASMID_E_FREED : PLASMID_E_LOST;
}

/* Finds an object that does not seem to be in *slot. A promised one is found by id, because the slot number of a ref from
 * another store is meaningless here. Returns 0 and sets *slot, or returns an error. */
static __attribute__((noinline, cold)) int32_t find_missing(pm_client *client, const uint32_t id[4], uint32_t *slot) {
	const uint32_t hint = *slot;
	*slot = pm_promise_find_optimistic(client, id);
	if (*slot != 0 && is_in_slot(client, *slot, id))
		return 0;
	int32_t r = missing_code(client, id);
	if (r == PLASMID_E_FREED ||
	    (pm_load_relaxed(&client->super->promises) != PM_PROMISES && pm_load(&client->truncation.hole_seen) == 0))
		return r;
	/* A lock-free miss is inconclusive, because the index may have changed during the search, or zeros may have covered
	 * the slot (recovery/truncation.h). Search again under the lock. */
	r = pm_lock(client);
	if (r != 0)
		return r;
	int32_t code;
	*slot = pm_locate(client, hint, id, &code);
	pm_unlock(client);
	return code;
}

/* Returns true for a draft that the lock's next holder seals, is sealing, or has just sealed. Its put has already
 * succeeded, so the reader must take the lock instead of reporting a draft. The order of the checks follows that. */
static bool is_abandoned_draft(const pm_client *client, const pm_entry_copy *object) {
	return pm_word_batched(object->word) &&
	       ((pm_load(&client->super->batch_paused) & PM_BATCH_ABANDONED) != 0 || pm_load(&client->super->damaged) != 0 ||
	        pm_load(&pm_entry_at(client, object->slot)->word) != object->word);
}

int32_t pm_lookup_slow(pm_client *client, uint32_t slot, const uint32_t id[4], pm_entry_copy *object) {
	for (;;) {
		/* Each retry means that the object changed state during the read, which happens only a few times in its life. */
		while (slot == 0 || !pm_entry_copy_take(client, slot, id, object)) {
			if (slot != 0 && is_in_slot(client, slot, id))
				continue;
			int32_t missing = find_missing(client, id, &slot);
			if (missing != 0)
				return missing;
		}
		uint32_t state = pm_word_state(object->word);
		if (!is_abandoned_draft(client, object) && (object->good || state != PLASMID_SEALED))
			return pm_state_code(state);
		int32_t r = handle_damage(client, slot);
		if (r != 0)
			return r;
	}
}

int32_t pm_lookup(pm_client *client, uint32_t slot, const uint32_t id[4], pm_entry_copy *object) {
	return pm_lookup_inline(client, slot, id, object);
}

int32_t pm_lookup_name(pm_client *client, const uint8_t *name, uint32_t bytes, pm_entry_copy *object) {
	return pm_lookup_name_within(client, name, bytes, PM_NO_TIME_LIMIT, object);
}

/* Looks a name up under the lock, after an inconclusive lock-free search. Not inlined, so that a lock-free hit does not
 * pay for the setjmp that taking the lock involves. */
static __attribute__((noinline)) int32_t lookup_name_locked(pm_client *client, const uint8_t *name, uint32_t bytes,
                                                            uint32_t hash, uint64_t timeout_ns, pm_entry_copy *object) {
	int32_t r = pm_lock_within(client, timeout_ns);
	if (r != 0)
		return r;
	uint32_t slot = pm_index_find_name(client, name, bytes, hash);
	r = PLASMID_E_NOT_FOUND;
	if (slot != 0 && pm_entry_copy_take(client, slot, NULL, object) && pm_state_sealed(pm_word_state(object->word))) {
		PM_VERIFY(object->good || pm_word_state(object->word) == PLASMID_SPILLED);
		r = pm_state_code(pm_word_state(object->word));
	}
	pm_unlock(client);
	return r;
}

int32_t pm_lookup_name_within(pm_client *client, const uint8_t *name, uint32_t bytes, uint64_t timeout_ns,
                              pm_entry_copy *object) {
	uint32_t hash = pm_name_hash(client, name, bytes);
	uint32_t slot = pm_index_guess_name(client, bytes, hash);
	/* A match is valid only if the entry did not change while its name was compared, so take the copy first and
	 * validate it afterwards. The second attempt is needed if the first slot held another name with the same hash. */
	for (int attempt = 0; attempt < 2 && slot != 0; attempt++) {
		bool readable = pm_entry_copy_take(client, slot, NULL, object) && pm_state_sealed(pm_word_state(object->word)) &&
		                (object->good || pm_word_state(object->word) == PLASMID_SPILLED);
		/* During a rebuild, the index may hold an object that a batch has replaced. Checking between the two searches means
		 * that at most one of them was during a rebuild. */
		readable = readable && pm_load(&client->super->damaged) == 0;
		uint32_t found = pm_index_find_name_optimistic(client, name, bytes, hash);
		if (readable && found == slot && pm_entry_copy_valid(client, object))
			return pm_state_code(pm_word_state(object->word));
		slot = found;
	}
	return lookup_name_locked(client, name, bytes, hash, timeout_ns, object);
}

/* Slow path of pm_locate: searches the promised objects by id. Not inlined, so that the fast path needs no stack
 * frame. */
static __attribute__((noinline, cold)) uint32_t locate_promised(const pm_client *client, const uint32_t id[4],
                                                                int32_t *code) {
	uint32_t slot = pm_promise_find(client, id);
	*code = slot != 0 ? 0 : missing_code(client, id);
	return slot;
}

uint32_t pm_locate(const pm_client *client, uint32_t slot, const uint32_t id[4], int32_t *code) {
	if (slot == 0 || slot > pm_slots_used(client) || !is_in_slot(client, slot, id))
		return locate_promised(client, id, code);
	*code = 0;
	return slot;
}

int32_t pm_locate_sealed(const pm_client *client, uint32_t slot, const uint32_t id[4], uint32_t *found) {
	int32_t code;
	*found = pm_locate(client, slot, id, &code);
	if (*found == 0)
		return code;
	uint32_t state = pm_state_of(pm_entry_at(client, *found));
	return pm_state_sealed(state) ? 0 : pm_state_code(state);
}

int32_t pm_locate_retainable(const pm_client *client, uint32_t slot, const uint32_t id[4], uint32_t *found) {
	int32_t r = pm_locate_sealed(client, slot, id, found);
	return r == PLASMID_E_NOT_SEALED && pm_entry_retainable(pm_entry_at(client, *found)) ? 0 : r;
}
