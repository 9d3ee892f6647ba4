/* read.c - looks up objects, and copies small ones out without the lock. As with a seqlock, a reader takes a
 * copy of the entry, copies the payload, and retries if the entry's word has changed. See lease.c for large
 * objects. */
#include <string.h>

#include "base/error.h"
#include "segment/lock/lock.h"
#include "object/table/lookup.h"
#include "object/table/name_index.h"
#include "object/table/spill_location.h"
#include "object/holders/token.h"
#include "base/racy.h"
#include "object/table/object_table.h"
#include "api/store.h"

static bool needs_lease(const pm_entry_copy *object) {
	return object->references != 0 || object->bytes > PLASMID_DATA_BYTES ||
	       (object->buffers != 0 && object->bytes >= PM_LARGE_BYTES);
}

/* Returns true if the copy's location and sizes are within bounds. If they are not, either the entry was reused
 * while it was being read without the lock, or the store is corrupt. */
static bool inside(const pm_client *client, const pm_entry_copy *object) {
	return pm_to_bytes(client, object->start) + object->bytes <= client->size.heap_mapped &&
	       object->inband + (uint64_t)object->buffers * sizeof(pm_buffer) <= object->bytes;
}

#define CHANGED INT32_MAX        /* the object changed since the lookup; retry */
#define NO_SPACE (INT32_MAX - 1) /* the object does not fit in the rest of the caller's buffer */

static __attribute__((noinline, cold)) int32_t outside(const pm_client *client, const pm_entry_copy *object) {
	if (!pm_entry_copy_valid(client, object))
		return CHANGED;
	pm_store(&client->super->damaged, 1); /* the next call that takes the lock quarantines the object */
	return pm_fail(PLASMID_E_CORRUPT, "the object in slot %u has a corrupt location or size, and is lost", object->slot);
}

/* Copies an object under the lock, through the writable mapping. Used once the fault handler has mapped zero pages into
 * the read-only mapping, which may then hide an object's bytes (see "hole" in recovery/truncation.h). */
static __attribute__((noinline, cold)) int32_t copy_locked(pm_client *client, const pm_entry_copy *object,
                                                           uint8_t *to) {
	int32_t r = pm_lock(client);
	if (r != 0)
		return r;
	if (pm_load(&client->refused) != 0)
		r = pm_refusal(client);
	else if (!pm_entry_copy_valid(client, object))
		r = CHANGED;
	else
		memcpy(to, client->heap_writable + pm_to_bytes(client, object->start), object->bytes);
	pm_unlock(client);
	return r != 0 ? r : (int32_t)object->bytes;
}

static inline __attribute__((always_inline)) int32_t copy_bytes(pm_client *client, const pm_entry_copy *object,
                                                                uint8_t *to) {
	pm_racy_copy(to, client->heap_peek + pm_to_bytes(client, object->start), object->bytes);
	if (!pm_entry_copy_valid(client, object))
		return CHANGED;
	if (__builtin_expect(pm_load_relaxed(&client->truncation.hole_seen) != 0, 0))
		return copy_locked(client, object, to);
	return (int32_t)object->bytes;
}

/* Copies the object that `object` describes to `to`. Returns its length, LARGE, CORRUPT or CHANGED. Always inlined,
 * because a function call would make reading a small object 10% slower. */
static inline __attribute__((always_inline)) int32_t copy_out(pm_client *client, const pm_entry_copy *object,
                                                              uint8_t *to) {
	if (needs_lease(object))
		return PLASMID_E_LARGE;
	if (!inside(client, object))
		return outside(client, object);
	return copy_bytes(client, object, to);
}

/* Returns the error for peeking at an object on disk: LARGE if it is too large for the heap, so that the caller leases
 * it from its file, or else SPILLED. Returns CHANGED if the copy is stale. */
