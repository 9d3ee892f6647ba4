#include "segment/layout/table_offsets.h"

#include <stddef.h>
#include <string.h>

#include "segment/layout/fingerprint.h"

uint64_t pm_plan_checksum(const pm_plan *plan) {
	pm_plan sealed = *plan;
	sealed.version = PM_LAYOUT_VERSION;
	uint64_t hash = 2, word;
	for (size_t at = 0; at < offsetof(pm_plan, seal); at += sizeof word) {
		memcpy(&word, (const char *)&sealed + at, sizeof word);
		hash = pm_hash_add(hash, word);
	}
	return hash;
}

uint32_t pm_plan_objects(const pm_plan *plan, uint64_t capacity) {
	uint64_t objects = plan->first_objects * (capacity / PM_PAGE) / (plan->capacity / PM_PAGE);
	return objects < plan->max_objects ? (uint32_t)objects : plan->max_objects;
}

uint32_t pm_plan_table_ranges(const pm_plan *plan, const pm_table_rows *rows, pm_range ranges[PM_TABLE_RANGES]) {
	/* Slot numbers start at 1, so a table indexed by slot needs `entries_to` + 1 rows, including an unused row 0. */
	uint32_t from = rows->entries_from, to = from < rows->entries_to ? rows->entries_to + 1 : 0, count = 0;
	const struct {
		uint64_t at, unit;
		uint32_t from, to;
	} tables[PM_TABLE_RANGES] = {
			{plan->entries_at, sizeof(pm_entry), from, to},
			{plan->holder_bits_at, sizeof(uint64_t) * 2 * plan->holder_words, from, to},
			{plan->names_at, sizeof(uint32_t), from, rows->entries_to},
			{plan->locations_at, sizeof(pm_disk_location), from, to},
			{rows->promises ? plan->promises_at : 0, sizeof(pm_promise), from, to},
			{rows->sums ? plan->sums_at : 0, sizeof(uint64_t), from, to},
			{plan->nodes_at, sizeof(pm_extent), rows->nodes_from, rows->nodes_to},
	};
	for (uint32_t i = 0; i < PM_TABLE_RANGES; i++)
		if (tables[i].at != 0 && tables[i].from < tables[i].to)
			ranges[count++] =
					(pm_range){tables[i].at + tables[i].from * tables[i].unit, tables[i].at + tables[i].to * tables[i].unit};
	return count;
}

uint32_t pm_plan_spare_ranges(const pm_plan *plan, uint32_t entries, uint32_t nodes, pm_range ranges[PM_TABLE_RANGES]) {
	const pm_table_rows rows = {.entries_from = entries < plan->max_objects ? entries + 1 : entries,
	                            .entries_to = plan->max_objects,
	                            .nodes_from = nodes,
	                            .nodes_to = pm_max_nodes(plan->max_objects),
	                            .promises = true,
	                            .sums = true};
	uint32_t count = 0;
	for (uint32_t i = 0, all = pm_plan_table_ranges(plan, &rows, ranges); i < all; i++) {
		/* A table's last page stays, because pm_lock reads that of the last table. */
		const pm_range pages = {pm_align(ranges[i].from, plan->page), pm_align(ranges[i].to, plan->page) - plan->page};
		if (pages.from < pages.to)
			ranges[count++] = pages;
	}
	return count;
}

/* The heap is last except in a store converted from an older layout, whose new tables were placed after it. */
bool pm_heap_is_last(const pm_plan *plan) {
	return plan->heap_at == 0 || plan->heap_at >= plan->tables_at;
}

/* Places the tables for spilling at offset `at`, and returns their end. */
static uint64_t place_spill(pm_plan *plan, uint64_t at) {
	plan->spill_at = at;
	plan->files_at = pm_align(at + sizeof(pm_spill), PM_PAGE);
	plan->locations_at = pm_align(plan->files_at + PM_SPILL_FILES * sizeof(pm_spill_file), PM_PAGE);
	return pm_align(plan->locations_at + ((uint64_t)plan->max_objects + 1) * sizeof(pm_disk_location), PM_PAGE);
}

