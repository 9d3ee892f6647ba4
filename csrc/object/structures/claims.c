#include "object/structures/claims.h"

#include "base/error.h"
#include "base/failpoint.h"
#include "object/structures/session.h"
#include "platform/cpu/atomic.h"
#include "platform/time/clock.h"

#define WAKE_MS 100u /* a woken waiter is skipped if it does not retry within this time */
#define TURN_NS (PLASMID_CLAIM_TURN_MS * 1000000ull)
#define TOKEN_SHIFT 8u /* fencing tokens are times in units of 256 ns, so they stay below 2^53 for 70 years */
#define TOKEN_EPOCH_NS 1735689600000000000ull /* the start of 2025; an earlier time means that the clock is not set */

pm_claim_table pm_claim_table_of(const pm_client *client, uint32_t slot) {
	const pm_entry *entry = pm_entry_at(client, slot);
	uint64_t bytes = entry->bytes < PLASMID_STRUCTURE_BYTES ? entry->bytes : PLASMID_STRUCTURE_BYTES;
	uint32_t groups =
			bytes <= PM_CLAIMS_AT ? 0 : (uint32_t)((bytes - PM_CLAIMS_AT) / (PLASMID_CLAIM_GROUP * sizeof(pm_claim_record)));
	return (pm_claim_table){.rows = (pm_claim_record *)(pm_payload_writable(client, entry) + PM_CLAIMS_AT),
	                        .count = groups * PLASMID_CLAIM_GROUP,
	                        .slot = slot};
}

/* Returns true if the thread that made the claim still has its session. A dead process's session exists until another
 * client cleans it up. */
static bool is_valid(const pm_client *client, const pm_claim_record *claim) {
	return pm_session_exists(client, claim->slot, claim->session);
}

/* Returns true if the claim's process has died. Costs a system call. */
static bool is_dead(const pm_client *client, const pm_claim_record *claim) {
	return pm_session_dead(client, claim->slot, claim->session);
}

static bool is_own(const plasmid_store *store, const pm_claim_record *claim) {
	return claim->session == store->session_word && claim->slot == store->session && claim->session != 0;
}

static uint32_t group_of(const pm_claim_table *table, uint64_t key) {
	return (uint32_t)(key % (table->count / PLASMID_CLAIM_GROUP)) * PLASMID_CLAIM_GROUP;
}

/* Returns true if the waiter has ignored a wake-up for WAKE_MS; its process may be stopped. */
static bool is_late(const pm_claim_record *claim, uint32_t now_ms) {
	/* woken_ms has its lowest bit set, so it can be 1 ms ahead of now_ms. */
	return claim->woken_ms != 0 && (now_ms | 1) - claim->woken_ms >= WAKE_MS;
}

static void wake(pm_client *client, const pm_claim_table *table, pm_claim_record *claim, uint32_t now_ms) {
	pm_store(&claim->woken_ms, now_ms | 1);
	pm_session_wake(client, claim->slot, claim->session, pm_claim_topic(table, claim->key));
}

/* Summary of the claims on one key, excluding the caller's own waiting claim. */
typedef struct others {
	uint32_t taken;         /* number of permits that they hold */
	pm_claim_record *first; /* the waiter that comes next, or NULL */
	pm_claim_record *owner; /* the first owner, or NULL */
	pm_claim_record *mine;  /* this thread's granted claim, or NULL */
	uint32_t free;          /* index of a free row, or UINT32_MAX */
} others;

/* Summarizes the claims on `key`, except `own`. If `thorough` is set, also checks that each owner's process is alive,
 * which costs a system call, and removes the claims of dead ones. */
static others find_others(const plasmid_store *store, const pm_claim_table *table, uint64_t key,
                          const pm_claim_record *own, uint32_t now_ms, bool thorough) {
	const pm_client *client = store->client;
	others found = {.free = UINT32_MAX};
	uint32_t from = group_of(table, key);
	for (uint32_t i = from; i < from + PLASMID_CLAIM_GROUP; i++) {
		pm_claim_record *claim = &table->rows[i];
		if (claim->session != 0 && !is_valid(client, claim))
			pm_store(&claim->session, 0);
		if (claim->session == 0 && found.free == UINT32_MAX)
			found.free = i;
		if (claim->ticket == 0)
			break; /* this row has never been used, so neither have the later ones */
		if (claim->session == 0 || claim->key != key || claim == own)
			continue;
		if (claim->owns != 0 && thorough && is_dead(client, claim)) {
			pm_store(&claim->session, 0);
		} else if (claim->owns != 0) {
			found.taken = found.taken + claim->permits < found.taken ? UINT32_MAX : found.taken + claim->permits;
			found.owner = found.owner == NULL ? claim : found.owner;
			found.mine = is_own(store, claim) ? claim : found.mine;
		} else if (!is_late(claim, now_ms) && (found.first == NULL || claim->ticket < found.first->ticket)) {
			found.first = claim;
		}
	}
	return found;
}

