#include "object/space/room.h"

#include "heap/heap.h"
#include "object/eviction/containers.h"
#include "object/eviction/evict.h"
#include "object/eviction/policy.h"
#include "object/holders/pin.h"
#include "object/lifecycle/lifecycle.h"
#include "object/space/quota.h"
#include "object/space/space_queue.h"
#include "object/table/object_table.h"
#include "segment/wait/awaited_names.h"
#include "segment/pages/chunk_map.h"
#include "segment/lock/lock.h"

#define ORDERED_TIMES 2u    /* an allocation evicts up to this many times its size in the policy's order, */
#define ORDERED_SHARE 64u   /* but at most this part of the heap */
#define MAX_TIMES 4u        /* with an object that makes room by itself, it may evict this many times its size, */
#define SMALL_LIMIT 16384u  /* or this many bytes */
#define ORDERED_PER_CALL 4u /* the caller yields the lock every few calls */
#define LOOK_AHEAD 64u      /* objects, but at most this part of all that are evictable: */
#define LOOK_AHEAD_SHARE 4u
#define NEIGHBOURS 16u /* see begins_region */
#define MAX_REGIONS 3u /* another thread can spoil a region while it is being cleared */
/* A search examines this many extents, plus one for each GRANULES_PER_STEP that are needed. */
#define MIN_EFFORT 32u
#define GRANULES_PER_STEP 16u
#define MAX_EFFORT (PM_REGION_STEPS / 2)

/* ---- one object ------------------------------------------------------------------------------------ */

typedef struct room_search {
	pm_region_search search; /* first, so that `reserve` can find the room */
	pm_room *room;
} room_search;

/* Other puts would fill the region as fast as it is cleared, so this one joins the queue of waiting puts meanwhile. */
static void reserve(pm_client *client, pm_region_search *search, pm_zone zone) {
	pm_room *room = ((room_search *)search)->room;
	room->is_queued |= pm_queue_hold(client, room->granules, room->align, zone);
}

static room_search search_for(pm_client *client, pm_room *room, uint32_t effort) {
	const bool gives_way = pm_queued(client) && !room->bypasses_queue;
	return (room_search){.search = {.granules = room->granules,
	                                .align = room->align,
	                                .means = PM_BY_EVICTION,
	                                .effort = effort,
	                                .cannot_grow = room->refused != 0,
	                                .avoided = gives_way ? pm_queue_zone(client) : (pm_zone){0, 0},
	                                .reserve = reserve},
	                     .room = room};
}

/* Returns true if evicting this one object makes room. */
static inline __attribute__((always_inline)) bool suffices(const pm_client *client, const pm_room *room,
                                                           uint32_t slot) {
	const uint32_t node = pm_own_node(client, slot, pm_entry_at(client, slot)->node);
	const pm_heap_span span = pm_heap_widened(&client->super->heap, client->nodes, node);
	const uint32_t to = span.to == client->super->heap.limit ? pm_heap_granules(client) : span.to; /* the heap can grow */
	return pm_align(span.from, room->align) + room->granules <= to;
}

/* Returns true if evicting this object and the next few in memory would make room. A quick proof that there is a region. */
static bool begins_region(pm_client *client, const pm_room *room, uint32_t slot) {
	const pm_heap *heap = &client->super->heap;
	const pm_extent *nodes = client->nodes;
	uint32_t node = pm_entry_at(client, slot)->node;
	const uint64_t to = pm_align(pm_heap_widened(heap, nodes, node).from, room->align) + room->granules;
	for (uint32_t steps = 0; steps < NEIGHBOURS && (node = pm_heap_next(heap, nodes, node)) != 0; steps++) {
		if (pm_heap_is_used(nodes, node) &&
		    ((slot = pm_extent_slot(client, node)) == 0 || pm_means_of(client, slot, PM_BY_EVICTION) == 0))
			return false;
		if (nodes[node].start + nodes[node].size >= to)
			return true;
	}
	return false;
}

/* Returns false if some free space is off limits, which only a search for a region takes into account. */
static bool is_unrestricted(const pm_client *client, const pm_room *room) {
	return !pm_queued(client) && room->refused == 0;
}

