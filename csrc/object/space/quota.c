#include "object/space/quota.h"

#include "base/failpoint.h"
#include "object/eviction/policy.h"

#define STEPS_PER_SECTION 1024u

void pm_recharge(pm_client *client, pm_entry *entry) {
	uint32_t creator = pm_word_creator(pm_load(&entry->word));
	if (creator == 0 || creator > client->plan.max_clients)
		return;
	pm_client_record *record = pm_creator_of(client, pm_load(&entry->word));
	entry->charged = record->quota != 0 && record->charge >> 32 == entry->creator_epoch;
	if (entry->charged)
		record->charge += entry->granules;
}

void pm_uncharge_marked(pm_client *client, pm_entry *entry) {
	entry->charged = 0;
	pm_client_record *record = pm_creator_of(client, pm_load(&entry->word));
	/* Skip the update if the creator has exited and another process now uses its client record. */
	if (record->charge >> 32 == entry->creator_epoch)
		record->charge -= entry->granules;
}

bool pm_charged_to(const pm_client *client, const pm_entry *entry) {
	return entry->charged && pm_word_creator(pm_load(&entry->word)) == client->slot + 1 &&
	       entry->creator_epoch == client->epoch;
}

uint32_t pm_quota_start(const pm_client *client) {
	const uint32_t hint = client->records[client->slot].oldest;
	if (hint == PM_NO_OLDEST)
		return 0;
	bool known = hint != 0 && hint <= pm_slots_used(client) && pm_evictable(pm_entry_at(client, hint));
	return known ? hint : client->super->oldest;
}

uint32_t pm_quota_oldest(pm_client *client, bool *more) {
	pm_client_record *record = &client->records[client->slot];
	uint32_t slot = pm_quota_start(client);
	*more = false;
	for (uint32_t steps = 0; slot != 0; steps++) {
		pm_entry *entry = pm_entry_linked(client, slot);
		PM_VERIFY(pm_evictable(entry));
		bool own = pm_charged_to(client, entry);
		bool last = steps == STEPS_PER_SECTION;
		const uint32_t newer = entry->list_prev;
		if (own && !last && pm_eviction_spare(client, slot)) {
			/* The object was recently used, so pm_eviction_spare made it the newest. Continue with its former neighbor, or
			 * examine it again if it already was the newest. */
			slot = newer != 0 ? newer : slot;
			continue;
		}
		if (own || last) {
			record->oldest = slot;
			entry->marked = 1;
			*more = !own;
			return own ? slot : 0;
		}
		slot = newer;
	}
	record->oldest = PM_NO_OLDEST;
	return 0;
}
