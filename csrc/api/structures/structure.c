/* structure.c - opens shared structures, and wakes the threads that use them. */
#include <string.h>

#include "api/store.h"
#include "api/structures/structure.h"
#include "api/wait/watches.h"
#include "base/error.h"
#include "base/failpoint.h"
#include "object/structures/claims.h"
#include "object/lifecycle/create.h"
#include "object/eviction/policy.h"
#include "object/holders/holder_bits.h"
#include "object/lifecycle/lifecycle.h"
#include "object/table/lookup.h"
#include "object/table/name_index.h"
#include "object/table/object_table.h"
#include "object/structures/structure.h"
#include "object/structures/structure_formats.h"
#include "object/holders/large_objects.h"
#include "object/holders/token.h"
#include "platform/time/clock.h"
#include "process/notifier.h"
#include "segment/views/view_mapping.h"
#include "segment/wait/waiters.h"

void pm_watch_owners(pm_client *client) {
	uint64_t now = pm_monotonic_ns(), last = pm_load_relaxed(&client->claimed_ns);
	pm_store_relaxed(&client->claimed_ns, now);
	if (now - last > PM_CLAIM_RECENT_NS / 2)
		pm_notifier_wake(client);
}

/* Creates the store's session if it has none. A session is an empty draft that stands for this thread in shared
 * structures, and disappears when the thread exits (object/structures/session.h). */
static int32_t begin_session(plasmid_store *store) {
	if (store->session != 0 && pm_load(&pm_entry_at(store->client, store->session)->word) == store->session_word)
		return 0;
	plasmid_item item = {0};
	int32_t r = plasmid_create(store, &item);
	if (r < 0)
		return r;
	store->session = item.ref.slot;
	store->session_word = pm_load(&pm_entry_at(store->client, item.ref.slot)->word);
	return 0;
}

static int32_t check_name(const uint8_t *name, uint32_t name_bytes, const plasmid_structure *structure) {
	if (name_bytes < 2 || name_bytes > PLASMID_NAME_BYTES || name[0] != PM_STRUCTURE_MARK)
		return pm_fail(PLASMID_E_INVALID, "the name of a structure must start with the byte 0xff");
	if (structure->bytes > PLASMID_STRUCTURE_BYTES || structure->first > structure->bytes ||
	    structure->first > PLASMID_DATA_BYTES)
		return pm_fail(PLASMID_E_INVALID, "a structure can be at most %u bytes long", PLASMID_STRUCTURE_BYTES);
	return 0;
}

/* Creates and seals the structure in one critical section, so that no process sees it half initialized. */
static int32_t create(plasmid_store *store, const uint8_t *name, uint32_t name_bytes,
                      const plasmid_structure *structure, uint32_t *slot, bool *locked) {
	pm_client *client = store->client;
	const plasmid_item item = {.inband_bytes = (uint32_t)structure->bytes,
	                           .reference_count = structure->references,
	                           .name = (uint64_t)(uintptr_t)name,
	                           .name_bytes = name_bytes,
	                           .flags = structure->flags & PLASMID_ITEM_PIN_NAME};
	pm_object_layout layout;
	pm_name_lookup lookup;
	int32_t r = pm_object_layout_of(client, &item, &layout);
	if (r == 0)
		r = pm_create_begin(client, &item, &layout, 0, slot, locked);
	if (r != 0)
		return r;
	pm_entry *entry = pm_entry_at(client, *slot);
	uint8_t *payload = pm_payload_writable(client, entry);
	memset(payload, 0, structure->bytes);
	memcpy(payload, store->exchange->data, structure->first);
	memset(pm_trailer(client, entry), 0, structure->references * sizeof(pm_reference));
	entry->linked = entry->references;
	PM_FAILPOINT("structure:filled");
	r = pm_create_may_commit(client, *slot, 0, &lookup);
	PM_ASSERT(r == 0);
	pm_create_commit(client, *slot, &lookup);
	return r;
}

static int32_t lease(plasmid_store *store, uint32_t slot, plasmid_structure *structure) {
	pm_client *client = store->client;
	const pm_entry *entry = pm_entry_at(client, slot);
	uint32_t token = pm_token_take(client, PM_TOKEN_LEASE, slot, store->index);
	if (token == 0)
		return pm_fail(PLASMID_E_NO_MEMORY, "no memory for a lease");
	pm_token_at(client, token)->count = PM_MAPPING_FIXED;
	pm_lease_add_fixed(client, slot);
	pm_large_set_remove(client, slot); /* it is closed, not collected, and a process may have thousands */
	pm_update_retention(client, slot);
	pm_structure_invalidate_copies(client, slot);
	structure->bytes = entry->bytes;
	structure->references = entry->references;
	structure->at = (uint64_t)(uintptr_t)pm_payload_writable(client, entry);
	structure->context = pm_context(client, token);
	pm_ref_of(client, slot, &structure->ref);
	return (int32_t)token;
}

static int32_t open_locked(plasmid_store *store, const uint8_t *name, uint32_t name_bytes, plasmid_structure *structure,
                           bool *locked) {
	pm_client *client = store->client;
	uint32_t slot = pm_index_find_name(client, name, name_bytes, pm_name_hash(client, name, name_bytes));
	uint32_t state = slot == 0 ? PLASMID_ABSENT : pm_state_of(pm_entry_at(client, slot));
	structure->made = 0;
	if (state == PLASMID_SPILLED) {
		pm_ref_of(client, slot, &structure->ref);
		return PLASMID_E_SPILLED;
	}
	if (state == PLASMID_SEALED)
		return lease(store, slot, structure);
	if (structure->bytes == 0)
		return pm_fail(PLASMID_E_NOT_FOUND, "there is no such structure");
	structure->made = 1;
	int32_t r = create(store, name, name_bytes, structure, &slot, locked);
	return r != 0 ? r : lease(store, slot, structure);
}

