/* names.h - counts the named properties of an array, which the codec must not drop. JavaScript and Node-API can only
 * list them together with all its indexes. */
#ifndef PM_NODE_NAMES_H
#define PM_NODE_NAMES_H

#include "node/host.h"

/* Adds countNames and hasClassOf to `exports`, if V8's functions work as expected. */
void pm_export_names(napi_env env, napi_value exports);

#endif
