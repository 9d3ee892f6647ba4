#include "spill/compaction.h"

#include <stdlib.h>
#include <string.h>

#include "base/failpoint.h"
#include "base/error.h"
#include "segment/lock.h"
#include "object/spill_location.h"
#include "platform/atomic.h"
#include "platform/file.h"
#include "base/checksum.h"
#include "spill/file_table.h"
#include "spill/directories.h"
#include "spill/file_writer.h"

#define SCAN 1024u     /* slots per critical section */
#define MOVE_SOME 256u /* objects per critical section */
#define CROWDED (PM_SPILL_FILES / 4 * 3)

/* The part of a file that must be dead before the file is worth a rewrite, in eighths. */
enum dead_part {
	LITTLE = 1,
	SOME = 2,
	HALF = 4,
	NEARLY_ALL = 7, /* rewritten only when no caller waits */
	NEVER = 8
};

/* An object that moves to another file. */
typedef struct mover {
	uint32_t slot;
	uint64_t word, from, to, bytes, sum;
} mover;

/* Files that are rewritten as one. */
typedef struct batch {
	uint64_t marked[PM_SPILL_FILES / 64];
	uint64_t bytes, live_bytes;
	uint32_t files, live;
	bool crowded; /* few rows are left, so half-empty files are rewritten too */
} batch;

static bool is_marked(const batch *in, uint32_t file) {
	return (in->marked[file / 64] >> file % 64 & 1) != 0;
}

/* ---- which files --------------------------------------------------------------------------------- */

/* All files together. */
typedef struct survey {
	uint64_t bytes, live_bytes;
	uint32_t rows;
} survey;

static survey survey_files(const pm_client *client) {
	survey all = {0};
	for (uint32_t i = 1; i < PM_SPILL_FILES; i++) {
		const pm_spill_file *file = &client->spill_files[i];
		all.rows += file->state != PM_FILE_FREE;
		if (file->state != PM_FILE_COMPLETE)
			continue;
		all.bytes += file->bytes;
		all.live_bytes += file->live_bytes;
	}
	return all;
}

static bool is_worth(const pm_client *client, const pm_spill_file *file, enum dead_part least, bool crowded) {
	if (file->state != PM_FILE_COMPLETE || file->live == 0 || pm_file_table_is_mapped(client, file))
		return false;
	if (file->owner != 0 && pm_word_alive(client, file->owner))
		return false;
	if (file->bytes - file->live_bytes > file->bytes / 8 * least)
		return true;
	return crowded && file->bytes <= pm_file_table_max_bytes(client) / 2;
}

static void mark(pm_client *client, batch *in, uint32_t file) {
	pm_spill_file *row = &client->spill_files[file];
	pm_store(&row->owner, client->lock_word);
	in->marked[file / 64] |= 1ull << file % 64;
	in->bytes += row->bytes;
	in->live_bytes += row->live_bytes;
	in->live += row->live;
	in->files++;
}

/* Takes ownership of files from row *from on, until they are rewritten. Under the lock. */
static void claim(pm_client *client, uint32_t *from, enum dead_part least, batch *in) {
	uint64_t most = pm_file_table_max_bytes(client) / 4 * 3; /* the rest is for padding */
	survey all = survey_files(client);
	*in = (batch){.crowded = all.rows >= CROWDED};
	/* Unless space is needed, half-dead files are rewritten only when more than half of all bytes are dead. Before that, such a file often
	 * ends soon by itself, because the oldest objects end first. A rewrite would then write everything twice. */
	if (least > HALF && all.live_bytes < all.bytes / 2)
		least = HALF;
	if (least == NEVER && !in->crowded)
		return;
	for (; *from < PM_SPILL_FILES; ++*from) {
		const pm_spill_file *file = &client->spill_files[*from];
		if (!is_worth(client, file, least, in->crowded))
			continue;
		if (in->files > 0 && in->live_bytes + file->live_bytes > most)
			break;
		mark(client, in, *from);
	}
}

static void finish(pm_client *client, const batch *in) {
	if (pm_lock(client) != 0)
		return; /* the ownership ends with this process */
	for (uint32_t word = 0; word < PM_SPILL_FILES / 64; word++)
		for (uint64_t left = in->marked[word]; left != 0; left &= left - 1)
			pm_file_table_finish(client, word * 64 + (uint32_t)__builtin_ctzll(left));
	pm_unlock(client);
}

/* ---- their live objects -------------------------------------------------------------------------- */

