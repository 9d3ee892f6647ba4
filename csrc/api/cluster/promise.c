/* promise.c - promised objects: remote ones that the server fetches, and local ones that have yet to be created. */
#include "api/cluster/promise.h"

#include "api/cluster/server.h"
#include "api/store.h"
#include "api/wait/watches.h"
#include "object/holders/holder_bits.h"
#include "object/lifecycle/lifecycle.h"
#include "object/table/lookup.h"
#include "object/table/object_table.h"
#include "object/lifecycle/promise.h"
#include "object/space/growth.h"
#include "object/space/space.h"
#include "object/holders/token.h"
#include "platform/time/clock.h"
#include "segment/layout/entry.h"
#include "segment/wait/restart.h"
#include "segment/wait/waiters.h"

#define ROWS_PER_SECTION 128u /* rows handled per hold of the lock; few, as each may scan all freed ids */
#define SCAN 4096u            /* table slots scanned per hold of the lock */
#define FAILURE_MS 250u       /* after a failed fetch, calls return its error for this long before retrying */
#define UNTRIED 1             /* status of a row that has not been processed yet */

/* ---- promise --------------------------------------------------------------------------------------- */

static int32_t unavailable(uint64_t node) {
	return pm_fail(PLASMID_E_NODE_UNAVAILABLE,
	               "the object is on node %016llx, and no `plasmid serve` that can fetch it is running for this store",
	               (unsigned long long)node);
}

static int32_t code_of(const pm_client *client, uint32_t slot) {
	int32_t r = pm_state_code(pm_state_of(pm_entry_at(client, slot)));
	return r == PLASMID_E_NOT_SEALED || r == PLASMID_E_SPILLED ? 0 : r;
}

/* Creates the entry for an object that is unknown to this store. */
static int32_t create_entry(pm_client *client, const plasmid_remote *row, uint32_t *slot, bool *locked) {
	if (row->home.node != 0 && !pm_server_fetches(client))
		return unavailable(row->home.node);
	int32_t r = pm_space_reserve_promises(client, locked);
	if (r == 0)
		r = pm_space_take_slot(client, slot, locked);
	if (r != 0)
		return r;
	/* Another process may have promised the same id while the lock was released. */
	uint32_t other = pm_promise_find(client, row->ref.id);
	if (other != 0) {
		pm_slot_return(client, *slot);
		*slot = other;
		return code_of(client, other);
	}
	pm_promise_create(client, *slot, row->ref.id, &row->home);
	return 0;
}

/* Takes a handle on the object in `slot`. If the object has yet to be created on this node, this client becomes
 * responsible for creating it. */
static int32_t take_handle(plasmid_store *store, uint32_t slot, plasmid_remote *row) {
	pm_client *client = store->client;
	const pm_entry *entry = pm_entry_at(client, slot);
	if (row->home.node == 0 && entry->promised && pm_state_of(entry) == PLASMID_PROMISED &&
	    pm_promise_at(client, slot)->node == 0)
		pm_promise_own(client, slot);
	uint32_t token = pm_token_take(client, PM_TOKEN_HANDLE, slot, store->index);
	if (token != 0)
		pm_handle_add(client, slot);
	pm_update_retention(client, slot);
	if (token == 0)
		return pm_fail(PLASMID_E_NO_MEMORY, "no memory for a handle");
	pm_ref_of(client, slot, &row->ref);
	row->state = pm_state_of(pm_entry_at(client, slot));
	row->token = token;
	return 0;
}

/* Takes a handle on the row's object. If the object is not in the store, first adds a PROMISED entry for it. Returns 0
 * or an error. */
static int32_t promise(plasmid_store *store, plasmid_remote *row, bool *locked) {
	pm_client *client = store->client;
	bool is_home = row->home.node == client->plan.generation;
	int32_t r;
	uint32_t slot = pm_locate(client, is_home ? row->home.slot : row->ref.slot, row->ref.id, &r);
	/* The lookup may have found the leftover entry of a lost object, which an old ref still retains. Ignore that entry
	 * and search by id instead, because the object's node may be reachable again. */
	if (slot != 0 && !is_home && row->home.node != 0 && pm_state_of(pm_entry_at(client, slot)) == PLASMID_GONE)
		slot = pm_locate(client, 0, row->ref.id, &r);
	if (slot != 0)
		r = code_of(client, slot);
	else if (r == PLASMID_E_LOST && !is_home)
		r = create_entry(client, row, &slot, locked);
	return r != 0 ? r : take_handle(store, slot, row);
}

