/* A store grows while other processes have views, drafts and waiting puts. Each of them finds all objects and uses the
 * new space. A crash during the resize, a corrupt capacity field and a later truncation have the same effects as in a
 * store that never grew. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "spilling.h"

#include "segment/settings/capacity.h"
#include "segment/layout/entry.h"

#define MIB (1u << 20)
#define LARGE (3 * MIB)

static plasmid_store *open_store(const char *name, uint64_t capacity) {
	plasmid_options options = {.capacity = capacity};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	return store;
}

static void end_store(plasmid_store *store, const char *name) {
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

/* Puts a pinned and named object with `bytes` of out-of-band data, all equal to `number`. */
static int32_t put(plasmid_store *store, uint32_t number, uint32_t bytes, plasmid_ref *ref) {
	char label[16];
	uint8_t *data = malloc(bytes);
	memset(data, (int)number, bytes);
	plasmid_span span = {.address = (uint64_t)(uintptr_t)data, .bytes = bytes};
	plasmid_item item = {.inband = (uint64_t)(uintptr_t)&number,
	                     .inband_bytes = 4,
	                     .buffers = (uint64_t)(uintptr_t)&span,
	                     .buffer_count = 1,
	                     .name = (uint64_t)(uintptr_t)label,
	                     .name_bytes = (uint32_t)snprintf(label, sizeof label, "n/%u", number),
	                     .flags = PLASMID_ITEM_PIN};
	int32_t r = plasmid_put_many(store, &item, 1);
	free(data);
	if (ref != NULL)
		*ref = item.ref;
	return r;
}

static const uint8_t *lease(plasmid_store *store, plasmid_ref ref) {
	WELL(plasmid_lease(store, REF(ref)));
	return (const uint8_t *)(uintptr_t)((const plasmid_buffer_row *)(uintptr_t)plasmid_exchange_of(store)->rows)->address;
}

static void all_equal(const uint8_t *bytes, uint32_t count, uint32_t number) {
	for (uint32_t i = 0; i < count; i++)
		CHECK(bytes[i] == (uint8_t)number);
}

static uint64_t length_of(const char *name) {
	char path[256];
	struct stat info;
	snprintf(path, sizeof path, "%s/%s.plasmid", DIRECTORY, name);
	CHECK(stat(path, &info) == 0);
	return (uint64_t)info.st_size;
}

/* Runs `what` in a separate process, and waits for it to exit normally. */
static void in_child(void (*what)(const char *name), const char *name) {
	int status;
	pid_t pid = fork();
	CHECK(pid >= 0);
	if (pid == 0) {
		what(name);
		_exit(0);
	}
	CHECK(waitpid(pid, &status, 0) == pid && status == 0);
}

/* ---- other processes ------------------------------------------------------------------------------- */

static void grow_and_put(const char *name) {
	plasmid_store *store = open_store(name, 0);
	WELL(plasmid_resize(store, 8 * MIB));
	WELL(put(store, 2, LARGE, NULL));
	WELL(put(store, 3, 100, NULL));
	WELL(plasmid_close(store));
}

/* The first calls of this process after the growth are those that take no lock. */
static void others_find_what_is_in_the_new_part(void) {
	const char *name = fresh_name();
	plasmid_store *store = open_store(name, MIB);
	plasmid_ref first;
	WELL(put(store, 1, 200000, &first));
	const uint8_t *view = lease(store, first);
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t) & (plasmid_span){.bytes = 100000}, .buffer_count = 1};
	int32_t draft = plasmid_create(store, &item);
	WELL(draft);
	CHECK(put(store, 9, LARGE, NULL) == PLASMID_E_STORE_FULL);
	in_child(grow_and_put, name);
	plasmid_exchange *exchange = plasmid_exchange_of(store);
	memcpy(exchange->name, "n/3", 3);
	CHECK(plasmid_peek_name(store, 3) > 100);
	const plasmid_ref small = exchange->ref;
	CHECK(plasmid_peek(store, REF(small)) > 100);
	memcpy(exchange->name, "n/2", 3);
	CHECK(plasmid_peek_name(store, 3) == PLASMID_E_LARGE);
	all_equal(lease(store, exchange->ref), LARGE, 2);
	all_equal(view, 200000, 1);
	WELL(plasmid_seal(store, (uint32_t)draft));
	WELL(put(store, 4, LARGE, NULL));
	CHECK(stats_of(store).capacity == 8 * MIB && stats_of(store).quarantined_total == 0);
	end_store(store, name);
}

