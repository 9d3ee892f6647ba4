/* open.c - opens, closes and destroys stores.
 *
 *   plasmid_open    Creates a store for this thread. The first store on a segment attaches the process as a client.
 *   plasmid_close   Releases the store's drafts and handles. After the last store, the client detaches if it has no
 *                   leases. Otherwise it lingers, and the notifier thread detaches it once the last view is released.
 *   thread exit     Closes the thread's stores, and ends the leases for which it had not created views yet.
 *   fork            The child inherits no stores: mappings and descriptors are dropped, and every call fails.
 *                   Accessing one of the parent's views kills the child with a message. */
#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "segment/wait/awaited_names.h"
#include "recovery/truncation.h"
#include "base/error.h"
#include "object/lifecycle/event_log.h"
#include "object/lifecycle/lifecycle.h"
#include "process/exit.h"
#include "process/fault_handler.h"
#include "process/notifier.h"
#include "segment/wait/waiters.h"
#include "segment/lock/lock.h"
#include "process/attach.h"
#include "process/copied_store.h"
#include "recovery/repair.h"
#include "platform/cpu/atomic.h"
#include "recovery/rebuild.h"
#include "process/closed_stores.h"
#include "segment/client/registry.h"
#include "segment/views/mapping_table.h"
#include "recovery/reap.h"
#include "process/segment.h"
#include "process/segment_settings.h"
#include "spill/files/orphan_files.h"
#include "spill/files/file_table.h"
#include "spill/directories/orphan_directories.h"
#include "spill/io_thread.h"
#include "net/receiver.h"
#include "object/table/payload_sum.h"
#include "object/lanes/recycle.h"
#include "object/space/reservation.h"
#include "object/space/growth.h"
#include "object/space/space_queue.h"
#include "api/cluster/server.h"
#include "api/store.h"
#include "api/wait/watches.h"
#include "process/sweep.h"
#include "object/holders/token.h"
#include "api/open/adopt.h"

#define STEPS_PER_SECTION 4096u        /* tokens and handles released before letting others take the lock */
#define TOKENS_READ_PER_SECTION 65536u /* tokens scanned before letting others take the lock */
/* Maximum attempts to open a store. An attempt fails if the store is destroyed after its file was opened but before
 * this process has attached to it. */
#define ATTEMPTS 16

static pm_once once = PM_ONCE_INIT;
static pm_thread_key thread_key;

/* Stores whose close timed out on the lock, so that their handles and drafts have yet to be released. Linked through
 * `previous`, and guarded by the registry's mutex. */
static plasmid_store *late_stores;

/* Free list of exchange buffers from closed stores. The first bytes of each point to the next. Guarded by the
 * registry's mutex. */
static plasmid_exchange *spare_exchanges;

/* ---- threads and forks -------------------------------------------------------------------------- */

static plasmid_store *owned_by_thread(pm_thread thread) {
	for (uint32_t i = 1; i <= pm_registry_last(); i++) {
		pm_client *client = pm_registry_at(i);
		bool ours =
				/* a forked child owns none of its parent's stores */
				client != NULL && pm_load(&client->refused) != PM_REFUSED_FORKED;
		for (plasmid_store *store = ours ? client->stores.first : NULL; store != NULL; store = store->next)
			if (pm_thread_equal(store->owner, thread) && !store->being_closed) {
				store->being_closed = true;
				return store;
			}
	}
	return NULL;
}

static void on_thread_exit(void *unused) {
	(void)unused;
	for (;;) {
		pm_mutex_lock(&pm_registry_mutex);
		plasmid_store *store = owned_by_thread(pm_thread_self());
		pm_mutex_unlock(&pm_registry_mutex);
		if (store == NULL)
			return;
		/* Ignore errors: the store is closed regardless, and the remaining ones must be closed too. */
		plasmid_close(store);
	}
}

