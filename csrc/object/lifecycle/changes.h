/* changes.h - tells a cluster node's server which slots have changed, so that it never has to scan the table.
 *
 * A change sets one bit of superblock.changed. Each bit stands for a run of PM_CHANGE_RUN slots, and in a large table for
 * every PM_CHANGE_GROUPS-th such run. Unlike a log, the bitmap cannot overflow. A superfluous bit only costs time, so a
 * rebuild and a new server simply set all bits. All functions require the lock. */
#ifndef PM_OBJECT_CHANGES_H
#define PM_OBJECT_CHANGES_H

#include <string.h>

#include "platform/cpu/atomic.h"
#include "segment/client/client.h"

#define PM_CHANGE_RUN 16u

static inline void pm_changes_count(pm_client *client) {
	pm_store_relaxed(&client->super->promise_changes, client->super->promise_changes + 1);
}

static inline void pm_changes_mark(pm_client *client, uint32_t slot) {
	uint32_t group = slot / PM_CHANGE_RUN % PM_CHANGE_GROUPS;
	client->super->changed[group / 64] |= 1ull << group % 64;
	pm_changes_count(client);
}

static inline void pm_changes_mark_all(pm_client *client) {
	memset(client->super->changed, 0xff, sizeof client->super->changed);
	pm_changes_count(client);
}

/* Call when an object is removed. */
static inline void pm_changes_removed(pm_client *client, uint32_t slot) {
	pm_entry *entry = pm_entry_at(client, slot);
	if (__builtin_expect(entry->watched, 0)) {
		entry->watched = 0;
		pm_changes_mark(client, slot);
	}
}

#endif
