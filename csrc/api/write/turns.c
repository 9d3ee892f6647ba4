/* turns.c - the queue of updaters that have lost races for a name; see plasmid_turn_wait.
 *
 * The table only decides who tries next. The condition of the put keeps updates atomic, so a wrong row costs time but
 * never data, and the table needs neither the lock nor recovery. Anyone may remove a row that has expired, or whose
 * process is dead or stopped. If its updater comes back, it enters the row again with the same ticket. */
#include "api/store.h"
#include "api/wait/watches.h"
#include "object/table/name_index.h"
#include "platform/time/clock.h"
#include "platform/threads/futex.h"
#include "platform/threads/thread.h"
#include "segment/wait/waiters.h"

/* A waiter that has not polled for this long is skipped. An event loop may be busy with other work when its turn comes. */
#define BLOCKING_WAITER_MS 100u
#define ASYNC_WAITER_MS 5u
#define MAX_HOLD_MS (1u << 30)
#define NO_ROW PM_TURN_ROWS
#define PM_TURN_ROWS 64u

typedef struct pm_turn {
	uint64_t word;  /* ticket << 32 | monotonic time in ms at which the row expires; 0: the row is free */
	uint32_t hash;  /* of the name */
	uint32_t owner; /* identifies (by lock word) the updater's client */
	uint64_t thread;
} pm_turn;

typedef struct pm_turns {
	uint64_t used;    /* one bit per row */
	uint32_t tickets; /* the last ticket issued */
	uint32_t ends;    /* futex: incremented when a turn ends */
	pm_turn rows[PM_TURN_ROWS];
} pm_turns;

_Static_assert((sizeof(pm_superblock) - 1) % PM_PAGE + sizeof(pm_turns) < PM_PAGE, "turns");
/* The table lies in what was padding when the layout was released, so the fingerprint cannot cover it. */
_Static_assert(offsetof(pm_turn, hash) == 8 && offsetof(pm_turn, owner) == 12 && offsetof(pm_turn, thread) == 16 &&
                   offsetof(pm_turns, tickets) == 8 && offsetof(pm_turns, ends) == 12 &&
                   offsetof(pm_turns, rows) == 16 && sizeof(pm_turns) == 1552,
               "the format of the table is frozen");

static pm_turns *turns_of(const pm_client *client) {
	return (pm_turns *)(client->super + 1);
}

static uint32_t ticket_of(uint64_t word) {
	return (uint32_t)(word >> 32);
}

/* Tickets have 31 bits, and wrap. */
static bool is_before(uint32_t ticket, uint32_t other) {
	return (int32_t)((ticket - other) << 1) < 0;
}

/* Frees a row, unless its word has changed. */
static void remove_row(pm_turns *turns, uint32_t row, uint64_t word) {
	if (!pm_cas(&turns->rows[row].word, &word, 0))
		return;
	pm_and(&turns->used, ~(1ull << row));
	if (pm_load(&turns->rows[row].word) != 0)
		pm_or(&turns->used, 1ull << row);
}

/* Returns the row with this ticket and sets *word to its word, or returns NO_ROW. Ticket 0 finds a free row. */
static uint32_t find_row(const pm_turns *turns, uint32_t ticket, uint64_t *word) {
	uint32_t row = 0;
	while (row < PM_TURN_ROWS && ticket_of(*word = pm_load(&turns->rows[row].word)) != ticket)
		row++;
	return row;
}

typedef struct updater {
	uint32_t hash, ticket;
	uint64_t thread;
	bool blocks;
} updater;

/* Enters or renews the updater's row. In a full table it waits without one. */
static void renew_row(const pm_client *client, const updater *self, uint32_t for_ms) {
	pm_turns *turns = turns_of(client);
	uint64_t word;
	uint32_t row = find_row(turns, self->ticket, &word);
	if (row == NO_ROW)
		row = find_row(turns, 0, &word);
	const uint64_t renewed = (uint64_t)self->ticket << 32 | (uint32_t)(pm_monotonic_ms() + for_ms);
	if (row == NO_ROW || !pm_cas(&turns->rows[row].word, &word, renewed))
		return;
	pm_store_relaxed(&turns->rows[row].hash, self->hash);
	pm_store_relaxed(&turns->rows[row].owner, client->lock_word);
	pm_store_relaxed(&turns->rows[row].thread, self->thread);
	pm_or(&turns->used, 1ull << row);
}