/* A process reads an object beyond the old end of the heap before it has taken the lock again. */
static void reads_need_no_new_capacity(void) {
	const char *name = fresh_name();
	plasmid_store *store = open_store(name, MIB);
	plasmid_ref filler, small;
	WELL(put(store, 1, 900000, &filler));
	WELL(plasmid_resize(store, 8 * MIB));
	WELL(put(store, 2, 2 * MIB, NULL));
	WELL(put(store, 3, 20000, &small));
	pm_capacity_set(store->client, MIB); /* as in a process that has not taken the lock since */
	CHECK(plasmid_peek(store, REF(small)) > 20000);
	memcpy(plasmid_exchange_of(store)->name, "n/3", 3);
	CHECK(plasmid_peek_name(store, 3) > 20000);
	CHECK(pm_capacity(store->client) == MIB && store->client->super->damaged == 0);
	all_equal(lease(store, small), 20000, 3);
	CHECK(pm_capacity(store->client) == 8 * MIB);
	end_store(store, name);
}

/* ---- limits ---------------------------------------------------------------------------------------- */

static int32_t resize(plasmid_store *store, uint64_t bytes, uint64_t expected) {
	int32_t r = plasmid_resize(store, bytes);
	CHECK(stats_of(store).capacity == expected);
	return r;
}

static int32_t reopen(const char *name, uint64_t capacity) {
	plasmid_options options = {.capacity = capacity};
	plasmid_store *store;
	int32_t r = plasmid_open(DIRECTORY, name, &options, &store);
	if (r == 0)
		WELL(plasmid_close(store));
	return r;
}

static void reopen_with_any_size(const char *name) {
	CHECK(reopen(name, 0) == 0 && reopen(name, MIB) == 0 && reopen(name, 3 * MIB + 4096) == 0);
	CHECK(reopen(name, 2 * MIB) == PLASMID_E_CAPACITY);
}

static void sizes_have_limits(void) {
	const char *name = fresh_name();
	plasmid_store *store = open_store(name, MIB);
	uint32_t objects = stats_of(store).max_objects;
	CHECK(resize(store, 0, MIB) == PLASMID_E_INVALID && resize(store, MIB - 1, MIB) == PLASMID_E_INVALID);
	CHECK(resize(store, UINT64_MAX, MIB) == PLASMID_E_INVALID && resize(store, 128ull << 30, MIB) == PLASMID_E_CAPACITY);
	CHECK(resize(store, MIB, MIB) == 0 && resize(store, 2 * MIB, 2 * MIB) == 0);
	CHECK(stats_of(store).max_objects == 2 * objects);
	CHECK(resize(store, MIB, 2 * MIB) == PLASMID_E_CAPACITY);
	CHECK(resize(store, 3 * MIB + 1, 3 * MIB + 4096) == 0);
	CHECK(length_of(name) == stats_of(store).file);
	reopen_with_any_size(name);
	in_child(reopen_with_any_size, name);
	CHECK(resize(store, 64 * MIB, 64 * MIB) == 0 && stats_of(store).max_objects == 4 * objects);
	end_store(store, name);
}

/* More slots than before the growth are in use. */
static void the_table_grows_with_the_heap(void) {
	const char *name = fresh_name();
	plasmid_options options = {.capacity = MIB, .max_objects = 16};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	for (uint32_t i = 0; i < 16; i++)
		WELL(put(store, i, 10, NULL));
	CHECK(put(store, 16, 10, NULL) == PLASMID_E_TABLE_FULL);
	WELL(plasmid_resize(store, 8 * MIB));
	for (uint32_t i = 16; i < 64; i++)
		WELL(put(store, i, 10, NULL));
	CHECK(put(store, 64, 10, NULL) == PLASMID_E_TABLE_FULL);
	end_store(store, name);
}

