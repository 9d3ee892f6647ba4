#include "object/eviction/policy.h"

#include "object/eviction/list.h"
#include "platform/cpu/prefetch.h"

/* Maximum number of recently used (marked) objects that one search for a victim skips. Each may cost a cache miss under
 * the lock. */
#define MAX_SPARED 1024u

static void return_hand(pm_superblock *super) {
	super->hand = 0;
	super->behind_hand = 0;
	super->hand_returned = super->evicted_total;
}

/* Moves the SIEVE policy's scan position (its "hand"; see policy.h) from this object to the next newer one. */
static void advance(pm_superblock *super, const pm_entry *entry) {
	super->hand = entry->list_prev;
	if (super->hand == 0)
		return_hand(super);
}

void pm_eviction_insert(pm_client *client, uint32_t slot) {
	pm_list_push(client, slot);
}

void pm_eviction_demote(pm_client *client, uint32_t slot) {
	pm_eviction_remove(client, slot);
	pm_list_push_oldest(client, slot);
	client->super->behind_hand += client->super->hand != 0;
}

void pm_eviction_remove(pm_client *client, uint32_t slot) {
	pm_superblock *super = client->super;
	const pm_entry *entry = pm_entry_at(client, slot);
	if (!pm_evictable(entry))
		return;
	if (super->hand == slot)
		advance(super, entry);
	else if (super->hand != 0 && super->behind_hand > 0 && entry->stamp < pm_entry_linked(client, super->hand)->stamp)
		super->behind_hand--;
	pm_list_remove(client, slot);
}

void pm_eviction_touch(pm_client *client, uint32_t slot) {
	if (!pm_evictable(pm_entry_at(client, slot)))
		return;
	pm_eviction_remove(client, slot);
	pm_list_push(client, slot);
}

/* Picks the object to evict under the SIEVE policy. That is the oldest object if it has expired.
 * Otherwise the scan continues from `hand` to the first object that is not marked as recently used. */
static uint32_t sieve(pm_client *client) {
	pm_superblock *super = client->super;
	if (pm_expired(pm_entry_linked(client, super->oldest)))
		return super->oldest;
	if (super->evicted_total - super->hand_returned >= 2 * (uint64_t)super->evictable)
		return_hand(super);
	for (uint32_t spared = 0;; spared++) {
		if (super->hand == 0 || super->behind_hand >= super->evictable - super->evictable / 4) {
			return_hand(super);
			super->hand = super->oldest;
		}
		pm_entry *entry = pm_entry_linked(client, super->hand);
		if (pm_load_relaxed(&entry->evictable) != PM_EVICTABLE_MARKED || spared == MAX_SPARED)
			return super->hand;
		pm_store_relaxed(&entry->evictable, PM_EVICTABLE);
		super->behind_hand++;
		advance(super, entry);
	}
}

/* Prefetches the memory that the next evictions will use. A full store evicts one object per put, and its oldest
 * objects are in no CPU cache. One call prefetches an object's entry, and the next call reads that entry to prefetch
 * the object's other data. */
static void prefetch_next(const pm_client *client, uint32_t slot) {
	uint32_t first = pm_entry_at(client, slot)->list_prev;
	if (first == 0)
		return;
	const pm_entry *next = pm_entry_linked(client, first);
	pm_prefetch_write(&client->nodes[next->node]);
	pm_prefetch_read(pm_leases_at(client, first));
	pm_prefetch_write(&client->held.handles[first]);
	pm_prefetch_write(client->heap_writable + pm_to_bytes(client, next->start));
	if (next->list_prev == 0)
		return;
	const char *second = (const char *)pm_entry_linked(client, next->list_prev);
	pm_prefetch_write(second);
	pm_prefetch_write(second + 64);
}

uint32_t pm_eviction_victim(pm_client *client) {
	const pm_superblock *super = client->super;
	if (super->oldest == 0)
		return 0;
	uint32_t slot = pm_eviction_exact(client) ? super->oldest : sieve(client);
	prefetch_next(client, slot);
	return slot;
}

uint32_t pm_eviction_heat(const pm_client *client, const pm_entry *entry) {
	const pm_superblock *super = client->super;
	if (pm_expired(entry))
		return 0;
	if (pm_load_relaxed(&entry->evictable) == PM_EVICTABLE_MARKED)
		return PM_MAX_HEAT;
	const uint64_t first = pm_entry_linked(client, pm_eviction_after(client, 0))->stamp;
	if (entry->stamp < first) /* the hand has spared it */
		return PM_MAX_HEAT / 2;
	/* Under SIEVE, a new object has not been read. Under LRU, it may have been read often. */
	const uint64_t range = pm_eviction_exact(client) ? PM_MAX_HEAT : PM_MAX_HEAT / 4;
	const uint64_t heat = (entry->stamp - first) * range / ((super->clock - first) | 1);
	return 1 + (uint32_t)(heat < range ? heat : range - 1);
}

bool pm_eviction_spare(pm_client *client, uint32_t slot) {
	if (pm_load_relaxed(&pm_entry_at(client, slot)->evictable) != PM_EVICTABLE_MARKED)
		return false;
	pm_eviction_touch(client, slot);
	return true;
}

void pm_eviction_clear(pm_client *client) {
	pm_superblock *super = client->super;
	super->newest = super->oldest = super->evictable = 0;
	return_hand(super);
}

void pm_eviction_append(pm_client *client, uint32_t slot) {
	pm_list_append(client, slot);
}
