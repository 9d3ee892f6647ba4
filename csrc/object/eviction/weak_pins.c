#include "object/eviction/weak_pins.h"

#include "object/eviction/region.h"
#include "object/holders/holder_bits.h"
#include "object/lifecycle/lifecycle.h"
#include "object/holders/pin.h"
#include "object/space/quota.h"
#include "object/space/room.h"

#define BATCH_SHARE 16u /* a call frees 1/16 of the heap or table at once, because it must walk all timed pins */

static bool frees_memory(const pm_client *client, uint32_t slot) {
	return pm_state_of(pm_entry_at(client, slot)) == PLASMID_SEALED && !pm_leased(client, slot) &&
	       pm_weakly_retained(client, slot);
}

/* Returns true if releasing the object's weak pins may free heap space indirectly. An object with views can then move
 * to private memory, and a spilled object can give up the heap space of its name and refs. */
static bool may_free_memory(const pm_client *client, uint32_t slot) {
	return pm_entry_at(client, slot)->node != 0 && pm_weakly_retained(client, slot);
}

static bool frees_disk(const pm_client *client, uint32_t slot) {
	return pm_state_of(pm_entry_at(client, slot)) == PLASMID_SPILLED && pm_weakly_retained(client, slot);
}

static bool any(const pm_client *client, uint32_t slot) {
	(void)client;
	(void)slot;
	return true;
}

typedef struct batch {
	uint64_t size; /* amount to free: slots if `counts_slots`, else granules */
	bool counts_slots;
	bool own; /* only objects charged to this client's quota */
} batch;

/* Releases the oldest weak pins whose objects pass `filter`. Returns the number released. */
static uint32_t end_oldest(pm_client *client, const batch *wanted, bool (*filter)(const pm_client *, uint32_t)) {
	uint32_t ended = 0, steps = 0, limit = client->super->pin_records;
	uint64_t size = 0;
	for (uint32_t slot = pm_pin_oldest_timed(client), newer; slot != 0 && size < wanted->size; slot = newer) {
		const pm_entry *record = pm_entry_linked(client, slot);
		PM_VERIFY(steps++ < limit);
		newer = record->list_prev;
		uint32_t target = pm_pin_target(record);
		const pm_entry *object = pm_entry_linked(client, target);
		if (!pm_pin_is_weak(record) || !filter(client, target) || (wanted->own && !pm_charged_to(client, object)))
			continue;
		size += wanted->counts_slots ? 1 : object->granules;
		ended++;
		pm_update_retention(client, pm_pin_end(client, slot));
	}
	return ended;
}

static uint32_t end_all(pm_client *client, uint32_t slot) {
	const pm_entry *entry = pm_entry_at(client, slot);
	uint32_t ended = 0;
	for (; entry->pin_records != 0; ended++)
		pm_pin_end(client, entry->pin_records);
	pm_update_retention(client, slot);
	return ended;
}

static bool end_in_region(pm_client *client, uint32_t slot, void *ended) {
	if (pm_means_of(client, slot, PM_BY_ENDING_WEAK_PINS) != 0)
		*(uint32_t *)ended += end_all(client, slot);
	return true;
}

static uint32_t end_for_memory(pm_client *client, const batch *space) {
	uint32_t ended = end_oldest(client, space, frees_memory);
	return ended != 0 ? ended : end_oldest(client, space, may_free_memory);
}

/* The oldest objects need not be neighbours, so this also releases those in the region that is cheapest afterwards. If
 * there is no region, it releases nothing. */
static int32_t end_for_region(pm_client *client, const batch *space, bool *locked) {
	pm_region_search search = pm_region_for_shortage(client, PM_BY_RECLAIMING | PM_BY_ENDING_WEAK_PINS, 0);
	int32_t r = pm_room_batch_may_fit(client, search.means, locked);
	if (r <= 0)
		return r;
	r = pm_region_find(client, &search, locked);
	if (r != 0 || !pm_region_found(&search))
		return r;
	uint32_t ended = end_for_memory(client, space);
	search.effort = UINT32_MAX;
	r = pm_region_find(client, &search, locked);
	if (r == 0 && pm_region_found(&search))
		r = pm_region_visit(client, &search, end_in_region, &ended, locked);
	return r < 0 ? r : (int32_t)ended;
}

int32_t pm_weak_pins_end(pm_client *client, uint32_t shortage, bool *locked) {
	*locked = true;
	if (client->super->timed_pins == 0)
		return 0;
	if (shortage == PLASMID_SHORT_OF_SLOTS) {
		const batch slots = {.size = pm_max_objects(client) / BATCH_SHARE + 1, .counts_slots = true};
		uint32_t ended = end_oldest(client, &slots, pm_weakly_retained);
		return (int32_t)(ended != 0 ? ended : end_oldest(client, &slots, any));
	}
	const uint32_t wanted = client->shortage.wanted;
	const batch space = {.size = pm_heap_granules(client) / BATCH_SHARE,
	                     .own = wanted != PM_WANTED_SLOT && !pm_quota_allows(client, wanted)};
	if (shortage == PLASMID_SHORT_OF_DISK)
		return (int32_t)end_oldest(client, &space, frees_disk);
	if (space.own || wanted == 0 || wanted == PM_WANTED_SLOT)
		return (int32_t)end_for_memory(client, &space);
	return end_for_region(client, &space, locked);
}

void pm_weak_pins_end_of(pm_client *client, uint32_t slot) {
	if (frees_memory(client, slot))
		end_all(client, slot);
}
