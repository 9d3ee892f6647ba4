/* channel_failures.h - why a dead letter failed.
 *
 * A *failure* is an object that describes a message's last attempt. A channel's rows have no space for it, so a separate
 * structure with the channel's name refers to it: the *failure table*, with one reference per row. Each reference is
 * tagged with a hash of its message, because a stored channel may have rows that were reused without updating the table.
 *
 * A channel can grow, so the table has sections: the first covers PLASMID_CHANNEL_FAILURE_ROWS rows, and each later one
 * doubles the total. Callers create them. A row whose section is missing or on disk has no failure.
 * All functions require the lock. */
#ifndef PM_OBJECT_CHANNEL_FAILURES_H
#define PM_OBJECT_CHANNEL_FAILURES_H

#include "segment/client/client.h"

/* Returns the slot of the failure of row `index` of the channel in slot `channel`, or 0 unless it has this tag. */
uint32_t pm_failure_get(const pm_client *client, uint32_t channel, uint32_t index, uint32_t tag);

/* Sets that failure, or clears it if `failure` is 0. */
void pm_failure_set(pm_client *client, uint32_t channel, uint32_t index, uint32_t tag, uint32_t failure);

#endif
