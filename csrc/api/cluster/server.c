/* server.c - the server of a store (plasmid serve), of which there is at most one. */
#include "api/cluster/server.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "api/store.h"
#include "object/lifecycle/changes.h"
#include "object/lifecycle/remote_frees.h"
#include "platform/time/clock.h"
#include "platform/sockets/datagram.h"
#include "process/attach.h"
#include "process/notifier.h"
#include "segment/lock/postponed.h"
#include "segment/wait/restart.h"
#include "segment/wait/waiters.h"

/* How long to cache the fact that the server is alive, because checking costs two system calls. If the server dies
 * within that time, the process that cleans up after it wakes the waiters. */
#define SEEN_NS 200000u

PLASMID_API int32_t plasmid_tell_supervisor(const char *socket, const char *text) {
	char reload[64];
	if (strcmp(text, "RELOADING=1") == 0) {
		/* systemd ignores a reload notification unless its timestamp is later than systemd's reload request. */
		snprintf(reload, sizeof reload, "%s\nMONOTONIC_USEC=%" PRIu64, text, pm_local_monotonic_ns() / 1000u);
		text = reload;
	}
	return pm_datagram_send(socket, text) == 0 ? 0 : pm_fail_errno("sending to the supervisor's socket");
}

/* Returns the record of the live server, or NULL. */
static const pm_client_record *find_server(const pm_client *client) {
	for (uint32_t i = 0; i < client->plan.max_clients; i++) {
		const pm_client_record *record = &client->records[i];
		if (record->serves != 0 && pm_load(&record->state) != PM_CLIENT_FREE &&
		    (i == client->slot || pm_client_alive(client, i, pm_load(&record->epoch))))
			return record;
	}
	return NULL;
}

bool pm_server_fetches(pm_client *client) {
	uint64_t now = pm_monotonic_ns();
	if (now < client->server_seen.until_ns && client->server_seen.servers == client->super->servers)
		return true;
	const pm_client_record *server = find_server(client);
	if (server == NULL || server->serves != PM_SERVES_NODE)
		return pm_restart_announced(client) && !pm_restart_overdue(client);
	client->server_seen.until_ns = now + SEEN_NS;
	client->server_seen.servers = client->super->servers;
	return true;
}

/* Changes this client's server role. If fetching starts or stops, wakes the waiters so that they request their
 * objects again or fail. */
static void set_server(pm_client *client, uint32_t serves) {
	pm_client_record *own = &client->records[client->slot];
	if (own->serves == serves)
		return;
	if (own->serves == PM_SERVES_NODE || serves == PM_SERVES_NODE) {
		pm_restart_end(client);
		pm_store_relaxed(&client->super->servers, client->super->servers + 1);
		pm_notify_all(client);
	}
	pm_store_relaxed(&own->serves, serves);
	if (serves == 0)
		pm_store_relaxed(&client->server_loop, 0);
	pm_notifier_wake(client); /* the thread polls for dead clients while this process is the server */
}

static int32_t change_role(pm_client *client, const void *arguments) {
	set_server(client, *(const uint32_t *)arguments);
	return 0;
}

void pm_server_end(pm_client *client) {
	const uint32_t serves = 0;
	if (pm_load_relaxed(&client->records[client->slot].serves) != 0)
		pm_run_or_postpone(client, change_role, &serves, sizeof serves);
}

PLASMID_API int32_t plasmid_server(plasmid_store *store, uint32_t change) {
	pm_client *client = store->client;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	const pm_client_record *own = &client->records[client->slot], *server = find_server(client);
	const plasmid_process previous = pm_process_of(client, server);
	bool may_change = server == NULL || server == own;
	if (change == PLASMID_SERVER_CLAIM && server == NULL) {
		set_server(client, PM_SERVES);
		pm_store_relaxed(&client->server_loop, pm_thread_self());
	}
	if (change == PLASMID_SERVER_JOIN && may_change) {
		pm_store(&client->super->node, PM_NODE);
		set_server(client, PM_SERVES_NODE);
		pm_changes_mark_all(client);
	}
	if (change == PLASMID_SERVER_LEAVE && may_change)
		pm_store(&client->super->node, 0);
	if (change == PLASMID_SERVER_RESIGN || (change == PLASMID_SERVER_LEAVE && may_change))
		set_server(client, 0);
	pm_exit_call(store);
	if (change == PLASMID_SERVER_CLAIM)
		memcpy(store->exchange, &previous, sizeof previous);
	return (int32_t)previous.pid;
}

PLASMID_API int32_t plasmid_server_restart(plasmid_store *store, uint32_t grace_ms) {
	pm_client *client = store->client;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = client->records[client->slot].serves == PM_SERVES_NODE && !pm_last_close_due(client);
	if (r != 0) {
		set_server(client, 0);
		pm_restart_begin(client, grace_ms);
	}
	pm_exit_call(store);
	return r;
}

PLASMID_API int32_t plasmid_node(plasmid_store *store, uint64_t *node) {
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	*node = store->client->plan.generation;
	return pm_load_relaxed(&store->client->super->node) == PM_NODE;
}
