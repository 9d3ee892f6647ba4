/* The first client of a large store visits none of its slots if the last one closed it or exited. In every other case it
 * checks them all. */
#include <fcntl.h>
#include <sys/stat.h>

#include "no_housekeeping.h"
#include "puppets.h"
#include "segment/lock/lock.h"

#define OBJECTS 17000u
#define SECTION 2048u

static struct {
	uint32_t checks, reaped_slots;
} * shared;

static const char *name;
static plasmid_store *store;
static uint64_t boot = 1;
static bool stops_after_check;

int32_t __real_pm_repair_file(pm_client *client);
int32_t __wrap_pm_repair_file(pm_client *client);
int32_t __wrap_pm_repair_file(pm_client *client) {
	shared->checks++;
	return __real_pm_repair_file(client);
}

bool __real_pm_holder_clear(pm_client *client, uint32_t slot, uint32_t record);
bool __wrap_pm_holder_clear(pm_client *client, uint32_t slot, uint32_t record);
bool __wrap_pm_holder_clear(pm_client *client, uint32_t slot, uint32_t record) {
	shared->reaped_slots++;
	return __real_pm_holder_clear(client, slot, record);
}

void __real_pm_lock_release(pm_client *client);
void __wrap_pm_lock_release(pm_client *client);
void __wrap_pm_lock_release(pm_client *client) {
	__real_pm_lock_release(client);
	if (stops_after_check)
		raise(SIGSTOP);
}

uint64_t __wrap_pm_boot_id(void);
uint64_t __wrap_pm_boot_id(void) {
	return boot;
}

static int64_t attach(void) {
	plasmid_options options = {.capacity = 4u << 20, .max_objects = 2 * OBJECTS};
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	stop_housekeeping(store);
	return 0;
}

static int64_t fill(void) {
	static plasmid_item items[OBJECTS];
	static char names[OBJECTS][8];
	static uint8_t payload[PM_LARGE_BYTES];
	static plasmid_span span;
	span = (plasmid_span){.address = (uint64_t)(uintptr_t)payload, .bytes = sizeof payload};
	for (uint32_t i = 0; i < OBJECTS; i++)
		items[i] = (plasmid_item){.name = (uint64_t)(uintptr_t)names[i],
		                          .name_bytes = (uint32_t)snprintf(names[i], sizeof names[i], "n%u", i),
		                          .buffers = (uint64_t)(uintptr_t)&span,
		                          .buffer_count = i % 8000 == 0};
	return plasmid_put_many(store, items, OBJECTS);
}

static int64_t lease(const char *of) {
	plasmid_exchange *exchange = plasmid_exchange_of(store);
	WELL(plasmid_find(store, (uint32_t)sprintf((char *)exchange->name, "%s", of)));
	const plasmid_ref ref = exchange->ref;
	WELL(plasmid_lease(store, REF(ref)));
	return 0;
}

static int64_t lease_one(void) {
	return lease("n8000");
}

static int64_t lease_another(void) {
	return lease("n16000");
}

static int64_t close_store(void) {
	return plasmid_close(store);
}

static int64_t exit_process(void) {
	quick_exit(0);
}

/* Returns the number of rebuilds so far. Leases of a client that was reaped would fail the check. */
static int64_t verify(void) {
	WELL(plasmid_verify(store));
	CHECK(store->client->super->names == OBJECTS && store->client->super->evictable == OBJECTS);
	return store->client->super->recovered;
}

static int64_t attach_and_stop(void) {
	stops_after_check = true;
	return attach();
}

/* As 0.3 does, which leaves no mark. */
static int64_t free_record(void) {
	pm_store(&store->client->records[store->client->slot].state, PM_CLIENT_FREE);
	return 0;
}

static puppet opened(uint32_t checks) {
	shared->checks = shared->reaped_slots = 0;
	puppet child = puppet_start();
	puppet_call(child, attach);
	CHECK(shared->checks == checks);
	return child;
}

static void exits(puppet child) {
	puppet_begin(child, exit_process);
	CHECK(puppet_join(child) == 0);
}

