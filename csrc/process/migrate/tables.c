#include "process/migrate/tables.h"

#include <stdlib.h>
#include <string.h>

#include "base/failpoint.h"
#include "segment/settings/capacity.h"
#include "segment/layout/entry.h"
#include "segment/layout/fingerprint.h"
#include "object/holders/pin.h"
#include "object/lifecycle/promise.h"
#include "process/segment_plan.h"
#include "object/table/spill_location.h"
#include "segment/layout/table_offsets.h"
#include "platform/files/file.h"
#include "spill/directories/directories.h"

#define BATCH 512u /* records converted at a time, to bound memory use */
#define GROWTH 16u /* a store of layout 5, which could not grow, can grow to this many times its capacity */

_Static_assert(PLASMID_ABSENT == 0 && PLASMID_CREATED == 1 && PLASMID_SEALED == 2 && PLASMID_FREED == 3 &&
                   PLASMID_GONE == 4 && PLASMID_SPILLED == 5 && PLASMID_PROMISED == 6 && PM_PIN == PM6_STATE_PIN,
               "entries of the released layouts have these states");

static void place_tables(const pm_released *old, pm_plan *plan) {
	uint64_t heap_end = plan->heap_at + plan->capacity_limit;
	plan->tables_at = pm_align(heap_end > old->file_bytes ? heap_end : old->file_bytes, PM_PAGE);
	pm_plan_compute_offsets(plan);
}

void pm_migrate_plan(const pm_released *old, pm_plan *plan) {
	const pm6_plan *from = &old->super.plan;
	*plan = (pm_plan){.magic = PM_MAGIC,
	                  .version = PM_LAYOUT_VERSION,
	                  .page = from->page,
	                  .granule_shift = __builtin_ctz(PM5_GRANULE),
	                  .fingerprint = pm_fingerprint(),
	                  .capacity = from->capacity,
	                  .capacity_limit = from->capacity_limit,
	                  .first_objects = from->first_objects,
	                  .max_objects = from->max_objects,
	                  .max_clients = from->max_clients,
	                  .holder_words = (from->max_clients + 63) / 64,
	                  .flags = from->flags,
	                  .spill_directories = from->spill_folders,
	                  .generation = from->generation,
	                  .heap_at = from->heap_at};
	if (from->version == PM5_VERSION) {
		/* The room for growth is a hole in the file, between the heap and the tables. It adds to the file's apparent size, so
		 * keep it in proportion. */
		plan->capacity_limit = from->capacity * GROWTH < PM5_MAX_CAPACITY ? from->capacity * GROWTH : PM5_MAX_CAPACITY;
		plan->max_objects = pm_plan_slots(plan, from->first_objects);
		plan->flags |= PLASMID_OPEN_LRU; /* layout 5 guaranteed this eviction order */
	}
	place_tables(old, plan);
	if (plan->file_bytes <= pm_file_max_bytes())
		return;
	/* The file would exceed the file size limit, so leave no room for growth. */
	plan->capacity_limit = old->capacity;
	uint32_t objects = pm_plan_objects(plan, old->capacity), for_nodes = old->super.nodes_reserved / 2;
	plan->max_objects = objects > for_nodes ? objects : for_nodes;
	place_tables(old, plan);
}

/* ---- records ------------------------------------------------------------------------------------ */

/* Returns the new checksum of a record. If the old one was wrong, so is the result, and the damage is still found. */
static uint32_t carry_check(bool was_intact, uint32_t check) {
	return was_intact ? check : ~check;
}

