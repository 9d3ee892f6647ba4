/* The tables shrink to their last used rows, and everything that refers to a returned row still gets the right answer. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <sys/mount.h>

#include "allocated.h"

#define COUNT 6000u

static const char *name, *directory;
static plasmid_store *store;
static plasmid_ref refs[COUNT];
static uint64_t empty; /* the memory of a new store */

static void open_store(void) {
	WELL(plasmid_open(directory, name, &(plasmid_options){.capacity = 4 * MIB, .flags = PLASMID_OPEN_CHECKSUM}, &store));
	stop_housekeeping(store);
}

static void begin(void) {
	name = fresh_name();
	open_store();
	empty = allocated(store);
}

static void end(void) {
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(directory, name));
}

static void fill(uint32_t from) {
	for (uint32_t i = from; i < COUNT; i++) {
		char label[16];
		snprintf(label, sizeof label, "%u", i);
		refs[i] = put_zeros(store, 8, label, 0);
	}
}

static void free_from(uint32_t from) {
	for (uint32_t i = from; i < COUNT; i++)
		WELL(plasmid_free(store, REF(refs[i])));
}

static int32_t peek_name(plasmid_store *reader, uint32_t i) {
	return plasmid_peek_name(reader, (uint32_t)sprintf((char *)plasmid_exchange_of(reader)->name, "%u", i));
}

static bool is_missing(int32_t r) {
	return r == PLASMID_E_FREED || r == PLASMID_E_LOST || r == PLASMID_E_NOT_FOUND;
}

static uint32_t rows(void) {
	return store->client->super->entries_reserved;
}

static void sweep(void) {
	WELL(pm_housekeeping(store->client));
}

static void tables_shrink_at_the_second_sweep(void) {
	begin();
	fill(0);
	free_from(0);
	const uint64_t full = allocated(store);
	sweep();
	fill(0); /* rows that are reused between sweeps stay */
	free_from(0);
	sweep();
	CHECK(rows() > COUNT && full > empty + MIB);
	sweep();
	CHECK(allocated(store) < empty + MIB / 16);
	end();
}

static void names_and_versions_survive(void) {
	begin();
	fill(0);
	const uint32_t slot = refs[COUNT - 1].slot;
	const uint64_t word = pm_entry_at(store->client, slot)->word;
	free_from(400);
	const uint64_t before = allocated(store);
	CHECK(llabs(plasmid_trim_bytes(store) - (int64_t)(before - allocated(store))) < MIB / 8 && rows() == PM_FIRST_SLOTS);
	WELL(plasmid_check(store));
	for (uint32_t i = 0; i < COUNT; i++)
		CHECK(i < 400 ? peek_name(store, i) >= 0
		              : is_missing(peek_name(store, i)) && is_missing(plasmid_peek(store, REF(refs[i]))));
	fill(400);
	CHECK(pm_word_version(pm_entry_at(store->client, slot)->word) > pm_word_version(word));
	end();
}

static void a_replaced_object_moves_down(void) {
	begin();
	fill(0);
	free_from(0);
	for (int i = 0; i < 3; i++) {
		put_zeros(store, 8, "current", PLASMID_ITEM_REPLACE | PLASMID_ITEM_PIN_NAME);
		WELL(trim_store(store));
	}
	CHECK(rows() == PM_FIRST_SLOTS);
	end();
}

static void preallocated_entries_give_way(void) {
	static int32_t tokens[COUNT];
	begin();
	for (uint32_t round = 0; round < 2; round++) {
		for (uint32_t i = 0; i < COUNT; i++)
			WELL(tokens[i] = plasmid_put_small(store, 8));
		for (uint32_t i = 0; i < COUNT; i++)
			WELL(plasmid_forget(store, (uint32_t)tokens[i]));
		WELL(trim_store(store));
		CHECK(rows() == PM_FIRST_SLOTS);
	}
	end();
}

static void events_keep_their_slots(void) {
	begin();
	const int32_t subscription = plasmid_subscribe(store, 1u << PLASMID_KIND_SEAL, 0);
	WELL(subscription);
	fill(0);
	free_from(0);
	WELL(trim_store(store));
	WELL(plasmid_check(store));
	WELL(plasmid_unsubscribe(store, (uint32_t)subscription));
	WELL(trim_store(store));
	CHECK(rows() == PM_FIRST_SLOTS && allocated(store) < empty + MIB + MIB / 16);
	end();
}

