#include "object/eviction/list.h"

#include "base/failpoint.h"
#include "platform/cpu/atomic.h"

/* If this is its creator's only evictable object, stores its slot in the creator's `oldest` field. When that client
 * exceeds its quota, the search for an object to evict starts there (object/space/quota.h). */
static void set_hint(pm_client *client, uint32_t slot) {
	pm_entry *entry = pm_entry_at(client, slot);
	pm_client_record *record = pm_creator_of(client, pm_load(&entry->word));
	if (record->oldest != PM_NO_OLDEST)
		return;
	record->oldest = slot;
	entry->marked = 1;
}

void pm_list_append(pm_client *client, uint32_t slot) {
	pm_superblock *super = client->super;
	pm_entry *entry = pm_entry_at(client, slot);
	entry->list_next = 0;
	entry->list_prev = super->oldest;
	if (super->oldest != 0)
		pm_entry_linked(client, super->oldest)->list_next = slot;
	else
		pm_store_relaxed(&super->newest, slot);
	super->oldest = slot;
	pm_store_relaxed(&entry->evictable, PM_EVICTABLE);
	super->evictable++;
}

/* Call before removing an object from the list. Any client whose `oldest` hint points to the object gets the next newer
 * object as its hint. */
static void move_hints(pm_client *client, uint32_t slot) {
	pm_entry *entry = pm_entry_at(client, slot);
	entry->marked = 0;
	for (uint32_t i = 0; i < client->plan.max_clients; i++) {
		if (client->records[i].oldest != slot)
			continue;
		client->records[i].oldest = entry->list_prev != 0 ? entry->list_prev : PM_NO_OLDEST;
		if (entry->list_prev != 0)
			pm_entry_linked(client, entry->list_prev)->marked = 1;
	}
}

void pm_list_push(pm_client *client, uint32_t slot) {
	pm_superblock *super = client->super;
	pm_entry *entry = pm_entry_at(client, slot);
	PM_ASSERT(!pm_evictable(entry) && !entry->in_drop);
	entry->stamp = pm_recency_tick(client);
	entry->list_prev = 0;
	entry->list_next = super->newest;
	if (super->newest != 0)
		pm_entry_linked(client, super->newest)->list_prev = slot;
	else
		super->oldest = slot;
	pm_store_relaxed(&super->newest, slot);
	pm_store_relaxed(&entry->evictable, PM_EVICTABLE);
	super->evictable++;
	if (entry->charged)
		set_hint(client, slot);
}

void pm_list_push_oldest(pm_client *client, uint32_t slot) {
	pm_entry *entry = pm_entry_at(client, slot);
	PM_ASSERT(!pm_evictable(entry) && !entry->in_drop);
	const uint64_t oldest =
			client->super->oldest == 0 ? entry->stamp : pm_entry_linked(client, client->super->oldest)->stamp;
	entry->stamp = oldest - (oldest > 0);
	pm_list_append(client, slot);
	if (entry->charged) {
		pm_creator_of(client, pm_load(&entry->word))->oldest = slot;
		entry->marked = 1;
	}
}

void pm_list_remove(pm_client *client, uint32_t slot) {
	pm_superblock *super = client->super;
	pm_entry *entry = pm_entry_at(client, slot);
	uint32_t *before = entry->list_prev != 0 ? &pm_entry_linked(client, entry->list_prev)->list_next : &super->newest;
	uint32_t *after = entry->list_next != 0 ? &pm_entry_linked(client, entry->list_next)->list_prev : &super->oldest;
	PM_VERIFY(*before == slot && *after == slot);
	if (entry->marked)
		move_hints(client, slot);
	pm_store_relaxed(before, entry->list_next);
	*after = entry->list_prev;
	pm_store_relaxed(&entry->evictable, PM_RETAINED);
	super->evictable--;
}
