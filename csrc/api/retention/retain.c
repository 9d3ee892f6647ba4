/* retain.c - the public functions for handles, pins, recency, freeing objects and releasing tokens. */
#include "base/error.h"
#include "object/lanes/lane.h"
#include "object/lifecycle/lifecycle.h"
#include "object/lifecycle/remote_frees.h"
#include "object/holders/holder_bits.h"
#include "object/holders/inherited_pins.h"
#include "segment/lock/lock.h"
#include "object/table/lookup.h"
#include "object/eviction/expiry.h"
#include "object/eviction/policy.h"
#include "platform/cpu/atomic.h"
#include "platform/time/clock.h"
#include "platform/threads/futex.h"
#include "segment/client/registry.h"
#include "api/store.h"
#include "object/holders/token.h"
#include "segment/wait/waiters.h"

#define CHILDREN_PER_SECTION 1024

PLASMID_API int32_t plasmid_retain(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                   uint32_t d) {
	pm_client *client = store->client;
	const uint32_t id[4] = {a, b, c, d};
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	uint32_t found = pm_locate(client, slot, id, &r);
	if (found != 0) {
		r = pm_state_code(pm_state_of(pm_entry_at(client, found)));
		if (r == PLASMID_E_NOT_SEALED || r == PLASMID_E_SPILLED)
			r = 0;
	}
	if (r == 0) {
		uint32_t token = pm_token_take(client, PM_TOKEN_HANDLE, found, store->index);
		if (token == 0) {
			r = pm_fail(PLASMID_E_NO_MEMORY, "no memory for a handle");
		} else {
			pm_handle_add(client, found);
			pm_update_retention(client, found);
			pm_ref_of(client, found, &store->exchange->ref);
			r = (int32_t)token;
		}
	}
	pm_exit_call(store);
	return r;
}

static int32_t pin(plasmid_store *store, uint32_t slot, const uint32_t id[4], bool by_ref) {
	uint32_t found;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = pm_locate_retainable(store->client, slot, id, &found);
	if (r == 0) {
		pm_entry *entry = pm_entry_at(store->client, found);
		if (by_ref)
			pm_version_pin_note(entry);
		pm_store(&entry->pins, entry->pins + 1);
		pm_update_retention(store->client, found);
	}
	pm_exit_call(store);
	return r;
}

PLASMID_API int32_t plasmid_pin(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d) {
	return pin(store, slot, (const uint32_t[]){a, b, c, d}, true);
}

PLASMID_API int32_t plasmid_pin_named(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                      uint32_t d) {
	return pin(store, slot, (const uint32_t[]){a, b, c, d}, false);
}

PLASMID_API int32_t plasmid_touch(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d) {
	const uint32_t id[4] = {a, b, c, d};
	uint32_t found;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = pm_locate_sealed(store->client, slot, id, &found);
	if (r == 0)
		pm_eviction_touch(store->client, found);
	pm_exit_call(store);
	return r;
}

typedef struct expiry {
	plasmid_ref ref;
	uint32_t ttl_ms;
} expiry;

static int32_t expire(pm_client *client, const void *arguments) {
	const expiry *call = arguments;
	uint32_t found;
	int32_t r = pm_locate_sealed(client, call->ref.slot, call->ref.id, &found);
	if (r == 0)
		pm_expiry_set(client, found, call->ttl_ms);
	return r;
}

PLASMID_API int32_t plasmid_expire(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                   uint32_t ttl_ms) {
	const expiry call = {.ref = {.slot = slot, .id = {a, b, c, d}}, .ttl_ms = ttl_ms};
	return pm_release_call(store, expire, &call, sizeof call);
}

PLASMID_API double plasmid_clock_ms(void) {
	return (double)pm_monotonic_ns() / 1e6;
}

PLASMID_API double plasmid_uptime_ms(void) {
	return (double)pm_uptime_ns() / 1e6;
}

/* Returns 0, PM_LANE_DECLINED or an error, and so do the other functions that try the lane. */
static __attribute__((noinline)) int32_t free_in_lane(plasmid_store *store, uint32_t slot, const uint32_t id[4]) {
	int32_t r = pm_usable(store);
	if (r == 0)
		r = pm_lane_prepare_free(store) ? pm_lane_enter(store) : PM_LANE_DECLINED;
	if (r != 0)
		return r;
	bool done = pm_lane_free(store, slot, id);
	pm_lane_leave(store->client);
	return done ? 0 : PM_LANE_DECLINED;
}

PLASMID_API int32_t plasmid_free(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d) {
	pm_client *client = store->client;
	const uint32_t id[4] = {a, b, c, d};
	uint32_t found;
	int32_t r = pm_lane_wanted(store) ? free_in_lane(store, slot, id) : PM_LANE_DECLINED;
	if (r != PM_LANE_DECLINED)
		return r;
	r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = pm_locate_retainable(client, slot, id, &found);
	if (r == 0) {
		pm_remote_free_request(client, found);
		pm_free_object(client, found);
	}
	pm_exit_call(store);
	return r;
}

PLASMID_API uint64_t plasmid_context(plasmid_store *store, uint32_t token) {
	return pm_context(store->client, token);
}

static pm_client *client_of(uint64_t context) {
	return pm_registry_at((uint32_t)(context >> 32));
}

static pm_token *token_of(double context) {
	pm_client *client = client_of((uint64_t)context);
	return client == NULL ? NULL : pm_token_at(client, (uint32_t)(uint64_t)context);
}

