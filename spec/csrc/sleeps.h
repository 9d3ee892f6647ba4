/* sleeps.h - lets a test observe and change the timeouts of the core's sleeps, instead of measuring time. These
 * definitions take the place of futex.c in the static library. */
#ifndef SPEC_SLEEPS_H
#define SPEC_SLEEPS_H

#include "platform/threads/futex.h"

int real_futex_wait(uint32_t *word, uint32_t seen, uint64_t timeout_ns);
#define pm_futex_wait real_futex_wait
#include "platform/threads/futex.c"
#undef pm_futex_wait

/* Defined by the test. Returns the timeout to use for a sleep on `word`. */
static uint64_t before_sleep(const uint32_t *word, uint64_t timeout_ns);

int pm_futex_wait(uint32_t *word, uint32_t seen, uint64_t timeout_ns) {
	return real_futex_wait(word, seen, before_sleep(word, timeout_ns));
}

#endif
