/* The first system call of an operation fails, then the second, and so on until none fails. Each runs with each possible error. After every
 * failure, the error has a code, the checker finds no fault, and a retry succeeds. No descriptor and no mapping is left. */
#include "injector.h"
#include "lanes.h"
#include "leftovers.h"

#include <sys/resource.h>

#include "object/table/tombstones.h"
#include "segment/client/client.h"
#include "platform/cpu/atomic.h"

#define MAX_CALLS 300u

static plasmid_store *store;
static char name[64];
static plasmid_options options;
static uint32_t failures, survived;

static int32_t open_store(void) {
	return plasmid_open(DIRECTORY, name, &options, &store);
}

static uint32_t descriptors(void) {
	return entries_in("/proc/self/fd", "");
}

static int32_t put(uint32_t bytes, uint32_t flags) {
	static uint8_t data[2u << 20];
	plasmid_item item = {.inband = (uint64_t)(uintptr_t)data, .inband_bytes = bytes, .flags = flags};
	int32_t r = plasmid_put_many(store, &item, 1);
	if (r == 0)
		WELL(plasmid_forget(store, item.token));
	return r;
}

static int32_t do_put_small(void) {
	int32_t token = plasmid_put_small(store, 100);
	if (token > 0)
		WELL(plasmid_forget(store, (uint32_t)token));
	return token < 0 ? token : 0;
}

static int32_t do_put(void) {
	return put(200000, 0);
}

/* Each put needs more space than the heap has committed, so the heap grows each time. */
static int32_t do_grow(void) {
	return put(1500000, PLASMID_ITEM_PIN);
}

/* Puts more objects than the table has reserved entries. */
static int32_t do_fill_table(void) {
	int32_t r = 0;
	for (uint32_t i = 0; i < 1200 && r == 0; i++)
		r = put(10, PLASMID_ITEM_PIN);
	return r;
}

static int32_t do_draft(void) {
	plasmid_span span = {.bytes = 100000};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
	int32_t draft = plasmid_create(store, &item);
	if (draft < 0)
		return draft;
	int32_t token = plasmid_seal(store, (uint32_t)draft);
	if (token < 0)
		WELL(plasmid_abort(store, (uint32_t)draft));
	else
		WELL(plasmid_forget(store, (uint32_t)token));
	plasmid_release(NULL, (void *)(uintptr_t)item.context);
	return token < 0 ? token : 0;
}

static int32_t do_wait(void) {
	memcpy(plasmid_exchange_of(store)->name, "n", 1);
	int32_t r = plasmid_block_name(store, 1, 1);
	return r == PLASMID_E_TIMED_OUT ? 0 : r;
}

static int32_t do_trim(void) {
	int32_t r = trim_store(store);
	return r < 0 ? r : 0;
}

static int32_t do_resize(void) {
	plasmid_stats stats;
	int32_t r = plasmid_stats_of(store, &stats);
	return r != 0 ? r : plasmid_resize(store, stats.capacity + 4096);
}

static int32_t do_check(void) {
	return plasmid_check(store);
}

static int32_t do_lease(void) {
	memcpy(plasmid_exchange_of(store)->name, "large", 5);
	WELL(plasmid_find(store, 5));
	plasmid_ref ref = plasmid_exchange_of(store)->ref;
	int32_t r = plasmid_lease(store, REF(ref));
	if (r == 0) {
		const plasmid_buffer_row *rows = (const plasmid_buffer_row *)(uintptr_t)plasmid_exchange_of(store)->rows;
		plasmid_release(NULL, (void *)(uintptr_t)rows[0].context);
	}
	return r;
}

static void prepare(void) {
	options = (plasmid_options){.capacity = 16u << 20, .max_objects = 8192, .max_clients = 4};
	WELL(open_store());
	static uint8_t bytes[70000];
	plasmid_span span = {.address = (uint64_t)(uintptr_t)bytes, .bytes = sizeof bytes};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span,
	                     .buffer_count = 1,
	                     .name = (uint64_t)(uintptr_t) "large",
	                     .name_bytes = 5,
	                     .flags = PLASMID_ITEM_PIN};
	WELL(plasmid_put_many(store, &item, 1));
}

/* Repeats an operation until no call fails. An operation may succeed in spite of a failed call. */
static void fail_each_call_of(const char *what, int32_t (*operation)(void), int error) {
	uint32_t nth = 1;
	for (;; nth++) {
		CHECK(nth < MAX_CALLS);
		arm(nth, error);
		int32_t r = operation();
		if (!disarm()) {
			WELL(r);
			break;
		}
		failures++;
		survived += r >= 0;
		if (r < 0)
			CHECK(plasmid_error_name(r) != NULL && plasmid_detail()[0] != 0);
		WELL(plasmid_check(store));
		WELL(do_put_small());
	}
	if (getenv("PLASMID_TEST_SAY") != NULL)
		printf("%s, %s: %u calls\n", what, strerror(error), nth - 1);
}

