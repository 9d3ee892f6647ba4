/* server.h - lets other calls check for the store's server (plasmid serve), or give up that role. */
#ifndef PM_API_SERVER_H
#define PM_API_SERVER_H

#include "segment/client/client.h"

/* Returns true if a live server fetches objects from other nodes, or one is about to (segment/wait/restart.h). Requires
 * the lock. */
bool pm_server_fetches(pm_client *client);

/* Resigns as the server. Called when this process closes its last store. */
void pm_server_end(pm_client *client);

#endif
