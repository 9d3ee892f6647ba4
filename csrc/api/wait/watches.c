#include "api/wait/watches.h"

#include <stdlib.h>

#include "api/store.h"
#include "base/racy.h"
#include "object/structures/session.h"
#include "object/table/name_index.h"
#include "process/notifier.h"
#include "segment/client/registry.h"
#include "segment/wait/restart.h"
#include "segment/wait/waiters.h"

#define KEYS (PM_WAKE_GROUPS * PM_WAKE_COLUMNS)
#define EVENTS_LIST (2 * KEYS)
#define MIN_ROWS 64u
#define MAX_ROWS (1u << 26)

/* A group is crowded from this many watches on, until it has none. */
#define CROWD 8u

/* A periodic check ends after the list in which it reaches either number. The next one continues there. */
#define VISITS_PER_CHECK 2048u
#define POLLS_PER_CHECK 256u

enum kind {
	FREE = 0,
	WAITER,
	UNBOUND_NAME,
	BOUND_NAME,
	UNSEALED,
	PARTY,
	CLAIM,
	EVENTS
};

/* A watch, or a waiter. */
typedef struct pm_watch {
	uint8_t kind;
	bool is_due, wants_anything; /* of a waiter */
	uint8_t group;               /* in which it counts */
	uint32_t next, previous; /* in its list, or 0; of a waiter: the next due one, and the waiter that it interrupted */
	uint32_t list;
	uint32_t sibling; /* the next watch of the same waiter; of a waiter: its first; of a free row: the next */
	uint32_t waiter;
	uint32_t key;                    /* the object's slot; the hash of an unbound name */
	uint64_t word;                   /* the object's word, or the head of the events, when the watch was made */
	const uint32_t *woken_ms;        /* of a party or a claim, or NULL; its structure is leased, and so does not move */
	const pm_channel_header *header; /* of a receiver */
} pm_watch;

typedef struct pm_watch_lists {
	uint32_t first[2 * KEYS + 1];            /* for names and objects, then for structures, and then for events */
	uint32_t counts[PM_WAKE_GROUPS];         /* a structure counts in the group of the session */
	uint32_t bucket_counts[PM_WAIT_BUCKETS]; /* without structures */
	uint32_t structures;
} pm_watch_lists;

/* ---- the table ----------------------------------------------------------------------------------------- */

static uint32_t list_at(uint32_t group, uint32_t column) {
	return group * PM_WAKE_COLUMNS + column;
}

static uint32_t list_of(uint32_t hash) {
	return list_at(hash % PM_WAKE_GROUPS, pm_wake_column(hash));
}

/* Returns the count that a watch of this list belongs to, besides its group's. */
static uint32_t *count_of(pm_watch_lists *lists, uint32_t list) {
	const uint32_t hash = list % PM_WAKE_COLUMNS * PM_WAKE_GROUPS + list / PM_WAKE_COLUMNS;
	return list >= KEYS ? &lists->structures : &lists->bucket_counts[hash % PM_WAIT_BUCKETS];
}

static void set_crowded(plasmid_store *store, uint32_t groups, bool is_crowded) {
	pm_client *client = store->client;
	uint32_t *own = &store->watches.crowded_groups;
	*own = is_crowded ? *own | groups : *own & ~groups;
	if (pm_load_relaxed(&client->refused) != 0)
		return;
	if (is_crowded)
		pm_or(&client->records[client->slot].crowded_groups, groups);
	else
		pm_and(&client->records[client->slot].crowded_groups, ~groups);
}

void pm_watches_free(plasmid_store *store) {
	if (store->watches.crowded_groups != 0)
		set_crowded(store, store->watches.crowded_groups, false);
	free(store->watches.rows);
	free(store->watches.lists);
	store->watches = (pm_watches){0};
}

static bool grow(pm_watches *table) {
	const uint32_t capacity = table->rows == NULL ? MIN_ROWS : 2 * table->capacity;
	if (table->lists == NULL)
		table->lists = calloc(1, sizeof *table->lists);
	pm_watch *rows = table->lists != NULL && capacity <= MAX_ROWS ? realloc(table->rows, capacity * sizeof *rows) : NULL;
	if (rows == NULL)
		return false;
	/* Row 0 stands for none. */
	if (table->used == 0)
		rows[table->used++] = (pm_watch){.kind = FREE};
	table->rows = rows;
	table->capacity = capacity;
	return true;
}

/* Returns 0 if there is no memory. */
static uint32_t take_row(pm_watches *table) {
	const uint32_t row = table->free;
	if (row == 0)
		return table->used < table->capacity || grow(table) ? table->used++ : 0;
	table->free = table->rows[row].sibling;
	return row;
}

static void free_row(pm_watches *table, uint32_t row) {
	table->rows[row].kind = FREE;
	table->rows[row].sibling = table->free;
	table->free = row;
}

