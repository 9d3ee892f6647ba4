#include "segment/views/view_mapping.h"

#include <errno.h>

#include "segment/views/copy_on_write.h"
#include "segment/client/descriptors.h"
#include "segment/views/heap_cover.h"
#include "segment/views/idle_mappings.h"
#include "segment/views/mapping_table.h"
#include "segment/views/page_tables.h"
#include "platform/cpu/atomic.h"
#include "platform/memory/memory.h"

#define MOVABLE_DRAFT_MAX (16u << 20)
#define MOVABLE_DRAFT_FRACTION 6u       /* only drafts of at least 1/6 of the capacity can move to private memory */
#define ISOLATED_DRAFT_MIN (256u << 10) /* smaller drafts are cheap to copy, and many of them would fill the table */
#define ROWS_KEPT_FROM_READS 256u       /* for drafts and covers */
#define READ_ADDRESS_BYTES (1ull << 41) /* the mappings for reads of one size take about this much address space */

static bool isolates_drafts;

static uint32_t find_shared(const pm_client *client, uint32_t slot) {
	uint32_t end = pm_load(&pm_mapping_end);
	for (uint32_t i = PM_MAPPINGS_OF_STORES; i < end; i++)
		if (pm_mapping_shows_object(&pm_mapping_table[i], client, slot) &&
		    pm_load(&pm_mapping_table[i].cow_state) == PM_COW_SHARED &&
		    pm_load(&pm_mapping_table[i].kind) != PM_MAPPING_PRIVATE)
			return i;
	return 0;
}

static uint32_t reserve_row(uint32_t from) {
	uint32_t index = pm_mapping_reserve(from);
	return index != 0 ? index : pm_idle_mapping_evict(from);
}

static uint32_t set_object(pm_client *client, uint32_t slot, uint32_t index, uintptr_t address) {
	const pm_heap_range of = pm_heap_range_of(client, slot);
	const pm_mapping mapping = {.kind = PM_MAPPING_OBJECT,
	                            .slot = slot,
	                            .address = address,
	                            .bytes = of.bytes,
	                            .at = client->plan.heap_at + of.at,
	                            .client = client};
	pm_mapping_table[index].leases = 0;
	pm_mapping_table[index].is_reusable = false;
	pm_mapping_table[index].tables = (pm_page_tables){0};
	pm_mapping_set(index, &mapping);
	return index;
}

static uint32_t open_mapping(pm_client *client, uint32_t slot, uint32_t first_row, pm_mapping_row *donor) {
	uint64_t at = client->plan.heap_at + pm_heap_range_of(client, slot).at, bytes = pm_heap_range_of(client, slot).bytes;
	uint32_t index = reserve_row(first_row);
	if (index == 0)
		return 0;
	void *fresh = donor != NULL ? pm_page_tables_take(donor) : NULL;
	if (fresh == NULL)
		fresh = pm_memory_map(pm_store_fd(client), at, bytes, PM_ACCESS_READ, PM_SHARED);
	if (fresh == NULL && pm_idle_mappings_drop(NULL))
		fresh = pm_memory_map(pm_store_fd(client), at, bytes, PM_ACCESS_READ, PM_SHARED);
	if (fresh != NULL)
		return set_object(client, slot, index, (uintptr_t)fresh);
	pm_mapping_clear(index);
	return 0;
}

/* Reads may take any number of rows, and must leave the process some of them, and most of its address space. */
static uint32_t first_row_for_reads(uint64_t bytes) {
	const uint32_t first = PM_MAPPINGS_OF_STORES + ROWS_KEPT_FROM_READS;
	const uint64_t rows = READ_ADDRESS_BYTES / bytes + 1;
	return rows < PM_MAPPINGS - first ? PM_MAPPINGS - (uint32_t)rows : first;
}

