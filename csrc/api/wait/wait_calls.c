/* wait_calls.c - waits for an object or a name, either by blocking on a futex or through the event loop. A blocking
 * wait also returns when another process requests a garbage collection, because the thread's event loop cannot handle
 * the request meanwhile. */
#include <string.h>

#include "segment/wait/awaited_names.h"
#include "base/error.h"
#include "process/notifier.h"
#include "object/lifecycle/lifecycle.h"
#include "object/table/name_index.h"
#include "object/table/object_table.h"
#include "object/table/lookup.h"
#include "platform/cpu/atomic.h"
#include "platform/files/file.h"
#include "platform/sockets/wake_socket.h"
#include "platform/time/clock.h"
#include "platform/threads/futex.h"
#include "platform/process/process.h"
#include "platform/process/random.h"
#include "platform/sockets/socket.h"
#include "platform/threads/thread.h"
#include "object/space/space_queue.h"
#include "recovery/reap.h"
#include "recovery/scan.h"
#include "segment/client/registry.h"
#include "spill/io_thread.h"
#include "api/cluster/promise.h"
#include "api/store.h"
#include "api/wait/watches.h"
#include "segment/wait/waiters.h"

#define MIN_PAUSE_MS 20u /* minimum interval between garbage collection requests */
#define MAX_PAUSE_MS 10000u
#define MIN_SPIN_NS 20000u
#define MAX_SPIN_NS 20000000u
#define YIELD_AFTER_NS 50000u /* after this long, a spinning thread starts yielding its core */

typedef struct target {
	uint32_t slot;
	uint32_t id[4];
	const uint8_t *name; /* NULL when waiting for a ref */
	uint32_t name_bytes;
	uint32_t hash;
} target;

static int32_t lookup_name(pm_client *client, const target *what, uint64_t timeout_ns) {
	pm_entry_copy object;
	int32_t r = pm_lookup_name_within(client, what->name, what->name_bytes, timeout_ns, &object);
	return r == PLASMID_E_SPILLED ? 0 : r == PLASMID_E_NOT_FOUND ? 1 : r;
}

/* Protects an awaited object from eviction until the waiter has read it. Normally the process that seals the object
 * marks its name as awaited. If the seal came before the wait, the waiter sets the mark here. Taking the lock then
 * waits for any eviction that began before the mark was set. Returns the result of looking the name up again. */
static __attribute__((noinline)) int32_t keep_awaited(pm_client *client, const target *what, uint64_t timeout_ns) {
	pm_awaited_notify(client, client->slot, what->hash);
	int32_t r = pm_lock_within(client, timeout_ns);
	if (r != 0)
		return r;
	pm_unlock(client);
	return lookup_name(client, what, timeout_ns);
}

/* Returns 0 if the object is ready or gone for good, and 1 if it is not. Sets *object only for a ref. */
static int32_t find_target(pm_client *client, const target *what, uint64_t timeout_ns, pm_entry_copy *object) {
	if (what->name == NULL)
		return pm_lookup(client, what->slot, what->id, object) == PLASMID_E_NOT_SEALED;
	int32_t r = lookup_name(client, what, timeout_ns);
	bool recorded = ((uint32_t)pm_load(&client->records[client->slot].awaited_groups) & pm_name_group(what->hash)) != 0;
	return r != 0 || recorded ? r : keep_awaited(client, what, timeout_ns);
}

/* Checks whether the wait is over. Returns 0 if the object is ready or gone for good, and 1 if the caller should keep
 * waiting. Errors: LOCK_TIMEOUT, or the reason why a promised object cannot arrive. */