PLASMID_API int32_t plasmid_structure_open(plasmid_store *store, uint32_t name_bytes, plasmid_structure *structure) {
	uint8_t name[PLASMID_NAME_BYTES];
	int32_t r = check_name(store->exchange->name, name_bytes, structure);
	if (r != 0)
		return r;
	memcpy(name, store->exchange->name, name_bytes);
	r = structure->flags & PLASMID_STRUCTURE_PASSIVE ? 0 : begin_session(store);
	/* Retry if another process created the structure while this call was waiting for space. */
	for (bool retry = true; retry && r == 0;) {
		bool locked = true;
		r = pm_enter_call(store);
		if (r != 0)
			return r;
		r = open_locked(store, name, name_bytes, structure, &locked);
		if (locked)
			pm_exit_call(store);
		retry = r == PLASMID_E_NAME_TAKEN;
		r = retry ? 0 : r;
	}
	return r;
}

/* ---- claims ---------------------------------------------------------------------------------------- */

/* Sets *table to the claim table that is stored in the structure. Requires the lock. */
static int32_t table_of(const plasmid_store *store, uint32_t structure, pm_claim_table *table) {
	int32_t r;
	uint32_t slot = pm_structure_slot(store, structure, &r);
	if (slot == 0)
		return r;
	*table = pm_claim_table_of(store->client, slot);
	return table->count != 0 ? 0 : pm_fail(PLASMID_E_INVALID, "the structure has no space for claims");
}

PLASMID_API int32_t plasmid_claim(plasmid_store *store, uint32_t structure, uint32_t row, uint32_t key_low,
                                  uint32_t key_high, uint32_t permits, uint32_t limit, uint32_t flags) {
	const pm_claim_request request = {.key = (uint64_t)key_high << 32 | key_low,
	                                  .permits = permits,
	                                  .limit = limit,
	                                  .row = row,
	                                  .waits = (flags & PLASMID_CLAIM_WAIT) != 0,
	                                  .joins = (flags & PLASMID_CLAIM_JOIN) != 0};
	plasmid_claimed claimed = {0};
	pm_claim_table table;
	if (permits == 0 || permits > limit)
		return pm_fail(PLASMID_E_INVALID, "cannot claim %u of %u permits", permits, limit);
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = table_of(store, structure, &table);
	if (r == 0 && row > table.count)
		r = pm_fail(PLASMID_E_INVALID, "row %u is out of range: the structure has %u", row, table.count);
	if (r == 0)
		r = pm_claim_take(store, &table, &request, &claimed);
	/* Register as a waiter before unlocking. A thread that releases permits needs the lock too, so its wake-up cannot be
	 * missed. */
	if ((r == 0 || r == PLASMID_E_TABLE_FULL) && request.waits) {
		pm_watch_claim(store, &table, request.key, r == 0 ? &table.rows[claimed.row - 1] : NULL);
		pm_watch_owners(store->client);
	}
	pm_exit_call(store);
	/* Write the result to the start of the exchange, not to exchange.data. The application may claim a lock in the middle
	 * of encoding a value into exchange.data, for example from a getter. */
	memcpy(store->exchange, &claimed, sizeof claimed);
	return r;
}

typedef struct claim_end {
	plasmid_store *store;
	uint32_t structure, row, permits, flags;
} claim_end;

static int32_t end_claim(pm_client *client, const void *arguments) {
	(void)client;
	const claim_end *call = arguments;
	pm_claim_table table;
	int32_t r = table_of(call->store, call->structure, &table);
	if (r != 0 || call->row == 0 || call->row > table.count)
		return r;
	return pm_claim_release(call->store, &table, call->row, call->permits, (call->flags & PLASMID_CLAIM_ALL) != 0);
}

PLASMID_API int32_t plasmid_claim_end(plasmid_store *store, uint32_t structure, uint32_t row, uint32_t permits,
                                      uint32_t flags) {
	const claim_end call = {.store = store, .structure = structure, .row = row, .permits = permits, .flags = flags};
	return pm_release_call(store, end_claim, &call, sizeof call);
}

typedef bool claim_predicate(const plasmid_store *store, const pm_claim_table *table, uint32_t row);

/* Applies `predicate` to the claim in `row`, under the lock. */
static int32_t query_claim(plasmid_store *store, uint32_t structure, uint32_t row, claim_predicate *predicate) {
	pm_claim_table table;
	int32_t r = pm_enter_briefly(store);
	if (r != 0)
		return r;
	r = table_of(store, structure, &table);
	if (r == 0 && row > 0 && row <= table.count)
		r = predicate(store, &table, row);
	pm_exit_call(store);
	return r;
}

PLASMID_API int32_t plasmid_claim_holds(plasmid_store *store, uint32_t structure, uint32_t row) {
	return query_claim(store, structure, row, pm_claim_holds);
}

PLASMID_API int32_t plasmid_claim_awaited(plasmid_store *store, uint32_t structure, uint32_t row) {
	return query_claim(store, structure, row, pm_claim_awaited);
}

PLASMID_API int32_t plasmid_claims(plasmid_store *store, uint32_t structure, plasmid_claim_row *rows, uint32_t limit) {
	pm_claim_table table;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = table_of(store, structure, &table);
	if (r == 0)
		r = pm_claim_list(store->client, &table, rows, limit);
	pm_exit_call(store);
	return r;
}
