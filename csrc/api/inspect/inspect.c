/* inspect.c - statistics, descriptions of objects, consistency checks, trimming, and test hooks. */
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "recovery/verify.h"
#include "heap/heap.h"
#include "base/failpoint.h"
#include "recovery/truncation.h"
#include "base/error.h"
#include "base/racy.h"
#include "api/inspect/inspect.h"
#include "object/holders/holder_bits.h"
#include "object/table/name_index.h"
#include "segment/layout/entry.h"
#include "segment/settings/capacity.h"
#include "segment/lock/lock.h"
#include "object/table/payload_sum.h"
#include "object/holders/pin.h"
#include "platform/time/clock.h"
#include "platform/threads/futex.h"
#include "object/space/quota.h"
#include "recovery/reap.h"
#include "object/space/stray_pages.h"
#include "object/space/trim.h"
#include "object/table/object_table.h"
#include "object/holders/token.h"
#include "spill/files/file_table.h"
#include "api/store.h"
#include "segment/settings/settings.h"

#define CHECKED_AT_ONCE 16384u /* a check of this many slots takes a few milliseconds */
#define CHECK_ATTEMPTS 4u
#define CHECK_STEP 2048u /* slots checked per critical section */

static uint32_t clients_of(const pm_client *client) {
	uint32_t count = 0;
	for (uint32_t i = 0; i < client->plan.max_clients; i++)
		count += pm_load_relaxed(&client->records[i].state) == PM_CLIENT_ACTIVE;
	return count;
}

/* Returns the size in granules of the largest possible allocation. That is either the largest free extent, or the free
 * space at the end of the heap once the heap has grown fully. */
static uint32_t largest(const pm_client *client) {
	const pm_superblock *super = client->super;
	uint32_t free = pm_heap_largest(&super->heap, client->nodes);
	uint32_t top = pm_heap_top(client->nodes) + (pm_heap_granules(client) - super->committed);
	return free > top ? free : top;
}

static void add_spill(const pm_client *client, plasmid_stats *stats) {
	const pm_spill *spill = client->spill;
	stats->spilled_total = spill->spilled_total;
	stats->restored_total = spill->restored_total;
	stats->spilled_bytes = spill->spilled_bytes;
	stats->disk_bytes = spill->disk_bytes;
	stats->spilled = spill->spilled;
	stats->spill_directories = client->plan.spill_directories;
	for (uint32_t i = 1; i < PM_SPILL_FILES; i++)
		stats->spill_files += client->spill_files[i].state != PM_FILE_FREE;
}

PLASMID_API int32_t plasmid_stats_of(plasmid_store *store, plasmid_stats *stats) {
	pm_client *client = store->client;
	/* The notifier thread may be unmapping the segment of a closed store. */
	if (pm_load_relaxed(&store->closed) == 0)
		pm_truncation_check(client);
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	pm_drain_released(client, PM_DRAIN_MANY);
	const pm_superblock *super = client->super;
	const pm_client_record *record = &client->records[client->slot];
	const uint64_t committed = pm_committed_bytes(client) + pm_stray_bytes(client);
	*stats = (plasmid_stats){
			.capacity = pm_capacity(client),
			.committed = committed < pm_capacity(client) ? committed : pm_capacity(client),
			.used = pm_to_bytes(client, super->heap.used),
			.largest = pm_to_bytes(client, largest(client)),
			.metadata = pm_metadata_bytes(client),
			.file = pm_file_length(client),
			.sealed_total = super->sealed_total - pm_slots_preallocated(client),
			.evicted_total = super->evicted_total,
			.freed_total = super->freed_total,
			.recovered_total = super->recovered,
			.reaped_total = super->reaped,
			.quarantined_total = super->quarantined,
			.quota = pm_to_bytes(client, client->quota),
			.charged = pm_to_bytes(client, pm_charged(record)),
			.forced_collections = pm_load_relaxed(&record->gc_count[1]),
			.forced_collection_ms = (pm_load_relaxed(&record->gc_us[1]) + 999) / 1000,
			.forced_young_collections = pm_load_relaxed(&record->gc_count[0]),
			.forced_young_collection_ms = (pm_load_relaxed(&record->gc_us[0]) + 999) / 1000,
			.objects = super->objects - super->pin_records - pm_slots_preallocated(client),
			.evictable = super->evictable,
			.max_objects = pm_max_objects(client),
			.max_clients = pm_client_limit(client),
			.clients = clients_of(client),
			.leases = client->held.leased - pm_unused_objects(client),
			.handles = client->held.handled,
			.tokens = client->tokens.live,
			.subscribers = super->subscribers,
			.checksums = pm_sums_enabled(client),
	};
	if (client->spill != NULL)
		add_spill(client, stats);
	pm_exit_call(store);
	stats->handles += pm_inline_handles_added(client);
	return 0;
}

/* The lock's holder may be changing the counters, which only makes the estimate stale. */
PM_RACY PLASMID_API int32_t plasmid_fill(plasmid_store *store) {
	const int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	const pm_client *client = store->client;
	const uint32_t objects = client->super->objects;
	const double table = (double)objects / pm_max_objects(client);
	const double heap = (double)client->super->heap.used / pm_heap_granules(client);
	const double share = table > heap ? table : heap;
	store->exchange->buffers = objects;
	return (int32_t)((share < 1 ? share : 1) * (1 << 30));
}

