/* subscribe.c - subscriptions to events, optionally starting with the existing objects.
 *
 * Each object is reported exactly once, either as existing or by its seal event. Existing objects are reported by a
 * walk in slot order, a few per critical section. Each section first reads the new events in the ring. Events for slots
 * that the walk has not reached are dropped, because the walk will report those slots' current state. */
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "segment/client/descriptors.h"
#include "base/error.h"
#include "object/lifecycle/event_log.h"
#include "object/lifecycle/lifecycle.h"
#include "object/table/name_index.h"
#include "segment/lock/lock.h"
#include "platform/time/clock.h"
#include "platform/files/file.h"
#include "platform/threads/futex.h"
#include "recovery/reap.h"
#include "object/table/object_table.h"
#include "api/store.h"
#include "api/wait/watches.h"
#include "object/holders/token.h"
#include "segment/wait/waiters.h"

#define MAX_SUBSCRIPTIONS 1024u /* per plasmid_store */
#define SWEEP 4096u             /* slots scanned per hold of the lock when revoking preallocated entries */
#define WALK 512u               /* slots scanned per hold of the lock when listing existing objects */
#define STEPS 1024u             /* events read per hold of the lock */
#define RETRY_NS 200000u

/* Revokes a preallocated entry. Returns true if that failed because a put has taken it and is about to seal it. */
static bool revoke(pm_client *client, uint32_t slot) {
	return !pm_preallocation_revoke(client, slot) && pm_word_preallocated(pm_load(&pm_entry_at(client, slot)->word));
}

/* Revokes the table entries that clients have preallocated for lock-free puts, because those puts log no event. If a
 * put is already using an entry, waits until it has sealed it. Returns 0 with the lock held, or LOCK_TIMEOUT. */
static int32_t end_preallocations(pm_client *client) {
	uint64_t deadline = 0;
	uint32_t unused = 0;
	bool taken = false;
	for (uint32_t from = 1;;) {
		int32_t r = pm_relock(client);
		if (r != 0)
			return r;
		uint32_t used = pm_slots_used(client), to = used < from + SWEEP ? used + 1 : from + SWEEP;
		for (; from < to && pm_slots_preallocated(client) > 0; from++)
			taken |= revoke(client, from);
		if (pm_slots_preallocated(client) == 0 || (from > used && !taken))
			return 0;
		pm_unlock(client);
		if (from <= used)
			continue;
		from = 1;
		taken = false;
		r = pm_reap_dead(client); /* a dead client never seals the entry that it has taken */
		if (r < 0)
			return r;
		deadline = deadline != 0 ? deadline : pm_monotonic_ns() + client->lock_timeout_ns;
		if (pm_monotonic_ns() > deadline)
			return pm_fail(PLASMID_E_LOCK_TIMEOUT,
			               "a process has been in the middle of a put for more than %llu ms, and may be stopped",
			               (unsigned long long)(client->lock_timeout_ns / 1000000u));
		pm_futex_wait(&unused, 0, RETRY_NS);
	}
}

/* Returns the 1-based index of an unused subscription. Errors: SUBSCRIPTIONS_FULL, NO_MEMORY. Requires the lock. */
static int32_t find_free_subscription(plasmid_store *store) {
	for (uint32_t i = 0; i < store->subscription_count; i++)
		if (!store->subscriptions[i].open)
			return (int32_t)i + 1;
	if (store->subscription_count == MAX_SUBSCRIPTIONS)
		return pm_fail(PLASMID_E_SUBSCRIPTIONS_FULL, "%u subscriptions are open, which is the maximum for one Store",
		               MAX_SUBSCRIPTIONS);
	pm_subscription *more = realloc(store->subscriptions, (store->subscription_count + 1) * sizeof *more);
	if (more == NULL)
		return pm_fail(PLASMID_E_NO_MEMORY, "no memory for a subscription");
	store->subscriptions = more;
	more[store->subscription_count] = (pm_subscription){0};
	return (int32_t)++store->subscription_count;
}

