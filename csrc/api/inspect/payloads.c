/* payloads.c - verifies in-memory payloads against their checksums.
 *
 * The bytes are read without the lock, so a mismatch counts only if the object is unchanged afterwards. Otherwise
 * its space may have been reused during the read. */
#include "api/inspect/inspect.h"
#include "api/store.h"
#include "base/error.h"
#include "object/holders/holder_bits.h"
#include "object/lifecycle/lifecycle.h"
#include "object/table/object_table.h"
#include "object/table/payload_sum.h"
#include "object/lifecycle/promise.h"
#include "segment/layout/entry.h"
#include "spill/write/evict_to_disk.h"
#include "object/eviction/means.h"

#define MAX_OBJECTS 64u                /* objects verified per call */
#define MAX_SLOTS 4096u                /* table slots scanned per call, under the lock */
#define MAX_BYTES (uint64_t)(64 << 20) /* a call stops once it has listed this many payload bytes */

typedef struct subject {
	uint64_t word, sum, bytes;
	uint32_t slot, start;
} subject;

/* Lists the next objects that have a checksum. Requires the lock. */
static uint32_t list_subjects(const pm_client *client, plasmid_payload_check *check, subject *subjects, uint32_t max) {
	uint32_t count = 0, used = pm_slots_used(client), slot = check->cursor == 0 ? 1 : check->cursor;
	uint64_t bytes = 0;
	for (uint32_t steps = 0; slot <= used && steps < MAX_SLOTS && count < max && bytes < MAX_BYTES; slot++, steps++) {
		const pm_entry *entry = pm_entry_at(client, slot);
		if (pm_state_of(entry) != PLASMID_SEALED)
			continue;
		PM_VERIFY(pm_entry_intact(client, entry));
		uint64_t sum = pm_sum_of(client, slot);
		if (sum == 0) {
			check->unchecked++;
			continue;
		}
		subjects[count++] = (subject){
				.word = pm_load(&entry->word), .sum = sum, .bytes = entry->bytes, .slot = slot, .start = entry->start};
		bytes += entry->bytes;
	}
	check->cursor = slot <= used ? slot : 0;
	return count;
}

/* Returns true if the object is unchanged since it was listed. Requires the lock. */
static bool is_unchanged(const pm_client *client, const subject *at) {
	return pm_load(&pm_entry_at(client, at->slot)->word) == at->word && pm_sum_of(client, at->slot) == at->sum;
}

/* Discards the corrupt bytes. A copy of a remote object is fetched again by the next read. */
static void discard(pm_client *client, uint32_t slot) {
	if (pm_promise_is_copy(client, slot) && !pm_leased(client, slot))
		pm_promise_reset(client, slot);
	else
		pm_quarantine(client, slot);
}

/* Handles an object whose checksum did not match. Returns 1 after describing it in `row`, 0 if it has changed since it
 * was listed, or an error. Sets *on_disk if a spill file has a usable copy of it. If `repairs` is set, discards the
 * object, unless it has such a copy and this is not the `last` attempt. */
static int32_t report(plasmid_store *store, const subject *at, bool repairs, bool last, plasmid_object_row *row,
                      bool *on_disk) {
	pm_client *client = store->client;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	bool damaged = is_unchanged(client, at);
	if (damaged) {
		pm_describe(client, at->slot, row);
		*on_disk =
				client->locations != NULL && client->locations[at->slot].file_offset != 0 && pm_can_spill(client, at->slot);
		if (repairs && (last || !*on_disk))
			discard(client, at->slot);
		row->state = pm_state_of(pm_entry_at(client, at->slot));
	}
	pm_exit_call(store);
	return damaged;
}

static int32_t handle_damaged(plasmid_store *store, const subject *at, bool repairs, plasmid_object_row *row) {
	bool on_disk = false;
	int32_t r = report(store, at, repairs, false, row, &on_disk);
	if (r != 1 || !repairs || !on_disk)
		return r;
	/* Spilling drops the corrupt in-memory copy. It writes nothing, because the object is already in a spill file. */
	if (pm_spill_object(store->client, row->ref.slot, row->ref.id) == 0) {
		row->state = PLASMID_SPILLED;
		return 1;
	}
	r = report(store, at, true, true, row, &on_disk);
	return r < 0 ? r : 1;
}

PLASMID_API int32_t plasmid_check_payloads(plasmid_store *store, uint32_t repairs, plasmid_payload_check *check,
                                           plasmid_object_row *rows, uint32_t limit) {
	pm_client *client = store->client;
	subject subjects[MAX_OBJECTS];
	uint32_t count = 0;
	int32_t damaged = 0, r = pm_enter_call(store);
	if (r != 0)
		return r;
	if (pm_sums_enabled(client))
		count = list_subjects(client, check, subjects, limit < MAX_OBJECTS ? limit : MAX_OBJECTS);
	else
		r = pm_fail(PLASMID_E_INVALID, "the store has no checksums for in-memory payloads");
	pm_exit_call(store);
	for (uint32_t i = 0; i < count && r >= 0; i++) {
		if (pm_sum_matches(subjects[i].sum, pm_sum_compute(client, subjects[i].start, subjects[i].bytes))) {
			check->verified++;
			check->bytes += subjects[i].bytes;
			continue;
		}
		r = handle_damaged(store, &subjects[i], repairs != 0, &rows[damaged]);
		damaged += r > 0;
		if (r < 0)
			check->cursor = subjects[i].slot; /* if rows were already written, the next call reports the error */
	}
	return r < 0 && damaged == 0 ? r : damaged;
}