static int32_t check_target(plasmid_store *store, const target *what, uint64_t timeout_ns) {
	pm_client *client = store->client;
	pm_entry_copy object;
	/* A registration that outlasts its wait would make the object's next change wake this process for nothing. */
	int32_t r = find_target(client, what, timeout_ns, &object);
	if (r != 1)
		return r;
	pm_wait_register(client, what->hash); /* before the lookup that counts, so that no change is missed */
	r = find_target(client, what, timeout_ns, &object);
	if (r == 1 && what->name != NULL) {
		pm_watch_unbound_name(store, what->hash);
	} else if (r == 1) {
		pm_watch_unsealed(store, what->hash, &object);
		if (pm_word_state(object.word) == PLASMID_PROMISED)
			return pm_promise_await(client, &object, what->id, timeout_ns);
	}
	return r;
}

static bool is_open(const plasmid_store *store) {
	return pm_load_relaxed(&store->closed) == 0 && pm_load_relaxed(&store->client->refused) == 0;
}

/* Wakes the threads that are waiting for free space, so that they retry their allocations. */
static void notify_space(pm_client *client) {
	if (pm_exchange(&client->super->space_watchers, 0) != 0)
		pm_wake_all(client);
}

PLASMID_API int32_t plasmid_lookup_done(plasmid_store *store) {
	if (!is_open(store))
		return 0;
	bool ended = pm_awaited_lookup_end(store);
	if (pm_load(&store->armed) == 0 && pm_load(&store->events) == 0)
		ended |= pm_awaited_wait_end(store);
	if (ended)
		notify_space(store->client);
	return 0;
}

PLASMID_API int32_t plasmid_unwatch(plasmid_store *store) {
	pm_store(&store->armed, 0);
	if (is_open(store) && pm_awaited_wait_end(store))
		notify_space(store->client);
	return 0;
}

static int32_t watch(plasmid_store *store, const target *what) {
	pm_awaited_wait_begin(store);
	pm_notify_arm(store);
	return check_target(store, what, PM_NO_TIME_LIMIT);
}

/* Spins until *wake differs from `seen`, and returns true if it did. This avoids a sleep, from which waking takes 20 to
 * 60 us. adapt_spin sets the duration: twice the previous wait if that took up to 10 ms, or else half the previous
 * duration. */
static bool spin(const pm_client *client, const uint32_t *wake, uint32_t seen, uint64_t from, uint64_t left) {
	uint64_t spin_ns = pm_load_relaxed(&client->spin_ns), end = from + (spin_ns < left ? spin_ns : left);
	for (uint64_t now = from; now < end; now = pm_monotonic_ns()) {
		if (pm_load_relaxed(wake) != seen)
			return true;
		if (now - from > YIELD_AFTER_NS)
			pm_thread_yield();
		else
			pm_relax();
	}
	return false;
}

static void adapt_spin(pm_client *client, uint64_t waited_ns) {
	uint64_t spin_ns = waited_ns <= MAX_SPIN_NS / 2 ? 2 * waited_ns : pm_load_relaxed(&client->spin_ns) / 2;
	pm_store_relaxed(&client->spin_ns, spin_ns < MIN_SPIN_NS ? MIN_SPIN_NS : (uint32_t)spin_ns);
}

/* Returns true if a garbage collection was requested that this store's thread has not run yet. Requests are tracked per
 * store, because each thread has its own JavaScript heap. */
static bool collection_asked(const plasmid_store *store) {
	return pm_load(&store->client->super->collect) != store->collected;
}

/* Blocks until the target is ready (returns 0), a garbage collection is requested (returns 1), or the timeout expires.
 * Reads the futex word before each check, so that any change after the check interrupts the sleep. */
static int32_t block_counted(plasmid_store *store, const target *what, uint32_t timeout_ms) {
	pm_client *client = store->client;
	uint32_t *wake = &client->records[client->slot].wake;
	uint64_t deadline = pm_monotonic_ns() + (uint64_t)timeout_ms * 1000000u;
	for (;;) {
		uint32_t seen = pm_load(wake);
		pm_awaited_lookup_begin(store);
		int32_t r = pm_usable(store);
		if (r != 0)
			return r;
		uint64_t now = pm_monotonic_ns(), bound = deadline > now ? deadline - now : 0;
		r = check_target(store, what, bound);
		now = pm_monotonic_ns();
		if (r == 0 || (r != 1 && now < deadline))
			return r;
		if (now >= deadline)
			return pm_fail(PLASMID_E_TIMED_OUT, "no object arrived within %u ms", timeout_ms);
		if (collection_asked(store))
			return 1;
		/* Clean up after dead processes first. That changes the futex word, so the sleep below then ends immediately. */
		uint64_t left = deadline - now, due = pm_scan_when_due(client);
		if (!spin(client, wake, seen, now, left))
			pm_futex_wait(wake, seen, left < due ? left : due);
		adapt_spin(client, pm_monotonic_ns() - now);
	}
}