uint32_t pm_mapping_open_own(pm_client *client, uint32_t slot, uint64_t read_bytes) {
	const bool is_large = read_bytes >= PM_PASSED_TABLES_BYTES;
	const pm_heap_range of = pm_heap_range_of(client, slot);
	const uint64_t at = client->plan.heap_at + of.at;
	pm_mapping_row *donor = is_large ? pm_page_tables_count_read(client, at, of.bytes) : NULL;
	uint32_t index = pm_idle_mapping_take(client, at, of.bytes);
	index = index != 0 ? set_object(client, slot, index, pm_mapping_table[index].address)
	                   : open_mapping(client, slot, first_row_for_reads(of.bytes), donor);
	if (index != 0) {
		pm_mapping_table[index].leases = 1;
		pm_mapping_table[index].is_reusable = true;
		pm_mapping_table[index].tables.is_offered = is_large;
	}
	return index;
}

bool pm_mapping_is_intact(const pm_client *client, uint32_t slot, uint32_t mapping) {
	if (mapping == 0)
		return pm_load(&client->views.cow_states[slot]) == PM_COW_SHARED;
	return mapping != PM_MAPPING_FIXED && pm_load(&pm_mapping_table[mapping].kind) != PM_MAPPING_PRIVATE &&
	       pm_load(&pm_mapping_table[mapping].cow_state) == PM_COW_SHARED;
}

bool pm_heap_is_vacant(const pm_client *client, uint32_t slot) {
	const uint32_t leases = client->held.leases[slot];
	/* With any lease, pm_heap_clear_holes assumes that a view shows the pages, and leaves them. */
	if (leases != 0 && (pm_load(&client->truncation.hole_seen) != 0 ||
	                    leases > client->held.fixed_leases[slot] + pm_mapping_leases(client, slot)))
		return false;
	return (client->views.covers == 0 || !pm_heap_is_covered(client, slot)) &&
	       (pm_load(&client->views.cow_count) == 0 || pm_mapping_is_intact(client, slot, 0));
}

const uint8_t *pm_mapping_acquire(pm_client *client, uint32_t slot, uint32_t *mapping) {
	bool covered = __builtin_expect(client->views.covers != 0, 0) && pm_heap_is_covered(client, slot);
	*mapping = 0;
	if (!covered && __builtin_expect(pm_load(&client->truncation.hole_seen) != 0, 0) &&
	    !pm_heap_clear_holes(client, slot))
		return NULL;
	if (!covered && (__builtin_expect(pm_load(&client->views.cow_count) == 0, 1) ||
	                 pm_load(&client->views.cow_states[slot]) == PM_COW_SHARED))
		return client->heap + pm_to_bytes(client, pm_entry_at(client, slot)->start);
	*mapping = find_shared(client, slot);
	if (*mapping == 0)
		*mapping = open_mapping(client, slot, PM_MAPPINGS_OF_STORES, NULL);
	if (*mapping == 0)
		return NULL;
	pm_mapping_table[*mapping].leases++;
	return pm_mapping_address(*mapping);
}

uint32_t pm_mapping_add(pm_client *client, uint32_t slot, void *address, uint64_t bytes, bool draft) {
	const pm_mapping mapping = {
			.kind = PM_MAPPING_DISK, .slot = slot, .address = (uintptr_t)address, .bytes = bytes, .client = client};
	uint32_t index = reserve_row(draft ? PM_MAPPINGS_OF_STORES : first_row_for_reads(bytes));
	if (index == 0)
		return 0;
	pm_mapping_table[index].leases = 1;
	pm_mapping_set(index, &mapping);
	if (draft) {
		pm_store(&pm_mapping_table[index].cow_state, PM_COW_PRIVATE);
		pm_store(&client->views.cow_states[slot], PM_COW_SHARED);
	}
	return index;
}

bool pm_mapping_shows(const pm_client *client, uint32_t slot) {
	return find_shared(client, slot) != 0;
}

uint32_t pm_mapping_share(const pm_client *client, uint32_t slot) {
	uint32_t mapping = find_shared(client, slot);
	if (mapping != 0)
		pm_mapping_table[mapping].leases++;
	return mapping;
}

