/* Free pages go back to the system once they have been idle between two sweeps, wherever they are in the heap. Space
 * that is reused keeps its pages, allocations prefer it, and a hole that cannot be filled is an error, not a signal. */
#include <errno.h>
#include <linux/falloc.h>
#include <stdbool.h>

#include "allocated.h"

#include "segment/pages/chunk_map.h"

static const char *name;
static plasmid_store *store;
static bool is_full; /* the file system has no space */
static uint32_t reservations;

int __real_fallocate(int fd, int mode, off_t at, off_t bytes);
int __wrap_fallocate(int fd, int mode, off_t at, off_t bytes);
int __wrap_fallocate(int fd, int mode, off_t at, off_t bytes) {
	bool reserves = (mode & FALLOC_FL_PUNCH_HOLE) == 0;
	reservations += reserves;
	errno = ENOSPC;
	return reserves && is_full ? -1 : __real_fallocate(fd, mode, at, bytes);
}

/* Page faults also allocate, and cannot be made to fail. The core uses them only where the file system reports space. */
int __real_pm_file_space(int fd, uint64_t *total, uint64_t *available);
int __wrap_pm_file_space(int fd, uint64_t *total, uint64_t *available);
int __wrap_pm_file_space(int fd, uint64_t *total, uint64_t *available) {
	const int r = __real_pm_file_space(fd, total, available);
	if (is_full)
		*available = 0;
	return r;
}

static void begin(void) {
	name = fresh_name();
	WELL(plasmid_open(DIRECTORY, name, &(plasmid_options){.capacity = 64 * MIB}, &store));
	stop_housekeeping(store);
}

static void end(void) {
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

static int32_t try_put(uint32_t bytes, uint8_t value, plasmid_ref *ref) {
	static uint8_t data[4 * MIB];
	memset(data, value, bytes);
	plasmid_span span = {.address = (uint64_t)(uintptr_t)data, .bytes = bytes};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
	int32_t r = plasmid_put_many(store, &item, 1);
	*ref = item.ref;
	return r;
}

static plasmid_ref put(uint32_t bytes, uint8_t value) {
	plasmid_ref ref;
	WELL(try_put(bytes, value, &ref));
	return ref;
}

static void check_bytes(plasmid_ref ref, uint8_t value) {
	WELL(plasmid_lease(store, REF(ref)));
	const plasmid_buffer_row *row = (const plasmid_buffer_row *)(uintptr_t)plasmid_exchange_of(store)->rows;
	const uint8_t *view = (const uint8_t *)(uintptr_t)row->address;
	CHECK(view[0] == value && memcmp(view, view + 1, row->bytes - 1) == 0);
	plasmid_release(NULL, (void *)(uintptr_t)row->context);
	WELL(plasmid_drain(store));
}

/* Returns the heap's memory, and checks that the statistics agree with the file system. */
static uint64_t resident(void) {
	plasmid_stats stats;
	WELL(plasmid_stats_of(store, &stats));
	allocated(store);
	return stats.committed;
}

static void sweep(void) {
	WELL(pm_housekeeping(store->client));
}

/* Leaves 32 MiB free in front of the returned object of 4 MiB. */
static plasmid_ref leave_gap(void) {
	plasmid_ref refs[9];
	for (uint8_t i = 0; i < 9; i++)
		refs[i] = put(4 * MIB, i);
	for (int i = 0; i < 8; i++)
		WELL(plasmid_free(store, REF(refs[i])));
	return refs[8];
}

static void chunks_cover_every_heap(void) {
	for (uint32_t chunk = 0; chunk < PM_CHUNKS; chunk++)
		CHECK(pm_chunk_of(pm_chunk_start(chunk)) == chunk && pm_chunk_of(pm_chunk_start(chunk + 1) - 1) == chunk);
	CHECK(pm_chunk_start(PM_CHUNKS) == PM_MAX_GRANULES);
	CHECK(pm_chunks_touching(0, UINT32_MAX).end == PM_CHUNKS);
}

static void idle_pages_go_at_the_second_sweep(void) {
	begin();
	plasmid_ref last = leave_gap();
	uint64_t before = resident();
	sweep();
	CHECK(resident() == before);
	sweep();
	CHECK(resident() < 5 * MIB);
	check_bytes(last, 8);
	check_bytes(put(4 * MIB, 9), 9);
	CHECK(resident() < 9 * MIB);
	end();
}

static void trim_reports_what_it_returns(void) {
	begin();
	plasmid_ref last = leave_gap();
	uint64_t before = resident();
	CHECK((uint64_t)plasmid_trim_bytes(store) == before - resident() && resident() < 5 * MIB);
	CHECK(plasmid_trim_bytes(store) == 0);
	WELL(plasmid_free(store, REF(last)));
	before = resident();
	CHECK((uint64_t)plasmid_trim_bytes(store) == before && resident() == 0);
	end();
}

static void a_steady_loop_keeps_its_pages(void) {
	begin();
	plasmid_ref last = leave_gap();
	WELL(trim_store(store));
	for (uint8_t i = 0; i < 24; i++) {
		if (i == 6) {
			CHECK(reservations > 0);
			reservations = 0;
		}
		plasmid_ref next = put(4 * MIB, i);
		WELL(plasmid_free(store, REF(last)));
		last = next;
		if (i % 2 == 0)
			sweep();
	}
	CHECK(reservations == 0 && resident() < 13 * MIB);
	end();
}

static void a_full_file_system_leaves_the_pages_that_exist(void) {
	begin();
	plasmid_ref small = put(MIB, 1), refs[3], ref;
	put(MIB, 2);
	for (int i = 0; i < 3; i++)
		refs[i] = put(4 * MIB, 3);
	WELL(plasmid_free(store, REF(small)));
	WELL(trim_store(store));
	WELL(plasmid_free(store, REF(refs[1])));
	is_full = true;
	for (int i = 0; i < 200; i++) /* the best fit for these is the hole */
		put(10000, 4);
	CHECK(try_put(3 * MIB, 5, &ref) == PLASMID_E_NO_SPACE);
	check_bytes(put(MIB / 2, 6), 6);
	is_full = false;
	check_bytes(put(3 * MIB, 5), 5);
	resident();
	end();
}

static void random_work_loses_no_byte(void) {
	plasmid_ref refs[40] = {0};
	uint64_t state = 1;
	begin();
	for (uint32_t step = 0; step < scaled(2000) + 200; step++) {
		uint32_t i = roll(&state) % 40, dice = roll(&state) % 20;
		if (dice == 0) {
			WELL(trim_store(store));
		} else if (dice < 3) {
			sweep();
		} else if (refs[i].slot == 0) {
			refs[i] = put(1 + roll(&state) % (dice < 10 ? 20000 : MIB), (uint8_t)(i + 1));
		} else {
			check_bytes(refs[i], (uint8_t)(i + 1));
			WELL(plasmid_free(store, REF(refs[i])));
			refs[i].slot = 0;
		}
		resident();
	}
	end();
}

int main(void) {
	chunks_cover_every_heap();
	idle_pages_go_at_the_second_sweep();
	trim_reports_what_it_returns();
	a_steady_loop_keeps_its_pages();
	a_full_file_system_leaves_the_pages_that_exist();
	random_work_loses_no_byte();
	return 0;
}
