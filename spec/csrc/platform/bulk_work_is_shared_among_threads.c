/* Helper threads cover a range exactly once, also with several callers and after a fork. Large copies are exact with
 * every method, and checksums of parts add up to that of the whole. */
#include <pthread.h>
#include <stdlib.h>

#include "support.h"

#include "base/checksum.h"
#include "platform/cpu/atomic.h"
#include "platform/memory/copy.h"
#include "platform/threads/parallel.h"
#include "platform/cpu/processor.h"

#define UNITS 1000u
#define MIB (1u << 20)

typedef struct coverage {
	uint8_t visits[UNITS];
	uint32_t helped;
	bool waits_for_help;
} coverage;

static void visit(void *context, uint64_t from, uint64_t bytes, bool is_caller) {
	coverage *seen = context;
	for (uint64_t at = from; at < from + bytes; at++)
		seen->visits[at]++;
	if (!is_caller)
		pm_store(&seen->helped, 1);
	while (seen->waits_for_help && pm_load(&seen->helped) == 0)
		wait_ms(1);
}

/* Returns whether a helper took part. */
static bool cover(uint32_t from, uint32_t to, uint32_t slice, bool waits_for_help) {
	coverage seen = {.waits_for_help = waits_for_help};
	pm_parallel(from, to, slice, visit, &seen);
	for (uint32_t at = 0; at < UNITS; at++)
		CHECK(seen.visits[at] == (at >= from && at < to));
	return seen.helped != 0;
}

static void *cover_many(void *unused) {
	for (uint32_t i = 0; i < 500; i++)
		cover(i % 70, UNITS - i, 1 + i % 64, false);
	return unused;
}

static void ranges_are_covered_once(void) {
	const bool has_helpers = pm_usable_cores() > 1;
	CHECK(cover(3, UNITS, 10, has_helpers) == has_helpers);
	CHECK(!cover(5, 5, 10, false) && !cover(3, 22, 10, false));

	pthread_t other;
	CHECK(pthread_create(&other, NULL, cover_many, NULL) == 0);
	cover_many(NULL);
	CHECK(pthread_join(other, NULL) == 0);

#ifndef __SANITIZE_THREAD__ /* which does not support new threads after a fork */
	pid_t child = fork();
	if (child == 0)
		_exit(cover(0, UNITS, 10, has_helpers) == has_helpers ? 0 : 1);
	int status;
	CHECK(waitpid(child, &status, 0) == child && status == 0);
#endif

	WELL(plasmid_set_copy_threads(1));
	for (uint32_t i = 0; i < 100; i++)
		CHECK(!cover(0, UNITS, 1, false));
	CHECK(plasmid_set_copy_threads(0) == PLASMID_E_INVALID);
	WELL(plasmid_set_copy_threads(PM_MAX_THREADS));
	CHECK(pm_parallel_threads() <= pm_usable_cores());
}

/* The first copies of each size try every method. The largest is split among several trials. */
static void copies_are_exact(const uint8_t *from, uint8_t *to, uint32_t bytes, uint32_t rounds) {
	for (uint32_t round = 1; round <= rounds; round++) {
		memset(to, 0xee, bytes + 64);
		pm_copy(to + round, from + 2 * round, bytes);
		CHECK(memcmp(to + round, from + 2 * round, bytes) == 0 && to[round - 1] == 0xee && to[round + bytes] == 0xee);
	}
}

static void checksums_merge_in_any_order(const uint8_t *bytes, uint32_t count) {
	const uint32_t part_bytes = 20 * PM_CHECKSUM_STEP;
	pm_checksum whole, merged, part;
	pm_checksum_begin(&whole);
	pm_checksum_add(&whole, bytes, count);
	pm_checksum_begin(&merged);
	for (uint32_t end = count, at; end > 0; end = at) {
		at = (end - 1) / part_bytes * part_bytes;
		pm_checksum_begin(&part);
		pm_checksum_add(&part, bytes + at, end - at);
		pm_checksum_merge(&merged, &part, count - end);
	}
	CHECK(pm_checksum_end(&merged) == pm_checksum_end(&whole));
}

int main(void) {
	ranges_are_covered_once();
	uint32_t *from = malloc(70 * MIB);
	uint8_t *to = malloc(70 * MIB);
	for (uint32_t i = 0; i < 70 * MIB / sizeof *from; i++)
		from[i] = i * 2654435761u;
	copies_are_exact((uint8_t *)from, to, MIB + 77, 15);
	copies_are_exact((uint8_t *)from, to, 69 * MIB + 1, 7);
	for (uint32_t count = 0; count < 3000; count += 37)
		checksums_merge_in_any_order((uint8_t *)from, count);
	free(from);
	free(to);
	return 0;
}
