#include "process/migrate/migrate.h"

#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/failpoint.h"
#include "base/error.h"
#include "process/migrate/released.h"
#include "process/migrate/tables.h"
#include "segment/layout/table_offsets.h"
#include "platform/files/bytelock.h"
#include "platform/files/file.h"
#include "platform/memory/page.h"
#include "process/segment_plan.h"
#include "process/sharing.h"

/* The steps of a conversion, which are stored in the low bits of the header's `page` field. */
#define CONVERTING 1u
#define MOVING 2u

_Static_assert(offsetof(pm_plan, heap_at) == offsetof(pm6_plan, heap_at) && PM_MOVE_BYTES == 65536u,
               "`move` also completes a conversion to layout 6");

static uint32_t step_of(const pm_plan *plan) {
	return plan->page % PM_PAGE;
}

bool pm_migrate_supports(const pm_plan *plan) {
	bool is_interrupted = step_of(plan) == CONVERTING || step_of(plan) == MOVING;
	return plan->magic == PM_MAGIC && (plan->version == PM5_VERSION || plan->version == PM6_VERSION ||
	                                   (plan->version == PM_LAYOUT_VERSION && is_interrupted));
}

/* ---- refusing ----------------------------------------------------------------------------------- */

/* Returns the pid of any client that has the store open, or 0 if there is none or its pid is unknown. */
static uint32_t holder_of(int fd, const pm_released *old) {
	for (uint32_t i = 0; i < old->super.plan.max_clients; i++) {
		pm6_client client;
		if (pm_bytelock_held(fd, PM5_LOCK_BYTES_AT + i, 1) == 1 && pm_released_client(fd, old, i, &client) == 0)
			return client.pid;
	}
	return 0;
}

/* `old` is NULL if the store cannot be read, as in the middle of a conversion. */
static int32_t refuse(int fd, const char *path, const pm_released *old, bool is_open) {
	pm_other_release other = {.name = "0.2 or earlier", .is_open = is_open};
	if (old != NULL) {
		snprintf(other.name, sizeof other.name, "%s", old->super.plan.version == PM5_VERSION ? "0.1" : "0.2");
		other.process.pid = holder_of(fd, old);
	}
	return pm_sharing_refuse(path, &other);
}

int32_t pm_migrate_refuse(int fd, const char *path) {
	pm_released *old = malloc(sizeof *old);
	const bool is_read = old != NULL && pm_released_read(fd, path, old) == 0;
	const int32_t r = refuse(fd, path, is_read ? old : NULL, pm_bytelock_held(fd, PM_GATE_AT, PM_ALL_LOCK_BYTES) == 1);
	free(old);
	return r;
}

/* ---- the steps ---------------------------------------------------------------------------------- */

/* Records the conversion's progress in the header's `version` and `page` fields, with one atomic 8-byte write. */
static int commit_step(int fd, uint32_t version, uint32_t page) {
	const uint32_t both[2] = {version, page};
	return pm_file_write(fd, both, sizeof both, offsetof(pm_plan, version));
}

#define MAX_RANGES (PM_TABLE_RANGES + 4u)

/* Lists the parts of the file that the converted store needs, including those that the first client will rebuild.
 * Returns their number. */
static uint32_t ranges_of(const pm_released *old, const pm_plan *plan, pm_range ranges[MAX_RANGES]) {
	const pm_table_rows rows = {.entries_to = old->super.entries_reserved,
	                            .nodes_to = old->super.nodes_reserved,
	                            .promises = old->super.promises != 0,
	                            .sums = old->super.sums != 0};
	uint32_t count = pm_plan_table_ranges(plan, &rows, ranges);
	ranges[count++] = (pm_range){plan->tables_at, plan->names_at};
	ranges[count++] = (pm_range){plan->file_bytes - PM_MOVE_BYTES, plan->file_bytes};
	if (plan->spill_at != 0)
		ranges[count++] = (pm_range){plan->spill_at, plan->locations_at};
	if (rows.promises)
		ranges[count++] = (pm_range){plan->promise_heads_at,
		                             plan->promise_heads_at + pm_promise_heads(plan->first_objects) * sizeof(uint32_t)};
	return count;
}

