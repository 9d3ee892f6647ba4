/* adopt.c - if a store was created with a default, the first process that passes that option sets it.
 *
 * Everything happens in one critical section, which ends by publishing the record of settings. If the process dies
 * before that, it may leave an empty spill directory, or a store that looks as if it had been resized. */
#include "api/open/adopt.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "api/open/resize.h"
#include "api/store.h"
#include "base/error.h"
#include "base/failpoint.h"
#include "object/space/free_pages.h"
#include "object/space/table_pages.h"
#include "process/overflow_directory.h"
#include "process/segment_plan.h"
#include "process/segment_settings.h"
#include "recovery/reap.h"
#include "segment/lock/lock.h"
#include "segment/settings/settings.h"
#include "segment/layout/table_offsets.h"
#include "spill/directories/directories.h"
#include "spill/directories/orphan_directories.h"
#include "spill/files/file_table.h"

/* ---- what may be adopted ---------------------------------------------------------------------------- */

/* Returns whether the store may still adopt this capacity. Resizing it counts as choosing one. */
static bool capacity_yields(const pm_client *client, uint64_t capacity) {
	const pm_settings *own = &client->settings;
	return capacity != 0 && own->flags != 0 && own->capacity == 0 &&
	       (pm_capacity(client) == own->first_capacity || pm_capacity(client) == capacity ||
	        (own->flags & PM_SETTINGS_GROWN) != 0);
}

static bool spill_yields(const pm_client *client, const plasmid_options *options) {
	return options->spill_count != 0 && client->settings.flags != 0 && !pm_spills(client);
}

static uint64_t first_capacity(const pm_client *client) {
	const pm_settings *own = &client->settings;
	return own->capacity != 0 ? own->capacity : own->flags != 0 ? own->first_capacity : client->plan.capacity;
}

static int32_t check_conflicts(const pm_client *client, const plasmid_options *options, uint64_t capacity) {
	const uint64_t first = first_capacity(client);
	/* The capacity may match either the current one or, if the store has grown, the one that it started with. */
	if (capacity != 0 && capacity != pm_capacity(client) && capacity != first && !capacity_yields(client, capacity))
		return pm_fail(PLASMID_E_CAPACITY, "the store has a capacity of %llu bytes, not %llu",
		               (unsigned long long)pm_capacity(client), (unsigned long long)options->capacity);
	/* Either lifetime in place of the other would lose the store's objects, or leak them. */
	const uint32_t lifetime = client->settings.flags & PM_LIFETIME_FLAGS;
	if (lifetime != 0 && (options->flags & PM_LIFETIME_FLAGS & ~lifetime) != 0)
		return pm_fail(PLASMID_E_INVALID,
		               "the store's lifetime is \"%s\": open it with that lifetime or with none, or destroy it first",
		               (lifetime & PLASMID_OPEN_LAST_CLOSE) != 0 ? "last-close" : "explicit");
	return spill_yields(client, options) ? 0 : pm_directories_match(client, options);
}

/* Returns the store's settings, with defaults replaced by the stated lifetime, eviction policy and limits. */
static pm_settings merged(const pm_settings *own, const pm_settings *stated) {
	pm_settings next = *own;
	if (own->flags == 0)
		return next;
	if ((own->flags & PM_LIFETIME_FLAGS) == 0)
		next.flags |= stated->flags & PM_LIFETIME_FLAGS;
	if ((own->flags & PM_EVICTION_FLAGS) == 0)
		next.flags |= stated->flags & PM_EVICTION_FLAGS;
	next.flags |= stated->flags & PLASMID_OPEN_NO_OVERFLOW;
	if (own->objects == 0 && stated->objects >= PM_MIN_OBJECTS)
		next.objects = stated->objects;
	if (own->clients == 0 && stated->clients <= PM_MAX_CLIENTS)
		next.clients = stated->clients;
	return next;
}

static bool has_work(const pm_client *client, const plasmid_options *options, const pm_settings *stated) {
	const pm_settings *own = &client->settings, next = merged(own, stated);
	return next.flags != own->flags || next.objects != own->objects || next.clients != own->clients ||
	       capacity_yields(client, stated->capacity) || spill_yields(client, options);
}

/* ---- adopting --------------------------------------------------------------------------------------- */

/* The spill tables overlay the end of the heap's node table, so those rows must be unused. */
static bool can_spill(const pm_client *client) {
	if (client->spill != NULL)
		return true;
	const uint32_t slots = pm_plan_slots_with_spill(&client->plan);
	return client->super->entries_reserved <= slots && client->super->nodes_reserved <= pm_max_nodes(slots) &&
	       client->settings.objects <= slots;
}

/* Creating the spill tables and directories may fail, so it uses `draft`, a private copy of the client. */
static void begin_draft(pm_client *client, pm_client *draft) {
	draft->base = client->base;
	draft->super = client->super;
	draft->plan = client->plan;
	draft->file = client->file;
	draft->lock_timeout_ns = client->lock_timeout_ns;
	pm_trims_count(client); /* a process that is reserving more rows knows nothing of the new table */
}

