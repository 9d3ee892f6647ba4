/* inspect.h - describes an object for listings. */
#ifndef PM_API_INSPECT_H
#define PM_API_INSPECT_H

#include "segment/client/client.h"

/* Fills `row` with the state, size, name and holder counts of the object in `slot`. Requires the lock. */
void pm_describe(const pm_client *client, uint32_t slot, plasmid_object_row *row);

#endif
