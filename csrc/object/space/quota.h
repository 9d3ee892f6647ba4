/* quota.h - limits how much of the heap one client's objects may use.
 *
 * An object is charged to the process that created it for as long as it has an extent, even if others retain it.
 * Once that process exits, it is no longer charged. Only clients with a quota are tracked; their entries are flagged
 * `charged`, so freeing other objects has no extra cost.
 *
 *   record.charge   {the client's epoch, granules charged to it}
 *   record.oldest   an evictable object such that no older one is charged to the client;
 *                   0: unknown, search from the old end; PM_NO_OLDEST: none in the list
 *
 * Searches move `oldest` towards the new end, so each list entry is visited once. All functions require the lock. */
#ifndef PM_OBJECT_QUOTA_H
#define PM_OBJECT_QUOTA_H

#include "segment/client/client.h"

static inline uint32_t pm_charged(const pm_client_record *record) {
	return (uint32_t)record->charge;
}

/* Charges a newly filled entry's extent to this client. */
static inline void pm_charge(pm_client *client, pm_entry *entry) {
	entry->charged = client->quota != 0;
	if (entry->charged)
		client->records[client->slot].charge += entry->granules;
}

/* Charges the object to its creator, if that client is alive and has a quota. */
void pm_recharge(pm_client *client, pm_entry *entry);

/* Slow path of pm_uncharge: subtracts a `charged` entry's size from its creator's quota usage. */
void pm_uncharge_marked(pm_client *client, pm_entry *entry);

/* Removes the object's charge from its creator's quota, if any. Call it before releasing the extent. */
static inline void pm_uncharge(pm_client *client, pm_entry *entry) {
	if (entry->charged)
		pm_uncharge_marked(client, entry);
}

/* Returns true if the entry is charged to this client. */
bool pm_charged_to(const pm_client *client, const pm_entry *entry);

/* Returns true if `granules` more would stay within this client's quota. */
static inline bool pm_quota_allows(const pm_client *client, uint32_t granules) {
	return client->quota == 0 || (uint64_t)pm_charged(&client->records[client->slot]) + granules <= client->quota;
}

/* Returns an evictable object such that no older one is charged to this client, or 0 if none is. */
uint32_t pm_quota_start(const pm_client *client);

/* Returns the least recently used evictable object charged to this client, or 0. Sets *more if the search was cut
 * short; the caller should yield the lock and call again. */
uint32_t pm_quota_oldest(pm_client *client, bool *more);

#endif
