#include "process/segment.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/error.h"
#include "base/failpoint.h"
#include "heap/heap.h"
#include "object/table/name_index.h"
#include "object/space/growth.h"
#include "platform/cpu/atomic.h"
#include "platform/files/bytelock.h"
#include "platform/time/clock.h"
#include "platform/files/file.h"
#include "platform/memory/memory.h"
#include "platform/process/process.h"
#include "platform/process/random.h"
#include "process/migrate/migrate.h"
#include "process/segment_plan.h"
#include "process/segment_settings.h"
#include "process/sharing.h"
#include "process/store_directory.h"
#include "segment/settings/capacity.h"
#include "segment/client/descriptors.h"
#include "segment/layout/fingerprint.h"
#include "segment/pages/map_for_write.h"
#include "segment/layout/table_offsets.h"
#include "segment/views/copy_on_write.h"
#include "segment/views/idle_mappings.h"
#include "segment/views/mapping_table.h"
#include "segment/wait/waiters.h"
#include "spill/directories/directories.h"
#include "segment/settings/settings.h"

#define LOCK_TIMEOUT_MS 5000u
#define MAX_ATTEMPTS 64 /* bounds retries when open races with another process's create or destroy */

/* ---- mapping ---------------------------------------------------------------------------------- */

static void bind_pointers(pm_client *client) {
	const pm_plan *plan = &client->plan;
	client->records = (pm_client_record *)(client->base + plan->clients_at);
	client->lanes = (pm_lane *)(client->base + plan->lanes_at);
	client->lane_tombstones = (pm_lane_tombstones *)(client->base + plan->tombstones_at);
	client->waits = (uint64_t *)(client->base + plan->waits_at);
	client->names = (uint32_t *)(client->base + plan->names_at);
	client->entries = (pm_entry *)(client->base + plan->entries_at);
	client->holder_bits = (uint64_t *)(client->base + plan->holder_bits_at);
	client->nodes = (pm_extent *)(client->base + plan->nodes_at);
	client->events = (pm_event *)(client->base + plan->events_at);
	client->promises = (pm_promise *)(client->base + plan->promises_at);
	client->promise_heads = (uint32_t *)(client->base + plan->promise_heads_at);
	client->sums = (uint64_t *)(client->base + plan->sums_at);
	pm_segment_bind_spill(client);
	client->heap_writable = client->base + plan->heap_at;
	client->truncation.last_table_byte = client->base + pm_plan_tables_end(plan) - 1;
}

static void unmap(pm_client *client) {
	if (client->heap != NULL)
		pm_memory_free((void *)(uintptr_t)client->heap, client->size.heap_mapped);
	if (client->heap_peek != NULL)
		pm_memory_free((void *)(uintptr_t)client->heap_peek, client->size.heap_mapped);
	if (client->base != NULL)
		pm_memory_free(client->base, pm_file_mapped(client));
	client->heap = client->heap_peek = NULL;
	client->base = NULL;
}

/* Maps the file, reserving address space for a heap of `capacity` bytes. */
static int32_t map_for(pm_client *client, uint64_t capacity) {
	const pm_plan *plan = &client->plan;
	client->size.heap_mapped = capacity;
	client->base = pm_memory_map(client->file.fd, 0, pm_file_mapped(client), PM_ACCESS_WRITE, PM_SHARED);
	if (client->base == NULL)
		return pm_fail_errno("mapping the store's file");
	client->heap = pm_memory_map(client->file.fd, plan->heap_at, capacity, PM_ACCESS_READ, PM_SHARED);
	if (client->heap != NULL)
		client->heap_peek = pm_memory_map(client->file.fd, plan->heap_at, capacity, PM_ACCESS_READ, PM_SHARED);
	return client->heap_peek != NULL ? 0 : pm_fail_errno("mapping the store's heap");
}

/* Maps the store's file. `capacity` is the heap size that the caller last read; another process may still grow the heap
 * before this client attaches. */
static int32_t map(pm_client *client, const pm_plan *plan, uint64_t capacity) {
	client->plan = *plan;
	client->settings = (pm_settings){0};
	client->records = NULL; /* stays NULL until everything is mapped */
	pm_capacity_set(client, capacity);
	int32_t r = pm_memory_limited() ? PLASMID_E_NO_MEMORY : map_for(client, plan->capacity_limit);
	if (r != 0) {
		unmap(client);
		r = map_for(client, capacity);
	}
	if (r != 0)
		return r;
	client->super = (pm_superblock *)client->base;
	client->truncation.at = UINT64_MAX;
	bind_pointers(client);
	if (!pm_map_for_write_open(client))
		return pm_fail_errno("allocating memory for a store's state");
	return pm_mappings_open(client);
}

