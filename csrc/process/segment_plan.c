#include "process/segment_plan.h"

#include <errno.h>
#include <stddef.h>
#include <string.h>

#include "base/error.h"
#include "platform/files/file.h"
#include "platform/memory/page.h"
#include "platform/process/process.h"
#include "platform/cpu/processor.h"
#include "platform/process/random.h"
#include "segment/settings/capacity.h"
#include "segment/layout/fingerprint.h"
#include "segment/layout/table_offsets.h"
#include "spill/directories/directories.h"
#include "segment/settings/settings.h"

#define MAX_OBJECTS (1u << 30)
#define CLIENTS_PER_PROCESSOR 4u

/* A store can grow to GROWTH times its initial capacity or to MIN_CAPACITY_LIMIT, whichever is larger. A process
 * reserves that much address space three times per store. With a limit of 8 GiB, 1,365 open stores use a quarter of a
 * 128 TiB address space. */
#define GROWTH 16u
#define MIN_CAPACITY_LIMIT (8ull << 30)
#define TABLE_GROWTH 4u /* the tables have room for this many times the initial object limit */

int32_t pm_pages_too_large(uint32_t page) {
	return pm_fail(
			PLASMID_E_PLATFORM,
			"the store was created for pages of at most %u KiB, and this system has pages of %u KiB: copy its objects on "
			"a system with the smaller page size, or create a new store",
			page >> 10, (unsigned)(pm_page_bytes() >> 10));
}

int32_t pm_unreleased_layout(uint32_t version) {
	return pm_fail(PLASMID_E_VERSION,
	               "the store has layout %u from an unreleased build: only that build can read it, but "
	               "`plasmid destroy` can remove it",
	               version);
}

static uint64_t largest_heap(uint32_t granule_shift) {
	return (uint64_t)PM_MAX_GRANULES << granule_shift;
}

/* Returns the smallest granule with which the store can at least double in size. */
static uint32_t granule_shift(uint64_t capacity) {
	uint32_t shift = PM_MIN_GRANULE_SHIFT;
	while (shift < PM_MAX_GRANULE_SHIFT && largest_heap(shift) < 2 * capacity)
		shift++;
	return shift;
}

/* Returns the maximum capacity to which the store can grow. It is at least `reach`, if the address range allows. */
static uint64_t capacity_limit(const pm_plan *plan, uint64_t reach) {
	if (sizeof(void *) < 8)
		return plan->capacity; /* too little address space to reserve any for growth */
	uint64_t limit = plan->capacity * GROWTH < MIN_CAPACITY_LIMIT ? MIN_CAPACITY_LIMIT : plan->capacity * GROWTH;
	limit = limit < reach ? reach : limit;
	return limit < largest_heap(plan->granule_shift) ? limit : largest_heap(plan->granule_shift);
}

/* Each slot has a word of holder bits for every 64 clients, so the default is a multiple of that. */
static uint32_t default_clients(void) {
	uint64_t clients = pm_align((uint64_t)pm_processor_count() * CLIENTS_PER_PROCESSOR, 64);
	return clients < PM_MAX_CLIENTS ? (uint32_t)clients : PM_MAX_CLIENTS;
}

uint32_t pm_plan_slots(const pm_plan *plan, uint64_t objects) {
	uint64_t factor = plan->capacity_limit / plan->capacity;
	uint64_t slots = objects * (factor < TABLE_GROWTH ? factor : TABLE_GROWTH);
	return (uint32_t)(slots < MAX_OBJECTS ? slots : MAX_OBJECTS);
}

/* Computes the offsets, within this process's file size limit if possible. */
static void fit_limit(pm_plan *plan) {
	pm_plan_compute_offsets(plan);
	if (plan->file_bytes <= pm_file_max_bytes())
		return;
	/* The file would exceed the file size limit, so make the store non-growable. This also shrinks the tables, which are
	 * sized for growth and can be larger than the heap. */
	plan->capacity_limit = plan->capacity;
	plan->max_objects = plan->first_objects;
	pm_plan_compute_offsets(plan);
}

/* Loosens the plan for the settings that nobody chose. Its capacity is the lowest that the store can get. Its object
 * limit applies if the record of settings is corrupt, so it must not be below any that the store adopts. */
