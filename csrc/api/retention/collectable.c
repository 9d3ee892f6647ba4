/* collectable.c - lets a binding collect garbage before the store takes more memory, and counts its collections. */
#include "api/store.h"
#include "object/holders/collectable.h"
#include "object/space/free_pages.h"
#include "object/space/table_pages.h"
#include "platform/threads/futex.h"
#include "segment/layout/entry.h"
#include "segment/wait/waiters.h"

PLASMID_API int32_t plasmid_collectable_changes(plasmid_store *store) {
	int32_t r = pm_usable(store);
	return r != 0 ? r : (int32_t)(pm_load(&store->client->super->collectable_changes) & INT32_MAX);
}

PLASMID_API int32_t plasmid_collectable(plasmid_store *store, uint32_t held_by) {
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	const bool is_exact = (held_by & PLASMID_HELD_EXACTLY) != 0;
	held_by &= ~(uint32_t)PLASMID_HELD_EXACTLY;
	const pm_holder_filter filter = {.own = held_by == PLASMID_HELD_HERE ||
	                                        (held_by == PLASMID_HELD_RUNNING && pm_other_threads(store) > 0),
	                                 .others = held_by != PLASMID_HELD_HERE,
	                                 .skips_stopped = held_by == PLASMID_HELD_RUNNING,
	                                 .is_exact = is_exact};
	uint64_t kib = pm_to_bytes(store->client, pm_collectable_granules(store->client, filter)) >> 10;
	return kib < INT32_MAX ? (int32_t)kib : INT32_MAX;
}

PLASMID_API int32_t plasmid_capacity_mib(plasmid_store *store) {
	int32_t r = pm_usable(store);
	return r != 0 ? r : (int32_t)(pm_capacity(store->client) >> 20);
}

PLASMID_API int32_t plasmid_count_collection(plasmid_store *store, uint32_t is_full, uint32_t microseconds) {
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	pm_client_record *record = &store->client->records[store->client->slot];
	pm_add(&record->gc_us[is_full != 0], microseconds);
	pm_add(&record->gc_count[is_full != 0], 1);
	return 0;
}

PLASMID_API int32_t plasmid_forced_collections(plasmid_store *store, plasmid_gc_row *rows, uint32_t limit) {
	const pm_client *client = store->client;
	uint32_t count = 0;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	for (uint32_t i = 0; i < client->plan.max_clients && count < limit; i++) {
		const pm_client_record *record = &client->records[i];
		if (pm_load(&record->state) != PM_CLIENT_ACTIVE)
			continue;
		const plasmid_process process = pm_process_of(client, record);
		rows[count++] = (plasmid_gc_row){.full_us = pm_load_relaxed(&record->gc_us[1]),
		                                 .young_us = pm_load_relaxed(&record->gc_us[0]),
		                                 .full = pm_load_relaxed(&record->gc_count[1]),
		                                 .young = pm_load_relaxed(&record->gc_count[0]),
		                                 .pid = process.pid,
		                                 .pid_namespace = process.pid_namespace};
	}
	pm_exit_call(store);
	return (int32_t)count;
}

static int32_t fits_resident(plasmid_store *store, uint64_t bytes) {
	pm_client *client = store->client;
	uint32_t start;
	int32_t r = pm_enter_briefly(store);
	if (r != 0)
		return r;
	uint32_t page = client->plan.page;
	r = bytes <= pm_capacity(client) &&
	    pm_free_pages_find(client, pm_to_granules(client, pm_align(bytes, page)), pm_page_granules(client), &start) != 0;
	pm_exit_call(store);
	return r;
}

PLASMID_API int32_t plasmid_await_resident(plasmid_store *store, uint64_t bytes, uint32_t timeout_ms) {
	pm_client *client = store->client;
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	/* Start watching before the check, so that space freed after it ends the wait. */
	uint32_t *wake = &client->records[client->slot].wake, seen = pm_load(wake);
	if (timeout_ms != 0)
		pm_wait_register_space(client);
	r = fits_resident(store, bytes);
	if (r != 0)
		return r;
	pm_wake_notifiers(client);
	if (timeout_ms != 0)
		pm_futex_wait(wake, seen, (uint64_t)timeout_ms * 1000000u);
	return 0;
}