/* Reserves file space for the new tables. `reserve_range` is pm_file_allocate or pm_file_reserve. */
static int reserve(int fd, const pm_released *old, const pm_plan *plan, int (*reserve_range)(int, uint64_t, uint64_t)) {
	pm_range ranges[MAX_RANGES];
	for (uint32_t i = 0, count = ranges_of(old, plan, ranges); i < count; i++)
		if (reserve_range(fd, ranges[i].from & ~(uint64_t)(PM_PAGE - 1), pm_align(ranges[i].to, PM_PAGE)) != 0)
			return -1;
	return 0;
}

/* Rolls back to the old store, restoring its file length and version. */
static void undo(int fd, const pm_released *old) {
	int error = errno;
	if (pm_file_resize(fd, old->file_bytes) == 0)
		commit_step(fd, old->super.plan.version, old->super.plan.page);
	errno = error;
}

/* Frees the old tables, which are before the heap or between it and the new ones. If the file system cannot punch
 * holes, they remain and merely waste space. */
static void free_old_tables(int fd, const pm_plan *plan) {
	pm_file_punch(fd, PM_MOVE_BYTES, plan->heap_at);
	if (plan->version == PM_LAYOUT_VERSION && plan->heap_at + plan->capacity_limit < plan->tables_at)
		pm_file_punch(fd, plan->heap_at + plan->capacity_limit, plan->tables_at);
}

/* Copies the new superblock from `from`, the end of the file, over the old one at the start. The source is never
 * modified, so this can safely be repeated after a crash. */
static int copy_superblock(int fd, const uint8_t *bytes, uint64_t from) {
	const pm_plan *plan = (const pm_plan *)(const void *)bytes;
	const size_t header_bytes = offsetof(pm_plan, fingerprint);
	free_old_tables(fd, plan);
	int r = pm_file_write(fd, bytes + header_bytes, PM_MOVE_BYTES - header_bytes, header_bytes);
	PM_FAILPOINT("migrate:moved");
	if (r == 0)
		r = commit_step(fd, plan->version, plan->page);
	/* Free the temporary copy of the superblock, except for the file's last page, which pm_lock reads. */
	if (r == 0)
		pm_file_punch(fd, from, from + PM_MOVE_BYTES - PM_PAGE);
	return r;
}

/* Completes a conversion whose new tables are written. */
static int32_t move(int fd, const char *path) {
	pm_file_info info;
	uint8_t *bytes = malloc(PM_MOVE_BYTES);
	int32_t r = 0;
	if (bytes == NULL || pm_file_stat(fd, &info) != 0 ||
	    pm_file_read(fd, bytes, PM_MOVE_BYTES, info.bytes - PM_MOVE_BYTES) != 0)
		r = pm_fail_errno("reading the store's new superblock");
	else if (((const pm_plan *)(const void *)bytes)->magic != PM_MAGIC)
		r = pm_fail(PLASMID_E_BAD_SEGMENT, "%s was cut off or extended while it was being converted", path);
	else if (copy_superblock(fd, bytes, info.bytes - PM_MOVE_BYTES) != 0)
		r = pm_fail_errno("replacing the store's superblock");
	free(bytes);
	return r;
}

static int32_t failed(const char *path, const char *what, const pm_released *old, const pm_plan *plan) {
	if (errno != ENOSPC && errno != EDQUOT)
		return pm_fail_errno(what);
	pm_range ranges[MAX_RANGES];
	uint64_t bytes = 0;
	for (uint32_t i = 0, count = ranges_of(old, plan, ranges); i < count; i++)
		bytes += pm_align(ranges[i].to - ranges[i].from, PM_PAGE);
	return pm_fail(PLASMID_E_NO_SPACE,
	               "the file system of %s has no space to convert the store from layout %u: the new tables need up to "
	               "%llu KiB until the old ones are freed. The store is unchanged",
	               path, old->super.plan.version, (unsigned long long)(bytes >> 10));
}

