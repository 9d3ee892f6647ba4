#include "object/space/growth.h"

#include "base/error.h"
#include "base/failpoint.h"
#include "heap/heap.h"
#include "object/lifecycle/promise.h"
#include "object/space/stray_pages.h"
#include "object/table/payload_sum.h"
#include "platform/cpu/atomic.h"
#include "platform/files/file.h"
#include "segment/client/descriptors.h"
#include "segment/layout/table_offsets.h"
#include "segment/lock/lane_lock.h"
#include "segment/lock/lock.h"
#include "segment/pages/bulk_write.h"
#include "segment/pages/chunk_map.h"

#define ENTRIES_STEP_MAX 32768u
#define BULK_STEP (256u << 20) /* maximum growth of the heap in one step, for a large object */

static int32_t reserve_range(const pm_client *client, uint64_t at, uint64_t from, uint64_t to) {
	uint64_t first = (at + from) & ~(uint64_t)(PM_PAGE - 1), end = pm_align(at + to, PM_PAGE);
	/* Look up the descriptor on every iteration, because allocating is slow and other code may close it in the
	 * meantime. */
	for (uint64_t next; first < end; first = next) {
		int file = pm_store_fd(client);
		next = end - first < PM_RESERVE_STEP ? end : first + PM_RESERVE_STEP;
		if (file < 0)
			return pm_descriptor_lost(client);
		if (pm_file_reserve(file, first, next) != 0)
			return pm_fail_errno("reserving space in the store's file");
	}
	return 0;
}

int32_t pm_space_reserve_tables(pm_client *client, uint32_t entries_from, uint32_t entries_to, uint32_t nodes_from,
                                uint32_t nodes_to) {
	const pm_table_rows rows = {.entries_from = entries_from,
	                            .entries_to = entries_to,
	                            .nodes_from = nodes_from,
	                            .nodes_to = nodes_to,
	                            .promises = pm_load_relaxed(&client->super->promises) == PM_PROMISES,
	                            .sums = pm_sums_enabled(client)};
	pm_range ranges[PM_TABLE_RANGES];
	for (uint32_t i = 0, count = pm_plan_table_ranges(&client->plan, &rows, ranges); i < count; i++) {
		int32_t r = reserve_range(client, 0, ranges[i].from, ranges[i].to);
		if (r != 0)
			return r;
	}
	return 0;
}

/* Returns the next size of a growing table or heap. The size doubles, but grows by at least `min` and at most `max`,
 * and never exceeds `limit`. */
static uint32_t step(uint32_t have, uint32_t min, uint32_t max, uint32_t limit) {
	uint32_t by = have < min ? min : have > max ? max : have;
	return limit - have < by ? limit : have + by;
}

/* Call after publishing more rows. A signal handler in another thread may have seen the old size, and mapped zeros over
 * them; see map_hole in recovery/truncation.c. Taking the lock again removes those. */
static int32_t uncover_rows(pm_client *client, bool *locked) {
	pm_fence();
	return pm_load(&client->truncation.table_holes) != 0 ? pm_lock_pause(client, locked) : 0;
}

int32_t pm_space_grow_entries(pm_client *client, bool *locked) {
	pm_superblock *super = client->super;
	uint32_t from = super->entries_reserved, to = step(from, 1024, ENTRIES_STEP_MAX, pm_max_objects(client));
	uint32_t promises = super->promises, sums = super->sums, trims = super->trims;
	pm_reserving_begin(client);
	int32_t r = pm_reserving_end(client, pm_space_reserve_tables(client, from, to, 0, 0), locked);
	if (r != 0)
		return r;
	/* If the promise or checksum table was allocated while the lock was released, it has no rows for the new slots. */
	if (super->entries_reserved < to && super->promises == promises && super->sums == sums && super->trims == trims)
		pm_store(&super->entries_reserved, to);
	return uncover_rows(client, locked);
}

/* A table that is allocated on first use. */
typedef struct optional_table {
	uint32_t *mark; /* the superblock field that records whether the table is allocated */
	uint32_t set;   /* the value of *mark once the table is allocated */
	uint64_t at, unit;
	uint64_t heads_at, heads; /* file offset and byte size of the table's hash buckets, if it has any */
} optional_table;

static int32_t reserve_optional(pm_client *client, const optional_table *table, bool *locked) {
	pm_superblock *super = client->super;
	*locked = true;
	while (pm_load_relaxed(table->mark) != table->set) {
		const uint64_t rows = super->entries_reserved;
		const uint32_t trims = super->trims;
		pm_reserving_begin(client);
		int32_t r = reserve_range(client, table->at, 0, (rows + 1) * table->unit);
		if (r == 0 && table->heads != 0)
			r = reserve_range(client, table->heads_at, 0, table->heads);
		if ((r = pm_reserving_end(client, r, locked)) != 0)
			return r;
		if (super->entries_reserved == rows && super->trims == trims)
			pm_store(table->mark, table->set);
	}
	return 0;
}

int32_t pm_space_reserve_promises(pm_client *client, bool *locked) {
	const optional_table table = {.mark = &client->super->promises,
	                              .set = PM_PROMISES,
	                              .at = client->plan.promises_at,
	                              .unit = sizeof(pm_promise),
	                              .heads_at = client->plan.promise_heads_at,
	                              .heads = pm_promise_heads(client->plan.first_objects) * sizeof(uint32_t)};
	return reserve_optional(client, &table, locked);
}

