#include "recovery/truncation.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "segment/settings/capacity.h"
#include "segment/pages/chunk_map.h"
#include "segment/views/copy_on_write.h"
#include "segment/client/descriptors.h"
#include "segment/lock/lock.h"
#include "segment/layout/table_offsets.h"
#include "platform/cpu/atomic.h"
#include "platform/time/clock.h"
#include "platform/memory/memory.h"
#include "platform/memory/page.h"
#include "segment/wait/waiters.h"

#define MAX_FAULTS 10000u
#define PAUSE_NS 1000000
#define MAX_PAUSES 2000u
#define MAX_STAT_ATTEMPTS 8u

/* Stats the store's file. Retries if the result describes a different file, which happens if another thread closed the
 * descriptor and its number was reused just before the stat. */
static bool stat_file(const pm_client *client, pm_file_info *info) {
	for (uint32_t i = 0; i < MAX_STAT_ATTEMPTS; i++) {
		if (pm_file_stat(pm_store_fd(client), info) != 0)
			return false;
		if (info->id.device == client->file.device && info->id.inode == client->file.inode)
			return true;
	}
	return false;
}

/* Waits until no thread of this process holds the store's lock. The caller has already disabled the client, so no
 * thread can acquire the lock again. Returns false on timeout. */
static bool wait_for_release(const pm_client *client) {
	for (uint32_t i = 0; i < MAX_PAUSES; i++) {
		if (pm_load(&client->lock_thread) == 0)
			return true;
		pm_sleep_ns(PAUSE_NS);
	}
	return false;
}

static bool is_spare_row(const pm_client *client, uint64_t at) {
	pm_range ranges[PM_TABLE_RANGES];
	const uint32_t count = pm_plan_spare_ranges(&client->plan, pm_load(&client->super->entries_reserved),
	                                            pm_load(&client->super->nodes_reserved), ranges);
	for (uint32_t i = 0; i < count; i++)
		if (at >= ranges[i].from && at < ranges[i].to)
			return true;
	return false;
}

/* Handles a lock-free read of a page that was returned to the system, by mapping zeros over the page. Returns false
 * if it mapped nothing. This never hides an object that another thread is leasing at the same time: either that thread
 * waits for `hole_faults` to reach 0, or the object's pages were reserved before this function checked them. */
static bool map_hole(const pm_mapping *mapping, uint64_t at) {
	pm_client *client = mapping->client;
	const bool is_table = mapping->kind == PM_MAPPING_FILE;
	pm_store(&client->truncation.hole_seen, 1);
	pm_add(&client->truncation.hole_faults, 1);
	if (is_table) {
		pm_table_holes_note(client);
		pm_fence();
	}
	pm_fence_after_update();
	bool hole =
			is_table ? is_spare_row(client, at) : pm_granule_missing(client, pm_to_granules(client, at - mapping->at));
	uintptr_t page = (mapping->address + (at - mapping->at)) & ~(uintptr_t)(pm_page_bytes() - 1);
	if (hole)
		hole = pm_memory_zero_at((void *)page, pm_page_bytes(), is_table ? PM_ACCESS_WRITE : PM_ACCESS_READ) == 0;
	pm_add(&client->truncation.hole_faults, UINT32_MAX);
	return hole;
}

/* Maps zero pages over the part of the file that was cut off, from offset `from`. `truncation.at` is the offset at
 * which zero pages already begin; the thread that lowers it maps the new part. */
static bool map_truncated(pm_client *client, uint64_t from, uint64_t tables_end) {
	if (from < tables_end && !wait_for_release(client))
		return false;
	uint64_t to = pm_load(&client->truncation.at);
	while (from < to)
		if (pm_cas(&client->truncation.at, &to, from))
			return pm_mappings_zero(client, from, to < pm_file_length(client) ? to : pm_file_length(client));
	return true; /* another thread has mapped this range, or is doing so */
}

bool pm_truncation_handle_fault(const pm_mapping *mapping, uintptr_t address) {
	if (mapping->kind == PM_MAPPING_DISK)
		return pm_mapping_zero_page(mapping, address);
	pm_client *client = mapping->client;
	uint64_t at = mapping->at + (address - mapping->address), page = at & ~(pm_page_bytes() - 1);
	pm_file_info info;
	uint64_t length = pm_file_length(client); /* read before the stat, since the file may grow in between */
	if (!stat_file(client, &info))
		return false;
	bool truncated = info.bytes < length;
	const bool may_be_hole =
			mapping->kind == PM_MAPPING_HEAP || mapping->kind == PM_MAPPING_PEEK ||
			(mapping->kind == PM_MAPPING_FILE && at >= client->plan.names_at && is_spare_row(client, at));
	if (!truncated && may_be_hole && map_hole(mapping, at))
		return true;
	/* Retry the access if the page exists again or soon will: the file may have grown, or another thread may be mapping
	 * zeros there. */
	bool transient = !truncated || page >= pm_load(&client->truncation.at);
	if (transient && pm_add(&client->truncation.faults, 1) < MAX_FAULTS) {
		pm_thread_yield();
		return true;
	}
	pm_refuse(client);
	if (pm_lock_held_here(client))
		return false;
	if (transient && mapping->kind == PM_MAPPING_FILE && at < pm_plan_tables_end(&client->plan) &&
	    !wait_for_release(client))
		return false;
	if (transient)
		return pm_mappings_zero(client, page, page + pm_page_bytes());
	return map_truncated(client, pm_align(info.bytes, pm_page_bytes()), pm_plan_tables_end(&client->plan));
}

/* Returns whether the deepest existing part of the store's path is on the store's file system. */
static bool is_mounted(const pm_client *client) {
	char path[PATH_MAX + 2];
	pm_file_info info;
	snprintf(path, PATH_MAX, "%s", client->file.path);
	for (char *slash; (slash = strrchr(path, '/')) != NULL; *slash = 0) {
		memcpy(slash, "/.", 3); /* follows a symbolic link */
		if (pm_file_stat_at(PM_WORKING_DIRECTORY, path, &info) == 0)
			return info.id.device == client->file.device;
	}
	return false;
}

/* Returns whether the store's file has been renamed. A mount or unmount does not count, because other processes may still
 * find the file at its path. Always false for a relative path, because the working directory may have changed. */
static bool was_moved(const pm_client *client) {
	return client->file.path[0] == '/' &&
	       pm_file_is_at(pm_client_file_id(client), PM_WORKING_DIRECTORY, client->file.path) == 0 && is_mounted(client);
}

void pm_truncation_check(pm_client *client) {
	pm_file_info info;
	uint64_t length = pm_file_length(client); /* read before the stat, since the file may grow in between */
	if (pm_load(&client->refused) != 0 || !stat_file(client, &info))
		return;
	if (info.bytes < length || client->super->plan.magic != PM_MAGIC) {
		pm_refuse(client);
	} else if (pm_load(&client->super->destroyed) != PM_DESTROYED && (info.links == 0 || was_moved(client))) {
		pm_store(&client->super->destroyed, PM_DESTROYED);
		pm_wake_all(client);
	}
}