/* Calls `promise` for each of `count` rows, taking the lock only once. */
static int32_t promise_some(plasmid_store *store, plasmid_remote *rows, uint32_t count) {
	bool locked = true;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	for (uint32_t i = 0; i < count && locked; i++)
		r = rows[i].status = promise(store, &rows[i], &locked);
	if (!locked)
		return r;
	pm_exit_call(store);
	return 0;
}

PLASMID_API int32_t plasmid_promise(plasmid_store *store, plasmid_remote *rows, uint32_t count) {
	int32_t r = pm_usable(store), first = 0;
	for (uint32_t i = 0; i < count; i++) {
		rows[i].token = 0;
		rows[i].status = UNTRIED;
	}
	for (uint32_t i = 0; i < count && r == 0; i += ROWS_PER_SECTION) {
		if (i > 0)
			pm_lock_await_handoff(store->client);
		r = promise_some(store, rows + i, count - i < ROWS_PER_SECTION ? count - i : ROWS_PER_SECTION);
	}
	for (uint32_t i = 0; i < count; i++) {
		if (rows[i].status == UNTRIED)
			rows[i].status = r;
		first = first != 0 ? first : rows[i].status;
	}
	return first;
}

/* Unlike plasmid_promise, this needs no lookup, because it generates a new id. */
PLASMID_API int32_t plasmid_promise_new(plasmid_store *store) {
	pm_client *client = store->client;
	plasmid_remote row = {0};
	bool locked = true;
	uint32_t slot;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = pm_space_reserve_promises(client, &locked);
	if (r == 0)
		r = pm_space_take_slot(client, &slot, &locked);
	if (r == 0) {
		pm_id_generate(client, row.ref.id);
		pm_promise_create(client, slot, row.ref.id, &row.home);
		r = take_handle(store, slot, &row);
	}
	if (locked)
		pm_exit_call(store);
	if (r != 0)
		return r;
	store->exchange->ref = row.ref;
	return (int32_t)row.token;
}

/* ---- requests -------------------------------------------------------------------------------------- */

/* Asks the server to fetch a promised object, unless the object is local or was already requested. Returns 1 if the
 * object may still arrive, or else the error that prevents that. */
static int32_t request(pm_client *client, uint32_t slot, uint32_t priority) {
	const pm_promise *promise = pm_promise_at(client, slot);
	if (promise->failure != 0 && (uint32_t)pm_monotonic_ms() - promise->failed_ms < FAILURE_MS)
		return pm_fail(promise->failure, "%s", plasmid_error_message(promise->failure));
	if (promise->node == 0 || pm_state_of(pm_entry_at(client, slot)) != PLASMID_PROMISED ||
	    (promise->priority >= priority && promise->server == client->super->servers && !pm_restart_overdue(client)))
		return 1;
	if (!pm_server_fetches(client))
		return unavailable(promise->node);
	pm_promise_request(client, slot, priority);
	return 1;
}

/* Returns true if a local process will create the object, so there is nothing to fetch. This needs no lock: a process
 * that records a failure after this check also wakes the waiters. */
static bool is_local_promise(const pm_client *client, const pm_entry_copy *object) {
	const pm_promise *promise = &client->promises[object->slot];
	return pm_promise_intact(client, object->slot) && pm_load_relaxed(&promise->node) == 0 &&
	       pm_load_relaxed(&promise->failure) == 0 && pm_entry_copy_valid(client, object);
}

int32_t pm_promise_await(pm_client *client, const pm_entry_copy *object, const uint32_t id[4], uint64_t timeout_ns) {
	if (is_local_promise(client, object))
		return 1;
	uint32_t slot = object->slot;
	int32_t r = pm_lock_within(client, timeout_ns);
	if (r != 0)
		return r;
	uint32_t found = pm_locate(client, slot, id, &r);
	if (found == 0 || code_of(client, found) != 0 || pm_state_sealed(pm_state_of(pm_entry_at(client, found))))
		r = 0;
	else
		r = pm_entry_at(client, found)->promised ? request(client, found, 2) : 1;
	pm_unlock(client);
	return r;
}