void pm_describe(const pm_client *client, uint32_t slot, plasmid_object_row *row) {
	const pm_entry *entry = pm_entry_at(client, slot);
	uint32_t creator = pm_word_creator(pm_load(&entry->word));
	memset(row, 0, offsetof(plasmid_object_row, name));
	row->creator_namespace = 0;
	pm_ref_of(client, slot, &row->ref);
	row->state = pm_state_of(entry);
	row->bytes = entry->bytes;
	row->extent = entry->node != 0 ? pm_to_bytes(client, client->nodes[pm_own_node(client, slot, entry->node)].size) : 0;
	row->made_ms = (uint64_t)entry->made_s * 1000u;
	row->name_order = (uint32_t)entry->name_order;
	row->pins = pm_pins_of(client, slot);
	row->contained = entry->contained;
	row->references = entry->references;
	row->leases = pm_lease_clients(client, slot);
	row->handles = pm_handle_clients(client, slot);
	if (creator != 0 && pm_load(&pm_creator_of(client, pm_load(&entry->word))->epoch) == entry->creator_epoch) {
		const plasmid_process process = pm_process_of(client, pm_creator_of(client, pm_load(&entry->word)));
		row->creator = process.pid;
		row->creator_namespace = process.pid_namespace;
	}
	row->mine = (client->held.leases[slot] > 0 && row->state != PLASMID_CREATED ? PLASMID_MINE_LEASED : 0) |
	            (pm_load_relaxed(&client->held.handles[slot]) > 0 ? PLASMID_MINE_HANDLED : 0) |
	            (creator == client->slot + 1 && entry->creator_epoch == client->epoch ? PLASMID_MINE_MADE : 0) |
	            (pm_entry_plain_pins(entry) > 0 ? PLASMID_PINNED : 0) |
	            (pm_entry_pinned_by_name(entry) ? PLASMID_PINNED_BY_NAME : 0);
	if (entry->named) {
		row->name_bytes = entry->name_bytes;
		memcpy(row->name, pm_name_of(client, entry), entry->name_bytes);
	}
}

/* Checks the store without keeping others from the lock for long. Sets *locked to false if it cannot be taken again. */
static int32_t check_politely(pm_client *client, bool *locked) {
	if (client->super->entries_used <= CHECKED_AT_ONCE)
		return pm_verify(client);
	/* Totals can only be verified in one critical section. A few attempts outlast an occasional waiter. */
	for (uint32_t step = 0, from = 1; from <= client->super->entries_used; step++) {
		int32_t r;
		if (step < CHECK_ATTEMPTS) {
			r = pm_verify_unless_awaited(client);
			if (r != PM_VERIFY_INTERRUPTED)
				return r;
		} else {
			r = pm_verify_slots(client, from, from + CHECK_STEP);
			if (r != 0)
				return r;
			from += CHECK_STEP;
		}
		r = pm_lock_yield(client);
		*locked = r == 0;
		if (r != 0)
			return r;
	}
	return 0;
}

static int32_t check(plasmid_store *store, bool at_once, bool repairs) {
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	bool locked = true;
	r = at_once ? pm_verify(store->client) : check_politely(store->client, &locked);
	if (!locked)
		return r;
	if (r == PLASMID_E_CORRUPT && repairs)
		pm_store(&store->client->super->damaged, 1); /* makes the next call repair the store */
	pm_unlock(store->client);
	return r;
}

PLASMID_API int32_t plasmid_check(plasmid_store *store) {
	return check(store, false, true);
}

PLASMID_API int32_t plasmid_check_at_once(plasmid_store *store) {
	return check(store, true, true);
}

PLASMID_API int32_t plasmid_verify(plasmid_store *store) {
	return check(store, true, false);
}

PLASMID_API int64_t plasmid_trim_bytes(plasmid_store *store) {
	pm_trim trim = {0};
	const int32_t reaped = plasmid_reap(store);
	if (reaped < 0)
		return reaped;
	for (;;) {
		int32_t r = pm_enter_call(store);
		if (r != 0)
			return r;
		r = pm_trim_step(store->client, &trim);
		pm_exit_call(store);
		if (r <= 0)
			return r < 0 ? r : (int64_t)trim.bytes;
		pm_lock_await_handoff(store->client);
	}
}

PLASMID_API int32_t plasmid_reap(plasmid_store *store) {
	int32_t r = pm_usable(store);
	if (r == 0)
		r = pm_reap_dead(store->client);
	/* Remove the spill files that the dead clients were writing. */
	if (r > 0 && store->client->spill != NULL)
		pm_file_table_remove_dead(store->client);
	return r;
}

PLASMID_API int32_t plasmid_client_id(plasmid_store *store) {
	int32_t r = pm_usable(store);
	return r != 0 ? r : (int32_t)store->client->lock_word;
}

PLASMID_API int32_t plasmid_client_process(plasmid_store *store, uint32_t id, plasmid_process *process) {
	const pm_client *client = store->client;
	int32_t r = pm_usable(store);
	if (r == 0)
		*process = pm_process_of(client, pm_word_alive(client, id) ? &client->records[(id >> 20) - 1] : NULL);
	return r;
}

PLASMID_API int32_t plasmid_test_hold_lock(plasmid_store *store, uint32_t ms) {
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	uint32_t word = 0;
	uint64_t end = pm_monotonic_ns() + (uint64_t)ms * 1000000u;
	for (uint64_t now = pm_monotonic_ns(); now < end; now = pm_monotonic_ns())
		pm_futex_wait(&word, 0, end - now);
	pm_exit_call(store);
	return 0;
}

PLASMID_API int32_t plasmid_test_crash_at(const char *point, uint32_t nth) {
	return pm_failpoint_set(point, nth);
}

PLASMID_API const uint32_t *plasmid_write_fault_count(plasmid_store *store) {
	return &store->client->views.cow_count;
}
