#include "net/connections.h"

#include <string.h>

#include "platform/time/clock.h"
#include "platform/sockets/socket.h"

#define EACH(entry, connections) \
	for (pm_idle_connection *entry = (connections)->slots; entry < (connections)->slots + PM_MAX_CONNECTIONS; entry++)

static bool matches_host(const pm_idle_connection *entry, const char *host, uint16_t port) {
	return entry->socket != 0 && entry->port == port && strcmp(entry->host, host) == 0;
}

static void close_connection(pm_idle_connection *entry) {
	/* pm_file_close checks that the descriptor is still our socket, since the application may have closed it by
	 * mistake. */
	if (entry->socket != 0)
		pm_file_close(entry->socket, entry->id);
	entry->socket = 0;
}

int pm_connections_acquire(pm_connections *connections, const char *host, uint16_t port) {
	pm_connections_close_idle(connections);
	EACH(entry, connections) {
		if (!matches_host(entry, host, port))
			continue;
		int socket = entry->socket;
		if (pm_file_is(socket, entry->id) && pm_socket_is_idle(socket)) {
			entry->socket = 0;
			return socket;
		}
		close_connection(entry);
	}
	return -1;
}

/* Returns the oldest connection to `host` (to any host if NULL), and stores the number of matches in *count. */
static pm_idle_connection *oldest(pm_connections *connections, const char *host, uint16_t port, uint32_t *count) {
	pm_idle_connection *first = NULL;
	*count = 0;
	EACH(entry, connections) {
		if (host == NULL ? entry->socket == 0 : !matches_host(entry, host, port))
			continue;
		++*count;
		if (first == NULL || entry->since_ms < first->since_ms)
			first = entry;
	}
	return first;
}

void pm_connections_release(pm_connections *connections, const char *host, uint16_t port, int socket) {
	pm_file_id id;
	uint32_t count;
	if (pm_file_identify(socket, &id) < 0)
		return;
	pm_idle_connection *old = oldest(connections, host, port, &count);
	if (count >= PM_MAX_CONNECTIONS_PER_HOST)
		close_connection(old);
	old = oldest(connections, NULL, 0, &count);
	if (count >= PM_MAX_CONNECTIONS)
		close_connection(old);
	EACH(entry, connections) {
		if (entry->socket != 0)
			continue;
		*entry = (pm_idle_connection){.socket = socket, .port = port, .id = id, .since_ms = pm_monotonic_ms()};
		memcpy(entry->host, host, strlen(host) + 1);
		return;
	}
}

uint64_t pm_connections_close_idle(pm_connections *connections) {
	uint64_t now = pm_monotonic_ms(), next = 0;
	EACH(entry, connections) {
		if (entry->socket == 0)
			continue;
		uint64_t end = entry->since_ms + PM_CONNECTION_IDLE_MS;
		if (end <= now)
			close_connection(entry);
		else if (next == 0 || end - now < next)
			next = end - now;
	}
	return next;
}

void pm_connections_close_all(pm_connections *connections) {
	EACH(entry, connections)
	close_connection(entry);
}
