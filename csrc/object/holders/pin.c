#include "object/holders/pin.h"

#include <string.h>

#include "base/failpoint.h"
#include "base/progress.h"
#include "segment/layout/entry.h"
#include "platform/time/clock.h"
#include "base/mix.h"
#include "object/table/object_table.h"
#include "object/lifecycle/promise.h"

#define PINS_PER_MS 4096u /* the next expiry scan is delayed by 1 ms for every 4,096 timed pins */
#define WEAK_TTL_MS 1u

/* A pin record is stored in a pm_entry. These macros name the entry fields that it reuses for other purposes. */
#define TARGET(record) ((record)->references)
#define KIND(record) ((record)->made_s)
#define SINCE_MS(record) ((record)->stamp)
#define TTL_MS(record) ((record)->name_order)

static uint32_t checksum_with(const pm_entry *record, uint64_t ttl_ms) {
	uint64_t sum = pm_mix(record->bytes ^ 0x9e3779b97f4a7c15ull, record->parts ^ 0xa0761d6478bd642full);
	sum ^= pm_mix((uint64_t)record->id[0] << 32 | record->id[1], (uint64_t)TARGET(record) << 32 | KIND(record));
	sum ^= pm_mix(SINCE_MS(record) ^ 0xe7037ed1a0b428dbull, ttl_ms ^ 0xd6e8feb86659fd93ull);
	return (uint32_t)(sum ^ sum >> 32);
}

uint32_t pm_pin_checksum(const pm_entry *record) {
	return checksum_with(record, TTL_MS(record));
}

bool pm_pin_intact(const pm_entry *record) {
	return record->check == pm_pin_checksum(record);
}

bool pm_pin_holds(const pm_client *client, const pm_entry *record) {
	if (TARGET(record) == 0 || TARGET(record) > client->super->entries_used)
		return false;
	const pm_entry *object = pm_entry_at(client, TARGET(record));
	const uint64_t id[2] = {record->bytes, record->parts};
	return pm_entry_retainable(object) && memcmp(object->id, id, sizeof id) == 0;
}

/* Returns the pin's deadline. If the clock is earlier than the pin's start, the machine has rebooted and the pin has
 * expired. */
static uint64_t end_of(const pm_entry *record, uint64_t now_ms) {
	return now_ms < SINCE_MS(record) ? 0 : SINCE_MS(record) + TTL_MS(record);
}

static void link(pm_client *client, uint32_t slot) {
	pm_superblock *super = client->super;
	pm_entry *record = pm_entry_at(client, slot), *object = pm_entry_linked(client, TARGET(record));
	pm_store_relaxed(&record->name_next, object->pin_records);
	record->pin_records = 0;
	if (object->pin_records != 0)
		pm_entry_linked(client, object->pin_records)->pin_records = slot;
	object->pin_records = slot;
	super->pin_records++;
	if (TTL_MS(record) == 0)
		return;
	record->list_prev = 0;
	record->list_next = super->timed_pins;
	if (super->timed_pins != 0)
		pm_entry_linked(client, super->timed_pins)->list_prev = slot;
	uint64_t end = pm_pin_is_weak(record) ? UINT64_MAX : SINCE_MS(record) + TTL_MS(record);
	if (super->timed_pins == 0 || end < super->pins_due_ms)
		pm_store_relaxed(&super->pins_due_ms, end);
	pm_store_relaxed(&super->timed_pins, slot);
}

static void unlink(pm_client *client, uint32_t slot) {
	pm_superblock *super = client->super;
	pm_entry *record = pm_entry_at(client, slot), *object = pm_entry_linked(client, TARGET(record));
	uint32_t *before =
			record->pin_records != 0 ? &pm_entry_linked(client, record->pin_records)->name_next : &object->pin_records;
	PM_VERIFY(*before == slot);
	pm_store_relaxed(before, record->name_next);
	if (record->name_next != 0)
		pm_entry_linked(client, record->name_next)->pin_records = record->pin_records;
	super->pin_records--;
	if (TTL_MS(record) == 0)
		return;
	before = record->list_prev != 0 ? &pm_entry_linked(client, record->list_prev)->list_next : &super->timed_pins;
	PM_VERIFY(*before == slot);
	pm_store_relaxed(before, record->list_next);
	if (record->list_next != 0)
		pm_entry_linked(client, record->list_next)->list_prev = record->list_prev;
}

