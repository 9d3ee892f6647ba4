#include "heap/heap.h"
#include "object/space/privatize.h"

#include "object/eviction/region.h"
#include "base/failpoint.h"
#include "segment/layout/entry.h"
#include "base/error.h"
#include "object/lifecycle/lifecycle.h"
#include "object/holders/holder_bits.h"
#include "segment/lock/lock.h"
#include "platform/cpu/atomic.h"
#include "object/space/quota.h"
#include "object/holders/token.h"
#include "segment/views/copy_on_write.h"
#include "segment/views/private_memory.h"

#define VICTIMS 256u            /* maximum number of objects that one call moves */
#define STEPS 65536u            /* maximum number of extents that one search examines, */
#define STEPS_PER_EVICTABLE 8u  /* plus this many for each evictable object, which a run may have to cross */
#define NAMED_COST (1ull << 40) /* cost penalty for moving a named object, which other processes may still want */
#define CHILDREN_PER_STEP 1024u
#define CHILDREN_STEPS 64u

/* Returns true if the object can move to private memory: only this process's views retain it, and it shares no pages
 * with other objects. */
static bool is_movable(pm_client *client, uint32_t slot) {
	return slot != 0 && slot <= client->plan.max_objects && pm_means_of(client, slot, PM_BY_MOVING_VIEWS) != 0;
}

/* Returns true if the extent is free, or the allocation can clear it by itself. */
static bool is_available(pm_client *client, uint32_t node) {
	const uint32_t slot = pm_extent_slot(client, node);
	return !pm_heap_is_used(client->nodes, node) || (slot != 0 && pm_means_of(client, slot, PM_BY_ALLOCATION) != 0);
}

/* ---- selection -------------------------------------------------------------------------------------- */

typedef struct choice {
	uint32_t wanted;  /* granules */
	uint64_t allowed; /* maximum bytes to copy */
	uint32_t steps;
	bool limited; /* some object was skipped because copying it would exceed `allowed` */
	/* the cheapest run of adjacent extents found so far, from `first` to `last` */
	uint64_t cost;
	uint32_t first, last;
} choice;

static uint64_t cost_of(const pm_client *client, uint32_t node) {
	uint32_t slot = PM_EXTENT_OWNER(client->nodes[node]);
	return pm_to_bytes(client, client->nodes[node].size) + (pm_entry_at(client, slot)->named ? NAMED_COST : 0);
}

/* Finds the shortest run of adjacent extents that would free enough space, starting at `node` or at the available extents
 * before it. Records the run in *best if it is the cheapest to move so far. */
static void evaluate_run(pm_client *client, uint32_t node, choice *best) {
	const pm_extent *nodes = client->nodes;
	uint32_t first = node;
	for (; best->steps > 1 && nodes[node].start - nodes[first].start < best->wanted; best->steps--) {
		PM_VERIFY(nodes[first].prev < client->super->nodes_reserved);
		if (nodes[first].prev == 0 || !is_available(client, nodes[first].prev))
			break;
		first = nodes[first].prev;
	}
	uint64_t from = pm_align(nodes[first].start, pm_to_granules(client, PM_PAGE)), cost = 0;
	for (uint32_t at = node; at != 0 && best->steps > 0; at = nodes[at].next, best->steps--) {
		PM_VERIFY(at < client->super->nodes_reserved);
		if (!is_available(client, at)) {
			if (!is_movable(client, PM_EXTENT_OWNER(nodes[at])))
				return;
			cost += cost_of(client, at);
		}
		if (cost >= best->cost)
			return;
		if (cost % NAMED_COST > best->allowed) {
			best->limited = true;
			return;
		}
		/* The heap's last extent can grow up to the usable size of the heap. */
		const bool grows = nodes[at].next == 0 && !client->shortage.is_refused;
		uint64_t end = grows ? pm_heap_granules(client) : (uint64_t)nodes[at].start + nodes[at].size;
		if (end < from + best->wanted)
			continue;
		best->cost = cost;
		best->first = node;
		best->last = at;
		return;
	}
}

typedef struct victim {
	uint32_t slot;
	uint64_t word;
} victim;

static uint32_t choose_run(pm_client *client, choice *best, victim *victims) {
	uint32_t count = 0;
	for (uint32_t slot = 1; slot <= pm_slots_used(client) && best->steps > 0; slot++)
		if (client->held.leases[slot] != 0 && is_movable(client, slot))
			evaluate_run(client, pm_own_node(client, slot, pm_entry_at(client, slot)->node), best);
	for (uint32_t at = best->first; at != 0 && count < VICTIMS; at = at == best->last ? 0 : client->nodes[at].next) {
		uint32_t slot = PM_EXTENT_OWNER(client->nodes[at]);
		if (!is_available(client, at))
			victims[count++] = (victim){.slot = slot, .word = pm_load(&pm_entry_at(client, slot)->word)};
	}
	return count;
}

