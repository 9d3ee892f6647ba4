#include "object/lifecycle/remote_frees.h"

#include "base/progress.h"
#include "object/lifecycle/lifecycle.h"
#include "object/table/object_table.h"
#include "platform/time/clock.h"
#include "segment/lock/lock.h"

#define PAUSE_NS 20000000u
#define MAX_PAUSES 250u /* the server reads every 200 ms, but a busy machine can hold it up for seconds */

static uint64_t id_of(const pm_client *client, uint32_t record) {
	return (uint64_t)(record + 1) << 32 | pm_load(&client->records[record].epoch);
}

/* Returns the id of the node's server, which may have died, or 0. */
static uint64_t server_id(const pm_client *client) {
	for (uint32_t i = 0; i < client->plan.max_clients; i++)
		if (pm_load_relaxed(&client->records[i].serves) == PM_SERVES_NODE &&
		    pm_load(&client->records[i].state) != PM_CLIENT_FREE)
			return id_of(client, i);
	return 0;
}

void pm_remote_free_request(pm_client *client, uint32_t slot) {
	pm_superblock *super = client->super;
	if (!pm_promise_is_copy(client, slot) || super->node != PM_NODE)
		return;
	pm_store(&super->has_remote_frees, 1);
	client->promises[slot].priority = PM_FREE_UNREAD;
}

void pm_remote_free_end(pm_client *client, uint32_t slot) {
	if (!pm_remote_free_pending(client, slot))
		return;
	client->promises[slot].priority = 0;
	pm_update_retention(client, slot);
}

/* Returns true if it has freed a slot, or no request is left. */
static bool end_all(pm_client *client, bool even_unread) {
	const uint32_t objects = client->super->objects;
	bool is_left = false;
	pm_progress_begin(&client->super->progress);
	for (uint32_t slot = 1; slot <= pm_slots_used(client); slot++) {
		pm_progress_step();
		if (!pm_remote_free_pending(client, slot))
			continue;
		if (even_unread || client->promises[slot].priority == PM_FREE_READ)
			pm_remote_free_end(client, slot);
		else
			is_left = true;
	}
	pm_store(&client->super->has_remote_frees, is_left);
	return !is_left || client->super->objects < objects;
}

int32_t pm_remote_frees_reclaim(pm_client *client, bool *locked) {
	if (client->super->has_remote_frees == 0)
		return 0;
	for (uint32_t pauses = 0;; pauses++) {
		const uint64_t server = server_id(client);
		if (end_all(client, pauses == MAX_PAUSES || server == 0 || server == id_of(client, client->slot)))
			return 1;
		pm_unlock(client);
		pm_sleep_ns(PAUSE_NS);
		int32_t r = pm_relock(client);
		*locked = r == 0;
		if (r != 0 || pm_slot_available(client))
			return r != 0 ? r : 1;
	}
}
