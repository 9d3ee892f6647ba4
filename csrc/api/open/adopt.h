/* adopt.h - applies the options of an open to a store that already exists; see segment/settings/settings.h. */
#ifndef PM_API_ADOPT_H
#define PM_API_ADOPT_H

#include "segment/client/client.h"

#define PM_UNMET_BYTES 480u

/* Makes the store adopt the options that nobody has chosen yet. Takes the lock only if there are any, or if the store
 * has changed. Writes a description of the options that do not apply to `unmet`, which is otherwise left empty.
 * Errors: CAPACITY and SPILL_OPTIONS if another value was chosen; INVALID, NO_SPACE, SPILL, LOCK_TIMEOUT, SYSTEM. */
int32_t pm_adopt_options(pm_client *client, const plasmid_options *options, char unmet[PM_UNMET_BYTES]);

#endif
