#include "process/migrate/released.h"

#include <string.h>

#define FACTOR_A 0x9e3779b97f4a7c15ull
#define FACTOR_B 0xa0761d6478bd642full
#define FACTOR_C 0xe7037ed1a0b428dbull
#define FACTOR_D 0xd6e8feb86659fd93ull

static uint64_t fold(uint64_t hash, uint64_t value) {
	hash = (hash ^ value) * FACTOR_A;
	return hash ^ hash >> 31;
}

static uint64_t align_up(uint64_t n, uint64_t to) {
	return (n + to - 1) & ~(to - 1);
}

/* ---- the plan ----------------------------------------------------------------------------------- */

static uint64_t plan_checksum(const pm5_plan *plan) {
	uint64_t hash = 2, word;
	for (size_t at = 0; at < offsetof(pm5_plan, seal); at += sizeof word) {
		memcpy(&word, (const char *)plan + at, sizeof word);
		hash = fold(hash, word);
	}
	return hash;
}

static void compute_offsets(pm5_plan *plan) {
	uint64_t at = align_up(sizeof(pm5_superblock), PM5_PAGE), objects = plan->max_objects;
	plan->clients_at = at;
	at = align_up(at + (uint64_t)plan->max_clients * sizeof(pm5_client), PM5_PAGE);
	plan->waits_at = at;
	at = align_up(at + (uint64_t)(PM5_WAIT_BUCKETS + 1) * plan->holder_words * 8, PM5_PAGE);
	plan->names_at = at;
	at = align_up(at + objects * 4, PM5_PAGE);
	plan->entries_at = at;
	at = align_up(at + (objects + 1) * sizeof(pm5_entry), PM5_PAGE);
	plan->holder_bits_at = at;
	at = align_up(at + (objects + 1) * 16 * plan->holder_words, PM5_PAGE);
	plan->nodes_at = at;
	at = align_up(at + (2 * objects + 8) * 32, PM5_PAGE);
	plan->events_at = at;
	at = align_up(at + PM5_EVENT_CELLS * 64, PM5_PAGE);
	plan->spill_at = plan->locations_at = plan->files_at = 0;
	if (plan->spill_folders > 0) {
		plan->spill_at = at;
		plan->files_at = at = align_up(at + sizeof(pm5_spill), PM5_PAGE);
		plan->locations_at = at = align_up(at + PM5_SPILL_FILES * sizeof(pm5_spill_file), PM5_PAGE);
		at = align_up(at + (objects + 1) * sizeof(pm5_location), PM5_PAGE);
	}
	plan->heap_at = at;
	plan->file_bytes = at + plan->capacity;
}

bool pm5_plan_is_valid(const pm5_plan *plan) {
	if (plan->magic != PM5_MAGIC || plan->version != PM5_VERSION || plan->page != PM5_PAGE ||
	    plan->fingerprint != PM5_FINGERPRINT || plan->seal != plan_checksum(plan))
		return false;
	if (plan->spill_folders > PM5_SPILL_DIRECTORIES || plan->max_clients < 1 || plan->max_clients > PM5_MAX_CLIENTS ||
	    plan->holder_words != (plan->max_clients + 63) / 64 || plan->max_objects < 16 ||
	    plan->max_objects > PM5_MAX_OBJECTS || plan->capacity > PM5_MAX_CAPACITY)
		return false;
	pm5_plan expected = *plan;
	compute_offsets(&expected);
	return memcmp(&expected, plan, offsetof(pm5_plan, seal)) == 0;
}

/* ---- entries and disk locations ----------------------------------------------------------------- */

static uint64_t product(uint64_t a, uint64_t b) {
	__extension__ typedef unsigned __int128 wide;
	wide both = (wide)a * b;
	return (uint64_t)both ^ (uint64_t)(both >> 64);
}

uint32_t pm5_entry_check(const pm5_entry *entry) {
	uint64_t extent = (uint64_t)entry->granules << 32 | entry->start;
	uint64_t parts = (uint64_t)entry->buffers << 32 | entry->inband;
	uint64_t sum = entry->bytes * FACTOR_A + extent * FACTOR_D + parts * FACTOR_B + entry->references * FACTOR_C;
	uint64_t name = product((uint64_t)entry->id[0] << 32 | entry->id[1], FACTOR_A);
	name ^= product((uint64_t)entry->id[2] << 32 | entry->id[3], FACTOR_B);
	name ^= product(entry->name_order, FACTOR_C) + entry->name_capacity;
	name ^= name >> 32;
	return (uint32_t)(name ^ name >> 16) << 16 | (uint16_t)(sum >> 48 ^ sum >> 24);
}

static uint64_t mix(uint64_t hash, uint64_t value) {
	hash = (hash ^ value) * FACTOR_A;
	return hash ^ hash >> 32;
}

uint32_t pm5_location_check(const pm5_entry *entry, const pm5_location *location) {
	uint64_t hash = mix(0x7370696c6cull, location->sum);
	hash = mix(hash, (uint64_t)entry->id[0] << 32 | entry->id[1]);
	hash = mix(hash, (uint64_t)entry->id[2] << 32 | entry->id[3]);
	hash = mix(hash, entry->bytes);
	hash = mix(hash, (uint64_t)entry->inband << 32 | entry->buffers);
	hash = mix(hash, (uint64_t)entry->references << 32 | entry->granules);
	return (uint32_t)(hash ^ hash >> 29);
}

uint32_t pm5_spill_sum(const pm5_spill *spill) {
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
