#include "heap/heap.h"
#include "object/space/free_pages.h"

#include <errno.h>

#include "base/error.h"
#include "base/failpoint.h"
#include "platform/files/file.h"
#include "segment/client/descriptors.h"
#include "segment/lock/lock.h"

#define MIN_CHUNK (1u << PM_CHUNK_SHIFT)
#define NEAR_END_BYTES (1u << 30) /* the heap grows in smaller steps, so few stray pages lie further beyond its end */

/* Iterates over the free extents that hold at least `granules`, starting with `node` 0. */
static uint32_t next_free(const pm_client *client, uint32_t node, uint32_t granules, uint32_t *steps) {
	PM_VERIFY((*steps)++ <= client->super->heap.node_high);
	return pm_heap_next_free(&client->super->heap, client->nodes, node, granules);
}

static pm_chunks chunks_within(const pm_extent *extent) {
	return pm_chunks_within(extent->start, extent->start + extent->size);
}

void pm_free_pages_mark_idle(pm_client *client) {
	pm_chunk_map *map = &client->super->chunks;
	pm_chunks all = pm_chunks_touching(0, pm_heap_granules(client));
	pm_chunks_assign(map->idle, all, false);
	for (uint32_t node = 0, steps = 0; (node = next_free(client, node, MIN_CHUNK, &steps)) != 0;)
		pm_chunks_assign(map->idle, chunks_within(&client->nodes[node]), true);
	pm_store(&map->has_marks, pm_chunks_any(map->idle, all) || pm_chunks_any(map->holes, all));
}

int32_t pm_pages_punch(pm_client *client, uint64_t from, uint64_t to) {
	int file = pm_store_fd(client);
	if (file < 0)
		return pm_descriptor_lost(client);
	if (pm_file_punch(file, from, to) == 0)
		return 1;
	return errno == EOPNOTSUPP ? 0 : pm_fail_errno("returning pages to the system");
}

/* Like pm_pages_punch, for the heap's granules [from, to). */
static int32_t punch(pm_client *client, uint32_t from, uint32_t to) {
	const uint64_t heap_at = client->plan.heap_at;
	return pm_pages_punch(client, heap_at + pm_to_bytes(client, from), heap_at + pm_to_bytes(client, to));
}

/* Returns the granule from which the heap is idle up to its end. A last, partial chunk is never marked, so it counts as
 * idle if the one before it is. */
static uint32_t idle_end_start(const pm_client *client) {
	uint32_t committed = client->super->committed;
	pm_chunks top = pm_chunks_within(committed - pm_heap_top(client->nodes), committed);
	uint32_t first = top.end;
	while (first > top.first && pm_chunk_test(client->super->chunks.idle, first - 1))
		first--;
	return first < top.end ? pm_chunk_start(first) : committed;
}

/* Shrinks the heap by at most one step, and not below `min` granules. Returns like pm_free_pages_return. */
static int32_t shrink(pm_client *client, uint32_t min, uint64_t *bytes) {
	pm_superblock *super = client->super;
	uint32_t before = super->committed, top = pm_heap_top(client->nodes);
	PM_VERIFY(before == super->heap.limit && min <= before);
	uint32_t step = pm_to_granules(client, PM_RESERVE_STEP), most = before - min < step ? before - min : step;
	uint32_t after = before - pm_heap_trim(&super->heap, client->nodes, top > most ? top - most : 0);
	if (after == before)
		return 0;
	uint32_t present = before - after - pm_hole_granules(client, after, before);
	pm_trims_count(client);
	if (super->touched > after)
		super->touched = after;
	pm_store(&super->committed, after);
	PM_FAILPOINT("trim:published");
	pm_chunks gone = pm_chunks_within(after, pm_chunk_start(pm_chunks_touching(after, before).end));
	pm_chunks_assign(client->super->chunks.holes, gone, false);
	pm_chunks_assign(client->super->chunks.idle, gone, false);
	int32_t r = punch(client, after, before);
	*bytes += r > 0 ? pm_to_bytes(client, present) : 0;
	return r;
}

bool pm_free_pages_limit(pm_client *client, uint32_t granules) {
	const pm_superblock *super = client->super;
	uint64_t bytes = 0;
	if (super->committed - pm_heap_top(client->nodes) > granules)
		return false;
	while (super->committed > granules && shrink(client, granules, &bytes) > 0)
		continue;
	return super->committed <= granules;
}

static bool is_returnable(const pm_chunk_map *map, uint32_t chunk, bool idle_only) {
	return !pm_chunk_test(map->holes, chunk) && (!idle_only || pm_chunk_test(map->idle, chunk));
}

/* Returns the first run of returnable chunks among `chunks`. It ends with the chunk that brings it to PM_RESERVE_STEP. */
static pm_chunks returnable_run(const pm_client *client, pm_chunks chunks, bool idle_only) {
	const pm_chunk_map *map = &client->super->chunks;
	uint32_t first = chunks.first, step = pm_to_granules(client, PM_RESERVE_STEP);
	while (first < chunks.end && !is_returnable(map, first, idle_only))
		first++;
	uint32_t end = first;
	while (end < chunks.end && is_returnable(map, end, idle_only) && pm_chunk_start(end) - pm_chunk_start(first) < step)
		end++;
	return (pm_chunks){first, end};
}

