/* holders.c - reports what keeps objects in the store: totals per process, or the details for one object. */
#include <stdlib.h>

#include "object/eviction/policy.h"
#include "segment/layout/entry.h"
#include "object/holders/holder_bits.h"
#include "segment/lock/lock.h"
#include "object/table/lookup.h"
#include "object/table/object_table.h"
#include "object/holders/pin.h"
#include "api/store.h"

#define LIST_STEP 512u /* table slots scanned each time the lock is taken */

static void add(plasmid_hold_sum *sum, const pm_entry *entry, uint64_t extent_bytes) {
	sum->count++;
	sum->bytes += extent_bytes;
	if (sum->oldest_s == 0 || entry->made_s < sum->oldest_s)
		sum->oldest_s = entry->made_s;
}

/* Returns one 64-bit word of the bitmap of clients that lease the object. Returns 0 for a draft, whose only lease is
 * that of its writer. */
static uint64_t lease_bits(const pm_client *client, uint32_t slot, uint32_t word) {
	bool is_draft = pm_state_of(pm_entry_at(client, slot)) == PLASMID_CREATED;
	return is_draft ? 0 : pm_leases_at(client, slot)[word];
}

/* Adds the object in `slot` to the totals of each of its holders. rows[i + 1] is for the client in record i, unless
 * `merges` is set: then rows[1] is for all clients, and counts the object once. */
static void add_holders(const pm_client *client, uint32_t slot, plasmid_holder_row *rows, bool merges) {
	const pm_entry *entry = pm_entry_at(client, slot);
	uint32_t state = pm_state_of(entry);
	if (entry->node == 0 || !pm_slot_is_object(pm_load(&entry->word)))
		return;
	uint64_t bytes = pm_to_bytes(client, client->nodes[pm_own_node(client, slot, entry->node)].size);
	/* Count pins only for sealed objects: a freed object keeps its pin count, but its pins no longer retain it. */
	if (pm_entry_pinned(entry) && pm_state_sealed(state))
		add(&rows[0].leased, entry, bytes);
	if (entry->contained > 0 && pm_state_sealed(state))
		add(&rows[0].handled, entry, bytes);
	if (pm_evictable(entry))
		add(&rows[0].draft, entry, bytes);
	PM_VERIFY(pm_word_creator(pm_load(&entry->word)) <= client->plan.max_clients);
	if (state == PLASMID_CREATED && pm_word_creator(pm_load(&entry->word)) != 0)
		add(&rows[merges ? 1 : pm_word_creator(pm_load(&entry->word))].draft, entry, bytes);
	uint64_t leases = 0, handles = 0;
	for (uint32_t i = 0; i < client->plan.holder_words; i++) {
		if (merges) {
			leases |= lease_bits(client, slot, i);
			handles |= pm_handle_bits(client, slot, i);
			continue;
		}
		for (uint64_t bits = lease_bits(client, slot, i); bits != 0; bits &= bits - 1)
			add(&rows[i * 64 + (uint32_t)__builtin_ctzll(bits) + 1].leased, entry, bytes);
		for (uint64_t bits = pm_handle_bits(client, slot, i); bits != 0; bits &= bits - 1)
			add(&rows[i * 64 + (uint32_t)__builtin_ctzll(bits) + 1].handled, entry, bytes);
	}
	if (leases != 0)
		add(&rows[1].leased, entry, bytes);
	if (handles != 0)
		add(&rows[1].handled, entry, bytes);
}

/* Sets each row's pid and epoch from its client record. A row's totals are reset if another client has taken over the
 * record. */
static void assign_rows(const pm_client *client, plasmid_holder_row *rows) {
	for (uint32_t i = 0; i < client->plan.max_clients; i++) {
		const pm_client_record *record = &client->records[i];
		const plasmid_process process = pm_process_of(client, pm_load(&record->state) == PM_CLIENT_FREE ? NULL : record);
		uint32_t epoch = pm_load_relaxed(&record->epoch);
		if (rows[i + 1].pid != process.pid || rows[i + 1].epoch != epoch)
			rows[i + 1] = (plasmid_holder_row){.pid = process.pid, .pid_namespace = process.pid_namespace, .epoch = epoch};
	}
}

static int32_t add_part(plasmid_store *store, uint32_t cursor, plasmid_holder_row *rows, uint32_t *next, bool merges) {
	pm_client *client = store->client;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	uint32_t slot = cursor == 0 ? 1 : cursor, used = pm_slots_used(client);
	if (!merges)
		assign_rows(client, rows);
	for (uint32_t steps = 0; slot <= used && steps < LIST_STEP; slot++, steps++)
		add_holders(client, slot, rows, merges);
	pm_exit_call(store);
	*next = slot <= used ? slot : 0;
	return 0;
}

PLASMID_API int32_t plasmid_holders_part(plasmid_store *store, uint32_t cursor, plasmid_holder_row *rows,
                                         uint32_t *next) {
	return add_part(store, cursor, rows, next, false);
}

