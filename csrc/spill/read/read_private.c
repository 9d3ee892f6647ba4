#include "spill/read/read_private.h"

#include "base/failpoint.h"
#include "base/error.h"
#include "object/lifecycle/lifecycle.h"
#include "segment/lock/lock.h"
#include "object/table/lookup.h"
#include "object/table/spill_location.h"
#include "spill/read/payload_reader.h"

/* Returns the final result of a read that ran without the lock and returned `r`. The caller has reacquired the lock.
 * The object's bytes cannot have changed meanwhile, but the object may have been freed. */
static int32_t check_result(pm_client *client, const pm_payload_reader *reader, int32_t r) {
	uint32_t found;
	int32_t located = pm_locate_sealed(client, reader->slot, reader->id, &found);
	if (located != 0)
		return pm_fail(located, "the object is not in the store any more");
	if (r != 0 && pm_load(&pm_entry_at(client, found)->word) != reader->word)
		return PLASMID_E_SPILLED; /* another thread restored the object and its file may be gone; the caller retries */
	if (r != PLASMID_E_LOST)
		return r;
	/* Before declaring the object lost, check that we read the right file. If the file table row is corrupt, pm_file_of
	 * does not return, and the call that acquired the lock reports the corruption. */
	pm_file_of(client, client->locations[found].file_offset);
	pm_quarantine(client, found);
	return r;
}

int32_t pm_spill_read_private(pm_client *client, uint32_t slot, pm_private_copy **copy, bool *locked) {
	PM_VERIFY(pm_disk_location_intact(client, slot));
	uint64_t bytes = pm_entry_at(client, slot)->bytes;
	pm_private_copy *fresh = pm_private_copy_new(bytes);
	*locked = true;
	if (fresh == NULL)
		return pm_fail(PLASMID_E_NO_MEMORY, "out of memory for a copy of %llu bytes", (unsigned long long)bytes);
	pm_payload_reader reader = pm_payload_reader_of(client, slot, fresh->payload);
	pm_unlock(client);
	PM_FAILPOINT("read-private:reading");
	int32_t r = pm_payload_read(client, &reader);
	int32_t relocked = pm_relock(client);
	*locked = relocked == 0;
	r = relocked != 0 ? relocked : check_result(client, &reader, r);
	if (r == 0)
		*copy = fresh;
	else
		pm_private_copy_drop(fresh);
	return r;
}