/* A slot's two heap nodes are as large as one disk location. The nodes of this many slots hold the fixed-size spill
 * tables. */
#define SPILL_FIXED_SLOTS 2816u
_Static_assert(2 * sizeof(pm_extent) == sizeof(pm_disk_location) &&
                   SPILL_FIXED_SLOTS * sizeof(pm_disk_location) >= PM_SPILL_FILES * sizeof(pm_spill_file) + 4 * PM_PAGE,
               "room for spilling");

uint32_t pm_plan_slots_with_spill(const pm_plan *plan) {
	return plan->max_objects > SPILL_FIXED_SLOTS ? (plan->max_objects - SPILL_FIXED_SLOTS) / 2 : 0;
}

void pm_plan_add_spill(pm_plan *plan, uint32_t directories) {
	plan->max_objects = pm_plan_slots_with_spill(plan);
	plan->spill_directories = directories;
	place_spill(plan, pm_align(plan->nodes_at + (uint64_t)pm_max_nodes(plan->max_objects) * sizeof(pm_extent), PM_PAGE));
}

void pm_plan_compute_offsets(pm_plan *plan) {
	bool converted = !pm_heap_is_last(plan);
	uint64_t at = converted ? plan->tables_at : pm_align(sizeof(pm_superblock), PM_PAGE);
	uint64_t objects = plan->max_objects;
	plan->tables_at = plan->clients_at = at;
	at = pm_align(at + (uint64_t)plan->max_clients * sizeof(pm_client_record), PM_PAGE);
	plan->waits_at = at;
	at = pm_align(at + (uint64_t)PM_WAIT_ROWS * plan->holder_words * 8, PM_PAGE);
	plan->lanes_at = at;
	at = pm_align(at + pm_lane_count(plan) * sizeof(pm_lane), PM_PAGE);
	plan->names_at = at;
	at = pm_align(at + objects * 4, PM_PAGE);
	plan->entries_at = at;
	at = pm_align(at + (objects + 1) * sizeof(pm_entry), PM_PAGE);
	plan->holder_bits_at = at;
	at = pm_align(at + (objects + 1) * 16 * plan->holder_words, PM_PAGE);
	plan->nodes_at = at;
	at = pm_align(at + (uint64_t)pm_max_nodes(plan->max_objects) * sizeof(pm_extent), PM_PAGE);
	plan->events_at = at;
	at = pm_align(at + PM_EVENT_CELLS * sizeof(pm_event), PM_PAGE);
	plan->promises_at = at;
	at = pm_align(at + (objects + 1) * sizeof(pm_promise), PM_PAGE);
	plan->promise_heads_at = at;
	at = pm_align(at + pm_promise_heads(plan->first_objects) * sizeof(uint32_t), PM_PAGE);
	plan->sums_at = at;
	at = pm_align(at + (objects + 1) * sizeof(uint64_t), PM_PAGE);
	plan->tombstones_at = at;
	at += pm_lane_count(plan) * sizeof(pm_lane_tombstones);
	plan->spill_at = plan->locations_at = plan->files_at = 0;
	if (plan->spill_directories > 0)
		at = place_spill(plan, at);
	/* A store converted from an older layout ends with room for staging its new superblock. The last page of that room
	 * must stay allocated, because pm_lock reads it. */
	if (converted)
		plan->file_bytes = at + PM_MOVE_BYTES;
	else
		plan->heap_at = pm_align(at, PM_HEAP_ALIGNMENT);
	if (!converted)
		plan->file_bytes = plan->heap_at + plan->capacity;
}

uint64_t pm_plan_tables_end(const pm_plan *plan) {
	return pm_heap_is_last(plan) ? plan->heap_at : plan->file_bytes;
}
