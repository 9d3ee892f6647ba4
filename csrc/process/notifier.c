#include "process/notifier.h"

#include "recovery/truncation.h"
#include "segment/client/descriptors.h"
#include "base/error.h"
#include "segment/lock/lock.h"
#include "platform/cpu/atomic.h"
#include "platform/sockets/wake_socket.h"
#include "platform/time/clock.h"
#include "platform/threads/futex.h"
#include "platform/memory/memory.h"
#include "platform/memory/page.h"
#include "platform/process/signal.h"
#include "platform/threads/thread.h"
#include "recovery/scan.h"
#include "segment/lock/release_queue.h"
#include "segment/client/registry.h"
#include "segment/wait/restart.h"
#include "object/space/free_pages.h"
#include "process/housekeeping.h"
#include "spill/io_thread.h"
#include "segment/views/idle_mappings.h"
#include "object/holders/token.h"
#include "segment/wait/waiters.h"

#define IDLE_NS 250000000ull /* how often an idle notifier thread checks the store's file and the signal handlers */
#define PREFAULT_STEP (16u << 20)
#define LOCK_WAIT_NS 20000000ull /* closing the store waits for this thread, so it must not wait long for the lock */
#define LINGER_NS 500000000ull
#define COMPACT_DELAY_NS 500000000ull /* compaction waits this long, so that dead spill files can be reused first */

void pm_notify_send(plasmid_store *store) {
	const pm_client *client = store->client;
	store->wake_failed =
			store->wake_socket_name != 0 &&
			!pm_wake_socket_send(pm_wake_sender_fd(client), store->wake_socket_name, client->notifier.wake_key);
}

static void notify_store(plasmid_store *store, uint32_t events) {
	__atomic_fetch_or(&store->events, events, __ATOMIC_SEQ_CST);
	if (pm_exchange(&store->wake_sent, 1) == 0)
		pm_notify_send(store);
}

/* Returns whether any event loop is armed, i.e. waiting to be woken. A loop that was just woken does not count until it
 * waits again. The caller holds the registry mutex. */
static bool loop_waits(const pm_client *client) {
	for (const plasmid_store *store = client->stores.first; store != NULL; store = store->next)
		if (pm_load(&store->armed) != 0)
			return true;
	return false;
}

/* Returns whether no event loop is waiting, without blocking. If the mutex is busy, guesses true. A wrong guess is
 * safe, because the caller then runs stop_waiting, which checks again under the mutex. */
static bool seems_idle(const pm_client *client) {
	if (!pm_mutex_try_lock(&pm_registry_mutex))
		return true;
	bool idle = !loop_waits(client);
	pm_mutex_unlock(&pm_registry_mutex);
	return idle;
}

/* Returns PLASMID_EVENT_COLLECTABLE if this process may hold new collectable objects, else 0. */
static uint32_t collectable_event(pm_client *client) {
	uint32_t changes = pm_load(&client->super->collectable_changes);
	if (changes == client->notifier.collectable_changes || pm_load_relaxed(&client->tokens.live) == 0)
		return 0;
	client->notifier.collectable_changes = changes;
	return PLASMID_EVENT_COLLECTABLE;
}

/* Delivers pending events to this process's event loops. The caller passes `woken` = true if an object that a loop is
 * waiting for may have arrived. */
static void notify_stores(pm_client *client, bool woken) {
	pm_superblock *super = client->super;
	pm_client_record *record = &client->records[client->slot];
	uint32_t collect = pm_load(&super->collect);
	bool collect_requested = collect != record->collect && !pm_reaped_alive(client);
	if (collect_requested)
		record->collect = collect;
	uint32_t common = (collect_requested ? PLASMID_EVENT_COLLECT : 0) | collectable_event(client);
	pm_mutex_lock(&pm_registry_mutex);
	for (plasmid_store *store = client->stores.first; store != NULL; store = store->next) {
		uint32_t events = common;
		if (store->wake_failed)
			pm_notify_send(store);
		/* Set the WAKE event before clearing `armed` (the loop's waiting flag). In the other order, the event loop could
		 * see neither and conclude that no wake-up is coming. */
		if (woken && pm_load(&store->armed) != 0) {
			__atomic_fetch_or(&store->events, PLASMID_EVENT_WAKE, __ATOMIC_SEQ_CST);
			if (pm_exchange(&store->armed, 0) != 0)
				events |= PLASMID_EVENT_WAKE;
		}
		if ((pm_load(&super->destroyed) == PM_DESTROYED || pm_load(&client->refused) != 0) &&
		    pm_exchange(&store->destroyed_reported, 1) == 0)
			events |= PLASMID_EVENT_DESTROYED;
		if (events != 0)
			notify_store(store, events);
	}
	pm_mutex_unlock(&pm_registry_mutex);
}

