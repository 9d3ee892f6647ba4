#include "heap/heap.h"
#include "object/space/table_pages.h"

#include "object/lifecycle/event_log.h"
#include "object/lifecycle/lifecycle.h"
#include "object/space/free_pages.h"
#include "object/table/name_index.h"
#include "segment/layout/table_offsets.h"
#include "segment/lock/lock.h"

#define ROWS_PER_STEP 32768u

static bool is_absent(const pm_client *client, uint32_t slot) {
	return pm_state_of(pm_entry_at(client, slot)) == PLASMID_ABSENT;
}

static void lower_slots(pm_client *client) {
	pm_superblock *super = client->super;
	const uint32_t used = pm_slots_used(client);
	uint32_t last = used;
	/* A process that has stopped putting still has the entries that it preallocated last. */
	for (; last > 0; last--) {
		pm_preallocation_revoke(client, last);
		if (!is_absent(client, last))
			break;
	}
	if (last == used)
		return;
	super->entries_used = last;
	super->free_slot = 0;
	for (uint32_t slot = last; slot > 0; slot--)
		if (is_absent(client, slot)) {
			pm_store_relaxed(&pm_entry_at(client, slot)->free_next, super->free_slot);
			super->free_slot = slot;
		}
}

void pm_table_pages_mark_idle(pm_client *client) {
	pm_superblock *super = client->super;
	pm_heap *heap = &super->heap;
	if (super->entries_used > PM_FIRST_SLOTS && super->objects <= super->entries_used / 2)
		lower_slots(client);
	if (heap->node_high > PM_FIRST_SLOTS && heap->used_count + heap->free_count <= heap->node_high / 2)
		pm_heap_lower_nodes(heap, client->nodes);
}

/* Returns the size of a table after one step. It keeps twice its used rows, as it has after growing. */
static uint32_t shrunk(uint32_t reserved, uint32_t used) {
	const uint64_t needed = pm_align(2 * (uint64_t)used + 1, PM_FIRST_SLOTS);
	if (reserved <= needed)
		return reserved;
	return reserved - needed > ROWS_PER_STEP ? reserved - ROWS_PER_STEP : (uint32_t)needed;
}

/* Prepares to drop the slots above `count`, recording their highest version and slot number in the superblock. */
static void retire_slots(pm_client *client, uint32_t count) {
	pm_superblock *super = client->super;
	for (uint32_t slot = count + 1; slot <= super->entries_reserved; slot++) {
		const uint64_t word = pm_load(&pm_entry_at(client, slot)->word);
		PM_VERIFY(pm_word_state(word) == PLASMID_ABSENT);
		if (pm_word_version(word) > super->returned_version)
			super->returned_version = pm_word_version(word);
	}
	if (super->entries_reserved > super->returned_slot)
		super->returned_slot = super->entries_reserved;
	pm_index_shrink(client, count);
}

void pm_table_pages_limit(pm_client *client, uint32_t slots) {
	pm_superblock *super = client->super;
	pm_trims_count(client); /* another process may be reserving rows beyond the limit */
	if (super->entries_reserved <= slots)
		return;
	lower_slots(client);
	const uint32_t entries = slots > pm_slots_used(client) ? slots : pm_slots_used(client);
	if (entries == super->entries_reserved || !pm_events_release_slots(client, entries))
		return;
	retire_slots(client, entries);
	pm_store(&super->entries_reserved, entries);
}

int32_t pm_table_pages_return(pm_client *client) {
	pm_superblock *super = client->super;
	PM_VERIFY(super->entries_reserved <= client->plan.max_objects && super->nodes_reserved == super->heap.node_reserved);
	uint32_t entries = shrunk(super->entries_reserved, pm_slots_used(client));
	const uint32_t nodes = shrunk(super->nodes_reserved, super->heap.node_high);
	if (entries < super->entries_reserved && !pm_events_release_slots(client, entries))
		entries = super->entries_reserved;
	if (entries == super->entries_reserved && nodes == super->nodes_reserved)
		return 0;
	if (entries < super->entries_reserved)
		retire_slots(client, entries);
	pm_trims_count(client);
	pm_store(&super->entries_reserved, entries);
	pm_store(&super->nodes_reserved, nodes);
	pm_heap_reserve_nodes(&super->heap, nodes);
	return pm_table_pages_punch(client);
}

int32_t pm_table_pages_punch(pm_client *client) {
	const pm_superblock *super = client->super;
	const pm_plan *plan = &client->plan;
	PM_VERIFY(pm_slots_used(client) <= super->entries_reserved && super->nodes_reserved == super->heap.node_reserved);
	pm_range ranges[PM_TABLE_RANGES + 2];
	uint32_t count = pm_plan_spare_ranges(plan, super->entries_reserved, super->nodes_reserved, ranges);
	if (super->promises == 0)
		ranges[count++] = (pm_range){plan->promises_at, plan->sums_at};
	if (pm_load_relaxed(&super->sums) == 0)
		ranges[count++] = (pm_range){plan->sums_at, plan->tombstones_at};
	pm_trims_count(client);
	int32_t r = 1;
	for (uint32_t i = 0; i < count && r > 0; i++)
		r = pm_pages_punch(client, ranges[i].from, ranges[i].to);
	return r;
}