void pm_pin_create(pm_client *client, uint32_t slot, const pm_pin_options *terms) {
	pm_entry *record = pm_entry_at(client, slot);
	uint32_t id[4];
	uint64_t object[2];
	pm_id_generate(client, id);
	memcpy(object, pm_entry_at(client, terms->target)->id, sizeof object);
	/* Lock-free readers may still be reading the slot's previous object, so each field is stored atomically. */
	for (int i = 0; i < 4; i++)
		pm_store_relaxed(&record->id[i], id[i]);
	pm_store_relaxed(&record->bytes, object[0]);
	pm_store_relaxed(&record->extent, 0);
	pm_store_relaxed(&record->parts, object[1]);
	pm_store_relaxed(&TARGET(record), terms->target);
	pm_store_relaxed(&record->name_bytes, 0);
	record->linked = record->contained = record->node = record->cold = 0;
	record->creator_epoch = client->epoch;
	SINCE_MS(record) = pm_monotonic_ms();
	TTL_MS(record) = terms->ttl_ms;
	record->pins = 1;
	record->name_capacity = 0;
	pm_store_relaxed(&record->evictable, PM_RETAINED);
	record->in_drop = 0;
	record->named = record->charged = record->marked = record->name_pins = record->promised = 0;
	KIND(record) = terms->kind;
	pm_store_relaxed(&record->check, pm_pin_checksum(record));
	PM_FAILPOINT("pin:filled");
	uint32_t owner = terms->owned ? client->slot + 1 : 0;
	pm_store(&record->word, pm_word(pm_word_version(pm_load(&record->word)), owner, PM_PIN));
	PM_FAILPOINT("pin:published");
	link(client, slot);
}

uint32_t pm_pin_end(pm_client *client, uint32_t slot) {
	const pm_entry *record = pm_entry_linked(client, slot);
	uint32_t target = TARGET(record);
	PM_VERIFY(pm_pin_bare(record));
	unlink(client, slot);
	pm_slot_release(client, slot);
	return target;
}

bool pm_pin_relink(pm_client *client, uint32_t slot) {
	const pm_entry *record = pm_entry_at(client, slot);
	if (!pm_pin_intact(record) || !pm_pin_holds(client, record))
		return false;
	link(client, slot);
	return true;
}

/* Returns the first matching pin record of the object, or 0. */
static uint32_t find(const pm_client *client, uint32_t target, bool (*matches)(const pm_client *, const pm_entry *)) {
	uint32_t count = 0;
	for (uint32_t slot = pm_entry_at(client, target)->pin_records; slot != 0;) {
		const pm_entry *record = pm_entry_linked(client, slot);
		PM_VERIFY(count++ < client->super->pin_records);
		if (matches(client, record))
			return slot;
		slot = record->name_next;
	}
	return 0;
}

static bool is_own(const pm_client *client, const pm_entry *record) {
	return KIND(record) == PM_PIN_SHARED && pm_word_creator(pm_load(&record->word)) == client->slot + 1;
}

static bool is_weak(const pm_client *client, const pm_entry *record) {
	(void)client;
	return pm_pin_is_weak(record);
}

static bool is_strong(const pm_client *client, const pm_entry *record) {
	return !is_weak(client, record);
}

static bool is_of_another(const pm_client *client, const pm_entry *record) {
	return KIND(record) == PM_PIN_SHARED && !is_own(client, record) && is_strong(client, record);
}

uint32_t pm_pin_shared(const pm_client *client, uint32_t target, bool own) {
	return find(client, target, own ? is_own : is_of_another);
}

uint32_t pm_pin_target(const pm_entry *record) {
	return TARGET(record);
}

bool pm_pin_is_weak(const pm_entry *record) {
	return KIND(record) == PM_PIN_SHARED && TTL_MS(record) != 0;
}

uint32_t pm_pin_weak(const pm_client *client, uint32_t target) {
	return find(client, target, is_weak);
}

static bool is_timed(const pm_client *client, const pm_entry *record) {
	(void)client;
	return KIND(record) == PM_PIN_NAMED && pm_word_creator(pm_load(&record->word)) == 0;
}

uint32_t pm_pin_timed(const pm_client *client, uint32_t target, uint64_t *end_ms) {
	const uint32_t slot = find(client, target, is_timed);
	const pm_entry *record = pm_entry_at(client, slot);
	*end_ms = slot == 0 ? 0 : SINCE_MS(record) + TTL_MS(record);
	return slot;
}

