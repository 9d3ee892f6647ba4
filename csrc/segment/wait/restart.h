/* restart.h - an announced restart of the store's server. Until its deadline, requests for remote objects are queued
 * for the next server instead of failing.
 *
 * superblock.servers only has to change whenever the server does. During a restart it holds PM_RESTARTING plus the
 * deadline, in seconds on the monotonic clock. */
#ifndef PM_SEGMENT_RESTART_H
#define PM_SEGMENT_RESTART_H

#include "platform/cpu/atomic.h"
#include "platform/time/clock.h"
#include "segment/client/client.h"
#include "segment/wait/waiters.h"

#define PM_RESTARTING 0x80000000u

/* Lock-free. */
static inline bool pm_restart_announced(const pm_client *client) {
	return (pm_load_relaxed(&client->super->servers) & PM_RESTARTING) != 0;
}

/* Returns true if a restart was announced and its deadline has passed. Lock-free. */
static inline bool pm_restart_overdue(const pm_client *client) {
	uint32_t servers = pm_load_relaxed(&client->super->servers);
	return (servers & PM_RESTARTING) != 0 && pm_monotonic_ms() / 1000 >= (servers & ~PM_RESTARTING);
}

/* Requires the lock. */
static inline void pm_restart_begin(pm_client *client, uint32_t grace_ms) {
	pm_store_relaxed(&client->super->servers, PM_RESTARTING | (uint32_t)((pm_monotonic_ms() + grace_ms + 999) / 1000));
}

/* Ends the restart, if any, and wakes the waiters so that they request their objects again or fail. Requires the lock. */
static inline void pm_restart_end(pm_client *client) {
	if (!pm_restart_announced(client))
		return;
	/* The earlier count is overwritten, so take the time as a value that no pending request carries. The top two bits
	 * stay clear, so that counting on never reaches PM_RESTARTING. */
	pm_store_relaxed(&client->super->servers, (uint32_t)pm_monotonic_ms() & (PM_RESTARTING / 2 - 1));
	pm_notify_all(client);
}

#endif