/* Lists the objects that exist only in these files. An object that is in memory too loses its copy on disk. */
static int32_t list_live(pm_client *client, const batch *in, mover *movers) {
	uint32_t used, slot = 1, count = 0;
	do {
		if (slot > 1)
			pm_lock_give_turn(client);
		int32_t r = pm_lock(client);
		if (r != 0)
			return r;
		used = pm_slots_used(client);
		for (uint32_t steps = 0; slot <= used && steps < SCAN && count < in->live; slot++, steps++) {
			const pm_disk_location *location = &client->locations[slot];
			const pm_entry *entry = pm_entry_at(client, slot);
			if (location->file_offset == 0 ||
			    !is_marked(in, (uint32_t)(pm_file_of(client, location->file_offset) - client->spill_files)))
				continue;
			if (pm_state_of(entry) != PLASMID_SPILLED) {
				pm_disk_location_clear(client, slot);
				continue;
			}
			PM_VERIFY(pm_disk_location_intact(client, slot));
			movers[count++] = (mover){.slot = slot,
			                          .word = pm_load(&entry->word),
			                          .from = location->file_offset,
			                          .bytes = entry->bytes,
			                          .sum = location->sum};
		}
		pm_unlock(client);
	} while (slot <= used && count < in->live);
	return (int32_t)count;
}

static int by_file_offset(const void *a, const void *b) {
	const mover *x = a, *y = b;
	return x->from < y->from ? -1 : x->from > y->from;
}

/* Assigns each object an offset in the next file, and returns the length of that file. */
static uint64_t compute_offsets(mover *movers, uint32_t count) {
	uint64_t end = sizeof(pm_spill_header);
	qsort(movers, count, sizeof *movers, by_file_offset);
	for (uint32_t i = 0; i < count; i++) {
		movers[i].to = pm_spill_payload_at(end, movers[i].bytes, PM_PAGE);
		end = movers[i].to + pm_align(movers[i].bytes, PM_GRANULE);
	}
	return end;
}

/* ---- the next file ------------------------------------------------------------------------------- */

/* Copies header and payload, and verifies the checksum. A damaged or unreadable object stays in its old file (its `word` becomes 0), where
 * its next reader reports the damage. */
static int32_t copy_one(const pm_client *client, int from, pm_file_writer *writer, mover *each, uint8_t *chunk) {
	pm_spill_header header;
	uint64_t at = pm_file_offset_bytes(each->from), word = each->word;
	pm_checksum sum;
	int32_t r = 0;
	each->word = 0;
	if (from < 0 || pm_file_read(from, &header, sizeof header, at - sizeof header) != 0)
		return 0;
	r = pm_file_writer_put(client, writer, each->to - sizeof header, (const uint8_t *)&header, sizeof header);
	pm_checksum_begin(&sum);
	for (uint64_t done = 0; r == 0 && done < each->bytes; done += PM_SPILL_CHUNK) {
		uint64_t bytes = each->bytes - done < PM_SPILL_CHUNK ? each->bytes - done : PM_SPILL_CHUNK;
		if (pm_file_read(from, chunk, bytes, at + done) != 0)
			return 0;
		pm_checksum_add(&sum, chunk, bytes);
		r = pm_file_writer_put(client, writer, each->to + done, chunk, bytes);
	}
	if (r == 0 && pm_checksum_end(&sum) == each->sum)
		each->word = word;
	return r;
}

static int32_t copy_all(const pm_client *client, pm_file_writer *writer, mover *movers, uint32_t count) {
	char path[PM_SPILL_PATH_MAX];
	uint8_t *chunk = malloc(PM_SPILL_CHUNK);
	int32_t r = chunk == NULL ? pm_fail(PLASMID_E_NO_MEMORY, "no memory to rewrite a file") : 0;
	uint32_t opened = 0;
	int from = -1;
	for (uint32_t i = 0; i < count && r == 0; i++) {
		if (pm_file_offset_file(movers[i].from) != opened) {
			opened = pm_file_offset_file(movers[i].from);
			if (from >= 0)
				pm_fd_close(from);
			from = pm_file_table_open(client, movers[i].from, path);
		}
		r = copy_one(client, from, writer, &movers[i], chunk);
	}
	if (from >= 0)
		pm_fd_close(from);
	free(chunk);
	return r;
}

static int32_t write_next(const pm_client *client, uint32_t next, mover *movers, uint32_t count, uint64_t end) {
	pm_file_writer writer;
	int32_t r = pm_file_writer_begin(client, next, &writer);
	if (r != 0)
		return r;
	r = copy_all(client, &writer, movers, count);
	if (r == 0)
		return pm_file_writer_end(client, &writer, end);
	pm_file_writer_abort(client, &writer);
	return r;
}

