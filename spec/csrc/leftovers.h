/* leftovers.h - checks what a process leaves behind, in itself and in a store. */
#ifndef SPEC_LEFTOVERS_H
#define SPEC_LEFTOVERS_H

#include <dirent.h>
#include <stdbool.h>

#include "support.h"

/* Counts a directory's entries whose names start with the prefix. */
static inline uint32_t entries_in(const char *path, const char *prefix) {
	DIR *folder = opendir(path);
	uint32_t count = 0;
	CHECK(folder != NULL);
	for (const struct dirent *at = readdir(folder); at != NULL; at = readdir(folder))
		count += strncmp(at->d_name, prefix, strlen(prefix)) == 0;
	closedir(folder);
	return count;
}

/* Mappings of this process on files whose paths contain `part`. */
static inline uint32_t mappings_of(const char *part) {
	FILE *maps = fopen("/proc/self/maps", "r");
	char line[512];
	uint32_t count = 0;
	CHECK(maps != NULL);
	while (fgets(line, sizeof line, maps) != NULL)
		count += strstr(line, part) != NULL;
	fclose(maps);
	return count;
}

/* Does what a node's server does once it has told other nodes of the frees of their objects. */
static inline void deliver_frees(plasmid_store *store) {
	plasmid_remote row;
	for (uint32_t next = 1; next != 0;)
		if (plasmid_remotes(store, next, &row, 1, &next) == 1 && row.state == PLASMID_FREED)
			CHECK(plasmid_track(store, REF(row.ref), PLASMID_PEER_PIN_FREE_DELIVERED) == PLASMID_E_FREED);
}

/* Checks a store whose other clients have exited. Only pinned objects and their contents may remain. Once these are
 * freed, one object can use the whole capacity. */
static inline void check_all_is_usable(plasmid_store *store) {
	plasmid_stats stats;
	uint32_t next;
	WELL(plasmid_reap(store));
	WELL(plasmid_check(store));
	deliver_frees(store);
	WELL(plasmid_stats_of(store, &stats));
	CHECK(stats.quarantined_total == 0 && stats.leases == 0 && stats.handles == 0 && stats.clients == 1);
	plasmid_object_row *rows = malloc((stats.objects + 1) * sizeof *rows);
	CHECK(rows != NULL);
	int32_t count = list_objects(store, 1, rows, stats.objects + 1, &next);
	WELL(count);
	for (int32_t i = 0; i < count; i++) {
		/* A promised object was lost, and a container still has a ref to it. */
		bool sealed = rows[i].state == PLASMID_SEALED;
		bool absent = rows[i].state == PLASMID_SPILLED || rows[i].state == PLASMID_PROMISED;
		CHECK((absent || sealed) && rows[i].leases == 0 && rows[i].handles == 0);
		/* Such an object is never evictable, nor is a replaced one, so it may have been removed with its container. */
		bool may_be_replaced = rows[i].contained > 0 && rows[i].name_bytes == 0;
		int32_t r = plasmid_free(store, REF(rows[i].ref));
		if (r != PLASMID_E_LOST || !(absent || may_be_replaced))
			WELL(r);
	}
	free(rows);
	deliver_frees(store);
	WELL(plasmid_drain(store));
	WELL(plasmid_compact(store));
	WELL(plasmid_check(store));
	WELL(plasmid_stats_of(store, &stats));
	CHECK(stats.objects == 0 && stats.used == 0 && stats.spill_files == 0 && stats.disk_bytes == 0);
	plasmid_span span = {.bytes = stats.capacity - 64};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
	WELL(plasmid_create(store, &item));
}

#endif
