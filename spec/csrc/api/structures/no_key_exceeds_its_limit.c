/* A key never exceeds its limit in any window, however many keys there are, and a rejected key is accepted again after
 * the reported delay. */
#include "support.h"

#include "object/structures/limits.h"
#include "segment/client/client.h"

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
	int32_t r = take_uses(store, structure, sizeof key, uses, limit, window_ms);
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

/* ---- a limiter that grows, with some uses that lack its shards ---- */

#define MODEL_KEYS 600u
#define MODEL_LIMIT 20u
#define MODEL_WINDOW_MS 1400u
#define MODEL_STEP_MS 101u

typedef struct scenario {
	uint32_t keys;      /* the option */
	uint32_t bare_part; /* of 1000 requests, how many are made without the shards */
	bool is_full;       /* the store has room for only a small shard */
	bool is_exact;
} scenario;

/* The times of the last MODEL_LIMIT uses of each key, as a ring. */
static uint64_t latest[MODEL_KEYS][MODEL_LIMIT];
static uint32_t totals[MODEL_KEYS];

static uint32_t uses_since(uint32_t key, uint64_t time) {
	uint32_t count = 0;
	for (uint32_t i = 0; i < MODEL_LIMIT; i++)
		count += latest[key][i] > time;
	return count;
}

static void follow_the_model(const scenario *how, uint32_t overflow, const plasmid_limit_overflow *header) {
	/* Ahead of the real clock, so that no use seems to be from another thread's future. */
	uint64_t state = 7, now = now_ms() + 100000000, largest = 0;
	memset(latest, 0, sizeof latest);
	for (uint32_t i = 0, count = 10000 + scaled(50000); i < count; i++) {
		/* The number of keys rises and falls, and now and then everything expires. */
		const uint32_t range = i / 7000 % 2 == 0 ? MODEL_KEYS : 40, key = roll(&state) % (roll(&state) % range + 1);
		const uint32_t dice = roll(&state) % 100;
		const uint32_t action = dice == 0 ? PLASMID_LIMIT_RESET : dice < 10 ? PLASMID_LIMIT_PEEK : PLASMID_LIMIT_TAKE;
		const bool is_bare = roll(&state) % 1000 < how->bare_part;
		plasmid_limited limited;
		now += i % 25000 == 0 ? 2 * MODEL_WINDOW_MS : roll(&state) % 3 == 0;
		memcpy(plasmid_exchange_of(store)->name, &key, sizeof key);
		const int32_t r = plasmid_limit_use(store, structure, is_bare ? 0 : overflow, action, sizeof key, 1, MODEL_LIMIT,
		                                    MODEL_WINDOW_MS, how->keys, (double)now);
		WELL(r);
		memcpy(&limited, plasmid_exchange_of(store), sizeof limited);
		largest = header->bytes > largest ? header->bytes : largest;
		if (action == PLASMID_LIMIT_RESET) {
			memset(latest[key], 0, sizeof latest[key]);
			continue;
		}
		const uint32_t counted = r == 1 && action == PLASMID_LIMIT_TAKE, used = MODEL_LIMIT - limited.remaining - counted;
		CHECK(used >= uses_since(key, now - MODEL_WINDOW_MS));
		CHECK(!how->is_exact || used <= uses_since(key, now - MODEL_WINDOW_MS - MODEL_STEP_MS));
		CHECK(r == (used < MODEL_LIMIT));
		if (counted)
			latest[key][totals[key]++ % MODEL_LIMIT] = now;
	}
	CHECK(largest > 0 && (how->bare_part != 0 || (header->crowded == 0) == how->is_exact));
	WELL(plasmid_check(store));
}

static void growth_undercounts_no_key(void) {
	static const scenario scenarios[] = {
			{.is_exact = true}, {.keys = MODEL_KEYS, .is_exact = true}, {.keys = 100},     {.bare_part = 5},
			{.bare_part = 300}, {.keys = 100, .bare_part = 20},         {.is_full = true}, {.is_full = true, .bare_part = 5}};
	for (size_t i = 0; i < sizeof scenarios / sizeof scenarios[0]; i++) {
		WELL(plasmid_close(store));
		WELL(plasmid_destroy(DIRECTORY, name));
		open_limits(1);
		plasmid_structure overflow = {.bytes = sizeof(plasmid_limit_overflow), .references = 2};
		plasmid_structure ballast = {.bytes = 1000 << 10};
		memcpy(plasmid_exchange_of(store)->name, "\xffR+", 3);
		const int32_t token = plasmid_structure_open(store, 3, &overflow);
		WELL(token);
		if (scenarios[i].is_full)
			WELL(plasmid_structure_open(store, 2, &ballast));
		follow_the_model(&scenarios[i], (uint32_t)token, (const plasmid_limit_overflow *)(uintptr_t)overflow.at);
	}
}

static void wrong_arguments_are_refused(void) {
	CHECK(take_uses(store, structure, 4, 0, 5, 100) == PLASMID_E_INVALID);
	CHECK(take_uses(store, structure, 4, 6, 5, 100) == PLASMID_E_INVALID);
	CHECK(take_uses(store, structure, 4, 1, 5, 0) == PLASMID_E_INVALID);
	CHECK(take_uses(store, structure, PLASMID_NAME_BYTES + 1, 1, 5, 100) == PLASMID_E_INVALID);
	CHECK(plasmid_limit_use(store, structure, 0, 3, 4, 1, 5, 100, 0, 0) == PLASMID_E_INVALID);
	CHECK(plasmid_limit_use(store, structure, structure, 0, 4, 1, 5, 100, 0, 0) == PLASMID_E_INVALID);
	CHECK(take_uses(store, 9999, 4, 1, 5, 100) == PLASMID_E_INVALID);
}

int main(void) {
	void (*const tests[])(void) = {uses_fit_again_when_they_are_told, forgotten_keys_do_not_exceed_it,
	                               growth_undercounts_no_key, wrong_arguments_are_refused};
	for (size_t i = 0; i < sizeof tests / sizeof tests[0]; i++) {
		name = fresh_name();
		open_limits(1);
		tests[i]();
		WELL(plasmid_close(store));
		WELL(plasmid_destroy(DIRECTORY, name));
	}
	return 0;
}