PLASMID_API int32_t plasmid_request(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                    uint32_t priority) {
	pm_client *client = store->client;
	const uint32_t id[4] = {a, b, c, d};
	if (priority < 1 || priority > 2)
		return pm_fail(PLASMID_E_INVALID, "the priority must be 1 or 2, not %u", priority);
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	uint32_t found = pm_locate(client, slot, id, &r);
	if (found != 0)
		r = code_of(client, found);
	if (r == 0 && !pm_state_sealed(pm_state_of(pm_entry_at(client, found))))
		r = pm_entry_at(client, found)->promised ? request(client, found, priority) : 1;
	pm_exit_call(store);
	return r;
}

PLASMID_API int32_t plasmid_watch_requests(plasmid_store *store) {
	pm_client *client = store->client;
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	pm_watch_anything(store);
	pm_wait_register_requests(client);
	const pm_promise_ends *lists = client->super->promise_lists;
	return pm_load_relaxed(&lists[PM_PROMISE_AWAITED - 1].first) == 0 &&
	       pm_load_relaxed(&lists[PM_PROMISE_PREFETCHED - 1].first) == 0;
}

/* Returns true if anything other than a draft retains the object. */
static bool is_retained(const pm_client *client, uint32_t slot) {
	const pm_entry *entry = pm_entry_at(client, slot);
	bool leased = pm_state_of(entry) != PLASMID_CREATED && pm_leased(client, slot);
	return leased || pm_handled(client, slot) ||
	       (pm_entry_retainable(entry) && (pm_entry_pinned(entry) || entry->contained != 0));
}

void pm_promise_describe(const pm_client *client, uint32_t slot, plasmid_remote *row) {
	const pm_promise *promise = pm_promise_at(client, slot);
	*row = (plasmid_remote){.state = pm_state_of(pm_entry_at(client, slot)),
	                        .home = {.node = promise->node, .slot = promise->slot},
	                        .priority = promise->priority,
	                        .kept = is_retained(client, slot)};
	pm_ref_of(client, slot, &row->ref);
}

static int32_t take_requests(plasmid_store *store, plasmid_remote *rows, uint32_t limit) {
	pm_client *client = store->client;
	const pm_promise_ends *lists = client->super->promise_lists;
	uint32_t count = 0, slot;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	while (count < limit &&
	       ((slot = lists[PM_PROMISE_AWAITED - 1].first) != 0 || (slot = lists[PM_PROMISE_PREFETCHED - 1].first) != 0)) {
		PM_VERIFY(slot <= pm_slots_used(client));
		pm_promise_describe(client, slot, &rows[count++]);
		pm_promise_list(client, slot, PM_PROMISE_UNLISTED);
	}
	pm_exit_call(store);
	return (int32_t)count;
}

PLASMID_API int32_t plasmid_requests(plasmid_store *store, plasmid_remote *rows, uint32_t limit) {
	int32_t count = 0, some;
	do {
		uint32_t left = limit - (uint32_t)count;
		if (count > 0)
			pm_lock_await_handoff(store->client);
		some = take_requests(store, rows + count, left < ROWS_PER_SECTION ? left : ROWS_PER_SECTION);
		if (some < 0)
			return count > 0 ? count : some;
		count += some;
	} while (some == ROWS_PER_SECTION && (uint32_t)count < limit);
	return count;
}

/* Finds an object that started out as a promise, whether or not its bytes have arrived. Fails for any other object. */
static int32_t locate_promised(pm_client *client, uint32_t slot, const uint32_t id[4], uint32_t *found) {
	int32_t r = pm_locate_retainable(client, slot, id, found);
	if (r == 0 && !pm_entry_at(client, *found)->promised)
		r = pm_fail(PLASMID_E_INVALID, "the object was not promised");
	return r;
}

PLASMID_API int32_t plasmid_redirect(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                     uint32_t d, const plasmid_home *home) {
	pm_client *client = store->client;
	const uint32_t id[4] = {a, b, c, d};
	uint32_t found;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = locate_promised(client, slot, id, &found);
	if (r == 0 && pm_state_of(pm_entry_at(client, found)) != PLASMID_PROMISED)
		r = pm_fail(PLASMID_E_ALREADY_SEALED, "a local process has already created the object, or is creating it");
	if (r == 0) {
		pm_promise_redirect(client, found, home);
		if (home->node == 0)
			pm_promise_own(client, found);
	}
	pm_exit_call(store);
	return r;
}