/* A process with an address space limit has mapped only the heap's size at the time it opened the store. */
static void a_limited_process_prevents_growth(void) {
	const char *name = fresh_name();
	plasmid_store *store = open_store(name, MIB);
	WELL(plasmid_resize(store, 2 * MIB));
	WELL(put(store, 1, MIB, NULL));
	int ready[2];
	CHECK(pipe(ready) == 0);
	pid_t pid = fork();
	CHECK(pid >= 0);
	if (pid == 0) {
		CHECK(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0);
		struct rlimit limit;
		CHECK(getrlimit(RLIMIT_AS, &limit) == 0);
		limit.rlim_cur = 1ull << 46; /* no call fails because of it */
		CHECK(setrlimit(RLIMIT_AS, &limit) == 0);
		plasmid_store *own = open_store(name, 0);
		CHECK(own->client->size.heap_mapped == 2 * MIB);
		memcpy(plasmid_exchange_of(own)->name, "n/1", 3);
		CHECK(plasmid_peek_name(own, 3) == PLASMID_E_LARGE);
		all_equal(lease(own, plasmid_exchange_of(own)->ref), MIB, 1);
		CHECK(write(ready[1], "", 1) == 1);
		pause();
	}
	char byte;
	close(ready[1]); /* so that the read ends if the child fails */
	CHECK(read(ready[0], &byte, 1) == 1);
	CHECK(resize(store, 4 * MIB, 2 * MIB) == PLASMID_E_CAPACITY);
	CHECK(strstr(plasmid_detail(), "ulimit") != NULL);
	CHECK(kill(pid, SIGKILL) == 0 && waitpid(pid, NULL, 0) == pid);
	CHECK(resize(store, 4 * MIB, 4 * MIB) == 0);
	end_store(store, name);
}

static void limit_files(rlim_t bytes) {
	struct rlimit limit;
	CHECK(getrlimit(RLIMIT_FSIZE, &limit) == 0);
	limit.rlim_cur = bytes;
	CHECK(setrlimit(RLIMIT_FSIZE, &limit) == 0);
}

static void make_within_a_limit(const char *name) {
	limit_files(12 * MIB);
	plasmid_store *store = open_store(name, 4 * MIB);
	WELL(put(store, 1, LARGE, NULL));
	CHECK(resize(store, 8 * MIB, 4 * MIB) == PLASMID_E_CAPACITY);
	end_store(store, name);
}

/* The tables of a growable store would exceed this process's file size limit. */
static void a_limit_on_files_prevents_growth(void) {
	in_child(make_within_a_limit, fresh_name());
}

/* ---- damage ---------------------------------------------------------------------------------------- */

static void a_damaged_mark_is_corrected(void) {
	const char *name = fresh_name();
	plasmid_store *store = open_store(name, MIB);
	plasmid_ref ref;
	WELL(plasmid_resize(store, 8 * MIB));
	WELL(put(store, 1, LARGE, &ref));
	uint64_t *word = &store->client->super->capacity, right = *word;
	for (uint32_t bit = 0; bit < 64; bit++) {
		*word = right ^ 1ull << bit;
		CHECK(stats_of(store).capacity == 8 * MIB && *word == right);
		/* A process that opens the store knows only the initial capacity. */
		*word = right ^ 1ull << bit;
		pm_capacity_set(store->client, MIB);
		CHECK(stats_of(store).capacity == 8 * MIB && *word == right);
	}
	all_equal(lease(store, ref), LARGE, 1);
	end_store(store, name);
}

