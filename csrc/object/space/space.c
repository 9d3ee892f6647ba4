#include "object/space/space.h"

#include "base/error.h"
#include "heap/heap.h"
#include "object/eviction/copies.h"
#include "object/eviction/evict.h"
#include "object/eviction/policy.h"
#include "object/eviction/region.h"
#include "object/lifecycle/lifecycle.h"
#include "object/lifecycle/remote_frees.h"
#include "object/space/free_pages.h"
#include "object/space/growth.h"
#include "object/space/quota.h"
#include "object/space/room.h"
#include "object/space/space_queue.h"
#include "object/table/object_table.h"
#include "platform/cpu/atomic.h"
#include "segment/layout/entry.h"
#include "segment/lock/lock.h"

#define CHILDREN_PER_STEP 1024u
#define STEPS_PER_SECTION 64u
#define HUGE_SHARE 1024u      /* a large object of at least this part of the heap is huge; see revoke_neighbours */
#define SLOTS_PER_GRANULE 16u /* the longest scan of the table that a huge object is worth */
/* Result of `allocate`: the space that it found overlaps a hole, and is described by client.shortage. */
#define NEEDS_PAGES (PM_HEAP_NEEDS_NODES - 1)

/* Yields the lock periodically, because one large object may need many evictions. */
static int32_t yield_lock(pm_client *client, uint32_t attempt, bool *locked) {
	return attempt % STEPS_PER_SECTION == 0 ? pm_lock_pause(client, locked) : 0;
}

/* Releases refs held by removed containers, or else expired pins. Returns false if there are none. */
static bool release_due(pm_client *client) {
	if (client->super->drop_head == 0)
		return pm_end_due_pins(client);
	pm_release_children(client, CHILDREN_PER_STEP);
	return true;
}