/* Returns true if the allocation may evict this object too. `is_last` means that it makes room. */
static bool is_within_limit(const pm_client *client, const pm_room *room, uint32_t slot, bool is_last) {
	const uint64_t evicted = (uint64_t)room->evicted + pm_entry_at(client, slot)->granules, wanted = room->granules;
	if (is_last)
		return evicted <= MAX_TIMES * wanted || pm_to_bytes(client, evicted) <= SMALL_LIMIT;
	return evicted <= ORDERED_TIMES * wanted && evicted <= pm_heap_granules(client) / ORDERED_SHARE;
}

/* Returns one of the policy's next victims that makes room by itself, or 0. That is the best region that a small object can
 * have, and much quicker to find than the others. */
static uint32_t look_ahead(pm_client *client, const pm_room *room) {
	const uint32_t evictable = is_unrestricted(client, room) ? client->super->evictable : 0;
	const uint32_t count = evictable / LOOK_AHEAD_SHARE < LOOK_AHEAD ? evictable / LOOK_AHEAD_SHARE : LOOK_AHEAD;
	for (uint32_t slot = 0, i = 0; i < count; i++) {
		slot = pm_eviction_after(client, slot);
		if (pm_load_relaxed(&pm_entry_linked(client, slot)->evictable) == PM_EVICTABLE && suffices(client, room, slot) &&
		    is_within_limit(client, room, slot, true) && !pm_name_awaited(client, slot))
			return slot;
	}
	return 0;
}

static bool evict_one(pm_client *client, uint32_t slot, void *means) {
	return pm_evict_by(client, slot, *(const uint32_t *)means);
}

/* Retries a failed search, now also allowing the removal of remote copies, awaited objects and containers. */
static int32_t search_harder(pm_client *client, pm_region_search *search, bool *locked) {
	int32_t r = 0;
	const bool has_copies = client->super->promise_lists[PM_PROMISE_COPIES - 1].first != 0;
	const bool ignores_wait = search->awaited > pm_heap_granules(client) / 2;
	search->means |= PM_BY_DROPPING_COPY | (ignores_wait ? PM_BY_IGNORING_WAIT : 0);
	if (has_copies || ignores_wait)
		r = pm_region_find(client, search, locked);
	return r == 0 && !pm_region_found(search) && search->has_containers ? pm_containers_evict(client, search, locked) : r;
}

/* Evicts the policy's next victims. Returns false if the next one exceeds the limit, or if the allocation is not yet
 * known to be possible; only in the second case is *victim left nonzero. The limit does not apply to the first victim,
 * or a large one could block the policy forever. */
static bool evict_in_order(pm_client *client, pm_room *room, uint32_t *victim) {
	for (uint32_t count = 1; (*victim = pm_evict_next(client)) != 0; count++) {
		const pm_entry *entry = pm_entry_at(client, *victim);
		const bool is_last = suffices(client, room, *victim) && is_unrestricted(client, room);
		if (room->evicted != 0 && !is_within_limit(client, room, *victim, is_last))
			break;
		room->is_possible =
				room->is_possible || is_last || (is_unrestricted(client, room) && begins_region(client, room, *victim));
		if (!room->is_possible)
			return false;
		const bool frees_others = entry->linked != 0;
		room->evicted += entry->granules;
		pm_evict_object(client, *victim);
		if (is_last || frees_others || count == ORDERED_PER_CALL || !is_unrestricted(client, room))
			return true;
		pm_eviction_prefer_expired(client);
	}
	*victim = 0;
	return false;
}

/* An object that is evicted next to a hole merges with it, which may spoil the only region. */
static bool must_avoid_holes(const pm_client *client, const pm_room *room) {
	const uint32_t committed = client->super->committed;
	return room->refused != 0 && committed != 0 &&
	       pm_chunks_any(client->super->chunks.holes, pm_chunks_touching(0, committed));
}

