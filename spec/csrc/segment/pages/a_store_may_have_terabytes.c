/* Stores above 64 GiB have larger granules. In each, one untouched draft fills the heap up to 128 GiB, and another up to its last few MiB.
 * Random calls then run in the space that remains, with eviction and spilling. The file stays sparse, because the test skips the reservation
 * of the drafts' pages. */
#include "api/store.h"
#include "object/lifecycle/create.h"
#include "recovery/repair.h"
#include "segment/lock/lock.h"
#include "spilling.h"
#include "worker.h"

#define MIB (1ull << 20)
#define GIB (1ull << 30)
#define TIB (1ull << 40)

static bool skips_reservations;

int __real_pm_file_reserve(int fd, uint64_t from, uint64_t to);
int __wrap_pm_file_reserve(int fd, uint64_t from, uint64_t to);
int __wrap_pm_file_reserve(int fd, uint64_t from, uint64_t to) {
	return skips_reservations ? 0 : __real_pm_file_reserve(fd, from, to);
}

bool __real_pm_bulk_reserve(pm_client *client, uint64_t from, uint64_t to, uint64_t object_bytes);
bool __wrap_pm_bulk_reserve(pm_client *client, uint64_t from, uint64_t to, uint64_t object_bytes);
bool __wrap_pm_bulk_reserve(pm_client *client, uint64_t from, uint64_t to, uint64_t object_bytes) {
	return skips_reservations || __real_pm_bulk_reserve(client, from, to, object_bytes);
}

/* A total of 0 means that the file system's size is unknown. */
int __wrap_pm_file_space(int fd, uint64_t *total, uint64_t *available);
int __wrap_pm_file_space(int fd, uint64_t *total, uint64_t *available) {
	(void)fd;
	*total = *available = 0;
	return 0;
}

static bool is_sparse(const pm_client *client) {
	struct stat info;
	return stat(client->file.path, &info) == 0 && (uint64_t)info.st_blocks * 512 < 256 * MIB;
}

static void occupy(pm_client *client, uint64_t bytes) {
	const plasmid_span span = {.bytes = bytes - PM_PAGE};
	const plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
	pm_object_layout layout;
	uint32_t slot;
	bool locked;
	WELL(pm_object_layout_of(client, &item, &layout));
	skips_reservations = true;
	WELL(pm_lock(client));
	WELL(pm_create_begin(client, &item, &layout, 0, &slot, &locked));
	pm_unlock(client);
	skips_reservations = false;
	CHECK(is_sparse(client));
}

static void rebuild(pm_client *client) {
	WELL(pm_lock(client));
	WELL(pm_repair(client));
	pm_unlock(client);
}

/* Puts a large object with a name, and checks that it lies at or above `min`. */
static plasmid_ref put_above(plasmid_store *store, uint32_t number, uint64_t min) {
	plasmid_ref ref;
	WELL(try_number(store, number, 10000 + number, 1, NULL, 0, &ref));
	uint64_t at = pm_to_bytes(store->client, pm_entry_at(store->client, ref.slot)->start);
	CHECK(at >= min && at % PM_PAGE == 0);
	return ref;
}

static void work(plasmid_store *store, uint64_t seed) {
	worker w;
	worker_begin(&w, store, seed);
	for (uint32_t i = 0; i < scaled(6000); i++)
		worker_step(&w);
	WELL(plasmid_check(store));
	rebuild(store->client);
	worker_end(&w);
}

static void works_with(uint64_t capacity, uint64_t granule) {
	spilling s;
	plasmid_store *store;
	plasmid_stats stats;
	spilling_begin(&s, 1);
	s.options.capacity = capacity;
	s.options.flags = PLASMID_OPEN_CHECKSUM;
	int32_t r = plasmid_open(DIRECTORY, s.name, &s.options, &store);
	if (r == PLASMID_E_NO_MEMORY) {
		printf("this process has too few addresses for a store of %llu GiB\n", (unsigned long long)(capacity / GIB));
		CHECK(rmdir(s.folders[0]) == 0);
		return;
	}
	WELL(r);
	stop_housekeeping(store);
	pm_client *client = store->client;
	CHECK(pm_to_bytes(client, 1) == granule);
	occupy(client, GIB); /* if the pages were reserved after all, this fails before the machine runs out of memory */
	occupy(client, 127 * GIB);
	plasmid_ref first = put_above(store, 1, 128 * GIB - PM_PAGE);
	occupy(client, capacity - 128 * GIB - 4 * MIB);
	plasmid_ref last = put_above(store, 2, capacity - 5 * MIB);

	/* These are more than the remaining space. */
	plasmid_ref spilled[128];
	for (uint32_t i = 0; i < 128; i++)
		WELL(try_number(store, 3 + i, 10000 + 37 * i, 1, &first, 1, &spilled[i]));
	work(store, capacity);
	for (uint32_t i = 0; i < 128; i++)
		check_number(store, spilled[i], 3 + i, 10000 + 37 * i);
	WELL(plasmid_stats_of(store, &stats));
	CHECK(stats.capacity == capacity && stats.used > capacity - 5 * MIB && stats.used <= capacity);
	CHECK(stats.spilled_total > 0 && stats.restored_total > 0 && stats.quarantined_total == 0);

	if (capacity < PM_MAX_CAPACITY) {
		WELL(plasmid_resize(store, 2 * capacity));
		occupy(client, capacity - MIB);
		work(store, capacity + 1);
	}
	CHECK(plasmid_resize(store, PM_MAX_CAPACITY + 1) == PLASMID_E_INVALID);
	check_number(store, first, 1, 10001);
	check_number(store, last, 2, 10002);
	WELL(plasmid_check(store));
	CHECK(is_sparse(client));
	WELL(plasmid_close(store));
	spilling_end(&s);
}

static uint64_t granule_of(uint64_t capacity) {
	const char *name = fresh_name();
	plasmid_options options = {.capacity = capacity, .max_objects = 16};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	uint64_t granule = pm_to_bytes(store->client, 1);
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
	return granule;
}

int main(void) {
	CHECK(granule_of(MIB) == 64 && granule_of(64 * GIB) == 64 && granule_of(64 * GIB + 1) == 128);
	works_with(200 * GIB, 256);
	works_with(TIB + 12 * PM_PAGE, 2048);
	works_with(4 * TIB, 4096);
	works_with(8 * TIB, 4096);
	return 0;
}
