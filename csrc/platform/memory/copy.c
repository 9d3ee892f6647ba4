#include "platform/memory/copy.h"

#include "platform/cpu/atomic.h"
#include "platform/time/clock.h"
#include "platform/threads/parallel.h"
#include "platform/cpu/prefetch.h"

#if defined(__x86_64__)
#include <immintrin.h>

#include "platform/cpu/processor.h"

#define STEP 128u               /* bytes copied per loop iteration: two cache lines */
#define PREFETCH_DISTANCE 1024u /* bytes to prefetch ahead; the hint NTA would cost a third on some Intel processors */
#define ALIGNED 64u             /* destination alignment: one cache line */

static inline void prefetch_ahead(const uint8_t *from) {
	_mm_prefetch((const char *)((uintptr_t)from + PREFETCH_DISTANCE), _MM_HINT_T0);
	_mm_prefetch((const char *)((uintptr_t)from + PREFETCH_DISTANCE + STEP / 2), _MM_HINT_T0);
}

static void stream16(uint8_t *to, const uint8_t *from, uint64_t steps) {
	for (; steps > 0; steps--, to += STEP, from += STEP) {
		prefetch_ahead(from);
		for (unsigned line = 0; line < STEP; line += STEP / 2) {
			__m128i a = _mm_loadu_si128((const __m128i *)(const void *)(from + line));
			__m128i b = _mm_loadu_si128((const __m128i *)(const void *)(from + line + 16));
			__m128i c = _mm_loadu_si128((const __m128i *)(const void *)(from + line + 32));
			__m128i d = _mm_loadu_si128((const __m128i *)(const void *)(from + line + 48));
			_mm_stream_si128((__m128i *)(void *)(to + line), a);
			_mm_stream_si128((__m128i *)(void *)(to + line + 16), b);
			_mm_stream_si128((__m128i *)(void *)(to + line + 32), c);
			_mm_stream_si128((__m128i *)(void *)(to + line + 48), d);
		}
	}
}

__attribute__((target("avx2"))) static void stream32(uint8_t *to, const uint8_t *from, uint64_t steps) {
	for (; steps > 0; steps--, to += STEP, from += STEP) {
		prefetch_ahead(from);
		__m256i a = _mm256_loadu_si256((const __m256i *)(const void *)from);
		__m256i b = _mm256_loadu_si256((const __m256i *)(const void *)(from + 32));
		__m256i c = _mm256_loadu_si256((const __m256i *)(const void *)(from + 64));
		__m256i d = _mm256_loadu_si256((const __m256i *)(const void *)(from + 96));
		_mm256_stream_si256((__m256i *)(void *)to, a);
		_mm256_stream_si256((__m256i *)(void *)(to + 32), b);
		_mm256_stream_si256((__m256i *)(void *)(to + 64), c);
		_mm256_stream_si256((__m256i *)(void *)(to + 96), d);
	}
}

void pm_copy_nontemporal(uint8_t *to, const uint8_t *from, uint64_t bytes) {
	uint64_t head = -(uintptr_t)to & (ALIGNED - 1), steps;
	head = head < bytes ? head : bytes;
	memcpy(to, from, head);
	steps = (bytes - head) / STEP;
	if (pm_has_avx2())
		stream32(to + head, from + head, steps);
	else
		stream16(to + head, from + head, steps);
	_mm_sfence(); /* other processes must see these stores before the caller marks the object as sealed */
	head += steps * STEP;
	memcpy(to + head, from + head, bytes - head);
}

#else

void pm_copy_nontemporal(uint8_t *to, const uint8_t *from, uint64_t bytes) {
	memcpy(to, from, bytes);
}

#endif

#define LINE 64u
#define LINES_AHEAD 32u

/* Ordinary stores to lines that are fetched in advance. Some Xeons have more of those in flight than of other stores. */
static void copy_prefetched(uint8_t *to, const uint8_t *from, uint64_t bytes) {
	for (; bytes > LINES_AHEAD * LINE; bytes -= LINE, to += LINE, from += LINE) {
		pm_prefetch_read(from + LINES_AHEAD * LINE);
		pm_prefetch_write(to + LINES_AHEAD * LINE);
		memcpy(to, from, LINE);
	}
	memcpy(to, from, bytes);
}

/* ---- choosing a method ----------------------------------------------------------------------------- */