static void drop_client(pm_client *client) {
	client->refused = PM_REFUSED_FORKED;
	client->notifier.running = false;
	if (client->heap != NULL && pm_load(&client->tokens.live) != 0)
		pm_mappings_forbid(client);
	pm_segment_close(client);
}

static void forked_child(void) {
	pm_registry_each(drop_client);
	/* This thread locked the mutex before the fork. Unlock rather than reinitialize it: ThreadSanitizer would still
	 * consider it locked and abort the child on its next use, possibly while a store's lock is held. */
	pm_mutex_unlock(&pm_registry_mutex);
}

static void lock_registry(void) {
	pm_mutex_lock(&pm_registry_mutex);
}

static void unlock_registry(void) {
	pm_mutex_unlock(&pm_registry_mutex);
}

static void initialize(void) {
	pm_thread_key_create(&thread_key, on_thread_exit);
	pm_process_at_fork(lock_registry, unlock_registry, forked_child);
	pm_fault_handler_install();
	pm_exit_install();
}

/* ---- clients ------------------------------------------------------------------------------------ */

static void detach_client(pm_client *client) {
	pm_last_close_end(client);
	pm_registry_hide(client);
	pm_detach(client);
	pm_segment_close(client);
	pm_client_recycle(client);
}

/* Stops the client's threads and detaches it. Releases the registry's mutex meanwhile, because the notifier thread
 * needs it. The client is hidden first so that no new store uses it. */
static void stop_and_detach(pm_client *client) {
	pm_registry_hide(client);
	pm_mutex_unlock(&pm_registry_mutex);
	pm_notifier_stop(client);
	pm_io_thread_stop(client);
	pm_mutex_lock(&pm_registry_mutex);
	detach_client(client);
}

static plasmid_store *late_store(const pm_client *client) {
	plasmid_store *store = late_stores;
	while (store != NULL && store->client != client)
		store = store->previous;
	return store;
}

/* Returns true if the client has nothing left to release. Requires the registry's mutex. */
static bool holds_nothing(const pm_client *client) {
	return pm_load(&client->tokens.live) == 0 && !pm_has_postponed(client) && late_store(client) == NULL;
}

/* Detaches a client that has no stores or tokens left. Returns true if it did. Called by the notifier thread. */
static bool detach_unused(pm_client *client) {
	bool done = false;
	pm_mutex_lock(&pm_registry_mutex);
	if (client->stores.count == 0 && pm_load(&client->closing) != 0 && holds_nothing(client)) {
		pm_thread_detach(client->notifier.thread);
		client->notifier.running = false;
		pm_io_thread_stop(client);
		detach_client(client);
		done = true;
	}
	pm_mutex_unlock(&pm_registry_mutex);
	return done;
}

static int32_t end_tokens(plasmid_store *store);
static int32_t close_store(plasmid_store *store, bool by_notifier);

/* Returns true if any view that was read through this store still exists. While one does, the store is not closed
 * automatically, even if the application has dropped it. */
static bool has_views(const plasmid_store *store) {
	pm_client *client = store->client;
	bool found = false;
	if (pm_load(&client->tokens.live) == 0 || pm_load(&client->refused) != 0)
		return false;
	if (pm_lock(client) != 0)
		return true;
	for (uint32_t token = 1; token < client->tokens.high && !found; token++) {
		const pm_token *at = pm_token_at(client, token);
		found = at->store == store->index && at->slot != 0 && (at->kind == PM_TOKEN_LEASE || at->kind == PM_TOKEN_COPY);
		if (token % TOKENS_READ_PER_SECTION == 0 && pm_lock_yield(client) != 0)
			return true;
	}
	pm_unlock(client);
	return found;
}

/* Returns a store that the application dropped without closing, or NULL. The caller must close it. Skips dropped stores
 * that still have views, and sets *more if it skipped any. */
static plasmid_store *dropped_store(const pm_client *client, bool *more) {
	for (plasmid_store *store = client->stores.first; store != NULL; store = store->next) {
		if (!store->dropped || store->being_closed)
			continue;
		if (has_views(store)) {
			*more = true;
			continue;
		}
		store->being_closed = true;
		return store;
	}
	return NULL;
}