static bool fits(const others *found, const pm_claim_request *request) {
	return found->taken <= request->limit && request->permits <= request->limit - found->taken;
}

static bool is_in_turn(const plasmid_store *store, const pm_claim_table *table, uint64_t key, uint64_t now_ns) {
	return store->turn_slot == table->slot && store->turn_key == key && now_ns - store->turn_ns < TURN_NS;
}

static void begin_turn(plasmid_store *store, const pm_claim_table *table, uint64_t key, uint64_t now_ns) {
	store->turn_slot = table->slot;
	store->turn_key = key;
	store->turn_ns = now_ns;
}

/* Returns a ticket greater than all earlier ones of this structure. They start from the Unix time, so this also
 * holds if the structure was recreated, as after a reboot. */
static uint64_t next_ticket(const pm_claim_table *table) {
	uint64_t *last = (uint64_t *)table->rows - 1; /* stored in the header's last 8 bytes */
	if (*last == 0) {
		const uint64_t unix_ns = pm_unix_ns();
		*last = (unix_ns > TOKEN_EPOCH_NS ? unix_ns - TOKEN_EPOCH_NS : pm_monotonic_ns()) >> TOKEN_SHIFT;
	}
	return ++*last;
}

static void fill(const plasmid_store *store, pm_claim_record *claim, const pm_claim_request *request, uint64_t ticket,
                 uint32_t now_ms) {
	claim->ticket = ticket;
	claim->key = request->key;
	claim->slot = store->session;
	claim->permits = request->permits;
	claim->since_ms = now_ms;
	claim->woken_ms = 0;
}

static plasmid_process process_of(const pm_client *client, const pm_claim_record *claim) {
	uint32_t creator = claim == NULL ? 0 : pm_word_creator(claim->session);
	return pm_process_of(client,
	                     creator == 0 || creator > client->plan.max_clients ? NULL : &client->records[creator - 1]);
}

int32_t pm_claim_take(plasmid_store *store, const pm_claim_table *table, const pm_claim_request *request,
                      plasmid_claimed *claimed) {
	pm_client *client = store->client;
	uint64_t now_ns = pm_monotonic_ns();
	uint32_t now_ms = (uint32_t)(now_ns / 1000000u);
	pm_claim_record *own = request->row == 0 ? NULL : &table->rows[request->row - 1];
	if (own != NULL && (!is_own(store, own) || own->owns != 0 || own->key != request->key))
		return pm_fail(PLASMID_E_INVALID, "row %u is not a waiting claim of this store", request->row);
	if (own != NULL)
		own->woken_ms = 0;
	others found = find_others(store, table, request->key, own, now_ms, false);
	bool is_next = found.first == NULL || (own != NULL && own->ticket < found.first->ticket);
	/* If all waiters probed all owners on every poll, the cost would be quadratic. */
	if (!fits(&found, request) && (own == NULL || is_next))
		found = find_others(store, table, request->key, own, now_ms, true);
	bool owns = fits(&found, request) && (is_next || is_in_turn(store, table, request->key, now_ns));
	bool joins = owns && request->joins && found.mine != NULL;
	const plasmid_process ahead = process_of(client, found.owner != NULL ? found.owner : found.first);
	*claimed = (plasmid_claimed){.row = request->row, .pid = ahead.pid, .pid_namespace = ahead.pid_namespace};
	/* Permits are free but an earlier waiter comes first. Wake that waiter, because the last owner may have died without
	 * doing so. This also starts its WAKE_MS timeout, in case it is stopped. */
	if (!owns && fits(&found, request) && found.first->woken_ms == 0)
		wake(client, table, found.first, now_ms);
	if (!owns && !request->waits)
		return 0;
	if (owns && is_next)
		begin_turn(store, table, request->key, now_ns);
	if (own == NULL && !joins && found.free == UINT32_MAX)
		return pm_fail(PLASMID_E_TABLE_FULL, "the limit of %u threads holding or waiting for this claim is reached",
		               PLASMID_CLAIM_GROUP);
	if (joins) {
		/* This thread already holds permits for the key, so add the new ones to that claim and remove its waiting claim. A
		 * crash in between leaks nothing, because both claims end with the thread. */
		if (own != NULL)
			pm_store(&own->session, 0);
		PM_FAILPOINT("claim:joins");
		found.mine->permits += request->permits;
		claimed->token = next_ticket(table);
		claimed->row = (uint32_t)(found.mine - table->rows) + 1;
	} else if (own == NULL || owns) {
		uint64_t ticket = next_ticket(table);
		pm_claim_record *at = own != NULL ? own : &table->rows[found.free];
		fill(store, at, request, ticket, now_ms);
		pm_store(&at->owns, owns);
		PM_FAILPOINT("claim:filled");
		pm_store(&at->session, store->session_word);
		claimed->token = ticket;
		claimed->row = (uint32_t)(at - table->rows) + 1;
	}
	/* Wake the next waiter if permits remain. */
	if (owns && found.first != NULL && found.first->woken_ms == 0 && found.taken + request->permits < request->limit)
		wake(client, table, found.first, now_ms);
	return owns;
}