static int32_t block(plasmid_store *store, const target *what, uint32_t timeout_ms) {
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	uint32_t *blocked = &store->client->records[store->client->slot].blocked;
	pm_awaited_wait_begin(store);
	pm_add(blocked, 1);
	r = block_counted(store, what, timeout_ms);
	pm_add(blocked, UINT32_MAX);
	return r;
}

static target by_ref(uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d) {
	return (target){.slot = slot, .id = {a, b, c, d}, .hash = a};
}

/* Copies the name, because the exchange may be reused during the wait. */
static int32_t by_name(plasmid_store *store, uint32_t bytes, uint8_t *copy, target *what) {
	if (bytes > PLASMID_NAME_BYTES)
		return pm_fail(PLASMID_E_BAD_NAME, "a name can be at most %u bytes long", PLASMID_NAME_BYTES);
	memcpy(copy, store->exchange->name, bytes);
	*what = (target){.name = copy, .name_bytes = bytes, .hash = pm_name_hash(store->client, copy, bytes)};
	return 0;
}

PLASMID_API int32_t plasmid_watch(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d) {
	target what = by_ref(slot, a, b, c, d);
	int32_t r = pm_usable(store);
	return r != 0 ? r : watch(store, &what);
}

PLASMID_API int32_t plasmid_watch_many(plasmid_store *store, const plasmid_ref *refs, uint32_t count, int32_t *codes) {
	int32_t r = pm_usable(store), ready = 0;
	if (r != 0)
		return r;
	pm_awaited_wait_begin(store);
	pm_notify_arm(store);
	for (uint32_t i = 0; i < count; i++) {
		const uint32_t *id = refs[i].id;
		target what = by_ref(refs[i].slot, id[0], id[1], id[2], id[3]);
		codes[i] = check_target(store, &what, PM_NO_TIME_LIMIT);
		ready += codes[i] != 1;
	}
	return ready;
}

PLASMID_API int32_t plasmid_watch_name(plasmid_store *store, uint32_t name_bytes) {
	uint8_t name[PLASMID_NAME_BYTES];
	target what;
	int32_t r = pm_usable(store);
	if (r == 0)
		r = by_name(store, name_bytes, name, &what);
	return r != 0 ? r : watch(store, &what);
}

PLASMID_API int32_t plasmid_watch_rebound(plasmid_store *store, uint32_t name_bytes, uint32_t a, uint32_t b, uint32_t c,
                                          uint32_t d) {
	const uint32_t id[4] = {a, b, c, d};
	uint8_t name[PLASMID_NAME_BYTES];
	target what;
	int32_t r = pm_usable(store);
	if (r == 0)
		r = by_name(store, name_bytes, name, &what);
	if (r != 0)
		return r;
	pm_awaited_wait_begin(store);
	pm_notify_arm(store);
	pm_wait_register(store->client, what.hash); /* before the lookup, so that no change is missed */
	pm_entry_copy object;
	r = pm_find_name(store, name_bytes, &object);
	if (r == PLASMID_E_NOT_FOUND) {
		pm_watch_unbound_name(store, what.hash);
		return 2;
	}
	if (r != 0) {
		pm_watch_anything(store);
		return r;
	}
	pm_watch_bound_name(store, what.hash, &object);
	return pm_id_equal(store->exchange->ref.id, id);
}

PLASMID_API int32_t plasmid_block(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                  uint32_t timeout_ms) {
	target what = by_ref(slot, a, b, c, d);
	return block(store, &what, timeout_ms);
}