/* ---- from the files to the next ------------------------------------------------------------------ */

/* Moves an object to the next file by one store, if it is still at its old location. Under the lock. */
static void move(pm_client *client, uint32_t next, const mover *each) {
	pm_disk_location *location = &client->locations[each->slot];
	if (pm_load(&pm_entry_at(client, each->slot)->word) != each->word || location->file_offset != each->from)
		return;
	pm_spill_file *old = pm_file_of(client, location->file_offset);
	uint64_t bytes = pm_disk_bytes(pm_entry_at(client, each->slot));
	pm_disk_location_set(client, each->slot, pm_file_offset(next, each->to));
	PM_FAILPOINT("compact:moved");
	old->live--;
	old->live_bytes -= bytes;
}

static int32_t move_all(pm_client *client, uint32_t next, const mover *movers, uint32_t count) {
	for (uint32_t i = 0; i < count;) {
		int32_t r = pm_lock(client);
		if (r != 0)
			return r;
		if (i == 0)
			pm_file_table_complete(client, next);
		for (uint32_t some = 0; i < count && some < MOVE_SOME; i++, some++)
			move(client, next, &movers[i]);
		pm_unlock(client);
	}
	return 0;
}

static int32_t begin_next(pm_client *client, uint64_t bytes) {
	int32_t r = pm_lock(client);
	if (r != 0)
		return r;
	r = pm_file_table_begin(client, bytes, true);
	pm_unlock(client);
	return r;
}

static void rewrite(pm_client *client, mover *movers, uint32_t count, uint64_t end) {
	int32_t next = begin_next(client, end);
	if (next <= 0)
		return;
	if (write_next(client, (uint32_t)next, movers, count, end) == 0)
		move_all(client, (uint32_t)next, movers, count);
	if (pm_lock(client) != 0)
		return;
	pm_file_table_finish(client, (uint32_t)next);
	pm_unlock(client);
}

/* Rewrites as many files as fit into one. Returns 1, 0 if no file is worth it, NO_MEMORY or LOCK_TIMEOUT. */
static int32_t rewrite_some(pm_client *client, uint32_t *from, enum dead_part least) {
	batch in;
	int32_t r = pm_lock(client);
	if (r != 0)
		return r;
	claim(client, from, least, &in);
	pm_unlock(client);
	PM_FAILPOINT("compact:claimed");
	if (in.files == 0)
		return 0;
	mover *movers = malloc(in.live * sizeof *movers);
	r = movers == NULL ? pm_fail(PLASMID_E_NO_MEMORY, "no memory to rewrite files") : list_live(client, &in, movers);
	uint64_t end = r > 0 ? compute_offsets(movers, (uint32_t)r) : 0;
	if (r > 0 && (end + in.bytes / 8 <= in.bytes || (in.crowded && in.files > 1)))
		rewrite(client, movers, (uint32_t)r, end);
	free(movers);
	finish(client, &in);
	return r < 0 ? r : 1;
}

int32_t pm_spill_compact(pm_client *client, bool idle) {
	if (client->spill == NULL)
		return 0;
	uint32_t from = 1;
	while (rewrite_some(client, &from, idle ? NEARLY_ALL : NEVER) > 0)
		;
	/* An object that ends from here on requests the next compaction. Files that could not be rewritten wait for that, too. */
	pm_store(&client->spill->needs_compaction, 0);
	return pm_file_table_remove_dead(client);
}

/* Returns 1 if a file of `bytes` fits on disk, otherwise 0. LOCK_TIMEOUT. */
static int32_t has_space(pm_client *client, uint64_t bytes) {
	int32_t r = pm_lock(client);
	if (r != 0)
		return r;
	r = pm_file_table_may_begin(client, bytes);
	pm_unlock(client);
	return r;
}

int32_t pm_spill_compact_for_space(pm_client *client, uint64_t bytes) {
	static const enum dead_part steps[] = {HALF, SOME, LITTLE};
	for (uint32_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
		int32_t some = 1;
		for (uint32_t from = 1; some > 0;) {
			int32_t space = has_space(client, bytes);
			if (space != 0)
				return space < 0 ? space : 0;
			some = rewrite_some(client, &from, steps[i]);
			int32_t swept = pm_file_table_remove_dead(client);
			if (some < 0 || swept < 0)
				return some < 0 ? some : swept;
		}
	}
	return 0;
}