const uint8_t *pm_mapping_address(uint32_t mapping) {
	return (const uint8_t *)pm_mapping_table[mapping].address;
}

const uint8_t *pm_mapping_retain(uint32_t mapping) {
	pm_mapping_table[mapping].leases++;
	return pm_mapping_address(mapping);
}

static void drop_lease(pm_client *client, uint32_t mapping) {
	pm_mapping_row *row = &pm_mapping_table[mapping];
	if (--row->leases != 0)
		return;
	if (row->kind == PM_MAPPING_PRIVATE)
		client->views.private_bytes -= row->bytes;
	if (row->kind == PM_MAPPING_OBJECT && row->is_reusable && pm_load(&row->cow_state) == PM_COW_SHARED &&
	    !pm_page_tables_are_gone(row))
		pm_idle_mapping_add(client, mapping);
	else
		pm_mapping_unmap(mapping);
}

bool pm_mapping_release(pm_client *client, uint32_t slot, uint32_t mapping) {
	if (mapping == PM_MAPPING_FIXED) {
		client->held.fixed_leases[slot]--;
		return true;
	}
	if (mapping == 0 && pm_load(&client->views.cow_count) == 0 && client->views.covers == 0)
		return true;
	if (mapping != 0)
		drop_lease(client, mapping);
	if (pm_load(&client->views.cow_states[slot]) == PM_COW_SHARED || pm_oversize(client, pm_entry_at(client, slot)) ||
	    client->held.leases[slot] - 1 > pm_mapping_leases(client, slot) + client->held.fixed_leases[slot])
		return true;
	return pm_heap_show_file(client, slot);
}

uint8_t *pm_mapping_payload(const pm_client *client, uint32_t slot, uint32_t mapping) {
	uint64_t offset = pm_heap_range_of(client, slot).at;
	if (mapping == PM_MAPPING_FIXED)
		return client->heap_writable + offset;
	return mapping == 0 ? (uint8_t *)(uintptr_t)client->heap + offset : (uint8_t *)pm_mapping_table[mapping].address;
}

static int protect(const pm_client *client, uint32_t slot, uint32_t mapping, enum pm_access access) {
	uint64_t bytes = pm_heap_range_of(client, slot).bytes;
	return pm_memory_protect(pm_mapping_payload(client, slot, mapping), bytes, access) == 0 ? 0 : errno;
}

/* Returns whether a draft should be movable to private memory. That costs two protection changes of all its pages,
 * which pays off only for drafts so large that a few of them can fill the store. */
static bool may_move(const pm_client *client, uint32_t slot) {
	uint64_t bytes = pm_heap_range_of(client, slot).bytes;
	return bytes <= MOVABLE_DRAFT_MAX && bytes >= pm_capacity(client) / MOVABLE_DRAFT_FRACTION;
}

void pm_mapping_isolate_drafts(void) {
	pm_store_relaxed(&isolates_drafts, true);
}

static bool map_draft(pm_client *client, uint32_t slot, uint32_t *mapping) {
	if (!pm_load_relaxed(&isolates_drafts))
		return may_move(client, slot) && pm_mapping_acquire(client, slot, mapping) != NULL;
	const bool is_small = pm_heap_range_of(client, slot).bytes < ISOLATED_DRAFT_MIN;
	*mapping = is_small ? 0 : open_mapping(client, slot, PM_MAPPINGS_OF_STORES, NULL);
	return *mapping != 0 && pm_mapping_retain(*mapping) != NULL;
}

bool pm_mapping_acquire_draft(pm_client *client, uint32_t slot, uint32_t *mapping) {
	if (!pm_mapping_owns_pages(client, slot) || !map_draft(client, slot, mapping))
		return false;
	if (protect(client, slot, *mapping, PM_ACCESS_WRITE) == 0)
		return true;
	if (*mapping != 0)
		drop_lease(client, *mapping);
	return false;
}

int pm_mapping_protect(const pm_client *client, uint32_t slot, uint32_t mapping) {
	return protect(client, slot, mapping, PM_ACCESS_READ);
}