PLASMID_API int32_t plasmid_block_name(plasmid_store *store, uint32_t name_bytes, uint32_t timeout_ms) {
	uint8_t name[PLASMID_NAME_BYTES];
	target what;
	int32_t r = by_name(store, name_bytes, name, &what);
	return r != 0 ? r : block(store, &what, timeout_ms);
}

/* Returns the socket that wakes the store's event loop, creating it if needed. If a thread has opened the same segment
 * several times, its stores share one socket. Requires the registry's mutex. */
static int32_t wake_socket_of(plasmid_store *store) {
	pm_client *client = store->client;
	uint64_t name = 0;
	for (const plasmid_store *other = client->stores.first; other != NULL && store->wake_socket < 0; other = other->next)
		if (other->wake_socket >= 0 && pm_thread_equal(other->owner, store->owner)) {
			pm_store(&store->wake_socket_name, other->wake_socket_name);
			store->wake_socket = other->wake_socket;
		}
	if (store->wake_socket >= 0)
		return store->wake_socket;
	if (pm_random(&name, sizeof name) == 0)
		store->wake_socket = pm_wake_socket_open(name, client->notifier.wake_key);
	if (store->wake_socket < 0)
		return pm_fail_errno("creating the socket that wakes the event loop");
	pm_store(&store->wake_socket_name, name);
	return store->wake_socket;
}

PLASMID_API int32_t plasmid_wake_fd(plasmid_store *store) {
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	pm_mutex_lock(&pm_registry_mutex);
	bool is_new = store->wake_socket < 0;
	r = wake_socket_of(store);
	if (is_new)
		pm_notify_sockets_changed(store->client);
	/* No store may have been left to handle the last datagram of a shared socket. */
	pm_wait_renew(store->client);
	/* Resend a pending wake-up. An event from before this socket existed sent its datagram elsewhere or not at all. Later
	 * events would then send none, assuming that one is already on its way. */
	if (r >= 0 && (pm_load(&store->wake_sent) != 0 || (is_new && pm_load(&store->armed) != 0)))
		pm_notify_send(store);
	pm_mutex_unlock(&pm_registry_mutex);
	return r;
}

PLASMID_API int32_t plasmid_lock_timeout(plasmid_store *store) {
	uint64_t ms = store->client->lock_timeout_ns / 1000000u;
	return ms < INT32_MAX ? (int32_t)ms : INT32_MAX;
}

PLASMID_API int32_t plasmid_lock_progress(plasmid_store *store) {
	return is_open(store) ? (int32_t)(pm_load_relaxed(&store->client->super->progress) & INT32_MAX) : 0;
}

PLASMID_API int32_t plasmid_wait_briefly(uint32_t briefly) {
	const bool before = pm_waits_briefly;
	pm_waits_briefly = briefly != 0;
	return before;
}

PLASMID_API int32_t plasmid_end_with(uint32_t parent) {
	pm_process_die_with_parent(parent);
	return 0;
}

PLASMID_API int32_t plasmid_output_pair(int32_t *ends) {
	return pm_socket_pair(ends) == 0 ? 0 : pm_fail_errno("creating the sockets for a worker's output");
}

PLASMID_API int32_t plasmid_memory_file(const char *name) {
	int file = pm_file_in_memory(name);
	return file >= 0 ? file : pm_fail_errno("creating a file in memory");
}

PLASMID_API int32_t plasmid_wake_fd_close(int32_t fd) {
	pm_mutex_lock(&pm_registry_mutex);
	for (uint32_t i = 1; i <= pm_registry_last(); i++)
		for (plasmid_store *store = pm_registry_at(i)->stores.first; store != NULL; store = store->next)
			if (store->wake_socket == fd && pm_thread_equal(store->owner, pm_thread_self())) {
				store->wake_socket = -1;
				pm_store(&store->wake_socket_name, 0);
				pm_notify_sockets_changed(store->client);
			}
	pm_mutex_unlock(&pm_registry_mutex);
	return 0;
}

