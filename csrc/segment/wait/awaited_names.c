#include "segment/wait/awaited_names.h"

#include "platform/time/clock.h"
#include "segment/client/registry.h"

static uint32_t now_ms(void) {
	return (uint32_t)(pm_monotonic_ns() / 1000000u);
}

void pm_awaited_notify(const pm_client *client, uint32_t record, uint32_t hash) {
	pm_client_record *at = &client->records[record];
	uint64_t awaited_groups = pm_load(&at->awaited_groups);
	if (pm_load(&at->waiting) == 0)
		return; /* the client is not waiting; its waiter bit was left over from an earlier wait */
	do {
		if ((uint32_t)awaited_groups == 0) {
			pm_store_relaxed(&at->awaited_since, (uint32_t)pm_load_relaxed(&client->super->clock));
			pm_store_relaxed(&at->awaited_ms, now_ms());
		}
	} while (!pm_cas(&at->awaited_groups, &awaited_groups,
	                 ((awaited_groups >> 32) + 1) << 32 | (uint32_t)awaited_groups | pm_name_group(hash)));
	pm_fence();
	pm_or(&client->super->awaited_groups_any, pm_name_group(hash));
}

static uint32_t generation(const plasmid_store *store) {
	return (uint32_t)(pm_load(&store->client->records[store->client->slot].awaited_groups) >> 32);
}

void pm_awaited_wait_begin(plasmid_store *store) {
	if (pm_load_relaxed(&store->waits) != 0)
		return;
	pm_store(&store->seen, generation(store));
	pm_store(&store->waits, 1);
	pm_add(&store->client->records[store->client->slot].waiting, 1);
}

bool pm_awaited_wait_end(plasmid_store *store) {
	pm_client_record *record = &store->client->records[store->client->slot];
	if (pm_load_relaxed(&store->waits) == 0)
		return false;
	pm_store(&store->waits, 0);
	uint64_t awaited_groups = pm_load(&record->awaited_groups);
	pm_add(&record->waiting, UINT32_MAX);
	return (uint32_t)awaited_groups != 0 && pm_load(&record->waiting) == 0 &&
	       pm_cas(&record->awaited_groups, &awaited_groups, awaited_groups & ~(uint64_t)UINT32_MAX);
}

void pm_awaited_lookup_begin(plasmid_store *store) {
	store->lookup_generation = generation(store);
}

/* Returns true if every waiting thread of this process has retried its lookups since the notification numbered
 * `now`. */
static bool all_have_seen(const pm_client *client, uint32_t now) {
	bool all = true;
	if (pm_load_relaxed(&client->stores.count) == 1)
		return true;
	pm_mutex_lock(&pm_registry_mutex);
	for (const plasmid_store *store = client->stores.first; store != NULL && all; store = store->next)
		all = pm_load(&store->waits) == 0 || pm_load(&store->seen) == now;
	pm_mutex_unlock(&pm_registry_mutex);
	return all;
}

bool pm_awaited_lookup_end(plasmid_store *store) {
	pm_client *client = store->client;
	pm_client_record *record = &client->records[client->slot];
	uint64_t awaited_groups = pm_load(&record->awaited_groups);
	pm_store(&store->seen, store->lookup_generation);
	if ((uint32_t)awaited_groups == 0)
		return false;
	if ((uint32_t)(awaited_groups >> 32) == store->lookup_generation && all_have_seen(client, store->lookup_generation) &&
	    pm_cas(&record->awaited_groups, &awaited_groups, awaited_groups & ~(uint64_t)UINT32_MAX))
		return true;
	/* The client was notified again, or another of its threads has yet to retry, so extend the protection. */
	pm_store_relaxed(&record->awaited_ms, now_ms());
	return false;
}

/* Recomputes `awaited_groups_any`, the union of all clients' awaited name groups, leaving out clients that were woken
 * more than PM_AWAITED_MS ago. A concurrent seal cannot be missed, because it updates the client's record before
 * `awaited_groups_any`. */
static void recompute_groups(const pm_client *client, uint32_t now) {
	uint32_t groups = 0;
	pm_store(&client->super->awaited_groups_any, 0);
	pm_fence();
	for (uint32_t i = 0; i < client->plan.max_clients; i++)
		if (now - pm_load_relaxed(&client->records[i].awaited_ms) < PM_AWAITED_MS)
			groups |= (uint32_t)pm_load(&client->records[i].awaited_groups);
	if (groups != 0)
		pm_or(&client->super->awaited_groups_any, groups);
}

bool pm_name_awaited_slow(pm_client *client, uint32_t slot) {
	const pm_entry *entry = pm_entry_at(client, slot);
	uint32_t now = now_ms(), group = pm_name_group(entry->name_hash);
	if (!entry->named || (pm_load_relaxed(&client->super->awaited_groups_any) & group) == 0)
		return false;
	for (uint32_t i = 0; i < client->plan.max_clients; i++) {
		const pm_client_record *record = &client->records[i];
		if (((uint32_t)pm_load(&record->awaited_groups) & group) != 0 &&
		    now - pm_load_relaxed(&record->awaited_ms) < PM_AWAITED_MS && pm_load(&record->state) != PM_CLIENT_FREE &&
		    (int32_t)((uint32_t)entry->stamp - pm_load_relaxed(&record->awaited_since)) >= 0)
			return true;
	}
	recompute_groups(client, now);
	return false;
}