static void a_server_learns_of_the_last_removals(void) {
	static plasmid_remote changes[256];
	uint32_t cursor[2] = {0}, highest = 0;
	begin();
	fill(0);
	free_from(0);
	memset(store->client->super->changed, 0xff, sizeof store->client->super->changed);
	WELL(trim_store(store));
	do {
		const int32_t count = plasmid_changes(store, cursor, changes, 256);
		WELL(count);
		highest = count > 0 ? changes[count - 1].ref.slot : highest;
	} while (cursor[0] != 0);
	CHECK(highest >= COUNT && rows() == PM_FIRST_SLOTS);
	end();
}

static uint32_t is_done;

static void *read_on(void *unused) {
	plasmid_store *reader;
	WELL(plasmid_open(directory, name, &(plasmid_options){0}, &reader));
	for (uint32_t i = 0; pm_load(&is_done) == 0; i = (i + 7) % COUNT) {
		const int32_t r = peek_name(reader, i);
		CHECK(r >= 0 || (i >= 100 && is_missing(r)));
		if (i % 64 == 0)
			WELL(trim_store(reader));
	}
	WELL(plasmid_close(reader));
	return unused;
}

static void tables_shrink_and_grow_under_a_reader(void) {
	pthread_t thread;
	begin();
	fill(0);
	CHECK(pthread_create(&thread, NULL, read_on, NULL) == 0);
	for (uint32_t round = 0; round < scaled(10); round++) {
		free_from(100);
		WELL(trim_store(store));
		fill(100);
	}
	pm_store(&is_done, 1);
	CHECK(pthread_join(thread, NULL) == 0);
	allocated(store);
	end();
}

/* Returns the descriptor of a file that takes all remaining space. */
static int fill_file_system(void) {
	static const char bytes[PM_PAGE];
	int file = open(directory, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
	CHECK(file >= 0);
	while (write(file, bytes, sizeof bytes) > 0)
		;
	CHECK(errno == ENOSPC);
	return file;
}

static void a_stale_reader_survives_a_full_file_system(void) {
	plasmid_stats stats;
	int to_child[2], from_child[2];
	/* The thread sanitizer requires the fork to come before any thread. */
	name = fresh_name();
	CHECK(pipe(to_child) == 0 && pipe(from_child) == 0);
	const pid_t pid = fork();
	if (pid == 0) {
		close(to_child[1]);
		CHECK(read(to_child[0], refs, 1) == 1);
		open_store();
		fill(0);
		CHECK(write(from_child[1], &refs[COUNT - 1], sizeof *refs) == sizeof *refs);
		_exit(0);
	}
	open_store();
	fill(0);
	free_from(0);
	WELL(trim_store(store));
	const int file = fill_file_system();
	const pm_client *client = store->client;
	/* Like a reader that was descheduled after it had checked the slot against the table's size. */
	for (uint32_t slot = 1; slot <= COUNT; slot++)
		CHECK(pm_state_of(pm_entry_at(client, slot)) == PLASMID_ABSENT && pm_load(&client->names[slot]) == 0);
	CHECK(client->refused == 0 && client->truncation.table_holes == 1);
	close(file);
	/* Another process reuses the rows before this one has taken the lock again. */
	CHECK(write(to_child[1], "", 1) == 1);
	int status;
	CHECK(waitpid(pid, &status, 0) == pid && status == 0 && read(from_child[0], refs, sizeof *refs) == sizeof *refs);
	WELL(plasmid_peek(store, REF(refs[0])));
	WELL(plasmid_stats_of(store, &stats));
	CHECK(stats.objects == COUNT && stats.recovered_total == 0);
	end();
}

static void on_a_small_file_system(void (*test)(void)) {
	static char path[64];
	snprintf(path, sizeof path, "/tmp/plasmid-tables-%d", (int)getpid());
	directory = path;
	CHECK(mkdir(path, 0700) == 0);
	const pid_t pid = fork();
	if (pid == 0) {
		if (unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 &&
		    mount("none", path, "tmpfs", 0, "size=8m,mode=0700") == 0)
			test();
		else
			fprintf(stderr, "no right to mount: one case skipped\n");
		_exit(0);
	}
	int status;
	CHECK(waitpid(pid, &status, 0) == pid && rmdir(path) == 0 && status == 0);
}

int main(void) {
	on_a_small_file_system(a_stale_reader_survives_a_full_file_system);
	directory = DIRECTORY;
	tables_shrink_at_the_second_sweep();
	names_and_versions_survive();
	a_replaced_object_moves_down();
	preallocated_entries_give_way();
	events_keep_their_slots();
	a_server_learns_of_the_last_removals();
	tables_shrink_and_grow_under_a_reader();
	return 0;
}
