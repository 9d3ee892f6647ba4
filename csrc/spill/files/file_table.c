#include "spill/files/file_table.h"

#include <errno.h>
#include <string.h>

#include "base/failpoint.h"
#include "base/error.h"
#include "segment/lock/lock.h"
#include "segment/lock/postponed.h"
#include "object/table/spill_location.h"
#include "platform/cpu/atomic.h"
#include "platform/files/file.h"
#include "platform/time/clock.h"
#include "spill/directories/directories.h"
#include "spill/directories/directory_identity.h"
#include "segment/settings/settings.h"

#define SWEEP_BATCH 64u     /* files handled before the lock is released and reacquired */
#define RESERVE_DIVISOR 16u /* 1/16 of the disk limit is reserved for compaction */

/* Returns whether the file can be removed: it holds no live object, and no running process is writing or compacting
 * it. */
static bool is_dead(const pm_client *client, const pm_spill_file *file) {
	pm_file_verify(file);
	if (file->state == PM_FILE_FREE || file->live > 0)
		return false;
	return file->state == PM_FILE_DYING || file->owner == 0 || !pm_word_alive(client, file->owner);
}

bool pm_file_table_is_mapped(const pm_client *client, const pm_spill_file *file) {
	return file->bytes > pm_smallest_capacity(client) ||
	       pm_directories_index(client, file->number) == PM_OVERFLOW_DIRECTORY;
}

static bool is_reusable(const pm_client *client, const pm_spill_file *file) {
	return file->state == PM_FILE_COMPLETE && is_dead(client, file) && !pm_file_table_is_mapped(client, file);
}

/* Returns the table row to use for a new file, or 0 if the table is full. Prefers the row of a file that is no longer
 * needed, so that the new file can overwrite it. */
static uint32_t choose(const pm_client *client) {
	uint32_t free = 0;
	for (uint32_t i = 1; i < PM_SPILL_FILES; i++) {
		const pm_spill_file *file = &client->spill_files[i];
		if (is_reusable(client, file))
			return i;
		if (free == 0 && file->state == PM_FILE_FREE)
			free = i;
	}
	return free;
}

static uint64_t reserved_bytes(const pm_client *client) {
	return client->spill_settings.limit / RESERVE_DIVISOR;
}

uint64_t pm_file_table_max_bytes(const pm_client *client) {
	if (!pm_spills(client))
		return pm_smallest_capacity(client);
	uint64_t bytes = client->spill_settings.file_bytes, reserved = reserved_bytes(client),
					 heap = pm_smallest_capacity(client);
	if (client->spill_settings.limit != 0 && reserved < bytes)
		bytes = reserved;
	return heap < bytes ? heap : bytes;
}

/* Returns the total size of all spill files except the one in row `index`, which is about to be overwritten. */
static uint64_t bytes_of_others(const pm_client *client, uint32_t index) {
	const pm_spill_file *file = &client->spill_files[index];
	bool dead = index != 0 && file->state != PM_FILE_FREE;
	return client->spill->disk_bytes - (dead ? file->bytes : 0);
}

static uint64_t usable_limit(const pm_client *client, bool compacting) {
	uint64_t limit = pm_spills(client) ? client->spill_settings.limit : client->overflow.limit;
	return limit == 0 ? UINT64_MAX : limit - (compacting ? 0 : reserved_bytes(client));
}

bool pm_file_table_may_begin(const pm_client *client, uint64_t bytes) {
	uint32_t index = choose(client);
	return index != 0 && bytes_of_others(client, index) + bytes <= usable_limit(client, false);
}

/* Scans all rows rather than trusting the counter, because a duplicate would overwrite another file. */
uint64_t pm_file_table_next_number(const pm_client *client) {
	uint64_t last = client->spill->numbers;
	for (uint32_t i = 1; i < PM_SPILL_FILES; i++)
		last = client->spill_files[i].number > last ? client->spill_files[i].number : last;
	pm_store_relaxed(&client->spill->numbers, last + 1);
	return last + 1;
}

int32_t pm_file_table_begin(pm_client *client, uint64_t bytes, bool compacting) {
	pm_spill *spill = client->spill;
	uint32_t index = choose(client);
	pm_spill_file *file = &client->spill_files[index];
	uint64_t others = bytes_of_others(client, index), max_bytes = usable_limit(client, compacting);
	if (!compacting)
		pm_store_relaxed(&client->shortage.file_bytes, bytes);
	if (others + bytes > max_bytes && !pm_spills(client))
		return pm_fail(PLASMID_E_SPILL_LIMIT, "a file of %llu KiB does not fit", (unsigned long long)(bytes >> 10));
	if (others + bytes > max_bytes)
		return pm_fail(PLASMID_E_SPILL_LIMIT,
		               "%llu more bytes would exceed the limit on disk use (spill.limit): %llu bytes, %llu of them "
		               "reserved for compaction, %llu in use",
		               (unsigned long long)bytes, (unsigned long long)client->spill_settings.limit,
		               (unsigned long long)(client->spill_settings.limit - max_bytes), (unsigned long long)others);
	if (index == 0)
		return 0;
	if (file->state == PM_FILE_FREE)
		pm_store_relaxed(&file->number, pm_file_table_next_number(client));
	file->bytes = bytes;
	file->check = pm_file_check(file);
	file->owner = client->lock_word;
	pm_store_relaxed(&file->live, 0);
	file->live_bytes = 0;
	PM_FAILPOINT("spill:reserved");
	pm_store(&file->state, PM_FILE_WRITING);
	spill->disk_bytes = others + bytes;
	pm_store_relaxed(&client->super->file_ms, (uint32_t)pm_monotonic_ms() | 1);
	return (int32_t)index;
}

