#include "object/eviction/evict.h"

#include "base/failpoint.h"
#include "object/lifecycle/event_log.h"
#include "object/eviction/means.h"
#include "object/eviction/policy.h"
#include "object/holders/holder_bits.h"
#include "object/lifecycle/lifecycle.h"
#include "object/table/name_index.h"
#include "object/lifecycle/promise.h"
#include "object/space/quota.h"
#include "object/table/spill_location.h"
#include "platform/cpu/atomic.h"
#include "segment/wait/awaited_names.h"

#define AWAITED_MAX 1024u /* maximum number of objects that one eviction skips because a thread is waiting for them */

/* Verifies that the next object to evict is evictable. */
static inline void verify_evictable(const pm_client *client, uint32_t slot) {
	const pm_entry *entry = pm_entry_linked(client, slot);
	PM_VERIFY(pm_evictable(entry) && pm_state_of(entry) == PLASMID_SEALED && !pm_leased_or_handled(client, slot));
}

/* Returns the next object to evict, or 0. Skips objects that a thread is waiting for: marking one as recently used
 * makes `candidate` return another. If only such objects are left, returns one of them only if together they exceed
 * half the heap. */
static uint32_t next_victim(pm_client *client, uint32_t (*candidate)(pm_client *client, bool *more), bool *more) {
	uint32_t first = 0, slot;
	uint64_t skipped = 0;
	for (uint32_t steps = 0; (slot = candidate(client, more)) != 0 && pm_name_awaited(client, slot); steps++) {
		if (slot == first)
			return skipped > pm_heap_granules(client) / 2 ? slot : 0;
		if (steps == AWAITED_MAX)
			break;
		skipped += pm_entry_at(client, slot)->granules;
		first = first == 0 ? slot : first;
		pm_eviction_touch(client, slot);
	}
	return slot;
}

static uint32_t victim_of_all(pm_client *client, bool *more) {
	*more = false;
	return pm_eviction_victim(client);
}

static __attribute__((noinline, cold)) void end_special(pm_client *client, uint32_t slot) {
	pm_uncharge(client, pm_entry_at(client, slot));
	if (pm_entry_at(client, slot)->promised)
		pm_promise_end(client, slot);
}

uint32_t pm_evict_exactly(pm_client *client, uint32_t granules, uint32_t align) {
	uint32_t slot = pm_eviction_victim(client);
	if (slot == 0 || pm_name_awaited(client, slot))
		return 0;
	pm_entry *entry = pm_entry_linked(client, slot);
	if (entry->granules != granules || (entry->start & (align - 1)) != 0 || entry->linked > 0)
		return 0;
	verify_evictable(client, slot);
	pm_own_node(client, slot, entry->node);
	PM_VERIFY(client->nodes[entry->node].start == entry->start && client->nodes[entry->node].size >= granules);
	client->super->evicted_total++;
	if (entry->charged | entry->promised) /* bitwise or, so that the common case takes one branch */
		end_special(client, slot);
	pm_event_add(client, PLASMID_KIND_EVICT, slot);
	pm_store(&entry->word, pm_word(pm_word_version(pm_load(&entry->word)) + 1, 0, PLASMID_ABSENT));
	pm_fence_release();
	PM_FAILPOINT("evict:absent");
	pm_disk_location_clear(client, slot);
	pm_index_remove_name(client, slot);
	pm_eviction_remove(client, slot);
	return slot;
}

void pm_evict_object(pm_client *client, uint32_t slot) {
	verify_evictable(client, slot);
	client->super->evicted_total++;
	pm_retire(client, slot, PLASMID_GONE);
}

bool pm_evict_by(pm_client *client, uint32_t slot, uint32_t means) {
	means = pm_means_of(client, slot, means & (PM_BY_EVICTION | PM_BY_DROPPING_COPY | PM_BY_IGNORING_WAIT));
	if (means == PM_BY_DROPPING_COPY)
		pm_promise_reset(client, slot);
	else if (means != 0 && pm_evictable(pm_entry_at(client, slot)))
		pm_evict_object(client, slot);
	else
		return means != 0 && pm_preallocation_revoke(client, slot);
	return true;
}

uint32_t pm_evict_next(pm_client *client) {
	bool more;
	return next_victim(client, victim_of_all, &more);
}

bool pm_evict(pm_client *client) {
	uint32_t slot = pm_evict_next(client);
	if (slot != 0)
		pm_evict_object(client, slot);
	return slot != 0;
}

bool pm_evict_own(pm_client *client, bool *more) {
	uint32_t slot = next_victim(client, pm_quota_oldest, more);
	if (slot != 0)
		pm_evict_object(client, slot);
	return slot != 0;
}
