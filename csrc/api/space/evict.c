/* evict.c - moves objects out of memory, for callers that need their space. */
#include "api/store.h"
#include "base/racy.h"
#include "object/holders/unshared.h"
#include "segment/client/registry.h"
#include "object/eviction/evict.h"
#include "object/eviction/list.h"
#include "object/eviction/weak_pins.h"
#include "object/holders/holder_bits.h"
#include "object/lifecycle/lifecycle.h"
#include "object/table/lookup.h"
#include "object/lifecycle/promise.h"
#include "segment/layout/entry.h"
#include "segment/lock/lock.h"
#include "spill/directories/directory_identity.h"
#include "spill/write/evict_to_disk.h"

PLASMID_API int32_t plasmid_evict(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d) {
	pm_client *client = store->client;
	const uint32_t id[4] = {a, b, c, d};
	uint32_t found;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = pm_locate_sealed(client, slot, id, &found);
	if (r == 0 && !pm_spills(client))
		pm_weak_pins_end_of(client, found);
	/* A transient object ends with its last weak pin. */
	bool is_gone = r == 0 && !pm_state_sealed(pm_state_of(pm_entry_at(client, found)));
	bool is_evictable = r == 0 && pm_evictable(pm_entry_at(client, found));
	bool is_copy = r == 0 && !is_evictable && pm_state_of(pm_entry_at(client, found)) == PLASMID_SEALED &&
	               !pm_leased(client, found) && pm_promise_is_copy(client, found);
	if (is_evictable)
		pm_evict_object(client, found);
	if (is_copy)
		pm_promise_reset(client, found);
	pm_exit_call(store);
	if (r != 0 || is_gone || is_evictable || is_copy)
		return r;
	if (!pm_spills(client))
		return pm_fail(PLASMID_E_INVALID, "the object is still referenced, and the store has no spill directory");
	return pm_spill_object(client, slot, id);
}

static int32_t event_count(const pm_client *client) {
	return (int32_t)(pm_load_relaxed(&client->super->event_next) & INT32_MAX);
}

PLASMID_API int32_t plasmid_event_count(plasmid_store *store) {
	int32_t r = pm_usable(store);
	return r != 0 ? r : event_count(store->client);
}

PM_RACY PLASMID_API int32_t plasmid_share_id(uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d) {
	const uint32_t id[4] = {a, b, c, d};
	pm_mutex_lock(&pm_registry_mutex);
	for (uint32_t i = 1; i <= pm_registry_last(); i++) {
		const pm_client *client = pm_registry_at(i);
		if (client == NULL || !client->enlisted || pm_load(&client->refused) != 0 || slot - 1 >= pm_slots_used(client))
			continue;
		pm_entry *entry = pm_entry_at(client, slot);
		uint32_t mark = pm_unshared_mark(a);
		if (pm_id_equal(entry->id, id) && pm_is_unshared(entry))
			(void)pm_cas(&entry->name_hash, &mark, 0);
	}
	pm_mutex_unlock(&pm_registry_mutex);
	return 0;
}

static int32_t is_unreachable(const pm_client *client, const pm_entry *entry, int32_t events) {
	if (events != event_count(client) || pm_state_of(entry) != PLASMID_SEALED || !pm_is_unshared(entry) ||
	    entry->watched || entry->promised)
		return PLASMID_E_INVALID;
	return pm_evictable(entry);
}

PLASMID_API int32_t plasmid_unreachable(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                        uint32_t d, int32_t events, uint32_t removes) {
	pm_client *client = store->client;
	const uint32_t id[4] = {a, b, c, d};
	uint32_t found;
	int32_t r = pm_enter_briefly(store);
	if (r != 0)
		return r;
	r = pm_locate_sealed(client, slot, id, &found);
	if (r == 0)
		r = is_unreachable(client, pm_entry_at(client, found), events);
	if (r == 1 && removes)
		pm_evict_object(client, found);
	pm_exit_call(store);
	return r == PLASMID_E_NOT_SEALED ? 0 : r;
}

PLASMID_API int32_t plasmid_end_weak_pins(plasmid_store *store, uint32_t shortage) {
	/* Freeing disk space cannot help a process that does not find the spill directory. */
	if (shortage == PLASMID_SHORT_OF_DISK && pm_usable(store) == 0 && pm_spills(store->client) &&
	    pm_identity_check_any(store->client) != 0)
		return 0;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	bool locked;
	r = pm_weak_pins_end(store->client, shortage, &locked);
	if (locked)
		pm_exit_call(store);
	return r;
}