static int32_t publish(pm_client *client, const pm_settings *next) {
	PM_FAILPOINT("adopt:prepared");
	pm_settings_write(client->super, next);
	PM_FAILPOINT("adopt:published");
	const int32_t r = pm_segment_refresh_settings(client);
	if (r == 0)
		pm_table_pages_limit(client, pm_max_objects(client));
	return r;
}

/* Gives the store the capacity, or as much of it as possible. */
static int32_t adopt_capacity(pm_client *client, uint64_t capacity, pm_settings *next) {
	const uint64_t limit = client->plan.capacity_limit;
	int32_t r = pm_check_capacity(capacity);
	if (r == 0)
		r = pm_check_file_system(client, capacity);
	if (r == 0)
		r = capacity < pm_capacity(client) ? pm_shrink(client, capacity)
		                                   : pm_grow(client, capacity < limit ? capacity : limit);
	next->capacity = capacity;
	next->flags |= pm_capacity(client) == capacity ? PM_SETTINGS_RESIZED : 0;
	return r == PLASMID_E_CAPACITY ? 0 : r;
}

/* Requires the lock. */
static int32_t adopt(pm_client *client, const plasmid_options *options, const pm_settings *stated, pm_client *draft) {
	pm_settings next = merged(&client->settings, stated);
	const bool spills = spill_yields(client, options) && can_spill(client);
	if (spills)
		begin_draft(client, draft);
	int32_t r = spills ? pm_segment_prepare_spill(draft, options) : 0;
	if (r == 0 && capacity_yields(client, stated->capacity))
		r = adopt_capacity(client, stated->capacity, &next);
	if (r != 0 && !pm_overflows(client)) /* one of them may be the overflow directory */
		pm_directories_remove(draft);
	if (r == 0 && spills)
		pm_segment_write_spill(draft, &next);
	if (r == 0)
		r = publish(client, &next);
	if (r != 0)
		return r;
	if ((stated->flags & next.flags & PLASMID_OPEN_LAST_CLOSE) != 0)
		pm_directories_attach(client, true); /* so that a sweep removes them if the store's file is lost */
	return 0;
}

/* Requires the lock. */
static int32_t adopt_overflow(pm_client *client, const char *directory, uint64_t limit) {
	if (client->settings.flags == 0 || !can_spill(client))
		return pm_fail(PLASMID_E_SPILL, "the store was created by release 0.3 or earlier, or it has too many objects");
	pm_client *draft = calloc(1, sizeof *draft);
	if (draft == NULL)
		return pm_fail(PLASMID_E_NO_MEMORY, "no memory for a client");
	pm_settings next = client->settings;
	begin_draft(client, draft);
	int32_t r = pm_segment_prepare_overflow(draft, directory, limit, &next);
	if (r == 0)
		r = publish(client, &next);
	else
		pm_directories_remove(draft);
	pm_segment_leave_spill(draft);
	free(draft);
	return r;
}

/* The superblock's count of promised objects also includes those that are sealed or freed. Requires the lock. */
static uint32_t count_unfulfilled(const pm_client *client) {
	uint32_t count = 0;
	for (uint32_t slot = 1; slot <= client->super->entries_used; slot++)
		count += pm_state_of(pm_entry_at(client, slot)) == PLASMID_PROMISED;
	return count;
}

/* Requires the lock. */
static int32_t overflow_state(const pm_client *client) {
	return pm_spills(client)                                          ? PLASMID_OVERFLOW_SPILLS
	       : (client->settings.flags & PLASMID_OPEN_NO_OVERFLOW) != 0 ? PLASMID_OVERFLOW_OFF
	       : client->spill == NULL                                    ? PLASMID_OVERFLOW_UNPREPARED
	                                                                  : PLASMID_OVERFLOW_READY;
}

PLASMID_API int32_t plasmid_overflow_describe(plasmid_store *store, plasmid_overflow_place *place) {
	int32_t r = pm_usable(store);
	pm_client *client = r == 0 ? store->client : NULL;
	/* Files that nobody needs must neither count toward the limit nor keep the directory. */
	if (r == 0 && pm_overflows(client) && (r = pm_reap_dead(client)) >= 0)
		r = pm_file_table_remove_dead(client);
	if (r < 0 || (r = pm_enter_call(store)) != 0)
		return r;
	*place = (plasmid_overflow_place){0};
	r = overflow_state(client);
	if (r == PLASMID_OVERFLOW_READY)
		pm_overflow_describe(client, place);
	if (r == PLASMID_OVERFLOW_UNPREPARED)
		place->promised = count_unfulfilled(client);
	pm_exit_call(store);
	return r;
}

