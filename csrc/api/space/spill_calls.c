/* spill_calls.c - the public functions for spilling, restores and compaction. */
#include "base/error.h"
#include "platform/time/clock.h"
#include "spill/read/restore.h"
#include "spill/write/evict_to_disk.h"
#include "spill/io_thread.h"
#include "spill/files/compaction.h"
#include "api/store.h"
#include "api/wait/watches.h"
#include "segment/settings/settings.h"

PLASMID_API int32_t plasmid_spill(plasmid_store *store, uint64_t bytes) {
	int32_t r = pm_usable(store);
	/* Spilling frees no slots, so it cannot help if the table is full. */
	if (r != 0 || store->client->shortage.wanted == PM_WANTED_SLOT || !pm_spills(store->client))
		return r;
	return pm_spill_evict_to_disk(store->client, bytes);
}

PLASMID_API int32_t plasmid_overflow_results(plasmid_store *store, uint64_t bytes) {
	int32_t r = pm_usable(store);
	return r != 0 || pm_spills(store->client) ? r : pm_spill_evict_to_disk(store->client, bytes);
}

PLASMID_API int32_t plasmid_overflow_age(plasmid_store *store) {
	const uint32_t at = pm_usable(store) == 0 ? pm_load_relaxed(&store->client->super->file_ms) : 0;
	const uint32_t age = ((uint32_t)pm_monotonic_ms() | 1) - at;
	return at == 0 || age > INT32_MAX ? INT32_MAX : (int32_t)age;
}

static int32_t may_restore(const plasmid_store *store) {
	int32_t r = pm_usable(store);
	/* A read without the lock may have found a spilled object before this process has learned that the store spills. */
	if (r == 0 && pm_settings_are_stale(store->client) && (r = pm_lock(store->client)) == 0)
		pm_unlock(store->client);
	return r != 0 || store->client->spill != NULL ? r : pm_fail(PLASMID_E_INVALID, "the store does not spill");
}

PLASMID_API int32_t plasmid_restore(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                    uint32_t timeout_ms) {
	const uint32_t id[4] = {a, b, c, d};
	int32_t r = may_restore(store);
	return r != 0 ? r : pm_spill_restore(store->client, slot, id, (uint64_t)timeout_ms * 1000000u);
}

PLASMID_API int32_t plasmid_restore_begin(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                          uint32_t d) {
	const uint32_t id[4] = {a, b, c, d};
	int32_t r = may_restore(store);
	if (r != 0)
		return r;
	pm_watch_anything(store);
	return pm_io_thread_order(store->client, store->index, slot, id);
}

PLASMID_API int32_t plasmid_restore_poll(plasmid_store *store, uint32_t order) {
	int32_t r = may_restore(store);
	if (r != 0)
		return r;
	pm_watch_anything(store);
	return pm_io_thread_poll(store->client, store->index, order);
}

PLASMID_API int32_t plasmid_restore_end(plasmid_store *store, uint32_t order) {
	int32_t r = may_restore(store);
	if (r == 0)
		pm_io_thread_end_order(store->client, store->index, order);
	return r;
}

PLASMID_API int32_t plasmid_compact(plasmid_store *store) {
	int32_t r = pm_usable(store);
	return r != 0 ? r : pm_spill_compact(store->client, true);
}

PLASMID_API int32_t plasmid_spill_options(plasmid_store *store, uint64_t *sizes) {
	_Static_assert(PM_SPILL_DIRECTORIES * PM_SPILL_PATH <= PLASMID_DATA_BYTES, "the paths must fit");
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	const pm_spill *own = &store->client->spill_settings;
	for (uint32_t i = 0; i < PM_SPILL_DIRECTORIES && own->directories[i][0] != 0; i++) {
		const size_t bytes = strlen(own->directories[i]) + 1;
		memcpy(store->exchange->data + r, own->directories[i], bytes);
		r += (int32_t)bytes;
	}
	sizes[0] = own->limit;
	sizes[1] = own->file_bytes;
	pm_exit_call(store);
	return r;
}

PLASMID_API int32_t plasmid_spills(plasmid_store *store) {
	pm_settings settings;
	if (pm_usable(store) != 0)
		return 0;
	if (pm_spills(store->client))
		return 1;
	return pm_settings_are_stale(store->client) && pm_settings_read(store->client->super, &settings) &&
	       pm_settings_spill(&settings);
}
