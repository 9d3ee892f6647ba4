#include "object/holders/inherited_pins.h"

#include "platform/cpu/atomic.h"
#include "segment/layout/entry.h"

/* pm_entry.version_pins is a count with this tag, which the field's earlier use as `cold` cannot leave behind. */
#define TAG 0xe9000000u
#define MAX_COUNT 0x00ffffffu

/* An unpin doesn't say which pin it removes, so the version is assumed to keep its own. An object that expires has
 * no room for the count, and keeps all its pins. */
static uint32_t version_pins(const pm_entry *entry) {
	const uint32_t pins = pm_entry_plain_pins(entry);
	const uint32_t noted = (entry->version_pins & ~MAX_COUNT) == TAG ? entry->version_pins & MAX_COUNT : 0;
	return entry->expires || noted > pins ? pins : noted;
}

void pm_version_pin_note(pm_entry *entry) {
	if (entry->name_bytes == 0 || entry->expires)
		return;
	const uint32_t count = version_pins(entry);
	entry->version_pins = TAG | (count < MAX_COUNT ? count + 1 : count);
}

void pm_inherit_pins(pm_client *client, uint32_t slot, uint32_t replaced) {
	pm_entry *old = pm_entry_at(client, replaced), *entry = pm_entry_at(client, slot);
	if (replaced == 0 || (pm_entry_plain_pins(old) == 0 && !old->name_pins))
		return;
	const uint32_t moved = pm_entry_plain_pins(old) - version_pins(old);
	const bool wants_pin = entry->pins != 0 || entry->name_pins;
	entry->pins = moved;
	entry->name_pins = wants_pin && (old->name_pins || moved == 0);
	/* A pin by name ends with the commit. So whenever this process dies, the name is pinned and no old version is. */
	old->name_pins = 1;
	pm_store(&old->pins, old->pins - moved);
}
