/* export.c - creates the pins that retain objects whose refs are exported as strings, and lets readers adopt them. */
#include "segment/layout/entry.h"
#include "base/error.h"
#include "object/lifecycle/lifecycle.h"
#include "object/holders/holder_bits.h"
#include "object/table/lookup.h"
#include "object/holders/pin.h"
#include "object/space/space.h"
#include "object/table/object_table.h"
#include "api/store.h"
#include "object/holders/token.h"

/* Creates a pin record. The lock may be released to find a free slot, so the object is looked up again after that. */
static int32_t create_pin(pm_client *client, const plasmid_ref *ref, pm_pin_options *terms, uint32_t *record,
                          bool *locked) {
	int32_t r = pm_space_take_slot(client, record, locked);
	if (r != 0)
		return r;
	r = pm_locate_retainable(client, ref->slot, ref->id, &terms->target);
	if (r != 0) {
		pm_slot_return(client, *record);
		return r;
	}
	pm_pin_create(client, *record, terms);
	if (terms->owned)
		pm_store_relaxed(&client->owns_pins, true);
	pm_update_retention(client, terms->target);
	return 0;
}

PLASMID_API int32_t plasmid_export(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                   uint32_t flags, uint32_t ttl_ms) {
	pm_client *client = store->client;
	const plasmid_ref ref = {.slot = slot, .id = {a, b, c, d}};
	bool shared = (flags & PLASMID_EXPORT_SHARED) != 0, locked = true;
	pm_pin_options terms = {.kind = shared ? PM_PIN_SHARED : PM_PIN_NAMED,
	                        .owned = shared || (flags & PLASMID_EXPORT_OWNED) != 0,
	                        .ttl_ms = shared ? 0 : ttl_ms};
	if (!terms.owned && terms.ttl_ms == 0)
		return pm_fail(PLASMID_E_INVALID, "the pin has neither an owner nor a time limit");
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = pm_locate_retainable(client, ref.slot, ref.id, &terms.target);
	uint32_t record = r == 0 && shared ? pm_pin_shared(client, terms.target, true) : 0;
	if (record != 0)
		pm_store(&pm_entry_at(client, record)->pins, pm_entry_at(client, record)->pins + 1);
	else if (r == 0)
		r = create_pin(client, &ref, &terms, &record, &locked);
	if (r == 0)
		pm_ref_of(client, record, &store->exchange->ref);
	if (locked)
		pm_exit_call(store);
	return r;
}

static int32_t not_pinned(void) {
	return pm_fail(PLASMID_E_NOT_PINNED, "the pin of this exported ref has expired or was already adopted");
}

/* Returns `pin` if that slot still holds a pin on the object `target`, and the pin's id starts with the words `first`
 * and `second`. Otherwise returns 0. */
static uint32_t record_of(const pm_client *client, uint32_t target, uint32_t pin, uint32_t first, uint32_t second) {
	if (pin == 0 || pin > pm_slots_used(client))
		return 0;
	const pm_entry *record = pm_entry_at(client, pin);
	bool same = pm_state_of(record) == PM_PIN && record->id[0] == first && record->id[1] == second;
	return same && pm_pin_intact(record) && record->references == target ? pin : 0;
}

/* Returns true if the object has a pin from plasmid_pin, or a shared export pin whose process is still running. These
 * are the pins that pm_unpin removes first. A name's pin and the pins of single exported refs do not count. */
static bool has_plain_pin(const pm_client *client, uint32_t target) {
	return pm_entry_plain_pins(pm_entry_at(client, target)) != 0 || pm_pin_shared(client, target, false) != 0 ||
	       pm_pin_shared(client, target, true) != 0;
}

PLASMID_API int32_t plasmid_adopt(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                  uint32_t pin, uint32_t first, uint32_t second) {
	pm_client *client = store->client;
	const uint32_t id[4] = {a, b, c, d};
	uint32_t target, record = 0;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = pm_locate_retainable(client, slot, id, &target);
	if (r == 0 && pin != 0 && (record = record_of(client, target, pin, first, second)) == 0)
		r = not_pinned();
	if (r == 0 && pin == 0 && !has_plain_pin(client, target) && (record = pm_pin_weak(client, target)) == 0)
		r = not_pinned();
	uint32_t token = r != 0 ? 0 : pm_token_take(client, PM_TOKEN_HANDLE, target, store->index);
	if (r == 0 && token == 0)
		r = pm_fail(PLASMID_E_NO_MEMORY, "no memory for a handle");
	if (r == 0) {
		/* Add the handle before removing the pin, so that a crash in between leaves the object pinned. */
		pm_handle_add(client, target);
		if (pin != 0)
			pm_pin_end(client, record);
		else if (record != 0)
			pm_unpin_shared(client, record);
		else
			pm_unpin(client, target);
		pm_update_retention(client, target);
		pm_ref_of(client, target, &store->exchange->ref);
		r = (int32_t)token;
	}
	pm_exit_call(store);
	return r;
}

typedef struct discard_call {
	plasmid_ref ref;
	uint32_t pin, first, second;
} discard_call;

static int32_t discard(pm_client *client, const void *arguments) {
	const discard_call *call = arguments;
	uint32_t target;
	int32_t r = pm_locate_retainable(client, call->ref.slot, call->ref.id, &target);
	if (r != 0)
		return r;
	if (record_of(client, target, call->pin, call->first, call->second) != 0)
		pm_pin_end(client, call->pin);
	const pm_entry *entry = pm_entry_at(client, target);
	if (pm_entry_pinned(entry) || entry->contained != 0)
		pm_update_retention(client, target);
	else
		pm_free_object(client, target);
	return 0;
}

PLASMID_API int32_t plasmid_discard(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                    uint32_t pin, uint32_t first, uint32_t second) {
	const discard_call call = {.ref = {.slot = slot, .id = {a, b, c, d}}, .pin = pin, .first = first, .second = second};
	return pm_release_call(store, discard, &call, sizeof call);
}

PLASMID_API int32_t plasmid_unpin(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d) {
	pm_client *client = store->client;
	const uint32_t id[4] = {a, b, c, d};
	uint32_t found;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = pm_locate_retainable(client, slot, id, &found);
	if (r == 0 && !pm_entry_pinned_locally(pm_entry_at(client, found)))
		r = pm_fail(PLASMID_E_NOT_PINNED, "the object has no pin");
	if (r == 0) {
		pm_unpin(client, found);
		pm_update_retention(client, found);
	}
	pm_exit_call(store);
	return r;
}

PLASMID_API int32_t plasmid_export_time(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                        uint32_t d) {
	const uint32_t id[4] = {a, b, c, d};
	uint32_t found;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = pm_locate_retainable(store->client, slot, id, &found);
	if (r == 0) {
		uint64_t ms = pm_pins_last_ms(store->client, found);
		r = ms < INT32_MAX ? (int32_t)ms : INT32_MAX;
	}
	pm_exit_call(store);
	return r;
}
