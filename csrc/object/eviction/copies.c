#include "object/eviction/copies.h"

#include "object/holders/holder_bits.h"
#include "object/lifecycle/lifecycle.h"
#include "object/lifecycle/promise.h"
#include "object/space/quota.h"

#define MAX_STEPS 4096u /* maximum number of copies checked per call; each may cost a cache miss under the lock */

bool pm_evict_copy(pm_client *client, bool own) {
	const pm_promise_ends *copies = &client->super->promise_lists[PM_PROMISE_COPIES - 1];
	uint32_t first = 0;
	for (uint32_t steps = 0; steps < MAX_STEPS && copies->first != first; steps++) {
		uint32_t slot = copies->first;
		PM_VERIFY(slot != 0 && slot <= client->super->entries_used);
		if (!pm_leased(client, slot) && (!own || pm_charged_to(client, pm_entry_at(client, slot)))) {
			pm_promise_reset(client, slot);
			return true;
		}
		/* Move a skipped copy to the end of the list. */
		pm_promise_list(client, slot, PM_PROMISE_COPIES);
		first = first == 0 ? slot : first;
	}
	return false;
}
