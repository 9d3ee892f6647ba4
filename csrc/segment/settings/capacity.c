#include "segment/settings/capacity.h"

#include "base/error.h"
#include "platform/cpu/atomic.h"
#include "platform/time/clock.h"
#include "platform/memory/memory.h"
#include "segment/client/descriptors.h"
#include "segment/layout/table_offsets.h"
#include "segment/settings/settings.h"

#define HANDLER_PAUSE_NS 50000u

uint64_t pm_capacity_of(const pm_plan *plan, uint64_t word) {
	uint64_t bytes = (word & UINT32_MAX) << plan->granule_shift;
	bool possible = bytes % PM_PAGE == 0 && bytes >= plan->capacity && bytes <= plan->capacity_limit;
	return possible && word == pm_capacity_word(plan, bytes) ? bytes : 0;
}

void pm_capacity_set(pm_client *client, uint64_t bytes) {
	pm_store_relaxed(&client->size.max_objects, pm_object_limit(client, bytes));
	pm_store_relaxed(&client->size.capacity, bytes);
	pm_store_relaxed(&client->size.capacity_word, pm_capacity_word(&client->plan, bytes));
	pm_fence();
	if (pm_load(&client->truncation.table_holes) != 0)
		pm_table_holes_note(client);
}

void pm_table_holes_note(pm_client *client) {
	pm_store(&client->truncation.table_holes, 1);
	pm_fence();
	pm_store(&client->size.capacity_word, 0);
}

static int32_t clear_table_holes(pm_client *client) {
	if (pm_exchange(&client->truncation.table_holes, 0) == 0)
		return 0;
	while (pm_load(&client->truncation.hole_faults) != 0)
		pm_sleep_ns(HANDLER_PAUSE_NS);
	const pm_plan *plan = &client->plan;
	const uint64_t from = pm_align(plan->names_at, plan->page), bytes = pm_plan_tables_end(plan) - from;
	if (pm_memory_map_at(client->base + from, pm_store_fd(client), from, bytes, PM_ACCESS_WRITE, PM_SHARED) == 0)
		return 0;
	pm_table_holes_note(client);
	return pm_fail_errno("mapping the store's tables");
}

int32_t pm_capacity_update(pm_client *client) {
	pm_superblock *super = client->super;
	uint64_t known = pm_capacity(client), bytes = pm_capacity_of(&client->plan, pm_load_relaxed(&super->capacity));
	if (bytes == 0) {
		bytes = pm_capacity_of(&client->plan, pm_capacity_word(&client->plan, pm_to_bytes(client, super->heap.maximum)));
		bytes = bytes > known ? bytes : known;
		pm_store(&super->capacity, pm_capacity_word(&client->plan, bytes));
	}
	if (bytes > client->size.heap_mapped)
		return pm_fail(PLASMID_E_DESTROYED, "%s grew while it was being opened", client->file.path);
	int32_t r = clear_table_holes(client);
	pm_capacity_set(client, bytes);
	return r;
}

uint32_t pm_max_slots(const pm_client *client) {
	return pm_plan_objects(&client->plan, pm_capacity(client));
}

uint64_t pm_file_length(const pm_client *client) {
	const pm_plan *plan = &client->plan;
	return pm_heap_is_last(plan) ? plan->heap_at + pm_capacity(client) : plan->file_bytes;
}

uint64_t pm_file_mapped(const pm_client *client) {
	const pm_plan *plan = &client->plan;
	return pm_heap_is_last(plan) ? plan->heap_at + client->size.heap_mapped : plan->file_bytes;
}
