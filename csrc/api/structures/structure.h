/* structure.h - waiting for a shared structure to change. */
#ifndef PM_API_STRUCTURE_H
#define PM_API_STRUCTURE_H

#include "segment/client/client.h"

/* Makes the notifier thread poll frequently for dead processes for the next PM_CLAIM_RECENT_NS. */
void pm_watch_owners(pm_client *client);

#endif
