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
#include "segment/table_offsets.h"
#include "platform/bytelock.h"
#include "platform/clock.h"
#include "platform/file.h"

/* While a store is being converted, the `page` field of its header holds one of these steps instead of the page
 * size. */
#define CONVERTING 1u
#define MOVING 2u

#define CLAIM_PAUSE_NS 1000000u
#define CLAIM_NS 1000000000ull /* maximum wait for other processes to close the file before converting it */

bool pm_migrate_supports(const pm_plan *plan) {
	return plan->magic == PM_MAGIC && (plan->version == PM5_VERSION || plan->page == CONVERTING || plan->page == MOVING);
}

/* ---- excluding other processes ------------------------------------------------------------------ */

/* Returns the pid of any client that has the store open (UINT32_MAX if its pid is unknown), or 0 if there is none. */
static uint32_t holder_of(int fd, const pm5_plan *plan) {
	for (uint32_t i = 0; i < plan->max_clients; i++) {
		pm5_client client;
		if (pm_bytelock_held(fd, PM5_LOCK_BYTES_AT + i, 1) == 0)
			continue;
		bool known = pm_file_read(fd, &client, sizeof client, plan->clients_at + i * sizeof client) == 0;
		return known && client.pid != 0 ? client.pid : UINT32_MAX;
	}
	return 0;
}

static int32_t in_use(const char *path, uint32_t pid) {
	char who[32] = "a process";
	if (pid != UINT32_MAX && pid != 0)
		snprintf(who, sizeof who, "process %u", pid);
	return pm_fail(PLASMID_E_VERSION,
	               "%s has layout %u and is open in %s, which runs an older version. It will be converted to layout %u "
	               "when it is next opened with no such process using it",
	               path, PM5_VERSION, who, PM_LAYOUT_VERSION);
}

/* Keeps processes of the older version out of the store by locking all client slots. Also takes a kernel file lease,
 * which fails if a process has opened the file but not yet locked a slot; that process would go on to use the old
 * tables. If the file system does not support leases, only the slot locks are used. */
static int32_t exclude_others(int fd, const pm5_plan *plan, const char *path, uint64_t timeout_ns) {
	uint64_t deadline = pm_monotonic_ns() + (timeout_ns < CLAIM_NS ? timeout_ns : CLAIM_NS);
	for (;;) {
		uint32_t pid = holder_of(fd, plan);
		if (pid != 0)
			return in_use(path, pid);
		if (pm_bytelock_take_all(fd, PM5_LOCK_BYTES_AT, PM5_MAX_CLIENTS) == 0) {
			if (pm_file_claim(fd) == 0 || errno != EAGAIN)
				return 0;
			pm_bytelock_drop_all(fd, PM5_LOCK_BYTES_AT, PM5_MAX_CLIENTS);
		}
		if (pm_monotonic_ns() > deadline)
			return in_use(path, holder_of(fd, plan));
		pm_sleep_ns(CLAIM_PAUSE_NS);
	}
}

/* ---- the steps ---------------------------------------------------------------------------------- */

/* Records the conversion's progress in the header's `version` and `page` fields, with one atomic 8-byte write. */
static int commit_step(int fd, uint32_t version, uint32_t page) {
	const uint32_t both[2] = {version, page};
	return pm_file_write(fd, both, sizeof both, offsetof(pm_plan, version));
}

typedef struct range {
	uint64_t from, to;
} range;

/* Reserves file space for the new tables, including the parts that the first client will rebuild. `reserve_range` is
 * pm_file_allocate or pm_file_reserve. */
static int reserve(int fd, const pm5_superblock *old, const pm_plan *plan,
                   int (*reserve_range)(int, uint64_t, uint64_t)) {
	uint64_t slots = (uint64_t)old->entries_reserved + 1;
	const range ranges[] = {
			{plan->tables_at, plan->names_at},
			{plan->names_at, plan->names_at + (slots - 1) * sizeof(uint32_t)},
			{plan->entries_at, plan->entries_at + slots * sizeof(pm_entry)},
			{plan->holder_bits_at, plan->holder_bits_at + slots * 2 * plan->holder_words * sizeof(uint64_t)},
			{plan->nodes_at, plan->nodes_at + (uint64_t)old->nodes_reserved * sizeof(pm_extent)},
			{plan->spill_at, plan->spill_at == 0 ? 0 : plan->locations_at},
			{plan->locations_at, plan->locations_at == 0 ? 0 : plan->locations_at + slots * sizeof(pm_disk_location)},
			{plan->file_bytes - PM_MOVE_BYTES, plan->file_bytes},
	};
	for (size_t i = 0; i < sizeof ranges / sizeof ranges[0]; i++)
		if (reserve_range(fd, ranges[i].from & ~(uint64_t)(PM_PAGE - 1), pm_align(ranges[i].to, PM_PAGE)) != 0)
			return -1;
	return 0;
}