static __attribute__((noinline, cold)) int32_t spilled_code(const pm_client *client, const pm_entry_copy *object) {
	bool oversize = pm_oversize(client, pm_entry_at(client, object->slot));
	return !pm_entry_copy_valid(client, object) ? CHANGED : oversize ? PLASMID_E_LARGE : PLASMID_E_SPILLED;
}

static inline __attribute__((always_inline)) int32_t peek(plasmid_store *store, uint32_t slot, const uint32_t id[4],
                                                          uint8_t *to, uint64_t space, pm_entry_copy *object) {
	pm_client *client = store->client;
	int32_t r;
	/* The loop repeats only if the object was removed, spilled or restored meanwhile. */
	do {
		r = pm_lookup_inline(client, slot, id, object);
		/* copy_out uses the length that is checked here, so a concurrent change of the object cannot overflow `to`. */
		if (r == 0 && space < PLASMID_DATA_BYTES && !needs_lease(object) && object->bytes > space)
			return NO_SPACE;
		if (r == 0)
			r = copy_out(client, object, to);
		else if (r != PLASMID_E_SPILLED || (r = spilled_code(client, object)) != CHANGED)
			return r;
	} while (r == CHANGED);
	pm_touch(store, object->slot, object->word);
	return r;
}

PLASMID_API int32_t plasmid_peek(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d) {
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	const uint32_t id[4] = {a, b, c, d};
	pm_entry_copy object;
	r = peek(store, slot, id, store->exchange->data, PLASMID_DATA_BYTES, &object);
	if (r >= 0 || r == PLASMID_E_LARGE) {
		store->exchange->inband = object.inband;
		store->exchange->buffers = object.buffers;
		store->exchange->ref = (plasmid_ref){.slot = object.slot, .id = {a, b, c, d}};
	}
	return r;
}

PLASMID_API int32_t plasmid_copy_inband(plasmid_store *store, const plasmid_ref *ref, uint8_t *to, uint32_t capacity) {
	pm_client *client = store->client;
	pm_entry_copy object;
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	if (to == NULL) {
		to = store->exchange->data;
		capacity = PLASMID_DATA_BYTES;
	}
	do {
		r = pm_lookup_inline(client, ref->slot, ref->id, &object);
		if (r != 0)
			return r;
		if (!inside(client, &object)) {
			r = outside(client, &object);
			continue;
		}
		if (object.inband > capacity || object.inband >= NO_SPACE)
			return object.inband < NO_SPACE ? (int32_t)object.inband : PLASMID_E_LARGE;
		object.bytes = object.inband;
		r = copy_bytes(client, &object, to);
	} while (r == CHANGED);
	return r;
}

PLASMID_API int32_t plasmid_peek_name(plasmid_store *store, uint32_t name_bytes) {
	pm_client *client = store->client;
	plasmid_exchange *exchange = store->exchange;
	pm_entry_copy object;
	int32_t r = pm_usable(store);
	if (r == 0 && name_bytes > PLASMID_NAME_BYTES)
		r = pm_fail(PLASMID_E_BAD_NAME, "a name can be at most %u bytes long", PLASMID_NAME_BYTES);
	if (r != 0)
		return r;
	/* Repeat the lookup if the name is rebound before the object has been copied. */
	do {
		r = pm_lookup_name(client, exchange->name, name_bytes, &object);
		if (r != 0 && r != PLASMID_E_SPILLED)
			return r;
		pm_ref_of(store->client, object.slot, &store->exchange->ref);
		if (r == PLASMID_E_SPILLED) {
			r = spilled_code(client, &object);
			if (r == PLASMID_E_SPILLED)
				return r;
			continue;
		}
		r = copy_out(client, &object, exchange->data);
		if (r == PLASMID_E_LARGE && !pm_entry_copy_valid(client, &object))
			r = CHANGED;
	} while (r == CHANGED);
	pm_touch(store, object.slot, object.word);
	exchange->inband = object.inband;
	exchange->buffers = object.buffers;
	return r;
}