static void leave_room(pm_plan *plan, const pm_settings *settings) {
	pm_plan loose = *plan;
	if (settings->capacity == 0)
		loose.capacity = PM_MIN_CAPACITY;
	if (settings->capacity == 0 || settings->objects == 0)
		loose.first_objects = loose.max_objects;
	pm_plan_compute_offsets(&loose);
	if (loose.heap_at + plan->capacity <= pm_file_max_bytes())
		*plan = loose;
}

int32_t pm_check_capacity(uint64_t capacity) {
	if (capacity >= PM_MIN_CAPACITY && capacity <= PM_MAX_CAPACITY)
		return 0;
	return pm_fail(PLASMID_E_INVALID, "capacity must be between 1 MiB and 8 TiB, not %llu bytes",
	               (unsigned long long)capacity);
}

int32_t pm_plan_describe(const plasmid_options *options, uint64_t file_system_bytes, pm_plan *plan,
                         pm_settings *settings) {
	memset(plan, 0, sizeof *plan);
	uint64_t capacity = pm_align(options->capacity, PM_PAGE);
	int32_t r = pm_check_capacity(options->capacity);
	if (r != 0)
		return r;
	uint32_t objects = options->max_objects != 0 ? options->max_objects : pm_default_objects(capacity);
	if (objects > MAX_OBJECTS || objects < PM_MIN_OBJECTS)
		return pm_fail(PLASMID_E_INVALID, "maxObjects must be between 16 and 2^30, not %u", objects);
	*settings = pm_settings_stated(options);
	settings->flags |= PM_SETTINGS_RECORDED;
	settings->first_capacity = capacity;
	settings->first_objects = objects;
	uint32_t clients = options->max_clients != 0 ? options->max_clients : default_clients();
	if (clients > PM_MAX_CLIENTS)
		return pm_fail(PLASMID_E_INVALID, "maxClients must be at most %u, not %u", PM_MAX_CLIENTS, clients);
	if (pm_page_bytes() > PM_HEAP_ALIGNMENT)
		return pm_pages_too_large(PM_HEAP_ALIGNMENT);
	plan->magic = PM_MAGIC;
	plan->layout = PM_LAYOUT_VERSION;
	plan->sharing = PM_SHARING;
	plan->page = pm_page_bytes() > PM_PAGE ? (uint32_t)pm_page_bytes() : PM_PAGE;
	plan->fingerprint = pm_fingerprint();
	plan->capacity = capacity;
	plan->granule_shift = granule_shift(capacity);
	plan->capacity_limit = capacity_limit(plan, settings->capacity == 0 ? file_system_bytes / PM_PAGE * PM_PAGE : 0);
	plan->first_objects = objects;
	plan->max_objects = pm_plan_slots(plan, objects);
	plan->max_clients = clients;
	plan->holder_words = (clients + 63) / 64;
	plan->flags = options->flags & (PLASMID_OPEN_LAST_CLOSE | PLASMID_OPEN_LRU);
	pm_spill spill;
	r = pm_directories_parse(options, &spill);
	if (r != 0)
		return r;
	plan->spill_directories = options->spill_count;
	plan->spill_sum = options->spill_count > 0 ? pm_directories_checksum(&spill) : 0;
	fit_limit(plan);
	leave_room(plan, settings);
	if (pm_random(&plan->generation, sizeof plan->generation) != 0)
		return pm_fail_errno("reading random bytes");
	plan->seal = pm_plan_checksum(plan);
	return 0;
}

/* Validates the sizes and counts that are used as bounds for memory accesses. Another process may be changing the
 * counts, so this compares them only with the fixed limits in `plan`, not with each other. */
static bool counts_in_bounds(const pm_superblock *super) {
	const pm_plan *plan = &super->plan;
	return (plan->page & (plan->page - 1)) == 0 && plan->page <= PM_HEAP_ALIGNMENT &&
	       plan->spill_directories <= PM_SPILL_DIRECTORIES && plan->max_clients >= 1 &&
	       plan->max_clients <= PM_MAX_CLIENTS && plan->holder_words == (plan->max_clients + 63) / 64 &&
	       plan->max_objects >= PM_MIN_OBJECTS && plan->max_objects <= MAX_OBJECTS &&
	       plan->first_objects >= PM_MIN_OBJECTS && plan->first_objects <= plan->max_objects &&
	       plan->capacity >= PM_PAGE && plan->capacity <= plan->capacity_limit &&
	       plan->granule_shift >= PM_MIN_GRANULE_SHIFT && plan->granule_shift <= PM_MAX_GRANULE_SHIFT &&
	       plan->capacity_limit <= largest_heap(plan->granule_shift) && super->entries_reserved <= plan->max_objects &&
	       super->entries_used <= plan->max_objects && super->name_buckets >= 1 &&
	       super->name_buckets <= plan->max_objects && super->nodes_reserved <= pm_max_nodes(plan->max_objects) &&
	       (uint64_t)super->committed << plan->granule_shift <= plan->capacity_limit;
}

