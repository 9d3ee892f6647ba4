#include "segment/wait/waiters.h"

#include "segment/wait/awaited_names.h"
#include "segment/client/descriptors.h"
#include "platform/cpu/atomic.h"
#include "platform/sockets/wake_socket.h"
#include "platform/threads/futex.h"

#define EVENTS PM_WAIT_BUCKETS         /* index of the wait bucket for event subscribers */
#define REQUESTS (PM_WAIT_BUCKETS + 1) /* index of the wait bucket for the server, which waits for fetch requests */

static uint64_t *bucket(pm_client *client, uint32_t index) {
	return client->waits + (uint64_t)index * client->plan.holder_words;
}

static void set_interest(pm_client *client, uint32_t index) {
	uint64_t *word = bucket(client, index) + client->slot / 64;
	uint64_t bit = 1ull << (client->slot % 64);
	if ((pm_load_relaxed(word) & bit) == 0)
		pm_or(word, bit);
	pm_fence();
}

void pm_wait_renew(pm_client *client) {
	uint32_t *loop_waiting = &client->records[client->slot].loop_waiting, round = pm_load(loop_waiting);
	while (round != 0 && !pm_cas(loop_waiting, &round, pm_next_round(client))) {
	}
}

void pm_wait_register(pm_client *client, uint32_t hash) {
	set_interest(client, hash % PM_WAIT_BUCKETS);
}

void pm_wait_register_events(pm_client *client) {
	set_interest(client, EVENTS);
}

void pm_wait_register_requests(pm_client *client) {
	set_interest(client, REQUESTS);
}

void pm_wait_register_space(pm_client *client) {
	pm_store(&client->super->space_watchers, 1);
	pm_fence();
}

bool pm_wakeups_pending(const pm_client *client) {
	for (uint32_t i = 0; i < client->plan.max_clients; i++)
		if (pm_load_relaxed(&client->records[i].notifying) != 0 && pm_load(&client->records[i].state) != PM_CLIENT_FREE)
			return true;
	return false;
}

/* Wakes a client's event loop through its socket, if that is needed. Returns false if its notifier thread has to. */
static bool wake_loop(pm_client *client, pm_client_record *at) {
	uint32_t round = pm_load(&at->loop_waiting);
	if (round == 0)
		return true;
	const uint64_t wake_socket = pm_load(&at->wake_socket);
	if (wake_socket == 0)
		return false;
	if (pm_load(&at->polled_socket) == wake_socket || round % 2 == 1)
		return true;
	if (!pm_wake_socket_send(pm_wake_sender_fd(client), wake_socket, pm_load_relaxed(&at->wake_key)))
		return false;
	/* Only after the send, so that a waker that is stopped or killed here holds up no other. */
	(void)pm_cas(&at->loop_waiting, &round, round + 1);
	return true;
}

/* Wakes a client's blocked threads and event loops. Unless `force` is set, skips the threads if `blocked` is 0 and the
 * event loops if `loop_waiting` is 0. That is safe because a waiter updates those fields before setting its waiter
 * bit. */
static void wake_client(pm_client *client, uint32_t record, bool force) {
	pm_client_record *at = &client->records[record];
	if (force)
		pm_store(&at->woken_groups, UINT32_MAX);
	pm_add(&at->wake, 1);
	/* `blocked` must be read after `wake` is incremented. Clearing the waiter bit does not guarantee that, because
	 * another thread's wait may have set the bit. */
	pm_fence_after_update();
	if (force || pm_load(&at->blocked) != 0)
		pm_futex_wake(&at->wake, INT32_MAX);
	if (!force && wake_loop(client, at))
		return;
	pm_add(&at->wake_seq, 1);
	pm_add(&at->notifier_seq, 1);
	pm_futex_wake(&at->notifier_seq, 1);
}

void pm_wake_own(pm_client *client) {
	wake_client(client, client->slot, true);
}

void pm_wake_word(pm_client *client, uint32_t word) {
	const uint32_t record = (word >> 20) - 1;
	if (record < client->plan.max_clients)
		wake_client(client, record, false);
}

void pm_wake_all(pm_client *client) {
	for (uint32_t i = 0; i < client->plan.max_clients; i++)
		if (pm_load(&client->records[i].state) == PM_CLIENT_ACTIVE)
			wake_client(client, i, true);
}

void pm_notifier_wake(pm_client *client) {
	uint32_t *notifier_seq = &client->records[client->slot].notifier_seq;
	pm_add(&client->notifier_wakes, 1);
	pm_futex_wake(&client->notifier_wakes, INT32_MAX);
	pm_add(notifier_seq, 1);
	pm_futex_wake(notifier_seq, 1);
}

void pm_wake_notifiers(pm_client *client) {
	for (uint32_t i = 0; i < client->plan.max_clients; i++) {
		pm_client_record *record = &client->records[i];
		if (i == client->slot || pm_load(&record->state) != PM_CLIENT_ACTIVE)
			continue;
		pm_add(&record->notifier_seq, 1);
		pm_futex_wake(&record->notifier_seq, 1);
	}
}

void pm_notify(pm_client *client, uint32_t hash) {
	client->pending_wakeups.buckets |= 1ull << hash % PM_WAIT_BUCKETS;
	client->pending_wakeups.columns |= 1u << pm_wake_column(hash);
}

/* Only a waiting event loop reads `woken_keys`. */
static bool reads_keys(const pm_client_record *record) {
	return pm_load(&record->loop_waiting) != 0;
}

