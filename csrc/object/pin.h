/* pin.h - pins that end by themselves: with the process that owns them, or after a time.
 *
 * Each pin is a record in the object table: a slot in the state PM_PIN, without an extent. Its creator is the owner, if
 * it has one.
 *
 *   object.pin_records -> record -> record ...   the pins of one object, through name_next and pin_records
 *   super.timed_pins   -> record -> record ...   the pins with an end time, through list_next and list_prev
 *
 * When the process of a shared pin ends, the pin becomes weak: it has no owner, and stays until nothing else can be evicted
 * or spilled (object/eviction/weak_pins.h). In the segment it is a shared pin whose time is over. Release c123aaf0 cannot
 * end pins for space, so it must not keep them: it ends them as it ends any such pin.
 *
 * Both lists are derived. One store to the record's word creates the pin, and one ends it, so no death leaves half a
 * pin. All functions run under the lock. After a change the caller calls pm_update_retention (object/lifecycle.h). */
#ifndef PM_OBJECT_PIN_H
#define PM_OBJECT_PIN_H

#include "object/eviction/policy.h"
#include "segment/client.h"
#include "platform/atomic.h"
#include "platform/clock.h"

/* How a pin is removed: by `unpin`, or by the exported text that names it. */
enum pm_pin_kind {
	PM_PIN_SHARED = 1, /* one per process and object, which counts its exports */
	PM_PIN_NAMED = 2
};

/* The fields of a pin that never change. */
typedef struct pm_pin_terms {
	uint32_t target; /* slot of the object */
	uint32_t kind;   /* enum pm_pin_kind */
	bool owned;      /* ends with this process */
	uint32_t ttl_ms; /* 0: no end time */
} pm_pin_terms;

/* Creates a pin in an allocated slot. */
void pm_pin_make(pm_client *client, uint32_t record, const pm_pin_terms *terms);

/* Ends the pin and releases its slot. Returns the slot of the object. */
uint32_t pm_pin_end(pm_client *client, uint32_t record);

/* Adds a record to both lists during a rebuild. Returns false if its object is gone, or the record is damaged. */
bool pm_pin_relink(pm_client *client, uint32_t record);

/* Is the record unchanged since it was written? */
bool pm_pin_good(const pm_entry *record);

/* Is the record free of all data that only objects have? */
static inline bool pm_pin_bare(const pm_entry *record) {
	return record->node == 0 && !pm_evictable(record) && !record->in_drop && !record->named && !record->promised;
}

/* Does the record refer to the object that is in that slot now? */
bool pm_pin_holds(const pm_client *client, const pm_entry *record);

/* Returns a shared pin of the object, from which `unpin` may take one: of this process with `own`, else of another one.
 * 0: none, or only weak ones. */
uint32_t pm_pin_shared(const pm_client *client, uint32_t target, bool own);

/* Returns the slot of the record's object. */
uint32_t pm_pin_target(const pm_entry *record);

bool pm_pin_is_weak(const pm_entry *record);

/* Returns a weak pin of the object, or 0. */
uint32_t pm_pin_weak(const pm_client *client, uint32_t target);

/* Has the object no pins other than weak ones? */
bool pm_pins_all_weak(const pm_client *client, uint32_t target);

/* Ends the ownership of a pin: a shared pin becomes weak, and another one ends. Returns the slot of the object. */
uint32_t pm_pin_disown(pm_client *client, uint32_t record);

/* As pm_pin_disown, in a rebuild, where the record is in no list. Returns false if the pin must end. */
bool pm_pin_weaken(pm_entry *record);

/* Returns the last record in the list of timed pins, or 0. */
uint32_t pm_pin_oldest_timed(const pm_client *client);

/* Returns the number of all pins on the object. */
uint32_t pm_pins_of(const pm_client *client, uint32_t slot);

/* An iteration over the timed pins. */
typedef struct pm_pin_walk {
	uint32_t next, count;
	uint64_t now_ms, soonest_ms; /* the earliest end of those that remain */
	bool has_weak;
} pm_pin_walk;

/* Ends the next pin whose time is over. Returns the slot of its object, for pm_update_retention before the next step,
 * or 0 at the end. */
uint32_t pm_pin_end_due(pm_client *client, pm_pin_walk *walk);

/* The value of superblock.pins_due_ms while there may be weak pins. For release c123aaf0 it is a time in the past. */
#define PM_PINS_WEAK 1u

/* Returns a time before which no pin ends. */
static inline uint64_t pm_pins_due_ms(const pm_superblock *super) {
	uint64_t due = pm_load_relaxed(&super->pins_due_ms);
	return due == PM_PINS_WEAK ? pm_load_relaxed(&super->strong_pins_due_ms) : due;
}

/* Can the time of a pin be over? Works without the lock. */
static inline bool pm_pins_due(const pm_client *client) {
	if (pm_load_relaxed(&client->super->timed_pins) == 0)
		return false;
	uint64_t due = pm_pins_due_ms(client->super);
	return due != UINT64_MAX && pm_monotonic_ms() >= due;
}

#endif
