#include "spill/directories/directory_identity.h"

#include <errno.h>
#include <string.h>

#include "base/error.h"
#include "platform/cpu/atomic.h"
#include "platform/files/directory.h"
#include "platform/files/file.h"
#include "segment/layout/fingerprint.h"
#include "segment/lock/lock.h"
#include "spill/directories/directories.h"
#include "spill/directories/directory_owners.h"

/* What the segment records about a subdirectory. These follow pm_spill in its page, and are zero in a store that only
 * older releases have used. */
typedef struct identity {
	uint64_t word;     /* [ first file : 32 | hash of its inode number : 31 | DELETED : 1 ] */
	uint32_t place[2]; /* hashes of the device and inode of the spill directory, and of its parent; 0: unknown */
} identity;

#define DELETED 1u
#define HASH(word) ((uint32_t)(word) & ~DELETED)
/* Files with a lower number may be in an earlier directory that still exists. */
#define FIRST_FILE(word) ((word) >> 32)

_Static_assert(sizeof(pm_spill) == 2128 &&
                   2128 + (PM_OVERFLOW_DIRECTORY + 1) * sizeof(identity) <= PM_OVERFLOW_SETTINGS_AT,
               "identities");

enum purpose {
	READ,   /* creates nothing */
	REOPEN, /* an open that names the spill directories */
	WRITE
};

static identity *identity_of(const pm_client *client, uint32_t index) {
	return (identity *)(client->spill + 1) + index;
}

/* Leaves out the device, whose number may change at a reboot. The subdirectory's name is unique to the store. */
static uint32_t hash_of(pm_file_id id) {
	return HASH(pm_hash_add(5, id.inode)) | 2;
}

/* ---- its place ------------------------------------------------------------------------------------- */

/* Returns the hash of the spill directory (`level` 0) or of its parent (1), or 0 if it does not exist. */
static uint32_t place_of(const pm_client *client, uint32_t index, uint32_t level) {
	char path[PM_SPILL_PATH + 2];
	pm_file_info info;
	size_t length = strnlen(pm_directories_root(client, index), PM_SPILL_PATH - 1);
	memcpy(path, pm_directories_root(client, index), length);
	while (level != 0 && length > 0 && path[length - 1] == '/')
		length--;
	while (level != 0 && length > 0 && path[length - 1] != '/')
		length--;
	memcpy(path + length, "/.", 3); /* follows a symbolic link */
	if (pm_file_stat_at(PM_WORKING_DIRECTORY, path, &info) != 0)
		return 0;
	return (uint32_t)pm_hash_add(pm_hash_add(5, info.id.device), info.id.inode) | 1;
}

static void record_place(const pm_client *client, uint32_t index) {
	for (uint32_t level = 0; level < 2; level++)
		pm_store(&identity_of(client, index)->place[level], place_of(client, index, level));
}

/* Returns whether this process sees the place where the subdirectory was. Whatever it finds there, so does every process
 * that could use the subdirectory, in any mount namespace. */
static bool sees_place(const pm_client *client, uint32_t index) {
	const uint32_t *recorded = identity_of(client, index)->place, directory = place_of(client, index, 0);
	if (directory != 0)
		return directory == pm_load(&recorded[0]);
	const uint32_t parent = place_of(client, index, 1);
	return parent != 0 && parent == pm_load(&recorded[1]);
}

/* ---- the open directory ---------------------------------------------------------------------------- */

/* client->spill_held has [ descriptor : 32 | hash : 32 ]. The hash is checked before each use, because another thread or
 * the application may have closed the descriptor. */
static bool stat_held(uint64_t held, pm_file_info *info) {
	return held != 0 && pm_file_stat((int)(held >> 32), info) == 0 && hash_of(info->id) == HASH(held);
}

static void hold(pm_client *client, uint32_t index, uint64_t held) {
	pm_file_info info;
	uint64_t old = pm_exchange(&client->spill_held[index], held);
	if (old >> 32 != held >> 32 && stat_held(old, &info))
		pm_fd_close((int)(old >> 32));
}

/* Opens a directory, and returns it in the form of client->spill_held, or 0. */
static uint64_t open_directory(const char *path) {
	pm_file_id id;
	int fd = pm_file_identify(pm_file_open(PM_WORKING_DIRECTORY, path, PM_OPEN_DIRECTORY), &id);
	return fd < 0 ? 0 : (uint64_t)fd << 32 | hash_of(id);
}

