#include "object/eviction/region.h"

#include "heap/heap.h"
#include "object/eviction/policy.h"
#include "segment/pages/chunk_map.h"
#include "segment/layout/entry.h"
#include "segment/lock/lock.h"

#define BLOCKED UINT64_MAX
#define STEPS_WITHOUT_YIELD 65536u
#define PACKING_DISCOUNT 3u                     /* log2; see try_packing */
#define PACKING_STEPS (PM_REGION_STEPS * 3 / 4) /* it must end before the first yield */

/* The cost of clearing one granule. Recent use adds up to PM_MAX_HEAT to the first two weights. */
#define EVICTABLE_WEIGHT 4u
#define RETAINED_WEIGHT 256u
#define UNCERTAIN_WEIGHT 1024u /* it may turn out to be impossible to remove */
#define HELD_WEIGHT 4096u
#define UNKNOWN_WEIGHT (8 * HELD_WEIGHT) /* it may be pinned */
#define PINNED_WEIGHT (64 * HELD_WEIGHT) /* it may never be released */
#define OBJECT_COST 512u      /* granules added to each object's size, because a miss has a cost whatever the size */
#define WASTEFUL (1ull << 62) /* added to the cost of a region that removes far more than is needed */

/* The state of one search. */
typedef struct walk {
	pm_client *client;
	pm_region_search *search;
	bool *locked;
	uint64_t cost;    /* of search->found */
	uint64_t steps;   /* extents examined */
	uint64_t section; /* steps between two yields */
	uint64_t yield_at;
	uint32_t discount;
	bool met_unknown, met_awaited;
} walk;

static bool is_waiting(const pm_region_search *search) {
	return (search->means & PM_BY_WAITING) != 0;
}

/* ---- costs ----------------------------------------------------------------------------------------- */

static uint32_t heat_of_retained(const pm_client *client, uint32_t slot) {
	const uint64_t objects = client->super->objects + 1ull, age = (client->super->clock - pm_last_use(client, slot)) >> 1;
	return (uint32_t)(PM_MAX_HEAT * objects / (objects + age));
}

/* Returns 0 if the search may not clear the object. */
static uint32_t weight_of(walk *at, uint32_t slot) {
	pm_client *client = at->client;
	pm_region_search *search = at->search;
	const pm_entry *entry = pm_entry_at(client, slot);
	const uint32_t means = pm_means_of(client, slot, search->means | PM_BY_IGNORING_WAIT);
	search->has_containers |= means != 0 && entry->linked != 0;
	switch (means) {
	case 0:
		return 0;
	case PM_BY_EVICTION:
		return EVICTABLE_WEIGHT + (pm_evictable(entry) ? pm_eviction_heat(client, entry) : PM_MAX_HEAT);
	case PM_BY_IGNORING_WAIT:
		at->met_awaited = true;
		search->awaited += entry->granules;
		return (search->means & (PM_BY_IGNORING_WAIT | PM_BY_WAITING)) != 0 ? HELD_WEIGHT : 0;
	case PM_BY_CONTAINERS:
		if (search->released.counts == NULL)
			return UNCERTAIN_WEIGHT;
		return pm_is_released(client, search->released, slot) ? RETAINED_WEIGHT : 0;
	case PM_BY_MOVING_VIEWS:
		return UNCERTAIN_WEIGHT;
	case PM_BY_WAITING:
		return HELD_WEIGHT;
	case PM_BY_UNPINNING:
		return PINNED_WEIGHT;
	default:
		return RETAINED_WEIGHT + heat_of_retained(client, slot);
	}
}

/* Returns the cost of clearing an extent, or BLOCKED. Only a free extent can cost 0. */
static uint64_t cost_of(walk *at, uint32_t node) {
	const pm_client *client = at->client;
	const pm_extent *extent = &client->nodes[node];
	if (!pm_heap_is_used(client->nodes, node)) {
		const bool has_hole =
				at->search->cannot_grow && extent->size != 0 &&
				pm_chunks_any(client->super->chunks.holes, pm_chunks_touching(extent->start, extent->start + extent->size));
		return has_hole ? BLOCKED : 0;
	}
	if (extent->start >= at->search->avoided.from && extent->start + extent->size <= at->search->avoided.to)
		return BLOCKED;
	const uint32_t slot = pm_extent_slot(client, node);
	at->met_unknown |= slot == 0;
	const uint64_t weight = slot != 0 ? weight_of(at, slot) : is_waiting(at->search) ? UNKNOWN_WEIGHT : 0;
	return weight == 0 ? BLOCKED : weight * (extent->size + OBJECT_COST);
}

/* ---- a window that slides over the heap ------------------------------------------------------------ */

