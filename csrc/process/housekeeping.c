#include "process/housekeeping.h"

#include "object/lifecycle/lifecycle.h"
#include "object/space/reservation.h"
#include "object/space/stray_pages.h"
#include "object/space/trim.h"
#include "platform/time/clock.h"
#include "recovery/reap.h"
#include "segment/client/descriptors.h"
#include "segment/lock/lock.h"
#include "segment/client/registry.h"
#include "segment/settings/settings.h"

#define CHILDREN_PER_SECTION 1024u
#define LOCK_WAIT_NS 10000000u
#define SLOTS_PER_SECTION 2048u
#define IDLE_CHECK_MS 200u
#define MIN_LEAVING_BYTES (4u << 20) /* less memory than this is not worth delaying a program's exit for */
#define WARM_BYTES (16u << 20)       /* free memory that the last client may always leave to its successor */
#define TABLE_BYTES_PER_OBJECT 256u
#define CLEAR_DELAY_MS 1000u /* lets the calls finish that began before the store was destroyed */

/* Does one critical section of the work. Returns 1 if there is more, 0 if not, or an error. */
static int32_t step(pm_client *client, pm_trim *trim) {
	/* Closing the store waits for this thread, so it must not wait for a lock whose owner may be stopped. */
	int32_t r = pm_lock_within(client, LOCK_WAIT_NS);
	if (r != 0)
		return r;
	r = pm_release_children(client, CHILDREN_PER_SECTION) ? 1 : pm_trim_step(client, trim);
	pm_unlock(client);
	return r;
}

/* Gives up if *stop is set. */
static int32_t return_pages(pm_client *client, bool idle_only, const uint32_t *stop) {
	pm_trim trim = {.idle_only = idle_only};
	int32_t r;
	while ((r = step(client, &trim)) > 0 && pm_load(stop) == 0)
		pm_lock_await_handoff(client);
	return r < 0 ? r : 0;
}

int32_t pm_housekeeping(pm_client *client) {
	int32_t r = pm_reap_dead_briefly(client);
	return r < 0 ? r : return_pages(client, true, &client->notifier.stop);
}

/* Returns true for one process in each interval. */
static bool take_sweep_turn(pm_client *client) {
	uint32_t *swept_ms = &client->super->chunks.swept_ms;
	uint32_t last = pm_load(swept_ms), now = (uint32_t)pm_monotonic_ms();
	return now - last >= PM_SWEEP_INTERVAL_MS && pm_cas(swept_ms, &last, now);
}

/* Returns true if the store has more memory than it needs to replace all of its objects. */
static bool is_oversized(pm_client *client, uint64_t allocated) {
	if (pm_lock_within(client, LOCK_WAIT_NS) != 0)
		return false;
	const pm_superblock *super = client->super;
	const uint64_t needed = pm_to_bytes(client, super->heap.used) + (uint64_t)super->objects * TABLE_BYTES_PER_OBJECT;
	pm_unlock(client);
	return allocated > 2 * needed + WARM_BYTES;
}

void pm_housekeeping_on_leaving(pm_client *client, bool is_last) {
	if (pm_load(&client->refused) != 0 || pm_load(&client->super->destroyed) == PM_DESTROYED ||
	    (is_last && pm_is_last_close(&client->plan, client->super)))
		return;
	const uint32_t never = 0;
	const uint64_t allocated = pm_allocated_bytes(client);
	if (allocated <= MIN_LEAVING_BYTES)
		return;
	if (take_sweep_turn(client) && (pm_reap_dead_briefly(client) < 0 || return_pages(client, true, &never) != 0))
		return;
	if (is_last && is_oversized(client, allocated))
		return_pages(client, false, &never);
}

/* Frees the objects in one section of the table. Returns the next slot, 0 at the end, or an error. */
static int32_t free_objects_from(pm_client *client, uint32_t from) {
	int32_t r = pm_lock_within(client, LOCK_WAIT_NS);
	if (r != 0)
		return r;
	const uint32_t used = pm_slots_used(client),
								 to = used < from + SLOTS_PER_SECTION ? used + 1 : from + SLOTS_PER_SECTION;
	for (uint32_t slot = from; slot < to; slot++)
		if (pm_state_sealed(pm_state_of(pm_entry_at(client, slot))))
			pm_retire(client, slot, PLASMID_FREED);
	pm_unlock(client);
	return to > used ? 0 : (int32_t)to;
}

/* The objects are freed in the ordinary way, so views keep their bytes, and lock-free readers notice the change. */
static bool clear(pm_client *client) {
	if (pm_reap_dead_briefly(client) < 0)
		return false;
	for (int32_t from = 1; from != 0; pm_lock_await_handoff(client))
		if (pm_load(&client->notifier.stop) != 0 || (from = free_objects_from(client, (uint32_t)from)) < 0)
			return false;
	return return_pages(client, false, &client->notifier.stop) == 0;
}

/* A file that still has a name, because it was moved or linked elsewhere, keeps its contents. */
static void clear_when_due(pm_client *client) {
	const uint64_t now = pm_monotonic_ms();
	pm_file_info info;
	uint64_t *clear_ms = &client->notifier.clear_ms;
	if (pm_load(clear_ms) == 0)
		pm_store(clear_ms, now + CLEAR_DELAY_MS);
	if (now >= pm_load(clear_ms) && pm_file_stat(pm_store_fd(client), &info) == 0 && info.links == 0 && clear(client))
		pm_store(clear_ms, UINT64_MAX);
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
	if (pm_load(&client->super->destroyed) == PM_DESTROYED)
		clear_when_due(client);
	if (pm_monotonic_ms() >= pm_load(&client->notifier.first_sweep_ms) && take_sweep_turn(client))
		pm_housekeeping(client);
}
