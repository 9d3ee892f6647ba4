#include "process/migrate/released.h"

#include <string.h>

#include "base/error.h"
#include "platform/files/file.h"
#include "process/segment_plan.h"

#define FACTOR_A 0x9e3779b97f4a7c15ull
#define FACTOR_B 0xa0761d6478bd642full
#define FACTOR_C 0xe7037ed1a0b428dbull
#define FACTOR_D 0xd6e8feb86659fd93ull

static uint64_t fold(uint64_t hash, uint64_t value) {
	hash = (hash ^ value) * FACTOR_A;
	return hash ^ hash >> 31;
}

/* ---- the superblock ----------------------------------------------------------------------------- */

/* Returns whether the word at `seal_at` is the checksum of the words before it. */
static bool is_sealed(const void *plan, size_t seal_at) {
	uint64_t hash = 2, word;
	for (size_t at = 0; at < seal_at; at += sizeof word) {
		memcpy(&word, (const char *)plan + at, sizeof word);
		hash = fold(hash, word);
	}
	return memcmp(&hash, (const char *)plan + seal_at, sizeof hash) == 0;
}

static bool read_layout5(pm5_superblock *from, pm_released *store) {
	pm6_superblock *to = &store->super;
	from->plan.version = PM5_VERSION;
	from->plan.page = PM5_PAGE;
	memcpy(&to->plan, &from->plan, offsetof(pm5_plan, seal));
	to->plan.capacity_limit = from->plan.capacity;
	to->plan.first_objects = from->plan.max_objects;
	to->destroyed = from->destroyed;
	to->recovered = from->recovered;
	to->reaped = from->reaped;
	to->quarantined = from->quarantined;
	to->collect = from->collect;
	to->tombstone_cursor = from->tombstone_cursor;
	to->entries_reserved = from->entries_reserved;
	to->nodes_reserved = from->nodes_reserved;
	to->committed = from->committed;
	to->touched = from->touched;
	to->trims = from->trims;
	to->event_next = from->event_next;
	to->sealed_total = from->sealed_total;
	to->evicted_total = from->evicted_total;
	to->freed_total = from->freed_total;
	memcpy(to->tombstones, from->tombstones, sizeof to->tombstones);
	store->capacity = from->plan.capacity;
	store->file_bytes = from->plan.file_bytes;
	return is_sealed(&from->plan, offsetof(pm5_plan, seal));
}

/* Returns a field that is either 0 or `set`, correcting a few flipped bits. */
static uint32_t switch_of(uint32_t field, uint32_t set) {
	return __builtin_popcount(field ^ set) < 8 ? set : 0;
}

static bool read_layout6(const pm6_superblock *from, pm_released *store) {
	pm6_superblock *to = &store->super;
	const pm6_plan *plan = &to->plan;
	*to = *from;
	to->plan.version = PM6_VERSION;
	to->plan.page &= ~(PM5_PAGE - 1);
	to->promises = switch_of(from->promises, PM6_PROMISES);
	to->node = switch_of(from->node, PM6_NODE);
	to->sums = switch_of(from->sums, PM6_SUMS);
	uint32_t granules = from->granules == ~from->granules_complement ? from->granules : from->heap_maximum;
	store->capacity = (uint64_t)granules * PM5_GRANULE;
	store->file_bytes = plan->heap_at >= plan->tables_at ? plan->heap_at + store->capacity : plan->file_bytes;
	return is_sealed(plan, offsetof(pm6_plan, seal));
}

static bool sizes_in_bounds(const pm_released *store) {
	const pm6_superblock *super = &store->super;
	const pm6_plan *plan = &super->plan;
	return plan->spill_folders <= PM5_SPILL_DIRECTORIES && plan->max_clients >= 1 &&
	       plan->max_clients <= PM5_MAX_CLIENTS && plan->first_objects >= 16 &&
	       plan->first_objects <= plan->max_objects && plan->max_objects <= PM5_MAX_OBJECTS &&
	       plan->capacity >= PM5_PAGE && plan->capacity <= store->capacity && store->capacity % PM5_PAGE == 0 &&
	       store->capacity <= plan->capacity_limit && plan->capacity_limit <= PM5_MAX_CAPACITY &&
	       super->entries_reserved <= plan->max_objects && super->nodes_reserved <= 2 * plan->max_objects + 8 &&
	       (uint64_t)super->committed * PM5_GRANULE <= plan->capacity_limit;
}

static uint32_t spill_sum(const pm5_spill *spill) {
	uint64_t hash = fold(fold(3, spill->limit), spill->file_bytes);
	for (uint32_t i = 0; i < PM5_SPILL_DIRECTORIES; i++) {
		if (memchr(spill->folders[i], 0, PM5_SPILL_PATH) == NULL)
			return 0;
		for (const char *text = spill->folders[i]; *text != 0; text++)
			hash = fold(hash, (unsigned char)*text);
		hash = fold(hash, 256);
	}
	return (uint32_t)(hash ^ hash >> 32) | 1;
}