void pm_segment_close(pm_client *client) {
	pm_segment_leave_spill(client);
	pm_idle_mappings_drop(client);
	pm_mappings_close(client);
	pm_cow_count_in_heap(client, -(int32_t)pm_load(&client->views.private_in_heap));
	pm_map_for_write_close(client);
	unmap(client);
	pm_descriptors_close(client);
}

bool pm_segment_destroy_if_unused(pm_client *client) {
	if (client->base == NULL || client->records == NULL || !pm_is_last_close(&client->plan, client->super) ||
	    pm_bytelock_take_all(client->file.fd, PM_GATE_AT, PM_ALL_LOCK_BYTES) != 0)
		return false;
	/* We hold the locks of all client slots, so no process has the store open. A process that is opening it right now
	 * will find it destroyed. */
	pm_segment_destroy(client);
	pm_bytelock_drop_all(client->file.fd, PM_GATE_AT, PM_ALL_LOCK_BYTES);
	return true;
}

int32_t pm_segment_abort_open(pm_client *client, int32_t error) {
	char detail[512];
	snprintf(detail, sizeof detail, "%s", plasmid_detail());
	const int32_t cause = plasmid_cause();
	pm_segment_destroy_if_unused(client);
	pm_segment_close(client);
	/* A file with the wrong owner or mode may be a good store, and its message has other advice. */
	bool is_invalid = error == PLASMID_E_BAD_SEGMENT && cause != EPERM;
	const char *advice = is_invalid ? ": check the file, and remove it if it does not belong there" : "";
	return pm_caused_by(cause, pm_fail(error, "%s%s", detail, advice));
}

/* Records the device, inode number and birth time of the store's file, which the caller has just opened or created. */
static int32_t identify(pm_client *client) {
	pm_file_id id;
	client->file.fd = pm_file_identify(client->file.fd, &id);
	if (client->file.fd < 0)
		return pm_fail_errno("checking the store's file");
	client->file.device = id.device;
	client->file.inode = id.inode;
	const uint64_t birth_ns = pm_file_birth_ns(client->file.fd);
	client->file.birth = birth_ns == 0 ? 0 : (uint32_t)pm_hash_add(0, birth_ns) | 1;
	return 0;
}

/* ---- creating -------------------------------------------------------------------------------- */

static int32_t too_large(uint64_t capacity, uint64_t total, const char *directory) {
	return pm_fail(PLASMID_E_NO_SPACE, "%s holds %llu MiB in all, a store of %llu MiB cannot fit", directory,
	               (unsigned long long)(total >> 20), (unsigned long long)(capacity >> 20));
}

/* Initializes a new, empty store. Other processes cannot open the file yet, because it does not have its final name. */
static int32_t initialize(pm_client *client, const plasmid_options *options, const pm_plan *plan,
                          const pm_settings *settings) {
	const uint64_t capacity = settings->first_capacity;
	if (pm_file_resize(client->file.fd, plan->heap_at + capacity) != 0)
		return pm_fail_errno("sizing the store's file");
	uint32_t entries = settings->first_objects < PM_FIRST_SLOTS ? settings->first_objects : PM_FIRST_SLOTS;
	uint32_t nodes = pm_max_nodes(plan->max_objects) < PM_FIRST_SLOTS ? pm_max_nodes(plan->max_objects) : PM_FIRST_SLOTS;
	uint64_t end = pm_plan_tables_end(plan);
	if (pm_file_reserve(client->file.fd, 0, plan->names_at) != 0 ||
	    pm_file_reserve(client->file.fd, end - PM_PAGE, end) != 0 || /* pm_lock reads the tables' last page */
	    pm_file_write(client->file.fd, plan, sizeof *plan, 0) != 0)
		return pm_fail_errno("reserving space for the store");
	if (plan->spill_at != 0 && pm_file_reserve(client->file.fd, plan->spill_at, plan->locations_at) != 0)
		return pm_fail_errno("reserving space for the store");
	int32_t r = map(client, plan, capacity);
	if (r == 0 && client->spill != NULL)
		r = pm_directories_parse(options, client->spill);
	if (r == 0 && client->spill != NULL)
		client->spill_settings = *client->spill;
	if (r == 0)
		r = pm_space_reserve_tables(client, 0, entries, 0, nodes);
	if (r != 0)
		return r;
	pm_superblock *super = client->super;
	super->entries_reserved = entries;
	super->nodes_reserved = nodes;
	super->event_next = 1;
	super->chunks.swept_ms = (uint32_t)pm_monotonic_ms();
	super->capacity = pm_capacity_word(plan, capacity);
	pm_heap_init(&super->heap, client->nodes, nodes, 0, pm_to_granules(client, capacity));
	pm_index_clear(client);
	pm_settings_write(super, settings);
	return pm_segment_load_settings(client);
}

