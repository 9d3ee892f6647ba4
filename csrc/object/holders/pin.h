/* pin.h - pins that are released automatically, when their owning process exits or after a timeout.
 *
 * Each pin is a record in the object table: a slot in state PM_PIN with no extent. Its creator field is the owner,
 * if any.
 *
 *   object.pin_records -> record -> record ...   one object's pins, linked by name_next and pin_records
 *   super.timed_pins   -> record -> record ...   the pins with a deadline, linked by list_next and list_prev
 *
 * When its process exits, a shared pin becomes weak: it has no owner, and lasts until nothing else can be evicted or
 * spilled (object/eviction/weak_pins.h). A weak pin is a shared pin in the list of timed pins, which never expires.
 *
 * Both lists are derived. A pin is created or removed by a single store to the record's word, so a crash never
 * leaves a partial pin. All functions require the lock. After a change, call pm_update_retention
 * (object/lifecycle/lifecycle.h). */
#ifndef PM_OBJECT_PIN_H
#define PM_OBJECT_PIN_H

#include "object/eviction/policy.h"
#include "segment/client/client.h"
#include "platform/cpu/atomic.h"
#include "platform/time/clock.h"

/* How a pin is removed. A SHARED pin is removed by `unpin`. A NAMED pin is identified by an exported ref string, and is
 * removed when a process adopts that string. */
enum pm_pin_kind {
	PM_PIN_SHARED = 1, /* one pin per process and object, with a count of that process's exports */
	PM_PIN_NAMED = 2
};

/* The fields of a pin that never change. */
typedef struct pm_pin_options {
	uint32_t target; /* slot of the object */
	uint32_t kind;   /* enum pm_pin_kind */
	bool owned;      /* released when this process exits */
	uint32_t ttl_ms; /* 0: no deadline */
} pm_pin_options;

/* Creates a pin in an allocated slot. */
void pm_pin_create(pm_client *client, uint32_t record, const pm_pin_options *terms);

/* Removes the pin and releases its slot. Returns the pinned object's slot. */
uint32_t pm_pin_end(pm_client *client, uint32_t record);

/* During a rebuild, adds a pin record back to its object's list and, if it has a deadline, to the list of timed pins.
 * Returns false if its object is gone or the record is corrupt. */
bool pm_pin_relink(pm_client *client, uint32_t record);

/* Compute and verify the record's checksum. */
uint32_t pm_pin_checksum(const pm_entry *record);
bool pm_pin_intact(const pm_entry *record);

/* Checks that a pin record has none of the entry fields set that only real objects use. */
static inline bool pm_pin_bare(const pm_entry *record) {
	return record->node == 0 && !pm_evictable(record) && !record->in_drop && !record->named && !record->promised;
}

/* Returns true if the record's target slot still holds the object that it pinned. */
bool pm_pin_holds(const pm_client *client, const pm_entry *record);

/* Returns one of the object's shared pins: this process's if `own` is set, else another process's. Returns 0 if
 * there are none or only weak ones. */
uint32_t pm_pin_shared(const pm_client *client, uint32_t target, bool own);

/* Returns the slot of the record's object. */
uint32_t pm_pin_target(const pm_entry *record);

bool pm_pin_is_weak(const pm_entry *record);

/* Returns a weak pin of the object, or 0. */
uint32_t pm_pin_weak(const pm_client *client, uint32_t target);

/* Returns a pin of the object that has a deadline and no owner, and sets *end_ms to that deadline. Returns 0, and sets it
 * to 0, if there is none. */
uint32_t pm_pin_timed(const pm_client *client, uint32_t target, uint64_t *end_ms);

/* Returns true if the object has no pins other than weak ones. */
bool pm_pins_all_weak(const pm_client *client, uint32_t target);

/* Handles the exit of a pin's owner: a shared pin becomes weak, any other is removed. Returns the object's slot. */
uint32_t pm_pin_disown(pm_client *client, uint32_t record);

/* Makes an exited process's shared pin weak without touching the pin lists, so that a rebuild can call it. Returns
 * false if the pin is not shared or is corrupt, in which case the caller must remove it. */
bool pm_pin_weaken(pm_entry *record);

/* Returns the slot of the oldest pin that has a deadline, or 0. */
uint32_t pm_pin_oldest_timed(const pm_client *client);

/* Returns the total number of pins on the object, of every kind. */
uint32_t pm_pins_of(const pm_client *client, uint32_t slot);

/* Returns how long the object's pin records last at most, ignoring those that end only with their owner. UINT64_MAX: no
 * limit. */
uint64_t pm_pins_last_ms(const pm_client *client, uint32_t slot);

/* An iteration over the timed pins. */
typedef struct pm_pin_walk {
	uint32_t next, count;
	uint64_t now_ms, soonest_ms; /* soonest_ms: earliest deadline among the remaining pins */
} pm_pin_walk;

/* Removes the next expired pin and returns its object's slot, or 0 when done. Call pm_update_retention on that slot
 * before the next step. */
uint32_t pm_pin_end_due(pm_client *client, pm_pin_walk *walk);

/* Returns true if a pin may have expired. Lock-free. */
static inline bool pm_pins_due(const pm_client *client) {
	if (pm_load_relaxed(&client->super->timed_pins) == 0)
		return false;
	uint64_t due = pm_load_relaxed(&client->super->pins_due_ms);
	return due != UINT64_MAX && pm_monotonic_bound_ms() >= due && pm_monotonic_ms() >= due;
}

#endif