/* Rolls back to the old store, restoring its file length and version. */
static void undo(int fd, const pm5_plan *old) {
	int error = errno;
	if (pm_file_resize(fd, old->file_bytes) == 0)
		commit_step(fd, PM5_VERSION, PM5_PAGE);
	errno = error;
}

/* Copies the new superblock from the end of the file over the old one at the start. The source is never modified, so
 * this can safely be repeated after a crash. */
static int move(int fd) {
	pm_file_info info;
	uint8_t *bytes = malloc(PM_MOVE_BYTES);
	int r = bytes == NULL ? -1 : pm_file_stat(fd, &info);
	uint64_t from = r == 0 ? info.bytes - PM_MOVE_BYTES : 0;
	if (r == 0)
		r = pm_file_read(fd, bytes, PM_MOVE_BYTES, from);
	const pm_plan *plan = (const pm_plan *)(const void *)bytes;
	const size_t header_bytes = offsetof(pm_plan, fingerprint);
	/* If the file system cannot punch holes, the old tables remain and merely waste space. */
	if (r == 0)
		pm_file_punch(fd, PM_MOVE_BYTES, plan->heap_at);
	if (r == 0)
		r = pm_file_write(fd, bytes + header_bytes, PM_MOVE_BYTES - header_bytes, header_bytes);
	PM_FAILPOINT("migrate:moved");
	/* Unlock the client slots first, because new clients may attach as soon as the step below is committed. The version
	 * number already keeps clients of the older version out. */
	pm_bytelock_drop_all(fd, PM5_LOCK_BYTES_AT, PM5_MAX_CLIENTS);
	if (r == 0)
		r = commit_step(fd, plan->version, plan->page);
	/* Free the temporary copy of the superblock at the end of the file, except for the last page, which pm_lock reads. */
	if (r == 0)
		pm_file_punch(fd, from, from + PM_MOVE_BYTES - PM_PAGE);
	free(bytes);
	return r;
}

static int32_t failed(const char *path, const char *what, uint64_t bytes) {
	if (errno == ENOSPC || errno == EDQUOT)
		return pm_fail(PLASMID_E_NO_SPACE,
		               "the file system of %s has no space to convert the store from layout %u: the new tables need up "
		               "to %llu KiB until the old ones are freed. The store is unchanged",
		               path, PM5_VERSION, (unsigned long long)(bytes >> 10));
	return pm_fail_errno(what);
}

static uint64_t bytes_of_tables(const pm5_superblock *old, const pm_plan *plan) {
	uint64_t slot = sizeof(uint32_t) + sizeof(pm_entry) + 2 * plan->holder_words * sizeof(uint64_t) +
	                (plan->locations_at != 0 ? sizeof(pm_disk_location) : 0);
	return plan->names_at - plan->tables_at + old->entries_reserved * slot +
	       old->nodes_reserved * (uint64_t)sizeof(pm_extent) + PM_MOVE_BYTES +
	       (plan->locations_at != 0 ? plan->locations_at - plan->spill_at : 0);
}

static int32_t convert(int fd, const char *path, const pm5_superblock *old) {
	pm_plan plan;
	pm_migrate_plan(&old->plan, &plan);
	/* Reserve the space before changing anything. Some file systems cannot reserve space past the end of a file
	 * (EOPNOTSUPP); for those, a second call reserves it after the file is resized. */
	if (reserve(fd, old, &plan, pm_file_allocate) != 0 && errno != EOPNOTSUPP) {
		int32_t r = failed(path, "reserving space for the store's new tables", bytes_of_tables(old, &plan));
		(void)!pm_file_resize(fd, old->plan.file_bytes);
		return r;
	}
	PM_FAILPOINT("migrate:reserved");
	int r = commit_step(fd, PM_LAYOUT_VERSION, CONVERTING);
	PM_FAILPOINT("migrate:marked");
	if (r == 0)
		r = pm_file_resize(fd, plan.file_bytes);
	PM_FAILPOINT("migrate:longer");
	if (r == 0)
		r = reserve(fd, old, &plan, pm_file_reserve);
	if (r == 0)
		r = pm_migrate_tables(fd, old, &plan);
	PM_FAILPOINT("migrate:written");
	if (r != 0) {
		undo(fd, &old->plan);
		return failed(path, "writing the store's new tables", bytes_of_tables(old, &plan));
	}
	if (commit_step(fd, PM_LAYOUT_VERSION, MOVING) != 0 || move(fd) != 0)
		return failed(path, "replacing the store's superblock", 0);
	return 0;
}