static void remove_watches(plasmid_store *store, uint32_t waiter) {
	pm_watches *table = &store->watches;
	pm_watch *rows = table->rows;
	for (uint32_t row; (row = rows[waiter].sibling) != 0; free_row(table, row)) {
		const pm_watch *watch = &rows[row];
		rows[waiter].sibling = watch->sibling;
		*(watch->previous == 0 ? &table->lists->first[watch->list] : &rows[watch->previous].next) = watch->next;
		rows[watch->next].previous = watch->previous;
		if (watch->kind == EVENTS)
			continue;
		--*count_of(table->lists, watch->list);
		if (--table->lists->counts[watch->group] == 0 && (table->crowded_groups >> watch->group & 1) != 0)
			set_crowded(store, 1u << watch->group, false);
	}
}

/* `hash` is what the store has registered for. */
static void add_watch(plasmid_store *store, uint32_t hash, uint32_t list, pm_watch watch) {
	pm_watches *table = &store->watches;
	if (table->current == 0)
		return;
	const uint32_t row = take_row(table);
	pm_watch *rows = table->rows, *waiter = &rows[table->current];
	if (row == 0) {
		waiter->wants_anything = true;
		return;
	}
	watch.group = hash % PM_WAKE_GROUPS;
	watch.list = list;
	watch.next = table->lists->first[list];
	watch.sibling = waiter->sibling;
	watch.waiter = table->current;
	rows[row] = watch;
	waiter->sibling = rows[watch.next].previous = table->lists->first[list] = row;
	if (watch.kind == EVENTS)
		return;
	++*count_of(table->lists, list);
	if (++table->lists->counts[watch.group] == CROWD)
		set_crowded(store, 1u << watch.group, true);
}

static bool is_waiter(const plasmid_store *store, uint32_t row) {
	return pm_load_relaxed(&store->closed) == 0 && row < store->watches.used && store->watches.rows[row].kind == WAITER;
}

PLASMID_API int32_t plasmid_waiter_begin(plasmid_store *store, uint32_t waiter) {
	pm_watches *table = &store->watches;
	if (is_waiter(store, waiter)) {
		remove_watches(store, waiter);
	} else {
		waiter = pm_load_relaxed(&store->closed) == 0 ? take_row(table) : 0;
		if (waiter == 0)
			return 0;
		table->rows[waiter] = (pm_watch){.kind = WAITER};
		table->waiters++;
	}
	table->rows[waiter].wants_anything = false;
	table->rows[waiter].previous = table->current;
	table->current = waiter;
	return (int32_t)waiter;
}

PLASMID_API int32_t plasmid_waiter_end(plasmid_store *store, uint32_t waiter, uint32_t is_done) {
	pm_watches *table = &store->watches;
	if (!is_waiter(store, waiter))
		return 1;
	if (table->current == waiter)
		table->current = table->rows[waiter].previous;
	if (is_done == 0)
		return table->rows[waiter].wants_anything;
	remove_watches(store, waiter);
	free_row(table, waiter);
	table->waiters--;
	return 0;
}

/* ---- making watches ------------------------------------------------------------------------------------ */

void pm_watch_unbound_name(plasmid_store *store, uint32_t hash) {
	add_watch(store, hash, list_of(hash), (pm_watch){.kind = UNBOUND_NAME, .key = hash});
}

void pm_watch_bound_name(plasmid_store *store, uint32_t hash, const pm_entry_copy *object) {
	add_watch(store, hash, list_of(hash), (pm_watch){.kind = BOUND_NAME, .key = object->slot, .word = object->word});
}

void pm_watch_unsealed(plasmid_store *store, uint32_t hash, const pm_entry_copy *object) {
	add_watch(store, hash, list_of(hash), (pm_watch){.kind = UNSEALED, .key = object->slot, .word = object->word});
}

/* `topic` is what the waker passes to pm_session_wake. */
static void watch_structure(plasmid_store *store, uint32_t topic, pm_watch watch) {
	pm_client *client = store->client;
	store->watches.session_key = pm_session_key(client, store->session);
	pm_notify_arm(store);
	pm_wait_register(client, store->watches.session_key);
	watch.word = pm_load(&pm_entry_at(client, watch.key)->word);
	add_watch(store, store->watches.session_key, KEYS + list_of(topic), watch);
}

void pm_watch_party(plasmid_store *store, const pm_channel *channel, const pm_channel_party *party, bool sends) {
	/* Even in an empty channel, a sender depends on those ahead of it, for whom the room is reserved. */
	const pm_channel_header *header = sends ? NULL : channel->header;
	const uint32_t *woken_ms = party == NULL ? NULL : &party->woken_ms;
	watch_structure(store, channel->slot,
	                (pm_watch){.kind = PARTY, .key = channel->slot, .woken_ms = woken_ms, .header = header});
}