PLASMID_API int32_t plasmid_held_part(plasmid_store *store, uint32_t cursor, plasmid_holder_row *rows, uint32_t *next) {
	return add_part(store, cursor, rows, next, true);
}

PLASMID_API int32_t plasmid_holders(plasmid_store *store, plasmid_holder_row *rows, uint32_t limit) {
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	uint32_t clients = store->client->plan.max_clients, count = 0, next = 1;
	plasmid_holder_row *all = calloc(PM_MAX_CLIENTS + 1, sizeof *all);
	if (all == NULL)
		return pm_fail(PLASMID_E_NO_MEMORY, "no memory for the holders");
	while (r == 0 && next != 0)
		r = plasmid_holders_part(store, next, all, &next);
	for (uint32_t i = 0; r == 0 && i <= clients && count < limit; i++)
		if (i == 0 || all[i].pid != 0)
			rows[count++] = all[i];
	free(all);
	return r != 0 ? r : (int32_t)count;
}

typedef struct hold_list {
	plasmid_hold_row *rows;
	uint32_t count, limit;
} hold_list;

static void list_hold(hold_list *list, plasmid_process holder, uint32_t kind, uint32_t times) {
	if (times > 0 && list->count < list->limit)
		list->rows[list->count++] =
				(plasmid_hold_row){.pid = holder.pid, .pid_namespace = holder.pid_namespace, .kind = kind, .count = times};
}

/* Adds a row for each client whose bit is set in `bits`. The row of this process gets the count `own`. All other rows
 * get the count 1, because a process cannot see how many leases or handles another one has. */
static void list_bits(const pm_client *client, uint64_t bits, uint32_t word, uint32_t kind, uint32_t own,
                      hold_list *list) {
	for (; bits != 0; bits &= bits - 1) {
		uint32_t record = word * 64 + (uint32_t)__builtin_ctzll(bits);
		PM_VERIFY(record < client->plan.max_clients);
		list_hold(list, pm_process_of(client, &client->records[record]), kind, record == client->slot ? own : 1);
	}
}

static bool is_pin_of(const plasmid_hold_row *row, plasmid_process owner) {
	return row->kind == PLASMID_HOLD_PIN && row->pid == owner.pid && row->pid_namespace == owner.pid_namespace;
}

/* Lists the object's pin records, counted per owner. */
static void list_pins(const pm_client *client, const pm_entry *entry, hold_list *list) {
	uint32_t count = 0;
	for (uint32_t slot = entry->pin_records; slot != 0; slot = pm_entry_at(client, slot)->name_next) {
		uint64_t word = pm_load(&pm_entry_linked(client, slot)->word);
		const plasmid_process owner =
				pm_process_of(client, pm_word_creator(word) == 0 ? NULL : pm_creator_of(client, word));
		uint32_t at = 0;
		PM_VERIFY(count++ < client->super->pin_records);
		/* A weak pin (one whose process has exited) gets its own row, because it can be released at any time. */
		if (pm_pin_is_weak(pm_entry_at(client, slot)))
			at = list->count;
		while (at < list->count && !is_pin_of(&list->rows[at], owner))
			at++;
		if (at < list->count)
			list->rows[at].count++;
		else
			list_hold(list, owner, PLASMID_HOLD_PIN, 1);
	}
}

PLASMID_API int32_t plasmid_holders_of(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                       uint32_t d, plasmid_hold_row *rows, uint32_t limit) {
	pm_client *client = store->client;
	const uint32_t id[4] = {a, b, c, d};
	hold_list list = {.rows = rows, .limit = limit};
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	uint32_t found = pm_locate(client, slot, id, &r);
	if (found != 0) {
		const pm_entry *entry = pm_entry_at(client, found);
		uint32_t state = pm_state_of(entry), creator = pm_word_creator(pm_load(&entry->word));
		if (state == PLASMID_CREATED && creator != 0)
			list_hold(&list, pm_process_of(client, pm_creator_of(client, pm_load(&entry->word))), PLASMID_HOLD_DRAFT, 1);
		for (uint32_t i = 0; i < client->plan.holder_words; i++) {
			list_bits(client, lease_bits(client, found, i), i, PLASMID_HOLD_LEASE, client->held.leases[found], &list);
			list_bits(client, pm_handle_bits(client, found, i), i, PLASMID_HOLD_HANDLE, client->held.handles[found], &list);
		}
		list_hold(&list, (plasmid_process){0}, PLASMID_HOLD_PIN,
		          pm_entry_retainable(entry) ? pm_entry_inline_pins(entry) : 0);
		if (pm_entry_retainable(entry))
			list_pins(client, entry, &list);
		list_hold(&list, (plasmid_process){0}, PLASMID_HOLD_CONTAINMENT, pm_entry_retainable(entry) ? entry->contained : 0);
	}
	pm_exit_call(store);
	return found != 0 ? (int32_t)list.count : r;
}
