/* The regression that `bun perf self-test` must detect: a peek that first runs a delay loop of PLASMID_PERF_TURNS
 * iterations. CMakeLists.txt renames the core's own plasmid_peek in this library.
 */
#include <stdlib.h>

#include "plasmid.h"

#undef plasmid_peek

static uint32_t iterations;

__attribute__((constructor)) static void read_iterations(void) {
	const char *text = getenv("PLASMID_PERF_TURNS");
	iterations = text ? (uint32_t)strtoul(text, NULL, 10) : 0;
}

PLASMID_API int32_t plasmid_peek(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d) {
	for (volatile uint32_t i = 0; i < iterations; i++)
		;
	return plasmid_peek_unslowed(store, slot, a, b, c, d);
}