static int32_t make_hole(pm_client *client, pm_chunks run, uint64_t *bytes) {
	pm_chunk_map *map = &client->super->chunks;
	uint32_t from = pm_chunk_start(run.first), to = pm_chunk_start(run.end);
	pm_trims_count(client);
	pm_store(&map->has_marks, 1);
	pm_chunks_assign(map->holes, run, true);
	PM_FAILPOINT("hole:published");
	int32_t r = punch(client, from, to);
	if (r == 0)
		pm_chunks_assign(map->holes, run, false);
	*bytes += r > 0 ? pm_to_bytes(client, to - from) : 0;
	return r;
}

int32_t pm_free_pages_return(pm_client *client, bool idle_only, uint64_t *bytes) {
	int32_t r = shrink(client, idle_only ? idle_end_start(client) : 0, bytes);
	if (r != 0)
		return r;
	for (uint32_t node = 0, steps = 0; (node = next_free(client, node, MIN_CHUNK, &steps)) != 0;) {
		pm_chunks run = returnable_run(client, chunks_within(&client->nodes[node]), idle_only);
		if (run.first < run.end)
			return make_hole(client, run, bytes);
	}
	return 0;
}

/* Returns the lowest run of holes from the granule `from` on, up to PM_RESERVE_STEP. It searches only free extents, so
 * that a wrong bit damages no object. */
static pm_chunks next_holes(const pm_client *client, uint32_t from) {
	const uint64_t *holes = client->super->chunks.holes;
	const uint32_t step = pm_to_granules(client, PM_RESERVE_STEP);
	pm_chunks run = {PM_CHUNKS, PM_CHUNKS};
	for (uint32_t node = 0, steps = 0; (node = next_free(client, node, MIN_CHUNK, &steps)) != 0;) {
		const pm_extent *extent = &client->nodes[node];
		pm_chunks chunks = pm_chunks_within(extent->start > from ? extent->start : from, extent->start + extent->size);
		while (chunks.first < chunks.end && !pm_chunk_test(holes, chunks.first))
			chunks.first++;
		if (chunks.first < chunks.end && chunks.first < run.first)
			run = chunks;
	}
	uint32_t end = run.first;
	while (end < run.end && pm_chunk_test(holes, end) && pm_chunk_start(end) - pm_chunk_start(run.first) < step)
		end++;
	return (pm_chunks){run.first, end};
}

int32_t pm_free_pages_punch_missing(pm_client *client, uint32_t *cursor) {
	const uint32_t committed = client->super->committed, capacity = pm_heap_granules(client);
	PM_VERIFY(committed == client->super->heap.limit && committed <= capacity);
	const pm_chunks holes = next_holes(client, *cursor);
	uint32_t from = pm_chunk_start(holes.first), to = pm_chunk_start(holes.end);
	if (from == to) {
		const uint32_t step = pm_to_granules(client, PM_RESERVE_STEP);
		from = *cursor > committed ? *cursor : committed;
		if (from >= capacity)
			return 0;
		to = capacity - from > step && pm_to_bytes(client, from - committed) < NEAR_END_BYTES ? from + step : capacity;
	}
	*cursor = to;
	pm_trims_count(client);
	return punch(client, from, to);
}

int32_t pm_free_pages_punch(pm_client *client, uint64_t from, uint64_t to) {
	int32_t r = pm_lock(client);
	if (r != 0)
		return r;
	uint32_t first = pm_to_granules(client, from), end = pm_to_granules(client, pm_align(to, PM_PAGE));
	first = first > client->super->committed ? first : client->super->committed;
	if (first < end) {
		pm_trims_count(client);
		r = punch(client, first, end);
	}
	pm_unlock(client);
	return r < 0 ? r : 0;
}

bool pm_free_pages_use_slow(pm_client *client, uint32_t node) {
	pm_chunk_map *map = &client->super->chunks;
	const pm_extent *extent = &client->nodes[node];
	pm_chunks chunks = pm_chunks_touching(extent->start, extent->start + extent->size);
	if (pm_chunks_any(map->holes, chunks))
		return false;
	pm_chunks_assign(map->idle, chunks, false);
	return true;
}

/* Finds the lowest position in a free extent at which `granules` overlap no hole. */
static bool find_in(const pm_chunk_map *map, const pm_extent *extent, uint32_t granules, uint32_t align,
                    uint32_t *start) {
	uint32_t end = extent->start + extent->size;
	pm_chunks chunks = pm_chunks_touching(extent->start, end);
	*start = (uint32_t)pm_align(extent->start, align);
	for (uint32_t chunk = chunks.first; chunk < chunks.end && pm_chunk_start(chunk) < (uint64_t)*start + granules;
	     chunk++)
		if (pm_chunk_test(map->holes, chunk))
			*start = pm_chunk_start(chunk + 1);
	return (uint64_t)*start + granules <= end;
}

uint32_t pm_free_pages_find(const pm_client *client, uint32_t granules, uint32_t align, uint32_t *start) {
	for (uint32_t node = 0, steps = 0; (node = next_free(client, node, granules, &steps)) != 0;)
		if (find_in(&client->super->chunks, &client->nodes[node], granules, align, start))
			return node;
	return 0;
}
