#include "process/segment_settings.h"

#include <string.h>

#include "base/error.h"
#include "base/failpoint.h"
#include "platform/cpu/atomic.h"
#include "platform/files/file.h"
#include "platform/threads/barrier.h"
#include "process/segment_plan.h"
#include "process/store_directory.h"
#include "segment/client/descriptors.h"
#include "segment/layout/table_offsets.h"
#include "segment/lock/lane_lock.h"
#include "segment/settings/capacity.h"
#include "spill/directories/directories.h"
#include "spill/directories/directory_identity.h"
#include "spill/directories/orphan_directories.h"
#include "spill/files/file_table.h"

#define NO_FILE_FITS 16u /* a spill limit in bytes */
#define READ_ATTEMPTS 8u

static void *table_at(const pm_client *client, uint64_t at) {
	return at == 0 ? NULL : client->base + at;
}

void pm_segment_bind_spill(pm_client *client) {
	client->spill = table_at(client, client->plan.spill_at);
	client->spill_files = table_at(client, client->plan.files_at);
	client->locations = table_at(client, client->plan.locations_at);
}

/* ---- reading the settings --------------------------------------------------------------------- */

/* Other threads may be using the overflow directory, and with it `path_hash`. */
static int32_t copy_spill_settings(pm_client *client, uint64_t at, uint32_t checksum) {
	const size_t bytes = client->overflow.check != 0 ? offsetof(pm_spill, path_hash) : sizeof(pm_spill);
	memcpy(&client->spill_settings, table_at(client, at), bytes);
	if (pm_directories_checksum(&client->spill_settings) == checksum)
		return 0;
	return pm_fail(PLASMID_E_BAD_SEGMENT, "the checksum of the spill settings is wrong");
}

static pm_overflow_settings *overflow_settings(const pm_client *client, uint64_t spill_at) {
	return table_at(client, spill_at + PM_OVERFLOW_SETTINGS_AT);
}

static bool is_intact(const pm_overflow_settings *overflow) {
	return overflow->check != 0 && pm_directories_overflow_checksum(overflow) == overflow->check;
}

static void use_overflow_settings(pm_client *client, const pm_overflow_settings *overflow) {
	const uint32_t root = (client->overflow_root + 1) % PM_OVERFLOW_ROOTS;
	memcpy(client->overflow_roots[root], overflow->directory, PM_SPILL_PATH);
	pm_store(&client->overflow_root, root);
	memcpy(client->overflow.directory, overflow->directory, PM_SPILL_PATH);
	client->overflow.limit = overflow->limit;
	pm_store(&client->overflow.check, overflow->check);
}

/* An open reads without the lock, so a move may be under way. One of the two records is intact at any time. */
static int32_t copy_overflow_settings(pm_client *client, uint64_t spill_at) {
	for (uint32_t attempt = 0; attempt < READ_ATTEMPTS; attempt++) {
		const pm_overflow_settings copy = overflow_settings(client, spill_at)[attempt % 2];
		pm_fence();
		if (!is_intact(&copy))
			continue;
		if (!pm_overflows(client))
			client->spill_settings.path_hash = ((const pm_spill *)table_at(client, spill_at))->path_hash;
		if (copy.check != client->overflow.check)
			use_overflow_settings(client, &copy);
		return 0;
	}
	return pm_fail(PLASMID_E_BAD_SEGMENT, "the checksum of the overflow settings is wrong");
}

static int32_t copy_last_overflow_file(pm_client *client, uint64_t spill_at) {
	const pm_overflow_settings *shared = overflow_settings(client, spill_at);
	client->overflow.last_file = shared->last_file;
	if (client->overflow.last_file == ~shared->last_file_check)
		return 0;
	return pm_fail(PLASMID_E_BAD_SEGMENT, "the checksum of the overflow settings is wrong");
}

/* Starts to use the tables of a store that has adopted spilling or has overflowed. */
static void bind_late_spill(pm_client *client, const pm_plan *plan) {
	client->plan.max_objects = plan->max_objects;
	client->plan.spill_at = plan->spill_at;
	client->plan.files_at = plan->files_at;
	client->plan.locations_at = plan->locations_at;
	client->spill_files = table_at(client, plan->files_at);
	/* Other threads test these pointers without the lock, and then rely on everything that was written before. */
	if (client->enlisted)
		pm_barrier_everywhere();
	pm_store(&client->spill, (pm_spill *)table_at(client, plan->spill_at));
	if (client->enlisted)
		pm_barrier_everywhere();
	pm_store(&client->locations, (pm_disk_location *)table_at(client, plan->locations_at));
}

