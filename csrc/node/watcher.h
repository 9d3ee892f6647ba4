/* watcher.h - lets a wake socket wake the event loop of Node.js. */
#ifndef PM_NODE_WATCHER_H
#define PM_NODE_WATCHER_H

#include "node/host.h"

/* Returns the event loop of this thread, or NULL in a runtime that does not use libuv 1. */
uv_loop *pm_event_loop(napi_env env);

/* Adds watch, setReferenced and unwatch to `exports`. */
void pm_export_watcher(napi_env env, napi_value exports);

#endif
