#include "object/table/object_table.h"

#include <string.h>

#include "base/failpoint.h"
#include "object/eviction/policy.h"
#include "object/holders/holder_bits.h"
#include "platform/cpu/prefetch.h"

/* Takes a never-used slot. No integrity check covers such slots, so it is reinitialized in case a bit has flipped. */
static uint32_t take_unused(pm_client *client) {
	pm_superblock *super = client->super;
	if (pm_slots_used(client) == super->entries_reserved)
		return 0;
	uint32_t slot = ++super->entries_used;
	pm_entry *entry = pm_entry_at(client, slot);
	/* Keep the version, because the slot may have been in use before a rebuild, and readers may still refer to it. A
	 * row that was returned to the system has lost its own. */
	const uint32_t version = pm_word_version(pm_load(&entry->word));
	pm_store(&entry->word, pm_word(version != 0 ? version : super->returned_version, 0, PLASMID_ABSENT));
	pm_holders_reset(client, slot);
	if (client->locations != NULL)
		memset(&client->locations[slot], 0, sizeof(pm_disk_location));
	return slot;
}

/* Garbage collections free slots in bulk, so the next one is rarely in the CPU's caches. `slot` need not be valid. */
static void prefetch_slot(const pm_client *client, uint32_t slot) {
	pm_prefetch_write(&pm_entry_at(client, slot)->word);
	pm_prefetch_write(&pm_entry_at(client, slot)->free_next);
	pm_prefetch_write(pm_handles_at(client, slot));
}

uint32_t pm_slot_allocate(pm_client *client) {
	pm_superblock *super = client->super;
	uint32_t slot = super->free_slot;
	if (slot != 0)
		super->free_slot = pm_entry_linked(client, slot)->free_next;
	else if ((slot = take_unused(client)) == 0)
		return 0;
	pm_entry *entry = pm_entry_at(client, slot);
	PM_VERIFY(pm_state_of(entry) == PLASMID_ABSENT && slot <= super->entries_reserved);
	/* Bump the version, so that a lock-free reader of the slot's previous object detects the change. */
	pm_store(&entry->word, pm_word(pm_word_version(pm_load(&entry->word)) + 1, 0, PLASMID_ABSENT));
	pm_fence_release();
	super->objects++;
	prefetch_slot(client, super->free_slot);
	return slot;
}

void pm_slot_return(pm_client *client, uint32_t slot) {
	pm_superblock *super = client->super;
	pm_store_relaxed(&pm_entry_at(client, slot)->free_next, super->free_slot);
	super->free_slot = slot;
	super->objects--;
}

void pm_slot_release(pm_client *client, uint32_t slot) {
	pm_entry *entry = pm_entry_at(client, slot);
	PM_ASSERT(entry->node == 0 && !pm_evictable(entry) && !entry->in_drop && !entry->named);
	pm_store(&entry->word, pm_word(pm_word_version(pm_load(&entry->word)), 0, PLASMID_ABSENT));
	PM_FAILPOINT("slot:absent");
	pm_slot_return(client, slot);
}

uint32_t pm_slots_preallocated(const pm_client *client) {
	uint32_t sum = 0;
	for (uint32_t i = 0; i < client->plan.max_clients; i++)
		sum += pm_load_relaxed(&client->records[i].preallocated);
	return sum;
}

void pm_slots_forget_preallocated(pm_client *client, pm_client_record *record, uint32_t count) {
	client->super->sealed_total -= count;
	pm_add(&record->preallocated, -count);
}

static uint64_t rotate(uint64_t x, int by) {
	return x << by | x >> (64 - by);
}

/* xoshiro256** (Blackman and Vigna, 2018), seeded by the system with 256 bits when the client attaches. Ids must be
 * unique but not secret, because a process that can open the store can list them. One system call for every few hundred
 * ids would cost 40 ns per id. */
static uint64_t next_random(uint64_t *state) {
	uint64_t result = rotate(state[1] * 5, 7) * 9, carry = state[1] << 17;
	state[2] ^= state[0];
	state[3] ^= state[1];
	state[1] ^= state[2];
	state[0] ^= state[3];
	state[2] ^= carry;
	state[3] = rotate(state[3], 45);
	return result;
}

void pm_id_generate(pm_client *client, uint32_t id[4]) {
	const uint64_t bits[2] = {next_random(client->random), next_random(client->random)};
	memcpy(id, bits, sizeof bits);
}
