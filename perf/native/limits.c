/* Baselines that JavaScript cannot express: raw copies, the first touch of fresh pages, and a no-op FFI call. */
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>
#if defined(__x86_64__)
#include <emmintrin.h>
#endif

#define API __attribute__((visibility("default")))
#define PAGE 4096u

API int32_t limits_nothing(int32_t a, int32_t b, int32_t c, int32_t d) {
	return a + b + c + d;
}

/* ---- copies between resident pages ---------------------------------------------------------------- */

typedef struct span {
	uint8_t *to;
	const uint8_t *from;
	uint64_t bytes;
	bool is_streamed;
} span;

/* Copies with non-temporal stores if both pointers are 16-byte aligned; memcpy copies whatever remains. */
static void stream(uint8_t *to, const uint8_t *from, uint64_t bytes) {
	uint64_t at = 0;
#if defined(__x86_64__)
	if (((uintptr_t)to & 15) == 0 && ((uintptr_t)from & 15) == 0) {
		for (; at + 64 <= bytes; at += 64) {
			__m128i a = _mm_load_si128((const __m128i *)(from + at));
			__m128i b = _mm_load_si128((const __m128i *)(from + at + 16));
			__m128i c = _mm_load_si128((const __m128i *)(from + at + 32));
			__m128i d = _mm_load_si128((const __m128i *)(from + at + 48));
			_mm_stream_si128((__m128i *)(to + at), a);
			_mm_stream_si128((__m128i *)(to + at + 16), b);
			_mm_stream_si128((__m128i *)(to + at + 32), c);
			_mm_stream_si128((__m128i *)(to + at + 48), d);
		}
		_mm_sfence();
	}
#endif
	memcpy(to + at, from + at, bytes - at);
}

static void *copy_part(void *argument) {
	span *part = argument;
	if (part->is_streamed)
		stream(part->to, part->from, part->bytes);
	else
		memcpy(part->to, part->from, part->bytes);
	return NULL;
}

static void copy_on_all_cores(uint8_t *to, const uint8_t *from, uint64_t bytes, bool is_streamed) {
	cpu_set_t allowed;
	int cores = sched_getaffinity(0, sizeof allowed, &allowed) == 0 ? CPU_COUNT(&allowed) : 1, started = 0;
	const uint64_t share = bytes / (uint64_t)cores & ~63ull;
	pthread_t threads[CPU_SETSIZE];
	span parts[CPU_SETSIZE];
	for (; started < cores - 1; started++, to += share, from += share, bytes -= share) {
		parts[started] = (span){to, from, share, is_streamed};
		if (pthread_create(&threads[started], NULL, copy_part, &parts[started]) != 0)
			break;
	}
	copy_part(&(span){to, from, bytes, is_streamed});
	while (started > 0)
		pthread_join(threads[--started], NULL);
}

enum copy {
	COPY_MEMCPY,
	COPY_STREAM,
	COPY_ALL_CORES,
	COPY_STREAM_ALL_CORES
};

API void limits_copy(void *to, const void *from, uint64_t bytes, int32_t method) {
	if (method == COPY_MEMCPY)
		memcpy(to, from, bytes);
	else if (method == COPY_STREAM)
		stream(to, from, bytes);
	else
		copy_on_all_cores(to, from, bytes, method == COPY_STREAM_ALL_CORES);
}

/* ---- fresh pages ------------------------------------------------------------------------------------ */

static uint64_t now_ns(void) {
	struct timespec t;
	clock_gettime(CLOCK_MONOTONIC, &t);
	return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

/* Returns CLOCK_MONOTONIC, which all processes share, in ns. A double stays exact for months of uptime. */
API double limits_now(void) {
	return (double)now_ns();
}

/* Returns this thread's CPU time in ns. */
API double limits_thread_time(void) {
	struct timespec time;
	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
	return (double)time.tv_sec * 1e9 + (double)time.tv_nsec;
}

/* Returns the CPU time of all threads of a process in ns, or -1 if it has exited. */
API double limits_process_time(int pid) {
	clockid_t clock;
	struct timespec time;
	if (clock_getcpuclockid(pid, &clock) != 0 || clock_gettime(clock, &time) != 0)
		return -1;
	return (double)time.tv_sec * 1e9 + (double)time.tv_nsec;
}

/* Maps a temporary file at `path`, then touches each page once or copies `from` into it. Returns the ns spent touching
 * or copying, or a negative number on failure.
 */
API double limits_fresh(const char *path, const void *from, uint64_t bytes) {
	double elapsed = -1;
	int fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return elapsed;
	unlink(path);
	if (ftruncate(fd, (off_t)bytes) == 0) {
		volatile uint8_t *at = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
		if (at != MAP_FAILED) {
			uint64_t start = now_ns();
			if (from != NULL)
				memcpy((void *)at, from, bytes);
			else
				for (uint64_t i = 0; i < bytes; i += PAGE)
					at[i] = 1;
			elapsed = (double)(now_ns() - start);
			munmap((void *)at, bytes);
		}
	}
	close(fd);
	return elapsed;
}