bool pm_pins_all_weak(const pm_client *client, uint32_t target) {
	const pm_entry *object = pm_entry_at(client, target);
	return object->pins == 0 && !pm_entry_pinned_by_name(object) && find(client, target, is_strong) == 0;
}

bool pm_pin_weaken(pm_entry *record) {
	/* Also accept a checksum computed with a TTL of 0, which is what remains if a process crashes between the first two
	 * writes below. The last write clears the owner, so recovery calls this function again after such a crash. */
	if (KIND(record) != PM_PIN_SHARED || (!pm_pin_intact(record) && record->check != checksum_with(record, 0)))
		return false;
	pm_store(&TTL_MS(record), WEAK_TTL_MS);
	pm_store(&record->check, checksum_with(record, WEAK_TTL_MS));
	pm_store(&record->word, pm_word(pm_word_version(pm_load(&record->word)), 0, PM_PIN));
	return true;
}

uint32_t pm_pin_disown(pm_client *client, uint32_t slot) {
	pm_entry *record = pm_entry_linked(client, slot);
	uint32_t target = TARGET(record);
	/* Only shared pins on local objects become weak; all others are removed. A weak pin on a copy of a remote object
	 * would retain the original, and the node that owns it could not release that pin when short of space. */
	if (KIND(record) != PM_PIN_SHARED || pm_promise_is_copy(client, target))
		return pm_pin_end(client, slot);
	uint32_t earlier = pm_pin_weak(client, target);
	unlink(client, slot);
	bool is_intact = pm_pin_weaken(record);
	PM_VERIFY(is_intact);
	link(client, slot);
	/* One weak pin per object is enough, however many processes have exported it. */
	if (earlier != 0) {
		uint64_t sum = (uint64_t)record->pins + pm_entry_at(client, earlier)->pins;
		pm_store(&record->pins, sum > UINT32_MAX ? UINT32_MAX : (uint32_t)sum);
		pm_pin_end(client, earlier);
	}
	return target;
}

uint32_t pm_pin_oldest_timed(const pm_client *client) {
	uint32_t last = 0, count = 0;
	for (uint32_t slot = client->super->timed_pins; slot != 0; slot = pm_entry_linked(client, slot)->list_next) {
		PM_VERIFY(count++ < client->super->pin_records);
		last = slot;
	}
	return last;
}

uint32_t pm_pins_of(const pm_client *client, uint32_t slot) {
	const pm_entry *entry = pm_entry_at(client, slot);
	uint32_t records = 0;
	for (uint32_t at = entry->pin_records; at != 0; records++) {
		PM_VERIFY(records < client->super->pin_records);
		at = pm_entry_linked(client, at)->name_next;
	}
	return pm_entry_inline_pins(entry) + records;
}

uint64_t pm_pins_last_ms(const pm_client *client, uint32_t slot) {
	uint64_t now_ms = pm_monotonic_ms(), last_ms = now_ms;
	for (uint32_t at = pm_entry_at(client, slot)->pin_records, steps = 0; at != 0; steps++) {
		PM_VERIFY(steps < client->super->pin_records);
		const pm_entry *record = pm_entry_linked(client, at);
		if (TTL_MS(record) == 0 && pm_word_creator(pm_load(&record->word)) == 0)
			return UINT64_MAX;
		if (end_of(record, now_ms) > last_ms)
			last_ms = end_of(record, now_ms);
		at = record->name_next;
	}
	return last_ms - now_ms;
}

uint32_t pm_pin_end_due(pm_client *client, pm_pin_walk *walk) {
	pm_superblock *super = client->super;
	while (walk->next != 0) {
		uint32_t slot = walk->next;
		const pm_entry *record = pm_entry_linked(client, slot);
		uint64_t end = pm_pin_is_weak(record) ? UINT64_MAX : end_of(record, walk->now_ms);
		PM_VERIFY(walk->count++ <= client->plan.max_objects);
		pm_progress_step();
		walk->next = record->list_next;
		if (end <= walk->now_ms)
			return pm_pin_end(client, slot);
		walk->soonest_ms = end < walk->soonest_ms ? end : walk->soonest_ms;
	}
	/* Delay the next scan in proportion to the number of pins, so that long scans stay rare. */
	uint64_t again = walk->now_ms + walk->count / PINS_PER_MS;
	pm_store_relaxed(&super->pins_due_ms, walk->soonest_ms > again ? walk->soonest_ms : again);
	return 0;
}
