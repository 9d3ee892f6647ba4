/* peers.c - lets a cluster node's server retain objects for other nodes, and learn what has changed in its store. */
#include "api/cluster/promise.h"
#include "api/store.h"
#include "object/holders/peer_pins.h"
#include "object/lifecycle/changes.h"
#include "object/lifecycle/promise.h"
#include "object/lifecycle/remote_frees.h"
#include "object/table/lookup.h"

PLASMID_API int32_t plasmid_track(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                  uint32_t pin) {
	pm_client *client = store->client;
	const uint32_t id[4] = {a, b, c, d};
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	uint32_t found = pm_locate(client, slot, id, &r);
	if (found != 0 && pm_entry_takes_peer_pin(pm_entry_at(client, found))) {
		pm_entry_at(client, found)->watched = 1;
		if (pin == PLASMID_PEER_PIN_SET || pin == PLASMID_PEER_PIN_CLEAR)
			pm_peer_pin_set(client, found, pin == PLASMID_PEER_PIN_SET);
		r = (int32_t)found;
	} else if (found != 0) {
		r = pm_state_of(pm_entry_at(client, found)) == PLASMID_FREED ? PLASMID_E_FREED : PLASMID_E_LOST;
		if (pin == PLASMID_PEER_PIN_FREE_DELIVERED)
			pm_remote_free_end(client, found);
	}
	pm_exit_call(store);
	return r;
}

PLASMID_API int32_t plasmid_renew_peer_pins(plasmid_store *store, uint32_t ttl_ms) {
	int32_t r = ttl_ms == 0 ? pm_fail(PLASMID_E_INVALID, "the time limit must not be 0") : pm_usable(store);
	if (r == 0)
		pm_peer_pins_renew(store->client, ttl_ms);
	return r;
}

static void describe_slot(const pm_client *client, uint32_t slot, plasmid_remote *row) {
	const pm_entry *entry = pm_entry_at(client, slot);
	*row = (plasmid_remote){.ref.slot = slot};
	if (slot > client->super->entries_reserved || pm_word_preallocated(pm_load(&entry->word)) ||
	    pm_state_of(entry) == PLASMID_ABSENT)
		return;
	if (pm_promise_is_copy(client, slot))
		pm_promise_describe(client, slot, row);
	if (pm_remote_free_pending(client, slot))
		client->promises[slot].priority = PM_FREE_READ;
	if (pm_entry_takes_peer_pin(entry) && (entry->pins & PM_PEER_PIN) != 0) {
		pm_ref_of(client, slot, &row->ref);
		row->kept = PLASMID_KEPT_LOCALLY | PLASMID_KEPT_FOR_PEERS;
	}
}

PLASMID_API int32_t plasmid_changes(plasmid_store *store, uint32_t *cursor, plasmid_remote *rows, uint32_t limit) {
	pm_client *client = store->client;
	if (limit < PM_CHANGE_RUN)
		return pm_fail(PLASMID_E_INVALID, "the limit must be at least %u", PM_CHANGE_RUN);
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	uint32_t last = client->super->entries_reserved, group = cursor[0], round = cursor[1], count = 0;
	PM_VERIFY(last <= client->plan.max_objects);
	/* The table may have shrunk before the caller has learned of the removals. */
	if (client->super->returned_slot > last && client->super->returned_slot <= client->plan.max_objects)
		last = client->super->returned_slot;
	while (group < PM_CHANGE_GROUPS && limit - count >= PM_CHANGE_RUN) {
		uint64_t *word = &client->super->changed[group / 64], bit = 1ull << group % 64;
		if (round == 0 && *word == 0) {
			group += 64 - group % 64;
			continue;
		}
		uint64_t first = ((uint64_t)round * PM_CHANGE_GROUPS + group) * PM_CHANGE_RUN;
		bool is_due = round != 0 || (*word & bit) != 0;
		/* Clear the bit before the group's first run, so that a change between two calls sets it again. */
		if (round == 0)
			*word &= ~bit;
		if (!is_due || first > last) {
			group++;
			round = 0;
			continue;
		}
		for (uint64_t slot = first == 0 ? 1 : first; slot < first + PM_CHANGE_RUN && slot <= last; slot++)
			describe_slot(client, (uint32_t)slot, &rows[count++]);
		round++;
	}
	pm_exit_call(store);
	cursor[0] = group < PM_CHANGE_GROUPS ? group : 0;
	cursor[1] = group < PM_CHANGE_GROUPS ? round : 0;
	return (int32_t)count;
}
