#include "spill/files/compaction.h"

#include <stdlib.h>
#include <string.h>

#include "base/failpoint.h"
#include "base/error.h"
#include "segment/lock/lock.h"
#include "segment/lock/postponed.h"
#include "object/table/spill_location.h"
#include "platform/cpu/atomic.h"
#include "platform/files/file.h"
#include "base/checksum.h"
#include "spill/files/file_table.h"
#include "spill/directories/directories.h"
#include "spill/directories/directory_identity.h"
#include "spill/files/file_writer.h"

#define SCAN_BATCH 1024u /* slots scanned before the lock is released and reacquired */
#define MOVE_BATCH 256u  /* objects moved before the lock is released and reacquired */
#define CROWDED_ROWS (PM_SPILL_FILES / 4 * 3)

/* A spill file is rewritten once more than this fraction of its bytes, in eighths, belongs to freed objects (is
 * dead). */
enum dead_fraction {
	ONE_EIGHTH = 1,
	ONE_QUARTER = 2,
	HALF = 4,
	SEVEN_EIGHTHS = 7, /* for background compaction, when no caller is waiting for space */
	NEVER = 8
};

/* An object to be moved to the new file. */
typedef struct relocation {
	uint32_t slot;
	uint64_t word, from, to, bytes, sum;
} relocation;

/* The files being merged into one. */
typedef struct batch {
	uint64_t marked[PM_SPILL_FILES / 64];
	uint64_t bytes, live_bytes;
	uint32_t files, live;
	bool crowded; /* the file table is nearly full, so small files are merged too */
} batch;

static bool is_marked(const batch *group, uint32_t file) {
	return (group->marked[file / 64] >> file % 64 & 1) != 0;
}

/* ---- selecting files ---------------------------------------------------------------------------- */

/* Totals over all spill files. */
typedef struct file_totals {
	uint64_t bytes, live_bytes;
	uint32_t rows;
} file_totals;