/* Returns true while the lane keeps up with the garbage collector. It reuses the released objects, whereas draining
 * them here would stop all lanes and return the objects to the common heap. */
static bool lane_keeps_up(pm_client *client) {
	const uint32_t batches = pm_load_relaxed(&client->tokens.lane_batches);
	const uint64_t now = pm_monotonic_ns();
	if (batches != client->notifier.lane_batches)
		pm_store_relaxed(&client->notifier.next_drain_ns, now + IDLE_NS);
	client->notifier.lane_batches = batches;
	return now < pm_load_relaxed(&client->notifier.next_drain_ns) && pm_load(&client->closing) == 0;
}

/* Finishes the releases of the garbage collector, and the postponed ones. Returns false if the lock is stuck. */
static bool drain(pm_client *client) {
	uint32_t drained;
	/* The client is closing and may no longer use the store (`refused`), so it can never acquire the lock again. Process
	 * its released tokens without touching shared memory. */
	if (pm_load(&client->refused) != 0 && pm_load(&client->closing) != 0) {
		pm_drain_released(client, UINT32_MAX);
		return true;
	}
	do {
		if (pm_load(&client->tokens.released) == 0 && pm_load(&client->tokens.draining) == 0 && !pm_has_postponed(client))
			return true;
		pm_timeout_unread = false; /* nobody reads this thread's errors, and it would spin if it did not wait */
		int32_t r = pm_lock_within(client, LOCK_WAIT_NS);
		if (r != 0)
			return r != PLASMID_E_LOCK_TIMEOUT;
		drained = pm_drain_released(client, PM_DRAIN_BATCH);
		/* Releasing these tokens may have freed a spilled object and left dead space in its file. Request a compaction
		 * here, because the application may make no further call that would trigger one. */
		if (client->spill != NULL && pm_load_relaxed(&client->spill->needs_compaction) != 0)
			pm_store(&client->notifier.compaction_requested, 1);
		pm_unlock(client);
	} while (drained > 0);
	return true;
}

/* Clears `loop_waiting` after an idle period, so that other processes stop waking this thread. An event loop may start
 * waiting at the same moment. Either that loop sees the cleared flag and sets it again (pm_notify_arm), or this
 * function sees the loop and wakes it, in case its object arrived while the flag was clear. */
static void stop_waiting(pm_client *client) {
	pm_client_record *record = &client->records[client->slot];
	pm_store(&record->loop_waiting, 0);
	pm_fence();
	pm_mutex_lock(&pm_registry_mutex);
	bool waits = loop_waits(client);
	pm_mutex_unlock(&pm_registry_mutex);
	if (!waits)
		return;
	pm_store(&record->loop_waiting, pm_next_round(client));
	pm_fence();
	notify_stores(client, true);
}

/* Passes a requested compaction to the I/O thread once COMPACT_DELAY_NS has elapsed. It runs there so that threads that
 * free or evict objects never wait for it. Returns true while the delay has not yet elapsed. */
static bool compact(pm_client *client, uint64_t *since) {
	if (pm_load(&client->notifier.compaction_requested) == 0 || pm_load(&client->refused) != 0 ||
	    pm_load(&client->closing) != 0 || pm_load(&client->super->destroyed) == PM_DESTROYED)
		return false;
	*since = *since != 0 ? *since : pm_monotonic_ns();
	if (pm_monotonic_ns() - *since < COMPACT_DELAY_NS)
		return true;
	*since = 0;
	pm_store(&client->notifier.compaction_requested, 0);
	pm_io_thread_compact(client);
	return false;
}