/* Returns the first position from `start` on that the allocation may have. */
static uint64_t position(const pm_region_search *search, uint32_t start) {
	const uint64_t from = pm_align(start, search->align);
	const bool overlaps = from < search->avoided.to && from + search->granules > search->avoided.from;
	return overlaps ? pm_align(search->avoided.to, search->align) : from;
}

static bool is_at(const pm_client *client, uint32_t node, uint32_t start) {
	return pm_heap_is_extent(&client->super->heap, client->nodes, node) && client->nodes[node].start == start;
}

/* A wasteful region is a last resort, unless the caller only wants to know whether there is any. */
static bool is_content(const walk *at) {
	return pm_region_found(at->search) && (at->cost < WASTEFUL || at->search->effort == 0);
}

static bool is_done(const walk *at) {
	return (at->steps >= at->search->effort && is_content(at)) ||
	       (at->locked == NULL && at->steps >= STEPS_WITHOUT_YIELD);
}

/* A run of extents that can all be cleared. */
typedef struct window {
	uint32_t first, start;  /* `first` is 0 if another thread has changed that extent; the window then cannot shrink */
	uint32_t objects, used; /* `used` is in granules */
	uint64_t cost;
} window;

/* Drops extents from the front while the rest is large enough. The last object stays, because the allocator has already
 * refused every free extent. */
static void shrink(walk *at, window *run, uint32_t last, uint64_t end) {
	const pm_client *client = at->client;
	const uint64_t awaited = at->search->awaited;
	while (run->first != 0 && run->first != last) {
		const pm_extent *first = &client->nodes[run->first];
		const uint32_t objects = pm_heap_is_used(client->nodes, run->first);
		if ((run->objects <= objects && !is_waiting(at->search)) ||
		    position(at->search, first->start + first->size) + at->search->granules > end)
			break;
		const uint64_t cost = cost_of(at, run->first); /* a reader may have raised it */
		run->cost -= cost < run->cost ? cost : run->cost;
		run->objects -= objects;
		run->used -= objects != 0 && first->size <= run->used ? first->size : 0;
		run->start = first->start + first->size;
		run->first = pm_heap_next(&client->super->heap, client->nodes, run->first);
	}
	at->search->awaited = awaited;
}

/* Records the window, which ends with `last`, if it is large enough and the cheapest so far. Returns false if it is too
 * small. */
static bool consider(walk *at, const window *run, uint32_t last, uint64_t end) {
	pm_region_search *search = at->search;
	const pm_extent *nodes = at->client->nodes;
	uint64_t from = position(search, run->start);
	if ((run->objects == 0 && !is_waiting(search)) || from + search->granules > end)
		return false;
	const bool is_wasteful = !is_waiting(search) && run->used > 2ull * search->granules &&
	                         pm_to_bytes(at->client, run->used - search->granules) >= PM_LARGE_BYTES / 2;
	const uint64_t cost = (run->cost >> at->discount) + (is_wasteful ? WASTEFUL : 0);
	if (cost >= at->cost)
		return true;
	pm_zone zone = {run->start, (uint32_t)end};
	if (is_waiting(search)) {
		/* Set aside no more than is needed, and start or end at an object, so that the rest of a free extent stays usable. */
		from = pm_heap_is_used(nodes, run->first) ? from : (end - search->granules) / search->align * search->align;
		zone = (pm_zone){(uint32_t)from, (uint32_t)from + search->granules};
	}
	search->found = (pm_region){.zone = zone, .last = last, .at = nodes[last].start};
	at->cost = cost;
	return true;
}

#define LOST 1 /* result of `slide`: another thread has changed the extent at which it was to continue */

/* Considers every window from `first` to the end of the heap, or only the one that begins there. */
static int32_t slide(walk *at, uint32_t first, bool is_single) {
	pm_client *client = at->client;
	pm_region_search *search = at->search;
	const pm_extent *nodes = client->nodes;
	window run = {.first = first, .start = nodes[first].start};
	for (uint32_t last = first, next; last != 0; last = next) {
		next = pm_heap_next(&client->super->heap, nodes, last);
		const uint32_t end = nodes[last].start + nodes[last].size;
		const uint64_t cost = cost_of(at, last);
		at->steps++;
		if (cost == BLOCKED) {
			if (is_single)
				return 0;
			run = (window){.first = next, .start = end};
		} else {
			const uint32_t reach = next == 0 && !search->cannot_grow ? pm_heap_granules(client) : end;
			run.cost += cost;
			run.objects += cost != 0;
			run.used += cost != 0 ? nodes[last].size : 0;
			if (!is_single)
				shrink(at, &run, last, reach);
			if ((consider(at, &run, last, reach) || run.cost >= at->cost) && is_single)
				return 0;
		}
		if (!is_single && is_done(at))
			return 0;
		if (at->steps < at->yield_at || next == 0)
			continue;
		if (at->locked == NULL)
			return 0;
		if (is_single && search->reserve != NULL && (uint64_t)run.start + search->granules <= pm_heap_granules(client))
			search->reserve(client, search, (pm_zone){run.start, run.start + search->granules});
		at->yield_at = at->steps + at->section;
		int32_t r = pm_lock_pause(client, at->locked);
		if (r != 0)
			return r;
		if (!is_at(client, next, end))
			return LOST;
		run.first = is_at(client, run.first, run.start) ? run.first : 0;
	}
	return 0;
}