/* Returns whether this process has the recorded directory open. If so, also records whether it has been deleted. */
static bool poll_held(const pm_client *client, uint32_t index) {
	const uint64_t held = pm_load(&client->spill_held[index]);
	pm_file_info info;
	if (!stat_held(held, &info))
		return false;
	uint64_t *recorded = &identity_of(client, index)->word, word = pm_load(recorded);
	if (HASH(word) != HASH(held))
		return false;
	if (info.links == 0)
		pm_cas(recorded, &word, word | DELETED);
	return true;
}

void pm_identity_close(pm_client *client) {
	PM_FOR_EACH_DIRECTORY (client, i)
		if (pm_load(&client->refused) == 0)
			poll_held(client, i);
	for (uint32_t i = 0; i <= PM_OVERFLOW_DIRECTORY; i++)
		hold(client, i, 0);
}

void pm_identity_record(pm_client *client) {
	char path[PM_SPILL_PATH_MAX];
	PM_FOR_EACH_DIRECTORY (client, i) {
		pm_directories_store_path(client, i, path);
		uint64_t held = open_directory(path);
		record_place(client, i);
		pm_store(&identity_of(client, i)->word, HASH(held));
		hold(client, i, held);
	}
}

/* ---- replacing a directory ------------------------------------------------------------------------- */

/* A rebuild recounts them. */
bool pm_identity_has_objects(const pm_client *client, uint32_t index) {
	if (pm_load(&client->super->damaged) != 0)
		return true;
	for (uint32_t i = 1; i < PM_SPILL_FILES; i++) {
		const pm_spill_file *file = &client->spill_files[i];
		if (pm_load(&file->state) == PM_FILE_COMPLETE && pm_load_relaxed(&file->live) > 0 &&
		    pm_directories_index(client, pm_load_relaxed(&file->number)) == index)
			return true;
	}
	return pm_load(&client->super->damaged) != 0;
}

static bool has_files(const char *path) {
	pm_directory *listing = pm_directory_open(path, true);
	if (listing == NULL)
		return false;
	bool any = pm_directory_next(listing) != NULL;
	pm_directory_close(listing);
	return any;
}

/* Returns whether what this process has at `path` may become the store's directory. `is_held`: it has the recorded one
 * open. Sets *first_file for the new directory. */
static bool may_replace(const pm_client *client, uint32_t index, const char *path, uint64_t word, bool is_held,
                        enum purpose purpose, uint64_t *first_file) {
	const bool is_deleted = (word & DELETED) != 0;
	*first_file = FIRST_FILE(word);
	/* Older releases record no identity, so recognize their directory by its contents: the `.store` file that the store's
	 * creator wrote or, since a recreated directory lacks that, any spill files. */
	if (HASH(word) == 0 && (pm_directory_is_original(path) || has_files(path)))
		return true;
	const bool is_in_place = (is_deleted && is_held) || sees_place(client, index), is_alone = !pm_others_active(client);
	if (!is_in_place && !is_alone)
		return false;
	const bool is_needed = !is_deleted && pm_identity_has_objects(client, index);
	if (is_needed)
		*first_file = pm_load_relaxed(&client->spill->numbers) + 1;
	if (has_files(path))
		return true; /* it was copied here */
	if (purpose != REOPEN)
		return purpose == WRITE && !is_needed;
	/* A directory that holds objects may only have been moved, so replace it only if no process can still have it
	 * open. */
	return is_in_place && (!is_needed || (is_alone && !is_held));
}

static uint64_t word_of(uint64_t first_file, uint64_t held) {
	return (first_file < UINT32_MAX ? first_file : UINT32_MAX) << 32 | HASH(held);
}

/* Returns 0 if the store's directory is at its path, possibly after replacing it. Otherwise returns an errno, or -1 if
 * another directory is there. */
static int find(pm_client *client, uint32_t index, enum purpose purpose) {
	char path[PM_SPILL_PATH_MAX];
	identity *recorded = identity_of(client, index);
	pm_directories_store_path(client, index, path);
	/* A second attempt follows if another thread or process has just replaced the directory. */
	for (int attempt = 0; attempt < 2; attempt++) {
		const bool is_held = poll_held(client, index);
		uint64_t word = pm_load(&recorded->word), first_file;
		uint64_t found = open_directory(path);
		int error = found != 0 ? -1 : errno;
		const bool is_own = found != 0 && (uint32_t)found == (uint32_t)word;
		if (is_own && !is_held) {
			hold(client, index, found);
			record_place(client, index); /* its device may have another number by now */
		} else if (found != 0) {
			pm_fd_close((int)(found >> 32));
		}
		if (is_own)
			return 0;
		if ((found == 0 && error != ENOENT) || !may_replace(client, index, path, word, is_held, purpose, &first_file)) {
			if (pm_load(&recorded->word) == word)
				return error;
			continue;
		}
		if (pm_directories_recreate(client, index) != 0 || (found = open_directory(path)) == 0)
			return errno;
		if (pm_cas(&recorded->word, &word, word_of(first_file, found))) {
			record_place(client, index);
			hold(client, index, found);
			return 0;
		}
		pm_fd_close((int)(found >> 32));
	}
	return -1;
}

