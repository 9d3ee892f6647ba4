#include "segment/views/page_tables.h"

#include "base/mix.h"
#include "platform/cpu/atomic.h"
#include "platform/memory/memory.h"

#define SPARED_READS 1u /* the newest reads keep their tables, because they may not have been scanned yet */
#define MAX_PASSES 2u   /* bounds the faults of a read that stays in use */
/* A mapping without tables is checked for use whenever the number of later reads is a power of two in this range. */
#define FIRST_CHECK 4u
#define LAST_CHECK 256u
#define GOLDEN_RATIO 0x9e3779b97f4a7c15ull

/* Keeps a write in another thread from making the mapping private, whose pages would be lost with its tables. */
static bool lock_unwritten(pm_mapping_row *row) {
	uint32_t shared = PM_COW_SHARED;
	return pm_cas(&row->cow_state, &shared, PM_COW_PENDING);
}

static void unlock_unwritten(pm_mapping_row *row) {
	pm_store(&row->cow_state, PM_COW_SHARED);
}

bool pm_page_tables_are_gone(pm_mapping_row *row) {
	if (!row->tables.are_gone || !lock_unwritten(row))
		return false;
	/* The sample varies, so that reads of a single column are noticed too, if only sometimes. */
	const uint64_t sample = pm_mix(row->address + row->tables.later_reads, GOLDEN_RATIO) % row->bytes;
	row->tables.are_gone = !pm_memory_was_mapped((uint8_t *)row->address + sample);
	if (row->tables.are_gone)
		pm_memory_discard((void *)row->address, row->bytes);
	unlock_unwritten(row);
	return row->tables.are_gone;
}

static bool is_offered(const pm_mapping_row *row, const pm_client *client, uint64_t at, uint64_t bytes) {
	return pm_load(&row->kind) == PM_MAPPING_OBJECT && pm_load_relaxed(&row->client) == client && row->at == at &&
	       row->bytes == bytes && row->tables.is_offered && pm_load(&row->cow_state) == PM_COW_SHARED;
}

pm_mapping_row *pm_page_tables_count_read(const pm_client *client, uint64_t at, uint64_t bytes) {
	const uint32_t end = pm_load(&pm_mapping_end);
	pm_mapping_row *oldest = NULL;
	for (uint32_t i = PM_MAPPINGS_OF_STORES; i < end; i++) {
		pm_mapping_row *row = &pm_mapping_table[i];
		if (!is_offered(row, client, at, bytes))
			continue;
		const uint32_t later = ++row->tables.later_reads;
		const bool is_due = later >= FIRST_CHECK && later <= LAST_CHECK && (later & (later - 1)) == 0;
		if (is_due ? pm_page_tables_are_gone(row) : row->tables.are_gone)
			continue;
		if (later > SPARED_READS && (oldest == NULL || later > oldest->tables.later_reads))
			oldest = row;
	}
	return oldest;
}

void *pm_page_tables_take(pm_mapping_row *donor) {
	if (!lock_unwritten(donor))
		return NULL;
	void *fresh = pm_memory_map_again((void *)donor->address, donor->bytes);
	/* An old kernel cannot move the tables, but they must not pile up there either. */
	if (fresh == NULL)
		pm_memory_discard((void *)donor->address, donor->bytes);
	donor->tables.are_gone = true;
	donor->tables.is_offered = ++donor->tables.passes < MAX_PASSES;
	unlock_unwritten(donor);
	return fresh;
}
