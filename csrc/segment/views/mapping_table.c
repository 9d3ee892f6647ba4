#include "segment/views/mapping_table.h"

#include "base/error.h"
#include "platform/cpu/atomic.h"
#include "platform/memory/memory.h"
#include "segment/settings/capacity.h"

pm_mapping_row pm_mapping_table[PM_MAPPINGS];
uint32_t pm_mapping_end = 1;

uint32_t pm_mapping_reserve(uint32_t from) {
	for (uint32_t i = from; i < PM_MAPPINGS; i++) {
		uint32_t none = PM_MAPPING_NONE, seen = pm_load(&pm_mapping_end);
		if (pm_load_relaxed(&pm_mapping_table[i].kind) != PM_MAPPING_NONE ||
		    !pm_cas(&pm_mapping_table[i].kind, &none, PM_MAPPING_TAKEN))
			continue;
		while (seen <= i && !pm_cas(&pm_mapping_end, &seen, i + 1))
			;
		return i;
	}
	return 0;
}

void pm_mapping_set(uint32_t index, const pm_mapping *mapping) {
	pm_mapping_row *row = &pm_mapping_table[index];
	pm_store_relaxed(&row->version, row->version + 1);
	pm_fence();
	pm_store_relaxed(&row->slot, mapping->slot);
	pm_store_relaxed(&row->address, mapping->address);
	pm_store_relaxed(&row->bytes, mapping->bytes);
	pm_store_relaxed(&row->at, mapping->at);
	pm_store_relaxed(&row->client, mapping->client);
	pm_store_relaxed(&row->cow_state, PM_COW_SHARED);
	pm_store(&row->version, row->version + 1);
	pm_store(&row->kind, mapping->kind);
}

static uint32_t add(const pm_mapping *mapping) {
	uint32_t index = pm_mapping_reserve(1);
	if (index != 0)
		pm_mapping_set(index, mapping);
	return index;
}

void pm_mapping_clear(uint32_t index) {
	pm_store(&pm_mapping_table[index].kind, PM_MAPPING_TAKEN);
	pm_mapping_set(index, &(pm_mapping){.kind = PM_MAPPING_NONE});
}

void pm_mapping_unmap(uint32_t index) {
	void *address = (void *)pm_mapping_table[index].address;
	uint64_t bytes = pm_mapping_table[index].bytes;
	pm_mapping_clear(index);
	pm_memory_free(address, bytes);
}

int32_t pm_mappings_open(pm_client *client) {
	const pm_mapping file = {
			.kind = PM_MAPPING_FILE, .address = (uintptr_t)client->base, .bytes = pm_file_mapped(client), .client = client};
	const pm_mapping heap = {.kind = PM_MAPPING_HEAP,
	                         .address = (uintptr_t)client->heap,
	                         .bytes = client->size.heap_mapped,
	                         .at = client->plan.heap_at,
	                         .client = client};
	pm_mapping peek = heap;
	peek.kind = PM_MAPPING_PEEK;
	peek.address = (uintptr_t)client->heap_peek;
	if (add(&file) != 0 && add(&heap) != 0 && add(&peek) != 0)
		return 0;
	return pm_fail(PLASMID_E_NO_MEMORY, "this process has reached its limit of about %u open stores: close some",
	               (PM_MAPPINGS - 1) / 3);
}

bool pm_mapping_is_cover(const pm_mapping_row *row) {
	const pm_client *client = pm_load_relaxed(&row->client);
	return pm_load(&row->kind) == PM_MAPPING_PRIVATE &&
	       pm_load_relaxed(&row->address) - (uintptr_t)client->heap < client->size.heap_mapped;
}

void pm_mappings_close(pm_client *client) {
	uint32_t end = pm_load(&pm_mapping_end);
	for (uint32_t i = 1; i < end; i++) {
		uint32_t kind = pm_load(&pm_mapping_table[i].kind);
		if (kind <= PM_MAPPING_FORKED || pm_load_relaxed(&pm_mapping_table[i].client) != client)
			continue;
		if (kind >= PM_MAPPING_OBJECT && !pm_mapping_is_cover(&pm_mapping_table[i]))
			pm_mapping_unmap(i);
		else
			pm_mapping_clear(i);
	}
}

