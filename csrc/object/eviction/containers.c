#include "object/eviction/containers.h"

#include "object/eviction/evict.h"
#include "object/lifecycle/lifecycle.h"
#include "platform/memory/memory.h"
#include "segment/layout/entry.h"
#include "segment/lock/lock.h"

#define NEEDED UINT32_MAX /* in `released`, once the region is chosen: the object has to go */
#define REMOVABLE (PM_BY_EVICTION | PM_BY_DROPPING_COPY)

/* Other threads may change the store between two steps. The plan is then wrong, but only evictable objects are evicted. */
typedef struct plan {
	pm_client *client;
	bool *locked;
	uint32_t steps, slots;
	uint32_t *released;   /* by slot: the references that it would lose if all of `containers` were removed */
	uint32_t *containers; /* those that can be removed, each after all that contain it */
	uint32_t count;
} plan;

static int32_t step(plan *it, uint32_t steps) {
	it->steps += steps;
	if (it->steps < PM_REGION_STEPS)
		return 0;
	it->steps = 0;
	return pm_lock_pause(it->client, it->locked);
}

static void add_container(plan *it, uint32_t slot, uint32_t means) {
	if (pm_entry_at(it->client, slot)->linked != 0 && it->count < it->slots && pm_means_of(it->client, slot, means) != 0)
		it->containers[it->count++] = slot;
}

static void release(plan *it, uint32_t container, uint32_t child) {
	(void)container;
	if (++it->released[child] == pm_entry_at(it->client, child)->contained &&
	    pm_means_of(it->client, child, REMOVABLE) == 0)
		add_container(it, child, PM_BY_CONTAINERS);
}

static void inherit_need(plan *it, uint32_t container, uint32_t child) {
	if (it->released[child] == NEEDED)
		it->released[container] = NEEDED;
}

static int32_t each_child(plan *it, uint32_t slot, void (*visit)(plan *it, uint32_t container, uint32_t child)) {
	const pm_client *client = it->client;
	const pm_entry *entry = pm_entry_at(client, slot);
	int32_t r = 0;
	for (uint32_t i = 0; r == 0 && pm_state_of(entry) == PLASMID_SEALED && i < entry->linked; i++, r = step(it, 1)) {
		PM_VERIFY(entry->linked <= entry->references && pm_entry_in_bounds(client, entry));
		const uint32_t child = pm_reference_slot(client, (const pm_reference *)pm_trailer(client, entry) + i);
		if (child != 0 && child < it->slots)
			visit(it, slot, child);
	}
	return r;
}

static int32_t list_containers(plan *it) {
	int32_t r = 0;
	for (uint32_t slot = 1; r == 0 && slot < it->slots; slot++, r = step(it, 1))
		if (pm_state_of(pm_entry_at(it->client, slot)) == PLASMID_SEALED)
			add_container(it, slot, REMOVABLE);
	for (uint32_t i = 0; r == 0 && i < it->count; i++)
		r = each_child(it, it->containers[i], release);
	return r;
}

static bool mark_needed(pm_client *client, uint32_t slot, void *context) {
	plan *it = context;
	if (slot < it->slots && pm_means_of(client, slot, REMOVABLE) == 0)
		it->released[slot] = NEEDED;
	return true;
}

static int32_t evict_needed(plan *it, pm_region_search *search) {
	pm_client *client = it->client;
	int32_t r = pm_region_visit(client, search, mark_needed, it, it->locked);
	for (uint32_t i = it->count; r >= 0 && i-- > 0;)
		r = each_child(it, it->containers[i], inherit_need);
	for (uint32_t i = 0; r >= 0 && i < it->count; i++) {
		if (it->released[it->containers[i]] != NEEDED)
			continue;
		pm_evict_by(client, it->containers[i], REMOVABLE);
		do
			r = step(it, 64);
		while (r == 0 && pm_release_children(client, 64));
	}
	return r < 0 ? r : 0;
}

static uint64_t plan_bytes(const plan *it) {
	return 2 * (uint64_t)it->slots * sizeof(uint32_t);
}

/* Leaves `released` NULL if there is no memory. */
static int32_t begin_plan(pm_client *client, plan *it, bool *locked) {
	*it = (plan){.client = client, .locked = locked, .slots = pm_slots_used(client) + 1};
	it->released = pm_memory_alloc(plan_bytes(it), false);
	if (it->released == NULL)
		return 0;
	it->containers = it->released + it->slots;
	return list_containers(it);
}

static void end_plan(plan *it) {
	if (it->released != NULL)
		pm_memory_free(it->released, plan_bytes(it));
}

int32_t pm_containers_count(pm_client *client, pm_released_user *use, void *context, bool *locked) {
	plan it;
	int32_t r = begin_plan(client, &it, locked);
	if (r == 0)
		r = use(client, (pm_released){it.released, it.released != NULL ? it.slots : 0}, context, locked);
	end_plan(&it);
	return r;
}

int32_t pm_containers_evict(pm_client *client, pm_region_search *search, bool *locked) {
	plan it;
	int32_t r = begin_plan(client, &it, locked);
	search->means |= PM_BY_CONTAINERS;
	search->released = (pm_released){it.released, it.slots};
	if (r == 0 && it.released != NULL)
		r = pm_region_find(client, search, locked);
	if (r == 0 && pm_region_found(search))
		r = evict_needed(&it, search);
	search->released = (pm_released){0};
	end_plan(&it);
	return r;
}
