#include "spill/directories/directories.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "platform/files/directory.h"
#include "platform/files/file.h"
#include "spill/directories/directory_owners.h"

#define DEFAULT_FILE_BYTES (64ull << 20)
#define MIN_FILE_BYTES (64ull << 10)
#define MAX_FILE_BYTES (1ull << 40)
#define MAX_NAME_BYTES 200 /* a spill subdirectory's name includes at most this much of the store's name */
#define PREFIX_BYTES (MAX_NAME_BYTES + 16)
#define REMOVE_ATTEMPTS 16 /* tries to empty a directory in which other processes may still be creating files */

static int32_t parse_paths(const char *at, uint32_t count, pm_spill *spill) {
	for (uint32_t i = 0; i < count; i++, at += strlen(at) + 1) {
		size_t length = strlen(at);
		if (at[0] != '/' || length >= PM_SPILL_PATH)
			return pm_fail(PLASMID_E_INVALID, "a spill directory must be an absolute path of at most %u bytes",
			               PM_SPILL_PATH - 1);
		memcpy(spill->directories[i], at, length + 1);
	}
	return 0;
}

int32_t pm_directories_parse(const plasmid_options *options, pm_spill *spill) {
	memset(spill, 0, sizeof *spill);
	if (options->spill_count == 0)
		return 0;
	if (options->spill_count > PM_SPILL_DIRECTORIES)
		return pm_fail(PLASMID_E_INVALID, "a store can have at most %u spill directories, not %u", PM_SPILL_DIRECTORIES,
		               options->spill_count);
	spill->limit = options->spill_limit;
	spill->file_bytes = options->spill_file_bytes != 0 ? options->spill_file_bytes : DEFAULT_FILE_BYTES;
	if (spill->file_bytes < MIN_FILE_BYTES || spill->file_bytes > MAX_FILE_BYTES)
		return pm_fail(PLASMID_E_INVALID, "the spill file size must be between 64 KiB and 1 TiB, not %llu bytes",
		               (unsigned long long)spill->file_bytes);
	return parse_paths((const char *)(uintptr_t)options->spill_folders, options->spill_count, spill);
}

static uint64_t fold(uint64_t hash, uint64_t value) {
	hash = (hash ^ value) * 0x9e3779b97f4a7c15ull;
	return hash ^ hash >> 31;
}

static uint64_t fold_text(uint64_t hash, const char *text) {
	for (; *text != 0; text++)
		hash = fold(hash, (unsigned char)*text);
	return fold(hash, 256);
}

uint32_t pm_directories_overflow_checksum(const pm_overflow_settings *overflow) {
	if (memchr(overflow->directory, 0, PM_SPILL_PATH) == NULL)
		return 0;
	const uint64_t hash = fold_text(fold(7, overflow->limit), overflow->directory);
	return (uint32_t)(hash ^ hash >> 32) | 1;
}

uint32_t pm_directories_checksum(const pm_spill *spill) {
	uint64_t hash = fold(fold(3, spill->limit), spill->file_bytes);
	for (uint32_t i = 0; i < PM_SPILL_DIRECTORIES; i++) {
		if (memchr(spill->directories[i], 0, PM_SPILL_PATH) == NULL)
			return 0;
		hash = fold_text(hash, spill->directories[i]);
	}
	return (uint32_t)(hash ^ hash >> 32) | 1;
}

/* Returns whether two paths refer to the same directory, allowing for trailing slashes and symbolic links. */
static bool is_same(const char *one, const char *other) {
	pm_file_id id;
	if (strcmp(one, other) == 0)
		return true;
	int fd = pm_file_identify(pm_file_open(PM_WORKING_DIRECTORY, one, PM_OPEN_DIRECTORY), &id);
	bool same = fd >= 0 && pm_file_is_at(id, PM_WORKING_DIRECTORY, other) == 1;
	if (fd >= 0)
		pm_fd_close(fd);
	return same;
}

/* Returns whether each of the first `count` directories in `subset` is also in `all`. */
static bool is_subset(const pm_spill *subset, const pm_spill *all, uint32_t count) {
	for (uint32_t i = 0; i < count; i++) {
		uint32_t at = 0;
		while (at < count && !is_same(subset->directories[i], all->directories[at]))
			at++;
		if (at == count)
			return false;
	}
	return true;
}

