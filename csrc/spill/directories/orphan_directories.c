#include "spill/directories/orphan_directories.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "platform/files/bytelock.h"
#include "platform/files/directory.h"
#include "platform/files/file.h"
#include "spill/directories/directories.h"
#include "spill/directories/directory_owners.h"
#include "segment/settings/settings.h"

#define LAST_CLOSE "last-close "
/* Replaces "explicit " in an overflow directory. LAST_CLOSE may overwrite it later, so it must not be longer. */
#define ON_DEVICE "@%08x "
#define ON_DEVICE_BYTES 10u
#define SUFFIX_BYTES 26u /* length of the ".HASH-GENERATION" suffix */

void pm_directories_attach(pm_client *client, bool is_writer) {
	char path[PM_SPILL_PATH_MAX], text[PATH_MAX];
	bool last_close = pm_is_last_close(&client->plan, client->super);
	PM_FOR_EACH_DIRECTORY (client, i) {
		if (i == PM_OVERFLOW_DIRECTORY && !last_close)
			snprintf(text, sizeof text, ON_DEVICE "%s\n", (unsigned)client->file.device, client->file.path);
		else
			snprintf(text, sizeof text, "%s%s\n", last_close ? LAST_CLOSE : "explicit ", client->file.path);
		pm_directories_store_path(client, i, path);
		void *former = client->spill_attached[i];
		if (former != NULL && !is_writer)
			continue;
		client->spill_attached[i] = pm_directory_attach(path, is_writer ? text : NULL);
		pm_directory_detach(former);
	}
}

void pm_directories_detach(pm_client *client) {
	for (uint32_t i = 0; i <= PM_OVERFLOW_DIRECTORY; i++) {
		pm_directory_detach(client->spill_attached[i]);
		client->spill_attached[i] = NULL;
	}
}

/* Returns whether the name has the form NAME.HASH-GENERATION. */
static bool is_spill_subdirectory(const char *name) {
	const char *digits = "0123456789abcdef";
	size_t length = strlen(name);
	if (length <= SUFFIX_BYTES)
		return false;
	const char *end = name + length - SUFFIX_BYTES;
	return end[0] == '.' && strspn(end + 1, digits) == 8 && end[9] == '-' && strspn(end + 10, digits) == 16;
}

/* Returns whether the store in `file` owns the subdirectory and may have clients. Those that cannot see the subdirectory do
 * not mark it as in use. */
static bool has_clients(const char *file, const char *subdirectory) {
	pm_plan plan;
	int fd = pm_file_open(PM_WORKING_DIRECTORY, file, PM_OPEN_NOFOLLOW | PM_OPEN_NONBLOCK);
	if (fd < 0)
		return errno != ENOENT && errno != ENOTDIR;
	bool any = pm_file_read(fd, &plan, sizeof plan, 0) == 0 &&
	           plan.generation == strtoull(strrchr(subdirectory, '-') + 1, NULL, 16) &&
	           pm_bytelock_held(fd, PM_GATE_AT, PM_ALL_LOCK_BYTES) != 0;
	pm_fd_close(fd);
	return any;
}

/* Returns whether the store's file has been deleted. A process that finds another file system at its path, as in another
 * container, cannot tell. */
static bool is_deleted(char *file, unsigned device) {
	pm_file_info info;
	bool is_missing = false;
	for (char *slash; pm_file_stat_at(PM_WORKING_DIRECTORY, file, &info) != 0; *slash = 0, is_missing = true)
		if (errno != ENOENT || (slash = strrchr(file, '/')) == NULL)
			return false;
	return is_missing && (unsigned)info.id.device == device;
}

/* Removes the subdirectory if its store is gone. Holds an exclusive lock meanwhile, so that a process that is just
 * opening the store cannot start using the subdirectory. That process finds the store abandoned and creates a new
 * one. */
static bool remove_orphan(const char *path) {
	pm_file_info info;
	if (pm_file_stat_at(PM_WORKING_DIRECTORY, path, &info) != 0 || info.type != PM_TYPE_DIRECTORY ||
	    info.user != pm_user_id())
		return false;
	char text[PATH_MAX];
	int lock = pm_directory_lock_exclusive(path, text, sizeof text);
	if (lock < 0)
		return false;
	char *end = strrchr(text, '\n');
	if (end != NULL)
		*end = 0;
	bool is_gone = strncmp(text, LAST_CLOSE, strlen(LAST_CLOSE)) == 0 && !has_clients(text + strlen(LAST_CLOSE), path);
	unsigned device;
	if (strlen(text) > ON_DEVICE_BYTES && sscanf(text, "@%8x", &device) == 1)
		is_gone = is_deleted(text + ON_DEVICE_BYTES, device);
	if (is_gone)
		pm_directories_remove_at(path);
	pm_fd_close(lock);
	return is_gone;
}

uint32_t pm_orphan_directories_remove(const char *directory, uint32_t max_entries) {
	char path[PATH_MAX];
	uint32_t removed = 0;
	pm_directory *listing = pm_directory_open(directory, true);
	if (listing == NULL)
		return 0;
	for (const char *name; max_entries > 0 && (name = pm_directory_next(listing)) != NULL; max_entries--)
		if (is_spill_subdirectory(name) && snprintf(path, sizeof path, "%s/%s", directory, name) < (int)sizeof path)
			removed += remove_orphan(path);
	pm_directory_close(listing);
	return removed;
}
