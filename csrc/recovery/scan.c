#include "recovery/scan.h"

#include "object/structures/claims.h"
#include "platform/cpu/atomic.h"
#include "platform/files/bytelock.h"
#include "platform/time/clock.h"
#include "recovery/reap.h"
#include "segment/client/descriptors.h"
#include "segment/lock/lock.h"
#include "segment/wait/waiters.h"

#define INTERVAL_NS 100000000ull
#define SERVER_INTERVAL_NS 50000000ull
#define CLAIM_INTERVAL_NS 10000000ull /* check more often while waiting for another client's claim */
#define PAUSE_NS 150000000ull         /* a process that has not polled for this long was not waiting */
#define LEADS_PER_INTERVAL 8u         /* the last scanner goes this fraction of an interval early */

/* A scan is recorded as its monotonic start time in nanoseconds, with these in place of the lowest bits. */
#define SCANNER 0x7ffull /* the scanner's slot + 1 */
#define WAKEUPS 0x800ull /* some client had undelivered wake-ups */
#define TIME (~(SCANNER | WAKEUPS))

static uint64_t interval_ns(const pm_client *client, uint64_t now) {
	if (now - pm_load_relaxed(&client->claimed_ns) < PM_CLAIM_RECENT_NS)
		return CLAIM_INTERVAL_NS;
	return pm_load_relaxed(&client->records[client->slot].serves) != 0 ? SERVER_INTERVAL_NS : INTERVAL_NS;
}

/* Returns how long this client can rely on `scan` before it must scan itself. A timestamp in the future, as after a
 * reboot, counts as expired. */
static uint64_t valid_ns(const pm_client *client, uint64_t scan, uint64_t now) {
	uint64_t age = now - (scan & TIME), interval = interval_ns(client, now);
	if ((scan & SCANNER) == client->slot + 1)
		interval -= interval / LEADS_PER_INTERVAL;
	return age < interval ? interval - age : 0;
}

/* Returns the time until neither the shared scan nor this process's last attempt, which may have failed, is recent. */
static uint64_t due_in_ns(const pm_client *client, uint64_t own) {
	const uint64_t shared = pm_load(&client->super->last_scan), now = pm_monotonic_ns();
	const uint64_t by_shared = valid_ns(client, shared, now), by_own = valid_ns(client, own, now);
	return by_shared > by_own ? by_shared : by_own;
}

/* A process that cannot probe takes every client for alive, and one that was reaped overlooks the new owner of its slot.
 * Others must not rely on their scans. */
static bool sees_all_deaths(pm_client *client) {
	return !pm_reaped_alive(client) && pm_bytelock_held(pm_probe_fd(client), PM_LOCK_BYTES_AT + PM_MAX_CLIENTS, 1) == 0;
}

static void scan(pm_client *client, uint64_t record) {
	/* The caller is waiting for something else, and may have a shorter timeout. */
	bool is_complete = pm_reap_dead_briefly(client) >= 0 && sees_all_deaths(client);
	record |= pm_wakeups_pending(client) ? WAKEUPS : 0;
	pm_store_relaxed(&client->own_scan, record);
	if (is_complete)
		pm_store(&client->super->last_scan, record);
}

uint64_t pm_scan_when_due(pm_client *client) {
	uint64_t own = pm_load_relaxed(&client->own_scan), due = due_in_ns(client, own);
	const uint64_t now = pm_monotonic_ns(), record = (now & TIME) | (client->slot + 1);
	/* A process that starts to wait scans once, so that even a short wait notices an earlier death. */
	const bool was_waiting = pm_exchange(&client->polled_ns, now) + PAUSE_NS > now;
	if (due != 0 && was_waiting)
		return due;
	/* The compare-and-swap lets only one thread of this process scan. */
	if (pm_cas(&client->own_scan, &own, record))
		scan(client, record);
	due = due_in_ns(client, record);
	return due != 0 ? due : interval_ns(client, now); /* sleep even if scans take longer than the interval */
}

bool pm_scan_found_wakeups(pm_client *client) {
	const uint64_t shared = pm_load(&client->super->last_scan), own = pm_load_relaxed(&client->own_scan);
	const uint64_t now = pm_monotonic_ns(), last = now - (shared & TIME) < now - (own & TIME) ? shared : own;
	const bool is_new = last != client->notifier.last_scan;
	client->notifier.last_scan = last;
	return is_new && (last & WAKEUPS) != 0;
}
