/* Large objects ask for huge pages, outside the lock. If the kernel refuses or is slow, or if they are turned off, the
 * store works as it does without them, and stops asking. */
#include <errno.h>
#include <sys/wait.h>

#include "allocated.h"

#include "platform/memory/huge_pages.h"

#define COLLAPSE 25
#define TICK_NS 1000u
#define PUTS 120u /* of 1 MiB, which grow the heap by 56 huge pages */

static plasmid_store *store;
static const char *disabled_file = "none", *disabled_text;
static uint32_t collapses, delay_ms;
static int refusal;
static __thread uint64_t now_ns; /* the simulated time, or 0 to use the real clock */

/* The core times its calls, and would take a preempted one for a slow one. */
int __real_clock_gettime(clockid_t clock, struct timespec *time);
int __wrap_clock_gettime(clockid_t clock, struct timespec *time);
int __wrap_clock_gettime(clockid_t clock, struct timespec *time) {
	if (clock != CLOCK_MONOTONIC || now_ns == 0)
		return __real_clock_gettime(clock, time);
	now_ns += TICK_NS;
	*time = (struct timespec){.tv_sec = (time_t)(now_ns / 1000000000u), .tv_nsec = (long)(now_ns % 1000000000u)};
	return 0;
}

bool __real_pm_huge_page_allocate(void *at, enum pm_huge_purpose purpose);
bool __wrap_pm_huge_page_allocate(void *at, enum pm_huge_purpose purpose);
bool __wrap_pm_huge_page_allocate(void *at, enum pm_huge_purpose purpose) {
	now_ns = TICK_NS;
	const bool is_huge = __real_pm_huge_page_allocate(at, purpose);
	now_ns = 0;
	return is_huge;
}

/* The kernel is not asked, so that the result does not depend on the machine. */
int __real_madvise(void *at, size_t bytes, int advice);
int __wrap_madvise(void *at, size_t bytes, int advice);
int __wrap_madvise(void *at, size_t bytes, int advice) {
	if (advice != COLLAPSE)
		return __real_madvise(at, bytes, advice);
	const pm_client *client = store->client;
	CHECK(((const uint8_t *)at - client->base) % (2 * MIB) == 0 && bytes == 2 * MIB);
	CHECK(pm_load(&client->records[client->slot].reserving) == 1); /* set only while the lock is released */
	collapses++;
	now_ns += delay_ms * 1000000ull;
	errno = refusal;
	return refusal == 0 ? 0 : -1;
}

bool __wrap_pm_memory_faults_huge(void *at);
bool __wrap_pm_memory_faults_huge(void *at) {
	(void)at;
	return false;
}

char *__real_pm_file_read_text(const char *path, char *text, size_t capacity);
char *__wrap_pm_file_read_text(const char *path, char *text, size_t capacity);
char *__wrap_pm_file_read_text(const char *path, char *text, size_t capacity) {
	const char *file = strstr(path, "transparent_hugepage/");
	if (file == NULL)
		return __real_pm_file_read_text(path, text, capacity);
	file = strchr(file, '/') + 1;
	const char *usual = strcmp(file, "hpage_pmd_size") == 0  ? "2097152\n"
	                    : strcmp(file, "shmem_enabled") == 0 ? "always advise [never] deny\n"
	                                                         : "always [madvise] never\n";
	return strcpy(text, strcmp(file, disabled_file) == 0 ? disabled_text : usual);
}

/* Returns how many huge pages the puts asked for. */
static uint32_t put(uint32_t count, uint32_t bytes) {
	static uint8_t data[8 * MIB];
	const char *name = fresh_name();
	WELL(plasmid_set_copy_threads(1));
	WELL(plasmid_open(DIRECTORY, name, &(plasmid_options){.capacity = 128 * MIB}, &store));
	stop_housekeeping(store);
	collapses = 0;
	for (uint32_t i = 0; i < count; i++) {
		data[0] = data[bytes - 1] = (uint8_t)(i + 1);
		plasmid_span span = {.address = (uint64_t)(uintptr_t)data, .bytes = bytes};
		plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
		WELL(plasmid_put_many(store, &item, 1));
		WELL(plasmid_lease(store, REF(item.ref)));
		const plasmid_buffer_row *row = (const plasmid_buffer_row *)(uintptr_t)plasmid_exchange_of(store)->rows;
		const uint8_t *view = (const uint8_t *)(uintptr_t)row->address;
		CHECK(view[0] == data[0] && view[bytes - 1] == data[0]);
		plasmid_release(NULL, (void *)(uintptr_t)row->context);
	}
	allocated(store);
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
	return collapses;
}

static void asks_where_it_pays(void) {
	CHECK(put(15, MIB) == 0);
	CHECK(put(300, 65536) == 0);
	CHECK(put(1, 8 * MIB) >= 3);
	CHECK(put(PUTS, MIB) >= 50);
}

static void backs_off(void) {
	CHECK(put(PUTS, MIB) == 4);
	/* Large objects accept slower calls, so they keep a record of their own. */
	CHECK(put(12, 8 * MIB) == 4);
}

static void recovers(void) {
	CHECK(put(24, MIB) == 3);
	refusal = 0;
	CHECK(put(PUTS, MIB) >= 20);
}

static void never_asks(void) {
	CHECK(put(3, 8 * MIB) == 0);
}

/* A process reads the settings once, and remembers refusals. */
static void in_new_process(void (*test)(void)) {
	int status;
	const pid_t child = fork();
	if (child == 0) {
		test();
		_exit(0);
	}
	CHECK(waitpid(child, &status, 0) == child && status == 0);
}

static void never_asks_if(const char *file, const char *text) {
	disabled_file = file, disabled_text = text;
	in_new_process(never_asks);
	disabled_file = "none";
}

int main(void) {
	unsetenv("PLASMID_HUGE_PAGES");
	in_new_process(asks_where_it_pays);
	refusal = EINVAL;
	in_new_process(backs_off);
	refusal = ENOMEM;
	in_new_process(recovers);
	refusal = 0, delay_ms = 20;
	in_new_process(backs_off);
	never_asks_if("enabled", "always madvise [never]\n");
	never_asks_if("shmem_enabled", "always advise never [deny]\n");
	never_asks_if("hpage_pmd_size", "536870912\n");
	never_asks_if("hpage_pmd_size", "");
	setenv("PLASMID_HUGE_PAGES", "0", 1);
	in_new_process(never_asks);
	return 0;
}
