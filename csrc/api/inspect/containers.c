/* containers.c - finds the objects that contain a given object. There is no reverse index, so this scans the refs of
 * all objects. */
#include <string.h>

#include "api/store.h"
#include "object/table/lookup.h"
#include "object/table/object_table.h"
#include "segment/layout/entry.h"
#include "segment/lock/lock.h"

#define FIND_SLOTS 512u       /* slots scanned per call, which bounds the time under the lock */
#define FIND_REFERENCES 8192u /* refs compared per call; a longer list continues in the next call */

/* Returns true if the object in slot cursor[0] contains a ref to `id`. Starts at the ref with index cursor[1], compares
 * at most *left refs, and advances the cursor. */
static bool find_reference(const pm_client *client, const uint32_t id[4], uint32_t *cursor, uint32_t *left) {
	const pm_entry *entry = pm_entry_at(client, cursor[0]);
	uint32_t state = pm_state_of(entry), linked = entry->linked, at = cursor[1];
	if (linked > at && (pm_state_sealed(state) || state == PLASMID_CREATED)) {
		const pm_reference *references = (const pm_reference *)pm_trailer(client, entry);
		PM_VERIFY(linked <= entry->references);
		for (; *left > 0 && at < linked; at++, --*left)
			if (memcmp(references[at].id, id, sizeof references[at].id) == 0) {
				cursor[0]++;
				cursor[1] = 0;
				return true;
			}
		if (at < linked) {
			cursor[1] = at;
			return false;
		}
	}
	cursor[0]++;
	cursor[1] = 0;
	return false;
}

PLASMID_API int32_t plasmid_containers_of(plasmid_store *store, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                          uint32_t *cursor, plasmid_ref *containers, uint32_t limit) {
	pm_client *client = store->client;
	const uint32_t id[4] = {a, b, c, d};
	uint32_t count = 0, left = FIND_REFERENCES;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	uint32_t used = pm_slots_used(client);
	cursor[0] = cursor[0] == 0 ? 1 : cursor[0];
	for (uint32_t steps = 0; cursor[0] <= used && steps < FIND_SLOTS && left > 0 && count < limit; steps++) {
		uint32_t slot = cursor[0];
		if (find_reference(client, id, cursor, &left))
			pm_ref_of(client, slot, &containers[count++]);
	}
	if (cursor[0] > used)
		cursor[0] = 0;
	pm_exit_call(store);
	return (int32_t)count;
}