static void convert_entry(const pm6_plan *plan, const pm5_entry *from, pm_entry *to) {
	uint32_t state = (uint32_t)(from->word & 0xff);
	bool is_preallocated = state == PLASMID_CREATED && (from->word & 0xff00) != 0;
	memset(to, 0, sizeof *to);
	to->word = pm_word((uint32_t)(from->word >> 32), (uint16_t)(from->word >> 16), state) |
	           (is_preallocated ? PM_WORD_PREALLOCATED : 0);
	memcpy(to->id, from->id, sizeof to->id);
	to->bytes = from->bytes;
	to->start = from->start;
	to->granules = from->granules;
	to->inband = from->inband;
	to->buffers = from->buffers;
	to->references = from->references;
	to->linked = from->linked;
	to->creator_epoch = from->creator_epoch;
	to->name_order = from->name_order;
	to->stamp = from->stamp;
	to->pins = from->pins < PM_PEER_PIN ? from->pins : PM_PEER_PIN - 1;
	to->name_bytes = from->name_bytes;
	to->name_capacity = from->name_capacity;
	to->made_s = state == PM_PIN ? from->reserves : from->made_s; /* a pin's kind has moved to `made_s` */
	/* An object that has already lost its name stays evictable, as it was. */
	to->transient = from->name_bytes != 0;
	if (plan->version == PM5_VERSION) {
		if (plan->spill_at != 0 && from->granules > plan->capacity / PM5_GRANULE)
			to->start = PM_ON_DISK;
	} else {
		to->name_pins = (from->bits & PM6_NAME_PINS) != 0;
		to->expires = (from->bits & PM6_EXPIRES) != 0;
		to->expires_at = from->cold;
	}
	to->check =
			carry_check(pm_released_entry_intact(from), state == PM_PIN ? pm_pin_checksum(to) : pm_entry_checksum(to));
}

static void convert_location(const pm5_entry *old_entry, const pm5_location *from, const pm_entry *entry,
                             pm_disk_location *to) {
	*to = (pm_disk_location){.file_offset = from->file_offset,
	                         .sum = from->sum,
	                         .trailer = from->trailer,
	                         .used_version = from->used_version,
	                         .used = from->used};
	to->check = carry_check(pm_released_location_intact(old_entry, from), pm_disk_location_checksum(entry, to));
}