/* ---- where to search ------------------------------------------------------------------------------- */

/* Considers the window that begins with this object, or with the free extent before it. */
static int32_t try_object(walk *at, uint32_t slot) {
	pm_client *client = at->client;
	const uint32_t node = pm_entry_linked(client, slot)->node;
	if (node == 0) {
		at->steps++;
		return 0;
	}
	PM_EXTENT_OWNER(client->nodes[pm_own_node(client, slot, node)]) = slot;
	const uint32_t first = pm_heap_widened(&client->super->heap, client->nodes, node).first;
	return slide(at, first != node && cost_of(at, first) == 0 ? first : node, true);
}

/* Packs long-lived large objects together. Placed at random, objects of equal size would waste a quarter of the heap in
 * gaps too short for another. So while the last one placed is retained, the window after it gets a discount. If that
 * window cannot be cleared, the discount goes to the first one that follows any retained object. */
static int32_t try_packing(walk *at) {
	const pm_client *client = at->client;
	const pm_heap *heap = &client->super->heap;
	const pm_extent *nodes = client->nodes;
	const uint64_t until = at->steps + PACKING_STEPS;
	uint32_t node = client->super->queue.placed;
	if (!pm_heap_is_extent(heap, nodes, node) || !pm_heap_is_used(nodes, node) ||
	    pm_to_bytes(client, nodes[node].size) < PM_LARGE_BYTES || cost_of(at, node) != BLOCKED)
		return 0;
	at->discount = PACKING_DISCOUNT;
	int32_t r = slide(at, pm_heap_next(heap, nodes, node), true);
	bool follows = true;
	for (node = 0; r == 0 && !pm_region_found(at->search) && at->steps < until; at->steps++) {
		if ((node = pm_heap_next(heap, nodes, node)) == 0)
			break;
		const bool is_blocked = cost_of(at, node) == BLOCKED;
		r = follows && !is_blocked ? slide(at, node, true) : 0;
		follows = is_blocked;
	}
	at->discount = 0;
	return r;
}

#define ALL_TRIED 2 /* result of `try_candidates` */

/* Tries the evictable objects in the policy's order, and then the copies from oldest to newest, until the first yield. */
static int32_t try_candidates(walk *at) {
	pm_client *client = at->client;
	const pm_superblock *super = client->super;
	const uint64_t until = at->yield_at;
	int32_t r = at->search->effort != 0 && at->search->align > 1 ? try_packing(at) : 0;
	uint32_t slot = 0;
	for (uint32_t i = 0; r == 0 && at->steps < until && i < super->evictable; i++) {
		if (is_done(at))
			return 0;
		slot = pm_eviction_after(client, slot);
		const bool is_hot = pm_load_relaxed(&pm_entry_linked(client, slot)->evictable) == PM_EVICTABLE_MARKED;
		if (is_hot && is_content(at))
			at->steps++;
		else
			r = try_object(at, slot);
	}
	slot = (at->search->means & PM_BY_DROPPING_COPY) != 0 ? super->promise_lists[PM_PROMISE_COPIES - 1].first : 0;
	while (r == 0 && at->steps < until && !is_done(at) && slot != 0) {
		PM_VERIFY(slot <= pm_slots_used(client) && super->promises == PM_PROMISES);
		const uint32_t next = client->promises[slot].list_next;
		r = try_object(at, slot);
		slot = next;
	}
	return r < 0 ? r : r == 0 && at->steps < until ? ALL_TRIED : 0;
}

/* Walks the whole heap. If it loses its place, it starts over and yields half as often, so it always gets through. */
static int32_t sweep(walk *at) {
	for (;; at->section *= 2) {
		at->search->awaited = 0;
		int32_t r = slide(at, pm_heap_next(&at->client->super->heap, at->client->nodes, 0), false);
		if (r != LOST)
			return r;
	}
}

/* Calls `visit` for each object that has an extent in the zone. Unlike a place in the heap, a slot number stays valid while
 * the lock is released. Returns like pm_region_visit. */
