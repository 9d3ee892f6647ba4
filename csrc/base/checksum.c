#include "base/checksum.h"

#include <string.h>

#include "base/racy.h"
#include "platform/cpu/atomic.h"
#include "platform/cpu/processor.h"

#define LOW 0xffffffffull
#define WIDE_STEPS 16u /* add_steps_wide (AVX2) is faster only from this many steps on */
#define FACTOR 0x9fb21c651e98df25ull

typedef uint64_t pair __attribute__((vector_size(16)));

/* Adds `steps` blocks of PM_CHECKSUM_STEP bytes to the checksum, keeping the sums in vector registers. The low and high
 * half of each 64-bit word are summed separately. */
PM_RACY static void add_steps(pm_checksum *sum, const uint8_t *from, uint64_t steps) {
	pair first[4], second[4], a, b;
	memcpy(first, sum->first, sizeof first);
	memcpy(second, sum->second, sizeof second);
	for (; steps > 0; steps--, from += PM_CHECKSUM_STEP) {
		memcpy(&a, from, sizeof a);
		memcpy(&b, from + sizeof a, sizeof b);
		second[0] += first[0] += a & LOW;
		second[1] += first[1] += a >> 32;
		second[2] += first[2] += b & LOW;
		second[3] += first[3] += b >> 32;
	}
	memcpy(sum->first, first, sizeof first);
	memcpy(sum->second, second, sizeof second);
}

#ifdef __x86_64__
typedef uint64_t quad __attribute__((vector_size(32)));

/* AVX2 version of add_steps: one register holds a step's low halves and another its high halves. */
PM_RACY __attribute__((target("avx2"))) static void add_steps_wide(pm_checksum *sum, const uint8_t *from,
                                                                   uint64_t steps) {
	const uint64_t *f = sum->first, *s = sum->second;
	quad first[2] = {{f[0], f[1], f[4], f[5]}, {f[2], f[3], f[6], f[7]}};
	quad second[2] = {{s[0], s[1], s[4], s[5]}, {s[2], s[3], s[6], s[7]}}, step;
	for (; steps > 0; steps--, from += PM_CHECKSUM_STEP) {
		memcpy(&step, from, sizeof step);
		second[0] += first[0] += step & LOW;
		second[1] += first[1] += step >> 32;
	}
	for (int i = 0; i < 8; i++) {
		int element = i % 2 + i / 4 * 2;
		sum->first[i] = first[i / 2 % 2][element];
		sum->second[i] = second[i / 2 % 2][element];
	}
}
#else
#define add_steps_wide add_steps
#endif

void pm_checksum_add(pm_checksum *sum, const uint8_t *from, uint64_t count) {
	uint64_t steps = count / PM_CHECKSUM_STEP, rest = count % PM_CHECKSUM_STEP;
	uint8_t last[PM_CHECKSUM_STEP] = {0};
	if (steps >= WIDE_STEPS && pm_has_avx2())
		add_steps_wide(sum, from, steps);
	else
		add_steps(sum, from, steps);
	if (rest > 0) {
		pm_racy_copy(last, from + steps * PM_CHECKSUM_STEP, rest);
		add_steps(sum, last, 1);
	}
	sum->bytes += count;
}

void pm_checksum_merge(pm_checksum *sum, const pm_checksum *part, uint64_t bytes_after) {
	uint64_t later_steps = (bytes_after + PM_CHECKSUM_STEP - 1) / PM_CHECKSUM_STEP;
	for (int i = 0; i < 8; i++) {
		pm_add(&sum->first[i], part->first[i]);
		pm_add(&sum->second[i], part->second[i] + part->first[i] * later_steps);
	}
	pm_add(&sum->bytes, part->bytes);
}

static uint64_t mix(uint64_t hash, uint64_t word) {
	hash = (hash ^ word) * FACTOR;
	return hash ^ hash >> 29;
}

uint64_t pm_checksum_end(const pm_checksum *sum) {
	uint64_t hash = mix(0, sum->bytes + 1);
	for (int i = 0; i < 8; i++)
		hash = mix(mix(hash, sum->first[i]), sum->second[i]);
	return hash ^ hash >> 32;
}
