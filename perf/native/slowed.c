/* The regression that `bun perf self-test` must detect: some peeks first run a delay loop of PLASMID_PERF_TURNS
 * iterations. CMakeLists.txt renames the core's own plasmid_peek in this library.
 */
#include <stdlib.h>

#include "plasmid.h"

#undef plasmid_peek

/* A short loop in every call would overlap with the peek in the processor, and cost less than its length suggests. */
#define CALLS_PER_DELAY 64

static uint32_t iterations;
static uint32_t calls;

__attribute__((constructor)) static void read_iterations(void) {
	const char *text = getenv("PLASMID_PERF_TURNS");
	iterations = text ? (uint32_t)strtoul(text, NULL, 10) : 0;
}

PLASMID_API int32_t plasmid_peek(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d) {
	if (++calls % CALLS_PER_DELAY == 0)
		for (volatile uint32_t i = 0; i < iterations; i++)
			;
	return plasmid_peek_unslowed(store, slot, a, b, c, d);
}
