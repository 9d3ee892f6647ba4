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
	a_corrupt_record_is_restored();
	return 0;
}