PLASMID_API void plasmid_share(double context) {
	pm_token *at = token_of(context);
	/* The new buffer may never be created. But if there are others, one may have been transferred to another thread. */
	if (at != NULL && pm_add(&at->shares, 1) == 0)
		pm_store_relaxed(&at->buffered, PM_TOKEN_BUFFERED);
}

PLASMID_API void plasmid_confirm_view(double context) {
	pm_token *at = token_of(context);
	if (at != NULL)
		pm_store_relaxed(&at->buffered, PM_TOKEN_CONFIRMED);
}

PLASMID_API void plasmid_end_use(double context) {
	if (token_of(context) != NULL)
		pm_token_end_use(client_of((uint64_t)context), (uint32_t)(uint64_t)context);
}

static void release(uint64_t number) {
	pm_client *client = client_of(number);
	if (client == NULL)
		return;
	pm_token *at = pm_token_at(client, (uint32_t)number);
	/* Only a live buffer can be shared, so a count of 0 cannot rise any more. */
	if (pm_load(&at->shares) != 0 && pm_add(&at->shares, (uint32_t)-1) != 0)
		return;
	pm_token_push_released(client, (uint32_t)number, at);
	/* All of the client's stores are closed, so wake the notifier thread to process the token. This takes no lock. */
	if (pm_load(&client->closing) != 0) {
		pm_add(&client->notifier_wakes, 1);
		pm_futex_wake(&client->notifier_wakes, 1);
	}
}

PLASMID_API void plasmid_release(void *bytes, void *context) {
	(void)bytes;
	release((uint64_t)(uintptr_t)context);
}

#ifdef __wasm__
/* WebAssembly hosts pass the context as a double, because a 32-bit pointer cannot hold it. */
PLASMID_API void host_release(double context);
PLASMID_API void host_release(double context) {
	release((uint64_t)context);
}
#endif

static __attribute__((noinline)) int32_t end_in_lane(plasmid_store *store, uint32_t token) {
	/* A forked child has no mapping of the segment. */
	int32_t r = store->client->base == NULL ? PM_LANE_DECLINED : pm_lane_enter(store);
	if (r != 0)
		return r;
	bool done = pm_lane_end_token(store, token);
	if (done)
		pm_token_recycle(store->client, token);
	pm_lane_leave(store->client);
	return done ? 0 : PM_LANE_DECLINED;
}

static int32_t end_locked(pm_client *client, const void *arguments) {
	const uint32_t *token = arguments;
	pm_token_end(client, *token);
	pm_token_recycle(client, *token);
	return 0;
}

/* Doesn't use pm_release_call, because it must work in a closed store too. */
static int32_t end_token(plasmid_store *store, uint32_t token) {
	pm_client *client = store->client;
	if (client->base == NULL)
		return 0; /* the client is detached, so all of its tokens have ended */
	int32_t r = pm_store_lock(store, true);
	if (r != 0)
		return r == PLASMID_E_LOCK_TIMEOUT ? pm_postpone(client, end_locked, &token, sizeof token) : r;
	end_locked(client, &token);
	pm_exit_call(store);
	return 0;
}

/* Releases a token. If the store is already closed, holds the registry's mutex, because releasing the last token lets
 * the notifier thread detach the client. `closed` cannot change meanwhile: only the store's own thread closes it. */
PLASMID_API int32_t plasmid_forget(plasmid_store *store, uint32_t token) {
	if (pm_load(&store->closed) == 0) {
		int32_t r = pm_lane_wanted(store) ? end_in_lane(store, token) : PM_LANE_DECLINED;
		return r == PM_LANE_DECLINED ? end_token(store, token) : r;
	}
	pm_mutex_lock(&pm_registry_mutex);
	int32_t r = end_token(store, token);
	pm_mutex_unlock(&pm_registry_mutex);
	return r;
}

static __attribute__((noinline)) int32_t drain_in_lane(plasmid_store *store) {
	int32_t r = pm_usable(store);
	if (r == 0)
		r = pm_lane_enter(store);
	if (r != 0)
		return r;
	bool done = pm_lane_drain_all(store);
	pm_lane_leave(store->client);
	return done ? 0 : PM_LANE_DECLINED;
}

static int32_t drain(plasmid_store *store, bool briefly) {
	pm_client *client = store->client;
	/* Disposing of a ref ends here. A server also calls this to poll a stuck lock, so it must take the lock. */
	const bool in_lane =
			pm_lane_wanted(store) && pm_load_relaxed(&client->tokens.released) != 0 && !pm_is_server_loop(client);
	int32_t r = in_lane ? drain_in_lane(store) : PM_LANE_DECLINED;
	if (r != PM_LANE_DECLINED)
		return r == 0 ? 1 : r;
	int32_t done = 0, some;
	do {
		r = briefly ? pm_enter_briefly(store) : pm_enter_call(store);
		if (r != 0)
			return r;
		pm_lock_unstuck(client);
		some = (int32_t)pm_drain_released(client, PM_DRAIN_MANY);
		some += pm_release_children(client, CHILDREN_PER_SECTION);
		done += some;
		pm_exit_call(store);
		if (some >= CHILDREN_PER_SECTION)
			pm_lock_await_handoff(client);
	} while (some > 0);
	return done;
}

PLASMID_API int32_t plasmid_drain(plasmid_store *store) {
	return drain(store, false);
}

PLASMID_API int32_t plasmid_finish_releases(plasmid_store *store) {
	int32_t r = drain(store, true);
	if (r != PLASMID_E_LOCK_TIMEOUT)
		return r < 0 ? r : 0;
	pm_notifier_wake(store->client); /* the tokens are queued already */
	return PLASMID_POSTPONED;
}
