#include "process/migrate/tables.h"

#include <stdlib.h>
#include <string.h>

#include "base/failpoint.h"
#include "segment/capacity.h"
#include "segment/entry.h"
#include "segment/fingerprint.h"
#include "process/migrate/released.h"
#include "process/segment_plan.h"
#include "object/table/spill_location.h"
#include "segment/table_offsets.h"
#include "platform/file.h"
#include "object/table/spill_location.h"
#include "spill/directories.h"

#define BATCH 512u /* records converted at a time, to bound memory use */
#define GROWTH 16u /* a converted store can grow to this many times its capacity */

_Static_assert(PLASMID_ABSENT == 0 && PLASMID_CREATED == 1 && PLASMID_SEALED == 2 && PLASMID_FREED == 3 &&
                   PLASMID_GONE == 4 && PLASMID_SPILLED == 5,
               "entries of layout 5 have these states");

void pm_migrate_plan(const pm5_plan *from, pm_plan *to) {
	memset(to, 0, sizeof *to);
	to->magic = PM_MAGIC;
	to->version = PM_LAYOUT_VERSION;
	to->page = PM_PAGE;
	to->fingerprint = pm_fingerprint();
	to->capacity = from->capacity;
	/* Limit growth to a multiple of the current capacity, because the room for growth is a hole in the file (between the
	 * heap and the tables) and adds to the file's apparent size. */
	to->capacity_limit = from->capacity * GROWTH < PM_MAX_CAPACITY ? from->capacity * GROWTH : PM_MAX_CAPACITY;
	to->first_objects = from->max_objects;
	to->max_objects = pm_plan_slots(to, from->max_objects);
	to->max_clients = from->max_clients;
	to->holder_words = from->holder_words;
	to->flags = from->flags | PLASMID_OPEN_LRU; /* layout 5 stores guaranteed LRU eviction order */
	to->spill_directories = from->spill_folders;
	to->generation = from->generation;
	to->heap_at = from->heap_at;
	to->tables_at = pm_align(from->heap_at + to->capacity_limit, PM_PAGE);
	pm_plan_fit_limit(to);
}

/* ---- records ------------------------------------------------------------------------------------ */

static void convert_entry(const pm5_plan *plan, const pm5_entry *from, pm_entry *to) {
	memset(to, 0, sizeof *to);
	to->word = pm_load(&from->word);
	memcpy(to->id, from->id, sizeof to->id);
	to->bytes = from->bytes;
	to->start = plan->spill_at != 0 && from->granules > plan->capacity / PM5_GRANULE ? PM_ON_DISK : from->start;
	to->granules = from->granules;
	to->inband = from->inband;
	to->buffers = from->buffers;
	to->references = from->references;
	to->linked = from->linked;
	to->creator_epoch = from->creator_epoch;
	to->name_order = from->name_order;
	to->stamp = from->stamp;
	to->pins = from->pins;
	to->name_bytes = from->name_bytes;
	to->name_capacity = from->name_capacity;
	to->made_s = from->made_s;
	to->reserves = from->reserves;
	to->cold = from->cold;
	/* If the old checksum was wrong, write a wrong new one too, so that the damaged object is still detected later. */
	uint32_t check = pm_entry_checksum(to);
	to->check = from->check == pm5_entry_check(from) ? check : ~check;
}

static void convert_location(const pm5_entry *old_entry, const pm5_location *from, const pm_entry *entry,
                             pm_disk_location *to) {
	memset(to, 0, sizeof *to);
	to->file_offset = from->file_offset;
	to->sum = from->sum;
	to->trailer = from->trailer;
	to->used_version = from->used_version;
	to->used = from->used;
	uint32_t check = pm_disk_location_checksum(entry, to);
	to->check = from->check == pm5_location_check(old_entry, from) ? check : ~check;
}

void pm_migrate_spill(const pm5_spill *from, pm_spill *to) {
	_Static_assert(sizeof to->directories == sizeof from->folders, "directories");
	memset(to, 0, sizeof *to);
	memcpy(to->directories, from->folders, sizeof to->directories);
	to->limit = from->limit;
	to->file_bytes = from->file_bytes;
	to->numbers = from->numbers;
	to->mark = from->mark;
	to->spilled_total = from->spilled_total;
	to->restored_total = from->restored_total;
	to->path_hash = from->path_hash;
}

/* Keeps only the epoch (the slot's reuse counter), so that a {slot, epoch} pair never identifies two processes. */
static void convert_client(const pm5_client *from, pm_client_record *to) {
	memset(to, 0, sizeof *to);
	to->epoch = from->epoch;
}

static void convert_file(const pm5_spill_file *from, pm_spill_file *to) {
	memset(to, 0, sizeof *to);
	to->number = from->number;
	to->bytes = from->bytes;
	to->state = from->state;
	to->owner = from->owner;
	to->check = pm_file_check(to);
}

/* ---- tables ------------------------------------------------------------------------------------- */

typedef struct batch {
	union {
		pm5_entry entries[BATCH];
		pm5_client clients[BATCH];
		pm5_spill_file files[BATCH];
		pm5_spill spill;
	} from;
	pm5_location locations_from[BATCH];
	union {
		pm_entry entries[BATCH];
		pm_client_record clients[BATCH];
		pm_spill_file files[BATCH];
		pm_spill spill;
	} to;
	pm_disk_location locations_to[BATCH];
} batch;