static int32_t visit_table(pm_client *client, pm_zone zone, pm_region_visitor *visit, void *context, bool *locked) {
	for (uint32_t slot = 1; slot <= pm_slots_used(client); slot++) {
		int32_t r = slot % PM_REGION_STEPS == 0 ? pm_lock_pause(client, locked) : 0;
		if (r != 0)
			return r;
		const pm_entry *entry = pm_entry_at(client, slot);
		const uint32_t state = pm_state_of(entry);
		if (state == PLASMID_ABSENT || state == PM_PIN || entry->node == 0)
			continue;
		const pm_extent *extent = &client->nodes[pm_own_node(client, slot, entry->node)];
		if (extent->start < zone.to && extent->start + extent->size > zone.from && !visit(client, slot, context))
			return 0;
	}
	return 1;
}

/* Records the object as the owner of its extent, which may have had PM_OWNER_UNKNOWN. */
static bool record_owner(pm_client *client, uint32_t slot, void *unused) {
	(void)unused;
	pm_extent *extent = &client->nodes[pm_entry_at(client, slot)->node];
	if (PM_EXTENT_OWNER(*extent) != slot)
		PM_EXTENT_OWNER(*extent) = slot;
	return true;
}

int32_t pm_region_find(pm_client *client, pm_region_search *search, bool *locked) {
	const uint64_t section = locked == NULL ? STEPS_WITHOUT_YIELD : PM_REGION_STEPS;
	walk at = {
			.client = client, .search = search, .locked = locked, .cost = BLOCKED, .section = section, .yield_at = section};
	search->found = (pm_region){0};
	/* Every region begins with one of the candidates, unless retained objects can be cleared too. */
	const bool has_candidates = (search->means & ~(PM_BY_EVICTION | PM_BY_DROPPING_COPY | PM_BY_IGNORING_WAIT)) == 0;
	int32_t r = has_candidates ? try_candidates(&at) : 0;
	if (r < 0 || is_content(&at) || (r == ALL_TRIED && !at.met_unknown && !at.met_awaited))
		return r < 0 ? r : 0;
	r = sweep(&at);
	if (r != 0 || pm_region_found(search) || !at.met_unknown || locked == NULL)
		return r;
	r = visit_table(client, (pm_zone){0, UINT32_MAX}, record_owner, NULL, locked);
	return r < 0 ? r : sweep(&at);
}

pm_region_search pm_region_for_shortage(const pm_client *client, uint32_t means, uint32_t effort) {
	return (pm_region_search){.granules = client->shortage.wanted,
	                          .align = client->shortage.align,
	                          .means = means,
	                          .effort = effort,
	                          .cannot_grow = client->shortage.is_refused};
}

/* ---- the objects of a region ----------------------------------------------------------------------- */

/* Goes backwards, because other threads evict from the oldest object on, which is where most regions begin. */
int32_t pm_region_visit(pm_client *client, pm_region_search *search, pm_region_visitor *visit, void *context,
                        bool *locked) {
	const pm_heap *heap = &client->super->heap;
	const pm_extent *nodes = client->nodes;
	const pm_zone zone = search->found.zone;
	uint32_t node = search->found.last, start = search->found.at;
	for (uint32_t steps = 1; node != 0; steps++) {
		if (!is_at(client, node, start))
			return visit_table(client, zone, visit, context, locked);
		if (start + nodes[node].size <= zone.from)
			break;
		const bool is_used = pm_heap_is_used(nodes, node);
		const uint32_t slot = is_used ? pm_extent_slot(client, node) : 0;
		/* Skip a free extent, which merges with this one if its object is removed. */
		node = nodes[is_used ? pm_heap_widened(heap, nodes, node).first : node].prev;
		PM_VERIFY(node < heap->node_high && (node == 0 || nodes[node].start < start));
		start = nodes[node].start;
		if (is_used && (slot == 0 || !visit(client, slot, context)))
			return 0;
		if (steps % PM_REGION_REMOVALS != 0)
			continue;
		if (search->reserve != NULL)
			search->reserve(client, search, zone);
		int32_t r = pm_lock_pause(client, locked);
		if (r != 0)
			return r;
	}
	return 1;
}

bool pm_region_extend(const pm_client *client, pm_region_search *search, uint64_t to) {
	const pm_extent *nodes = client->nodes;
	pm_region *region = &search->found;
	if (!is_at(client, region->last, region->at))
		return false;
	region->zone.from = region->zone.to;
	for (uint32_t steps = 0, next; steps < PM_REGION_STEPS && region->zone.to < to &&
	                               (next = pm_heap_next(&client->super->heap, nodes, region->last)) != 0;
	     steps++)
		*region = (pm_region){{region->zone.from, nodes[next].start + nodes[next].size}, next, nodes[next].start};
	return region->zone.from < region->zone.to;
}
