/* promises.h - reads the result of a promise without waiting for a microtask, in which other code could change it. */
#ifndef PM_NODE_PROMISES_H
#define PM_NODE_PROMISES_H

#include "node/host.h"

/* Adds peek to `exports`, if V8's functions work as expected. */
void pm_export_promises(napi_env env, napi_value exports);

#endif
