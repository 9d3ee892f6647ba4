#include "process/overflow_directory.h"

#include <errno.h>
#include <string.h>

#include "base/error.h"
#include "platform/files/file.h"
#include "process/segment_settings.h"
#include "segment/lock/lock.h"
#include "spill/directories/directories.h"
#include "spill/directories/directory_identity.h"
#include "spill/directories/orphan_directories.h"

#define INDEX PM_OVERFLOW_DIRECTORY

static bool is_being_written(const pm_client *client) {
	for (uint32_t i = 1; i < PM_SPILL_FILES; i++)
		if (client->spill_files[i].state == PM_FILE_WRITING)
			return true;
	return false;
}

static bool exists(const pm_client *client, const pm_spill_file *file) {
	char path[PM_SPILL_PATH_MAX];
	pm_directories_file_path(client, file->number, false, path);
	return pm_file_exists(path);
}

void pm_overflow_describe(pm_client *client, plasmid_overflow_place *place) {
	*place = (plasmid_overflow_place){.is_found = pm_identity_is_found(client, INDEX)};
	memcpy(place->directory, client->overflow.directory, sizeof place->directory);
	const uint64_t first = pm_identity_first_file(client, INDEX);
	for (uint32_t i = 1; i < PM_SPILL_FILES; i++) {
		const pm_spill_file *file = &client->spill_files[i];
		if (file->state == PM_FILE_FREE)
			continue;
		if (place->is_found && (file->number >= first || exists(client, file)))
			place->bytes += file->bytes;
		else
			place->lost_bytes += file->bytes;
	}
	place->is_fixed = place->bytes != 0 || is_being_written(client);
}

int32_t pm_overflow_renew(pm_client *client, const char *directory, uint64_t limit, bool is_shared) {
	char path[PM_SPILL_PATH_MAX];
	plasmid_overflow_place place;
	pm_overflow_describe(client, &place);
	/* Another process may still find the files that this one does not. The caller's write then reports that. */
	if (!place.is_found && (is_being_written(client) || (!is_shared && pm_identity_has_objects(client, INDEX))))
		return 0;
	const bool moves = !place.is_fixed && strcmp(directory, place.directory) != 0;
	if (moves) {
		pm_overflow_remove_if_empty(client);
		const int32_t r = pm_segment_move_overflow(client, directory, limit);
		if (r != 0)
			return r;
	}
	if ((moves || !place.is_found) && pm_identity_replace(client, INDEX) != 0) {
		const int error = errno;
		pm_directories_store_path(client, INDEX, path);
		return pm_fail(PLASMID_E_SPILL, "cannot create %s: %s", path, strerror(error));
	}
	pm_directories_attach(client, true);
	return 0;
}

void pm_overflow_remove_if_empty(pm_client *client) {
	char path[PM_SPILL_PATH_MAX];
	/* In a store that spills, it may be a spill directory too. */
	if (pm_spills(client) || is_being_written(client) || !pm_identity_is_found(client, INDEX))
		return;
	for (uint32_t i = 1; i < PM_SPILL_FILES; i++)
		if (client->spill_files[i].state != PM_FILE_FREE && exists(client, &client->spill_files[i]))
			return;
	pm_directories_store_path(client, INDEX, path);
	pm_directories_remove_at(path);
}
