#include "object/eviction/expiry.h"

#include "object/eviction/list.h"
#include "platform/time/clock.h"

#define SLOTS_PER_SEARCH 1024u
#define UNIT_SHIFT 4u                  /* times have a resolution of 16 ms, and wrap around after two years */
#define MAX_DISTANCE (UINT32_MAX / 2u) /* maximum distance between two comparable times */

static uint32_t now(void) {
	return (uint32_t)(pm_monotonic_ms() >> UNIT_SHIFT);
}

static bool is_due(uint32_t at, uint32_t time) {
	return time - at <= MAX_DISTANCE;
}

void pm_expiry_set(pm_client *client, uint32_t slot, uint32_t ttl_ms) {
	pm_superblock *super = client->super;
	pm_entry *entry = pm_entry_at(client, slot);
	uint32_t at = now() + (ttl_ms >> UNIT_SHIFT);
	entry->expires_at = at;
	entry->expires = 1;
	if (super->expiring == 0 || is_due(at, super->expiry_next))
		super->expiry_next = at;
	super->expiring = 1;
}

bool pm_expiry_due(uint32_t at) {
	return is_due(at, now());
}

/* Examines the next slots, up to the first expired object. Returns its slot, or 0. */
static uint32_t next_expired(pm_client *client, uint32_t time) {
	pm_superblock *super = client->super;
	uint32_t used = pm_slots_used(client);
	for (uint32_t steps = 0; steps < SLOTS_PER_SEARCH; steps++) {
		uint32_t slot = super->expiry_cursor;
		if (slot > used || slot == 0) {
			super->expiry_cursor = 0;
			return 0;
		}
		super->expiry_cursor = slot + 1;
		const pm_entry *entry = pm_entry_at(client, slot);
		if (!entry->expires || !pm_evictable(entry))
			continue;
		if (is_due(entry->expires_at, time))
			return slot;
		if (is_due(entry->expires_at, super->expiry_next))
			super->expiry_next = entry->expires_at;
	}
	return 0;
}

uint32_t pm_expiry_search(pm_client *client) {
	pm_superblock *super = client->super;
	if (super->oldest == 0 || pm_expired(pm_entry_linked(client, super->oldest)))
		return 0;
	uint32_t time = now();
	if (super->expiry_cursor == 0) {
		if (!is_due(super->expiry_next, time))
			return 0;
		super->expiry_cursor = 1;
		super->expiry_next = time + MAX_DISTANCE; /* this scan recomputes the earliest expiry time */
	}
	return next_expired(client, time);
}