void pm_file_table_complete(pm_client *client, uint32_t index) {
	pm_store(&client->spill_files[index].state, PM_FILE_COMPLETE);
	PM_FAILPOINT("spill:complete");
}

void pm_file_table_disown(pm_client *client, uint32_t index) {
	pm_store(&client->spill_files[index].owner, 0);
}

void pm_file_table_finish(pm_client *client, uint32_t index) {
	pm_file_table_disown(client, index);
	pm_store(&client->spill->needs_compaction, 1);
}

static int32_t finish_file(pm_client *client, const void *index) {
	pm_file_table_finish(client, *(const uint32_t *)index);
	return 0;
}

void pm_file_table_release(pm_client *client, uint32_t index) {
	pm_run_or_postpone(client, finish_file, &index, sizeof index);
}

static void remove_one(const pm_client *client, const pm_spill_file *file) {
	char path[PM_SPILL_PATH_MAX];
	for (int temporary = 0; temporary < 2; temporary++) {
		pm_directories_file_path(client, file->number, temporary != 0, path);
		pm_file_remove(PM_WORKING_DIRECTORY, path);
	}
}

/* Removes up to SWEEP_BATCH files that are no longer needed, starting at table row *from. Leaves the files in
 * the directories of the bit mask `hidden` to other processes. Returns the number removed, or LOCK_TIMEOUT. */
static int32_t sweep_batch(pm_client *client, uint32_t *from, uint32_t hidden) {
	pm_spill_file rows[SWEEP_BATCH];
	uint32_t indexes[SWEEP_BATCH], count = 0;
	int32_t r = pm_lock(client);
	if (r != 0)
		return r;
	for (; *from < PM_SPILL_FILES && count < SWEEP_BATCH; ++*from) {
		pm_spill_file *file = &client->spill_files[*from];
		/* An incomplete file is most likely this process's own failure to create one. */
		if (!is_dead(client, file) ||
		    (file->state != PM_FILE_WRITING && (hidden >> pm_directories_index(client, file->number) & 1) != 0))
			continue;
		pm_store(&file->state, PM_FILE_DYING);
		PM_FAILPOINT("compact:dying");
		rows[count] = *file;
		indexes[count++] = *from;
	}
	pm_unlock(client);
	for (uint32_t i = 0; i < count; i++)
		remove_one(client, &rows[i]);
	PM_FAILPOINT("compact:removed");
	if (count == 0)
		return 0;
	r = pm_lock(client);
	if (r != 0)
		return r;
	for (uint32_t i = 0; i < count; i++) {
		pm_spill_file *file = &client->spill_files[indexes[i]];
		if (file->state != PM_FILE_DYING || file->number != rows[i].number)
			continue;
		pm_store(&file->state, PM_FILE_FREE);
		client->spill->disk_bytes -= file->bytes;
	}
	pm_unlock(client);
	return (int32_t)count;
}

int32_t pm_file_table_remove_dead(pm_client *client) {
	int32_t sum = 0;
	uint32_t hidden = 0;
	/* The files went with the store. Any that have their paths now were restored from a backup, and belong to that. */
	if (pm_load(&client->super->destroyed) == PM_DESTROYED)
		return 0;
	PM_FOR_EACH_DIRECTORY (client, i)
		hidden |= (uint32_t)pm_identity_is_hidden(client, i) << i;
	for (uint32_t from = 1; from < PM_SPILL_FILES;) {
		int32_t r = sweep_batch(client, &from, hidden);
		if (r < 0)
			return r;
		sum += r;
	}
	return sum;
}

static uint64_t number_of(const pm_client *client, uint64_t file_offset) {
	return pm_load_relaxed(&client->spill_files[pm_file_offset_file(file_offset) % PM_SPILL_FILES].number);
}

int32_t pm_file_table_damaged(pm_client *client, uint64_t file_offset, const char *damage) {
	return pm_identity_file_error(client, number_of(client, file_offset), damage);
}

int32_t pm_file_table_failed(pm_client *client, uint64_t file_offset, const char *path) {
	if (errno == 0)
		return pm_file_table_damaged(client, file_offset, "which has been truncated");
	if (errno == ENOENT || errno == ELOOP)
		return pm_file_table_damaged(client, file_offset, errno == ENOENT ? NULL : "which is now a symbolic link");
	return pm_fail(PLASMID_E_SPILL, "reading %s: %s", path, strerror(errno));
}

uint64_t pm_file_table_length(const pm_client *client, uint64_t file_offset) {
	char path[PM_SPILL_PATH_MAX];
	pm_file_info info;
	pm_directories_file_path(client, number_of(client, file_offset), false, path);
	return pm_file_stat_at(PM_WORKING_DIRECTORY, path, &info) == 0 ? info.bytes : 0;
}

int pm_file_table_open(const pm_client *client, uint64_t file_offset, char *path) {
	pm_directories_file_path(client, number_of(client, file_offset), false, path);
	return pm_file_open(PM_WORKING_DIRECTORY, path, PM_OPEN_NOFOLLOW);
}