/* The part of a large object that remains to be prefaulted, as heap offsets [from, to). */
typedef struct range {
	uint64_t from, to;
} range;

/* Prefaults at most PREFAULT_STEP bytes of the range, so that notifications and other threads' mmap calls are not
 * delayed. Returns true if more remains. Stops at a hole and at the end of the heap: the object may be gone, and
 * touching returned pages would allocate them again. */
static bool prefault_step(pm_client *client, range *ahead) {
	uint64_t committed_bytes = pm_to_bytes(client, pm_load(&client->super->committed));
	bool is_new = ahead->from >= ahead->to;
	if (is_new) {
		uint64_t bytes = pm_exchange(&client->prefault.bytes, 0);
		ahead->from = pm_load(&client->prefault.at) & ~(pm_page_bytes() - 1);
		ahead->to = ahead->from + bytes;
		if (bytes == 0)
			return false;
	}
	uint64_t from = ahead->from, to = ahead->to < committed_bytes ? ahead->to : committed_bytes;
	/* Without this shortcut, each get of an object that is mapped already would cost time in proportion to its size. */
	if (is_new && from < to && pm_memory_seems_mapped(client->heap + from, to - from))
		from = to;
	to = from < to && to - from > PREFAULT_STEP ? from + PREFAULT_STEP : to;
	ahead->from = to;
	const pm_chunks chunks = pm_chunks_touching(pm_to_granules(client, from), pm_granules_for(client, to));
	if (from >= to || pm_chunks_any(client->super->chunks.holes, chunks) ||
	    pm_memory_prefault(client->heap + from, to - from) != 0) {
		ahead->to = 0; /* give up (pages freed, old kernel or no memory); the rest faults in on first use */
		return false;
	}
	if (pm_load(&client->super->committed) < pm_to_granules(client, to))
		pm_free_pages_punch(client, from, to);
	return ahead->from < ahead->to;
}

void pm_prefault(pm_client *client, uint64_t at, uint64_t bytes) {
	pm_store(&client->prefault.at, at);
	pm_store(&client->prefault.bytes, bytes);
	pm_notifier_wake(client);
}

/* Periodically cleans up after dead clients. After each such check, also delivers wake-ups that another client owed but
 * did not send because it was stopped. Returns how many nanoseconds the thread may sleep. The caller runs this while
 * `loop_waiting` is set, rather than testing `armed`, because a busy event loop could be between two waits at every
 * check. */
static uint64_t check_other_clients(pm_client *client) {
	uint64_t due = pm_scan_when_due(client);
	if (pm_scan_found_wakeups(client)) {
		pm_store(&client->records[client->slot].woken_groups, UINT32_MAX);
		notify_stores(client, true);
	}
	if (pm_restart_overdue(client) && pm_lock_within(client, LOCK_WAIT_NS) == 0) {
		if (pm_restart_overdue(client))
			pm_restart_end(client);
		pm_unlock(client);
	}
	return due;
}