void pm_mappings_forbid(pm_client *client) {
	bool has_heap = true;
	for (uint32_t i = 1; i < pm_mapping_end; i++) {
		pm_mapping_row *row = &pm_mapping_table[i];
		bool view = row->client == client && (row->kind == PM_MAPPING_HEAP || row->kind >= PM_MAPPING_OBJECT);
		if (!view || pm_mapping_is_cover(row) || pm_memory_zero_at((void *)row->address, row->bytes, PM_ACCESS_NONE) != 0)
			continue;
		has_heap = has_heap && row->kind != PM_MAPPING_HEAP;
		row->kind = PM_MAPPING_FORKED;
		row->client = NULL;
	}
	if (!has_heap)
		client->heap = NULL; /* otherwise pm_segment_close would unmap the reserved addresses */
}

/* Copies a row. Returns false if it is free, idle or being modified, in which case it cannot be the mapping that just
 * faulted. */
static bool read_row(uint32_t index, pm_mapping *seen) {
	const pm_mapping_row *row = &pm_mapping_table[index];
	uint32_t version = pm_load(&row->version);
	*seen = (pm_mapping){.index = index,
	                     .kind = pm_load(&row->kind),
	                     .slot = pm_load_relaxed(&row->slot),
	                     .address = pm_load_relaxed(&row->address),
	                     .bytes = pm_load_relaxed(&row->bytes),
	                     .at = pm_load_relaxed(&row->at),
	                     .client = pm_load_relaxed(&row->client)};
	pm_fence_acquire();
	return seen->kind > PM_MAPPING_IDLE && (version & 1) == 0 && pm_load_relaxed(&row->version) == version;
}

bool pm_mapping_find(uintptr_t address, pm_mapping *seen) {
	uint32_t end = pm_load(&pm_mapping_end);
	bool found = false;
	pm_mapping mapping;
	for (uint32_t i = 1; i < end; i++) {
		if (!read_row(i, &mapping) || address < mapping.address || address - mapping.address >= mapping.bytes)
			continue;
		*seen = mapping;
		found = true;
		if (mapping.kind != PM_MAPPING_HEAP)
			break; /* keep searching only after a HEAP match, because a private copy may be mapped over that part */
	}
	return found;
}

bool pm_mappings_zero(const pm_client *client, uint64_t from, uint64_t to) {
	uint32_t end = pm_load(&pm_mapping_end);
	pm_mapping seen;
	for (uint32_t i = 1; i < end; i++) {
		if (!read_row(i, &seen) || seen.kind >= PM_MAPPING_DISK || seen.client != client || seen.at >= to ||
		    seen.at + seen.bytes <= from)
			continue;
		uint64_t first = from > seen.at ? from - seen.at : 0;
		uint64_t last = to - seen.at < seen.bytes ? to - seen.at : seen.bytes;
		if (pm_memory_zero_at((void *)(seen.address + first), last - first, PM_ACCESS_WRITE) != 0)
			return false;
	}
	return true;
}

bool pm_mapping_shows_object(const pm_mapping_row *row, const pm_client *client, uint32_t slot) {
	return pm_load(&row->kind) >= PM_MAPPING_OBJECT && pm_load_relaxed(&row->client) == client &&
	       pm_load_relaxed(&row->slot) == slot;
}

uint32_t pm_mapping_leases(const pm_client *client, uint32_t slot) {
	uint32_t end = pm_load(&pm_mapping_end), leases = 0;
	for (uint32_t i = PM_MAPPINGS_OF_STORES; i < end; i++)
		if (pm_mapping_shows_object(&pm_mapping_table[i], client, slot))
			leases += pm_mapping_table[i].leases;
	return leases;
}
