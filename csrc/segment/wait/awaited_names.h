/* awaited_names.h - protects a named object from eviction until the clients that waited for it have read it.
 *
 * Names are hashed into 32 groups. When a seal wakes a client, the name's group is added to that client's record.
 * The client clears it once all its waiting threads have retried their lookups. Until then, eviction skips objects
 * in that group that were used since the wake-up. Waiting by ref needs no such protection, because the waiter holds
 * a handle.
 *
 *   record.awaited_groups      generation << 32 | groups; each addition increments the generation, so that a client
 *                              clears only groups that it has seen
 *   super.awaited_groups_any   a superset of all records' groups, which eviction checks first; 0 if there are no
 *                              waiters
 *
 * Limits: protection lasts for PM_AWAITED_MS. If nothing else is evictable, protected objects may occupy at most
 * half of the heap (object/eviction/evict.c). A dead client's groups are cleared with its record. */
#ifndef PM_SEGMENT_AWAITED_NAMES_H
#define PM_SEGMENT_AWAITED_NAMES_H

#include "segment/client/client.h"
#include "platform/cpu/atomic.h"

#define PM_AWAITED_MS 5000u

static inline uint32_t pm_name_group(uint32_t hash) {
	return 1u << hash % PM_WAKE_GROUPS;
}

/* Records, for the client at index `record`, that a name with this hash has changed. Called without the lock. */
void pm_awaited_notify(const pm_client *client, uint32_t record, uint32_t hash);

/* A thread that waits for a name calls these four in order: when it starts waiting, before and after each round of
 * lookups, and when it stops waiting. The two _end functions return true if they lifted the protection of awaited
 * objects, so that more objects may be evictable. */
void pm_awaited_wait_begin(plasmid_store *store);
void pm_awaited_lookup_begin(plasmid_store *store);
bool pm_awaited_lookup_end(plasmid_store *store);
bool pm_awaited_wait_end(plasmid_store *store);

/* Returns true if a client was woken for this object's name and may not have read the object yet. Requires the lock. */
bool pm_name_awaited_slow(pm_client *client, uint32_t slot);
static inline bool pm_name_awaited(pm_client *client, uint32_t slot) {
	return __builtin_expect(pm_load_relaxed(&client->super->awaited_groups_any) != 0, 0) &&
	       pm_name_awaited_slow(client, slot);
}

#endif