/* Returns the expected length of the file. */
static uint64_t expected_length(const pm_superblock *super) {
	uint64_t capacity = pm_capacity_of(&super->plan, super->capacity);
	return super->plan.file_bytes +
	       (pm_heap_is_last(&super->plan) && capacity != 0 ? capacity - super->plan.capacity : 0);
}

/* Returns whether `bytes` is a valid length for the store's file. It may exceed the expected length if a process
 * crashed while growing the store. */
static bool is_valid_length(const pm_superblock *super, uint64_t bytes) {
	const pm_plan *plan = &super->plan;
	uint64_t max = pm_heap_is_last(plan) ? plan->heap_at + plan->capacity_limit : plan->file_bytes;
	return bytes >= expected_length(super) && bytes <= max && (bytes - plan->file_bytes) % PM_PAGE == 0;
}

int32_t pm_fail_owner(const char *kind, const char *path, uint32_t user) {
	return pm_caused_by(EPERM,
	                    pm_fail(PLASMID_E_BAD_SEGMENT,
	                            "the %s %s belongs to user %u and not to this user (%u): run as its owner, with sudo -u "
	                            "'#%u', or choose another directory with PLASMID_DIRECTORY or the option `directory`",
	                            kind, path, user, pm_user_id(), user));
}

int32_t pm_superblock_read(int fd, pm_superblock *super) {
	const pm_plan *plan = &super->plan;
	pm_file_info info;
	if (pm_file_stat(fd, &info) != 0)
		return pm_fail_errno("checking the store's file");
	if (info.type != PM_TYPE_FILE)
		return pm_fail(PLASMID_E_BAD_SEGMENT, "the file is not a regular file");
	if (info.user != pm_user_id())
		return pm_fail_owner("file", "of the store", info.user);
	if ((info.mode & 077) != 0)
		return pm_caused_by(
				EPERM, pm_fail(PLASMID_E_BAD_SEGMENT,
		                   "the file is not private to this user (mode %03o): if you trust its contents, chmod 600 it",
		                   info.mode));
	if (info.bytes < sizeof *super || pm_file_read(fd, super, sizeof *super, 0) != 0)
		return pm_fail(PLASMID_E_BAD_SEGMENT, "the file is too short for a store: %lld bytes", (long long)info.bytes);
	if (plan->magic != PM_MAGIC)
		return pm_fail(PLASMID_E_BAD_SEGMENT, "the file is not a store (wrong magic number)");
	if (pm_version_has_late_spill(plan->layout))
		super->plan.layout = PM_LAYOUT_VERSION;
	if (plan->layout > PM_LAYOUT_VERSION)
		return pm_fail(PLASMID_E_VERSION,
		               "the store has layout %u of a newer version, and this one knows layouts up to %u. Upgrade this "
		               "process, or give it another directory",
		               plan->layout, PM_LAYOUT_VERSION);
	if (plan->layout != PM_LAYOUT_VERSION || plan->fingerprint != pm_fingerprint() || plan->page < PM_PAGE ||
	    plan->page % PM_PAGE != 0)
		return pm_unreleased_layout(plan->layout);
	if (plan->seal != pm_plan_checksum(plan))
		return pm_fail(PLASMID_E_BAD_SEGMENT, "the superblock's checksum is wrong");
	if (plan->page < pm_page_bytes())
		return pm_pages_too_large(plan->page);
	pm_plan expected = *plan;
	pm_plan_compute_offsets(&expected);
	/* Stat the file again, because another process may have grown it before the superblock was read. */
	if (pm_file_stat(fd, &info) != 0)
		return pm_fail_errno("checking the store's file");
	if (memcmp(&expected, plan, offsetof(pm_plan, seal)) != 0 || !is_valid_length(super, info.bytes))
		return pm_fail(PLASMID_E_BAD_SEGMENT, "the file has %lld bytes, its superblock says %llu", (long long)info.bytes,
		               (unsigned long long)expected_length(super));
	if (!counts_in_bounds(super))
		return pm_fail(PLASMID_E_BAD_SEGMENT, "the superblock's table sizes are out of bounds");
	return 0;
}