int32_t pm_space_reserve_sums(pm_client *client, bool *locked) {
	const optional_table table = {
			.mark = &client->super->sums, .set = PM_SUMS, .at = client->plan.sums_at, .unit = sizeof(uint64_t)};
	return reserve_optional(client, &table, locked);
}

int32_t pm_space_reserve_tombstones(pm_client *client) {
	const uint64_t lane = pm_lane_index(client), bytes = sizeof(pm_lane_tombstones);
	int32_t r = reserve_range(client, client->plan.tombstones_at, lane * bytes, (lane + 1) * bytes);
	if (r == 0)
		pm_store(&client->super->lane_tombstones[lane], PM_LANE_TOMBSTONES);
	return r;
}

int32_t pm_space_grow_nodes(pm_client *client, bool *locked) {
	pm_superblock *super = client->super;
	uint32_t from = super->nodes_reserved, trims = super->trims;
	uint32_t to = step(from, 1024, 4 * ENTRIES_STEP_MAX, pm_max_nodes(client->plan.max_objects));
	pm_reserving_begin(client);
	int32_t r = pm_reserving_end(client, pm_space_reserve_tables(client, 0, 0, from, to), locked);
	if (r != 0)
		return r;
	if (super->nodes_reserved < to && super->trims == trims) {
		pm_store(&super->nodes_reserved, to);
		pm_heap_reserve_nodes(&super->heap, to);
	}
	return uncover_rows(client, locked);
}

int32_t pm_space_reserve_nodes(pm_client *client, uint32_t spare, bool *locked) {
	pm_superblock *super = client->super;
	*locked = true;
	while (super->heap.spare < spare && super->nodes_reserved < pm_max_nodes(client->plan.max_objects)) {
		int32_t r = pm_space_grow_nodes(client, locked);
		if (r != 0)
			return r;
	}
	return 0;
}

int32_t pm_space_commit(const pm_client *client, uint32_t from, uint32_t to) {
	return reserve_range(client, client->plan.heap_at, pm_to_bytes(client, from), pm_to_bytes(client, to));
}

/* Tries to commit [from, to) on several threads and with huge pages, if that pays for an object of `granules`. */
static bool commit_in_bulk(pm_client *client, uint32_t granules, uint32_t from, uint32_t to) {
	return pm_bulk_reserve(client, pm_to_bytes(client, from), pm_to_bytes(client, to), pm_to_bytes(client, granules));
}

int32_t pm_space_grow_heap(pm_client *client, uint32_t granules, uint32_t min, bool *locked) {
	pm_superblock *super = client->super;
	const uint32_t mib = pm_to_granules(client, 1u << 20);
	uint32_t from = super->committed, trims = super->trims;
	PM_VERIFY(from == super->heap.limit && from <= pm_heap_granules(client));
	uint32_t to = step(from, mib, pm_to_granules(client, PM_RESERVE_STEP), pm_heap_granules(client));
	uint32_t bulk_step = pm_to_granules(client, BULK_STEP);
	uint32_t bulk = (uint32_t)pm_align(min - from < bulk_step ? min - from : bulk_step, mib);
	const uint32_t limit = pm_heap_granules(client);
	uint32_t bulk_to = pm_to_bytes(client, granules) >= PM_BULK_BYTES ? step(from, bulk, bulk, limit) : to;
	pm_reserving_begin(client);
	const uint64_t end = pm_bulk_end(client, pm_to_bytes(client, bulk_to));
	bulk_to = end < pm_to_bytes(client, limit) ? pm_to_granules(client, end) : limit;
	int32_t r = 0;
	if (commit_in_bulk(client, granules, from, bulk_to))
		to = bulk_to;
	else
		r = pm_space_commit(client, from, to);
	/* If the file system is too full for a whole step, retry with smaller steps, down to what the object needs. */
	while (r == PLASMID_E_NO_SPACE) {
		uint32_t needed = min > from ? min - from : 0, half = (to - from) / 2;
		uint32_t next = from + (uint32_t)pm_align(half > needed ? half : needed, mib);
		if (next >= to)
			break;
		to = next;
		r = pm_space_commit(client, from, to);
	}
	if ((r = pm_reserving_end(client, r, locked)) != 0)
		return r;
	if (super->trims == trims && super->committed < to) {
		pm_store(&super->committed, to);
		/* A signal handler in another thread may still see the old `committed` and map zeros over the new pages. The fence
		 * ensures that this thread detects that when it next takes a lease; see map_hole in recovery/truncation.c. */
		pm_fence();
		pm_heap_grow(&super->heap, client->nodes, to);
	}
	return 0;
}

int32_t pm_space_fill_holes(pm_client *client, uint32_t granules, bool *locked) {
	pm_superblock *super = client->super;
	pm_chunks chunks = pm_chunks_touching(client->shortage.hole_from, client->shortage.hole_to);
	uint32_t trims = super->trims, end = pm_chunk_start(chunks.end);
	end = end < super->committed ? end : super->committed;
	pm_reserving_begin(client);
	uint32_t start = pm_chunk_start(chunks.first);
	int32_t r = commit_in_bulk(client, granules, start, end) ? 0 : pm_space_commit(client, start, end);
	PM_FAILPOINT("hole:filled");
	if ((r = pm_reserving_end(client, r, locked)) != 0)
		return r;
	/* The check and the fence have the same reasons as in pm_space_grow_heap. */
	if (super->trims == trims) {
		pm_chunks_assign(client->super->chunks.holes, chunks, false);
		pm_fence();
	}
	return 0;
}
