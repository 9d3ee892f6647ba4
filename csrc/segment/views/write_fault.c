#include "segment/views/write_fault.h"

#include <string.h>

#include "platform/cpu/atomic.h"

#define VERSION_SHIFT 2u /* a cow_states word holds the object's version above two bits of copy-on-write state */

/* Returns true only on the first call for this object. Remembers the object by storing its version + 1 in the slot's
 * cow_states word, where 0 means that no object has been seen. */
static bool first_time(pm_client *client, uint32_t slot) {
	uint32_t *word = &client->views.cow_states[slot], seen = pm_load(word);
	uint32_t version = ((pm_word_version(pm_load(&pm_entry_at(client, slot)->word)) + 1) << VERSION_SHIFT);
	do
		if (seen >> VERSION_SHIFT == version >> VERSION_SHIFT)
			return false;
	while (!pm_cas(word, &seen, version | (seen & ((1u << VERSION_SHIFT) - 1))));
	return true;
}

bool pm_write_fault_note(pm_client *client, uint32_t slot) {
	if (!first_time(client, slot))
		return false;
	uint32_t number = pm_load(&client->write_faults.noted);
	do
		if (number - pm_load(&client->write_faults.reported) >= PM_WRITE_FAULTS)
			return pm_add(&client->write_faults.unrecorded, 1) == 0;
	while (!pm_cas(&client->write_faults.noted, &number, number + 1));
	const pm_entry *entry = pm_entry_at(client, slot);
	pm_write_fault *write_fault = &client->write_faults.records[number % PM_WRITE_FAULTS];
	memcpy(write_fault->id, entry->id, sizeof write_fault->id);
	uint32_t bytes;
	const uint8_t *name = pm_name_unlocked(client, entry, &bytes);
	/* Omit the name if its bytes may already have been freed: the object has moved to private memory, or it is an on-disk
	 * (oversize) object that has lost its name. */
	bool nameless = entry->granules == 0 || (pm_oversize(client, entry) && !entry->named);
	write_fault->name_bytes = nameless ? 0 : bytes;
	if (write_fault->name_bytes != 0)
		memcpy(write_fault->name, name, write_fault->name_bytes);
	pm_store(&write_fault->number, number + 1);
	return true;
}

bool pm_write_fault_pending(const pm_client *client) {
	return pm_load(&client->write_faults.noted) != pm_load(&client->write_faults.reported) ||
	       pm_load(&client->write_faults.unrecorded) != 0;
}

bool pm_write_fault_next(pm_client *client, pm_write_fault *write_fault) {
	uint32_t number = pm_load(&client->write_faults.reported);
	do {
		if (number == pm_load(&client->write_faults.noted)) {
			*write_fault = (pm_write_fault){.more = pm_exchange(&client->write_faults.unrecorded, 0)};
			return write_fault->more != 0;
		}
		/* A signal handler is still writing this record, so the next call reports it. */
		if (pm_load(&client->write_faults.records[number % PM_WRITE_FAULTS].number) != number + 1)
			return false;
		*write_fault = client->write_faults.records[number % PM_WRITE_FAULTS];
	} while (!pm_cas(&client->write_faults.reported, &number, number + 1));
	return true;
}