/* Creates an unnamed file, which disappears if this process dies. If the file system does not support unnamed files,
 * creates one with a temporary name and writes that name to `temporary`. */
static int32_t create_file(int dir_fd, pm_client *client, char *temporary, size_t size) {
	uint64_t nonce;
	temporary[0] = 0;
	client->file.fd = pm_file_open(dir_fd, ".", PM_OPEN_TEMPORARY | PM_OPEN_WRITE);
	if (client->file.fd < 0 && (errno == EOPNOTSUPP || errno == EISDIR || errno == EINVAL)) {
		if (pm_random(&nonce, sizeof nonce) != 0)
			return pm_fail_errno("reading random bytes");
		snprintf(temporary, size, ".making-%016llx", (unsigned long long)nonce);
		client->file.fd =
				pm_file_open(dir_fd, temporary, PM_OPEN_WRITE | PM_OPEN_CREATE | PM_OPEN_EXCLUSIVE | PM_OPEN_NOFOLLOW);
	}
	if (client->file.fd < 0)
		return pm_fail_errno("creating the store's file");
	int32_t r = identify(client);
	if (r != 0)
		return r;
	return pm_file_make_private(client->file.fd) != 0 ? pm_fail_errno("setting the file's mode") : 0;
}

static int link_file(int dir_fd, const pm_client *client, const char *temporary) {
	const char *name = pm_store_file_name(client);
	return temporary[0] != 0 ? pm_file_link(dir_fd, temporary, name) : pm_file_link_open(client->file.fd, dir_fd, name);
}

/* Creates the store. The file gets its name only once it is fully initialized, so no process sees a partial store. Sets
 * *lost_race if another process created the store first. */
static int32_t create(const char *directory, int dir_fd, const plasmid_options *options, pm_client *client,
                      bool *lost_race) {
	pm_plan plan;
	pm_settings settings;
	uint64_t total, available;
	char temporary[32];
	/* A sandbox may hide the file system's size. In that case, lack of space is detected when the store grows. */
	if (pm_file_space(dir_fd, &total, &available) != 0)
		total = 0;
	int32_t r = pm_plan_describe(options, total, &plan, &settings);
	if (r != 0)
		return r;
	if (total != 0 && settings.first_capacity > total)
		return too_large(settings.first_capacity, total, directory);
	r = create_file(dir_fd, client, temporary, sizeof temporary);
	if (r == 0)
		r = initialize(client, options, &plan, &settings);
	PM_FAILPOINT("segment:initialized");
	if (r == 0 && link_file(dir_fd, client, temporary) != 0) {
		*lost_race = errno == EEXIST;
		r = pm_fail_errno("linking the store's file");
	}
	if (temporary[0] != 0)
		pm_file_remove(dir_fd, temporary);
	if (r == 0)
		r = pm_segment_create_spill(client, true);
	return r;
}

/* ---- opening an existing file ----------------------------------------------------------------- */

static int open_named(int dir_fd, const pm_client *client) {
	return pm_file_open(dir_fd, pm_store_file_name(client), PM_OPEN_WRITE | PM_OPEN_NOFOLLOW);
}

/* Converts an earlier release's store to this layout and sharing number, holding the directory lock. Other processes that
 * open the store meanwhile close its file and wait for that lock. Sets *retry on success. */
static int32_t take_over(pm_client *client, int dir_fd, bool *retry) {
	pm_store_directory locked;
	pm_fd_close(client->file.fd);
	client->file.fd = -1;
	int32_t r = pm_store_directory_lock(client, &locked);
	if (r != 0)
		return r;
	client->file.fd = open_named(dir_fd, client);
	if (client->file.fd >= 0)
		r = identify(client);
	if (client->file.fd >= 0 && r == 0)
		r = pm_migrate(client->file.fd, client->file.path, client->lock_timeout_ns);
	if (client->file.fd >= 0 && r == 0)
		r = pm_sharing_take_over(client->file.fd, client->file.path, client->lock_timeout_ns);
	*retry = r == 0;
	pm_store_directory_unlock(&locked);
	return r;
}

/* Validates and maps an existing store. Sets *retry if the caller must open the file again, because the store had been
 * destroyed or was just taken over. */