static void *run(void *argument) {
	pm_client *client = argument;
	pm_client_record *record = &client->records[client->slot];
	uint32_t *notifier_seq = &record->notifier_seq, last_seen = 0, last_wake_seq = 0;
	range ahead = {0};
	uint64_t compaction_since = 0;
	bool is_drained = true;
	while (pm_load(&client->notifier.stop) == 0) {
		uint32_t seen = pm_load(notifier_seq), notifier_wakes = pm_load(&client->notifier_wakes),
						 wake_seq = pm_load(&record->wake_seq);
		pm_truncation_check(client);
		pm_signal_reinstall();
		notify_stores(client, wake_seq != last_wake_seq);
		last_wake_seq = wake_seq;
		/* A wake-up may mean that another process needs space, so it always drains. */
		if (!is_drained || seen != last_seen || !lane_keeps_up(client))
			is_drained = drain(client);
		last_seen = seen;
		pm_idle_mappings_expire(client);
		bool finished = pm_load(&client->closing) != 0 || pm_reaped_alive(client);
		bool loop_waiting = !finished && pm_load(&record->loop_waiting) != 0;
		/* In a server process, this thread always checks for dead clients, even if no event loop is waiting. The server's
		 * other threads may be too busy with requests or disk I/O to do it. */
		bool serves = !finished && pm_load_relaxed(&record->serves) != 0;
		uint64_t sleep_ns = loop_waiting || serves ? check_other_clients(client) : IDLE_NS;
		/* All other work needs the lock too, so go back to waiting for it. */
		if (prefault_step(client, &ahead) || !is_drained)
			continue;
		if (pm_load(&client->late) != 0) {
			client->notifier.end_late(client);
			sleep_ns = sleep_ns < LINGER_NS ? sleep_ns : LINGER_NS;
		}
		if (pm_load(&client->refused) == 0)
			pm_housekeeping_when_due(client);
		if (finished) {
			if (pm_load(&client->closing) != 0 && client->notifier.detach_unused(client))
				return NULL;
			pm_futex_wait(&client->notifier_wakes, notifier_wakes, LINGER_NS);
			continue;
		}
		if (compact(client, &compaction_since))
			sleep_ns = sleep_ns < COMPACT_DELAY_NS ? sleep_ns : COMPACT_DELAY_NS;
		if (pm_futex_wait(notifier_seq, seen, sleep_ns) != 0 && loop_waiting && seems_idle(client))
			stop_waiting(client);
	}
	return NULL;
}

int32_t pm_notifier_start(pm_client *client) {
	/* Reset the wake-up counter before starting the thread. If the thread reset it, a wake-up sent before the thread
	 * first runs would be lost. */
	pm_store(&client->records[client->slot].wake_seq, 0);
	client->notifier.first_sweep_ms = pm_monotonic_ms() + PM_SWEEP_INTERVAL_MS;
	if (pm_thread_start(&client->notifier.thread, "plasmid", run, client) != 0)
		return pm_fail_errno("starting the notifier thread");
	client->notifier.running = true;
	return 0;
}

void pm_notify_sockets_changed(pm_client *client) {
	uint64_t only = 0;
	bool unique = true;
	for (const plasmid_store *store = client->stores.first; store != NULL; store = store->next) {
		uint64_t name = store->wake_socket_name;
		unique = unique && (name == 0 || only == 0 || name == only);
		only = name != 0 ? name : only;
	}
	pm_store(&client->stores.only_socket, unique ? only : 0);
}

void pm_notify_arm(plasmid_store *store) {
	pm_client *client = store->client;
	pm_client_record *record = &client->records[client->slot];
	/* If this process has only one event loop, publish its socket so that other processes can wake it directly, bypassing
	 * the notifier thread. A second event loop clears the published socket before it starts waiting. */
	uint64_t wake_socket = pm_load(&store->wake_socket_name) != 0 ? pm_load(&client->stores.only_socket) : 0;
	pm_store(&store->armed, 1);
	if (pm_load_relaxed(&record->wake_socket) != wake_socket) {
		pm_store(&record->wake_socket, wake_socket);
		pm_wait_renew(client); /* a datagram to the former socket may never be read */
	}
	pm_fence();
	/* If another thread has just opened the store, this is no longer the only event loop, so unpublish the socket. A
	 * wake-up meant for that thread may already have gone to this socket, so wake all of this process's waiters. */
	if (wake_socket != 0 && pm_load(&client->stores.only_socket) != wake_socket) {
		pm_store(&record->wake_socket, 0);
		pm_wake_own(client);
	}
	if (pm_load(&record->loop_waiting) != 0)
		return;
	pm_store(&record->loop_waiting, pm_next_round(client));
	pm_notifier_wake(client);
}

void pm_notifier_stop(pm_client *client) {
	if (!client->notifier.running)
		return;
	pm_store(&client->notifier.stop, 1);
	pm_notifier_wake(client);
	pm_thread_join(client->notifier.thread);
	client->notifier.running = false;
}
