#include "heap/heap.h"
#include "object/space/space.h"

#include "base/failpoint.h"
#include "object/eviction/policy.h"
#include "segment/descriptors.h"
#include "base/error.h"
#include "object/eviction/copies.h"
#include "object/eviction/evict.h"
#include "object/lifecycle/lifecycle.h"
#include "object/table/payload_sum.h"
#include "object/lifecycle/promise.h"
#include "segment/entry.h"
#include "segment/lock.h"
#include "platform/atomic.h"
#include "platform/file.h"
#include "object/space/free_pages.h"
#include "object/space/space_queue.h"
#include "object/space/quota.h"
#include "object/table/object_table.h"
#include "segment/lane_lock.h"
#include "segment/table_offsets.h"
#include "segment/bulk_write.h"

#define ENTRIES_STEP_MAX 32768u
#define BULK_STEP (256u << 20) /* maximum growth of the heap in one step, for a large object */
#define CHILDREN_PER_STEP 1024u
#define STEPS_PER_SECTION 64u
/* Result of `allocate`: the space that it found overlaps a hole, and is described by client.shortage. */
#define NEEDS_PAGES (PM_HEAP_NEEDS_NODES - 1)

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

/* Each grow_ function releases the lock around the system call, then publishes the newly reserved range unless
 * another process already has. Sets *locked to false if the lock could not be reacquired. */