static void convert_promise(const pm5_entry *old_entry, const pm6_promise *from, const pm_entry *entry,
                            pm_promise *to) {
	*to = (pm_promise){.node = from->node, .slot = from->slot};
	if (pm_released_promise_intact(old_entry, from))
		to->check = pm_promise_checksum(entry, to);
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

static void convert_file(const pm5_spill_file *from, pm_spill_file *to) {
	memset(to, 0, sizeof *to);
	to->number = from->number;
	to->bytes = from->bytes;
	to->state = from->state;
	to->owner = from->owner;
	to->check = pm_file_check(to);
}

/* ---- tables ------------------------------------------------------------------------------------- */

/* The records of BATCH slots. */
typedef struct batch {
	struct {
		pm5_entry entries[BATCH];
		pm5_location locations[BATCH];
		pm6_promise promises[BATCH];
		pm5_spill_file files[BATCH];
	} from;
	struct {
		pm_entry entries[BATCH];
		pm_disk_location locations[BATCH];
		pm_promise promises[BATCH];
		pm_spill_file files[BATCH];
	} to;
	uint64_t sums[BATCH];
} batch;

/* Read or write the rows [at, at + count) of the table at file offset `table`. */
#define READ_ROWS(fd, rows, table, at, count) \
	pm_file_read(fd, rows, (count) * sizeof *(rows), (table) + (at) * sizeof *(rows))
#define WRITE_ROWS(fd, rows, table, at, count) \
	pm_file_write(fd, rows, (count) * sizeof *(rows), (table) + (at) * sizeof *(rows))

/* The epoch (the slot's reuse counter) is kept so that a {slot, epoch} pair never identifies two processes. A client
 * that was killed keeps its state, so that it is reaped like any other. */
static int convert_clients(int fd, const pm_released *old, const pm_plan *plan) {
	for (uint64_t slot = 0; slot < plan->max_clients; slot++) {
		pm6_client from;
		if (pm_released_client(fd, old, (uint32_t)slot, &from) != 0)
			return -1;
		const pm_client_record to = {
				.epoch = from.epoch, .state = from.state, .pid = from.pid, .file = from.file, .opened_ms = from.opened_ms};
		if (from.epoch != 0 && WRITE_ROWS(fd, &to, plan->clients_at, slot, 1) != 0)
			return -1;
	}
	return 0;
}

static int convert_slots(int fd, const pm_released *old, const pm_plan *plan, batch *b, uint64_t at, uint64_t count) {
	const pm6_plan *from = &old->super.plan;
	bool spills = from->spill_at != 0, promises = old->super.promises != 0, sums = old->super.sums != 0;
	if (READ_ROWS(fd, b->from.entries, from->entries_at, at, count) != 0 ||
	    (spills && READ_ROWS(fd, b->from.locations, from->locations_at, at, count) != 0) ||
	    (promises && READ_ROWS(fd, b->from.promises, from->promises_at, at, count) != 0) ||
	    (sums && READ_ROWS(fd, b->sums, from->sums_at, at, count) != 0))
		return -1;
	for (uint32_t i = 0; i < count; i++) {
		convert_entry(from, &b->from.entries[i], &b->to.entries[i]);
		if (spills)
			convert_location(&b->from.entries[i], &b->from.locations[i], &b->to.entries[i], &b->to.locations[i]);
		if (promises)
			convert_promise(&b->from.entries[i], &b->from.promises[i], &b->to.entries[i], &b->to.promises[i]);
	}
	if (WRITE_ROWS(fd, b->to.entries, plan->entries_at, at, count) != 0 ||
	    (spills && WRITE_ROWS(fd, b->to.locations, plan->locations_at, at, count) != 0) ||
	    (promises && WRITE_ROWS(fd, b->to.promises, plan->promises_at, at, count) != 0) ||
	    (sums && WRITE_ROWS(fd, b->sums, plan->sums_at, at, count) != 0))
		return -1;
	PM_FAILPOINT("migrate:batch");
	return 0;
}

/* Converts the spill settings and the table of spill files, and sets the plan's `spill_sum`. */
static int convert_spill(int fd, const pm_released *old, pm_plan *plan, batch *b) {
	_Static_assert(PM_SPILL_FILES == PM5_SPILL_FILES && PM_SPILL_FILES % BATCH == 0, "rows of files");
	pm_spill spill;
	pm_migrate_spill(&old->spill, &spill);
	plan->spill_sum = pm_directories_checksum(&spill);
	for (uint64_t at = 0; at < PM_SPILL_FILES; at += BATCH) {
		if (READ_ROWS(fd, b->from.files, old->super.plan.files_at, at, BATCH) != 0)
			return -1;
		for (uint32_t i = 0; i < BATCH; i++)
			convert_file(&b->from.files[i], &b->to.files[i]);
		if (WRITE_ROWS(fd, b->to.files, plan->files_at, at, BATCH) != 0)
			return -1;
	}
	return pm_file_write(fd, &spill, sizeof spill, plan->spill_at);
}

/* Writes the new superblock to the end of the file. Sets its `damaged` flag, so that the first client to open the store
 * rebuilds the indexes and lists, which are not converted. */
static int convert_superblock(int fd, const pm_released *old, pm_plan *plan) {
	_Static_assert(PM_TOMBSTONES == PM5_TOMBSTONES, "tombstones");
	const pm6_superblock *from = &old->super;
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
	to->capacity = pm_capacity_word(plan, old->capacity);
	to->touched = from->touched;
	to->trims = from->trims;
	to->name_buckets = 1;
	to->event_next = from->event_next;
	to->sealed_total = from->sealed_total;
	to->evicted_total = from->evicted_total;
	to->freed_total = from->freed_total;
	to->sums = from->sums != 0 ? PM_SUMS : 0;
	to->promises = from->promises != 0 ? PM_PROMISES : 0;
	to->node = from->node != 0 ? PM_NODE : 0;
	to->servers = from->servers;
	to->promise_changes = from->promise_changes;
	memcpy(to->tombstones, from->tombstones, sizeof to->tombstones);
	int r = pm_file_write(fd, to, sizeof *to, plan->file_bytes - PM_MOVE_BYTES);
	free(to);
	return r;
}

int pm_migrate_tables(int fd, const pm_released *old, const pm_plan *plan) {
	pm_plan whole = *plan;
	batch *b = malloc(sizeof *b);
	if (b == NULL)
		return -1;
	int r = convert_clients(fd, old, plan);
	for (uint64_t at = 0, slots = (uint64_t)old->super.entries_reserved + 1; r == 0 && at < slots; at += BATCH)
		r = convert_slots(fd, old, plan, b, at, slots - at < BATCH ? slots - at : BATCH);
	if (r == 0 && plan->spill_at != 0)
		r = convert_spill(fd, old, &whole, b);
	if (r == 0)
		r = convert_superblock(fd, old, &whole);
	free(b);
	return r;
}