PLASMID_API int32_t plasmid_events(plasmid_store *store) {
	if (is_open(store)) {
		pm_awaited_lookup_begin(store);
		pm_wait_renew(store->client);
	}
	/* Clear `wake_sent` before taking the events, so that any later event sends another datagram. */
	pm_store(&store->wake_sent, 0);
	pm_fence();
	uint32_t events = pm_exchange(&store->events, 0);
	/* A process that seals an object may wake this loop directly without setting an event bit, so report a wake-up
	 * whenever the loop was armed. */
	return (int32_t)(pm_exchange(&store->armed, 0) != 0 ? events | PLASMID_EVENT_WAKE : events);
}

PLASMID_API int32_t plasmid_set_polled(plasmid_store *store, uint32_t polled) {
	if (!is_open(store))
		return 0;
	pm_store(&store->client->records[store->client->slot].polled_socket, polled ? pm_load(&store->wake_socket_name) : 0);
	pm_fence(); /* pairs with the one in wake_client */
	return 0;
}

PLASMID_API int32_t plasmid_wake_count(plasmid_store *store) {
	return is_open(store) ? (int32_t)(pm_load(&store->client->records[store->client->slot].wake) & INT32_MAX) : 0;
}

PLASMID_API int32_t plasmid_yield(void) {
	pm_thread_yield();
	return 0;
}

PLASMID_API int32_t plasmid_futex_wait(uint32_t *word, uint32_t seen, uint32_t timeout_us) {
	pm_futex_wait(word, seen, (uint64_t)timeout_us * 1000u);
	return 0;
}

PLASMID_API int32_t plasmid_futex_wake(uint32_t *word) {
	pm_futex_wake(word, 1);
	return 0;
}

/* Starts watching for freed space: the next plasmid_wait_space returns at once if any is freed from now on. See
 * pm_space_released. */
static void watch_space(plasmid_store *store) {
	pm_client *client = store->client;
	store->space_seen = pm_load(&client->records[client->slot].wake);
	pm_wait_register_space(client);
}

PLASMID_API int32_t plasmid_request_collection(plasmid_store *store) {
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	watch_space(store); /* before the request, which may free space before the caller starts waiting */
	pm_add(&store->client->super->collect, 1);
	pm_wake_all(store->client);
	return 0;
}

PLASMID_API int32_t plasmid_hint_collection(plasmid_store *store) {
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	pm_add(&store->client->super->collect_hints, 1);
	return plasmid_request_collection(store);
}

PLASMID_API int32_t plasmid_collection_due(plasmid_store *store) {
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	watch_space(store); /* even if no request is due, so that space freed from now on is noticed */
	pm_superblock *super = store->client->super;
	uint32_t now = (uint32_t)(pm_monotonic_ns() / 1000000u), last = pm_load(&super->collect_ms);
	uint32_t pause = pm_load(&super->collect_pause_ms);
	if (pause != 0 && now - last < pause)
		return 0;
	if (!pm_cas(&super->collect_ms, &last, now))
		return 0; /* another process is making the request */
	/* Reset the backoff after a quiet period. */
	pause = now - last > 4 * pause ? MIN_PAUSE_MS : 2 * pause;
	pm_store(&super->collect_pause_ms, pause < MAX_PAUSE_MS ? pause : MAX_PAUSE_MS);
	return 1;
}

PLASMID_API int32_t plasmid_collection_helped(plasmid_store *store) {
	int32_t r = pm_usable(store);
	if (r == 0)
		pm_store(&store->client->super->collect_pause_ms, MIN_PAUSE_MS);
	return r;
}

PLASMID_API int32_t plasmid_tokens(plasmid_store *store) {
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	uint32_t tokens = pm_load_relaxed(&store->client->tokens.live);
	uint32_t preallocated = pm_load_relaxed(&store->client->records[store->client->slot].preallocated);
	return tokens > preallocated ? (int32_t)(tokens - preallocated) : 0;
}