void pm_identity_open(pm_client *client, bool recreate) {
	PM_FOR_EACH_DIRECTORY (client, i)
		find(client, i, recreate ? REOPEN : READ);
}

bool pm_identity_is_found(pm_client *client, uint32_t index) {
	return find(client, index, READ) == 0;
}

uint64_t pm_identity_first_file(const pm_client *client, uint32_t index) {
	return FIRST_FILE(pm_load(&identity_of(client, index)->word));
}

int pm_identity_replace(pm_client *client, uint32_t index) {
	char path[PM_SPILL_PATH_MAX];
	uint64_t *recorded = &identity_of(client, index)->word, found;
	poll_held(client, index);
	const uint64_t word = pm_load(recorded);
	const bool is_needed = (word & DELETED) == 0 && pm_identity_has_objects(client, index);
	pm_directories_store_path(client, index, path);
	if (pm_directories_recreate(client, index) != 0 || (found = open_directory(path)) == 0)
		return -1;
	pm_store(recorded, word_of(is_needed ? pm_load_relaxed(&client->spill->numbers) + 1 : FIRST_FILE(word), found));
	record_place(client, index);
	hold(client, index, found);
	return 0;
}

/* ---- verdicts -------------------------------------------------------------------------------------- */

static int32_t not_found(const pm_client *client, uint32_t index, int error) {
	char path[PM_SPILL_PATH_MAX];
	pm_directories_store_path(client, index, path);
	if (pm_load(&client->super->destroyed) == PM_DESTROYED)
		return pm_fail(PLASMID_E_DESTROYED, "%s was destroyed", client->file.path);
	if (error != -1 && error != ENOENT)
		return pm_fail(PLASMID_E_SPILL, "this process cannot open the spill directory %s: %s", path, strerror(error));
	return pm_fail(PLASMID_E_SPILL,
	               "this process cannot see the store's spill directory: %s %s. All processes need the same directory "
	               "at that path, so look for a missing volume or a private /tmp (systemd's PrivateTmp)",
	               path, error == -1 ? "is a different directory here" : "does not exist here");
}

int32_t pm_identity_check(pm_client *client, uint32_t index) {
	int error = find(client, index, WRITE);
	return error == 0 ? 0 : not_found(client, index, error);
}

int32_t pm_identity_check_any(pm_client *client) {
	int32_t r = pm_spills(client) ? PLASMID_E_SPILL : pm_identity_check(client, PM_OVERFLOW_DIRECTORY);
	for (uint32_t i = 0; i < client->plan.spill_directories && r == PLASMID_E_SPILL; i++)
		r = pm_identity_check(client, i);
	return r;
}

bool pm_identity_is_hidden(pm_client *client, uint32_t index) {
	return find(client, index, READ) != 0 && (pm_load(&identity_of(client, index)->word) & DELETED) == 0 &&
	       pm_others_active(client);
}

int32_t pm_identity_file_error(pm_client *client, uint64_t number, const char *damage) {
	char path[PM_SPILL_PATH_MAX];
	const uint32_t index = pm_directories_index(client, number);
	const int error = find(client, index, READ);
	const uint64_t word = pm_load(&identity_of(client, index)->word);
	/* Even after a deletion, a process that looks elsewhere cannot know that the files have not been put back. */
	if (error != 0 && ((word & DELETED) == 0 || !(poll_held(client, index) || sees_place(client, index))))
		return not_found(client, index, error);
	pm_directories_file_path(client, number, false, path);
	if (error == 0 && damage == NULL && pm_file_exists(path))
		return pm_fail(PLASMID_E_SPILL, "%s was missing for a moment: try again", path);
	const char *reason = damage != NULL ? damage : "which no longer exists";
	if (number < FIRST_FILE(word))
		return pm_fail(PLASMID_E_SPILL,
		               "the object was written to %s, %s. The directory has been replaced since: put the original "
		               "file back, or free the object",
		               path, reason);
	return pm_fail(PLASMID_E_LOST, "the object was written to %s, %s", path, reason);
}