/* Catches up with a store that has overflowed, has moved that directory, or has adopted spilling, in this order. */
static int32_t add_directories(pm_client *client, const pm_settings *settings) {
	const bool overflows = (settings->flags & PM_SETTINGS_OVERFLOW) != 0, spills = pm_settings_spill(settings);
	if (pm_spills(client) || (!spills && !overflows))
		return 0;
	pm_plan plan = client->plan;
	if (client->spill == NULL)
		pm_plan_add_spill(&plan, 0);
	if (plan.max_objects < PM_MIN_OBJECTS)
		return pm_fail(PLASMID_E_BAD_SEGMENT, "the store has no room for the tables of its spill settings");
	int32_t r = overflows ? copy_overflow_settings(client, plan.spill_at) : 0;
	if (r == 0 && spills && overflows)
		r = copy_last_overflow_file(client, plan.spill_at);
	if (r == 0 && spills)
		r = copy_spill_settings(client, plan.spill_at, settings->spill_sum);
	if (r != 0)
		return r;
	/* Every client does this, because the one that published the settings may have died. */
	pm_store(&client->super->plan.layout, spills && overflows ? PM_VERSION_SPILL_AFTER_OVERFLOW : PM_VERSION_LATE_SPILL);
	if (client->spill == NULL)
		bind_late_spill(client, &plan);
	pm_store(&client->plan.spill_directories, spills ? settings->spill_directories : 0);
	pm_directories_attach(client, false);
	return 0;
}

/* ---- changing the overflow directory ---------------------------------------------------------- */

/* The spill settings of a store that only overflows; see PM_SETTINGS_OVERFLOW_ONLY. */
static int32_t overflow_only_spill(const char *directory, pm_spill *spill) {
	const plasmid_options options = {
			.spill_folders = (uint64_t)(uintptr_t)directory, .spill_count = 1, .spill_limit = NO_FILE_FITS};
	return pm_directories_parse(&options, spill);
}

/* No record may announce those settings while they are overwritten. */
static void withdraw(pm_superblock *super) {
	pm_settings without;
	pm_settings_read(super, &without);
	without.spill_directories = without.spill_sum = 0;
	pm_settings_write(super, &without);
	PM_FAILPOINT("adopt:withdrawn");
}

/* Under the lock, this means that a move must be finished, or that a process died while it adopted spilling. */
static bool is_withdrawn(const pm_settings *settings) {
	return (settings->flags & PM_SETTINGS_OVERFLOW_ONLY) != 0 && settings->spill_directories == 0;
}

/* Completes a move that has cleared the first record's checksum, and announces the directory. Can be repeated. */
static void announce_overflow(pm_client *client, pm_settings *settings) {
	pm_plan plan = client->plan;
	pm_spill spill;
	if (client->spill == NULL)
		pm_plan_add_spill(&plan, 0);
	if (plan.max_objects < PM_MIN_OBJECTS)
		return;
	pm_overflow_settings *current = overflow_settings(client, plan.spill_at), *next = current + 1;
	if (!is_intact(current) && is_intact(next)) {
		memcpy(current, next, offsetof(pm_overflow_settings, check));
		pm_store(&current->check, next->check);
	}
	if (!is_intact(current) || overflow_only_spill(current->directory, &spill) != 0)
		return;
	pm_store(&next->check, 0);
	memcpy(table_at(client, plan.spill_at), &spill, offsetof(pm_spill, numbers));
	settings->spill_directories = 1;
	settings->spill_sum = pm_directories_checksum(&spill);
	pm_settings_write(client->super, settings);
}

static int32_t parse_overflow(const char *directory, uint64_t limit, pm_spill *spill, pm_overflow_settings *overflow) {
	const int32_t r = overflow_only_spill(directory, spill);
	*overflow = (pm_overflow_settings){.limit = limit};
	memcpy(overflow->directory, spill->directories[0], PM_SPILL_PATH);
	overflow->check = pm_directories_overflow_checksum(overflow);
	return r;
}

int32_t pm_segment_move_overflow(pm_client *client, const char *directory, uint64_t limit) {
	pm_overflow_settings *current = overflow_settings(client, client->plan.spill_at), next;
	pm_spill spill;
	const int32_t r = parse_overflow(directory, limit, &spill, &next);
	if (r != 0)
		return r;
	withdraw(client->super);
	current[1] = next;
	pm_store(&current->check, 0);
	pm_fence();
	return pm_segment_refresh_settings(client);
}

/* ---- keeping up with the settings ------------------------------------------------------------- */

int32_t pm_segment_load_settings(pm_client *client) {
	const uint64_t word = pm_load(&client->super->settings);
	pm_settings settings;
	pm_settings_read(client->super, &settings);
	int32_t r = add_directories(client, &settings);
	if (r != 0)
		return r;
	client->settings = settings;
	pm_store_relaxed(&client->plan.flags, client->plan.flags | (settings.flags & PLASMID_OPEN_LRU));
	pm_capacity_set(client, pm_capacity(client));
	if (!pm_lanes_allowed(client))
		pm_store_relaxed(&client->contention, PM_UNCONTENDED);
	pm_store_relaxed(&client->lane_settings, pm_lanes_allowed(client) ? word : ~word);
	pm_store(&client->settings_word, is_withdrawn(&settings) ? ~word : word); /* the next lock announces them again */
	return 0;
}