void pm_watch_claim(plasmid_store *store, const pm_claim_table *table, uint64_t key, const pm_claim_record *claim) {
	const uint32_t *woken_ms = claim == NULL ? NULL : &claim->woken_ms;
	watch_structure(store, pm_claim_topic(table, key),
	                (pm_watch){.kind = CLAIM, .key = table->slot, .woken_ms = woken_ms});
}

void pm_watch_events(plasmid_store *store) {
	pm_notify_arm(store);
	pm_wait_register_events(store->client);
	const uint64_t head = store->client->super->event_head;
	if (head != store->watches.event_head)
		store->watches.event_head = UINT64_MAX;
	add_watch(store, 0, EVENTS_LIST, (pm_watch){.kind = EVENTS, .word = head});
}

void pm_watch_anything(plasmid_store *store) {
	pm_notify_arm(store);
	if (store->watches.current != 0)
		store->watches.rows[store->watches.current].wants_anything = true;
}

/* ---- checking watches ---------------------------------------------------------------------------------- */

/* Whether pm_promise_await (api/cluster/promise.h) would now report a failure or make a request. */
PM_RACY static bool promise_needs_waiter(const pm_client *client, uint32_t slot) {
	const pm_promise *promise = &client->promises[slot];
	if (promise->failure != 0)
		return true;
	return promise->node != 0 && pm_state_of(pm_entry_at(client, slot)) == PLASMID_PROMISED &&
	       (promise->priority < 2 || promise->server != client->super->servers || pm_restart_overdue(client));
}

PM_RACY static bool has_changed(const pm_client *client, const pm_watch *watch) {
	if (watch->kind == UNBOUND_NAME)
		return !pm_index_lacks(client, watch->key);
	const pm_entry *entry = pm_entry_at(client, watch->key);
	if (pm_load(&entry->word) != watch->word)
		return true;
	switch (watch->kind) {
	case BOUND_NAME:
		return pm_load(&entry->name_bytes) == 0 || pm_load_relaxed(&entry->name_next) == PM_NAME_WITHDRAWN;
	case UNSEALED:
		return pm_word_batched(watch->word) || (entry->promised && promise_needs_waiter(client, watch->key));
	default:
		return watch->woken_ms != NULL && pm_load(watch->woken_ms) != 0;
	}
}

/* Whether the waiter may depend on another process, which would not wake it if it has died or is stopped. */
PM_RACY static bool is_busy(const pm_watch *watch) {
	const pm_channel_header *header = watch->header;
	return header == NULL || watch->woken_ms == NULL || header->used != 0 || header->shared.changing != 0 ||
	       header->shared.ended != 0;
}

static void make_due(pm_watches *table, const pm_watch *watch) {
	pm_watch *waiter = &table->rows[watch->waiter];
	if (waiter->is_due)
		return;
	waiter->is_due = true;
	waiter->next = table->due;
	table->due = watch->waiter;
}

/* How many watches a check has compared, and how many it has made due. */
typedef struct effort {
	uint32_t visits, polls;
} effort;

static void check_list(plasmid_store *store, uint32_t list, bool includes_busy, effort *spent) {
	pm_watches *table = &store->watches;
	for (uint32_t row = table->lists->first[list]; row != 0; row = table->rows[row].next) {
		const pm_watch *watch = &table->rows[row];
		spent->visits++;
		if (!has_changed(store->client, watch) && !(includes_busy && is_busy(watch)))
			continue;
		spent->polls++;
		make_due(table, watch);
	}
}

/* Returns true if some of the bucket's watches are unchanged. */
static bool check_bucket(plasmid_store *store, uint32_t bucket) {
	effort spent = {0};
	for (uint32_t hash = bucket; hash < KEYS; hash += PM_WAIT_BUCKETS)
		check_list(store, list_of(hash), false, &spent);
	return spent.polls < spent.visits;
}

static void check_structures(plasmid_store *store, bool includes_busy, effort limit) {
	pm_watches *table = &store->watches;
	effort spent = {0};
	for (uint32_t i = 0; i < KEYS && spent.visits < table->lists->structures; i++) {
		if (spent.visits >= limit.visits || spent.polls >= limit.polls)
			return;
		check_list(store, KEYS + table->next_list, includes_busy, &spent);
		table->next_list = (table->next_list + 1) % KEYS;
	}
}

static const effort UNLIMITED = {UINT32_MAX, UINT32_MAX};

/* A waker has cleared this process's bit of one of the group's buckets. Each bit is set again before the comparison that
 * counts: a change is then either seen now, or wakes the process again. If all watches have changed, their polls set it,
 * unless they are done. */
