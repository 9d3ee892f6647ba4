/* spilling.h - shared helpers for the spill tests: a store with its own spill directory, and objects whose bytes are
 * derived from their number. */
#ifndef SPEC_SPILLING_H
#define SPEC_SPILLING_H

#include <dirent.h>
#include <sys/stat.h>

#include "no_housekeeping.h"
#include "support.h"

#define CAPACITY (2u << 20)

typedef struct spilling {
	char folders[2][128]; /* NUL-terminated; `list` holds them back to back */
	char list[256];
	char name[64];
	plasmid_options options;
} spilling;

static inline void spilling_begin(spilling *s, uint32_t folders) {
	memset(s, 0, sizeof *s);
	snprintf(s->name, sizeof s->name, "%s", fresh_name());
	size_t length = 0;
	for (uint32_t i = 0; i < folders; i++) {
		/* Don't use the pid: tests in other pid namespaces may have the same one. */
		snprintf(s->folders[i], sizeof s->folders[i], "/tmp/plasmid-spec-XXXXXX");
		CHECK(mkdtemp(s->folders[i]) != NULL);
		memcpy(s->list + length, s->folders[i], strlen(s->folders[i]) + 1);
		length += strlen(s->folders[i]) + 1;
	}
	s->options = (plasmid_options){.capacity = CAPACITY,
	                               .max_objects = 4096,
	                               .spill_folders = (uint64_t)(uintptr_t)s->list,
	                               .spill_count = folders,
	                               .spill_file_bytes = 256u << 10};
}

static inline plasmid_store *spilling_open(spilling *s) {
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, s->name, &s->options, &store));
	stop_housekeeping(store);
	return store;
}

/* Counts the files in the store's own spill directories, or returns -1 if there is none. Writes the last file's path to
 * `path`. */
static inline int spilling_files(const spilling *s, char *path) {
	int count = -1;
	for (uint32_t i = 0; i < s->options.spill_count; i++) {
		DIR *outer = opendir(s->folders[i]);
		CHECK(outer != NULL);
		for (struct dirent *each = readdir(outer); each != NULL; each = readdir(outer)) {
			if (each->d_name[0] == '.')
				continue;
			char own[512];
			snprintf(own, sizeof own, "%s/%s", s->folders[i], each->d_name);
			DIR *inner = opendir(own);
			CHECK(inner != NULL);
			count = count < 0 ? 0 : count;
			for (struct dirent *file = readdir(inner); file != NULL; file = readdir(inner)) {
				if (file->d_name[0] == '.')
					continue;
				count++;
				if (path != NULL)
					snprintf(path, 1024, "%s/%s", own, file->d_name);
			}
			closedir(inner);
		}
		closedir(outer);
	}
	return count;
}

/* Destroys the store, and checks that nothing of it remains in its directories. */
static inline void spilling_end(spilling *s) {
	WELL(plasmid_destroy(DIRECTORY, s->name));
	CHECK(spilling_files(s, NULL) == -1);
	for (uint32_t i = 0; i < s->options.spill_count; i++)
		CHECK(rmdir(s->folders[i]) == 0);
}

/* Further flags for the items of try_number. */
static uint32_t number_flags;

/* Puts a pinned object, with a name if `named`. Spills others if there is no space. Returns 0 or the error. */
static inline int32_t try_number(plasmid_store *store, uint32_t number, uint32_t words, int named,
                                 const plasmid_ref *refs, uint32_t count, plasmid_ref *ref) {
	char label[16];
	uint32_t *values = malloc(words * 4u);
	for (uint32_t i = 0; i < words; i++)
		values[i] = number * 2654435761u + i;
	plasmid_span span = {.address = (uint64_t)(uintptr_t)values, .bytes = words * 4u};
	plasmid_item item = {.inband = (uint64_t)(uintptr_t)&number,
	                     .inband_bytes = 4,
	                     .buffers = (uint64_t)(uintptr_t)&span,
	                     .buffer_count = 1,
	                     .name = (uint64_t)(uintptr_t)label,
	                     .references = (uint64_t)(uintptr_t)refs,
	                     .reference_count = count,
	                     .flags = PLASMID_ITEM_PIN | number_flags};
	if (named)
		item.name_bytes = (uint32_t)snprintf(label, sizeof label, "s/%u", number);
	int32_t r = plasmid_put_many(store, &item, 1);
	for (int turn = 0; r == PLASMID_E_STORE_FULL && turn < 100; turn++) {
		int32_t gone = plasmid_spill(store, words * 4u);
		if (gone <= 0) {
			r = gone < 0 ? gone : r;
			break;
		}
		r = plasmid_put_many(store, &item, 1);
	}
	if (r >= 0)
		WELL(plasmid_forget(store, item.token));
	free(values);
	*ref = item.ref;
	return r;
}

static inline plasmid_ref put_number(plasmid_store *store, uint32_t number, uint32_t words, int named,
                                     const plasmid_ref *refs, uint32_t count) {
	plasmid_ref ref;
	WELL(try_number(store, number, words, named, refs, count, &ref));
	return ref;
}

/* Checks every word of the object that was just leased, and releases the lease. */
static inline void check_leased(plasmid_store *store, uint32_t number, uint32_t words) {
	plasmid_exchange *exchange = plasmid_exchange_of(store);
	CHECK(*(const uint32_t *)exchange->data == number);
	const plasmid_buffer_row *row = (const plasmid_buffer_row *)(uintptr_t)exchange->rows;
	CHECK(row->bytes == words * 4u);
	const uint32_t *values = (const uint32_t *)(uintptr_t)row->address;
	for (uint32_t i = 0; i < words; i++)
		CHECK(values[i] == number * 2654435761u + i);
	uint32_t references = exchange->references;
	const plasmid_reference_row *others = (const plasmid_reference_row *)(uintptr_t)exchange->reference_rows;
	plasmid_release(NULL, (void *)(uintptr_t)row->context);
	for (uint32_t i = 0; i < references; i++)
		if (others[i].context != 0)
			plasmid_release(NULL, (void *)(uintptr_t)others[i].context);
}

/* Leases the object, restoring it if necessary, and checks every word. */
static inline void check_number(plasmid_store *store, plasmid_ref ref, uint32_t number, uint32_t words) {
	int32_t r;
	while ((r = plasmid_lease(store, REF(ref))) == PLASMID_E_SPILLED)
		WELL(plasmid_restore(store, REF(ref), 10000));
	WELL(r);
	check_leased(store, number, words);
}

static inline plasmid_stats stats_of(plasmid_store *store) {
	plasmid_stats stats;
	WELL(plasmid_stats_of(store, &stats));
	return stats;
}

#endif
