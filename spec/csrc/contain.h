/* contain.h - sets a structure's references directly, which in the product only limiters and channels do. */
#ifndef SPEC_CONTAIN_H
#define SPEC_CONTAIN_H

#include "api/store.h"
#include "api/structures/structure.h"
#include "base/error.h"
#include "object/structures/structure.h"
#include "object/table/lookup.h"
#include "segment/layout/entry.h"

/* Sets the structure's reference `index` (0-based) to an object, releasing the previous one. Slot 0 clears the
 * reference. Errors: NOT_SEALED, FREED, LOST, for the object or the structure; INVALID. */
static inline int32_t contain_object(plasmid_store *store, uint32_t structure, uint32_t index, uint32_t slot,
                                     uint32_t a, uint32_t b, uint32_t c, uint32_t d) {
	const uint32_t id[4] = {a, b, c, d};
	uint32_t target = 0;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	uint32_t at = pm_structure_slot(store, structure, &r);
	if (at != 0 && index >= pm_entry_at(store->client, at)->references)
		r = pm_fail(PLASMID_E_INVALID, "reference %u is out of range: the structure has %u", index,
		            pm_entry_at(store->client, at)->references);
	if (r == 0 && slot != 0)
		r = pm_locate_retainable(store->client, slot, id, &target);
	if (r == 0)
		pm_structure_refer(store->client, at, index, target);
	pm_exit_call(store);
	return r;
}

#endif