/* ---- verifying ---------------------------------------------------------------------------------- */

static int32_t verify(int fd, const char *path, const pm5_superblock *old) {
	const pm5_plan *plan = &old->plan;
	pm_file_info info;
	if (pm_file_stat(fd, &info) != 0)
		return pm_fail_errno("checking the store's file");
	if (plan->fingerprint != PM5_FINGERPRINT)
		return pm_fail(PLASMID_E_VERSION, "%s has layout %u of a build that was never released", path, plan->version);
	if (!pm5_plan_is_valid(plan))
		return pm_fail(PLASMID_E_BAD_SEGMENT, "the checksum of the superblock of %s is wrong (layout %u)", path,
		               plan->version);
	if (info.bytes < plan->file_bytes)
		return pm_fail(PLASMID_E_BAD_SEGMENT, "%s has %lld bytes, its superblock says %llu", path, (long long)info.bytes,
		               (unsigned long long)plan->file_bytes);
	if (old->entries_reserved > plan->max_objects || old->nodes_reserved > 2 * plan->max_objects + 8 ||
	    (uint64_t)old->committed * PM5_GRANULE > plan->capacity)
		return pm_fail(PLASMID_E_BAD_SEGMENT, "the table sizes in the superblock of %s are out of bounds", path);
	if (plan->spill_at == 0)
		return 0;
	pm5_spill spill;
	if (pm_file_read(fd, &spill, sizeof spill, plan->spill_at) != 0)
		return pm_fail_errno("reading the store's file");
	if (pm5_spill_sum(&spill) != plan->spill_sum)
		return pm_fail(PLASMID_E_BAD_SEGMENT, "the checksum of the spill settings of %s is wrong", path);
	return 0;
}

/* Reads the old superblock into *old. If an earlier conversion was interrupted, sets *step to the step that it had
 * reached, and resets `version` and `page` in *old to their original values. Otherwise sets *step to 0. */
static int32_t read_old(int fd, pm5_superblock *old, uint32_t *step) {
	if (pm_file_read(fd, old, sizeof *old, 0) != 0)
		return pm_fail(PLASMID_E_BAD_SEGMENT, "the file is too short for a store");
	*step = old->plan.page == CONVERTING || old->plan.page == MOVING ? old->plan.page : 0;
	if (*step != 0) {
		old->plan.version = PM5_VERSION;
		old->plan.page = PM5_PAGE;
	}
	return 0;
}

static int32_t migrate(int fd, const char *path, uint64_t timeout_ns, pm5_superblock *old) {
	uint32_t step;
	int32_t r = read_old(fd, old, &step);
	if (r != 0 || (step == 0 && old->plan.version != PM5_VERSION))
		return r; /* the read failed, or another process has already converted the store */
	if (step == MOVING)
		return move(fd) == 0 ? 0 : failed(path, "replacing the store's superblock", 0);
	r = verify(fd, path, old);
	if (r == 0)
		r = exclude_others(fd, &old->plan, path, timeout_ns);
	/* Old clients could still write until they were excluded, so read the superblock again. */
	if (r == 0)
		r = read_old(fd, old, &step);
	if (r == 0)
		r = verify(fd, path, old);
	if (r != 0)
		return r;
	if (step == CONVERTING)
		undo(fd, &old->plan);
	return convert(fd, path, old);
}

int32_t pm_migrate(int fd, const char *path, uint64_t timeout_ns) {
	pm5_superblock *old = malloc(sizeof *old);
	if (old == NULL)
		return pm_fail(PLASMID_E_NO_MEMORY, "out of memory while converting a store");
	int32_t r = migrate(fd, path, timeout_ns, old);
	pm_bytelock_drop_all(fd, PM5_LOCK_BYTES_AT, PM5_MAX_CLIENTS);
	pm_file_unclaim(fd);
	free(old);
	return r;
}

/* ---- destroying an unconverted store ------------------------------------------------------------ */

bool pm_migrate_destroy(int fd, pm_plan *plan, pm_spill *spill) {
	const uint32_t destroyed = PM_DESTROYED;
	pm5_plan old;
	pm5_spill from;
	if (pm_file_read(fd, &old, sizeof old, 0) != 0 || !pm5_plan_is_valid(&old))
		return false;
	pm_file_write(fd, &destroyed, sizeof destroyed, offsetof(pm5_superblock, destroyed));
	if (old.spill_at == 0 || pm_file_read(fd, &from, sizeof from, old.spill_at) != 0 ||
	    pm5_spill_sum(&from) != old.spill_sum)
		return false;
	pm_migrate_plan(&old, plan);
	pm_migrate_spill(&from, spill);
	return true;
}
