/* connections.h - a pool of idle keep-alive connections. The caller must serialize access. */
#ifndef PM_NET_CONNECTIONS_H
#define PM_NET_CONNECTIONS_H

#include "platform/files/file.h"

#define PM_HOST_BYTES 256u /* maximum host name length, including the NUL */
#define PM_MAX_CONNECTIONS 16u
#define PM_MAX_CONNECTIONS_PER_HOST 4u
#define PM_CONNECTION_IDLE_MS 10000u /* idle connections are closed after this time */

typedef struct pm_idle_connection {
	int socket; /* 0 = unused slot */
	uint16_t port;
	pm_file_id id;
	uint64_t since_ms;
	char host[PM_HOST_BYTES];
} pm_idle_connection;

typedef struct pm_connections {
	pm_idle_connection slots[PM_MAX_CONNECTIONS];
} pm_connections;

/* Removes a connection to the host from the pool and returns its socket, or -1 if none appears to be alive. */
int pm_connections_acquire(pm_connections *connections, const char *host, uint16_t port);

/* Adds a connection to the pool, closing the oldest one if a limit is reached. */
void pm_connections_release(pm_connections *connections, const char *host, uint16_t port, int socket);

/* Closes connections whose idle timeout has expired. Returns milliseconds until the next expiry, or 0 if the pool is
 * empty. */
uint64_t pm_connections_close_idle(pm_connections *connections);

void pm_connections_close_all(pm_connections *connections);

#endif
