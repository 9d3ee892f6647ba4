/* A key never exceeds its limit in any window, however many keys there are, and a rejected key is accepted again after
 * the reported delay. */
#include "support.h"

#include "object/structures/limits.h"
#include "segment/client.h"

#define WINDOW_MS 60u
#define KEYS (3 * PLASMID_LIMIT_GROUP_KEYS)
#define MOST 4096

static const char *name;
static plasmid_store *store;
static uint32_t structure;

static void open_limits(uint32_t groups) {
	plasmid_options options = {.capacity = 1u << 20};
	plasmid_structure made = {.bytes = groups * PLASMID_LIMIT_GROUP_BYTES};
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	memcpy(plasmid_exchange_of(store)->name, "\xffRcalls", 7);
	int32_t token = plasmid_structure_open(store, 7, &made);
	WELL(token);
	structure = (uint32_t)token;
}

static bool use(uint32_t key, uint32_t uses, uint32_t limit, uint32_t window_ms, plasmid_limited *limited) {
	memcpy(plasmid_exchange_of(store)->name, &key, sizeof key);
	int32_t r = plasmid_limit(store, structure, sizeof key, uses, limit, window_ms);
	WELL(r);
	memcpy(limited, plasmid_exchange_of(store), sizeof *limited);
	return r == 1;
}

static uint64_t now_ms(void) {
	struct timespec t;
	clock_gettime(CLOCK_MONOTONIC, &t);
	return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

/* One key, which is used alone. */
static void uses_fit_again_when_they_are_told(void) {
	const uint32_t long_ms = 3600000, short_ms = 50;
	plasmid_limited limited;
	for (uint32_t i = 0; i < 5; i++) {
		CHECK(use(1, 1, 5, long_ms, &limited));
		CHECK(limited.remaining == 4 - i);
	}
	CHECK(use(2, 5, 5, long_ms, &limited));
	CHECK(!use(1, 1, 5, long_ms, &limited));
	CHECK(limited.remaining == 0 && limited.retry_ms > 0 && limited.retry_ms <= long_ms);
	while (use(3, 1, 5, short_ms, &limited)) {
	}
	CHECK(limited.retry_ms > 0 && limited.retry_ms <= short_ms);
	wait_ms(limited.retry_ms);
	CHECK(use(3, 1, 5, short_ms, &limited));
}

/* The times of all counted uses of each key. */
static uint64_t times[KEYS][MOST];
static uint32_t counts[KEYS];

static void forgotten_keys_do_not_exceed_it(void) {
	uint64_t state = 5, end = now_ms() + 600, refused = 0;
	while (now_ms() < end) {
		/* Some keys are used far more often than others. */
		uint32_t key = roll(&state) % (roll(&state) % KEYS + 1), limit = key % 7 + 1;
		plasmid_limited limited;
		uint64_t before = now_ms();
		if (!use(key, 1, limit, WINDOW_MS, &limited)) {
			refused++;
			continue;
		}
		uint64_t after = now_ms();
		/* The counted use was between the two times. */
		uint32_t recent = 0;
		for (uint32_t i = counts[key]; i-- > 0 && times[key][i] + WINDOW_MS > after;)
			recent++;
		CHECK(recent < limit);
		CHECK(counts[key] < MOST);
		times[key][counts[key]++] = before;
	}
	CHECK(refused > 0);
	WELL(plasmid_check(store));
}

static void wrong_arguments_are_refused(void) {
	CHECK(plasmid_limit(store, structure, 4, 0, 5, 100) == PLASMID_E_INVALID);
	CHECK(plasmid_limit(store, structure, 4, 6, 5, 100) == PLASMID_E_INVALID);
	CHECK(plasmid_limit(store, structure, 4, 1, 5, 0) == PLASMID_E_INVALID);
	CHECK(plasmid_limit(store, structure, PLASMID_NAME_BYTES + 1, 1, 5, 100) == PLASMID_E_INVALID);
	CHECK(plasmid_limit(store, 9999, 4, 1, 5, 100) == PLASMID_E_INVALID);
}

int main(void) {
	void (*const tests[])(void) = {uses_fit_again_when_they_are_told, forgotten_keys_do_not_exceed_it,
	                               wrong_arguments_are_refused};
	for (size_t i = 0; i < sizeof tests / sizeof tests[0]; i++) {
		name = fresh_name();
		open_limits(1);
		tests[i]();
		WELL(plasmid_close(store));
		WELL(plasmid_destroy(DIRECTORY, name));
	}
	return 0;
}
