#include "heap/heap.h"
#include "object/table/spill_location.h"

#include "base/failpoint.h"
#include "segment/layout/entry.h"
#include "platform/cpu/atomic.h"

uint64_t pm_trailer_bytes(const pm_entry *entry) {
	return entry->references * sizeof(pm_reference) + entry->name_capacity;
}

uint32_t pm_trailer_granules_for(const pm_client *client, uint64_t payload, uint64_t trailer) {
	return trailer == 0 ? 0 : pm_granules_for(client, pm_within_granule(client, pm_references_at(payload)) + trailer);
}

uint32_t pm_trailer_granules(const pm_client *client, const pm_entry *entry) {
	return pm_trailer_granules_for(client, entry->bytes, pm_trailer_bytes(entry));
}

static uint64_t mix(uint64_t hash, uint64_t value) {
	hash = (hash ^ value) * 0x9e3779b97f4a7c15ull;
	return hash ^ hash >> 32;
}

uint32_t pm_disk_location_checksum(const pm_entry *entry, const pm_disk_location *location) {
	uint64_t hash = mix(0x7370696c6cull, location->sum);
	hash = mix(hash, (uint64_t)entry->id[0] << 32 | entry->id[1]);
	hash = mix(hash, (uint64_t)entry->id[2] << 32 | entry->id[3]);
	hash = mix(hash, entry->bytes);
	hash = mix(hash, (uint64_t)entry->inband << 32 | entry->buffers);
	hash = mix(hash, (uint64_t)entry->references << 32 | entry->granules);
	return (uint32_t)(hash ^ hash >> 29);
}

uint32_t pm_file_check(const pm_spill_file *file) {
	uint64_t hash = mix(mix(0x66696c65ull, file->number), file->bytes);
	return (uint32_t)(hash ^ hash >> 31);
}

/* Returns true if the object's disk location lies within a spill file whose state is `state` or `or_state`. */
static bool is_in_file(const pm_client *client, uint32_t slot, uint32_t state, uint32_t or_state) {
	uint64_t file_offset = client->locations[slot].file_offset;
	uint32_t number = pm_file_offset_file(file_offset);
	if (number == 0 || number >= PM_SPILL_FILES)
		return false;
	const pm_spill_file *file = &client->spill_files[number];
	uint64_t at = pm_file_offset_bytes(file_offset);
	return (file->state == state || file->state == or_state) && pm_entry_fits(client, pm_entry_at(client, slot)) &&
	       at >= 2 * PM_ALIGNMENT && at <= file->bytes && pm_entry_at(client, slot)->bytes <= file->bytes - at;
}

bool pm_disk_location_intact(const pm_client *client, uint32_t slot) {
	const pm_disk_location *location = &client->locations[slot];
	const pm_entry *entry = pm_entry_at(client, slot);
	/* Compare only the high half of the entry's checksum. The low half covers the extent, which changes during a restore.
	 * The location's own checksum covers the other fields. */
	uint32_t changed = entry->check ^ pm_entry_checksum(entry);
	return is_in_file(client, slot, PM_FILE_COMPLETE, PM_FILE_COMPLETE) &&
	       location->check == pm_disk_location_checksum(entry, location) && changed >> 16 == 0;
}

bool pm_trailer_in_heap(const pm_client *client, uint32_t slot) {
	uint64_t trailer = client->locations[slot].trailer;
	const pm_entry *entry = pm_entry_at(client, slot);
	uint32_t granules = pm_trailer_granules(client, entry);
	if (granules == 0 && !pm_oversize(client, entry)) /* an oversize object has an extent even for an empty trailer */
		return trailer == 0;
	return pm_packed_extent_granules(trailer) > 0 && pm_packed_extent_granules(trailer) >= granules &&
	       (uint64_t)pm_packed_extent_start(trailer) + pm_packed_extent_granules(trailer) <= client->super->committed;
}

bool pm_disk_location_reserved(const pm_client *client, uint32_t slot) {
	return pm_oversize(client, pm_entry_at(client, slot)) && is_in_file(client, slot, PM_FILE_WRITING, PM_FILE_COMPLETE);
}

void pm_disk_location_set(pm_client *client, uint32_t slot, uint64_t file_offset) {
	pm_spill_file *file = pm_file_of(client, file_offset);
	pm_store(&client->locations[slot].file_offset, file_offset);
	pm_store_relaxed(&file->live, file->live + 1);
	file->live_bytes += pm_disk_bytes(pm_entry_at(client, slot));
}

void pm_disk_location_clear(pm_client *client, uint32_t slot) {
	if (client->locations == NULL || client->locations[slot].file_offset == 0)
		return;
	pm_spill_file *file = pm_file_of(client, client->locations[slot].file_offset);
	PM_VERIFY(file->live > 0);
	pm_store(&client->locations[slot].file_offset, 0);
	pm_store_relaxed(&file->live, file->live - 1);
	file->live_bytes -= pm_disk_bytes(pm_entry_at(client, slot));
	if (file->live_bytes < file->bytes / 2)
		pm_store_relaxed(&client->spill->needs_compaction, 1);
}

void pm_disk_location_cancel_restore(pm_client *client, uint32_t slot) {
	pm_disk_location *location = &client->locations[slot];
	pm_store(&location->restorer, 0);
	if (location->target_node != 0)
		pm_heap_free(&client->super->heap, client->nodes, pm_own_node(client, slot, location->target_node));
	location->target_node = 0;
	pm_store(&location->target, 0);
}
