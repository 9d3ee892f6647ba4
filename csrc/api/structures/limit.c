/* limit.c - counts the uses of a rate limiter's keys. */
#include <string.h>

#include "api/store.h"
#include "base/error.h"
#include "object/structures/limits.h"
#include "object/structures/structure.h"
#include "object/table/name_index.h"

/* Sets the slots of the request's structures. Requires the lock. */
static int32_t find_structures(const plasmid_store *store, uint32_t table, uint32_t overflow, pm_use_request *request) {
	int32_t r;
	request->table = pm_structure_slot(store, table, &r);
	if (r == 0 && overflow != 0)
		request->overflow = pm_structure_slot(store, overflow, &r);
	if (r != 0)
		return r;
	const uint64_t groups = pm_entry_at(store->client, request->table)->bytes / PLASMID_LIMIT_GROUP_BYTES;
	const pm_entry *entry = pm_entry_at(store->client, request->overflow);
	if (groups == 0 ||
	    (overflow != 0 && (entry->bytes < sizeof(plasmid_limit_overflow) || entry->references < 2 * groups)))
		return pm_fail(PLASMID_E_INVALID, "the structure has no space for limits");
	return 0;
}

/* Pins a limiter for one window, so that its counts survive even if every process closes it. Its overflow structure
 * retains the shards. */
static int32_t pin_structures(pm_client *client, const pm_use_request *request, bool *locked) {
	const int32_t r = pm_structure_pin_for(client, request->table, request->window_ms, locked);
	return r != 0 || request->overflow == 0 ? r
	                                        : pm_structure_pin_for(client, request->overflow, request->window_ms, locked);
}

PLASMID_API int32_t plasmid_limit_use(plasmid_store *store, uint32_t table, uint32_t overflow, uint32_t action,
                                      uint32_t key_bytes, uint32_t uses, uint32_t limit, uint32_t window_ms,
                                      uint32_t keys, double now_ms) {
	if (!(now_ms >= 0 && now_ms < 0x1p63))
		return pm_fail(PLASMID_E_INVALID, "the time of the clock is out of range");
	pm_use_request request = {.action = action & ~PLASMID_LIMIT_FINAL,
	                          .is_final = (action & PLASMID_LIMIT_FINAL) != 0,
	                          .uses = uses,
	                          .limit = limit,
	                          .window_ms = window_ms,
	                          .keys = keys,
	                          .fake_ms = (uint64_t)now_ms};
	if (request.action > PLASMID_LIMIT_RESET || key_bytes > PLASMID_NAME_BYTES || uses == 0 || uses > limit ||
	    window_ms == 0 || window_ms > PM_LIMIT_MAX_WINDOW_MS)
		return pm_fail(PLASMID_E_INVALID, "invalid rate limit request: %u of %u uses in %u ms", uses, limit, window_ms);
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	plasmid_limited limited = {0};
	bool locked = true;
	const uint64_t hash = pm_string_hash(store->client, store->exchange->name, key_bytes);
	request.key = hash == 0 ? 1 : hash;
	r = find_structures(store, table, overflow, &request);
	if (r == 0)
		r = pm_limit_use(store->client, &request, &limited, &locked);
	/* Pin whenever the key has uses, not only after a take: a store of release 0.4 has uses without a pin. */
	if (r >= 0 && limited.remaining < limit) {
		const int32_t pinned = pin_structures(store->client, &request, &locked);
		r = pinned != 0 ? pinned : r;
	}
	if (locked)
		pm_exit_call(store);
	memcpy(store->exchange, &limited, sizeof limited);
	return r;
}
