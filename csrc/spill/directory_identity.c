#include "spill/directory_identity.h"

#include <errno.h>
#include <string.h>

#include "base/error.h"
#include "platform/atomic.h"
#include "platform/directory.h"
#include "platform/file.h"
#include "platform/process.h"
#include "segment/fingerprint.h"
#include "segment/lock.h"
#include "spill/directories.h"
#include "spill/directory_owners.h"

/* What the segment records about a subdirectory. These follow pm_spill in its page, and are zero in a store that only
 * older releases have used. */
typedef struct identity {
	uint64_t word;   /* [ first file : 32 | hash of device and inode : 31 | DELETED : 1 ] */
	uint64_t mounts; /* the mount namespace of the process that recorded it; 0: unknown */
} identity;

#define DELETED 1u
#define HASH(word) ((uint32_t)(word) & ~DELETED)
/* Files with a lower number may be in an earlier directory that still exists. */
#define FIRST_FILE(word) ((word) >> 32)

_Static_assert(sizeof(pm_spill) == 2128 && 2128 + PM_SPILL_DIRECTORIES * sizeof(identity) <= PM_PAGE, "identities");

enum purpose {
	READ,   /* creates nothing */
	REOPEN, /* an open that names the spill directories */
	WRITE
};

static identity *identity_of(const pm_client *client, uint32_t index) {
	return (identity *)(client->spill + 1) + index;
}

static uint32_t hash_of(pm_file_id id) {
	return HASH(pm_hash_add(pm_hash_add(5, id.device), id.inode)) | 2;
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

void pm_identity_poll(const pm_client *client) {
	for (uint32_t i = 0; i < client->plan.spill_directories && pm_load(&client->refused) == 0; i++)
		poll_held(client, i);
}

void pm_identity_close(pm_client *client) {
	pm_identity_poll(client);
	for (uint32_t i = 0; i < PM_SPILL_DIRECTORIES; i++)
		hold(client, i, 0);
}

void pm_identity_record(pm_client *client) {
	char path[PM_SPILL_PATH_MAX];
	for (uint32_t i = 0; i < client->plan.spill_directories; i++) {
		pm_directories_store_path(client, i, path);
		uint64_t held = open_directory(path);
		pm_store(&identity_of(client, i)->mounts, pm_process_mounts(NULL));
		pm_store(&identity_of(client, i)->word, HASH(held));
		hold(client, i, held);
	}
}

/* ---- replacing a directory ------------------------------------------------------------------------- */

enum others {
	NONE,
	SAME_MOUNTS, /* they all see the same directories as this process */
	OTHER_MOUNTS /* or unknown */
};

static enum others other_clients(const pm_client *client) {
	enum others found = NONE;
	const uint64_t own = pm_process_mounts(NULL);
	for (uint32_t i = 0; i < client->plan.max_clients; i++) {
		const pm_client_record *record = &client->records[i];
		if (i == client->slot || pm_load(&record->state) != PM_CLIENT_ACTIVE ||
		    !pm_client_alive(client, i, pm_load(&record->epoch)))
			continue;
		const pm_process process = pm_record_process(record);
		if (own == 0 || pm_process_mounts(&process) != own)
			return OTHER_MOUNTS;
		found = SAME_MOUNTS;
	}
	return found;
}

/* Returns whether any sealed object has a copy in the directory. */
static bool has_objects(const pm_client *client, uint32_t index) {
	for (uint32_t i = 1; i < PM_SPILL_FILES; i++) {
		const pm_spill_file *file = &client->spill_files[i];
		if (pm_load(&file->state) == PM_FILE_COMPLETE && pm_load_relaxed(&file->live) > 0 &&
		    pm_directories_index(client, pm_load_relaxed(&file->number)) == index)
			return true;
	}
	return false;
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
	/* Only the creator of a store writes `.store`, so this is the original directory of an older release's store. */
	if (HASH(word) == 0 && pm_directory_is_original(path))
		return true;
	if (is_deleted && is_held)
		return purpose != READ;
	enum others others = other_clients(client);
	if (others == OTHER_MOUNTS)
		return false;
	const bool is_needed = !is_deleted && has_objects(client, index);
	if (is_needed)
		*first_file = pm_load_relaxed(&client->spill->numbers) + 1;
	if (has_files(path))
		return true; /* it was copied here, or its disk has another device number after a reboot */
	if (purpose != REOPEN)
		return purpose == WRITE && !is_needed;
	/* It was at this very place, and no process has seen what became of it. */
	const uint64_t mounts = pm_load(&identity_of(client, index)->mounts);
	return mounts != 0 && mounts == pm_process_mounts(NULL) && (!is_needed || (others == NONE && !is_held));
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
		if (is_own && !is_held)
			hold(client, index, found);
		else if (found != 0)
			pm_fd_close((int)(found >> 32));
		if (is_own)
			return 0;
		if ((found == 0 && error != ENOENT) || !may_replace(client, index, path, word, is_held, purpose, &first_file)) {
			if (pm_load(&recorded->word) == word)
				return error;
			continue;
		}
		if (pm_directories_recreate(client, index) != 0 || (found = open_directory(path)) == 0)
			return errno;
		if (pm_cas(&recorded->word, &word, (first_file < UINT32_MAX ? first_file : UINT32_MAX) << 32 | HASH(found))) {
			pm_store(&recorded->mounts, pm_process_mounts(NULL));
			hold(client, index, found);
			return 0;
		}
		pm_fd_close((int)(found >> 32));
	}
	return -1;
}

void pm_identity_open(pm_client *client, bool recreate) {
	for (uint32_t i = 0; i < client->plan.spill_directories; i++)
		find(client, i, recreate ? REOPEN : READ);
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
	int32_t r = PLASMID_E_SPILL;
	for (uint32_t i = 0; i < client->plan.spill_directories && r == PLASMID_E_SPILL; i++)
		r = pm_identity_check(client, i);
	return r;
}

bool pm_identity_is_hidden(pm_client *client, uint32_t index) {
	return find(client, index, READ) != 0 && (pm_load(&identity_of(client, index)->word) & DELETED) == 0 &&
	       other_clients(client) != NONE;
}

int32_t pm_identity_file_error(pm_client *client, uint64_t number, const char *damage) {
	char path[PM_SPILL_PATH_MAX];
	const uint32_t index = pm_directories_index(client, number);
	const int error = find(client, index, READ);
	const uint64_t word = pm_load(&identity_of(client, index)->word);
	if (error != 0 && (word & DELETED) == 0)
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
