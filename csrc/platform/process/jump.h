/* jump.h - setjmp and longjmp. The signal mask is not restored; see pm_signal_leave. */
#ifndef PM_PLATFORM_JUMP_H
#define PM_PLATFORM_JUMP_H

#include "platform/platform.h"

#ifdef __wasm__

/* The WebAssembly build has no longjmp, so pm_jump_to traps. The JavaScript host sees the trap as an exception. */
typedef struct pm_jump {
	uint8_t unused;
} pm_jump;
#define pm_jump_set(jump) ((void)(jump), 0)
#define pm_jump_to(jump) ((void)(jump), __builtin_trap())

#else

#include <setjmp.h>

typedef sigjmp_buf pm_jump;

/* Returns 0 when called, and 1 after pm_jump_to. It must be a macro, because the jump returns to the caller's frame. */
#define pm_jump_set(jump) sigsetjmp((jump), 0)

#define pm_jump_to(jump) siglongjmp((jump), 1)

#endif

#endif
