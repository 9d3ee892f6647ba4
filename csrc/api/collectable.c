/* collectable.c - lets a binding collect garbage before the store takes more memory. */
#include "api/store.h"
#include "object/holders/collectable.h"
#include "object/space/free_pages.h"
#include "platform/futex.h"
#include "segment/waiters.h"

PLASMID_API int32_t plasmid_collectable_changes(plasmid_store *store) {
	int32_t r = pm_usable(store);
	return r != 0 ? r : (int32_t)(pm_load(&store->client->super->collectable_changes) & INT32_MAX);
}

PLASMID_API int32_t plasmid_collectable(plasmid_store *store, uint32_t own) {
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	uint64_t kib = pm_to_bytes(store->client, pm_collectable_granules(store->client, own != 0)) >> 10;
	return kib < INT32_MAX ? (int32_t)kib : INT32_MAX;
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
