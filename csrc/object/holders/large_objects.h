/* large_objects.h - the slots that a search for collectable objects visits, instead of the whole table.
 *
 * The set is private to the process. It has every large object that the process holds, except open structures, and those
 * that it has seen become collectable. The search removes the members that no longer belong there, without the lock.
 *
 * It is a bitmap of slots, followed by a summary with one bit for each word of that. */
#ifndef PM_OBJECT_LARGE_OBJECTS_H
#define PM_OBJECT_LARGE_OBJECTS_H

#include "segment/client/client.h"

/* Smaller objects are ignored, because the garbage of their refs triggers collections often enough. */
#define PM_COLLECTABLE_GRANULES 64u

static inline uint64_t pm_large_set_words(const pm_client *client) {
	return client->plan.max_objects / 64 + 1;
}

static inline uint64_t pm_large_set_bytes(const pm_client *client) {
	return (pm_large_set_words(client) + pm_large_set_words(client) / 64 + 1) * sizeof(uint64_t);
}

/* Returns true if the object is large, or may become so when it arrives in memory. */
static inline bool pm_may_be_large(const pm_entry *entry) {
	const uint32_t state = pm_state_of(entry);
	return entry->granules >= PM_COLLECTABLE_GRANULES || state == PLASMID_SPILLED ||
	       (entry->promised && state != PLASMID_SEALED);
}

static inline void pm_large_set_add(pm_client *client, uint32_t slot) {
	pm_or(&client->held.large[slot / 64], 1ull << slot % 64);
	pm_or(&client->held.large[pm_large_set_words(client) + slot / 4096], 1ull << slot / 64 % 64);
}

static inline void pm_large_set_remove(pm_client *client, uint32_t slot) {
	pm_and(&client->held.large[slot / 64], ~(1ull << slot % 64));
}

#endif
