/* scan.c - lists objects in short steps, optionally filtered by name. */
#include <string.h>

#include "api/inspect/inspect.h"
#include "api/store.h"
#include "object/table/name_index.h"
#include "object/table/object_table.h"
#include "platform/cpu/prefetch.h"

/* The work done each time the lock is taken. */
#define STEP_SLOTS 512u
#define STEP_INDEX_SCANS 32u

typedef struct scan {
	const pm_client *client;
	uint32_t flags;
	const uint8_t *patterns;
	uint32_t pattern_bytes;
	plasmid_object_row *rows;
	uint32_t count, limit;
} scan;

static bool matches(const scan *self, const pm_entry *entry) {
	if (self->pattern_bytes == 0)
		return true;
	if (!entry->named)
		return false;
	const uint8_t *name = pm_name_of(self->client, entry);
	for (uint32_t at = 0; at < self->pattern_bytes; at += 1u + self->patterns[at]) {
		const uint8_t bytes = self->patterns[at], *pattern = &self->patterns[at + 1];
		if (bytes <= entry->name_bytes &&
		    (self->flags & PLASMID_SCAN_ANYWHERE ? memmem(name, entry->name_bytes, pattern, bytes) != NULL
		                                         : memcmp(name, pattern, bytes) == 0))
			return true;
	}
	return false;
}

static void visit(scan *self, uint32_t slot) {
	const pm_entry *entry = pm_entry_at(self->client, slot);
	if (pm_slot_is_object(pm_load(&entry->word)) && matches(self, entry))
		pm_describe(self->client, slot, &self->rows[self->count++]);
}

static uint32_t step_by_slot(scan *self, uint32_t cursor) {
	uint32_t slot = cursor == 0 ? 1 : cursor, used = pm_slots_used(self->client);
	for (uint32_t steps = 0; slot <= used && self->count < self->limit && steps < STEP_SLOTS; steps++)
		visit(self, slot++);
	return slot <= used ? slot : 0;
}

static uint32_t step_by_name(scan *self, uint32_t cursor) {
	const pm_client *client = self->client;
	uint32_t slots[PLASMID_SCAN_ROWS], steps = 0;
	do {
		const uint32_t count = pm_index_scan(client, &cursor, slots);
		for (uint32_t i = 0; i < count; i++)
			pm_prefetch_read(pm_name_of(client, pm_entry_at(client, slots[i])));
		for (uint32_t i = 0; i < count; i++)
			visit(self, slots[i]);
	} while (cursor != 0 && self->limit - self->count >= PLASMID_SCAN_ROWS && ++steps < STEP_INDEX_SCANS);
	return cursor;
}

PLASMID_API int32_t plasmid_scan(plasmid_store *store, uint32_t flags, const uint8_t *patterns, uint32_t pattern_bytes,
                                 uint32_t *cursor, plasmid_object_row *rows, uint32_t limit) {
	if (flags & PLASMID_SCAN_BY_NAME && limit < PLASMID_SCAN_ROWS)
		return pm_fail(PLASMID_E_INVALID, "a scan by name needs %d rows, not %u", PLASMID_SCAN_ROWS, limit);
	for (uint32_t at = 0; at < pattern_bytes; at += 1u + patterns[at])
		if (patterns[at] >= pattern_bytes - at)
			return pm_fail(PLASMID_E_INVALID, "the pattern at byte %u is longer than the rest of the patterns", at);
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	scan self = {store->client, flags, patterns, pattern_bytes, rows, 0, limit};
	*cursor = flags & PLASMID_SCAN_BY_NAME ? step_by_name(&self, *cursor) : step_by_slot(&self, *cursor);
	pm_exit_call(store);
	return (int32_t)self.count;
}

PLASMID_API int32_t plasmid_scan_stamp(plasmid_store *store) {
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	const pm_superblock *super = store->client->super;
	/* A crash can lose the count of a few seals. The shift keeps the recovery from cancelling that out. */
	uint64_t stamp = super->sealed_total - pm_slots_preallocated(store->client) + ((uint64_t)super->recovered << 24);
	pm_exit_call(store);
	return (int32_t)(stamp & INT32_MAX);
}
