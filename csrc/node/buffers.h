/* buffers.h - ArrayBuffers over memory that JavaScript does not own. */
#ifndef PM_NODE_BUFFERS_H
#define PM_NODE_BUFFERS_H

#include "node/host.h"

/* Adds deferredBuffer to `exports`, and promptBuffer if V8's functions work as expected. */
void pm_export_buffers(napi_env env, napi_value exports);

#endif
