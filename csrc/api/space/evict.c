/* evict.c - moves objects out of memory, for callers that need their space. */
#include "api/store.h"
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
