#include "object/holders/holder_bits.h"

#include <string.h>

#include "base/failpoint.h"
#include "platform/cpu/atomic.h"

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

void pm_held_objects(pm_client *client, uint32_t *leased, uint32_t *handled) {
	/* The scan below also clears the flag of each block of slots in which this process holds nothing. It must not do so
	 * while the process has preallocated entries, because a put into one adds a handle without the lock. */
	bool all_counted = pm_load(&client->records[client->slot].preallocated) == 0;
	uint32_t used = pm_slots_used(client), shift = client->held.block_shift;
	*leased = *handled = 0;
	for (uint32_t block = 0; block <= used >> shift; block++) {
		if (pm_load_relaxed(&client->held.blocks[block]) == 0)
			continue;
		uint32_t before = *leased + *handled;
		for (uint32_t slot = block << shift; slot <= used && slot >> shift == block; slot++) {
			*leased += client->held.leases[slot] > 0;
			*handled += pm_load_relaxed(&client->held.handles[slot]) > 0;
		}
		if (all_counted && *leased + *handled == before)
			pm_store_relaxed(&client->held.blocks[block], 0);
	}
}

void pm_lease_add(pm_client *client, uint32_t slot, uint32_t count) {
	if (client->held.leases[slot] == 0) {
		pm_held_block_use(client, slot);
		set(pm_leases_at(client, slot), client->slot);
	}
	/* atomic, because the signal handler reads the count */
	pm_store_relaxed(&client->held.leases[slot], client->held.leases[slot] + count);
}

void pm_lease_add_fixed(pm_client *client, uint32_t slot) {
	client->held.fixed_leases[slot]++;
	pm_lease_add(client, slot, 1);
}

void pm_handle_add(pm_client *client, uint32_t slot) {
	uint32_t count = client->held.handles[slot];
	pm_store_relaxed(&client->held.handles[slot], count + 1); /* atomic, because lock-free puts race with readers */
	if (count != 0)
		return;
	pm_held_block_use(client, slot);
	set(pm_handles_at(client, slot), client->slot);
}

/* pm_preallocation_add has flagged the slot's block. The count is not 0 only if damage has freed a slot with handles. */
void pm_handle_add_inline(pm_client *client, uint32_t slot) {
	if (client->slot >= UINT8_MAX || client->held.handles[slot] != 0) {
		pm_handle_add(client, slot);
		return;
	}
	pm_store_relaxed(&client->held.handles[slot], 1);
	set_inline_handle(client, slot, client->slot + 1);
}

bool pm_lease_drop(pm_client *client, uint32_t slot) {
	PM_ASSERT(client->held.leases[slot] > 0);
	pm_store_relaxed(&client->held.leases[slot], client->held.leases[slot] - 1);
	if (client->held.leases[slot] != 0)
		return false;
	clear(pm_leases_at(client, slot), client->slot);
	return true;
}

bool pm_handle_drop(pm_client *client, uint32_t slot) {
	PM_ASSERT(client->held.handles[slot] > 0);
	uint32_t count = client->held.handles[slot] - 1;
	pm_store_relaxed(&client->held.handles[slot], count);
	if (count != 0)
		return false;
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
