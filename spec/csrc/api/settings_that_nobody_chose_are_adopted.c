/* A store adopts the settings that nobody chose. A process that is killed meanwhile harms nobody, and neither does a
 * corrupt record of the settings. Only debug builds have the failpoints. */
#include <signal.h>

#include "spilling.h"

#include "segment/settings/settings.h"

static plasmid_store *open_first(const spilling *s, uint64_t capacity) {
	const plasmid_options options = {.capacity = capacity, .flags = PLASMID_OPEN_DEFAULT_CAPACITY};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, s->name, &options, &store));
	stop_housekeeping(store);
	return store;
}

/* Starts a process that states the options once `go` is readable, and dies at `point` unless that is NULL. */
static pid_t start_adopter(spilling *s, const char *point, int go) {
	char byte;
	pid_t pid = fork();
	CHECK(pid >= 0);
	if (pid != 0)
		return pid;
	CHECK(read(go, &byte, 1) == 1);
	CHECK(point == NULL || plasmid_test_crash_at(point, 1) == 0);
	WELL(plasmid_close(spilling_open(s)));
	exit(0);
}

static void finish_adopter(pid_t pid, int go, bool is_killed) {
	int status;
	CHECK(write(go, "", 1) == 1 && waitpid(pid, &status, 0) == pid);
	CHECK(is_killed ? WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL : status == 0);
}

static void adopt_beside_a_client(uint64_t first_capacity, const char *point) {
	spilling s;
	int go[2];
	plasmid_ref refs[40];
	spilling_begin(&s, 1);
	s.options.max_objects = 100;
	CHECK(pipe(go) == 0);
	const pid_t first = start_adopter(&s, point, go[0]);
	plasmid_store *store = open_first(&s, first_capacity);
	refs[0] = put_number(store, 0, 30000, 1, NULL, 0);
	finish_adopter(first, go[1], point != NULL);
	WELL(plasmid_check(store));
	check_number(store, refs[0], 0, 30000);
	WELL(plasmid_close(spilling_open(&s))); /* finishes what the dead process began */
	for (uint32_t i = 1; i < 40; i++)
		refs[i] = put_number(store, i, 30000, 1, NULL, 0);
	const plasmid_stats stats = stats_of(store);
	CHECK(stats.capacity == CAPACITY && stats.max_objects == 100 && stats.spilled > 0);
	for (uint32_t i = 0; i < 40; i++)
		check_number(store, refs[i], i, 30000);
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	CHECK(close(go[0]) == 0 && close(go[1]) == 0);
	spilling_end(&s);
}

static int32_t try_on_disk(plasmid_store *store, uint32_t number, plasmid_ref *ref) {
	number_flags = PLASMID_ITEM_ON_DISK;
	const int32_t r = try_number(store, number, 30000, 0, NULL, 0, ref);
	number_flags = 0;
	return r;
}

/* One process dies at `point` while it prepares the overflow directory, or while it adopts spilling afterwards. */
static void adopt_after_overflow(const char *point, bool dies_overflowing) {
	spilling s, overflow;
	int go[2];
	uint32_t count = 0;
	plasmid_overflow_place place;
	plasmid_ref on_disk[10], refs[40];
	spilling_begin(&s, 2);
	spilling_begin(&overflow, 1);
	s.options.max_objects = 100;
	CHECK(pipe(go) == 0);
	const pid_t pid = dies_overflowing ? fork() : start_adopter(&s, point, go[0]);
	if (pid == 0) {
		char byte;
		CHECK(read(go[0], &byte, 1) == 1 && plasmid_test_crash_at(point, 1) == 0);
		exit(plasmid_overflow(open_first(&s, CAPACITY), overflow.folders[0], 1u << 20, 0));
	}
	plasmid_store *store = open_first(&s, CAPACITY);
	CHECK(plasmid_overflow_describe(store, &place) == PLASMID_OVERFLOW_UNPREPARED);
	if (dies_overflowing)
		finish_adopter(pid, go[1], true);
	CHECK(plasmid_overflow(store, overflow.folders[0], 1u << 20, 0) >= PLASMID_OVERFLOW_UNPREPARED);
	int32_t r;
	while ((r = try_on_disk(store, count, &on_disk[count])) >= 0)
		CHECK(++count < 10);
	CHECK(r == PLASMID_E_SPILL_LIMIT && count == 8 && spilling_files(&overflow, NULL) == 8);
	CHECK(plasmid_spills(store) == 0 && plasmid_spill(store, 1) == 0 && stats_of(store).spill_directories == 0);
	if (!dies_overflowing)
		finish_adopter(pid, go[1], point != NULL);
	WELL(plasmid_close(store));

	store = open_first(&s, CAPACITY);
	WELL(plasmid_check(store));
	check_number(store, on_disk[0], 0, 30000);
	WELL(plasmid_close(spilling_open(&s)));
	count--;
	WELL(plasmid_free(store, REF(on_disk[count]))); /* its row must not be reused for a spill file */
	for (uint32_t i = 0; i < 40; i++)
		refs[i] = put_number(store, i, 30000, 1, NULL, 0);
	WELL(plasmid_compact(store));
	CHECK(spilling_files(&overflow, NULL) == 7 && spilling_files(&s, NULL) > 0);
	for (uint32_t i = 0; i < 40; i++)
		check_number(store, refs[i], i, 30000);
	for (uint32_t i = 0; i < count; i++)
		check_number(store, on_disk[i], i, 30000);
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	CHECK(close(go[0]) == 0 && close(go[1]) == 0);
	spilling_end(&s);
	CHECK(rmdir(overflow.folders[0]) == 0);
}

static void a_corrupt_record_is_restored(void) {
	spilling s;
	spilling_begin(&s, 0);
	plasmid_store *store = open_first(&s, 4 * CAPACITY);
	WELL(plasmid_close(spilling_open(&s)));
	pm_superblock *super = store->client->super;
	const uint64_t word = pm_load(&super->settings);
	for (uint32_t bit = 0; bit < 64; bit++) {
		pm_store(&super->settings, word ^ 1ull << bit);
		CHECK(!pm_is_last_close(&store->client->plan, super));
		CHECK(stats_of(store).max_objects == 4096 && pm_load(&super->settings) == word);
	}
	WELL(plasmid_close(store));
	spilling_end(&s);
}

int main(void) {
	const char *const points[] = {NULL, "resize:published", "adopt:prepared", "adopt:published"};
	const size_t count = plasmid_test_crash_at("none", 0) == PLASMID_E_PLATFORM ? 1 : sizeof points / sizeof points[0];
	for (size_t i = 0; i < count; i++) {
		adopt_beside_a_client(CAPACITY / 2, points[i]);
		adopt_beside_a_client(CAPACITY * 4, points[i]);
	}
	const char *const later[] = {NULL, "adopt:withdrawn", "adopt:prepared", "adopt:published"};
	for (size_t i = 0; i < count; i++) {
		adopt_after_overflow(later[i], false);
		if (i >= 2)
			adopt_after_overflow(later[i], true);
	}
	a_corrupt_record_is_restored();
	return 0;
}
