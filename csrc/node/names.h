/* names.h - finds the properties that the codec must not drop. JavaScript and Node-API can only list an array's names
 * together with all its indexes, and need a dozen calls to prove that an object hides nothing. */
#ifndef PM_NODE_NAMES_H
#define PM_NODE_NAMES_H

#include "node/host.h"

/* Adds countNames and readHiddenClass to `exports`, if V8's functions work as expected. */
void pm_export_names(napi_env env, napi_value exports);

#endif