static void closes(puppet child) {
	CHECK(puppet_call(child, close_store) == 0);
	puppet_kill(child);
}

static int open_file(void) {
	char path[256];
	snprintf(path, sizeof path, "%s/%s.plasmid", DIRECTORY, name);
	int fd = open(path, O_RDWR);
	CHECK(fd >= 0);
	return fd;
}

static void it_is_clean_after_a_close_or_an_exit(void) {
	puppet child = opened(0);
	CHECK(shared->reaped_slots == 0);
	puppet_call(child, lease_one);
	CHECK(puppet_call(child, close_store) == 0);
	exits(child);

	child = opened(0);
	CHECK(shared->reaped_slots == SECTION && puppet_call(child, verify) == 0);
	/* What it held at its first close is out of date. */
	puppet_call(child, lease_one);
	CHECK(puppet_call(child, close_store) == 0);
	puppet_call(child, attach);
	puppet_call(child, lease_another);
	exits(child);

	child = opened(0);
	CHECK(puppet_call(child, verify) == 0);
	closes(child);
}

static void only_the_last_client_counts(void) {
	puppet first = opened(0), second = opened(0);
	puppet_kill(second);
	closes(first);
	first = opened(0);
	second = opened(0);
	closes(first);
	puppet_kill(second);
	closes(opened(1));
}

static void an_older_release_leaves_it_unclean(void) {
	puppet child = opened(0);
	puppet_call(child, free_record);
	puppet_kill(child);
	closes(opened(1));
}

static void a_reboot_leaves_it_unclean(void) {
	boot = 0;
	closes(opened(1));
	closes(opened(1));
	boot = 2;
	closes(opened(1));
	boot = 3;
	closes(opened(1));
}

static void processes_that_start_together_check_once(void) {
	int status;
	puppet_kill(opened(0));
	shared->checks = 0;
	puppet first = puppet_start();
	puppet_begin(first, attach_and_stop);
	CHECK(waitpid(first.pid, &status, WUNTRACED) == first.pid && WIFSTOPPED(status) && shared->checks == 1);
	puppet second = opened(0);
	puppet_kill(first);
	closes(second);
}

static void a_write_to_the_file_is_repaired(void) {
	pm_superblock super;
	struct stat info;
	const uint32_t wrong = 12345;
	int fd = open_file();
	CHECK(pread(fd, &super, sizeof super, 0) == sizeof super);
	const uint64_t at = super.plan.entries_at + 9000 * sizeof(pm_entry) + offsetof(pm_entry, list_next);
	/* File times may be as coarse as the scheduler's tick. */
	do
		CHECK(pwrite(fd, &wrong, sizeof wrong, (off_t)at) == sizeof wrong && fstat(fd, &info) == 0);
	while ((uint64_t)info.st_ctim.tv_sec * 1000000000u + (uint64_t)info.st_ctim.tv_nsec <= super.clean_ns);
	close(fd);
	puppet child = opened(1);
	CHECK(puppet_call(child, verify) == 1);
	closes(child);
}

static void a_flipped_bit_in_the_superblock_is_repaired(void) {
	int fd = open_file();
	pm_superblock *super = mmap(NULL, sizeof *super, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	CHECK(super != MAP_FAILED);
	super->oldest ^= 4;
	super->clean_ns = UINT64_MAX; /* a flip leaves the file's time alone */
	munmap(super, sizeof *super);
	close(fd);
	puppet child = opened(1);
	CHECK(puppet_call(child, verify) == 2);
	closes(child);
}

int main(void) {
	shared = shared_memory(sizeof *shared);
	name = fresh_name();
	closes(opened(1));
	puppet child = opened(1); /* a small store is always checked */
	CHECK(puppet_call(child, fill) == 0);
	closes(child);
	it_is_clean_after_a_close_or_an_exit();
	only_the_last_client_counts();
	an_older_release_leaves_it_unclean();
	a_reboot_leaves_it_unclean();
	processes_that_start_together_check_once();
	a_write_to_the_file_is_repaired();
	a_flipped_bit_in_the_superblock_is_repaired();
	WELL(plasmid_destroy(DIRECTORY, name));
	return 0;
}