/* Opens a subscription and allocates its token. Returns its number. Requires the lock. */
static int32_t begin(plasmid_store *store, uint32_t kinds, uint32_t existing) {
	pm_client *client = store->client;
	int32_t number = find_free_subscription(store);
	if (number < 0)
		return number;
	uint32_t token = pm_token_take(client, PM_TOKEN_SUBSCRIPTION, (uint32_t)number, store->index);
	if (token == 0)
		return pm_fail(PLASMID_E_NO_MEMORY, "no memory for a token");
	pm_token_at(client, token)->subscriber = store;
	store->subscriptions[number - 1] =
			(pm_subscription){.open = true, .token = token, .kinds = kinds, .walk = existing != 0};
	pm_subscribers_add(client, 1);
	return number;
}

static pm_subscription *subscription_of(plasmid_store *store, uint32_t subscription) {
	if (subscription == 0 || subscription > store->subscription_count || !store->subscriptions[subscription - 1].open) {
		pm_fail(PLASMID_E_INVALID, "%u is not a subscription of this store", subscription);
		return NULL;
	}
	return &store->subscriptions[subscription - 1];
}

typedef struct subscription_end {
	plasmid_store *store;
	uint32_t number;
} subscription_end;

static int32_t unsubscribe(pm_client *client, const void *arguments) {
	const subscription_end *call = arguments;
	const pm_subscription *at = subscription_of(call->store, call->number);
	if (at == NULL)
		return PLASMID_E_INVALID;
	uint32_t token = at->token;
	pm_token_end(client, token);
	if (!pm_token_at(client, token)->buffered)
		pm_token_recycle(client, token);
	return 0;
}

/* Reserves space in the store's file for the event ring buffer. Idempotent; needs no lock. */
static int32_t reserve_ring(const pm_client *client) {
	uint64_t from = client->plan.events_at, to = from + PM_EVENT_CELLS * sizeof(pm_event);
	int file = pm_store_fd(client);
	if (file < 0)
		return pm_descriptor_lost(client);
	if (pm_file_reserve(file, from, to) != 0)
		return pm_fail_errno("reserving space for events");
	pm_store(&client->super->has_events, 1);
	return 0;
}

PLASMID_API int32_t plasmid_subscribe(plasmid_store *store, uint32_t kinds, uint32_t existing) {
	pm_client *client = store->client;
	int32_t r = pm_usable(store);
	if (r == 0)
		r = reserve_ring(client);
	if (r == 0)
		r = pm_enter_call(store);
	if (r != 0)
		return r;
	int32_t number = begin(store, kinds, existing);
	pm_exit_call(store);
	if (number < 0)
		return number;
	pm_subscription *at = &store->subscriptions[number - 1];
	r = PM_UNWIND_POINT(client, end_preallocations(client));
	if (r != 0) {
		pm_run_or_postpone(client, unsubscribe, &(subscription_end){store, (uint32_t)number}, sizeof(subscription_end));
		return r;
	}
	at->cell = client->super->event_head;
	at->number = client->super->event_next;
	pm_exit_call(store);
	return number;
}

PLASMID_API int32_t plasmid_subscription_token(plasmid_store *store, uint32_t subscription) {
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	/* This needs no lock: until the caller creates the token's buffer, only this thread can end the subscription. */
	const pm_subscription *at = subscription_of(store, subscription);
	if (at == NULL)
		return PLASMID_E_INVALID;
	pm_token_at(store->client, at->token)->buffered = PM_TOKEN_BUFFERED;
	return (int32_t)at->token;
}

PLASMID_API int32_t plasmid_unsubscribe(plasmid_store *store, uint32_t subscription) {
	return pm_release_call(store, unsubscribe, &(subscription_end){store, subscription}, sizeof(subscription_end));
}

typedef struct row_list {
	plasmid_event_row *rows;
	uint32_t count, limit;
} row_list;

/* Appends a row of this kind, with all other fields but `name` zeroed. */
static plasmid_event_row *next_row(row_list *list, uint32_t kind) {
	plasmid_event_row *row = &list->rows[list->count++];
	memset(row, 0, offsetof(plasmid_event_row, name));
	row->kind = kind;
	row->pid_namespace = 0;
	return row;
}

static void add_event(const pm_client *client, const pm_event *event, uint64_t cell, row_list *list) {
	plasmid_event_row *row = next_row(list, event->kind);
	row->number = event->number;
	row->at_ms = event->at_ms;
	row->pid = event->pid;
	row->pid_namespace = pm_reported_namespace(client, event->pid_namespace);
	if (event->kind == PLASMID_KIND_DEATH)
		return;
	row->bytes = event->bytes;
	row->ref.slot = event->slot;
	memcpy(row->ref.id, event->id, sizeof row->ref.id);
	row->name_bytes = event->name_bytes < PLASMID_NAME_BYTES ? event->name_bytes : PLASMID_NAME_BYTES;
	pm_event_name(client, cell, row->name);
}