int32_t pm_other_threads(const plasmid_store *store) {
	int32_t others = 0;
	pm_mutex_lock(&pm_registry_mutex);
	for (const plasmid_store *at = store->client->stores.first; at != NULL; at = at->next)
		others += !pm_thread_equal(at->owner, store->owner);
	pm_mutex_unlock(&pm_registry_mutex);
	return others;
}

PLASMID_API int32_t plasmid_others(plasmid_store *store) {
	pm_client *client = store->client;
	int32_t r = pm_usable(store), others = 0;
	if (r != 0)
		return r;
	others += pm_io_thread_is_compacting(client);
	for (uint32_t i = 0; i < client->plan.max_clients; i++)
		others += i != client->slot && pm_load(&client->records[i].state) != PM_CLIENT_FREE;
	return others + pm_other_threads(store);
}

PLASMID_API int32_t plasmid_collection_asked(plasmid_store *store) {
	int32_t r = pm_usable(store);
	if (r != 0 || !collection_asked(store))
		return r;
	/* The two counters are not read atomically, so a concurrent hint can be mistaken for a request, or hide one. That is
	 * harmless, because writers repeat their requests. */
	const pm_superblock *super = store->client->super;
	const uint32_t requests = pm_load(&super->collect), hints = pm_load(&super->collect_hints);
	store->was_hinted = requests - store->collected == hints - store->collect_hints;
	store->collected = requests;
	store->collect_hints = hints;
	return 1;
}

PLASMID_API int32_t plasmid_collection_hinted(plasmid_store *store) {
	int32_t r = pm_usable(store);
	return r != 0 ? r : store->was_hinted;
}

PLASMID_API int32_t plasmid_wait_space(plasmid_store *store, uint32_t timeout_ms) {
	pm_client *client = store->client;
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	uint32_t *wake = &client->records[client->slot].wake;
	bool woken = pm_futex_wait(wake, store->space_seen, (uint64_t)timeout_ms * 1000000u) == 0;
	watch_space(store); /* before the caller retries, so that space freed during the retry is noticed */
	if (woken)
		return 0;
	pm_reap_dead(client);
	return pm_fail(PLASMID_E_TIMED_OUT, "no space became free within %u ms", timeout_ms);
}

PLASMID_API int32_t plasmid_queue(plasmid_store *store) {
	int32_t r = pm_usable(store);
	return r != 0 ? r : (int32_t)pm_queue_ticket(store->client);
}

PLASMID_API int32_t plasmid_queue_served(plasmid_store *store, uint32_t is_served) {
	int32_t r = is_served ? pm_enter_briefly(store) : pm_usable(store);
	if (r != 0)
		return r;
	if (is_served) {
		pm_queue_count_served(store->client);
		pm_exit_call(store);
	}
	return (int32_t)(pm_load_relaxed(&store->client->super->queue_served) & INT32_MAX);
}

static int32_t end_attempt(pm_client *client, const void *thread) {
	pm_queue_end_attempt(client, *(const pm_thread *)thread);
	return 0;
}

PLASMID_API int32_t plasmid_queue_try(plasmid_store *store, uint32_t ticket) {
	const pm_thread thread = pm_thread_self();
	if (ticket == 0)
		return pm_release_call(store, end_attempt, &thread, sizeof thread);
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	pm_queue_attempt(store->client, ticket);
	pm_exit_call(store);
	return 0;
}

static int32_t leave_queue(pm_client *client, const void *thread) {
	pm_queue_leave(client, *(const pm_thread *)thread);
	pm_space_released(client); /* wake the waiter that is now first in the queue */
	return 0;
}

PLASMID_API int32_t plasmid_queue_leave(plasmid_store *store) {
	const pm_thread thread = pm_thread_self();
	return pm_release_call(store, leave_queue, &thread, sizeof thread);
}

PLASMID_API int32_t plasmid_watch_space(plasmid_store *store) {
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	pm_watch_anything(store);
	pm_wait_register_space(store->client);
	return 0;
}