static void end_late_store(plasmid_store *store) {
	pm_mutex_lock(&pm_registry_mutex);
	plasmid_store **at = &late_stores;
	while (*at != store)
		at = &(*at)->previous;
	*at = store->previous;
	store->late = false;
	pm_store_release(store);
	pm_mutex_unlock(&pm_registry_mutex);
}

/* Finishes the plasmid_close calls that timed out on the lock, and closes the stores that the application dropped
 * without closing them. Runs on the notifier thread. */
static void end_late(pm_client *client) {
	for (;;) {
		bool more = false;
		pm_mutex_lock(&pm_registry_mutex);
		pm_store(&client->late, 0); /* cleared first, so that a store dropped during this pass sets it again */
		pm_closed_stores_free();
		plasmid_store *late = late_store(client), *dropped = late == NULL ? dropped_store(client, &more) : NULL;
		if (late != NULL || dropped != NULL || more)
			pm_store(&client->late, 1);
		pm_mutex_unlock(&pm_registry_mutex);
		if (dropped != NULL)
			close_store(dropped, true);
		else if (late != NULL && end_tokens(late) == 0)
			end_late_store(late);
		else
			return;
	}
}

/* Attaches a new client to its segment, which is already open. Requires the registry's mutex. */
static int32_t attach_client(pm_client *client, const plasmid_options *options, char *unmet) {
	client->repair = pm_repair;
	client->settle = pm_lanes_settle;
	client->refresh_settings = pm_segment_refresh_settings;
	client->notifier.detach_unused = detach_unused;
	client->notifier.end_late = end_late;
	client->tokens.high = 1;
	client->quota =
			options->quota > pm_to_bytes(client, UINT32_MAX) ? UINT32_MAX : pm_granules_for(client, options->quota);
	int32_t r = pm_attach(client);
	bool attached = r == 0;
	/* This must follow pm_attach, which may destroy an abandoned store whose options need not match. */
	if (r == 0)
		r = pm_adopt_options(client, options, unmet);
	if (r == 0)
		r = pm_registry_add(client);
	if (r == 0) {
		r = pm_notifier_start(client);
		if (r != 0)
			pm_registry_hide(client);
	}
	if (r != 0 && attached)
		pm_last_close_end(client);
	if (r != 0)
		pm_detach(client);
	return r;
}

/* If this process already has the store open, checks now whether its file was deleted or truncated, so that the new
 * open does not reuse a client of a file that is gone. */
static void check_file_of(const char *directory, const char *name) {
	char *path = NULL;
	if (pm_segment_path(directory, name, &path) != 0)
		return; /* pm_segment_open reports the error */
	for (uint32_t i = 1; i <= pm_registry_last(); i++) {
		pm_client *client = pm_registry_at(i);
		if (client->registration.hidden == 0 && client->file.path != NULL && strcmp(client->file.path, path) == 0)
			pm_truncation_check(client);
	}
	free(path);
}

/* Returns this process's client of the named segment, and attaches one if there is none. Requires the registry's
 * mutex. */
static int32_t client_for(const char *directory, const char *name, const plasmid_options *options, pm_client **client,
                          char *unmet) {
	int32_t r = PLASMID_E_DESTROYED;
	check_file_of(directory, name);
	for (int attempt = 0; attempt < ATTEMPTS && r == PLASMID_E_DESTROYED; attempt++) {
		pm_client *fresh = pm_client_new();
		if (fresh == NULL)
			return pm_fail(PLASMID_E_NO_MEMORY, "no memory for a client");
		r = pm_segment_open(directory, name, options, fresh);
		if (r != 0) {
			pm_client_recycle(fresh);
			return r;
		}
		*client = pm_registry_find(fresh->file.device, fresh->file.inode);
		if (*client != NULL && (*client)->plan.generation == fresh->plan.generation) {
			pm_segment_close(fresh);
			pm_client_recycle(fresh);
			return pm_adopt_options(*client, options, unmet);
		}
		r = pm_copied_store_check(fresh, directory, name, options->flags);
		if (r == 0)
			r = attach_client(fresh, options, unmet);
		*client = r == 0 ? fresh : NULL;
		if (r != 0) {
			r = pm_segment_abort_open(fresh, r);
			pm_client_recycle(fresh);
		}
	}
	return r;
}