/* Returns true if the subscriber asked for events of this kind. While existing objects are still being listed, returns
 * false for slots that the listing has yet to reach, because it will report their current state. */
static bool is_reported(const pm_subscription *at, const pm_event *event) {
	if (event->kind > PLASMID_KIND_DEATH || (at->kinds >> event->kind & 1) == 0)
		return false;
	return event->kind == PLASMID_KIND_DEATH || at->walk == 0 || event->slot < at->walk;
}

static void read_ring(const pm_client *client, pm_subscription *at, row_list *list) {
	const pm_superblock *super = client->super;
	PM_VERIFY(super->event_head - super->event_tail <= PM_EVENT_CELLS);
	if (at->cell < super->event_tail || at->cell > super->event_head || at->number < pm_event_first(client)) {
		uint64_t first = pm_event_first(client);
		next_row(list, PLASMID_KIND_GAP)->bytes = first - at->number;
		at->number = first;
		at->cell = super->event_tail;
	}
	for (uint32_t steps = 0; at->cell < super->event_head && list->count < list->limit && steps < STEPS; steps++) {
		const pm_event *event = pm_event_at(client, at->cell);
		if (is_reported(at, event))
			add_event(client, event, at->cell, list);
		at->cell += pm_event_cells(event);
		at->number = event->number + 1;
	}
}

/* Returns the record of the object's creator, or NULL if it has exited. */
static const pm_client_record *creator_record(const pm_client *client, const pm_entry *entry) {
	uint32_t creator = pm_word_creator(pm_load(&entry->word));
	if (creator == 0 || creator > client->plan.max_clients)
		return NULL;
	const pm_client_record *record = &client->records[creator - 1];
	return pm_load(&record->epoch) == entry->creator_epoch ? record : NULL;
}

static void read_existing(const pm_client *client, pm_subscription *at, row_list *list) {
	uint32_t used = pm_slots_used(client);
	for (uint32_t steps = 0; at->walk <= used && list->count < list->limit && steps < WALK; at->walk++, steps++) {
		const pm_entry *entry = pm_entry_at(client, at->walk);
		if (!pm_state_sealed(pm_state_of(entry)))
			continue;
		plasmid_event_row *row = next_row(list, PLASMID_KIND_EXISTING);
		row->at_ms = (uint64_t)entry->made_s * 1000u;
		row->bytes = entry->bytes;
		const plasmid_process creator = pm_process_of(client, creator_record(client, entry));
		row->pid = creator.pid;
		row->pid_namespace = creator.pid_namespace;
		row->name_bytes = entry->name_bytes < PLASMID_NAME_BYTES ? entry->name_bytes : PLASMID_NAME_BYTES;
		pm_ref_of(client, at->walk, &row->ref);
		if (entry->name_bytes > 0)
			memcpy(row->name, pm_name_of(client, entry), row->name_bytes);
	}
	if (at->walk > used)
		at->walk = 0;
}

PLASMID_API int32_t plasmid_next_events(plasmid_store *store, uint32_t subscription, plasmid_event_row *rows,
                                        uint32_t limit) {
	pm_client *client = store->client;
	row_list list = {.rows = rows, .limit = limit};
	bool more = true;
	while (list.count == 0 && more) {
		int32_t r = pm_enter_call(store);
		if (r != 0)
			return r;
		pm_subscription *at = subscription_of(store, subscription);
		if (at != NULL && limit > 0) {
			read_ring(client, at, &list);
			if (at->walk != 0 && at->cell == client->super->event_head)
				read_existing(client, at, &list);
			more = at->walk != 0 || at->cell < client->super->event_head;
		}
		/* Register as a waiter before unlocking, so that the process that logs the next event wakes this thread. */
		if (at != NULL && !more && list.count == 0)
			pm_watch_events(store);
		pm_exit_call(store);
		if (at == NULL || limit == 0)
			return PLASMID_E_INVALID;
	}
	return (int32_t)list.count;
}