/* Selects objects charged to this process's quota, until they add up to the wanted size. */
static uint32_t choose_charged(pm_client *client, choice *best, victim *victims) {
	uint32_t count = 0;
	uint64_t granules = 0;
	for (uint32_t slot = 1; slot <= pm_slots_used(client) && count < VICTIMS && granules < best->wanted; slot++) {
		const pm_entry *entry = pm_entry_at(client, slot);
		if (client->held.leases[slot] == 0 || !pm_charged_to(client, entry) || !is_movable(client, slot))
			continue;
		if (pm_to_bytes(client, granules + entry->granules) > best->allowed) {
			best->limited = true;
			continue;
		}
		granules += entry->granules;
		victims[count++] = (victim){.slot = slot, .word = pm_load(&entry->word)};
	}
	return count;
}

/* ---- moving an object ------------------------------------------------------------------------------- */

/* Takes a lease for each mapping to be copied, so that neither the mapping nor the extent is freed during the copy. */
static bool take_tokens(pm_client *client, uint32_t store, const pm_privatizing *it, uint32_t *tokens) {
	for (uint32_t i = 0; i < it->count; i++) {
		tokens[i] = pm_token_take(client, PM_TOKEN_LEASE, it->slot, store);
		if (tokens[i] == 0)
			return false;
		pm_token_at(client, tokens[i])->count = it->parts[i].mapping;
		pm_lease_add(client, it->slot, 1);
	}
	return true;
}

static void end_tokens(pm_client *client, const pm_privatizing *it, const uint32_t *tokens, bool locked) {
	for (uint32_t i = 0; i < it->count && tokens[i] != 0; i++)
		pm_token_drop(client, tokens[i], locked);
}

/* Releases the object's contained refs, which are stored in its extent and so must go before the extent is freed.
 * Returns false if some are left. */
static bool release_references(pm_client *client, const pm_entry *entry) {
	for (uint32_t step = 0; entry->in_drop && step < CHILDREN_STEPS; step++)
		pm_release_children(client, CHILDREN_PER_STEP);
	return !entry->in_drop;
}

/* Moves one object's views to private memory. Returns 1 if that freed its extent, 0 if the object has changed or cannot
 * move, NO_MEMORY, or a lock error. */
static int32_t move(pm_client *client, uint32_t store, const victim *which, uint64_t limit, bool *locked) {
	pm_privatizing it;
	uint32_t slot = which->slot, tokens[PM_PRIVATE_PARTS] = {0};
	const pm_entry *entry = pm_entry_at(client, slot);
	if (pm_load(&entry->word) != pm_load(&which->word) || !is_movable(client, slot) ||
	    !pm_privatize_begin(client, slot, limit, &it))
		return 0;
	bool copied = take_tokens(client, store, &it, tokens);
	if (pm_state_of(entry) == PLASMID_SEALED) {
		client->super->evicted_total++;
		pm_retire(client, slot, PLASMID_GONE);
	}
	pm_unlock(client);
	PM_FAILPOINT("privatize:copying");
	copied = copied && pm_privatize_copy(client, &it);
	int32_t r = pm_relock(client);
	*locked = r == 0;
	bool moved = r == 0 && copied && pm_privatize_finish(client, &it);
	pm_privatize_end(client, &it);
	PM_FAILPOINT("privatize:moved");
	bool released = moved && release_references(client, entry);
	if (released)
		pm_release_extent(client, slot);
	end_tokens(client, &it, tokens, *locked);
	if (r == 0 && !moved)
		r = pm_fail(PLASMID_E_NO_MEMORY, "no private memory for the views of an object of %llu bytes",
		            (unsigned long long)it.bytes);
	return r != 0 ? r : released;
}

int32_t pm_privatize(pm_client *client, uint32_t store, uint64_t limit, bool *locked) {
	victim victims[VICTIMS];
	uint64_t used = client->views.private_bytes;
	choice best = {.wanted = client->shortage.wanted,
	               .allowed = limit > used ? limit - used : 0,
	               .steps = STEPS + STEPS_PER_EVICTABLE * client->super->evictable,
	               .cost = UINT64_MAX};
	*locked = true;
	if (best.wanted == 0 || best.wanted == PM_WANTED_SLOT)
		return 0;
	uint32_t count = pm_quota_allows(client, best.wanted) ? choose_run(client, &best, victims)
	                                                      : choose_charged(client, &best, victims);
	if (count == 0 && best.limited)
		return pm_fail(PLASMID_E_NO_MEMORY, "views moved to private memory are limited to %llu bytes, and already use %llu",
		               (unsigned long long)limit, (unsigned long long)used);
	int32_t moved = 0;
	for (uint32_t i = 0; i < count; i++) {
		int32_t r = move(client, store, &victims[i], limit, locked);
		if (r < 0)
			return !*locked || moved == 0 ? r : moved;
		moved += r;
	}
	return moved;
}
