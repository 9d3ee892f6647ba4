#include "process/sweep.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "process/migrate/migrate.h"
#include "platform/cpu/atomic.h"
#include "platform/files/bytelock.h"
#include "platform/time/clock.h"
#include "platform/files/directory.h"
#include "platform/files/file.h"
#include "process/segment.h"
#include "spill/directories/directories.h"
#include "spill/directories/orphan_directories.h"
#include "segment/settings/settings.h"

#define SUFFIX ".plasmid"
#define INTERVAL_NS 60000000000ull
#define MAX_ENTRIES 512u /* directory entries checked per sweep; checking a store takes about 10 µs */
#define RECENT_SWEEPS 16u

/* ---- one store ------------------------------------------------------------------------------------ */

enum condition {
	LIVE,
	ENDED,
	ENDED_OLD_LAYOUT /* abandoned, and created with an older file layout */
};

/* Checks cheaply (four system calls) whether a store is abandoned or destroyed, which counts as ENDED. The answer may
 * be stale, so the caller checks again under a lock before it removes the store. Reads only fields that all layouts
 * share. The store of a later release counts as LIVE, because that release decides when it ends. */
static enum condition check_store(int dir_fd, const char *file) {
	pm_file_info info;
	pm_superblock super;
	int fd = pm_file_open(dir_fd, file, PM_OPEN_WRITE | PM_OPEN_NOFOLLOW | PM_OPEN_NONBLOCK);
	if (fd < 0)
		return LIVE;
	const pm_plan *plan = &super.plan;
	bool ours = pm_file_stat(fd, &info) == 0 && info.type == PM_TYPE_FILE && info.user == pm_user_id() &&
	            pm_file_read(fd, &super, offsetof(pm_superblock, tombstones), 0) == 0 && plan->magic == PM_MAGIC;
	bool current = ours && plan->sharing <= PM_SHARING &&
	               (plan->layout == PM_LAYOUT_VERSION || pm_version_has_late_spill(plan->layout));
	bool older = ours && pm_migrate_supports(plan);
	bool unused = (current ? pm_is_last_close(plan, &super) : older && (plan->flags & PLASMID_OPEN_LAST_CLOSE) != 0) &&
	              pm_bytelock_held(fd, PM_GATE_AT, PM_ALL_LOCK_BYTES) == 0;
	pm_fd_close(fd);
	if (older && unused)
		return ENDED_OLD_LAYOUT;
	return unused || (current && super.destroyed == PM_DESTROYED) ? ENDED : LIVE;
}

/* Removes a store with an older layout, holding all client slots so that no process can open it meanwhile. */
static bool remove_old_layout(pm_client *client) {
	int fd = pm_file_open(PM_WORKING_DIRECTORY, client->file.path, PM_OPEN_WRITE | PM_OPEN_NOFOLLOW | PM_OPEN_NONBLOCK);
	if (fd < 0)
		return false;
	bool ended = pm_bytelock_take_all(fd, PM_GATE_AT, PM_ALL_LOCK_BYTES) == 0 && pm_segment_remove(client) == 0;
	pm_fd_close(fd);
	return ended;
}

static uint32_t remove_orphans(const pm_client *client, uint32_t max_entries) {
	uint32_t removed = 0;
	PM_FOR_EACH_DIRECTORY (client, i)
		removed += pm_orphan_directories_remove(pm_directories_root(client, i), max_entries);
	return removed;
}

/* Removes the store if it is abandoned or destroyed. Otherwise removes the subdirectories that dead stores left in its
 * spill directories. Bit 0 of the result is set if the store was removed; the higher bits count the subdirectories
 * removed. */
