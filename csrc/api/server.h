/* server.h - the server of a store, as other calls see it. */
#ifndef PM_API_SERVER_H
#define PM_API_SERVER_H

#include "segment/client.h"

/* Does a living server fetch objects from other nodes? Under the lock. */
bool pm_server_fetches(pm_client *client);

/* Called when this process closes its last store: it is not the server any more. */
void pm_server_end(pm_client *client);

#endif