static int32_t convert(int fd, const char *path, const pm_released *old) {
	pm_plan plan;
	pm_migrate_plan(old, &plan);
	/* Reserve the space before changing anything. Some file systems cannot reserve space past the end of a file
	 * (EOPNOTSUPP); for those, a second call reserves it after the file is resized. */
	if (reserve(fd, old, &plan, pm_file_allocate) != 0 && errno != EOPNOTSUPP) {
		int32_t r = failed(path, "reserving space for the store's new tables", old, &plan);
		(void)!pm_file_resize(fd, old->file_bytes);
		return r;
	}
	PM_FAILPOINT("migrate:reserved");
	int r = commit_step(fd, PM_LAYOUT_VERSION, plan.page | CONVERTING);
	PM_FAILPOINT("migrate:marked");
	if (r == 0)
		r = pm_file_resize(fd, plan.file_bytes);
	PM_FAILPOINT("migrate:longer");
	if (r == 0)
		r = reserve(fd, old, &plan, pm_file_reserve);
	if (r == 0)
		r = pm_migrate_tables(fd, old, &plan);
	PM_FAILPOINT("migrate:written");
	if (r == 0)
		r = commit_step(fd, PM_LAYOUT_VERSION, plan.page | MOVING);
	if (r == 0)
		return move(fd, path);
	undo(fd, old);
	return failed(path, "writing the store's new tables", old, &plan);
}

static int32_t migrate(int fd, const char *path, uint64_t timeout_ns, pm_released *old) {
	pm_plan header;
	if (pm_file_read(fd, &header, sizeof header, 0) != 0)
		return pm_fail(PLASMID_E_BAD_SEGMENT, "the file is too short for a store");
	if (!pm_migrate_supports(&header))
		return 0; /* another process has converted the store */
	if (step_of(&header) == MOVING)
		return move(fd, path);
	int32_t r = pm_released_read(fd, path, old);
	if (r == 0 && old->super.plan.page < pm_page_bytes())
		r = pm_pages_too_large(old->super.plan.page);
	if (r == 0 && !pm_sharing_exclude(fd, timeout_ns))
		r = refuse(fd, path, old, true);
	/* Old clients could still write until they were excluded, so read the superblock again. */
	if (r == 0)
		r = pm_released_read(fd, path, old);
	if (r != 0)
		return r;
	if (step_of(&header) == CONVERTING)
		undo(fd, old);
	return convert(fd, path, old);
}

int32_t pm_migrate(int fd, const char *path, uint64_t timeout_ns) {
	pm_released *old = malloc(sizeof *old);
	if (old == NULL)
		return pm_fail(PLASMID_E_NO_MEMORY, "out of memory while converting a store");
	int32_t r = migrate(fd, path, timeout_ns, old);
	pm_sharing_admit(fd);
	free(old);
	return r;
}

/* ---- destroying an unconverted store ------------------------------------------------------------ */

bool pm_migrate_destroy(int fd, const char *path, pm_plan *plan, pm_spill *spill) {
	const uint32_t destroyed = PM_DESTROYED;
	pm_released *old = malloc(sizeof *old);
	if (old == NULL)
		return false;
	bool spills = pm_released_read(fd, path, old) == 0 && old->super.plan.spill_at != 0;
	if (old->destroyed_at != 0)
		pm_file_write(fd, &destroyed, sizeof destroyed, old->destroyed_at);
	if (spills) {
		pm_migrate_plan(old, plan);
		pm_migrate_spill(&old->spill, spill);
	}
	free(old);
	return spills;
}
