#include "object/table/payload_sum.h"

#include "base/checksum.h"
#include "segment/pages/map_for_write.h"

#define MAPPED_FROM PM_LARGE_BYTES /* objects from this size up are prefaulted before they are checksummed */

/* Returns the part of the object's id that is stored with its checksum, to show which object the checksum belongs to.
 * It is never 0, so a zeroed checksum word matches no object. */
static uint32_t tag_of(const pm_entry *entry) {
	return pm_load_relaxed(&entry->id[3]) | 1u;
}

static uint32_t fold(uint64_t sum) {
	return (uint32_t)(sum ^ sum >> 32);
}

uint64_t pm_sum_compute(pm_client *client, uint32_t start, uint64_t bytes) {
	uint64_t at = pm_to_bytes(client, start);
	pm_checksum sum;
	if (bytes >= MAPPED_FROM)
		pm_map_for_write(client, at, bytes);
	pm_checksum_begin(&sum);
	pm_checksum_add(&sum, client->heap_writable + at, bytes);
	return pm_checksum_end(&sum);
}

void pm_sum_set(const pm_client *client, uint32_t slot, uint64_t sum) {
	pm_store_relaxed(&client->sums[slot], (uint64_t)tag_of(pm_entry_at(client, slot)) << 32 | fold(sum));
}

void pm_sum_write(pm_client *client, uint32_t slot) {
	const pm_entry *entry = pm_entry_at(client, slot);
	uint32_t start = pm_load_relaxed(&entry->start);
	uint64_t bytes = pm_load_relaxed(&entry->bytes), capacity = pm_capacity(client);
	/* Check the bounds, because the entry may be corrupt. If it is, store no checksum and leave it to the seal to report
	 * the corruption, because the caller may not hold the lock. */
	if (pm_to_bytes(client, start) <= capacity && bytes <= capacity - pm_to_bytes(client, start))
		pm_sum_set(client, slot, pm_sum_compute(client, start, bytes));
	else
		pm_sum_clear(client, slot);
}

void pm_sum_clear(const pm_client *client, uint32_t slot) {
	if (pm_sum_of(client, slot) != 0)
		pm_store_relaxed(&client->sums[slot], 0);
}

uint64_t pm_sum_of(const pm_client *client, uint32_t slot) {
	uint64_t word = pm_sums_enabled(client) ? pm_load_relaxed(&client->sums[slot]) : 0;
	return word >> 32 == tag_of(pm_entry_at(client, slot)) ? word : 0;
}

/* Tolerates one flipped bit in the stored word. A corrupt payload changes about half of the checksum's bits. */
bool pm_sum_matches(uint64_t word, uint64_t sum) {
	return word == 0 || __builtin_popcount((uint32_t)word ^ fold(sum)) <= 1;
}