/* The mappings extend past the end of the file. A corrupt entry that points there loses only its own object. */
static void an_entry_behind_the_file_is_lost(void) {
	const char *name = fresh_name();
	plasmid_store *store = open_store(name, MIB);
	plasmid_ref refs[3];
	for (uint32_t i = 0; i < 3; i++)
		WELL(put(store, i, 1000, &refs[i]));
	for (uint32_t i = 0; i < 2; i++) {
		pm_entry *entry = pm_entry_at(store->client, refs[i].slot);
		entry->start = 5 * MIB / PM_MIN_GRANULE;
		entry->check = pm_entry_checksum(entry);
		memcpy(plasmid_exchange_of(store)->name, "n/1", 3);
		int32_t r = i == 0 ? plasmid_peek(store, REF(refs[i])) : plasmid_peek_name(store, 3);
		CHECK(r == PLASMID_E_CORRUPT || r == PLASMID_E_LOST || r == PLASMID_E_NOT_FOUND);
		while (plasmid_check(store) == PLASMID_E_CORRUPT)
			continue;
		CHECK(plasmid_peek(store, REF(refs[i])) == PLASMID_E_LOST);
	}
	CHECK(plasmid_peek(store, REF(refs[2])) > 1000 && stats_of(store).quarantined_total == 2);
	end_store(store, name);
}

/* A process died after extending the file, but before publishing the capacity. */
static void a_file_that_is_too_long_is_used(void) {
	const char *name = fresh_name();
	char path[256];
	plasmid_store *store = open_store(name, MIB);
	uint64_t length = stats_of(store).file;
	WELL(plasmid_close(store));
	snprintf(path, sizeof path, "%s/%s.plasmid", DIRECTORY, name);
	CHECK(truncate(path, (off_t)(length + 6 * MIB)) == 0);
	store = open_store(name, MIB);
	CHECK(resize(store, 2 * MIB, 2 * MIB) == 0 && length_of(name) == length + 6 * MIB);
	CHECK(resize(store, 8 * MIB, 8 * MIB) == 0 && length_of(name) == length + 7 * MIB);
	WELL(plasmid_close(store));
	CHECK(truncate(path, (off_t)(length + 6 * MIB)) == 0);
	CHECK(reopen(name, 0) == PLASMID_E_BAD_SEGMENT);
	WELL(plasmid_destroy(DIRECTORY, name));
}

