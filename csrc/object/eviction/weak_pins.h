/* weak_pins.h - selects the weak pins (object/pin.h) that end when nothing else can be evicted or spilled. Under the
 * lock. */
#ifndef PM_OBJECT_EVICTION_WEAK_PINS_H
#define PM_OBJECT_EVICTION_WEAK_PINS_H

#include "segment/client.h"

/* Does the work of plasmid_end_weak_pins. */
uint32_t pm_weak_pins_end(pm_client *client, uint32_t shortage);

/* Ends the pins of an object in memory if weak pins are all that keeps it. */
void pm_weak_pins_end_of(pm_client *client, uint32_t slot);

#endif
