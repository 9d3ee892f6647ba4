#include "object/holders/holder_bits.h"

#include <string.h>

#include "base/failpoint.h"
#include "object/holders/large_objects.h"
#include "platform/cpu/atomic.h"
#include "segment/client/registry.h"

static void set(uint64_t *words, uint32_t record) {
	pm_store(&words[record / 64], pm_load_relaxed(&words[record / 64]) | 1ull << (record % 64));
}

static void clear(uint64_t *words, uint32_t record) {
	pm_store(&words[record / 64], pm_load_relaxed(&words[record / 64]) & ~(1ull << (record % 64)));
}

static bool any(const uint64_t *words, uint32_t count) {
	uint64_t all = 0;
	for (uint32_t i = 0; i < count; i++)
		all |= pm_load_relaxed(&words[i]);
	return all != 0;
}

static void set_inline_handle(pm_client *client, uint32_t slot, uint32_t holder) {
	pm_store(&pm_entry_at(client, slot)->inline_handle, (uint8_t)holder);
}

uint32_t pm_inline_handles_added(const pm_client *client) {
	pm_mutex_lock(&pm_registry_mutex);
	uint32_t count = client->held.closed_inline_handles;
	for (const plasmid_store *store = client->stores.first; store != NULL; store = store->next)
		count += pm_load(&store->inline_handles);
	pm_mutex_unlock(&pm_registry_mutex);
	return count;
}

/* Sets this process's bit in `words`, which belong to `slot`. */
static inline void begin_holding(pm_client *client, uint32_t slot, uint64_t *words) {
	pm_held_block_use(client, slot);
	set(words, client->slot);
	if (__builtin_expect(pm_may_be_large(pm_entry_at(client, slot)), 0))
		pm_large_set_add(client, slot);
}

void pm_lease_add(pm_client *client, uint32_t slot, uint32_t count) {
	if (client->held.leases[slot] == 0) {
		begin_holding(client, slot, pm_leases_at(client, slot));
		client->held.leased++;
	}
	/* atomic, because the signal handler reads the count */
	pm_store_relaxed(&client->held.leases[slot], client->held.leases[slot] + count);
}

void pm_lease_add_fixed(pm_client *client, uint32_t slot) {
	client->held.fixed_leases[slot]++;
	pm_lease_add(client, slot, 1);
}

/* Returns true if it is the first handle. */
static inline bool add_handle(pm_client *client, uint32_t slot) {
	uint32_t count = client->held.handles[slot];
	pm_store_relaxed(&client->held.handles[slot], count + 1); /* atomic, because lock-free puts race with readers */
	if (count == 0)
		begin_holding(client, slot, pm_handles_at(client, slot));
	return count == 0;
}

void pm_handle_add(pm_client *client, uint32_t slot) {
	client->held.handled += add_handle(client, slot);
}

/* pm_preallocation_add has flagged the slot's block. The count is not 0 only if damage has freed a slot with handles. */
void pm_handle_add_inline(plasmid_store *store, uint32_t slot) {
	pm_client *client = store->client;
	if (client->slot < UINT8_MAX && client->held.handles[slot] == 0) {
		pm_store_relaxed(&client->held.handles[slot], 1);
		set_inline_handle(client, slot, client->slot + 1);
	} else if (!add_handle(client, slot)) {
		return;
	}
	pm_store_relaxed(&store->inline_handles, store->inline_handles + 1);
}

bool pm_lease_drop(pm_client *client, uint32_t slot) {
	PM_ASSERT(client->held.leases[slot] > 0);
	pm_store_relaxed(&client->held.leases[slot], client->held.leases[slot] - 1);
	if (client->held.leases[slot] != 0)
		return false;
	client->held.leased--;
	clear(pm_leases_at(client, slot), client->slot);
	return true;
}

bool pm_handle_drop(pm_client *client, uint32_t slot) {
	PM_ASSERT(client->held.handles[slot] > 0);
	uint32_t count = client->held.handles[slot] - 1;
	pm_store_relaxed(&client->held.handles[slot], count);
	if (count != 0)
		return false;
	client->held.handled--;
	if (pm_inline_handle(client, slot) == client->slot + 1)
		set_inline_handle(client, slot, 0);
	else
		clear(pm_handles_at(client, slot), client->slot);
	return true;
}

uint64_t pm_handle_bits(const pm_client *client, uint32_t slot, uint32_t word) {
	const uint32_t holder = pm_inline_handle(client, slot);
	const uint64_t bit = holder != 0 && (holder - 1) / 64 == word ? 1ull << (holder - 1) % 64 : 0;
	return pm_load_relaxed(&pm_handles_at(client, slot)[word]) | bit;
}

bool pm_leased(const pm_client *client, uint32_t slot) {
	return any(pm_leases_at(client, slot), client->plan.holder_words);
}

bool pm_handled(const pm_client *client, uint32_t slot) {
	return pm_inline_handle(client, slot) != 0 || any(pm_handles_at(client, slot), client->plan.holder_words);
}

uint32_t pm_lease_clients(const pm_client *client, uint32_t slot) {
	uint32_t count = 0;
	for (uint32_t i = 0; i < client->plan.holder_words; i++)
		count += (uint32_t)__builtin_popcountll(pm_load_relaxed(&pm_leases_at(client, slot)[i]));
	return count;
}

uint32_t pm_handle_clients(const pm_client *client, uint32_t slot) {
	uint32_t count = 0;
	for (uint32_t i = 0; i < client->plan.holder_words; i++)
		count += (uint32_t)__builtin_popcountll(pm_handle_bits(client, slot, i));
	return count;
}

bool pm_holder_clear(pm_client *client, uint32_t slot, uint32_t record) {
	uint64_t bit = 1ull << (record % 64);
	uint64_t *leases = pm_leases_at(client, slot) + record / 64;
	uint64_t *handles = pm_handles_at(client, slot) + record / 64;
	uint64_t leased = pm_load_relaxed(leases), handled = pm_load_relaxed(handles);
	const bool is_inline = pm_inline_handle(client, slot) == record + 1;
	if (is_inline)
		set_inline_handle(client, slot, 0);
	if (((leased | handled) & bit) == 0)
		return is_inline;
	pm_store(leases, leased & ~bit);
	pm_store(handles, handled & ~bit);
	return true;
}

void pm_holders_restrict(pm_client *client, uint32_t slot, const uint64_t *kept) {
	uint64_t *leases = pm_leases_at(client, slot), *handles = pm_handles_at(client, slot);
	const uint32_t holder = pm_inline_handle(client, slot);
	if (holder != 0 && (holder > client->plan.max_clients || (kept[(holder - 1) / 64] >> (holder - 1) % 64 & 1) == 0))
		set_inline_handle(client, slot, 0);
	for (uint32_t i = 0; i < client->plan.holder_words; i++) {
		/* Clear the bits atomically, because a live client may be setting its own without the lock. */
		if ((pm_load_relaxed(&leases[i]) & ~kept[i]) != 0)
			pm_and(&leases[i], kept[i]);
		if ((pm_load_relaxed(&handles[i]) & ~kept[i]) != 0)
			pm_and(&handles[i], kept[i]);
	}
}

void pm_holders_reset(pm_client *client, uint32_t slot) {
	set_inline_handle(client, slot, 0);
	memset(pm_leases_at(client, slot), 0, client->plan.holder_words * 2 * sizeof(uint64_t));
}
