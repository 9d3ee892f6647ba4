/* waits.c - lists what the processes of a store wait for. */
#include "api/store.h"
#include "object/space/space_queue.h"
#include "segment/layout/entry.h"
#include "segment/lock/lock.h"

static uint32_t waits_of(const pm_client *client, uint32_t record) {
	const pm_client_record *at = &client->records[record];
	return (pm_load_relaxed(&at->waiting) > 0 ? PLASMID_WAITS_OBJECT : 0) |
	       (pm_queue_has(client, record) ? PLASMID_WAITS_SPACE : 0) |
	       (pm_load_relaxed(&at->subscriptions) > 0 ? PLASMID_WAITS_EVENT : 0);
}

PLASMID_API int32_t plasmid_waits(plasmid_store *store, plasmid_wait_row *rows, uint32_t limit) {
	const pm_client *client = store->client;
	uint32_t count = 0;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	for (uint32_t i = 0; i < client->plan.max_clients && count < limit; i++) {
		uint32_t waits = pm_load(&client->records[i].state) == PM_CLIENT_ACTIVE ? waits_of(client, i) : 0;
		const plasmid_process process = pm_process_of(client, &client->records[i]);
		if (waits != 0)
			rows[count++] = (plasmid_wait_row){.pid = process.pid, .pid_namespace = process.pid_namespace, .waits = waits};
	}
	pm_exit_call(store);
	return (int32_t)count;
}