int32_t pm_room_make(pm_client *client, pm_room *room, bool *locked) {
	uint32_t victim = 0, ahead;
	if (!must_avoid_holes(client, room) && evict_in_order(client, room, &victim))
		return 1;
	if (victim == 0 && (ahead = look_ahead(client, room)) != 0) {
		room->evicted += pm_entry_at(client, ahead)->granules;
		pm_evict_object(client, ahead);
		return 1;
	}
	if (room->regions == MAX_REGIONS)
		return 0;
	/* If there is a victim, the search only has to prove that the allocation can fit, so any region will do. */
	const uint32_t effort = MIN_EFFORT + room->granules / GRANULES_PER_STEP;
	room_search it = search_for(client, room, victim != 0 ? 0 : effort < MAX_EFFORT ? effort : MAX_EFFORT);
	int32_t r = pm_region_find(client, &it.search, locked);
	if (r == 0 && victim != 0 && pm_region_found(&it.search)) {
		room->is_possible = true;
		return pm_room_make(client, room, locked);
	}
	if (r == 0 && !pm_region_found(&it.search)) {
		if (!room->has_revoked && (room->has_revoked = pm_preallocations_revoke_all(client)))
			return 1;
		r = search_harder(client, &it.search, locked);
	}
	if (r != 0 || !pm_region_found(&it.search))
		return r;
	room->regions++;
	r = pm_region_visit(client, &it.search, evict_one, &it.search.means, locked);
	return r < 0 ? r : 1;
}

void pm_room_end_slow(pm_client *client, const pm_room *room, uint32_t node) {
	if (node != 0 && room->align > 1)
		client->super->queue.placed = node;
	if (!room->is_queued)
		return;
	pm_queue_leave(client, pm_thread_self());
	pm_space_released(client);
}

/* ---- several objects ------------------------------------------------------------------------------- */

/* The total capacity of the runs of extents that can be cleared. */
typedef struct supply {
	uint64_t granules, smallest, largest; /* the last two count objects of those sizes */
} supply;

static supply with_run(supply it, const pm_demand *demand, uint32_t from, uint32_t to) {
	const uint64_t aligned = pm_align(from, demand->largest_align);
	if (to - from < demand->smallest)
		return it;
	it.granules += to - from;
	it.smallest += (to - from) / demand->smallest;
	it.largest += aligned < to ? (to - (uint32_t)aligned) / demand->largest : 0;
	return it;
}

static bool covers(supply it, const pm_demand *demand) {
	return it.granules >= demand->granules && it.smallest >= demand->count && it.largest >= demand->largest_count;
}

typedef struct survey {
	const pm_demand *demand;
	uint32_t slots, means;
	pm_released released;
	bool has_containers; /* an object that can be removed contains refs */
} survey;

static bool can_remove(pm_client *client, survey *it, uint32_t slot) {
	const uint32_t means = pm_means_of(client, slot, it->means | PM_BY_IGNORING_WAIT);
	if (means == PM_BY_CONTAINERS)
		return pm_is_released(client, it->released, slot);
	it->has_containers |= means != 0 && pm_entry_at(client, slot)->linked != 0;
	return means != 0;
}

/* Walks the heap from `node` until it has seen enough space, and enough objects that can be removed. */
static int32_t lack_from(pm_client *client, survey *it, uint32_t node, bool *locked) {
	const pm_demand *demand = it->demand;
	uint32_t slots = it->slots;
	const pm_heap *heap = &client->super->heap;
	const pm_extent *nodes = client->nodes;
	supply runs = {0};
	uint32_t from = nodes[node].start;
	for (uint32_t steps = 1, next; node != 0; node = next, steps++) {
		next = pm_heap_next(heap, nodes, node);
		const uint32_t end = next == 0 ? pm_heap_granules(client) : nodes[node].start + nodes[node].size;
		if (pm_heap_is_used(nodes, node)) {
			const uint32_t slot = pm_extent_slot(client, node);
			if (slot == 0 || can_remove(client, it, slot)) {
				slots -= slots > 0;
			} else {
				runs = with_run(runs, demand, from, nodes[node].start);
				from = end;
			}
		}
		if (slots == 0 && runs.granules + (end - from) >= demand->granules &&
		    covers(with_run(runs, demand, from, end), demand))
			return PM_LACKS_NOTHING;
		if (steps % PM_REGION_STEPS != 0 || next == 0)
			continue;
		int32_t r = pm_lock_pause(client, locked);
		if (r != 0 || !pm_heap_is_extent(heap, nodes, next) || nodes[next].start != end)
			return r;
	}
	return slots != 0 ? PM_LACKS_SLOTS : PM_LACKS_SPACE;
}

static int32_t lack_with(pm_client *client, pm_released released, void *context, bool *locked) {
	survey *it = context;
	it->released = released;
	return lack_from(client, it, pm_heap_next(&client->super->heap, client->nodes, 0), locked);
}