int32_t pm_released_read(int fd, const char *path, pm_released *store) {
	const pm6_plan *plan = &store->super.plan;
	union {
		pm5_superblock five;
		pm6_superblock six;
	} raw;
	pm_file_info info;
	memset(store, 0, sizeof *store);
	if (pm_file_stat(fd, &info) != 0)
		return pm_fail_errno("checking the store's file");
	if (pm_file_read(fd, &raw, sizeof raw, 0) != 0)
		return pm_fail(PLASMID_E_BAD_SEGMENT, "the file is too short for a store");
	/* The fingerprint identifies the layout, because a conversion overwrites the version first. */
	bool is_five = raw.five.plan.fingerprint == PM5_FINGERPRINT;
	if (!is_five && raw.six.plan.fingerprint != PM6_FINGERPRINT)
		return pm_unreleased_layout(raw.five.plan.version);
	if (!(is_five ? read_layout5(&raw.five, store) : read_layout6(&raw.six, store)))
		return pm_fail(PLASMID_E_BAD_SEGMENT, "the checksum of the superblock of %s is wrong (layout %u)", path,
		               plan->version);
	store->destroyed_at = is_five ? offsetof(pm5_superblock, destroyed) : offsetof(pm6_superblock, destroyed);
	if (!sizes_in_bounds(store))
		return pm_fail(PLASMID_E_BAD_SEGMENT, "the table sizes in the superblock of %s are out of bounds", path);
	if (info.bytes < store->file_bytes)
		return pm_fail(PLASMID_E_BAD_SEGMENT, "%s has %lld bytes, its superblock says %llu", path, (long long)info.bytes,
		               (unsigned long long)store->file_bytes);
	if (plan->spill_at == 0)
		return 0;
	if (pm_file_read(fd, &store->spill, sizeof store->spill, plan->spill_at) != 0)
		return pm_fail_errno("reading the store's file");
	if (spill_sum(&store->spill) != plan->spill_sum)
		return pm_fail(PLASMID_E_BAD_SEGMENT, "the checksum of the spill settings of %s is wrong", path);
	return 0;
}

int pm_released_client(int fd, const pm_released *store, uint32_t slot, pm6_client *client) {
	const pm6_plan *plan = &store->super.plan;
	bool is_five = plan->version == PM5_VERSION;
	memset(client, 0, sizeof *client);
	return pm_file_read(fd, client, is_five ? offsetof(pm5_client, rest) : sizeof *client,
	                    plan->clients_at + slot * (is_five ? sizeof(pm5_client) : PM6_CLIENT_BYTES));
}

/* ---- the records of a slot ---------------------------------------------------------------------- */

static uint64_t product(uint64_t a, uint64_t b) {
	__extension__ typedef unsigned __int128 wide;
	wide both = (wide)a * b;
	return (uint64_t)both ^ (uint64_t)(both >> 64);
}

static uint32_t object_check(const pm5_entry *entry) {
	uint64_t extent = (uint64_t)entry->granules << 32 | entry->start;
	uint64_t parts = (uint64_t)entry->buffers << 32 | entry->inband;
	uint64_t sum = entry->bytes * FACTOR_A + extent * FACTOR_D + parts * FACTOR_B + entry->references * FACTOR_C;
	uint64_t name = product((uint64_t)entry->id[0] << 32 | entry->id[1], FACTOR_A);
	name ^= product((uint64_t)entry->id[2] << 32 | entry->id[3], FACTOR_B);
	name ^= product(entry->name_order, FACTOR_C) + entry->name_capacity;
	name ^= name >> 32;
	return (uint32_t)(name ^ name >> 16) << 16 | (uint16_t)(sum >> 48 ^ sum >> 24);
}

static uint32_t pin_check(const pm5_entry *pin) {
	uint64_t sum = product(pin->bytes ^ FACTOR_A, ((uint64_t)pin->buffers << 32 | pin->inband) ^ FACTOR_B);
	sum ^= product((uint64_t)pin->id[0] << 32 | pin->id[1], (uint64_t)pin->references << 8 | pin->reserves);
	sum ^= product(pin->stamp ^ FACTOR_C, pin->name_order ^ FACTOR_D);
	return (uint32_t)(sum ^ sum >> 32);
}

bool pm_released_entry_intact(const pm5_entry *entry) {
	return entry->check == ((entry->word & 0xff) == PM6_STATE_PIN ? pin_check(entry) : object_check(entry));
}

static uint64_t mix(uint64_t hash, uint64_t value) {
	hash = (hash ^ value) * FACTOR_A;
	return hash ^ hash >> 32;
}

bool pm_released_location_intact(const pm5_entry *entry, const pm5_location *location) {
	uint64_t hash = mix(0x7370696c6cull, location->sum);
	hash = mix(hash, (uint64_t)entry->id[0] << 32 | entry->id[1]);
	hash = mix(hash, (uint64_t)entry->id[2] << 32 | entry->id[3]);
	hash = mix(hash, entry->bytes);
	hash = mix(hash, (uint64_t)entry->inband << 32 | entry->buffers);
	hash = mix(hash, (uint64_t)entry->references << 32 | entry->granules);
	return location->check == (uint32_t)(hash ^ hash >> 29);
}

bool pm_released_promise_intact(const pm5_entry *entry, const pm6_promise *promise) {
	uint64_t sum = product((uint64_t)entry->id[0] << 32 | entry->id[1], FACTOR_A);
	sum ^= product((uint64_t)entry->id[2] << 32 | entry->id[3], FACTOR_B);
	sum ^= product(promise->node ^ FACTOR_C, (promise->node == 0 ? 0 : promise->slot) ^ FACTOR_D);
	return promise->check == ((uint32_t)(sum ^ sum >> 32) | 1);
}