static int convert_clients(int fd, const pm5_plan *old, const pm_plan *plan, batch *b) {
	for (uint32_t at = 0, count; at < plan->max_clients; at += count) {
		count = plan->max_clients - at < BATCH ? plan->max_clients - at : BATCH;
		if (pm_file_read(fd, b->from.clients, count * sizeof(pm5_client), old->clients_at + at * sizeof(pm5_client)) != 0)
			return -1;
		for (uint32_t i = 0; i < count; i++)
			convert_client(&b->from.clients[i], &b->to.clients[i]);
		if (pm_file_write(fd, b->to.clients, count * sizeof(pm_client_record),
		                  plan->clients_at + at * sizeof(pm_client_record)) != 0)
			return -1;
	}
	return 0;
}

static int convert_locations(int fd, const pm5_plan *old, const pm_plan *plan, batch *b, uint64_t at, uint32_t count) {
	if (plan->locations_at == 0)
		return 0;
	if (pm_file_read(fd, b->locations_from, count * sizeof(pm5_location),
	                 old->locations_at + at * sizeof(pm5_location)) != 0)
		return -1;
	for (uint32_t i = 0; i < count; i++)
		convert_location(&b->from.entries[i], &b->locations_from[i], &b->to.entries[i], &b->locations_to[i]);
	return pm_file_write(fd, b->locations_to, count * sizeof(pm_disk_location),
	                     plan->locations_at + at * sizeof(pm_disk_location));
}

static int convert_entries(int fd, const pm5_superblock *from, const pm_plan *plan, batch *b) {
	const pm5_plan *old = &from->plan;
	uint64_t slots = (uint64_t)from->entries_reserved + 1;
	for (uint64_t at = 0, count; at < slots; at += count) {
		count = slots - at < BATCH ? slots - at : BATCH;
		if (pm_file_read(fd, b->from.entries, count * sizeof(pm5_entry), old->entries_at + at * sizeof(pm5_entry)) != 0)
			return -1;
		for (uint32_t i = 0; i < count; i++)
			convert_entry(old, &b->from.entries[i], &b->to.entries[i]);
		if (pm_file_write(fd, b->to.entries, count * sizeof(pm_entry), plan->entries_at + at * sizeof(pm_entry)) != 0 ||
		    convert_locations(fd, old, plan, b, at, (uint32_t)count) != 0)
			return -1;
		PM_FAILPOINT("migrate:batch");
	}
	return 0;
}

static int convert_files(int fd, const pm5_plan *old, const pm_plan *plan, batch *b) {
	_Static_assert(PM_SPILL_FILES == PM5_SPILL_FILES && PM_SPILL_FILES % BATCH == 0, "rows of files");
	for (uint32_t at = 0; at < PM_SPILL_FILES; at += BATCH) {
		if (pm_file_read(fd, b->from.files, sizeof b->from.files, old->files_at + at * sizeof(pm5_spill_file)) != 0)
			return -1;
		for (uint32_t i = 0; i < BATCH; i++)
			convert_file(&b->from.files[i], &b->to.files[i]);
		if (pm_file_write(fd, b->to.files, sizeof b->to.files, plan->files_at + at * sizeof(pm_spill_file)) != 0)
			return -1;
	}
	return 0;
}

static int convert_spill(int fd, const pm5_plan *old, pm_plan *plan, batch *b) {
	if (plan->spill_at == 0)
		return 0;
	if (pm_file_read(fd, &b->from.spill, sizeof b->from.spill, old->spill_at) != 0)
		return -1;
	pm_migrate_spill(&b->from.spill, &b->to.spill);
	plan->spill_sum = pm_directories_checksum(&b->to.spill);
	if (pm_file_write(fd, &b->to.spill, sizeof b->to.spill, plan->spill_at) != 0)
		return -1;
	return convert_files(fd, old, plan, b);
}

/* Writes the new superblock to the end of the file. Sets its `damaged` flag, so that the first client to open the store
 * rebuilds the indexes and lists, which are not converted. */
static int convert_superblock(int fd, const pm5_superblock *from, pm_plan *plan) {
	_Static_assert(PM_TOMBSTONES == PM5_TOMBSTONES, "tombstones");
	pm_superblock *to = aligned_alloc(64, sizeof *to);
	if (to == NULL)
		return -1;
	memset(to, 0, sizeof *to);
	plan->seal = pm_plan_checksum(plan);
	to->plan = *plan;
	to->destroyed = from->destroyed;
	to->damaged = 1;
	to->recovered = from->recovered;
	to->reaped = from->reaped;
	to->quarantined = from->quarantined;
	to->collect = from->collect;
	to->tombstone_cursor = from->tombstone_cursor;
	to->entries_reserved = from->entries_reserved;
	to->nodes_reserved = from->nodes_reserved;
	to->committed = from->committed;
	to->capacity = pm_capacity_word(plan->capacity);
	to->touched = from->touched;
	to->trims = from->trims;
	to->name_buckets = 1;
	to->event_next = from->event_next;
	to->sealed_total = from->sealed_total;
	to->evicted_total = from->evicted_total;
	to->freed_total = from->freed_total;
	memcpy(to->tombstones, from->tombstones, sizeof to->tombstones);
	int r = pm_file_write(fd, to, sizeof *to, plan->file_bytes - PM_MOVE_BYTES);
	free(to);
	return r;
}

int pm_migrate_tables(int fd, const pm5_superblock *from, const pm_plan *plan) {
	pm_plan whole = *plan;
	batch *b = malloc(sizeof *b);
	if (b == NULL)
		return -1;
	int r = convert_clients(fd, &from->plan, plan, b);
	if (r == 0)
		r = convert_entries(fd, from, plan, b);
	if (r == 0)
		r = convert_spill(fd, &from->plan, &whole, b);
	if (r == 0)
		r = convert_superblock(fd, from, &whole);
	free(b);
	return r;
}
