/* inherited_pins.h - the pins that an update passes from one version of a name to the next.
 *
 * A counted pin that came with the put, or was added by name, belongs to the name and moves. One that was added by ref
 * belongs to its *version*, because someone may rely on that ref. It stays, and the next version is pinned by name
 * instead. Pin records always stay. All functions require the lock. */
#ifndef PM_OBJECT_INHERITED_PINS_H
#define PM_OBJECT_INHERITED_PINS_H

#include "segment/client/client.h"

/* Call it before adding a counted pin by ref. */
void pm_version_pin_note(pm_entry *entry);

/* Gives the draft in `slot` the pins of `replaced`, in place of its own, unless `replaced` has none. A draft without
 * a pin is meant to be evictable, so it gets only the counted ones. Call it directly before the commit. */
void pm_inherit_pins(pm_client *client, uint32_t slot, uint32_t replaced);

#endif