static int32_t open_existing(pm_client *client, int dir_fd, uint32_t flags, bool *retry) {
	const bool as_is = (flags & PLASMID_OPEN_AS_IS) != 0;
	pm_superblock super;
	int32_t r = identify(client);
	if (r == 0)
		r = pm_superblock_read(client->file.fd, &super);
	if (r == PLASMID_E_VERSION && pm_migrate_supports(&super.plan))
		return as_is ? pm_migrate_refuse(client->file.fd, client->file.path) : take_over(client, dir_fd, retry);
	if (r == 0 && super.plan.sharing != PM_SHARING && super.destroyed != PM_DESTROYED &&
	    (flags & PM_OPEN_ANY_SHARING) == 0)
		return as_is || super.plan.sharing > PM_SHARING
		           ? pm_sharing_refuse_store(client->file.fd, client->file.path, &super)
		           : take_over(client, dir_fd, retry);
	uint64_t capacity = r == 0 ? pm_capacity_of(&super.plan, super.capacity) : 0;
	if (r == 0)
		r = map(client, &super.plan, capacity != 0 ? capacity : super.plan.capacity);
	if (r == 0)
		r = pm_segment_open_settings(client);
	if (r != 0)
		return r;
	if (pm_load(&client->super->destroyed) == PM_DESTROYED) {
		/* The store is marked as destroyed, but the destroying process may have died before unlinking its file. */
		r = pm_segment_destroy(client);
		*retry = r == 0;
	}
	return r;
}

/* Makes one attempt to open or create the store. Sets *retry after losing a race with a process that created or
 * destroyed it. */
static int32_t open_once(const char *directory, int dir_fd, const plasmid_options *options, pm_client *client,
                         bool *retry) {
	client->file.fd = open_named(dir_fd, client);
	if (client->file.fd >= 0)
		return open_existing(client, dir_fd, options->flags, retry);
	if (errno == ELOOP)
		return pm_fail(PLASMID_E_BAD_SEGMENT, "%s is a symbolic link", client->file.path);
	if (errno == EISDIR)
		return pm_fail(PLASMID_E_BAD_SEGMENT, "%s is a directory", client->file.path);
	if (errno == ENAMETOOLONG)
		return pm_fail(PLASMID_E_BAD_NAME, "the file system of %s does not allow a name of %zu bytes: use a shorter one",
		               directory, strlen(pm_store_file_name(client)));
	if (errno != ENOENT)
		return pm_fail_errno("opening the store's file");
	if ((options->flags & PLASMID_OPEN_EXISTING) != 0)
		return pm_fail(PLASMID_E_NO_STORE, "the file %s does not exist", client->file.path);
	if (options->capacity == 0)
		return pm_fail(PLASMID_E_NO_STORE, "the file %s does not exist, and no capacity was given to create it",
		               client->file.path);
	return create(directory, dir_fd, options, client, retry);
}

/* Opens the store's file twice more: `lock_fd` to hold byte locks, and `probe_fd` to test for them. A lock is only
 * visible through a different open file description (see platform/files/bytelock.h). */
static int32_t open_lock_files(int dir_fd, pm_client *client) {
	pm_file_id id = pm_client_file_id(client);
	client->file.lock_fd = open_named(dir_fd, client);
	client->file.probe_fd = open_named(dir_fd, client);
	if (client->file.lock_fd < 0 || client->file.probe_fd < 0)
		return pm_fail_errno("opening the store's file for its locks");
	if (pm_file_is(client->file.lock_fd, id) && pm_file_is(client->file.probe_fd, id))
		return 0;
	/* The file was replaced, so these descriptors refer to a different store. Close them here, because pm_segment_close
	 * only closes descriptors of this store's file. */
	pm_fd_close(client->file.lock_fd);
	pm_fd_close(client->file.probe_fd);
	client->file.lock_fd = client->file.probe_fd = -1;
	errno = ENOENT;
	return pm_fail_errno("opening the store, which was replaced at the same time,");
}

