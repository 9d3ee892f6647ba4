/* directories.h - the directories and paths of a store's spill files.
 *
 * A store has a private subdirectory (mode 0700) in each configured spill directory, named NAME.HASH-GENERATION, where
 * HASH is a hash of the path of the store's file. This lets a store find and remove the files of an earlier store that
 * it replaced. The subdirectory contains:
 *
 *   NUMBER.spill    a complete file
 *   NUMBER.making   a file that is being written
 *   .store          tracks which processes use the subdirectory; see spill/directories/directory_owners.h
 *
 * A store that does not spill gets an overflow directory when the first call needs it (plasmid_overflow). That has the
 * index PM_OVERFLOW_DIRECTORY, and holds only what belongs to calls; process/overflow_directory.h says for how long. If the
 * store adopts spilling later, the files stay where they are, and their numbers tell them from spill files. */
#ifndef PM_SPILL_DIRECTORIES_H
#define PM_SPILL_DIRECTORIES_H

#include "segment/client/client.h"

#define PM_SPILL_PATH_MAX (PM_SPILL_PATH + 320u) /* buffer size for a spill file's path */

static inline bool pm_overflows(const pm_client *client) {
	return pm_load(&client->overflow.check) != 0;
}

static inline bool pm_directories_has(const pm_client *client, uint32_t index) {
	return pm_load(&client->spill) != NULL &&
	       (index == PM_OVERFLOW_DIRECTORY ? pm_overflows(client) : index < pm_load(&client->plan.spill_directories));
}

/* Visits the indexes of the spill directories and of the overflow directory. */
#define PM_FOR_EACH_DIRECTORY(client, i)                \
	for (uint32_t i = 0; i <= PM_OVERFLOW_DIRECTORY; i++) \
		if (pm_directories_has(client, i))

/* Returns the configured directory, which contains the store's subdirectory. */
static inline const char *pm_directories_root(const pm_client *client, uint32_t index) {
	return index == PM_OVERFLOW_DIRECTORY ? client->overflow_roots[pm_load(&client->overflow_root)]
	                                      : client->spill_settings.directories[index];
}

uint32_t pm_directories_overflow_checksum(const pm_overflow_settings *overflow);

/* Reads the spill settings from the options; they are all zero if spilling is off. Errors: INVALID. */
int32_t pm_directories_parse(const plasmid_options *options, pm_spill *spill);
uint32_t pm_directories_checksum(const pm_spill *spill);

/* Returns 0, or SPILL_OPTIONS if the store was created with different limits or a different set of directories. Options
 * without spill directories match any store. */
int32_t pm_directories_match(const pm_client *client, const plasmid_options *options);

/* Creates the subdirectory in spill directory `index` if it is missing. Returns 0, or -1 with errno. Does not recreate the
 * `.store` file that marks a subdirectory as in use: processes that are already attached would not lock the new file, so it
 * would wrongly show the subdirectory as unused. */
int pm_directories_recreate(const pm_client *client, uint32_t index);

/* Creates a spill file at `path`. Returns the descriptor, or -1 with errno. */
int pm_directories_create_file(const char *path);

/* Creates the store's spill subdirectories, and removes those of earlier stores with the same name. Errors: SPILL. */
int32_t pm_directories_create(const pm_client *client);

/* Repairs `path_hash`, which is part of the spill subdirectory's name and is not covered by a checksum. If no
 * subdirectory matches the stored hash, reads the correct one from the directory names on disk. Called after opening a
 * store. */
void pm_directories_repair_hash(pm_client *client);

/* Formats the path of the store's subdirectory in spill directory `index`. */
void pm_directories_store_path(const pm_client *client, uint32_t index, char path[PM_SPILL_PATH_MAX]);

/* Removes the subdirectories of earlier stores with this name. The caller must hold the store directory lock. */
void pm_directories_remove_stale(const pm_client *client);

/* Removes the spill subdirectory at `path` and the files in it. */
void pm_directories_remove_at(const char *path);

/* Removes all of this store's spill subdirectories and the files in them. */
void pm_directories_remove(const pm_client *client);

/* Builds the error for a failed operation (`what`) on spill file `number`, with the cause taken from errno. Returns
 * SPILL, or DESTROYED if the store was destroyed. */
int32_t pm_directories_failed(const pm_client *client, uint64_t number, const char *what);

/* Returns the index of the spill directory that holds file `number`. */
uint32_t pm_directories_index(const pm_client *client, uint64_t number);

/* Formats a spill file's path: its temporary name if `temporary` is set, otherwise its final name. */
void pm_directories_file_path(const pm_client *client, uint64_t number, bool temporary, char path[PM_SPILL_PATH_MAX]);

#endif
