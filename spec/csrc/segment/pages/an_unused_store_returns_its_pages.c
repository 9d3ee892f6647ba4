/* Pages return although no process stays long enough to sweep, and although one stays after the store was destroyed. */
#include <signal.h>
#include <sys/prctl.h>

#include "allocated.h"

#include "platform/time/clock.h"
#include "segment/wait/waiters.h"

static const char *name;
static plasmid_store *store;
static int file; /* the store's, for measuring */

static void open_store(void) {
	WELL(plasmid_open(DIRECTORY, name, &(plasmid_options){.capacity = 64 * MIB}, &store));
}

static void begin(void) {
	name = fresh_name();
	open_store();
	char path[64];
	snprintf(path, sizeof path, "/proc/self/fd/%d", store->client->file.fd);
	file = pm_file_open(PM_WORKING_DIRECTORY, path, 0);
	CHECK(file >= 0);
}

static void end(void) {
	close(file);
	WELL(plasmid_destroy(DIRECTORY, name));
}

/* Runs a short program, which puts nothing if `mib` is 0. Returns the store's memory afterwards, in MiB. */
static uint64_t publish(uint32_t mib, bool is_sweep_due, bool closes) {
	int status;
	const pid_t pid = fork();
	if (pid == 0) {
		open_store();
		stop_housekeeping(store);
		if (mib != 0)
			put_zeros(store, mib * MIB - 65536, "version", PLASMID_ITEM_REPLACE | PLASMID_ITEM_PIN_NAME);
		pm_store(&store->client->super->chunks.swept_ms, (uint32_t)pm_monotonic_ms() - is_sweep_due * PM_SWEEP_INTERVAL_MS);
		if (closes)
			WELL(plasmid_close(store));
		exit(0);
	}
	CHECK(waitpid(pid, &status, 0) == pid && status == 0);
	return allocated_in(file) / MIB;
}

static void the_last_client_returns_what_a_successor_does_not_need(bool closes) {
	begin();
	WELL(plasmid_close(store));
	for (uint32_t mib = 10; mib <= 14; mib += 2)
		publish(mib, false, closes);
	CHECK(publish(1, false, closes) <= 2);
	end();
}

static void equal_versions_keep_their_pages_while_they_come(void) {
	begin();
	WELL(plasmid_close(store));
	publish(8, false, true);
	for (int i = 0; i < 3; i++)
		CHECK(publish(8, true, true) == 16);
	CHECK(publish(0, true, true) == 8);
	end();
}

static void overlapping_programs_share_the_sweeps(void) {
	int status;
	begin();
	WELL(plasmid_close(store));
	const pid_t neighbour = fork();
	if (neighbour == 0) {
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		open_store();
		stop_housekeeping(store);
		raise(SIGSTOP);
		_exit(0);
	}
	CHECK(waitpid(neighbour, &status, WUNTRACED) == neighbour && WIFSTOPPED(status));
	publish(16, false, true);
	CHECK(publish(1, false, true) > 16 && publish(0, true, true) > 16 && publish(0, true, true) <= 2);
	CHECK(kill(neighbour, SIGKILL) == 0 && waitpid(neighbour, &status, 0) == neighbour);
	end();
}

static void a_destroyed_store_keeps_only_its_views(bool closes) {
	static uint8_t bytes[MIB];
	begin();
	put_zeros(store, 8 * MIB, "pinned", PLASMID_ITEM_PIN);
	memset(bytes, 7, sizeof bytes);
	plasmid_span span = {.address = (uint64_t)(uintptr_t)bytes, .bytes = sizeof bytes};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
	WELL(plasmid_put_many(store, &item, 1));
	put_zeros(store, 8 * MIB, NULL, 0);
	WELL(plasmid_lease(store, REF(item.ref)));
	const plasmid_buffer_row row = *(const plasmid_buffer_row *)(uintptr_t)plasmid_exchange_of(store)->rows;
	pm_client *client = store->client;
	pm_store(&client->notifier.clear_ms, 1); /* skips the delay */
	if (closes)
		WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
	for (uint32_t waited = 0; pm_load(&client->notifier.clear_ms) != UINT64_MAX; waited++) {
		CHECK(waited < 60000);
		pm_notifier_wake(client);
		wait_ms(1);
	}
	CHECK(allocated_in(file) < 2 * MIB && memcmp((const void *)(uintptr_t)row.address, bytes, sizeof bytes) == 0);
	plasmid_release(NULL, (void *)(uintptr_t)row.context);
	if (!closes)
		WELL(plasmid_close(store));
	close(file);
}

int main(void) {
	the_last_client_returns_what_a_successor_does_not_need(true);
	the_last_client_returns_what_a_successor_does_not_need(false);
	equal_versions_keep_their_pages_while_they_come();
	overlapping_programs_share_the_sweeps();
	a_destroyed_store_keeps_only_its_views(false);
	a_destroyed_store_keeps_only_its_views(true);
	return 0;
}
