/* resize.c - grows a store while it is in use; see segment/settings/capacity.h.
 *
 *   1. Extend the file. After a crash here, the next resize reuses the extension.
 *   2. Publish the capacity with a single store. Each process notices when it next takes the lock.
 *   3. Raise the heap's maximum. After a crash, the rebuild does this.
 *
 * All steps run under the lock, so concurrent resizes cannot undo each other. They are fast, because the new part of
 * the heap is not backed by memory yet. */
#include "api/open/resize.h"

#include "base/failpoint.h"
#include "platform/files/file.h"
#include "api/store.h"
#include "segment/settings/capacity.h"
#include "segment/client/descriptors.h"
#include "segment/layout/table_offsets.h"
#include "segment/wait/waiters.h"
#include "object/space/free_pages.h"
#include "object/space/table_pages.h"
#include "process/segment_plan.h"
#include "segment/settings/settings.h"

#define MIB(bytes) ((unsigned long long)(bytes) >> 20)

/* Returns the record of a live client whose mapping is too small for `capacity`, or NULL. */
static const pm_client_record *limited_client(const pm_client *client, uint64_t capacity) {
	for (uint32_t i = 0; i < client->plan.max_clients; i++) {
		const pm_client_record *record = &client->records[i];
		if (pm_load(&record->state) != PM_CLIENT_FREE && record->mapped < pm_to_granules(client, capacity) &&
		    pm_client_alive(client, i, pm_load(&record->epoch)))
			return record;
	}
	return NULL;
}

static int32_t allowed(const pm_client *client, uint64_t capacity) {
	if (capacity < pm_capacity(client))
		return pm_fail(PLASMID_E_CAPACITY, "the store cannot shrink: its capacity is %llu bytes, but %llu were requested",
		               (unsigned long long)pm_capacity(client), (unsigned long long)capacity);
	if (capacity > client->plan.capacity_limit)
		return pm_fail(PLASMID_E_CAPACITY,
		               "the store was created with %llu MiB and can grow to %llu MiB, not to %llu MiB. `plasmid save` and "
		               "`plasmid load` move its objects to a larger store",
		               MIB(pm_smallest_capacity(client)), MIB(client->plan.capacity_limit), MIB(capacity));
	const plasmid_process limited = pm_process_of(client, limited_client(client, capacity));
	if (limited.pid != 0)
		return pm_fail(
				PLASMID_E_CAPACITY,
				"process %u%s has the store open, and its address space is limited (ulimit -v): the store cannot grow "
				"until that process closes it",
				limited.pid, pm_pid_suffix(limited));
	return 0;
}

int32_t pm_check_file_system(const pm_client *client, uint64_t capacity) {
	uint64_t total, available;
	if (pm_file_space(pm_store_fd(client), &total, &available) != 0 || total == 0 || capacity <= total)
		return 0;
	return pm_fail(PLASMID_E_NO_SPACE, "the file system of %s holds %llu MiB in all, a store of %llu MiB cannot fit",
	               client->file.path, MIB(total), MIB(capacity));
}

/* Extends the file if needed; never shrinks it. */
static int32_t extend_file(const pm_client *client, uint64_t capacity) {
	uint64_t bytes = client->plan.heap_at + capacity;
	pm_file_info info;
	/* Use a private descriptor: other code may close the store's by mistake, and ftruncate would then truncate another
	 * file. */
	int file = pm_file_reopen(pm_store_fd(client));
	if (file < 0)
		return pm_fail_errno("opening the store's file again");
	int32_t r = pm_file_stat(file, &info) == 0 ? 0 : pm_fail_errno("reading the status of the store's file");
	if (r == 0 && (info.id.device != client->file.device || info.id.inode != client->file.inode))
		r = pm_descriptor_lost(client);
	if (r == 0)
		r = pm_check_file_system(client, capacity);
	if (r == 0 && pm_heap_is_last(&client->plan) && info.bytes < bytes && pm_file_resize(file, bytes) != 0)
		r = pm_fail_errno("extending the store's file");
	pm_fd_close(file);
	return r;
}

static void publish(pm_client *client, uint64_t capacity) {
	pm_store(&client->super->capacity, pm_capacity_word(&client->plan, capacity));
	PM_FAILPOINT("resize:published");
	pm_capacity_set(client, capacity);
	client->super->heap.maximum = pm_heap_granules(client);
	pm_notify_all(client); /* clients may be waiting for space */
}

int32_t pm_grow(pm_client *client, uint64_t capacity) {
	int32_t r = allowed(client, capacity);
	if (r != 0 || capacity == pm_capacity(client))
		return r;
	r = extend_file(client, capacity);
	if (r != 0)
		return r;
	PM_FAILPOINT("resize:extended");
	publish(client, capacity);
	return 0;
}

int32_t pm_shrink(pm_client *client, uint64_t capacity) {
	if (capacity < client->plan.capacity || client->super->queued != 0 ||
	    !pm_free_pages_limit(client, pm_to_granules(client, capacity)))
		return PLASMID_E_CAPACITY;
	pm_trims_count(client); /* another process may be reserving pages beyond the new end */
	publish(client, capacity);
	return 0;
}

int32_t pm_mark_grown(pm_client *client, bool is_grown) {
	pm_settings next = client->settings;
	next.flags = is_grown ? next.flags | PM_SETTINGS_GROWN : next.flags & ~PM_SETTINGS_GROWN;
	if (next.flags == client->settings.flags)
		return 0;
	pm_settings_write(client->super, &next);
	return client->refresh_settings(client);
}

PLASMID_API int32_t plasmid_resize(plasmid_store *store, uint64_t capacity) {
	int32_t r = pm_check_capacity(capacity);
	if (r == 0)
		r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = pm_grow(store->client, pm_align(capacity, PM_PAGE));
	if (r == 0)
		r = pm_mark_grown(store->client, false);
	pm_exit_call(store);
	return r;
}