/* ---- stores ------------------------------------------------------------------------------------- */

static plasmid_exchange *take_exchange(void) {
	plasmid_exchange *exchange = spare_exchanges;
	if (exchange == NULL)
		return aligned_alloc(PM_PAGE, pm_align(sizeof *exchange, PM_PAGE));
	memcpy(&spare_exchanges, (const void *)exchange, sizeof spare_exchanges);
	return exchange;
}

static void recycle_exchange(plasmid_exchange *exchange) {
	if (exchange == NULL)
		return;
	memcpy((void *)exchange, &spare_exchanges, sizeof spare_exchanges);
	spare_exchanges = exchange;
}

static int32_t new_store(pm_client *client, plasmid_store **out) {
	plasmid_store *store = calloc(1, sizeof *store);
	plasmid_exchange *exchange = take_exchange();
	if (store == NULL || exchange == NULL) {
		recycle_exchange(exchange);
		free(store);
		return pm_fail(PLASMID_E_NO_MEMORY, "no memory for a store");
	}
	store->wake_socket = -1;
	/* Clear only the fields before `data`: clearing that too would touch pages that many stores never use. */
	memset(exchange, 0, offsetof(plasmid_exchange, data));
	store->client = client;
	client->registration.refs++;
	store->exchange = exchange;
	store->owner = pm_thread_self();
	store->collected = pm_load(&client->super->collect);
	store->collect_hints = pm_load(&client->super->collect_hints);
	store->index = ++client->stores.last_index;
	store->next = client->stores.first;
	client->stores.first = store;
	pm_notify_sockets_changed(client);
	pm_store_relaxed(&client->stores.count, client->stores.count + 1); /* atomic: event loops read it without the mutex */
	pm_store(&client->closing, 0);
	if (client->stores.count == 1)
		pm_store(&client->records[client->slot].held_check, 0); /* this also clears `crowded_groups` */
	pm_store(&client->records[client->slot].state, PM_CLIENT_ACTIVE);
	pm_thread_set(thread_key, store);
	*out = store;
	return 0;
}

/* Enables payload checksums. */
static int32_t add_sums(pm_client *client) {
	bool locked;
	if (pm_sums_enabled(client))
		return 0;
	int32_t r = pm_lock(client);
	if (r != 0)
		return r;
	r = pm_space_reserve_sums(client, &locked);
	if (locked)
		pm_unlock(client);
	return r;
}