PLASMID_API int32_t plasmid_rehome(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                   const plasmid_home *home) {
	pm_client *client = store->client;
	const uint32_t id[4] = {a, b, c, d};
	uint32_t found;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = locate_promised(client, slot, id, &found);
	if (r == 0 && !pm_promise_is_copy(client, found))
		r = pm_fail(PLASMID_E_INVALID, "the object belongs to this node");
	if (r == 0 && home->node == 0 && !pm_state_sealed(pm_state_of(pm_entry_at(client, found))))
		r = pm_fail(PLASMID_E_NOT_SEALED, "this store has no copy of the object");
	/* Unlike a copy, an unnamed object of this store goes with its last holder. */
	if (r == 0 && home->node == 0 && !pm_evictable(pm_entry_at(client, found)))
		pm_entry_at(client, found)->transient = 1;
	if (r == 0)
		pm_promise_redirect(client, found, home);
	pm_exit_call(store);
	return r;
}

PLASMID_API int32_t plasmid_fail(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                 int32_t code) {
	pm_client *client = store->client;
	const uint32_t id[4] = {a, b, c, d};
	if (code >= 0 || plasmid_error_name(code)[0] == 0)
		return pm_fail(PLASMID_E_INVALID, "%d is not an error code", code);
	uint32_t found;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = locate_promised(client, slot, id, &found);
	bool sealed = r == 0 && pm_state_sealed(pm_state_of(pm_entry_at(client, found)));
	/* A lost remote object stays promised while a local object contains it. The container stores only the id, so this
	 * entry is the only record of which node to ask if that node comes back. */
	bool stays = r == 0 && !sealed && pm_promise_is_copy(client, found) && pm_entry_at(client, found)->contained != 0;
	if (r == 0 && code == PLASMID_E_FREED) {
		pm_free_object(client, found);
	} else if (r == 0 && code == PLASMID_E_LOST && !stays) {
		pm_retire(client, found, PLASMID_GONE);
	} else if (r == 0 && !sealed) {
		pm_promise_fail(client, found, code);
	}
	pm_exit_call(store);
	return r;
}

PLASMID_API int32_t plasmid_missing(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                    uint32_t d) {
	pm_client *client = store->client;
	const uint32_t id[4] = {a, b, c, d};
	uint32_t found;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = locate_promised(client, slot, id, &found);
	if (r == 0 && !pm_state_sealed(pm_state_of(pm_entry_at(client, found))))
		pm_promise_fail(client, found, PLASMID_E_LOST);
	pm_exit_call(store);
	return r;
}

/* ---- inspection ------------------------------------------------------------------------------------ */

PLASMID_API int32_t plasmid_home_of(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                    plasmid_home *home) {
	pm_client *client = store->client;
	const uint32_t id[4] = {a, b, c, d};
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	uint32_t found = pm_locate(client, slot, id, &r);
	*home = found != 0 ? pm_promise_home(client, found) : (plasmid_home){0};
	pm_exit_call(store);
	return r;
}

static int32_t list_some(plasmid_store *store, uint32_t *cursor, plasmid_remote *rows, uint32_t limit) {
	pm_client *client = store->client;
	uint32_t count = 0;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	uint32_t used = pm_promises_exist(client) ? pm_slots_used(client) : 0, slot = *cursor;
	for (uint32_t steps = 0; slot <= used && steps < SCAN && count < limit; slot++, steps++)
		if (client->promises[slot].check != 0 && pm_promise_is_copy(client, slot))
			pm_promise_describe(client, slot, &rows[count++]);
	*cursor = slot <= used ? slot : 0;
	pm_exit_call(store);
	return (int32_t)count;
}

PLASMID_API int32_t plasmid_remotes(plasmid_store *store, uint32_t cursor, plasmid_remote *rows, uint32_t limit,
                                    uint32_t *next) {
	uint32_t count = 0;
	*next = cursor == 0 ? 1 : cursor;
	do {
		uint32_t left = limit - count;
		int32_t r = list_some(store, next, rows + count, left < ROWS_PER_SECTION ? left : ROWS_PER_SECTION);
		if (r < 0)
			return r;
		count += (uint32_t)r;
		if (*next != 0)
			pm_lock_await_handoff(store->client);
	} while (*next != 0 && count < limit);
	return (int32_t)count;
}

PLASMID_API int32_t plasmid_remote_changes(plasmid_store *store) {
	int32_t r = pm_usable(store);
	return r != 0 ? r : (int32_t)(pm_load_relaxed(&store->client->super->promise_changes) & INT32_MAX);
}