PLASMID_API int32_t plasmid_peek_many(plasmid_store *store, const plasmid_ref *refs, uint32_t count, int32_t *lengths,
                                      uint32_t *shapes) {
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	uint64_t used = 0;
	for (uint32_t i = 0; i < count; i++) {
		pm_entry_copy object;
		int32_t length =
				peek(store, refs[i].slot, refs[i].id, store->exchange->data + used, PLASMID_DATA_BYTES - used, &object);
		if (length == NO_SPACE)
			return (int32_t)i;
		lengths[i] = length;
		if (length < 0)
			continue;
		shapes[2 * i] = object.inband;
		shapes[2 * i + 1] = object.buffers;
		used = pm_align(used + (uint64_t)length, 8);
	}
	return (int32_t)count;
}

PLASMID_API int32_t plasmid_state(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d) {
	int32_t r = pm_usable(store);
	const uint32_t id[4] = {a, b, c, d};
	pm_entry_copy object;
	if (r == 0)
		r = pm_lookup(store->client, slot, id, &object);
	return r == PLASMID_E_SPILLED ? 0 : r;
}

PLASMID_API int32_t plasmid_states(plasmid_store *store, const plasmid_ref *refs, uint32_t count, int32_t *states) {
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	int32_t ready = 0;
	for (uint32_t i = 0; i < count; i++) {
		pm_entry_copy object;
		states[i] = pm_lookup_inline(store->client, refs[i].slot, refs[i].id, &object);
		if (states[i] == PLASMID_E_SPILLED)
			states[i] = 0;
		ready += states[i] != PLASMID_E_NOT_SEALED;
	}
	return ready;
}

int32_t pm_find_name(plasmid_store *store, uint32_t name_bytes, pm_entry_copy *object) {
	int32_t r = pm_usable(store);
	if (r == 0 && name_bytes > PLASMID_NAME_BYTES)
		r = pm_fail(PLASMID_E_BAD_NAME, "a name can be at most %u bytes long", PLASMID_NAME_BYTES);
	if (r != 0)
		return r;
	do {
		r = pm_lookup_name(store->client, store->exchange->name, name_bytes, object);
		if (r != 0 && r != PLASMID_E_SPILLED)
			return r;
		pm_ref_of(store->client, object->slot, &store->exchange->ref);
	} while (!pm_entry_copy_valid(store->client, object));
	return 0;
}

PLASMID_API int32_t plasmid_find(plasmid_store *store, uint32_t name_bytes) {
	pm_entry_copy object;
	return pm_find_name(store, name_bytes, &object);
}

/* Checks under the lock whether the object still has its name, which a batch may be replacing. If the batch's writer
 * has died, taking the lock completes the batch first. */
static __attribute__((noinline, cold)) int32_t is_bound_locked(pm_client *client, const pm_entry *entry,
                                                               uint64_t word) {
	int32_t r = pm_lock(client);
	if (r != 0)
		return r;
	r = pm_word_version(pm_load(&entry->word)) == pm_word_version(word) && entry->named;
	pm_unlock(client);
	return r;
}

PLASMID_API int32_t plasmid_is_bound(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                     uint32_t d) {
	pm_client *client = store->client;
	const uint32_t id[4] = {a, b, c, d};
	int32_t r = pm_usable(store);
	if (r != 0 || slot == 0 || slot > client->plan.max_objects)
		return r;
	/* name_bytes is set to 0 when another object takes the name. */
	const pm_entry *entry = pm_entry_at(client, slot);
	uint64_t word = pm_load(&entry->word);
	bool bound = pm_state_sealed(pm_word_state(word)) && pm_id_equal(entry->id, id) && pm_load(&entry->name_bytes) != 0;
	pm_fence_acquire();
	if (!bound || pm_load_relaxed(&entry->word) != word)
		return 0;
	if (pm_load_relaxed(&entry->name_next) == PM_NAME_WITHDRAWN || pm_load_relaxed(&client->super->damaged) != 0)
		return is_bound_locked(client, entry, word);
	pm_touch(store, slot, word);
	return 1;
}
