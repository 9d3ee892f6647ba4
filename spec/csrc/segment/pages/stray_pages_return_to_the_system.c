/* A process is killed at each system call with which it reserves or punches pages. The statistics then report what the
 * file really has, and a trim or a sweep returns it. Pages that a live process is about to record are left alone. */
#include <linux/falloc.h>
#include <pthread.h>
#include <signal.h>

#include "allocated.h"

static const char *name;
static plasmid_store *store;
static uint32_t calls_left;              /* the process is killed at this call of fallocate, if it is not 0 */
static void *(*after_reserving)(void *); /* runs on another thread, once */

int __real_fallocate(int fd, int mode, off_t at, off_t bytes);
int __wrap_fallocate(int fd, int mode, off_t at, off_t bytes);
int __wrap_fallocate(int fd, int mode, off_t at, off_t bytes) {
	const bool punches = (mode & FALLOC_FL_PUNCH_HOLE) != 0, dies = calls_left != 0 && --calls_left == 0;
	int r = dies && punches ? 0 : __real_fallocate(fd, mode, at, bytes);
	if (dies)
		kill(getpid(), SIGKILL);
	void *(*hook)(void *) = punches ? NULL : after_reserving;
	if (hook != NULL) {
		after_reserving = NULL;
		pthread_t thread;
		CHECK(pthread_create(&thread, NULL, hook, NULL) == 0 && pthread_join(thread, NULL) == 0);
	}
	return r;
}

static void open_store(void) {
	WELL(plasmid_open(DIRECTORY, name, &(plasmid_options){.capacity = 64 * MIB}, &store));
	stop_housekeeping(store);
}

static void end(void) {
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

static void put_and_free(uint64_t bytes) {
	const plasmid_ref ref = put_zeros(store, bytes, NULL, 0);
	WELL(plasmid_free(store, REF(ref)));
}

static void use_the_heap(void) {
	const plasmid_ref first = put_zeros(store, 3 * MIB, NULL, 0), last = put_zeros(store, 2 * MIB, NULL, 0);
	WELL(plasmid_free(store, REF(first)));
	WELL(trim_store(store));
	put_and_free(3 * MIB - 65536);
	WELL(plasmid_free(store, REF(last)));
	WELL(trim_store(store));
}

static void use_the_tables(void) {
	static plasmid_ref refs[4200];
	const uint32_t calls = calls_left;
	calls_left = 0; /* the first steps are too small to notice */
	for (uint32_t i = 0; i < 4200; i++) {
		calls_left = i == 4000 ? calls : calls_left;
		refs[i] = put_zeros(store, 8, NULL, 0);
	}
	for (uint32_t i = 0; i < 4200; i++)
		WELL(plasmid_free(store, REF(refs[i])));
	WELL(trim_store(store));
}

/* Returns false if the child ran to its end. */
static bool is_killed_at(uint32_t call, void (*work)(void)) {
	int status;
	pid_t pid = fork();
	CHECK(pid >= 0);
	if (pid == 0) {
		open_store();
		calls_left = call;
		work();
		_exit(0);
	}
	CHECK(waitpid(pid, &status, 0) == pid && (status == 0 || (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL)));
	return status != 0;
}

static void free_all(void) {
	static plasmid_object_row rows[64];
	for (uint32_t cursor = 1; cursor != 0;) {
		const int32_t count = list_objects(store, cursor, rows, 64, &cursor);
		WELL(count);
		for (int32_t i = 0; i < count; i++)
			WELL(plasmid_free(store, REF(rows[i].ref)));
	}
}

static void a_death_leaves_no_pages(void (*work)(void), uint32_t stride) {
	for (uint32_t call = 1, killed = 1; killed; call += stride) {
		name = fresh_name();
		killed = is_killed_at(call, work);
		CHECK(killed || call > 1);
		open_store();
		free_all();
		const uint64_t before = allocated(store);
		if (call % 2 == 0) {
			const int64_t bytes = plasmid_trim_bytes(store);
			CHECK(llabs(bytes - (int64_t)(before - allocated(store))) <= 64 * store->client->plan.page);
		} else {
			WELL(pm_housekeeping(store->client));
			WELL(pm_housekeeping(store->client));
		}
		CHECK(allocated(store) < 3 * MIB / 4);
		end();
	}
}

static void *trim_finds_nothing(void *unused) {
	CHECK(allocated(store) > MIB && plasmid_trim_bytes(store) == 0);
	return unused;
}

static void a_reservation_in_progress_stays(void) {
	name = fresh_name();
	open_store();
	after_reserving = trim_finds_nothing;
	put_and_free(MIB / 2);
	CHECK(after_reserving == NULL);
	end();
}

static void pages_that_a_stale_reader_touched_return(void) {
	name = fresh_name();
	open_store();
	const plasmid_ref first = put_zeros(store, 3 * MIB, NULL, 0);
	put_zeros(store, 65536, NULL, 0);
	WELL(plasmid_free(store, REF(first)));
	WELL(trim_store(store));
	const uint64_t before = allocated(store);
	for (uint64_t at = 0; at < 2 * MIB; at += PM_PAGE)
		(void)((const volatile uint8_t *)store->client->heap_peek)[at];
	CHECK(allocated(store) == before + 2 * MIB);
	WELL(trim_store(store));
	CHECK(allocated(store) == before);
	end();
}

int main(void) {
	a_death_leaves_no_pages(use_the_heap, 1);
	a_death_leaves_no_pages(use_the_tables, scaled(100) == 100 ? 1 : 7);
	a_reservation_in_progress_stays();
	pages_that_a_stale_reader_touched_return();
	return 0;
}
