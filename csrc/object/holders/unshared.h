/* unshared.h - marks the objects whose ids only their holders know, so that nobody misses them after the last one.
 *
 * The mark is a value in `name_hash`, which an unnamed object does not use. It depends on the id, so a process can clear it
 * with one compare-and-swap, without the lock. The id also has a tag, so that a process needs no call for other ids.
 * Releases up to 0.7 do not clear the mark. So the creator clears it before the id can reach a process of unknown release. */
#ifndef PM_OBJECT_UNSHARED_H
#define PM_OBJECT_UNSHARED_H

#include "platform/cpu/atomic.h"
#include "segment/client/client.h"

static inline uint32_t pm_unshared_mark(uint32_t first_word) {
	return first_word | 1;
}

/* For an entry that is being created, with its new id. */
static inline void pm_unshared_set(pm_entry *entry, uint32_t id[4]) {
	id[3] = PLASMID_UNSHARED_ID_TAG << 16 | (id[3] & 0xffff);
	pm_store_relaxed(&entry->name_hash, pm_unshared_mark(id[0]));
}

static inline bool pm_is_unshared(const pm_entry *entry) {
	return pm_load_relaxed(&entry->id[3]) >> 16 == PLASMID_UNSHARED_ID_TAG && entry->name_capacity == 0 &&
	       pm_load(&entry->name_hash) == pm_unshared_mark(pm_load_relaxed(&entry->id[0]));
}

#endif