/* Creates a store or opens the existing one, and closes it. The close must leave no descriptor and no mapping. */
static void fail_each_call_of_open(bool fresh, int error) {
	uint32_t files = 0, maps = 0;
	for (uint32_t nth = 0;; nth++) {
		CHECK(nth < MAX_CALLS);
		if (fresh)
			plasmid_destroy(DIRECTORY, name);
		arm(nth, error);
		int32_t r = open_store();
		bool met = disarm();
		if (r == 0) {
			WELL(do_put_small());
			WELL(plasmid_check(store));
			arm(met ? 0 : nth, error);
			int32_t closed = plasmid_close(store);
			disarm();
			WELL(closed);
		}
		/* In the first round, no call fails, and the process creates everything that it needs only once. */
		if (nth == 0) {
			files = descriptors();
			maps = mappings_of(DIRECTORY);
		} else if (!met) {
			break;
		}
		failures += met;
		survived += met && r == 0;
		CHECK(descriptors() == files && mappings_of(DIRECTORY) == maps);
	}
}

/* After any failure, such as too few descriptors, a store with the last-close lifetime leaves no file behind. */
static void an_open_that_fails_leaves_no_store(void) {
	struct rlimit before, few;
	CHECK(getrlimit(RLIMIT_NOFILE, &before) == 0);
	options.flags = PLASMID_OPEN_LAST_CLOSE;
	for (uint32_t free = 0; free < 12; free++) {
		strcpy(name, fresh_name());
		few = (struct rlimit){.rlim_cur = descriptors() - 1 + free, .rlim_max = before.rlim_max};
		CHECK(setrlimit(RLIMIT_NOFILE, &few) == 0);
		int32_t r = open_store();
		CHECK(free != 0 || r != 0);
		if (r == 0)
			WELL(plasmid_close(store));
		CHECK(setrlimit(RLIMIT_NOFILE, &before) == 0);
		CHECK(entries_in(DIRECTORY, name) == 0);
		CHECK(free != 11 || r == 0);
	}
	for (uint32_t nth = 1, met = 1; met != 0; nth++) {
		strcpy(name, fresh_name());
		arm(nth, EMFILE);
		int32_t r = open_store();
		met = disarm();
		if (r == 0)
			WELL(plasmid_close(store));
		CHECK(entries_in(DIRECTORY, name) == 0);
	}
	options.flags = 0;
}

/* The first free in a lane allocates that lane's table of tombstones. */
static void a_free_needs_no_space(void) {
	uint32_t without_table = 0;
	for (uint32_t nth = 1, met = 1; met != 0; nth++) {
		plasmid_item item = {0};
		strcpy(name, fresh_name());
		prepare();
		WELL(plasmid_put_many(store, &item, 1));
		WELL(plasmid_forget(store, item.token));
		use_lane(store);
		arm(nth, ENOSPC);
		WELL(plasmid_free(store, REF(item.ref)));
		met = disarm();
		CHECK(met || pm_lane_has_tombstones(store->client, 0));
		without_table += !pm_lane_has_tombstones(store->client, 0);
		CHECK(plasmid_peek(store, REF(item.ref)) == PLASMID_E_FREED);
		WELL(plasmid_close(store));
		WELL(plasmid_destroy(DIRECTORY, name));
	}
	CHECK(without_table > 0);
}

/* The shell that runs the test may leak descriptors. They would leave gaps, and the test limits the highest descriptor
 * number. */
static void close_leaked_descriptors(void) {
	DIR *folder = opendir("/proc/self/fd");
	CHECK(folder != NULL);
	for (const struct dirent *at = readdir(folder); at != NULL; at = readdir(folder)) {
		int fd = atoi(at->d_name);
		if (fd > STDERR_FILENO && fd != dirfd(folder))
			close(fd);
	}
	closedir(folder);
}

static const struct {
	const char *what;
	int32_t (*operation)(void);
} OPERATIONS[] = {
		{"put small", do_put_small}, {"put", do_put},      {"grow", do_grow}, {"fill the table", do_fill_table},
		{"draft", do_draft},         {"wait", do_wait},    {"trim", do_trim}, {"check", do_check},
		{"lease", do_lease},         {"resize", do_resize}};

static const int ERRORS[] = {ENOSPC, ENOMEM, EMFILE, EINTR};

int main(void) {
#ifdef PLASMID_DEBUG_CHECK
	printf("the checker that follows each call would fail, too: in the other builds\n");
	return 0;
#endif
	close_leaked_descriptors();
	for (size_t i = 0; i < sizeof ERRORS / sizeof ERRORS[0]; i++) {
		strcpy(name, fresh_name());
		prepare();
		for (size_t k = 0; k < sizeof OPERATIONS / sizeof OPERATIONS[0]; k++)
			fail_each_call_of(OPERATIONS[k].what, OPERATIONS[k].operation, ERRORS[i]);
		WELL(plasmid_close(store));
		fail_each_call_of_open(false, ERRORS[i]);
		fail_each_call_of_open(true, ERRORS[i]);
		WELL(plasmid_destroy(DIRECTORY, name));
	}
	a_free_needs_no_space();
	an_open_that_fails_leaves_no_store();
	printf("%u calls failed; %u of the operations succeeded in spite of that\n", failures, survived);
	CHECK(failures > 100);
	return 0;
}