static int32_t lack_of_quota(pm_client *client, uint64_t granules, bool *locked) {
	const pm_superblock *super = client->super;
	const uint64_t needed = pm_charged(&client->records[client->slot]) + granules;
	if (client->quota == 0 || needed <= client->quota)
		return PM_LACKS_NOTHING;
	if (granules > client->quota)
		return PM_LACKS_QUOTA;
	uint64_t own = 0;
	for (uint32_t slot = pm_quota_start(client), steps = 1; slot != 0; steps++) {
		const pm_entry *entry = pm_entry_linked(client, slot);
		own += pm_charged_to(client, entry) ? entry->granules : 0;
		if (needed <= client->quota + own || (entry->linked != 0 && pm_charged_to(client, entry)) ||
		    steps > super->evictable)
			return PM_LACKS_NOTHING;
		slot = entry->list_prev;
		if (steps % PM_REGION_STEPS != 0 || slot == 0)
			continue;
		const uint64_t stamp = pm_entry_linked(client, slot)->stamp;
		int32_t r = pm_lock_pause(client, locked);
		if (r != 0 || !pm_evictable(pm_entry_at(client, slot)) || pm_entry_at(client, slot)->stamp != stamp)
			return r;
	}
	pm_preallocations_revoke_all(client);
	const bool fits = pm_charged(&client->records[client->slot]) + granules <= client->quota + own;
	return fits || super->promise_lists[PM_PROMISE_COPIES - 1].first != 0 ? PM_LACKS_NOTHING : PM_LACKS_QUOTA;
}

int32_t pm_room_lack(pm_client *client, const pm_demand *demand, bool *locked) {
	const pm_superblock *super = client->super;
	if (super->drop_head != 0 || pm_pins_due(client))
		return PM_LACKS_NOTHING; /* anything may be about to become evictable */
	int32_t r = lack_of_quota(client, demand->granules, locked);
	if (r != 0 || super->oldest == 0)
		return r;
	/* A spilled object may have no extent, and yet go with its container. */
	const uint64_t unused =
			(uint64_t)pm_max_objects(client) - super->objects + (client->spill != NULL ? client->spill->spilled : 0);
	uint32_t slots = demand->count > unused ? demand->count - (uint32_t)unused : 0;
	slots = slots > super->evictable ? slots : 0;
	if (slots == 0 && pm_heap_largest(&super->heap, client->nodes) >= demand->granules + demand->largest_align)
		return PM_LACKS_NOTHING;
	/* The oldest object usually has others after it that can be evicted, so this is short. */
	const uint32_t oldest = pm_entry_linked(client, super->oldest)->node;
	survey it = {.demand = demand, .slots = slots, .means = PM_BY_ALLOCATION};
	r = lack_from(client, &it, pm_own_node(client, super->oldest, oldest), locked);
	if (r > 0)
		r = lack_with(client, (pm_released){0}, &it, locked);
	return r > 0 && it.has_containers ? pm_containers_count(client, lack_with, &it, locked) : r;
}

int32_t pm_room_batch_may_fit(pm_client *client, uint32_t means, bool *locked) {
	const pm_demand demand = client->shortage.batch; /* a copy, because the lock may be released */
	survey it = {.demand = &demand, .means = means};
	int32_t r = demand.count == 0 ? PM_LACKS_NOTHING : lack_with(client, (pm_released){0}, &it, locked);
	/* With containers, assume that the batch may fit: removing them can free objects that the survey did not count. */
	return r < 0 ? r : r == PM_LACKS_NOTHING || it.has_containers;
}

int32_t pm_room_merge_gaps(pm_client *client, uint64_t granules, bool *locked) {
	int32_t r = 0;
	if (pm_queue_zone(client).to != 0 || !pm_quota_allows(client, client->shortage.wanted))
		return 0; /* it has failed for another reason */
	for (uint64_t evicted = 0, steps = 1; r == 0 && evicted < ORDERED_TIMES * granules; steps++) {
		const uint32_t victim = pm_evict_next(client);
		if (victim == 0)
			break;
		evicted += pm_entry_at(client, victim)->granules;
		pm_evict_object(client, victim);
		r = steps % PM_REGION_REMOVALS == 0 ? pm_lock_pause(client, locked) : 0;
	}
	return r;
}
