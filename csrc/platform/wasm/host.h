/* host.h - the functions that the WebAssembly core imports from its host, src/native/memory/instance.ts. */
#ifndef PM_PLATFORM_WASM_HOST_H
#define PM_PLATFORM_WASM_HOST_H

#include <stdint.h>

#define HOST(name) __attribute__((import_module("host"), import_name(#name))) name

double HOST(host_monotonic_ms)(void);
double HOST(host_unix_ms)(void);
void HOST(host_random)(void *bytes, uint32_t count);
uint32_t HOST(host_pid)(void);
void HOST(host_say)(const char *text, uint32_t bytes);

/* Grows the memory by at least `bytes` and passes the new pages to host_give_pages. Returns 0 on failure. */
int32_t HOST(host_grow)(uint32_t bytes);

/* Blocks the host's only thread for `ms` milliseconds. */
void HOST(host_sleep)(double ms);

/* Asks the host to call host_thread_run for each of the core's emulated threads, on its next event loop iteration. */
void HOST(host_run_threads)(void);

/* Suspends the running emulated thread by aborting its host_thread_run call. The host discards the call stack, so none
 * of the functions on it return. */
_Noreturn void HOST(host_suspend)(void);

/* Wakes the event loop, like a datagram sent to a native wake socket. */
void HOST(host_wake)(int32_t socket);

#undef HOST

#endif