#define SIZE_CLASSES 6u /* one per doubling of the size; the last has no upper limit */
#define MAX_TRIAL_BYTES ((uint64_t)PM_LARGE_COPY_BYTES << (SIZE_CLASSES - 1))
#define REPEATS 3u        /* consecutive, because one method leaves the caches in a state that slows the next */
#define TRIAL_PERIOD 512u /* copies from one trial to the next */
#define SLICES_PER_THREAD 4u
#define MAX_SLICE_BYTES (2u << 20)
#define MIN_SLICE_BYTES (128u << 10)

typedef enum copy_method {
	PARALLEL_NONTEMPORAL,
	PARALLEL_PREFETCHED,
	PARALLEL_MEMCPY,
	MEMCPY,
	METHODS
} copy_method;

/* Threads share this without a lock. A race only spoils one trial. */
static struct size_class {
	uint32_t copies;
	uint64_t ns_per_mib[METHODS][REPEATS]; /* the times of the last trial */
} size_classes[SIZE_CLASSES];

typedef struct transfer {
	const uint8_t *from;
	uintptr_t to;
	copy_method method;
} transfer;

/* `to` is an address, so that slices begin on cache lines. */
static void copy_slice(void *context, uint64_t to, uint64_t bytes, bool is_caller) {
	const transfer *job = context;
	const uint8_t *from = job->from + (to - job->to);
	(void)is_caller;
	if (job->method == PARALLEL_NONTEMPORAL)
		pm_copy_nontemporal((uint8_t *)(uintptr_t)to, from, bytes);
	else if (job->method == PARALLEL_PREFETCHED)
		copy_prefetched((uint8_t *)(uintptr_t)to, from, bytes);
	else
		memcpy((void *)(uintptr_t)to, from, bytes);
}

static void copy_by(copy_method method, uint8_t *to, const uint8_t *from, uint64_t bytes) {
	if (method == MEMCPY) {
		memcpy(to, from, bytes);
		return;
	}
	uint64_t slice_bytes = MAX_SLICE_BYTES;
	while (slice_bytes > MIN_SLICE_BYTES && slice_bytes * SLICES_PER_THREAD * pm_parallel_threads() > bytes)
		slice_bytes /= 2;
	transfer job = {from, (uintptr_t)to, method};
	pm_parallel(job.to, job.to + bytes, slice_bytes, copy_slice, &job);
}

/* Not the minimum: on a busy machine, helper threads are fast only now and then. */
static uint64_t median(const uint64_t times[REPEATS]) {
	_Static_assert(REPEATS == 3, "the median of three");
	const uint64_t a = pm_load_relaxed(&times[0]), b = pm_load_relaxed(&times[1]), c = pm_load_relaxed(&times[2]);
	const uint64_t low = a < b ? a : b, high = a < b ? b : a;
	return c < low ? low : c > high ? high : c;
}

static copy_method fastest(const struct size_class *size) {
	copy_method best = 0;
	for (copy_method other = 1; other < METHODS; other++)
		if (median(size->ns_per_mib[other]) < median(size->ns_per_mib[best]))
			best = other;
	return best;
}

static void run_trial(struct size_class *size, uint32_t trial, uint8_t *to, const uint8_t *from, uint64_t bytes) {
	uint64_t start = pm_monotonic_ns();
	copy_by(trial / REPEATS, to, from, bytes);
	pm_store_relaxed(&size->ns_per_mib[trial / REPEATS][trial % REPEATS], ((pm_monotonic_ns() - start) << 20) / bytes);
}

void pm_copy_large(uint8_t *to, const uint8_t *from, uint64_t bytes) {
	uint32_t doublings = 63u - (uint32_t)__builtin_clzll(bytes / PM_LARGE_COPY_BYTES);
	struct size_class *size = &size_classes[doublings < SIZE_CLASSES ? doublings : SIZE_CLASSES - 1];
	/* A copy that exceeds the caches serves for several trials, so that it is not slow from start to end. */
	while (bytes > 0) {
		uint32_t trial = pm_add(&size->copies, 1) % TRIAL_PERIOD;
		uint64_t part = trial >= METHODS * REPEATS || bytes < 2 * MAX_TRIAL_BYTES ? bytes : MAX_TRIAL_BYTES;
		if (trial < METHODS * REPEATS)
			run_trial(size, trial, to, from, part);
		else
			copy_by(fastest(size), to, from, part);
		to += part, from += part, bytes -= part;
	}
}