PLASMID_API int32_t plasmid_open(const char *directory, const char *name, const plasmid_options *options,
                                 plasmid_store **store) {
	pm_call_once(&once, initialize);
	pm_client *client = NULL;
	char unmet[PM_UNMET_BYTES] = "";
	pm_mutex_lock(&pm_registry_mutex);
	pm_closed_stores_free();
	int32_t r = pm_exiting() ? pm_fail(PLASMID_E_CLOSED, "the process is exiting and can no longer open a store")
	                         : client_for(directory, name, options, &client, unmet);
	if (r == 0 && (options->flags & PLASMID_OPEN_CHECKSUM) != 0)
		r = add_sums(client);
	if (r == 0)
		r = new_store(client, store);
	if (r == 0) {
		(*store)->confirms = (options->flags & PLASMID_OPEN_CONFIRM_VIEWS) != 0;
		(*store)->separates = (options->flags & PLASMID_OPEN_SEPARATE_READS) != 0;
	}
	if (r == 0 && (options->flags & PLASMID_OPEN_TRAP) != 0)
		pm_store(&client->views.trap, 1);
	/* If the open failed, detach a client that was attached only for this store. */
	if (r != 0 && client != NULL && client->stores.count == 0 && pm_load(&client->closing) == 0) {
		stop_and_detach(client);
	}
	bool copied = r == 0 && client->copied_in_use;
	if (copied)
		client->copied_in_use = false;
	if (r == 0 && pm_load(&client->late) != 0)
		pm_notifier_wake(client); /* close dropped stores now, so that they do not pile up in a loop of opens */
	pm_mutex_unlock(&pm_registry_mutex);
	/* Best-effort removal of spill files left by dead processes. */
	if (r == 0 && client->spill != NULL) {
		pm_spill_remove_orphan_files(client);
		pm_segment_clean_spill(client, options->spill_count > 0);
	}
	if (r == 0)
		pm_sweep_if_due(directory, client);
	if (r != 0 || (options->flags & PLASMID_OPEN_WARN) == 0)
		return r;
	return (copied ? PLASMID_COPIED_IN_USE : 0) | (unmet[0] != 0 ? pm_fail(PLASMID_OPTIONS_UNMET, "%s", unmet) : 0);
}

/* Releases the store's handles, drafts and subscriptions. Leases last as long as their views, so only those
 * that will never get a view end here. */
static int32_t end_tokens(plasmid_store *store) {
	pm_client *client = store->client;
	if (pm_load(&client->refused) != 0)
		return 0; /* the segment is gone */
	int32_t r = pm_lock(client);
	if (r != 0)
		return pm_load(&client->refused) != 0 ? 0 : r;
	pm_preallocation_end(store);
	pm_subscriptions_end(store);
	/* The client may stay attached. If this thread also waits through another store, it regains its place when it retries. */
	if (pm_queued(client)) {
		pm_queue_leave(client, pm_thread_self());
		pm_space_released(client);
	}
	/* Not if the application closes the store, because a call further up its stack may still read under such a lease. */
	const bool ends_unconfirmed = store->confirms && store->being_closed;
	for (uint32_t token = 1, steps = 0; token < client->tokens.high; token++) {
		pm_token *at = pm_token_at(client, token);
		if (++steps >= STEPS_PER_SECTION) {
			steps = 0;
			r = pm_lock_yield(client);
			if (r != 0)
				return r;
		}
		/* Test `at->store` first: the thread that owns a token may be changing its other fields without the lock. */
		if (at->store != store->index)
			continue;
		if (ends_unconfirmed)
			pm_token_end_unconfirmed(client, token);
		if (at->slot == 0 || at->kind == PM_TOKEN_FREE || at->kind == PM_TOKEN_LEASE || at->kind == PM_TOKEN_COPY)
			continue;
		bool bufferless = (at->kind == PM_TOKEN_DRAFT || at->kind == PM_TOKEN_SUBSCRIPTION) && !at->buffered;
		steps += at->kind == PM_TOKEN_GROUP ? at->count : 0;
		pm_token_end(client, token);
		if (bufferless)
			pm_token_recycle(client, token);
	}
	while (pm_drain_released(client, STEPS_PER_SECTION) > 0) {
		r = pm_lock_yield(client);
		if (r != 0)
			return r;
	}
	pm_unlock(client);
	return 0;
}

static void remove_store(plasmid_store *store) {
	for (plasmid_store **at = &store->client->stores.first; *at != NULL; at = &(*at)->next)
		if (*at == store) {
			*at = store->next;
			break;
		}
}

/* Handles the closing of the client's last store. Returns true if the caller must detach the client now, or false if
 * the notifier thread will do so once all tokens are released. Requires the registry's mutex. */
static bool close_last(pm_client *client, bool by_notifier) {
	if (!by_notifier && holds_nothing(client))
		return true;
	if (!pm_has_postponed(client) && late_store(client) == NULL)
		pm_reap_prepare(client);
	pm_linger(client, PM_NO_TIME_LIMIT);
	pm_store(&client->closing, 1);
	pm_notifier_wake(client);
	return false;
}

