/* weak_pins.h - chooses which weak pins (object/holders/pin.h) to release when nothing else can be evicted or
 * spilled. All functions require the lock. */
#ifndef PM_OBJECT_EVICTION_WEAK_PINS_H
#define PM_OBJECT_EVICTION_WEAK_PINS_H

#include "segment/client/client.h"

/* Releases a batch of the oldest weak pins to relieve `shortage` (enum plasmid_shortage). May release the lock
 * temporarily. Returns the number released, or LOCK_TIMEOUT with *locked false. */
int32_t pm_weak_pins_end(pm_client *client, uint32_t shortage, bool *locked);

/* Releases the pins of an in-memory object if only weak pins retain it. */
void pm_weak_pins_end_of(pm_client *client, uint32_t slot);

#endif