/* Frees a slot or a heap node, for which any object will do. Returns false if there is nothing to free. */
static bool free_any(pm_client *client) {
	return release_due(client) || pm_evict(client) || pm_preallocations_revoke_all(client);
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

static int32_t table_is_full(const pm_client *client) {
	return pm_fail(PLASMID_E_TABLE_FULL, "the store has reached its limit of %u objects", pm_max_objects(client));
}

/* Grows the table or frees objects until a slot is available. The slot stays available until the lock is released. */
static int32_t ensure_slot(pm_client *client, bool *locked) {
	pm_superblock *super = client->super;
	while (!pm_slot_available(client)) {
		int32_t r = 0;
		if (super->entries_reserved < pm_max_objects(client)) {
			r = pm_space_grow_entries(client, locked);
			if (r == 0)
				continue;
		}
		if (!*locked)
			return r;
		const int32_t freed = free_any(client) ? 1 : pm_remote_frees_reclaim(client, locked);
		if (freed <= 0)
			return freed < 0 ? freed : r != 0 ? r : table_is_full(client);
	}
	return 0;
}

static void record_shortage(pm_client *client, uint32_t granules, uint32_t align, bool is_refused) {
	client->shortage.wanted = granules;
	client->shortage.align = align;
	client->shortage.is_refused = is_refused;
	client->shortage.awaits_spill = true;
	client->shortage.batch.count = 0;
}

/* Records the failed allocation and returns its error: the file system's if that kept the heap from growing, and otherwise
 * STORE_FULL. */
static int32_t does_not_fit(pm_client *client, const pm_room *room) {
	record_shortage(client, room->granules, room->align, room->refused != 0);
	if (room->refused != 0)
		return room->refused;
	uint64_t largest = pm_heap_largest(&client->super->heap, client->nodes);
	return pm_fail(PLASMID_E_STORE_FULL, "%llu bytes do not fit: the largest free extent is %llu bytes",
	               (unsigned long long)pm_to_bytes(client, room->granules),
	               (unsigned long long)pm_to_bytes(client, largest));
}

/* Frees some space for the allocation. Returns 0 if it should be retried, or an error. */
static int32_t evict_for(pm_client *client, pm_room *room, bool *locked) {
	const int32_t r = release_due(client) ? 1 : pm_room_make(client, room, locked);
	return r > 0 ? 0 : r < 0 ? r : does_not_fit(client, room);
}

/* Takes one step towards satisfying an allocation: adds heap nodes, reserves pages, or evicts. Sets *slot and *node if an
 * evicted object's slot and extent can be reused, and room->refused if the file system is full. */
static int32_t make_space(pm_client *client, pm_room *room, uint32_t *slot, uint32_t *node, bool *locked) {
	pm_superblock *super = client->super;
	const uint32_t granules = room->granules, align = room->align;
	int32_t r = 0;
	uint32_t limit;
	PM_VERIFY(super->heap.maximum == pm_heap_granules(client));
	*slot = 0;
	if (*node == PM_HEAP_NEEDS_NODES) {
		const bool can_grow = super->nodes_reserved < pm_max_nodes(client->plan.max_objects);
		if (can_grow && ((r = pm_space_grow_nodes(client, locked)) == 0 || !*locked))
			return r;
		room->refused = can_grow ? r : room->refused;
		return free_any(client) || pm_evict_copy(client, false) ? 0 : does_not_fit(client, room);
	}
	if (*node == NEEDS_PAGES && room->refused == 0)
		r = pm_space_fill_holes(client, granules, locked);
	else if (room->refused == 0 &&
	         (limit = pm_heap_wanted_limit(&super->heap, client->nodes, granules, align)) > super->committed)
		r = pm_space_grow_heap(client, granules, limit, locked);
	else
		return reuse_evicted(client, granules, align, slot, node) ? 0 : evict_for(client, room, locked);
	if (r == 0 || !*locked)
		return r;
	room->refused = r;
	return 0;
}

static int32_t over_quota(pm_client *client, uint64_t granules) {
	record_shortage(client, granules < PM_MAX_GRANULES ? (uint32_t)granules : PM_MAX_GRANULES, 1, false);
	client->shortage.awaits_spill = false; /* any of this client's objects will do */
	uint32_t charged = pm_charged(&client->records[client->slot]);
	return pm_fail(
			PLASMID_E_STORE_FULL,
			"%llu bytes do not fit into this process's quota: %llu bytes, %llu of them in use by objects that it created",
			(unsigned long long)pm_to_bytes(client, granules), (unsigned long long)pm_to_bytes(client, client->quota),
			(unsigned long long)pm_to_bytes(client, charged));
}

int32_t pm_space_admit(pm_client *client, const pm_demand *demand, bool *locked) {
	int32_t r = pm_room_lack(client, demand, locked), freed;
	while (r == PM_LACKS_SLOTS && (freed = pm_remote_frees_reclaim(client, locked)) != 0)
		r = freed < 0 ? freed : pm_room_lack(client, demand, locked);
	if (r == PM_LACKS_SLOTS) {
		client->shortage.wanted = PM_WANTED_SLOT;
		return table_is_full(client);
	}
	if (r == PM_LACKS_QUOTA)
		return over_quota(client, demand->granules);
	if (r != PM_LACKS_SPACE)
		return r;
	record_shortage(client, demand->largest, demand->largest_align, false);
	return pm_fail(PLASMID_E_STORE_FULL, "%llu bytes do not fit: eviction cannot free enough adjacent space",
	               (unsigned long long)pm_to_bytes(client, demand->granules));
}

/* For a put that has to evict for its quota or for a slot: fails if it would not fit afterwards either. */
static __attribute__((noinline)) int32_t admit_one(pm_client *client, const pm_room *room, bool *locked) {
	bool more;
	if (client->quota != 0 && room->granules > client->quota)
		return over_quota(client, room->granules);
	const uint32_t victim =
			pm_quota_allows(client, room->granules) ? pm_evict_next(client) : pm_quota_oldest(client, &more);
	if (victim != 0 && pm_entry_at(client, victim)->granules >= room->granules &&
	    pm_charged(&client->records[client->slot]) <= client->quota)
		return 0; /* the usual case: it takes the victim's place */
	pm_demand demand = {0};
	pm_demand_add(&demand, room->granules, room->align);
	return pm_space_admit(client, &demand, locked);
}

/* Frees space until this client's quota allows `granules` more. In order, it releases the refs of removed containers,
 * evicts the client's own objects, revokes preallocated entries and drops copies of remote objects. Returns 0 or an
 * error. */
static int32_t enforce_quota(pm_client *client, const pm_room *room, bool *locked) {
	const uint32_t granules = room->granules;
	int32_t r = pm_quota_allows(client, granules) ? 0 : admit_one(client, room, locked);
	for (uint32_t attempt = 1; r == 0 && !pm_quota_allows(client, granules); attempt++) {
		bool more = false;
		if (client->super->drop_head != 0)
			pm_release_children(client, CHILDREN_PER_STEP);
		else if (!pm_evict_own(client, &more) && !more && !pm_preallocations_revoke_all(client) &&
		         !pm_evict_copy(client, true))
			return over_quota(client, granules);
		r = yield_lock(client, more ? 0 : attempt, locked);
	}
	return r;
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
	pm_free_pages_use(client, node);
	return node;
}

static bool is_node(uint32_t result) {
	return result != 0 && result < NEEDS_PAGES;
}

static inline uint32_t place(pm_client *client, uint32_t granules, uint32_t align, bool queued) {
	return queued ? pm_queue_allocate(client, granules, align)
	              : pm_heap_allocate(&client->super->heap, client->nodes, granules, align);
}

/* Revokes the extent if it is a preallocated entry. A lane's entry may have no recorded owner, so finding it takes a scan of
 * the table. That pays only in a nearly empty store; elsewhere, it stays until its process is idle. */
static bool revoke_extent(pm_client *client, uint32_t node, uint32_t wanted) {
	if (node == 0 || client->nodes[node].size > PM_PREALLOCATION_MAX_SIZE)
		return false;
	const uint32_t slot = pm_extent_slot(client, node);
	if (slot != 0)
		return pm_preallocation_revoke(client, slot);
	return pm_slots_used(client) / SLOTS_PER_GRANULE <= wanted &&
	       client->super->heap.used_count / 2 <= pm_slots_preallocated(client) && pm_preallocations_revoke_all(client);
}

/* Revokes the preallocated entries that bound the free space around a new extent, and places it again. They outlast the
 * objects between which they were made, and would split an empty heap for as long as a huge object stays beside them. Smaller
 * objects lose little to that, and are put too often to take the entries from their users. */
static __attribute__((noinline)) uint32_t revoke_neighbours(pm_client *client, uint32_t node, uint32_t granules,
                                                            uint32_t align, bool queued) {
	pm_heap *heap = &client->super->heap;
	pm_extent *nodes = client->nodes;
	while (is_node(node)) {
		const uint32_t before = nodes[pm_heap_widened(heap, nodes, node).first].prev;
		uint32_t after = pm_heap_next(heap, nodes, node);
		after = pm_heap_is_used(nodes, after) ? after : pm_heap_next(heap, nodes, after);
		PM_VERIFY(before < heap->node_high);
		if (!revoke_extent(client, before, granules) && !revoke_extent(client, after, granules))
			break;
		pm_heap_free(heap, nodes, node);
		node = place(client, granules, align, queued);
	}
	return node;
}

/* Returns the node of a new extent whose pages are reserved, 0 if nothing fits, PM_HEAP_NEEDS_NODES or NEEDS_PAGES. */
static inline uint32_t allocate(pm_client *client, uint32_t granules, uint32_t align, bool queued, int32_t refused) {
	uint32_t node = place(client, granules, align, queued);
	if (align > 1 && granules >= pm_heap_granules(client) / HUGE_SHARE)
		node = revoke_neighbours(client, node, granules, align, queued);
	if (!is_node(node) || pm_free_pages_use(client, node))
		return node;
	return avoid_holes(client, node, granules, align, refused != 0);
}

/* `is_full` means that the caller has just found that only eviction can help. */
static int32_t take(pm_client *client, pm_room *room, bool is_full, uint32_t *slot, uint32_t *node, bool *locked) {
	const uint32_t granules = room->granules, align = room->align;
	if (granules > pm_heap_granules(client))
		return pm_fail(PLASMID_E_STORE_FULL, "an object of %llu bytes is larger than the whole store",
		               (unsigned long long)pm_to_bytes(client, granules));
	int32_t r = is_full ? evict_for(client, room, locked) : 0;
	if (r != 0)
		return r;
	for (uint32_t attempt = 1;; attempt++) {
		r = enforce_quota(client, room, locked);
		if (r != 0)
			return r;
		bool table_full = !pm_slot_available(client) && client->super->entries_reserved >= pm_max_objects(client);
		if (table_full && reuse_evicted(client, granules, align, slot, node))
			return 0;
		if (table_full && (r = admit_one(client, room, locked)) != 0)
			return r;
		r = ensure_slot(client, locked);
		if (r != 0) {
			client->shortage.wanted = PM_WANTED_SLOT;
			return r;
		}
		if (!pm_quota_allows(client, granules))
			continue; /* another thread used up quota while the table was growing */
		/* Allocate the extent and the slot in one critical section, so that other processes never see an extent without a
		 * slot. */
		*node = allocate(client, granules, align, pm_queued(client), room->refused);
		if (is_node(*node)) {
			*slot = pm_slot_allocate(client);
			return 0;
		}
		r = make_space(client, room, slot, node, locked);
		if (r == 0 && *slot != 0)
			return 0;
		if (r == 0)
			r = yield_lock(client, attempt, locked);
		if (r != 0)
			return r;
	}
}

static __attribute__((noinline)) int32_t take_slow(pm_client *client, pm_room *room, bool is_full, uint32_t *slot,
                                                   uint32_t *node, bool *locked) {
	if (pm_queued(client) && !pm_queue_may_take_slot(client))
		return pm_fail(PLASMID_E_TABLE_FULL, "the last of the store's %u slots for objects is reserved for a waiting put",
		               pm_max_objects(client));
	int32_t r = take(client, room, is_full, slot, node, locked);
	if (*locked)
		pm_room_end(client, room, r == 0 ? *node : 0);
	if (__builtin_expect(r != 0, 0) && *locked && pm_queued(client) && pm_quota_allows(client, room->granules))
		pm_queue_reserve(client, r == PLASMID_E_TABLE_FULL ? 0 : room->granules, room->align);
	return r;
}

int32_t pm_space_take(pm_client *client, uint32_t granules, uint32_t align, uint32_t *slot, uint32_t *node,
                      bool *locked) {
	bool is_full = false;
	*locked = true;
	/* The usual cases: there is free space, or the next victim has this size. */
	if (!pm_queued(client) && client->quota == 0 && pm_slot_available(client)) {
		*node = allocate(client, granules, align, false, 0);
		if (is_node(*node)) {
			*slot = pm_slot_allocate(client);
			return 0;
		}
		is_full = *node == 0 && client->super->committed == pm_heap_granules(client);
		if (is_full && reuse_evicted(client, granules, align, slot, node))
			return 0;
	}
	return take_slow(client, &(pm_room){.granules = granules, .align = align}, is_full, slot, node, locked);
}

static int32_t take_extent(pm_client *client, pm_room *room, uint32_t *node, bool *locked) {
	*locked = true;
	for (uint32_t attempt = 1;; attempt++) {
		uint32_t slot;
		*node = allocate(client, room->granules, room->align, false, room->refused);
		if (is_node(*node))
			return 0;
		int32_t r = make_space(client, room, &slot, node, locked);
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

int32_t pm_space_take_extent(pm_client *client, uint32_t granules, uint32_t align, uint32_t *node, bool *locked) {
	pm_room room = {.granules = granules, .align = align, .bypasses_queue = true};
	int32_t r = take_extent(client, &room, node, locked);
	if (*locked)
		pm_room_end(client, &room, r == 0 ? *node : 0);
	return r;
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