int32_t pm_segment_refresh_settings(pm_client *client) {
	pm_settings shared;
	if (!pm_settings_read(client->super, &shared))
		pm_settings_write(client->super, &client->settings);
	else if (is_withdrawn(&shared))
		announce_overflow(client, &shared);
	return pm_segment_load_settings(client);
}

int32_t pm_segment_open_settings(pm_client *client) {
	int32_t r = client->spill != NULL ? copy_spill_settings(client, client->plan.spill_at, client->plan.spill_sum) : 0;
	/* Read before the record, because it is written after it. */
	const bool has_late_spill = r == 0 && pm_version_has_late_spill(pm_load(&client->super->plan.layout));
	if (r == 0)
		r = pm_segment_load_settings(client);
	if (r == 0 && has_late_spill && client->spill == NULL)
		r = pm_fail(PLASMID_E_BAD_SEGMENT, "the checksum of the store's settings is wrong");
	if (r != 0)
		return r;
	if (client->spill != NULL)
		pm_directories_repair_hash(client);
	pm_directories_attach(client, false);
	return 0;
}

/* ---- spill and overflow directories ----------------------------------------------------------- */

void pm_segment_leave_spill(pm_client *client) {
	pm_identity_close(client);
	pm_directories_detach(client);
}

void pm_segment_clean_spill(pm_client *client, bool recreate) {
	pm_store_directory at;
	if (client->spill == NULL)
		return;
	bool is_locked = pm_store_directory_try_lock(client, 0, &at);
	bool is_linked = is_locked && pm_store_is_linked(client, at.dir_fd);
	if (is_linked)
		pm_directories_remove_stale(client);
	pm_identity_open(client, recreate && is_linked);
	if (is_locked)
		pm_store_directory_unlock(&at);
}

/* Locks the directory of the store's file meanwhile, because another process could concurrently destroy the store or
 * create a new one with the same name. */
int32_t pm_segment_create_spill(pm_client *client, bool is_new) {
	if (client->spill == NULL)
		return 0;
	pm_store_directory at;
	int32_t r = pm_store_directory_lock(client, &at);
	if (r != 0)
		return r;
	if (pm_store_is_linked(client, at.dir_fd)) {
		r = pm_directories_create(client);
		client->spill_settings.path_hash = client->spill->path_hash;
		if (r == 0) {
			pm_directories_attach(client, true);
			pm_identity_record(client);
		} else if (is_new) {
			pm_file_remove(at.dir_fd, pm_store_file_name(client));
		}
	}
	pm_store_directory_unlock(&at);
	return r;
}

/* Sets up the draft's tables. They exist already if the store has overflowed. */
static int32_t prepare_tables(pm_client *draft, uint32_t directories) {
	pm_plan *plan = &draft->plan;
	const bool is_new = plan->spill_at == 0;
	if (is_new)
		pm_plan_add_spill(plan, 0);
	plan->spill_directories = directories;
	const uint64_t end = plan->locations_at + ((uint64_t)draft->super->entries_reserved + 1) * sizeof(pm_disk_location);
	if (is_new && pm_file_reserve(pm_store_fd(draft), plan->spill_at, pm_align(end, PM_PAGE)) != 0)
		return pm_fail_errno("reserving space for the store");
	pm_segment_bind_spill(draft);
	if (is_new)
		memset(draft->spill, 0, end - plan->spill_at);
	return 0;
}

int32_t pm_segment_prepare_spill(pm_client *draft, const plasmid_options *options) {
	int32_t r = pm_directories_parse(options, &draft->spill_settings);
	if (r == 0)
		r = prepare_tables(draft, options->spill_count);
	return r != 0 ? r : pm_segment_create_spill(draft, false);
}

void pm_segment_write_spill(pm_client *draft, pm_settings *next) {
	if ((next->flags & PM_SETTINGS_OVERFLOW_ONLY) != 0) {
		withdraw(draft->super);
		pm_overflow_settings *overflow = overflow_settings(draft, draft->plan.spill_at);
		overflow->last_file = pm_file_table_next_number(draft);
		overflow->last_file_check = ~overflow->last_file;
		next->flags &= ~PM_SETTINGS_OVERFLOW_ONLY;
	}
	memcpy(draft->spill, &draft->spill_settings, offsetof(pm_spill, numbers));
	next->spill_directories = draft->plan.spill_directories;
	next->spill_sum = pm_directories_checksum(&draft->spill_settings);
}

int32_t pm_segment_prepare_overflow(pm_client *draft, const char *directory, uint64_t limit, pm_settings *next) {
	pm_overflow_settings overflow;
	pm_spill spill;
	int32_t r = parse_overflow(directory, limit, &spill, &overflow);
	if (r == 0)
		r = prepare_tables(draft, 0);
	if (r != 0)
		return r;
	use_overflow_settings(draft, &overflow);
	*draft->spill = spill;
	*overflow_settings(draft, draft->plan.spill_at) = overflow;
	next->flags |= PM_SETTINGS_OVERFLOW | PM_SETTINGS_OVERFLOW_ONLY;
	next->spill_directories = 1;
	next->spill_sum = pm_directories_checksum(&spill);
	return pm_segment_create_spill(draft, false);
}