int32_t pm_directories_match(const pm_client *client, const plasmid_options *options) {
	pm_spill requested;
	if (options->spill_count == 0)
		return 0;
	int32_t r = pm_directories_parse(options, &requested);
	if (r != 0)
		return r;
	if (!pm_spills(client))
		return pm_fail(PLASMID_E_SPILL_OPTIONS, "the store was created without spill directories");
	const pm_spill *own = &client->spill_settings;
	uint32_t count = options->spill_count;
	if (count == client->plan.spill_directories && requested.limit == own->limit &&
	    requested.file_bytes == own->file_bytes && is_subset(&requested, own, count) && is_subset(own, &requested, count))
		return 0;
	return pm_fail(PLASMID_E_SPILL_OPTIONS,
	               "the store spills to %s%s in files of %llu bytes, %llu bytes at most (0: no limit)",
	               own->directories[0], client->plan.spill_directories > 1 ? " and others" : "",
	               (unsigned long long)own->file_bytes, (unsigned long long)own->limit);
}

/* Formats the subdirectory name prefix, "NAME.HASH-". */
static void prefix_of(const pm_client *client, char to[PREFIX_BYTES]) {
	const char *name = strrchr(client->file.path, '/') + 1;
	/* If this process opened the store while another was still creating it, the local copy of the hash is 0. Use the one
	 * in shared memory then. */
	uint32_t hash = client->spill_settings.path_hash;
	snprintf(to, PREFIX_BYTES, "%.*s.%08x-", MAX_NAME_BYTES, name, hash != 0 ? hash : client->spill->path_hash);
}

uint32_t pm_directories_index(const pm_client *client, uint64_t number) {
	const uint32_t count = pm_load(&client->plan.spill_directories);
	const bool is_overflow = count == 0 || (pm_overflows(client) && number <= client->overflow.last_file);
	return is_overflow ? PM_OVERFLOW_DIRECTORY : (uint32_t)(number % count);
}

void pm_directories_store_path(const pm_client *client, uint32_t index, char path[PM_SPILL_PATH_MAX]) {
	char prefix[PREFIX_BYTES];
	prefix_of(client, prefix);
	snprintf(path, PM_SPILL_PATH_MAX, "%.*s/%s%016llx", (int)PM_SPILL_PATH - 1, pm_directories_root(client, index),
	         prefix, (unsigned long long)client->plan.generation);
}

void pm_directories_file_path(const pm_client *client, uint64_t number, bool temporary, char path[PM_SPILL_PATH_MAX]) {
	char own[PM_SPILL_PATH_MAX];
	pm_directories_store_path(client, pm_directories_index(client, number), own);
	snprintf(path, PM_SPILL_PATH_MAX, "%.*s/%016llx.%s", (int)(PM_SPILL_PATH_MAX - 32), own, (unsigned long long)number,
	         temporary ? "making" : "spill");
}

int32_t pm_directories_failed(const pm_client *client, uint64_t number, const char *what) {
	char path[PM_SPILL_PATH_MAX];
	int error = errno;
	pm_directories_file_path(client, number, true, path);
	if (pm_load(&client->super->destroyed) == PM_DESTROYED)
		return pm_fail(PLASMID_E_DESTROYED, "%s was destroyed", client->file.path);
	return pm_fail(PLASMID_E_SPILL, "%s %s: %s", what, path, strerror(error));
}

/* Finds this store's subdirectory (NAME.HASH-GENERATION) by its generation, and returns the HASH part, or 0. */
static uint32_t hash_on_disk(const pm_client *client, uint32_t index) {
	char end[32];
	uint32_t hash = 0;
	pm_directory *listing = pm_directory_open(pm_directories_root(client, index), true);
	snprintf(end, sizeof end, "-%016llx", (unsigned long long)client->plan.generation);
	for (const char *name; listing != NULL && (name = pm_directory_next(listing)) != NULL;) {
		size_t length = strlen(name);
		if (length > 26 && strcmp(name + length - 17, end) == 0)
			sscanf(name + length - 25, "%8x", &hash);
	}
	if (listing != NULL)
		pm_directory_close(listing);
	return hash;
}

