#include "segment/settings/settings.h"

#include "segment/layout/fingerprint.h"
#include "segment/layout/table_offsets.h"

/* The low half of superblock.settings: [ clients : 12 | spill directories : 4 | the two bits below | flags : 14 ] */
#define FLAGS_MASK 0x3fffu
#define HAS_CAPACITY 0x4000u
#define HAS_OBJECTS 0x8000u
#define SPILL_SHIFT 16u
#define CLIENTS_SHIFT 20u

#define BYTES_PER_OBJECT 256u
#define MIN_DEFAULT_OBJECTS 4096u
#define MAX_DEFAULT_OBJECTS (1u << 26)

pm_settings pm_settings_stated(const plasmid_options *options) {
	const uint32_t flags = options->flags;
	return (pm_settings){.flags = flags & (PM_LIFETIME_FLAGS | PM_EVICTION_FLAGS | PLASMID_OPEN_NO_OVERFLOW),
	                     .capacity =
	                         (flags & PLASMID_OPEN_DEFAULT_CAPACITY) != 0 ? 0 : pm_align(options->capacity, PM_PAGE),
	                     .objects = (flags & PLASMID_OPEN_DEFAULT_OBJECTS) != 0 ? 0 : options->max_objects,
	                     .clients = (flags & PLASMID_OPEN_DEFAULT_CLIENTS) != 0 ? 0 : options->max_clients};
}

static uint64_t word_of(const pm_settings *settings) {
	const uint32_t low = settings->flags | (settings->capacity != 0 ? HAS_CAPACITY : 0) |
	                     (settings->objects != 0 ? HAS_OBJECTS : 0) | settings->spill_directories << SPILL_SHIFT |
	                     settings->clients << CLIENTS_SHIFT;
	const uint64_t values[] = {low,
	                           settings->first_capacity,
	                           settings->first_objects,
	                           settings->capacity,
	                           settings->objects,
	                           settings->spill_sum};
	uint64_t hash = 6;
	for (size_t i = 0; i < sizeof values / sizeof values[0]; i++)
		hash = pm_hash_add(hash, values[i]);
	return hash << 32 | low;
}

static bool read_record(const pm_superblock *super, uint64_t word, pm_settings *settings) {
	const uint32_t low = (uint32_t)word, directories = low >> SPILL_SHIFT & 15;
	*settings = (pm_settings){
			.flags = low & FLAGS_MASK,
			.first_capacity = (uint64_t)pm_load_relaxed(&super->first_pages) * PM_PAGE,
			.first_objects = pm_load_relaxed(&super->first_objects),
			.capacity = (low & HAS_CAPACITY) != 0 ? (uint64_t)pm_load_relaxed(&super->chosen_pages) * PM_PAGE : 0,
			.objects = (low & HAS_OBJECTS) != 0 ? pm_load_relaxed(&super->chosen_objects) : 0,
			.clients = low >> CLIENTS_SHIFT,
			.spill_directories = directories,
			.spill_sum = directories != 0 ? pm_load(&super->chosen_spill_sum) : 0};
	const bool is_valid = word == word_of(settings) && settings->first_capacity != 0 &&
	                      directories <= PM_SPILL_DIRECTORIES &&
	                      (settings->capacity != 0 || (low & PM_SETTINGS_RESIZED) == 0);
	if (!is_valid)
		*settings = (pm_settings){0};
	return is_valid;
}

bool pm_settings_read(const pm_superblock *super, pm_settings *settings) {
	for (;;) {
		const uint64_t word = pm_load(&super->settings);
		const bool is_valid = read_record(super, word, settings);
		if (is_valid || word == pm_load(&super->settings))
			return is_valid;
	}
}

void pm_settings_write(pm_superblock *super, const pm_settings *settings) {
	pm_store_relaxed(&super->first_pages, (uint32_t)(settings->first_capacity / PM_PAGE));
	pm_store_relaxed(&super->first_objects, settings->first_objects);
	pm_store_relaxed(&super->chosen_pages, (uint32_t)(settings->capacity / PM_PAGE));
	pm_store_relaxed(&super->chosen_objects, settings->objects);
	if (settings->spill_directories != 0) /* the current word may still announce another one */
		pm_store(&super->chosen_spill_sum, settings->spill_sum);
	pm_store(&super->settings, settings->flags != 0 ? word_of(settings) : 0);
}

bool pm_is_last_close(const pm_plan *plan, const pm_superblock *super) {
	pm_settings settings;
	pm_settings_read(super, &settings);
	return ((plan->flags | settings.flags) & PLASMID_OPEN_LAST_CLOSE) != 0;
}

uint32_t pm_default_objects(uint64_t capacity) {
	const uint64_t objects = capacity / BYTES_PER_OBJECT;
	return objects < MIN_DEFAULT_OBJECTS   ? MIN_DEFAULT_OBJECTS
	       : objects < MAX_DEFAULT_OBJECTS ? (uint32_t)objects
	                                       : MAX_DEFAULT_OBJECTS;
}

uint32_t pm_object_limit(const pm_client *client, uint64_t capacity) {
	const pm_settings *settings = &client->settings;
	const uint32_t slots = pm_plan_objects(&client->plan, capacity);
	if (settings->flags == 0)
		return slots;
	const bool is_resized = (settings->flags & PM_SETTINGS_RESIZED) != 0;
	const uint64_t base = is_resized ? settings->capacity : settings->first_capacity;
	uint64_t objects = settings->objects != 0 ? settings->objects
	                   : is_resized           ? pm_default_objects(base)
	                                          : settings->first_objects;
	if (capacity > base)
		objects = objects * (capacity / PM_PAGE) / (base / PM_PAGE);
	return objects < slots ? (uint32_t)objects : slots;
}

uint64_t pm_smallest_capacity(const pm_client *client) {
	const pm_settings *settings = &client->settings;
	uint64_t bytes = settings->flags != 0 ? settings->first_capacity : client->plan.capacity;
	if ((settings->flags & PM_SETTINGS_RESIZED) != 0 && settings->capacity < bytes)
		bytes = settings->capacity;
	return pm_capacity(client) < bytes ? pm_capacity(client) : bytes;
}

uint32_t pm_client_limit(const pm_client *client) {
	const uint32_t chosen = client->settings.clients;
	return chosen != 0 && chosen < client->plan.max_clients ? chosen : client->plan.max_clients;
}