static file_totals sum_files(const pm_client *client) {
	file_totals all = {0};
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

static bool should_rewrite(const pm_client *client, const pm_spill_file *file, enum dead_fraction threshold,
                           bool crowded) {
	if (file->state != PM_FILE_COMPLETE || file->live == 0 || pm_file_table_is_mapped(client, file))
		return false;
	if (file->owner != 0 && pm_word_alive(client, file->owner))
		return false;
	if (file->bytes - file->live_bytes > file->bytes / 8 * threshold)
		return true;
	return crowded && file->bytes <= pm_file_table_max_bytes(client) / 2;
}

static void mark(pm_client *client, batch *group, uint32_t file) {
	pm_spill_file *row = &client->spill_files[file];
	pm_store(&row->owner, client->lock_word);
	group->marked[file / 64] |= 1ull << file % 64;
	group->bytes += row->bytes;
	group->live_bytes += row->live_bytes;
	group->live += row->live;
	group->files++;
}

/* Selects a batch of files to merge, starting at row *from of the file table. Marks this client as their owner, so that
 * no other process rewrites them. Requires the lock. */
static void select_batch(pm_client *client, uint32_t *from, enum dead_fraction threshold, batch *group) {
	uint64_t max_bytes = pm_file_table_max_bytes(client) / 4 * 3; /* leave a quarter of the new file for padding */
	file_totals all = sum_files(client);
	*group = (batch){.crowded = all.rows >= CROWDED_ROWS};
	/* Background compaction normally skips a file that is only half dead: old objects tend to be freed first, so the rest
	 * of the file often dies soon anyway. But if more than half of all spilled bytes are dead, rewrite such files too. */
	if (threshold > HALF && all.live_bytes < all.bytes / 2)
		threshold = HALF;
	if (threshold == NEVER && !group->crowded)
		return;
	for (; *from < PM_SPILL_FILES; ++*from) {
		const pm_spill_file *file = &client->spill_files[*from];
		if (!should_rewrite(client, file, threshold, group->crowded))
			continue;
		if (group->files > 0 && group->live_bytes + file->live_bytes > max_bytes)
			break;
		mark(client, group, *from);
	}
}

/* Gives up the ownership of a batch's files. Requires the lock. */
static int32_t finish(pm_client *client, const void *arguments) {
	const batch *group = arguments;
	for (uint32_t word = 0; word < PM_SPILL_FILES / 64; word++)
		for (uint64_t left = group->marked[word]; left != 0; left &= left - 1)
			pm_file_table_finish(client, word * 64 + (uint32_t)__builtin_ctzll(left));
	return 0;
}

/* ---- collecting live objects -------------------------------------------------------------------- */

/* Lists the objects whose only copy is in these files. Objects that are also in memory just lose their disk copy. */
static int32_t list_live(pm_client *client, const batch *group, relocation *moves) {
	uint32_t used, slot = 1, count = 0;
	do {
		if (slot > 1)
			pm_lock_await_handoff(client);
		int32_t r = pm_lock(client);
		if (r != 0)
			return r;
		used = pm_slots_used(client);
		for (uint32_t steps = 0; slot <= used && steps < SCAN_BATCH && count < group->live; slot++, steps++) {
			const pm_disk_location *location = &client->locations[slot];
			const pm_entry *entry = pm_entry_at(client, slot);
			/* An oversize object may be mapped from its file, however small that is. */
			if (location->file_offset == 0 || pm_oversize(client, entry) ||
			    !is_marked(group, (uint32_t)(pm_file_of(client, location->file_offset) - client->spill_files)))
				continue;
			if (pm_state_of(entry) != PLASMID_SPILLED) {
				pm_disk_location_clear(client, slot);
				continue;
			}
			PM_VERIFY(pm_disk_location_intact(client, slot));
			moves[count++] = (relocation){.slot = slot,
			                              .word = pm_load(&entry->word),
			                              .from = location->file_offset,
			                              .bytes = entry->bytes,
			                              .sum = location->sum};
		}
		pm_unlock(client);
	} while (slot <= used && count < group->live);
	return (int32_t)count;
}

static int by_file_offset(const void *a, const void *b) {
	const relocation *x = a, *y = b;
	return x->from < y->from ? -1 : x->from > y->from;
}

/* Assigns each object an offset in the new file, and returns that file's length. */
static uint64_t compute_offsets(relocation *moves, uint32_t count) {
	uint64_t end = sizeof(pm_spill_header);
	qsort(moves, count, sizeof *moves, by_file_offset);
	for (uint32_t i = 0; i < count; i++) {
		moves[i].to = pm_spill_payload_at(end, moves[i].bytes, PM_PAGE);
		end = moves[i].to + pm_align(moves[i].bytes, PM_ALIGNMENT);
	}
	return end;
}

/* ---- writing the new file ----------------------------------------------------------------------- */

/* Copies an object's header and payload to the new file and verifies the checksum. If the object is damaged or
 * unreadable, sets `object->word` to 0 so that it stays in its old file; the next client to read it reports the
 * damage. */
static int32_t copy_one(const pm_client *client, int from, pm_file_writer *writer, relocation *object, uint8_t *chunk) {
	pm_spill_header header;
	uint64_t at = pm_file_offset_bytes(object->from), word = object->word;
	pm_checksum sum;
	int32_t r = 0;
	object->word = 0;
	if (from < 0 || pm_file_read(from, &header, sizeof header, at - sizeof header) != 0)
		return 0;
	r = pm_file_writer_put(client, writer, object->to - sizeof header, (const uint8_t *)&header, sizeof header);
	pm_checksum_begin(&sum);
	for (uint64_t done = 0; r == 0 && done < object->bytes; done += PM_SPILL_CHUNK) {
		uint64_t bytes = object->bytes - done < PM_SPILL_CHUNK ? object->bytes - done : PM_SPILL_CHUNK;
		if (pm_file_read(from, chunk, bytes, at + done) != 0)
			return 0;
		pm_checksum_add(&sum, chunk, bytes);
		r = pm_file_writer_put(client, writer, object->to + done, chunk, bytes);
	}
	if (r == 0 && pm_checksum_end(&sum) == object->sum)
		object->word = word;
	return r;
}

static int32_t copy_all(const pm_client *client, pm_file_writer *writer, relocation *moves, uint32_t count) {
	char path[PM_SPILL_PATH_MAX];
	uint8_t *chunk = malloc(PM_SPILL_CHUNK);
	int32_t r = chunk == NULL ? pm_fail(PLASMID_E_NO_MEMORY, "out of memory while compacting a spill file") : 0;
	uint32_t opened = 0;
	int from = -1;
	for (uint32_t i = 0; i < count && r == 0; i++) {
		if (pm_file_offset_file(moves[i].from) != opened) {
			opened = pm_file_offset_file(moves[i].from);
			if (from >= 0)
				pm_fd_close(from);
			from = pm_file_table_open(client, moves[i].from, path);
		}
		r = copy_one(client, from, writer, &moves[i], chunk);
	}
	if (from >= 0)
		pm_fd_close(from);
	free(chunk);
	return r;
}

static int32_t write_target(pm_client *client, uint32_t target, relocation *moves, uint32_t count, uint64_t end) {
	pm_file_writer writer;
	int32_t r = pm_file_writer_begin(client, target, &writer);
	if (r != 0)
		return r;
	r = copy_all(client, &writer, moves, count);
	if (r == 0)
		return pm_file_writer_end(client, &writer, end);
	pm_file_writer_abort(client, &writer);
	return r;
}

/* ---- switching objects to the new file ---------------------------------------------------------- */

/* Atomically points an object at the new file, unless it has changed or moved meanwhile. Requires the lock. */
static void move(pm_client *client, uint32_t target, const relocation *object) {
	pm_disk_location *location = &client->locations[object->slot];
	if (pm_load(&pm_entry_at(client, object->slot)->word) != object->word || location->file_offset != object->from)
		return;
	pm_spill_file *old = pm_file_of(client, location->file_offset);
	uint64_t bytes = pm_disk_bytes(pm_entry_at(client, object->slot));
	pm_disk_location_set(client, object->slot, pm_file_offset(target, object->to));
	PM_FAILPOINT("compact:moved");
	pm_store_relaxed(&old->live, old->live - 1);
	old->live_bytes -= bytes;
}

static int32_t move_all(pm_client *client, uint32_t target, const relocation *moves, uint32_t count) {
	for (uint32_t i = 0; i < count;) {
		int32_t r = pm_lock(client);
		if (r != 0)
			return r;
		if (i == 0)
			pm_file_table_complete(client, target);
		for (uint32_t n = 0; i < count && n < MOVE_BATCH; i++, n++)
			move(client, target, &moves[i]);
		pm_unlock(client);
	}
	return 0;
}

static int32_t begin_target(pm_client *client, uint64_t bytes) {
	int32_t r = pm_lock(client);
	if (r != 0)
		return r;
	r = pm_file_table_begin(client, bytes, true);
	pm_unlock(client);
	return r;
}

static void rewrite(pm_client *client, relocation *moves, uint32_t count, uint64_t end) {
	int32_t target = pm_identity_check_any(client) == 0 ? begin_target(client, end) : 0;
	if (target <= 0)
		return;
	if (write_target(client, (uint32_t)target, moves, count, end) == 0)
		move_all(client, (uint32_t)target, moves, count);
	pm_file_table_release(client, (uint32_t)target);
}

/* Merges the next batch of partly dead files into one new file. Returns 1 if it found a batch, 0 if no file needs
 * rewriting, or an error: NO_MEMORY, LOCK_TIMEOUT. */
static int32_t rewrite_batch(pm_client *client, uint32_t *from, enum dead_fraction threshold) {
	batch group;
	int32_t r = pm_lock(client);
	if (r != 0)
		return r;
	select_batch(client, from, threshold, &group);
	pm_unlock(client);
	PM_FAILPOINT("compact:selected");
	if (group.files == 0)
		return 0;
	relocation *moves = malloc(group.live * sizeof *moves);
	r = moves == NULL ? pm_fail(PLASMID_E_NO_MEMORY, "out of memory while compacting spill files")
	                  : list_live(client, &group, moves);
	uint64_t end = r > 0 ? compute_offsets(moves, (uint32_t)r) : 0;
	if (r > 0 && (end + group.bytes / 8 <= group.bytes || (group.crowded && group.files > 1)))
		rewrite(client, moves, (uint32_t)r, end);
	free(moves);
	pm_run_or_postpone(client, finish, &group, sizeof group);
	return r < 0 ? r : 1;
}

int32_t pm_spill_compact(pm_client *client, bool idle) {
	if (client->spill == NULL)
		return 0;
	uint32_t from = 1;
	while (rewrite_batch(client, &from, idle ? SEVEN_EIGHTHS : NEVER) > 0)
		;
	/* Clear the request even if some files could not be rewritten. Freeing another object requests a new compaction,
	 * which retries them. */
	pm_store(&client->spill->needs_compaction, 0);
	return pm_file_table_remove_dead(client);
}

/* Returns 1 if a new spill file of `bytes` fits within the disk limit, 0 if not, or LOCK_TIMEOUT. */
static int32_t has_space(pm_client *client, uint64_t bytes) {
	int32_t r = pm_lock(client);
	if (r != 0)
		return r;
	r = pm_file_table_may_begin(client, bytes);
	pm_unlock(client);
	return r;
}

int32_t pm_spill_compact_for_space(pm_client *client, uint64_t bytes) {
	static const enum dead_fraction steps[] = {HALF, ONE_QUARTER, ONE_EIGHTH};
	for (uint32_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
		int32_t n = 1;
		for (uint32_t from = 1; n > 0;) {
			int32_t space = has_space(client, bytes);
			if (space != 0)
				return space < 0 ? space : 0;
			n = rewrite_batch(client, &from, steps[i]);
			int32_t swept = pm_file_table_remove_dead(client);
			if (n < 0 || swept < 0)
				return n < 0 ? n : swept;
		}
	}
	return 0;
}
