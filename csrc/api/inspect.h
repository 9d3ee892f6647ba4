/* inspect.h - the row that describes an object. */
#ifndef PM_API_INSPECT_H
#define PM_API_INSPECT_H

#include "segment/client.h"

/* Fills the row of the object in this slot. Requires the lock. */
void pm_describe(const pm_client *client, uint32_t slot, plasmid_object_row *row);

#endif
