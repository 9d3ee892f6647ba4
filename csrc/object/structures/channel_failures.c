#include "object/structures/channel_failures.h"

#include <string.h>

#include "object/holders/holder_bits.h"
#include "object/structures/structure.h"
#include "object/table/name_index.h"
#include "segment/layout/entry.h"

#define SUFFIX_BYTES 6u /* a zero byte, and the section's last row in five digits */

/* Returns the slot of the table section that covers row `index`, or 0. Sets *position to the row's index in it. */
static uint32_t find_table(const pm_client *client, uint32_t channel, uint32_t index, uint32_t *position) {
	const pm_entry *entry = pm_entry_at(client, channel);
	const uint32_t bytes = entry->name_bytes + SUFFIX_BYTES;
	uint8_t name[PLASMID_NAME_BYTES];
	if (entry->name_bytes < 2 || bytes > sizeof name)
		return 0;
	memcpy(name, pm_name_of(client, entry), entry->name_bytes);
	name[1] = 'F';
	name[entry->name_bytes] = 0;
	uint32_t before = 0, last = PLASMID_CHANNEL_FAILURE_ROWS;
	for (; last < index && last <= UINT32_MAX / 2; last *= 2)
		before = last;
	for (uint32_t i = 1; i < SUFFIX_BYTES; i++, last /= 10)
		name[bytes - i] = (uint8_t)('0' + last % 10);
	*position = index - 1 - before;
	const uint32_t slot = pm_index_find_name(client, name, bytes, pm_name_hash(client, name, bytes));
	const pm_entry *table = pm_entry_at(client, slot);
	return slot != 0 && pm_state_of(table) == PLASMID_SEALED && *position < table->linked ? slot : 0;
}

static pm_reference *reference_at(const pm_client *client, uint32_t table, uint32_t position) {
	const pm_entry *entry = pm_entry_at(client, table);
	PM_VERIFY(position < entry->references);
	return (pm_reference *)pm_trailer(client, entry) + position;
}

uint32_t pm_failure_get(const pm_client *client, uint32_t channel, uint32_t index, uint32_t tag) {
	uint32_t position, table = find_table(client, channel, index, &position);
	const pm_reference *reference = table == 0 ? NULL : reference_at(client, table, position);
	return reference != NULL && reference->reserved == tag ? pm_reference_slot(client, reference) : 0;
}

void pm_failure_set(pm_client *client, uint32_t channel, uint32_t index, uint32_t tag, uint32_t failure) {
	uint32_t position, table = find_table(client, channel, index, &position);
	if (table == 0 || (failure == 0 && reference_at(client, table, position)->slot == 0))
		return;
	if (!pm_leased(client, table))
		pm_structure_invalidate_copies(client, table);
	pm_structure_refer(client, table, position, failure);
	pm_store(&reference_at(client, table, position)->reserved, tag);
}