static void add_keys(pm_client_record *record, uint32_t groups, uint32_t columns) {
	pm_or(&record->woken_keys, (uint64_t)columns << 32 | groups);
}

void pm_notify_topic(pm_client *client, uint32_t record, uint32_t hash, uint32_t topic) {
	if (record >= client->plan.max_clients || !reads_keys(&client->records[record])) {
		pm_notify(client, hash);
		return;
	}
	add_keys(&client->records[record], pm_name_group(topic), 1u << pm_wake_column(topic));
	pm_or(&client->chosen_clients[record / 64], 1ull << record % 64);
	client->pending_wakeups.groups |= PM_WAKE_CHOSEN;
}

void pm_notify_subscribers(pm_client *client) {
	client->pending_wakeups.groups |= PM_WAKE_SUBSCRIBERS;
}

void pm_notify_server(pm_client *client) {
	client->pending_wakeups.groups |= PM_WAKE_SERVER;
}

/* Wakes all clients once the lock is released. If this client has no record in the store yet, it wakes them immediately
 * instead, because no other process would notice if it died before delivering the wake-ups. */
void pm_notify_all(pm_client *client) {
	if (client->enlisted)
		client->pending_wakeups.groups |= PM_WAKE_EVERYONE;
	else
		pm_wake_all(client);
}

/* Takes the waiters from one 64-bit word of bucket `index`: clears their bits unless their group is crowded, and notes
 * in each waiter's record what it is being woken for. Returns their bits. */
static uint64_t take_waiters(pm_client *client, uint32_t index, uint32_t word, uint32_t columns) {
	uint64_t *bits = bucket(client, index) + word;
	const uint64_t waiters = pm_load(bits);
	const uint32_t group = pm_name_group(index);
	for (uint64_t left = waiters; left != 0; left &= left - 1) {
		const uint32_t record = word * 64 + (uint32_t)__builtin_ctzll(left);
		/* A corrupt bit must not cause a write beyond the records. */
		if (record >= client->plan.max_clients) {
			pm_and(bits, ~left);
			return waiters & ~left;
		}
		pm_client_record *at = &client->records[record];
		const bool is_crowded =
				index < PM_WAIT_BUCKETS && (pm_load_relaxed(&at->crowded_groups) & group) != 0 && reads_keys(at);
		if (!is_crowded)
			pm_and(bits, ~(left & -left));
		/* Subscribers and the server check after every wake-up. */
		if (index >= PM_WAIT_BUCKETS && reads_keys(at))
			continue;
		/* Mark the names as awaited before waking the client, because the client clears that mark once it wakes. */
		if (index < PM_WAIT_BUCKETS)
			pm_awaited_notify(client, record, index);
		if (is_crowded)
			add_keys(at, group, columns);
		else
			pm_or(&at->woken_groups, index < PM_WAIT_BUCKETS ? group : UINT32_MAX);
	}
	return waiters;
}

/* Wakes each client once even if it waits on several buckets, because a wake-up is a system call. */
static __attribute__((noinline)) void notify_buckets(pm_client *client, pm_pending_wakeups pending_wakeups) {
	for (uint32_t word = 0; word < client->plan.holder_words; word++) {
		uint64_t taken = 0;
		for (uint64_t left = pending_wakeups.buckets; left != 0; left &= left - 1)
			taken |= take_waiters(client, (uint32_t)__builtin_ctzll(left), word, pending_wakeups.columns);
		if ((pending_wakeups.groups & PM_WAKE_SUBSCRIBERS) != 0)
			taken |= take_waiters(client, EVENTS, word, 0);
		if ((pending_wakeups.groups & PM_WAKE_SERVER) != 0)
			taken |= take_waiters(client, REQUESTS, word, 0);
		if ((pending_wakeups.groups & PM_WAKE_CHOSEN) != 0 && pm_load_relaxed(&client->chosen_clients[word]) != 0)
			taken |= pm_exchange(&client->chosen_clients[word], 0);
		for (; taken != 0; taken &= taken - 1)
			wake_client(client, word * 64 + (uint32_t)__builtin_ctzll(taken), false);
	}
}

/* Returns whether any client waits on these buckets. This is the fast path, since most named puts have no waiters. */
static bool has_waiters(pm_client *client, uint64_t buckets) {
	uint64_t any = 0;
	for (uint64_t left = buckets; left != 0; left &= left - 1) {
		const uint64_t *words = bucket(client, (uint32_t)__builtin_ctzll(left));
		for (const uint64_t *word = words; word != words + client->plan.holder_words; word++)
			any |= pm_load_relaxed(word);
	}
	return __builtin_expect(any != 0, 0);
}

static void notify_waiters(pm_client *client, pm_pending_wakeups pending_wakeups) {
	if (pending_wakeups.groups != 0 || has_waiters(client, pending_wakeups.buckets))
		notify_buckets(client, pending_wakeups);
	if ((pending_wakeups.groups & PM_WAKE_EVERYONE) == 0)
		return;
	/* Clear `space_watchers` only now, so that until this point any other process that frees space also notifies the
	 * waiters. A client that has just set the flag is still woken, by pm_wake_all below. */
	pm_store_relaxed(&client->super->space_watchers, 0);
	pm_wake_all(client);
}

void pm_deliver_wakeups(pm_client *client, pm_pending_wakeups pending_wakeups) {
	pm_fence_after_update();
	notify_waiters(client, pending_wakeups);
	pm_store(&client->records[client->slot].notifying, 0);
}