static int32_t grow_entries(pm_client *client, bool *locked) {
	pm_superblock *super = client->super;
	uint32_t from = super->entries_reserved, to = step(from, 1024, ENTRIES_STEP_MAX, pm_max_objects(client));
	uint32_t promises = super->promises, sums = super->sums;
	pm_unlock(client);
	int32_t r = pm_space_reserve_tables(client, from, to, 0, 0);
	int32_t taken = pm_relock(client);
	*locked = taken == 0;
	if (taken != 0 || r != 0)
		return taken != 0 ? taken : r;
	/* If the promise or checksum table was allocated while the lock was released, it has no rows for the new slots. In
	 * that case publish nothing, and let the caller retry. */
	if (super->entries_reserved < to && super->promises == promises && super->sums == sums)
		pm_store(&super->entries_reserved, to);
	return 0;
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
		pm_unlock(client);
		int32_t r = reserve_range(client, table->at, 0, (rows + 1) * table->unit);
		if (r == 0 && table->heads != 0)
			r = reserve_range(client, table->heads_at, 0, table->heads);
		int32_t taken = pm_relock(client);
		*locked = taken == 0;
		if (taken != 0 || r != 0)
			return taken != 0 ? taken : r;
		if (super->entries_reserved == rows)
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

static int32_t grow_nodes(pm_client *client, bool *locked) {
	pm_superblock *super = client->super;
	uint32_t from = super->nodes_reserved,
					 to = step(from, 1024, 4 * ENTRIES_STEP_MAX, pm_max_nodes(client->plan.max_objects));
	pm_unlock(client);
	int32_t r = pm_space_reserve_tables(client, 0, 0, from, to);
	int32_t taken = pm_relock(client);
	*locked = taken == 0;
	if (taken != 0 || r != 0)
		return taken != 0 ? taken : r;
	if (super->nodes_reserved < to) {
		pm_store(&super->nodes_reserved, to);
		pm_heap_reserve_nodes(&super->heap, to);
	}
	return 0;
}

int32_t pm_space_reserve_nodes(pm_client *client, uint32_t spare, bool *locked) {
	pm_superblock *super = client->super;
	*locked = true;
	while (super->heap.spare < spare && super->nodes_reserved < pm_max_nodes(client->plan.max_objects)) {
		int32_t r = grow_nodes(client, locked);
		if (r != 0)
			return r;
	}
	return 0;
}

int32_t pm_space_commit(const pm_client *client, uint32_t from, uint32_t to) {
	return reserve_range(client, client->plan.heap_at, pm_to_bytes(client, from), pm_to_bytes(client, to));
}

/* Tries to commit [from, to) on several threads, if the pages are for a large object of `granules`. */
static bool commit_in_bulk(pm_client *client, uint32_t granules, uint32_t from, uint32_t to) {
	return pm_to_bytes(client, granules) >= PM_BULK_BYTES &&
	       pm_bulk_reserve(client, pm_to_bytes(client, from), pm_to_bytes(client, to));
}

/* Grows the committed part of the heap by one step, for an object of `granules` that needs a heap of `min`. */
static int32_t grow_heap(pm_client *client, uint32_t granules, uint32_t min, bool *locked) {
	pm_superblock *super = client->super;
	const uint32_t mib = pm_to_granules(client, 1u << 20);
	uint32_t from = super->committed, trims = super->trims;
	PM_VERIFY(from == super->heap.limit && from <= pm_heap_granules(client));
	uint32_t to = step(from, mib, pm_to_granules(client, PM_RESERVE_STEP), pm_heap_granules(client));
	uint32_t bulk_step = pm_to_granules(client, BULK_STEP);
	uint32_t bulk = (uint32_t)pm_align(min - from < bulk_step ? min - from : bulk_step, mib);
	uint32_t bulk_to = step(from, bulk, bulk, pm_heap_granules(client));
	pm_unlock(client);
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
	int32_t taken = pm_relock(client);
	*locked = taken == 0;
	if (taken != 0 || r != 0)
		return taken != 0 ? taken : r;
	/* If the heap was trimmed while the lock was released, some of these pages may be gone again. In that case publish
	 * nothing, and let the caller retry. */
	if (super->trims == trims && super->committed < to) {
		pm_store(&super->committed, to);
		/* A signal handler in another thread may still see the old `committed` and map zeros over the new pages. The fence
		 * ensures that this thread detects that when it next takes a lease; see map_hole in recovery/truncation.c. */
		pm_fence();
		pm_heap_grow(&super->heap, client->nodes, to);
	}
	return 0;
}

/* Reserves the pages of the holes that the last allocation ran into. */
static int32_t fill_holes(pm_client *client, uint32_t granules, bool *locked) {
	pm_superblock *super = client->super;
	pm_chunks chunks = pm_chunks_touching(client->shortage.hole_from, client->shortage.hole_to);
	uint32_t trims = super->trims, end = pm_chunk_start(chunks.end);
	end = end < super->committed ? end : super->committed;
	pm_unlock(client);
	uint32_t start = pm_chunk_start(chunks.first);
	int32_t r = commit_in_bulk(client, granules, start, end) ? 0 : pm_space_commit(client, start, end);
	PM_FAILPOINT("hole:filled");
	int32_t taken = pm_relock(client);
	*locked = taken == 0;
	if (taken != 0 || r != 0)
		return taken != 0 ? taken : r;
	/* The check and the fence have the same reasons as in grow_heap. */
	if (super->trims == trims) {
		pm_chunks_assign(client->super->chunks.holes, chunks, false);
		pm_fence();
	}
	return 0;
}

/* Yields the lock periodically, because one large object may need many evictions. */
static int32_t yield_lock(pm_client *client, uint32_t attempt, bool *locked) {
	if (attempt % STEPS_PER_SECTION != 0)
		return 0;
	int32_t r = pm_lock_yield(client);
	*locked = r == 0;
	return r;
}

/* Frees the first of these that exists: refs held by removed containers, expired pins, an evictable object, or
 * preallocated entries. Returns false if there is nothing to free. */
static bool free_unused(pm_client *client) {
	if (client->super->drop_head != 0) {
		pm_release_children(client, CHILDREN_PER_STEP);
		return true;
	}
	return pm_end_due_pins(client) || pm_evict(client) || pm_preallocations_revoke_all(client);
}

/* Evicts the next victim, and reuses its slot and its extent. Returns false if its size differs, or if its space is
 * reserved for a waiting put. */
static inline bool reuse_evicted(pm_client *client, uint32_t granules, uint32_t align, uint32_t *slot, uint32_t *node) {
	const pm_superblock *super = client->super;
	pm_eviction_prefer_expired(client);
	if (super->drop_head != 0 ||
	    (pm_queued(client) && super->evictable != 0 && !pm_queue_may_replace(client, pm_eviction_victim(client))))
		return false;
	uint32_t evicted = pm_evict_exactly(client, granules, align);
	if (evicted == 0)
		return false;
	*slot = evicted;
	*node = pm_entry_at(client, evicted)->node;
	return true;
}

/* Grows the table or frees objects until a slot is available. The slot stays available until the lock is released. */
static int32_t ensure_slot(pm_client *client, bool *locked) {
	pm_superblock *super = client->super;
	while (!pm_slot_available(client)) {
		int32_t r = 0;
		if (super->entries_reserved < pm_max_objects(client)) {
			r = grow_entries(client, locked);
			if (r == 0)
				continue;
		}
		if (!*locked)
			return r;
		if (!free_unused(client))
			return r != 0 ? r
			              : pm_fail(PLASMID_E_TABLE_FULL, "the store has reached its limit of %u objects",
			                        pm_max_objects(client));
	}
	return 0;
}

/* Records the failed allocation and returns its error. `refused` is the file system's error if it kept the heap from
 * growing, and is returned as is. If it is 0, the error is STORE_FULL. */
static int32_t does_not_fit(pm_client *client, uint32_t granules, int32_t refused) {
	client->shortage.wanted = granules;
	client->shortage.usable = refused != 0 ? client->super->committed : pm_heap_granules(client);
	if (refused != 0)
		return refused;
	uint64_t largest = pm_heap_largest(&client->super->heap, client->nodes);
	return pm_fail(PLASMID_E_STORE_FULL, "%llu bytes do not fit: the largest free extent is %llu bytes",
	               (unsigned long long)pm_to_bytes(client, granules), (unsigned long long)pm_to_bytes(client, largest));
}

/* Takes one step towards satisfying an allocation: adds heap nodes, reserves pages, or evicts an object. Sets *slot
 * and *node if the evicted object's slot and extent can be reused, and *refused if the file system is full. */
static int32_t make_space(pm_client *client, uint32_t granules, uint32_t align, uint32_t *slot, uint32_t *node,
                          int32_t *refused, bool *locked) {
	pm_superblock *super = client->super;
	int32_t r = 0;
	uint32_t limit;
	PM_VERIFY(super->heap.maximum == pm_heap_granules(client));
	*slot = 0;
	if (*node == PM_HEAP_NEEDS_NODES && super->nodes_reserved < pm_max_nodes(client->plan.max_objects))
		r = grow_nodes(client, locked);
	else if (*node == NEEDS_PAGES && *refused == 0)
		r = fill_holes(client, granules, locked);
	else if (*refused == 0 &&
	         (limit = pm_heap_wanted_limit(&super->heap, client->nodes, granules, align)) > super->committed)
		r = grow_heap(client, granules, limit, locked);
	else if (!reuse_evicted(client, granules, align, slot, node) && !free_unused(client) && !pm_evict_copy(client, false))
		return does_not_fit(client, granules, *refused);
	if (r == 0 || !*locked)
		return r;
	*refused = r;
	if (*node == NEEDS_PAGES)
		return 0; /* other free space may still have its pages */
	return free_unused(client) || pm_evict_copy(client, false) ? 0 : does_not_fit(client, granules, r);
}

static int32_t over_quota(pm_client *client, uint32_t granules) {
	client->shortage.wanted = granules;
	client->shortage.usable = pm_heap_granules(client);
	uint32_t charged = pm_charged(&client->records[client->slot]);
	return pm_fail(
			PLASMID_E_STORE_FULL,
			"%llu bytes do not fit into this process's quota: %llu bytes, %llu of them in use by objects that it created",
			(unsigned long long)pm_to_bytes(client, granules), (unsigned long long)pm_to_bytes(client, client->quota),
			(unsigned long long)pm_to_bytes(client, charged));
}

/* Frees space until this client's quota allows `granules` more. In order, it releases the refs of removed containers,
 * evicts the client's own objects, revokes preallocated entries and drops copies of remote objects. Returns 0 or an
 * error. */
static int32_t enforce_quota(pm_client *client, uint32_t granules, bool *locked) {
	if (client->quota != 0 && granules > client->quota)
		return over_quota(client, granules);
	for (uint32_t attempt = 1; !pm_quota_allows(client, granules); attempt++) {
		bool more = false;
		if (client->super->drop_head != 0)
			pm_release_children(client, CHILDREN_PER_STEP);
		else if (!pm_evict_own(client, &more) && !more && !pm_preallocations_revoke_all(client) &&
		         !pm_evict_copy(client, true))
			return over_quota(client, granules);
		int32_t r = yield_lock(client, more ? 0 : attempt, locked);
		if (r != 0)
			return r;
	}
	return 0;
}

/* Frees a new extent that overlaps a hole, and searches for one that doesn't. Small objects fill the hole instead, so
 * that only one of them per chunk comes here, and so do puts that must leave space for a waiter. `refused` is set if the
 * hole cannot be filled. */
static __attribute__((noinline, cold)) uint32_t avoid_holes(pm_client *client, uint32_t node, uint32_t granules,
                                                            uint32_t align, bool refused) {
	pm_heap *heap = &client->super->heap;
	uint32_t start = client->nodes[node].start;
	client->shortage.hole_from = start;
	client->shortage.hole_to = start + granules;
	pm_heap_free(heap, client->nodes, node);
	node = refused || (align > 1 && !pm_queued(client)) ? pm_free_pages_find(client, granules, align, &start) : 0;
	if (node == 0)
		return NEEDS_PAGES;
	node = pm_heap_allocate_at(heap, client->nodes, node, start, granules);
	pm_free_pages_claim(client, node);
	return node;
}

static bool is_node(uint32_t result) {
	return result != 0 && result < NEEDS_PAGES;
}

/* Returns the node of a new extent whose pages are reserved, 0 if nothing fits, PM_HEAP_NEEDS_NODES or NEEDS_PAGES. */
static inline uint32_t allocate(pm_client *client, uint32_t granules, uint32_t align, bool queued, int32_t refused) {
	uint32_t node = queued ? pm_queue_allocate(client, granules, align)
	                       : pm_heap_allocate(&client->super->heap, client->nodes, granules, align);
	if (!is_node(node) || pm_free_pages_claim(client, node))
		return node;
	return avoid_holes(client, node, granules, align, refused != 0);
}

static int32_t take(pm_client *client, uint32_t granules, uint32_t align, uint32_t *slot, uint32_t *node,
                    bool *locked) {
	int32_t refused = 0;
	*locked = true;
	if (granules > pm_heap_granules(client))
		return pm_fail(PLASMID_E_STORE_FULL, "an object of %llu bytes is larger than the whole store",
		               (unsigned long long)pm_to_bytes(client, granules));
	for (uint32_t attempt = 1;; attempt++) {
		int32_t r = enforce_quota(client, granules, locked);
		if (r != 0)
			return r;
		bool table_full = !pm_slot_available(client) && client->super->entries_reserved >= pm_max_objects(client);
		if (table_full && reuse_evicted(client, granules, align, slot, node))
			return 0;
		r = ensure_slot(client, locked);
		if (r != 0) {
			client->shortage.wanted = PM_WANTED_SLOT;
			return r;
		}
		if (!pm_quota_allows(client, granules))
			continue; /* another thread used up quota while the table was growing */
		/* Allocate the extent and the slot in one critical section, so that other processes never see an extent without a
		 * slot. */
		*node = allocate(client, granules, align, pm_queued(client), refused);
		if (is_node(*node)) {
			*slot = pm_slot_allocate(client);
			return 0;
		}
		r = make_space(client, granules, align, slot, node, &refused, locked);
		if (r == 0 && *slot != 0)
			return 0;
		if (r == 0)
			r = yield_lock(client, attempt, locked);
		if (r != 0)
			return r;
	}
}

int32_t pm_space_take(pm_client *client, uint32_t granules, uint32_t align, uint32_t *slot, uint32_t *node,
                      bool *locked) {
	if (pm_queued(client) && !pm_queue_may_take_slot(client)) {
		*locked = true;
		return pm_fail(PLASMID_E_TABLE_FULL, "the last of the store's %u slots for objects is reserved for a waiting put",
		               pm_max_objects(client));
	}
	int32_t r = take(client, granules, align, slot, node, locked);
	if (__builtin_expect(r != 0, 0) && *locked && pm_queued(client) && pm_quota_allows(client, granules))
		pm_queue_reserve(client, r == PLASMID_E_TABLE_FULL ? 0 : granules, align);
	return r;
}

int32_t pm_space_take_extent(pm_client *client, uint32_t granules, uint32_t align, uint32_t *node, bool *locked) {
	int32_t refused = 0;
	*locked = true;
	for (uint32_t attempt = 1;; attempt++) {
		uint32_t slot;
		*node = allocate(client, granules, align, false, refused);
		if (is_node(*node))
			return 0;
		int32_t r = make_space(client, granules, align, &slot, node, &refused, locked);
		if (r == 0 && slot != 0) {
			pm_entry_at(client, slot)->node = 0;
			pm_slot_return(client, slot);
			return 0;
		}
		if (r == 0)
			r = yield_lock(client, attempt, locked);
		if (r != 0)
			return r;
	}
}

uint32_t pm_space_try_extent(pm_client *client, uint32_t granules) {
	uint32_t node = allocate(client, granules, 1, false, PLASMID_E_NO_SPACE);
	return is_node(node) ? node : 0;
}

int32_t pm_space_take_slot(pm_client *client, uint32_t *slot, bool *locked) {
	*locked = true;
	int32_t r = ensure_slot(client, locked);
	if (r == 0)
		*slot = pm_slot_allocate(client);
	return r;
}

void pm_space_return(pm_client *client, uint32_t slot, uint32_t node) {
	pm_heap_free(&client->super->heap, client->nodes, node);
	pm_slot_return(client, slot);
}
