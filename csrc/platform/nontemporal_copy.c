#include "platform/nontemporal_copy.h"

#if defined(__x86_64__)
#include <immintrin.h>

#include "platform/processor.h"

#define STEP 128u               /* bytes copied per loop iteration: two cache lines */
#define PREFETCH_DISTANCE 1024u /* bytes to prefetch ahead; 10% faster than hardware prefetching alone */
#define ALIGNED 64u             /* destination alignment: one cache line */

static inline void prefetch_ahead(const uint8_t *from) {
	_mm_prefetch((const char *)((uintptr_t)from + PREFETCH_DISTANCE), _MM_HINT_NTA);
	_mm_prefetch((const char *)((uintptr_t)from + PREFETCH_DISTANCE + STEP / 2), _MM_HINT_NTA);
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
