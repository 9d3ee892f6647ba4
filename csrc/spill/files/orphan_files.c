#include "spill/files/orphan_files.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/error.h"
#include "segment/lock/lock.h"
#include "object/table/spill_location.h"
#include "platform/files/directory.h"
#include "platform/files/file.h"
#include "recovery/reap.h"
#include "spill/files/file_table.h"
#include "spill/directories/directories.h"

#define MAX_LISTED 8192u /* more than the file table holds, so a truncated listing still includes files to remove */

typedef struct listed_file {
	uint64_t number;
	bool temporary;
} listed_file;

/* Parses NUMBER.spill or NUMBER.making. Other files do not belong to the store. */
static bool parse_name(const char *name, listed_file *out) {
	char end;
	unsigned long long number;
	if (strlen(name) < 18 || sscanf(name, "%16llx%c", &number, &end) != 2 || end != '.')
		return false;
	out->number = number;
	out->temporary = strcmp(name + 16, ".making") == 0;
	return out->temporary || strcmp(name + 16, ".spill") == 0;
}

static uint32_t list_directory(const char *path, listed_file *files) {
	uint32_t count = 0;
	pm_directory *listing = pm_directory_open(path, true);
	if (listing == NULL)
		return 0;
	for (const char *name; count < MAX_LISTED && (name = pm_directory_next(listing)) != NULL;)
		count += parse_name(name, &files[count]);
	pm_directory_close(listing);
	return count;
}

static int by_number(const void *a, const void *b) {
	const uint64_t *x = a, *y = b;
	return *x < *y ? -1 : *x > *y;
}

/* Fills `numbers` with the sorted numbers of all files in the file table. Returns their count, or LOCK_TIMEOUT. */
static int32_t read_rows(pm_client *client, uint64_t *numbers) {
	int32_t count = 0, r = pm_lock(client);
	if (r != 0)
		return r;
	for (uint32_t i = 1; i < PM_SPILL_FILES; i++) {
		pm_file_verify(&client->spill_files[i]);
		if (client->spill_files[i].state != PM_FILE_FREE)
			numbers[count++] = client->spill_files[i].number;
	}
	pm_unlock(client);
	qsort(numbers, (size_t)count, sizeof *numbers, by_number);
	return count;
}

static int32_t clean_directory(pm_client *client, uint32_t index, listed_file *files, uint64_t *numbers) {
	char own[PM_SPILL_PATH_MAX], path[PM_SPILL_PATH_MAX + 32];
	int32_t removed = 0;
	pm_directories_store_path(client, index, own);
	uint32_t count = list_directory(own, files);
	int32_t rows = count == 0 ? 0 : read_rows(client, numbers);
	for (uint32_t i = 0; i < count && rows >= 0; i++) {
		if (bsearch(&files[i].number, numbers, (size_t)rows, sizeof *numbers, by_number) != NULL)
			continue;
		snprintf(path, sizeof path, "%s/%016llx.%s", own, (unsigned long long)files[i].number,
		         files[i].temporary ? "making" : "spill");
		removed += pm_file_remove(PM_WORKING_DIRECTORY, path) == 0;
	}
	return rows < 0 ? rows : removed;
}

int32_t pm_spill_remove_orphan_files(pm_client *client) {
	if (client->spill == NULL)
		return 0;
	int32_t r = pm_reap_dead(client);
	int32_t removed = r < 0 ? r : pm_file_table_remove_dead(client);
	listed_file *files = malloc(MAX_LISTED * sizeof *files);
	uint64_t *numbers = malloc(PM_SPILL_FILES * sizeof *numbers);
	if (removed >= 0 && (files == NULL || numbers == NULL))
		removed = pm_fail(PLASMID_E_NO_MEMORY, "out of memory while listing spill files");
	PM_FOR_EACH_DIRECTORY (client, i) {
		if (removed < 0)
			break;
		r = clean_directory(client, i, files, numbers);
		removed = r < 0 ? r : removed + r;
	}
	free(files);
	free(numbers);
	return removed;
}
