/* Threads with stores of their own lease the same objects, and ranges of their views, and write to some of them. Each new
 * view shows the sealed bytes, and no other thread's write ever appears in it. Idle mappings are reused, and go away. */
#include <pthread.h>
#include <stdbool.h>

#include "support.h"

#define THREADS 4u
#define BYTES PLASMID_MAPPED_BYTES
#define STEP (BYTES / 4)

typedef struct view {
	volatile uint8_t *at;
	uint64_t context;
} view;

static char name[64]; /* fresh_name reuses its buffer */
static plasmid_ref refs[2];

/* For the thread sanitizer see a_write_through_a_view_stays_private.c. */
__attribute__((no_sanitize("thread"), noinline)) static void fill(view v, uint8_t value) {
	for (uint32_t at = 0; at < BYTES; at += STEP)
		v.at[at] = value;
}

__attribute__((no_sanitize("thread"), noinline)) static bool shows(view v, uint8_t value) {
	for (uint32_t at = 0; at < BYTES; at += STEP)
		if (v.at[at] != value)
			return false;
	return true;
}

static plasmid_store *open_store(void) {
	plasmid_options options = {.capacity = 8u << 20, .flags = PLASMID_OPEN_SEPARATE_READS};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	return store;
}

static plasmid_ref put(plasmid_store *store, uint32_t count, uint8_t value) {
	static uint8_t bytes[BYTES];
	memset(bytes, value, count);
	plasmid_span span = {.address = (uint64_t)(uintptr_t)bytes, .bytes = count};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1, .flags = PLASMID_ITEM_PIN};
	WELL(plasmid_put_many(store, &item, 1));
	return item.ref;
}

static view get(plasmid_store *store, plasmid_ref ref, bool must_copy) {
	WELL(plasmid_lease(store, REF(ref)));
	const plasmid_exchange *exchange = plasmid_exchange_of(store);
	const plasmid_buffer_row *row = (const plasmid_buffer_row *)(uintptr_t)exchange->rows;
	CHECK(exchange->must_copy == must_copy);
	return (view){.at = (volatile uint8_t *)(uintptr_t)row->address, .context = row->context};
}

static view range_of(view v) {
	double out[2];
	CHECK(plasmid_lease_range((double)v.context, (const void *)(uintptr_t)v.at, BYTES, out) == 1);
	return (view){.at = (volatile uint8_t *)(uintptr_t)out[0], .context = (uint64_t)out[1]};
}

static void let_go(view v) {
	plasmid_release(NULL, (void *)(uintptr_t)v.context);
}

static void *read_and_write(void *argument) {
	const uint8_t own = (uint8_t)(100 + (uintptr_t)argument);
	plasmid_store *store = open_store();
	for (uint32_t round = 0; round < scaled(1000) + 12; round++) {
		const uint8_t sealed = (uint8_t)(1 + round % 2);
		const view first = get(store, refs[round % 2], false), views[2] = {first, range_of(first)};
		CHECK(shows(views[0], sealed) && shows(views[1], sealed));
		if (round % 3 < 2)
			fill(views[round % 3], own);
		for (uint32_t i = 0; i < 2; i++) {
			CHECK(shows(views[i], i == round % 3 ? own : sealed));
			let_go(views[i]);
		}
	}
	WELL(plasmid_close(store));
	return NULL;
}

static uint32_t mappings(void) {
	char line[512];
	uint32_t count = 0;
	FILE *maps = fopen("/proc/self/maps", "r");
	CHECK(maps != NULL);
	while (fgets(line, sizeof line, maps) != NULL)
		count += strstr(line, DIRECTORY) != NULL;
	fclose(maps);
	return count;
}

static void a_small_object_is_copied_while_it_is_in_use(plasmid_store *store) {
	const plasmid_ref ref = put(store, BYTES / 2, 7);
	const view first = get(store, ref, false), second = get(store, ref, true);
	CHECK(first.at != second.at && second.at[0] == 7);
	let_go(first);
	const view third = get(store, ref, false);
	CHECK(third.at == first.at);
	let_go(second);
	let_go(third);
}

static void an_unwritten_mapping_is_reused(plasmid_store *store) {
	const view first = get(store, refs[0], false);
	const uint32_t before = mappings();
	for (uint32_t i = 0; i < 100; i++)
		let_go(get(store, refs[0], false));
	CHECK(mappings() <= before + 1);
	let_go(first);
}

int main(void) {
	pthread_t threads[THREADS];
	snprintf(name, sizeof name, "%s", fresh_name());
	plasmid_store *store = open_store();
	for (uint8_t i = 0; i < 2; i++)
		refs[i] = put(store, BYTES, i + 1);
	const uint32_t before = mappings();
	a_small_object_is_copied_while_it_is_in_use(store);
	an_unwritten_mapping_is_reused(store);
	for (uintptr_t i = 0; i < THREADS; i++)
		CHECK(pthread_create(&threads[i], NULL, read_and_write, (void *)i) == 0);
	for (uint32_t i = 0; i < THREADS; i++)
		pthread_join(threads[i], NULL);
	WELL(plasmid_drain(store));
	plasmid_stats stats;
	WELL(plasmid_stats_of(store, &stats));
	CHECK(stats.leases == 0);
	for (uint32_t waits = 0; mappings() > before; waits++) {
		CHECK(waits < 3000);
		usleep(10000);
	}
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
	return 0;
}
