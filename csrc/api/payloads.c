/* payloads.c - verifies the payloads of the objects in memory against their checksums.
 *
 * The bytes are read without the lock. A wrong sum counts only if the object is still the same afterwards, because its
 * space may have been given to another object meanwhile. */
#include "api/inspect.h"
#include "api/store.h"
#include "base/error.h"
#include "object/holder_bits.h"
#include "object/lifecycle.h"
#include "object/object_table.h"
#include "object/payload_sum.h"
#include "object/promise.h"
#include "segment/entry.h"
#include "spill/evict_to_disk.h"
#include "spill/victims.h"

#define OBJECTS 64u               /* the most in a call */
#define SLOTS 4096u               /* that one critical section searches */
#define PART (uint64_t)(64 << 20) /* bytes: a call takes no further object after so many */

typedef struct subject {
	uint64_t word, sum, bytes;
	uint32_t slot, start;
} subject;

/* Lists the next objects that have a checksum. Under the lock. */
static uint32_t list_subjects(const pm_client *client, plasmid_payload_check *check, subject *subjects, uint32_t most) {
	uint32_t count = 0, used = pm_slots_used(client), slot = check->cursor == 0 ? 1 : check->cursor;
	uint64_t bytes = 0;
	for (uint32_t steps = 0; slot <= used && steps < SLOTS && count < most && bytes < PART; slot++, steps++) {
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

/* Is the damaged object still there? Under the lock. */
static bool is_unchanged(const pm_client *client, const subject *at) {
	return pm_load(&pm_entry_at(client, at->slot)->word) == at->word && pm_sum_of(client, at->slot) == at->sum;
}

/* Gives up the bytes in memory. The next read of a copy fetches it from its node again. */
static void give_up(pm_client *client, uint32_t slot) {
	if (pm_promise_is_copy(client, slot) && !pm_leased(client, slot))
		pm_promise_again(client, slot);
	else
		pm_quarantine(client, slot);
}

/* Returns 1 with the row of a damaged object, or an error. 0: it has changed meanwhile. *on_disk: its file has the bytes, and nobody uses those in
 * memory. Such an object is only given up if `last`. */
static int32_t report(plasmid_store *store, const subject *at, bool repairs, bool last, plasmid_object_row *row,
                      bool *on_disk) {
	pm_client *client = store->client;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	bool damaged = is_unchanged(client, at);
	if (damaged) {
		pm_describe(client, at->slot, row);
		*on_disk = client->locations != NULL && client->locations[at->slot].file_offset != 0 &&
		           pm_victim_can_spill(client, at->slot);
		if (repairs && (last || !*on_disk))
			give_up(client, at->slot);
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
	/* This writes nothing, because the file has the object. */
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
	subject subjects[OBJECTS];
	uint32_t count = 0;
	int32_t damaged = 0, r = pm_enter_call(store);
	if (r != 0)
		return r;
	if (pm_sums_exist(client))
		count = list_subjects(client, check, subjects, limit < OBJECTS ? limit : OBJECTS);
	else
		r = pm_fail(PLASMID_E_INVALID, "the store has no checksums of the payloads in memory");
	pm_exit_call(store);
	for (uint32_t i = 0; i < count && r >= 0; i++) {
		if (pm_sum_fits(subjects[i].sum, pm_sum_compute(client, subjects[i].start, subjects[i].bytes))) {
			check->verified++;
			check->bytes += subjects[i].bytes;
			continue;
		}
		r = handle_damaged(store, &subjects[i], repairs != 0, &rows[damaged]);
		damaged += r > 0;
		if (r < 0)
			check->cursor = subjects[i].slot; /* after earlier rows, the next call reports the error */
	}
	return r < 0 && damaged == 0 ? r : damaged;
}
