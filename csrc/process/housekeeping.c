#include "process/housekeeping.h"

#include "object/lifecycle/lifecycle.h"
#include "object/space/free_pages.h"
#include "object/space/reservation.h"
#include "platform/clock.h"
#include "recovery/reap.h"
#include "segment/lock.h"
#include "segment/registry.h"

#define CHILDREN_PER_SECTION 1024u
#define LOCK_WAIT_NS 10000000u
#define IDLE_CHECK_MS 200u

/* Does one critical section of the work. Returns 1 if there is more, 0 if not, or an error. */
static int32_t step(pm_client *client) {
	uint64_t bytes = 0;
	/* Closing the store waits for this thread, so it must not wait for a lock whose owner may be stopped. */
	int32_t r = pm_lock_within(client, LOCK_WAIT_NS);
	if (r != 0)
		return r;
	r = pm_release_children(client, CHILDREN_PER_SECTION) ? 1 : pm_free_pages_return(client, true, &bytes);
	if (r == 0)
		pm_free_pages_mark_idle(client);
	pm_unlock(client);
	return r;
}

int32_t pm_housekeeping(pm_client *client) {
	int32_t r;
	while ((r = step(client)) > 0 && pm_load(&client->notifier.stop) == 0)
		pm_lock_await_handoff(client);
	if (r == 0)
		r = pm_reap_dead(client);
	return r < 0 ? r : 0;
}

static int32_t revoke_own(pm_client *client) {
	int32_t r = pm_lock_within(client, LOCK_WAIT_NS);
	if (r != 0)
		return r;
	for (const plasmid_store *store = client->stores.first; store != NULL; store = store->next)
		pm_preallocation_revoke_store(store);
	pm_unlock(client);
	return 0;
}

int32_t pm_lane_return(pm_client *client) {
	pm_mutex_lock(&pm_registry_mutex);
	int32_t r = revoke_own(client);
	pm_mutex_unlock(&pm_registry_mutex);
	return r;
}

/* Ends the use of the lane if the process has not needed it between two checks. */
static void check_lane(pm_client *client) {
	uint64_t now = pm_monotonic_ms();
	if (now < pm_load(&client->notifier.idle_check_ms))
		return;
	pm_store(&client->notifier.idle_check_ms, now + IDLE_CHECK_MS);
	uint32_t seen = PM_CONTENDED;
	if (!pm_cas(&client->contention, &seen, PM_CONTENDED_BEFORE) && pm_lane_return(client) == 0)
		pm_cas(&client->contention, &seen, PM_UNCONTENDED);
}

void pm_housekeeping_when_due(pm_client *client) {
	if (pm_contended(client))
		check_lane(client);
	uint32_t *swept_ms = &client->super->chunks.swept_ms;
	uint32_t last = pm_load(swept_ms), now = (uint32_t)pm_monotonic_ms();
	if (pm_monotonic_ms() >= pm_load(&client->notifier.first_sweep_ms) && now - last >= PM_SWEEP_INTERVAL_MS &&
	    pm_cas(swept_ms, &last, now))
		pm_housekeeping(client);
}