void pm_directories_repair_hash(pm_client *client) {
	char path[PM_SPILL_PATH_MAX];
	const uint32_t index = pm_spills(client) ? 0 : PM_OVERFLOW_DIRECTORY;
	pm_directories_store_path(client, index, path);
	if (pm_file_exists(path))
		return;
	client->spill_settings.path_hash = hash_on_disk(client, index);
	if (client->spill_settings.path_hash != 0)
		client->spill->path_hash = client->spill_settings.path_hash;
}

void pm_directories_remove_at(const char *path) {
	for (int attempt = 0; attempt < REMOVE_ATTEMPTS; attempt++) {
		pm_directory *listing = pm_directory_open(path, false);
		if (listing == NULL)
			return;
		for (const char *name; (name = pm_directory_next(listing)) != NULL;)
			pm_directory_remove_file(listing, name);
		pm_directory_close(listing);
		if (pm_directory_remove(path) == 0 || errno != ENOTEMPTY)
			return;
	}
}

/* Removes the spill subdirectories of earlier stores with this name. They remain if a store's file was deleted without
 * Store.destroy. */
static void remove_stale(const pm_client *client, uint32_t index) {
	char prefix[PREFIX_BYTES], mine[PM_SPILL_PATH_MAX], path[PM_SPILL_PATH_MAX + 256];
	prefix_of(client, prefix);
	size_t length = strlen(prefix);
	pm_directories_store_path(client, index, mine);
	pm_directory *listing = pm_directory_open(pm_directories_root(client, index), true);
	if (listing == NULL)
		return;
	for (const char *name; (name = pm_directory_next(listing)) != NULL;) {
		if (strncmp(name, prefix, length) != 0 || strlen(name) != length + 16)
			continue;
		snprintf(path, sizeof path, "%s/%s", pm_directories_root(client, index), name);
		/* Skip a subdirectory that is in use: it may belong to a store with the same path in another container. */
		if (strcmp(path, mine) != 0 && !pm_directory_in_use(path))
			pm_directories_remove_at(path);
	}
	pm_directory_close(listing);
}

void pm_directories_remove_stale(const pm_client *client) {
	PM_FOR_EACH_DIRECTORY (client, i)
		remove_stale(client, i);
}

int32_t pm_directories_create(const pm_client *client) {
	char path[PM_SPILL_PATH_MAX];
	uint64_t hash = fold_text(4, client->file.path);
	if (client->spill->path_hash == 0) /* otherwise it is part of the overflow directory's name already */
		client->spill->path_hash = (uint32_t)(hash ^ hash >> 32);
	PM_FOR_EACH_DIRECTORY (client, i) {
		const char *directory = pm_directories_root(client, i);
		if (pm_file_make_directory(directory) != 0)
			return pm_fail(PLASMID_E_SPILL, "cannot create the directory %s: %s", directory, strerror(errno));
		remove_stale(client, i);
		pm_directories_store_path(client, i, path);
		int fd = pm_file_directory(path, true);
		if (fd < 0)
			return pm_fail(PLASMID_E_SPILL, "%s cannot be created, or is not private to this user: %s", path,
			               strerror(errno));
		pm_fd_close(fd);
	}
	return 0;
}

int pm_directories_recreate(const pm_client *client, uint32_t index) {
	char path[PM_SPILL_PATH_MAX];
	pm_directories_store_path(client, index, path);
	errno = ENOENT;
	if (pm_load(&client->super->destroyed) == PM_DESTROYED ||
	    pm_file_make_directory(pm_directories_root(client, index)) != 0)
		return -1;
	int fd = pm_file_directory(path, true);
	if (fd < 0)
		return -1;
	pm_fd_close(fd);
	/* If another process has just destroyed the store, we may have recreated a directory that it removed. */
	if (pm_load(&client->super->destroyed) == PM_DESTROYED)
		pm_directories_remove(client);
	return 0;
}

int pm_directories_create_file(const char *path) {
	return pm_file_open(PM_WORKING_DIRECTORY, path,
	                    PM_OPEN_WRITE | PM_OPEN_NOFOLLOW | PM_OPEN_CREATE | PM_OPEN_EXCLUSIVE);
}

void pm_directories_remove(const pm_client *client) {
	char path[PM_SPILL_PATH_MAX];
	PM_FOR_EACH_DIRECTORY (client, i) {
		pm_directories_store_path(client, i, path);
		pm_directories_remove_at(path);
	}
}