PLASMID_API int32_t plasmid_overflow(plasmid_store *store, const char *directory, uint64_t limit, uint32_t is_shared) {
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	pm_client *client = store->client;
	const int32_t state = overflow_state(client);
	const uint32_t former = client->overflow.check;
	limit += limit == 0; /* which would mean no limit */
	if (state == PLASMID_OVERFLOW_UNPREPARED)
		r = adopt_overflow(client, directory, limit);
	if (state == PLASMID_OVERFLOW_READY && (r = pm_overflow_renew(client, directory, limit, is_shared != 0)) == 0)
		client->overflow.limit = limit;
	const bool is_new = client->overflow.check != former;
	pm_exit_call(store);
	if (is_new)
		pm_orphan_directories_remove(directory, UINT32_MAX);
	return r != 0 ? r : state;
}

PLASMID_API int32_t plasmid_grow_default(plasmid_store *store, uint64_t capacity) {
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	pm_client *client = store->client;
	const uint64_t limit = client->plan.capacity_limit;
	capacity = capacity < limit ? pm_align(capacity, PM_PAGE) : limit;
	if (capacity > pm_capacity(client) && capacity_yields(client, capacity)) {
		r = pm_mark_grown(client, true);
		if (r == 0)
			r = pm_grow(client, capacity);
	}
	pm_exit_call(store);
	return r;
}

PLASMID_API int64_t plasmid_first_capacity(plasmid_store *store) {
	const int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	const uint64_t capacity = first_capacity(store->client);
	pm_exit_call(store);
	return (int64_t)capacity;
}

PLASMID_API int32_t plasmid_raise_quota(plasmid_store *store, uint64_t bytes) {
	const int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	pm_client *client = store->client;
	const uint64_t quota = client->quota + (bytes >> client->plan.granule_shift);
	if (client->quota != 0) {
		pm_store_relaxed(&client->quota, quota < UINT32_MAX ? (uint32_t)quota : UINT32_MAX);
		client->records[client->slot].quota = client->quota;
	}
	pm_exit_call(store);
	return 0;
}

/* ---- reporting -------------------------------------------------------------------------------------- */

static __attribute__((format(printf, 2, 3))) void note(char *unmet, const char *format, ...) {
	char text[PM_UNMET_BYTES];
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	const size_t at = strlen(unmet);
	snprintf(unmet + at, PM_UNMET_BYTES - at, "%s%.200s", at == 0 ? "" : "; ", text);
}

static void describe_unmet(const pm_client *client, const plasmid_options *options, const pm_settings *stated,
                           char *unmet) {
	const pm_settings *own = &client->settings;
	const uint32_t reserved = pm_load_relaxed(&client->super->entries_reserved), limit = pm_max_objects(client);
	if (own->flags == 0)
		return;
	if (stated->capacity == own->capacity && own->capacity != 0 && own->capacity != own->first_capacity &&
	    own->capacity != pm_capacity(client) && (own->flags & PM_SETTINGS_RESIZED) == 0)
		note(unmet, "capacity is %llu bytes, not %llu", (unsigned long long)pm_capacity(client),
		     (unsigned long long)stated->capacity);
	if (stated->objects != 0 && (stated->objects != own->objects || limit < own->objects || limit < reserved))
		note(unmet, "maxObjects is %u, not %u", limit < reserved ? reserved : limit, stated->objects);
	if (stated->clients != 0 && stated->clients != pm_client_limit(client))
		note(unmet, "maxClients is %u, not %u", pm_client_limit(client), stated->clients);
	if ((stated->flags & PM_EVICTION_FLAGS & ~own->flags) != 0)
		note(unmet, "eviction is \"%s\"", (own->flags & PLASMID_OPEN_LRU) != 0 ? "lru" : "sieve");
	if (spill_yields(client, options))
		note(unmet, "spill is off");
}

static int32_t adopt_locked(pm_client *client, const plasmid_options *options, const pm_settings *stated,
                            pm_client *draft) {
	int32_t r = pm_lock(client);
	if (r != 0)
		return r;
	r = check_conflicts(client, options, stated->capacity);
	if (r == 0 && has_work(client, options, stated))
		r = adopt(client, options, stated, draft);
	pm_unlock(client);
	return r;
}

int32_t pm_adopt_options(pm_client *client, const plasmid_options *options, char unmet[PM_UNMET_BYTES]) {
	const pm_settings stated = pm_settings_stated(options);
	unmet[0] = 0;
	if ((stated.flags | stated.capacity | stated.objects | stated.clients | options->spill_count) == 0)
		return 0;
	const bool is_stale = pm_settings_are_stale(client) ||
	                      pm_load(&client->super->capacity) != pm_load_relaxed(&client->size.capacity_word);
	int32_t r;
	if (is_stale || has_work(client, options, &stated)) {
		pm_client *draft = calloc(1, sizeof *draft);
		if (draft == NULL)
			return pm_fail(PLASMID_E_NO_MEMORY, "no memory for a client");
		r = adopt_locked(client, options, &stated, draft);
		pm_segment_leave_spill(draft);
		free(draft);
	} else {
		r = check_conflicts(client, options, stated.capacity);
	}
	if (r == 0)
		describe_unmet(client, options, &stated, unmet);
	return r;
}