bool pm_claim_holds(const plasmid_store *store, const pm_claim_table *table, uint32_t row) {
	const pm_claim_record *claim = &table->rows[row - 1];
	return is_own(store, claim) && claim->owns != 0 && is_valid(store->client, claim);
}

static bool waits_for(const pm_client *client, const pm_claim_record *claim, uint64_t key) {
	return claim->key == key && claim->owns == 0 && is_valid(client, claim);
}

bool pm_claim_awaited(const plasmid_store *store, const pm_claim_table *table, uint32_t row) {
	const pm_claim_record *own = &table->rows[row - 1];
	uint32_t from = group_of(table, own->key);
	for (uint32_t i = from; i < from + PLASMID_CLAIM_GROUP && table->rows[i].ticket != 0; i++)
		if (&table->rows[i] != own && waits_for(store->client, &table->rows[i], own->key))
			return true;
	return false;
}

int32_t pm_claim_release(plasmid_store *store, const pm_claim_table *table, uint32_t row, uint32_t permits,
                         bool wake_all) {
	pm_client *client = store->client;
	pm_claim_record *claim = &table->rows[row - 1];
	if (!is_own(store, claim))
		return 0;
	uint32_t now_ms = (uint32_t)pm_monotonic_ms(), from = group_of(table, claim->key);
	if (permits != 0 && permits < claim->permits)
		claim->permits -= permits;
	else
		pm_store(&claim->session, 0);
	PM_FAILPOINT("claim:released");
	if (!wake_all) {
		others found = find_others(store, table, claim->key, NULL, now_ms, false);
		if (found.first != NULL && found.first->woken_ms == 0)
			wake(client, table, found.first, now_ms);
		return 1;
	}
	for (uint32_t i = from; i < from + PLASMID_CLAIM_GROUP && table->rows[i].ticket != 0; i++)
		if (waits_for(client, &table->rows[i], claim->key))
			wake(client, table, &table->rows[i], now_ms);
	return 1;
}

int32_t pm_claim_list(pm_client *client, const pm_claim_table *table, plasmid_claim_row *rows, uint32_t limit) {
	uint32_t count = 0, now_ms = (uint32_t)pm_monotonic_ms();
	for (uint32_t i = 0; i < table->count && count < limit; i++) {
		const pm_claim_record *claim = &table->rows[i];
		if (!is_valid(client, claim) || is_dead(client, claim))
			continue;
		const plasmid_process process = process_of(client, claim);
		rows[count++] = (plasmid_claim_row){.token = claim->ticket,
		                                    .key = claim->key,
		                                    .pid = process.pid,
		                                    .pid_namespace = process.pid_namespace,
		                                    .permits = claim->permits,
		                                    .owns = claim->owns != 0,
		                                    .ms = now_ms - claim->since_ms};
	}
	return (int32_t)count;
}