/* Returns the row that is first in the queue for the name and sets *first_word, or returns NO_ROW. */
static uint32_t first_row(pm_turns *turns, uint32_t hash, uint64_t *first_word) {
	const uint32_t now_ms = (uint32_t)pm_monotonic_ms();
	uint32_t first = NO_ROW;
	for (uint64_t left = pm_load(&turns->used); left != 0; left &= left - 1) {
		const uint32_t row = (uint32_t)__builtin_ctzll(left);
		const uint64_t word = pm_load(&turns->rows[row].word);
		if (word == 0 || (int32_t)((uint32_t)word - now_ms) < 0) {
			remove_row(turns, row, word);
		} else if (pm_load_relaxed(&turns->rows[row].hash) == hash &&
		           (first == NO_ROW || is_before(ticket_of(word), ticket_of(*first_word)))) {
			first = row;
			*first_word = word;
		}
	}
	return first;
}

/* If another updater is ahead, sets *expiry_ms to the time at which the first row expires. */
static bool is_next(const pm_client *client, const updater *self, uint32_t *expiry_ms) {
	pm_turns *turns = turns_of(client);
	for (uint32_t removed = 0; removed < PM_TURN_ROWS; removed++) {
		uint64_t word = 0;
		const uint32_t row = first_row(turns, self->hash, &word);
		if (row == NO_ROW || (self->ticket != 0 && !is_before(ticket_of(word), self->ticket)))
			return true;
		const uint32_t owner = pm_load_relaxed(&turns->rows[row].owner);
		*expiry_ms = (uint32_t)word;
		/* An update of this thread cannot finish while the thread blocks. */
		if (owner == client->lock_word)
			return self->blocks && pm_load_relaxed(&turns->rows[row].thread) == self->thread;
		if (pm_word_alive(client, owner) && !pm_word_stopped(client, owner))
			return false;
		remove_row(turns, row, word);
	}
	return true;
}

PLASMID_API int32_t plasmid_turn_ticket(plasmid_store *store) {
	int32_t r = pm_usable(store);
	while (r == 0)
		r = (int32_t)((pm_add(&turns_of(store->client)->tickets, 1) + 1) & INT32_MAX);
	return r;
}

PLASMID_API int32_t plasmid_turn_wait(plasmid_store *store, uint32_t name_bytes, uint32_t ticket, uint32_t hold_ms,
                                      int32_t block_ms) {
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	const pm_client *client = store->client;
	pm_turns *turns = turns_of(client);
	if (ticket == 0 && pm_load_relaxed(&turns->used) == 0)
		return 1;
	if (name_bytes > PLASMID_NAME_BYTES)
		return pm_fail(PLASMID_E_BAD_NAME, "a name can be at most %u bytes long", PLASMID_NAME_BYTES);
	const updater self = {.hash = pm_name_hash(client, store->exchange->name, name_bytes),
	                      .ticket = ticket,
	                      .thread = (uint64_t)(uintptr_t)pm_thread_self(),
	                      .blocks = block_ms >= 0};
	const uint32_t waiter_ms = self.blocks ? BLOCKING_WAITER_MS : ASYNC_WAITER_MS;
	uint32_t ends, expiry_ms = 0;
	do {
		ends = pm_load(&turns->ends);
		const bool may_go = is_next(client, &self, &expiry_ms);
		if (ticket != 0)
			renew_row(client, &self, !may_go ? waiter_ms : hold_ms < MAX_HOLD_MS ? hold_ms : MAX_HOLD_MS);
		if (may_go)
			return 1;
		if (block_ms == PLASMID_TURN_WATCH)
			pm_watch_anything(store);
		/* A turn that has ended meanwhile may have missed this row, and so sent no wake-up. */
	} while (block_ms == PLASMID_TURN_WATCH && pm_load(&turns->ends) != ends);
	if (block_ms <= 0)
		return 0;
	const uint32_t left_ms = expiry_ms + 1 - (uint32_t)pm_monotonic_ms();
	if ((int32_t)left_ms > 0)
		pm_futex_wait(&turns->ends, ends,
		              (uint64_t)(left_ms < (uint32_t)block_ms ? left_ms : (uint32_t)block_ms) * 1000000u);
	return 0;
}

PLASMID_API int32_t plasmid_turn_end(plasmid_store *store, uint32_t ticket) {
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	pm_turns *turns = turns_of(store->client);
	uint64_t word;
	const uint32_t row = find_row(turns, ticket, &word);
	const uint32_t hash = row == NO_ROW ? 0 : pm_load_relaxed(&turns->rows[row].hash);
	if (row != NO_ROW)
		remove_row(turns, row, word);
	pm_add(&turns->ends, 1);
	pm_futex_wake(&turns->ends, INT32_MAX);
	const uint32_t next = row == NO_ROW ? NO_ROW : first_row(turns, hash, &word);
	if (next != NO_ROW)
		pm_wake_word(store->client, pm_load_relaxed(&turns->rows[next].owner));
	return 0;
}