/* Only the part that was added is missing. */
static void a_truncation_of_the_new_part_is_noticed(void) {
	const char *name = fresh_name();
	char path[256];
	plasmid_store *store = open_store(name, MIB);
	plasmid_ref ref;
	uint64_t length = stats_of(store).file;
	WELL(plasmid_resize(store, 8 * MIB));
	WELL(put(store, 1, LARGE, &ref));
	const volatile uint8_t *view = lease(store, ref);
	snprintf(path, sizeof path, "%s/%s.plasmid", DIRECTORY, name);
	CHECK(truncate(path, (off_t)length) == 0);
	CHECK(view[LARGE - 1] == 0);
	CHECK(put(store, 2, 10, NULL) == PLASMID_E_DESTROYED);
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

/* ---- objects on disk --------------------------------------------------------------------------------- */

/* An object that was larger than the heap stays in its file. Later ones of that size are in memory, and can be spilled. */
static void oversize_objects_stay_on_disk(void) {
	spilling s;
	const uint32_t words = CAPACITY / 2; /* twice the capacity */
	spilling_begin(&s, 1);
	plasmid_store *store = spilling_open(&s);
	plasmid_ref old = put_number(store, 1, words, 1, NULL, 0);
	CHECK(stats_of(store).spilled == 1);
	const uint8_t *view = lease(store, old);
	WELL(plasmid_resize(store, 8 * CAPACITY));
	WELL(plasmid_check(store));
	plasmid_ref fresh = put_number(store, 2, words, 1, &old, 1);
	CHECK(stats_of(store).spilled == 1 && stats_of(store).used > words * 4u);
	check_number(store, old, 1, words);
	WELL(plasmid_spill(store, 8 * CAPACITY));
	CHECK(stats_of(store).spilled == 2);
	WELL(plasmid_check(store));
	for (uint32_t turn = 0; turn < 3; turn++) {
		check_number(store, fresh, 2, words);
		WELL(plasmid_drain(store));
		WELL(plasmid_spill(store, 8 * CAPACITY));
		WELL(plasmid_compact(store));
	}
	WELL(plasmid_free(store, REF(old)));
	CHECK(*(const uint32_t *)(const void *)view == 2654435761u);
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	spilling_end(&s);
}

/* ---- all at once ------------------------------------------------------------------------------------- */

/* Puts, reads and resizes until it is killed. */
static void work(const char *name, uint32_t seed) {
	uint64_t random = seed;
	plasmid_store *store = open_store(name, MIB);
	for (uint32_t turn = 0;; turn++) {
		uint32_t bytes = roll(&random) % (roll(&random) % 8 == 0 ? 2 * MIB : 50000), number = roll(&random) % 200;
		uint8_t *data = malloc(bytes + 1);
		memset(data, (int)bytes, bytes + 1);
		plasmid_span span = {.address = (uint64_t)(uintptr_t)data, .bytes = bytes + 1};
		char label[16];
		plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span,
		                     .buffer_count = 1,
		                     .name = (uint64_t)(uintptr_t)label,
		                     .name_bytes = (uint32_t)snprintf(label, sizeof label, "%u", number),
		                     .flags = PLASMID_ITEM_REPLACE};
		int32_t r = plasmid_put_many(store, &item, 1);
		free(data);
		CHECK(r == 0 || r == PLASMID_E_STORE_FULL);
		if (r == 0) {
			const uint8_t *view = lease(store, item.ref);
			const plasmid_buffer_row *row = (const plasmid_buffer_row *)(uintptr_t)plasmid_exchange_of(store)->rows;
			uint64_t context = row->context;
			CHECK(view[0] == (uint8_t)bytes && view[bytes] == (uint8_t)bytes);
			if (context != 0)
				plasmid_release(NULL, (void *)(uintptr_t)context);
			WELL(plasmid_forget(store, item.token));
		}
		r = turn % 4 == 0 ? plasmid_resize(store, stats_of(store).capacity + 64 * 1024) : 0;
		CHECK(r == 0 || r == PLASMID_E_CAPACITY); /* another process was faster */
	}
}

static void killed_processes_harm_no_other(void) {
	const char *name = fresh_name();
	plasmid_store *store = open_store(name, MIB);
	pid_t pids[3];
	for (uint32_t turn = 0; turn < 12; turn++) {
		for (uint32_t i = 0; i < 3; i++) {
			pids[i] = fork();
			CHECK(pids[i] >= 0);
			if (pids[i] == 0) {
				CHECK(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0);
				work(name, turn * 3 + i);
			}
		}
		wait_ms(20 + turn * 5);
		for (uint32_t i = 0; i < 3; i++) {
			int status;
			CHECK(kill(pids[i], SIGKILL) == 0 && waitpid(pids[i], &status, 0) == pids[i]);
			CHECK(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
		}
		WELL(plasmid_reap(store));
		WELL(plasmid_check(store));
		CHECK(stats_of(store).quarantined_total == 0);
	}
	CHECK(stats_of(store).capacity > MIB);
	end_store(store, name);
}

int main(void) {
#ifdef __SANITIZE_THREAD__
	puts("skipped under the thread sanitizer, which does not support new threads after a fork");
	return 0;
#endif
	others_find_what_is_in_the_new_part();
	reads_need_no_new_capacity();
	sizes_have_limits();
	the_table_grows_with_the_heap();
	a_limited_process_prevents_growth();
	a_limit_on_files_prevents_growth();
	a_damaged_mark_is_corrected();
	an_entry_behind_the_file_is_lost();
	a_file_that_is_too_long_is_used();
	a_truncation_of_the_new_part_is_noticed();
	oversize_objects_stay_on_disk();
	killed_processes_harm_no_other();
	return 0;
}