static int32_t sweep_store(const char *directory, const char *name, enum condition condition) {
	plasmid_options options = {.flags = PLASMID_OPEN_EXISTING | PLASMID_OPEN_AS_IS | PM_OPEN_ANY_SHARING};
	pm_client *client = calloc(1, sizeof *client);
	int32_t result = 0;
	if (client == NULL)
		return 0;
	int32_t r = pm_segment_open(directory, name, &options, client);
	if (r == 0) {
		result = condition == ENDED && pm_segment_destroy_if_unused(client)
		             ? 1
		             : 2 * (int32_t)remove_orphans(client, UINT32_MAX);
		pm_segment_close(client);
	} else if (condition == ENDED) {
		result = r == PLASMID_E_NO_STORE; /* pm_segment_open has already removed a store marked as destroyed */
	} else if (condition == ENDED_OLD_LAYOUT && r == PLASMID_E_VERSION) {
		result = remove_old_layout(client);
	}
	free(client->file.path);
	free(client);
	return result;
}

int32_t pm_sweep_store(const char *directory, const char *name) {
	char *path = NULL;
	int dir_fd = pm_file_open(PM_WORKING_DIRECTORY, directory, PM_OPEN_DIRECTORY | PM_OPEN_NOFOLLOW);
	if (dir_fd < 0)
		return 0;
	int32_t r = pm_segment_path(directory, name, &path);
	enum condition condition = r == 0 ? check_store(dir_fd, strrchr(path, '/') + 1) : LIVE;
	free(path);
	pm_fd_close(dir_fd);
	return r == 0 ? sweep_store(directory, name, condition) : 0;
}

/* Decodes a file name back into a store name; the inverse of encode_name in process/segment_path.c. */
static bool decode_name(const char *file, char name[NAME_MAX + 1]) {
	size_t length = strlen(file), suffix = sizeof SUFFIX - 1;
	if (length <= suffix || strcmp(file + length - suffix, SUFFIX) != 0)
		return false;
	for (const char *end = file + length - suffix; file < end; file++) {
		unsigned byte = (unsigned char)*file;
		if (byte == '%' && (end - file < 3 || sscanf(file + 1, "%2x", &byte) != 1 || byte == 0))
			return false;
		file += *file == '%' ? 2 : 0;
		*name++ = (char)byte;
	}
	*name = 0;
	return true;
}

static void sweep_file(const char *directory, int dir_fd, const char *file) {
	char name[NAME_MAX + 1];
	enum condition condition = decode_name(file, name) ? check_store(dir_fd, file) : LIVE;
	if (condition != LIVE)
		sweep_store(directory, name, condition);
}

/* ---- a directory ---------------------------------------------------------------------------------- */

static void sweep_directory(const char *directory) {
	int dir_fd = pm_file_open(PM_WORKING_DIRECTORY, directory, PM_OPEN_DIRECTORY | PM_OPEN_NOFOLLOW);
	pm_directory *listing = dir_fd < 0 ? NULL : pm_directory_open(directory, true);
	uint32_t remaining = MAX_ENTRIES;
	for (const char *name = NULL; listing != NULL && remaining > 0 && (name = pm_directory_next(listing)) != NULL;
	     remaining--)
		sweep_file(directory, dir_fd, name);
	if (listing != NULL)
		pm_directory_close(listing);
	if (dir_fd >= 0)
		pm_fd_close(dir_fd);
}

/* When each directory was last swept. Unsynchronized: two threads sweeping the same directory is harmless. */
static struct last_sweep {
	uint64_t hash, at;
} recent[RECENT_SWEEPS];

static bool is_due(const char *directory) {
	uint64_t hash = 5381, now = pm_monotonic_ns();
	for (const unsigned char *c = (const unsigned char *)directory; *c != 0; c++)
		hash = hash * 33 + *c;
	struct last_sweep *last_sweep = &recent[hash % RECENT_SWEEPS];
	if (pm_load(&last_sweep->hash) == hash && now - pm_load(&last_sweep->at) < INTERVAL_NS)
		return false;
	pm_store(&last_sweep->hash, hash);
	pm_store(&last_sweep->at, now);
	return true;
}

void pm_sweep_if_due(const char *directory, const pm_client *client) {
	if (is_due(directory))
		sweep_directory(directory);
	PM_FOR_EACH_DIRECTORY (client, i)
		if (is_due(pm_directories_root(client, i)))
			pm_orphan_directories_remove(pm_directories_root(client, i), MAX_ENTRIES);
}