/* Builds the error for a store directory that could not be opened, from errno. EPERM means a wrong owner or mode. */
static int32_t cannot_use(const char *directory) {
	int error = errno;
	pm_file_info info;
	bool exists = pm_file_stat_at(PM_WORKING_DIRECTORY, directory, &info) == 0;
	if (exists && (error == EPERM || error == EACCES) && info.user != pm_user_id())
		return pm_fail_owner("directory", directory, info.user);
	if (exists && error == EPERM)
		return pm_fail(PLASMID_E_BAD_SEGMENT, "other users can write to the directory %s (mode %03o): chmod go-w %s",
		               directory, info.mode, directory);
	if (exists && (error == ENOTDIR || error == ELOOP) && info.type == PM_TYPE_OTHER)
		return pm_fail(PLASMID_E_SYSTEM, "the store's directory %s is a symbolic link: use its target instead", directory);
	char what[512];
	snprintf(what, sizeof what, "opening the store's directory %s", directory);
	if (error == ENOENT || error == ENOTDIR || error == EACCES || error == EPERM)
		return pm_fail(PLASMID_E_SYSTEM,
		               "%s failed: %s (errno %d). Set the option `directory` or PLASMID_DIRECTORY to a writable directory, "
		               "preferably on a tmpfs",
		               what, strerror(error), error);
	errno = error;
	return pm_fail_errno(what);
}

int32_t pm_segment_open(const char *directory, const char *name, const plasmid_options *options, pm_client *client) {
	client->file.fd = client->file.lock_fd = client->file.probe_fd = client->file.wake_sender = -1;
	client->lock_timeout_ns =
			(uint64_t)(options->lock_timeout_ms != 0 ? options->lock_timeout_ms : LOCK_TIMEOUT_MS) * 1000000u;
	int32_t r = pm_segment_path(directory, name, &client->file.path);
	if (r != 0)
		return r;
	bool may_create = options->capacity != 0 && (options->flags & PLASMID_OPEN_EXISTING) == 0;
	int dir_fd = pm_file_directory(directory, may_create);
	if (dir_fd < 0 && errno == ENOENT && !may_create)
		return pm_fail(PLASMID_E_NO_STORE, "the file %s does not exist, and neither does its directory", client->file.path);
	if (dir_fd < 0)
		return cannot_use(directory);
	for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
		bool retry = false;
		r = open_once(directory, dir_fd, options, client, &retry);
		if (r == 0 && !retry) {
			r = open_lock_files(dir_fd, client);
			retry = r != 0 && errno == ENOENT;
		}
		if (!retry)
			break;
		pm_segment_close(client);
		r = pm_fail(PLASMID_E_SYSTEM, "%s was repeatedly created and destroyed while it was being opened",
		            client->file.path);
	}
	pm_fd_close(dir_fd);
	return r == 0 ? 0 : pm_segment_abort_open(client, r);
}

/* Marks a store with an older layout as destroyed and removes its spill directories. */
static void destroy_old_layout(pm_client *client, int dir_fd) {
	int file = pm_file_open(dir_fd, pm_store_file_name(client), PM_OPEN_WRITE | PM_OPEN_NOFOLLOW | PM_OPEN_NONBLOCK);
	if (file < 0)
		return;
	if (pm_migrate_destroy(file, client->file.path, &client->plan, &client->spill_settings)) {
		client->spill = &client->spill_settings;
		pm_directories_remove(client);
		client->spill = NULL;
	}
	pm_fd_close(file);
}

int32_t pm_segment_remove(pm_client *client) {
	pm_file_info info;
	pm_store_directory at;
	int32_t r = pm_store_directory_lock(client, &at);
	if (r != 0)
		return r;
	if (pm_file_stat_at(at.dir_fd, pm_store_file_name(client), &info) != 0)
		r = pm_fail_errno("checking the store's file");
	else if (info.user != pm_user_id())
		r = pm_fail_owner("file", client->file.path, info.user);
	else if (info.type == PM_TYPE_DIRECTORY)
		r = pm_fail(PLASMID_E_BAD_SEGMENT, "%s is a directory", client->file.path);
	if (r == 0 && info.type == PM_TYPE_FILE)
		destroy_old_layout(client, at.dir_fd);
	if (r == 0 && pm_file_remove(at.dir_fd, pm_store_file_name(client)) != 0)
		r = pm_fail_errno("removing the file");
	pm_store_directory_unlock(&at);
	return r;
}

int32_t pm_segment_destroy(pm_client *client) {
	pm_store(&client->super->destroyed, PM_DESTROYED);
	pm_wake_all(client);
	PM_FAILPOINT("destroy:published");
	/* The directory lock lets only one process at a time destroy a store. Without it, a new store could take this name
	 * between the check and the unlink, and be removed by mistake. */
	pm_store_directory at;
	int32_t r = pm_store_directory_lock(client, &at);
	if (r != 0)
		return r; /* the next process to open the store sees the `destroyed` mark and removes the file */
	if (pm_store_is_linked(client, at.dir_fd))
		pm_file_remove(at.dir_fd, pm_store_file_name(client));
	pm_directories_remove(client);
	pm_store_directory_unlock(&at);
	return 0;
}