/* Closes a store, and may free it. */
static int32_t close_store(plasmid_store *store, bool by_notifier) {
	if (pm_exchange(&store->closed, 1) != 0)
		return 0;
	pm_client *client = store->client;
	if (pm_load(&client->refused) == PM_REFUSED_FORKED)
		return 0;
	pm_io_thread_end_orders(client, store->index);
	pm_receiver_leave(&store->receives); /* before the drafts are aborted, because the receiver writes to them */
	pm_sender_leave(&store->sends);
	int32_t r = end_tokens(store);
	/* Remove the spill files that this close left unused, because the notifier thread may not run again. */
	if (r == 0 && client->spill != NULL && pm_load(&client->refused) == 0 &&
	    pm_load(&client->spill->needs_compaction) != 0)
		pm_file_table_remove_dead(client);
	pm_mutex_lock(&pm_registry_mutex);
	remove_store(store);
	pm_notify_sockets_changed(client);
	if (!store->kept)
		recycle_exchange(store->exchange);
	pm_watches_free(store);
	client->held.closed_inline_handles += store->inline_handles;
	free(store->rows);
	free(store->reference_rows);
	store->rows = store->reference_rows = NULL;
	if (pm_load(&client->refused) == 0)
		pm_awaited_wait_end(store);
	if (r == 0) {
		pm_store_release(store); /* may free the store */
	} else {
		store->late = true;
		store->previous = late_stores;
		late_stores = store;
		pm_store(&client->late, 1);
		pm_notifier_wake(client);
	}
	pm_store_relaxed(&client->stores.count, client->stores.count - 1);
	if (client->stores.count == 0 && pm_load(&client->refused) == 0)
		pm_server_end(client);
	if (client->stores.count == 0 && pm_load_relaxed(&client->owns_pins) && pm_load(&client->refused) == 0)
		pm_end_own_pins(client);
	if (client->stores.count == 0 && close_last(client, by_notifier))
		stop_and_detach(client);
	pm_closed_stores_free();
	pm_mutex_unlock(&pm_registry_mutex);
	return r;
}

PLASMID_API int32_t plasmid_close(plasmid_store *store) {
	return close_store(store, false);
}

PLASMID_API int32_t plasmid_close_remaining(void) {
	on_thread_exit(NULL);
	return 0;
}

PLASMID_API int32_t plasmid_keep_exchange(plasmid_store *store) {
	store->kept = true;
	return 0;
}

PLASMID_API int32_t plasmid_destroy(const char *directory, const char *name) {
	plasmid_options options = {.flags = PLASMID_OPEN_EXISTING | PLASMID_OPEN_AS_IS | PM_OPEN_ANY_SHARING};
	pm_client *client = calloc(1, sizeof *client);
	if (client == NULL)
		return pm_fail(PLASMID_E_NO_MEMORY, "no memory for a client");
	int32_t r = pm_segment_open(directory, name, &options, client);
	if (r == 0) {
		r = pm_segment_destroy(client);
		pm_segment_close(client);
	} else if (r == PLASMID_E_BAD_SEGMENT || r == PLASMID_E_VERSION || r == PLASMID_E_PLATFORM) {
		r = pm_segment_remove(client);
	}
	free(client->file.path);
	pm_unwind_here.holder = NULL; /* it may point into the client, which is about to be freed */
	free(client);
	return r;
}

PLASMID_API int32_t plasmid_sweep(const char *directory, const char *name) {
	return pm_sweep_store(directory, name);
}

PLASMID_API int32_t plasmid_sweep_spill(const char *folder) {
	return (int32_t)pm_orphan_directories_remove(folder, UINT32_MAX);
}

PLASMID_API plasmid_exchange *plasmid_exchange_of(plasmid_store *store) {
	return store->exchange;
}