static void check_group(plasmid_store *store, uint32_t group) {
	pm_watches *table = &store->watches;
	/* Another store of this process may have cleared the mark. */
	if ((table->crowded_groups >> group & 1) != 0)
		set_crowded(store, 1u << group, true);
	for (uint32_t bucket = group; bucket < PM_WAIT_BUCKETS; bucket += PM_WAKE_GROUPS) {
		const uint32_t count = table->lists->bucket_counts[bucket];
		if (count == 0 || (count == 1 && !check_bucket(store, bucket)))
			continue;
		pm_wait_register(store->client, bucket);
		check_bucket(store, bucket);
	}
	/* A wake-up for all groups, or one that found no waiting loop (pm_notify_topic), does not say for which structure. */
	if (table->lists->structures != 0 && table->session_key % PM_WAKE_GROUPS == group) {
		pm_wait_register(store->client, table->session_key);
		check_structures(store, false, UNLIMITED);
	}
}

/* Every subscription reads every event, so they are all due or none is. */
PM_RACY static void check_events(plasmid_store *store) {
	pm_watches *table = &store->watches;
	if (table->lists->first[EVENTS_LIST] == 0)
		return;
	pm_wait_register_events(store->client);
	const uint64_t head = pm_load(&store->client->super->event_head);
	if (head == table->event_head)
		return;
	table->event_head = head;
	for (uint32_t row = table->lists->first[EVENTS_LIST]; row != 0; row = table->rows[row].next)
		if (table->rows[row].word != head)
			make_due(table, &table->rows[row]);
}

static void check_keys(plasmid_store *store, uint64_t keys) {
	effort spent = {0};
	for (uint32_t groups = (uint32_t)keys; groups != 0; groups &= groups - 1) {
		for (uint32_t columns = (uint32_t)(keys >> 32); columns != 0; columns &= columns - 1) {
			const uint32_t list = list_at((uint32_t)__builtin_ctz(groups), (uint32_t)__builtin_ctz(columns));
			check_list(store, list, false, &spent);
			check_list(store, KEYS + list, false, &spent);
		}
	}
}

/* Reading first keeps the cache line shared if there is nothing to take. */
static pm_woken take(uint64_t *keys, uint32_t *groups) {
	pm_woken woken;
	woken.keys = pm_load(keys) == 0 ? 0 : pm_exchange(keys, 0);
	woken.groups = pm_load(groups) == 0 ? 0 : pm_exchange(groups, 0);
	return woken;
}

/* Returns what the store was woken for since the last call. */
static pm_woken take_woken(plasmid_store *store) {
	pm_client *client = store->client;
	pm_client_record *record = &client->records[client->slot];
	if (pm_load(&client->stores.count) == 1) {
		const pm_woken shared = take(&record->woken_keys, &record->woken_groups);
		/* A store that was opened just now may need them too. */
		if (pm_load(&client->stores.count) != 1)
			pm_wake_own(client);
		const pm_woken own = take(&store->woken.keys, &store->woken.groups);
		return (pm_woken){.keys = shared.keys | own.keys, .groups = shared.groups | own.groups};
	}
	/* The record is for all stores of the process. Each of them is woken, and the first one distributes it. */
	pm_mutex_lock(&pm_registry_mutex);
	const pm_woken shared = take(&record->woken_keys, &record->woken_groups);
	for (plasmid_store *each = client->stores.first; each != NULL && (shared.keys | shared.groups) != 0;
	     each = each->next) {
		pm_or(&each->woken.keys, shared.keys);
		pm_or(&each->woken.groups, shared.groups);
	}
	pm_mutex_unlock(&pm_registry_mutex);
	return take(&store->woken.keys, &store->woken.groups);
}

PLASMID_API int32_t plasmid_waiters_check(plasmid_store *store, uint32_t is_periodic) {
	pm_watches *table = &store->watches;
	int32_t r = pm_usable(store);
	if (r != 0 || table->waiters == 0)
		return r;
	/* The waiters that are not due will not do this themselves. */
	pm_notify_arm(store);
	const pm_woken woken = take_woken(store);
	for (uint32_t groups = woken.groups; groups != 0; groups &= groups - 1)
		check_group(store, (uint32_t)__builtin_ctz(groups));
	check_keys(store, woken.keys);
	check_events(store);
	const uint32_t reaped = pm_load(&store->client->super->reaped);
	if (reaped != table->reaped)
		check_structures(store, true, UNLIMITED);
	else if (is_periodic != 0)
		check_structures(store, true, (effort){VISITS_PER_CHECK, POLLS_PER_CHECK});
	table->reaped = reaped;
	return plasmid_waiters_next(store);
}

PLASMID_API int32_t plasmid_waiters_next(plasmid_store *store) {
	pm_watches *table = &store->watches;
	const uint32_t waiter = table->due;
	if (!is_waiter(store, waiter))
		return 0;
	table->rows[waiter].is_due = false;
	table->due = table->rows[waiter].next;
	return (int32_t)waiter;
}
