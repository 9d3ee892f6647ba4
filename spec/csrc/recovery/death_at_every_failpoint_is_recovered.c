/* A process dies at each failpoint of each operation. A second one opens the store, and dies at each failpoint of the
 * recovery. A third finds every sealed object unchanged, and nothing else left by the dead processes except their pins.
 * The checker finds no fault, and the store works.
 *
 * Only the presets debug and asan have failpoints. Other builds report the test as skipped. */
#include <errno.h>
#include <signal.h>
#include <sys/stat.h>

#include "lanes.h"
#include "promised.h"

#include "segment/client/client.h"

#define SEALED 40

static const char *const OPERATIONS[] = {
		"lock:taken",        "lock:released",       "slot:absent",        "remove:published",
		"create:filled",     "create:published",    "seal:filled",        "seal:published",
		"put:filled",        "put:published",       "reap:swept",         "trim:published",
		"destroy:published", "segment:initialized", "preallocate:filled", "preallocate:published",
		"preallocate:taken", "revoke:published",    "evict:absent",       "promise:filled",
		"promise:published", "promise:again",       "promise:redirected", "resize:extended",
		"resize:published",  "seal:unbound",        "hole:published",     "hole:filled",
		"lane:entered",      "lane:filled",         "lane:published",     "lane:unbound",
		"lane:removed",      "lane:dropped",        "lane:settled"};
static const char *const RECOVERIES[] = {"none",       "rebuild:judged", "rebuild:indexed", "rebuild:done",
                                         "reap:swept", "lock:taken",     "lock:released"};

static const char *name;
static char story[128]; /* what happened before, printed after a failure */

static plasmid_store *open_store(uint64_t capacity) {
	plasmid_options options = {.capacity = capacity, .max_objects = 8192};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	return store;
}

static void put_named(plasmid_store *store, uint32_t number, uint32_t flags, const plasmid_ref *refs, uint32_t count) {
	char label[16];
	uint32_t words[600];
	for (int i = 0; i < 600; i++)
		words[i] = number;
	plasmid_span span = {.address = (uint64_t)(uintptr_t)words, .bytes = sizeof words};
	plasmid_item item = {.inband = (uint64_t)(uintptr_t)words,
	                     .inband_bytes = 4,
	                     .buffers = (uint64_t)(uintptr_t)&span,
	                     .buffer_count = 1,
	                     .name = (uint64_t)(uintptr_t)label,
	                     .references = (uint64_t)(uintptr_t)refs,
	                     .reference_count = count,
	                     .flags = flags};
	item.name_bytes = (uint32_t)snprintf(label, sizeof label, "s/%u", number);
	WELL(plasmid_put_many(store, &item, 1));
}

/* Puts the objects that every process must find. They are pinned, so they are not evicted. */
static void initialize(void) {
	plasmid_store *store = open_store(1u << 20);
	for (uint32_t i = 0; i < SEALED; i++)
		put_named(store, i, PLASMID_ITEM_PIN, NULL, 0);
	WELL(plasmid_close(store));
	exit(0);
}

static void put_and_drop(plasmid_store *store, int32_t (*put)(plasmid_store *, uint32_t), uint32_t bytes,
                         uint32_t times) {
	for (uint32_t i = 0; i < times; i++) {
		int32_t token = put(store, bytes);
		WELL(token);
		WELL(plasmid_forget(store, (uint32_t)token));
	}
}

/* Promises an object that this process creates itself. A third of the drafts are aborted. */
static void keep_a_promise(plasmid_store *store, uint32_t number) {
	uint32_t token;
	plasmid_ref ref = promise(store, number, 0, &token);
	WELL(plasmid_redirect(store, REF(ref), &(plasmid_home){0}));
	plasmid_item item = draft_for(store, ref, 3000, NULL, 0);
	WELL(item.status);
	int32_t sealed = number % 3 == 0 ? plasmid_abort(store, item.token) : plasmid_seal(store, item.token);
	WELL(sealed);
	plasmid_release(NULL, (void *)(uintptr_t)item.context);
	if (sealed != 0)
		WELL(plasmid_forget(store, (uint32_t)sealed));
	WELL(plasmid_forget(store, token));
}

/* Returns the pages of an object that has another behind it, and uses them again. */
static void make_and_fill_a_hole(plasmid_store *store) {
	plasmid_span spans[2] = {{.bytes = 600000}, {.bytes = 100000}};
	plasmid_item items[2];
	for (int i = 0; i < 2; i++)
		items[i] = (plasmid_item){.buffers = (uint64_t)(uintptr_t)&spans[i], .buffer_count = 1};
	WELL(plasmid_put_many(store, items, 2));
	WELL(plasmid_free(store, REF(items[0].ref)));
	WELL(trim_store(store));
	WELL(plasmid_put_many(store, items, 1));
	for (int i = 0; i < 2; i++)
		WELL(plasmid_free(store, REF(items[i].ref)));
}

static void replace_in_lane(plasmid_store *store) {
	use_lane(store);
	for (uint32_t i = 0; i < 2 * PM_PREALLOCATION_SLOTS; i++) {
		plasmid_item item = {.name = (uint64_t)(uintptr_t) "lane", .name_bytes = 4, .flags = PLASMID_ITEM_REPLACE};
		WELL(plasmid_put_many(store, &item, 1));
		WELL(plasmid_forget(store, item.token));
	}
	pm_store(&store->client->contention, PM_UNCONTENDED);
}

/* Also keeps the retained objects close together, without which they would not all fit. */
static void evict_all(plasmid_store *store) {
	const pm_client *client = store->client;
	for (uint32_t slot; (slot = pm_load(&client->super->oldest)) != 0;) {
		const uint32_t *id = pm_entry_at(client, slot)->id;
		WELL(plasmid_evict(store, slot, id[0], id[1], id[2], id[3]));
		WELL(plasmid_drain(store));
	}
}

/* Runs all operations, in an order that reaches every failpoint several times. */
static void operate(plasmid_store *store) {
	plasmid_exchange *exchange = plasmid_exchange_of(store);
	for (uint32_t i = 0; i < 3; i++)
		make_and_fill_a_hole(store);
	replace_in_lane(store);
	for (uint32_t turn = 0; turn < 30; turn++) {
		int32_t token = 0;
		WELL(plasmid_watch_space(store)); /* so that there is a waiter to wake */
		put_and_drop(store, plasmid_put_small, 10, 40);
		keep_a_promise(store, turn);
		if (turn == 10) /* more than there is space for, so each put takes over the extent of another object */
			put_and_drop(store, put_evictable, 4000, 300);
		WELL(token = plasmid_put_small(store, 100 + turn));
		plasmid_ref ref = exchange->ref;
		put_named(store, 1000, PLASMID_ITEM_REPLACE, &ref, 1);
		plasmid_span span = {.bytes = 40000};
		plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
		int32_t draft = plasmid_create(store, &item);
		WELL(draft);
		const int32_t sealed = turn % 3 == 0 ? plasmid_abort(store, (uint32_t)draft) : plasmid_seal(store, (uint32_t)draft);
		WELL(sealed);
		if (turn % 3 == 2 && turn > 8) /* with all of them retained, the next would fit only in some layouts */
			WELL(plasmid_forget(store, (uint32_t)sealed));
		plasmid_release(NULL, (void *)(uintptr_t)item.context);
		if (turn % 3 == 1) {
			WELL(plasmid_lease(store, REF(item.ref)));
			WELL(plasmid_free(store, REF(item.ref)));
		}
		if (turn % 4 == 0)
			WELL(plasmid_forget(store, (uint32_t)token));
		if (turn % 5 == 4) {
			evict_all(store);
			/* This object needs the space of the pinned ones too. */
			plasmid_span all = {.bytes = (1u << 20) - 4096};
			plasmid_item most = {.buffers = (uint64_t)(uintptr_t)&all, .buffer_count = 1};
			CHECK(plasmid_create(store, &most) == PLASMID_E_STORE_FULL);
		}
		WELL(plasmid_reap(store));
		WELL(trim_store(store));
	}
	for (uint32_t mib = 2; mib < 5; mib++)
		WELL(plasmid_resize(store, mib << 20));
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
	exit(0);
}

/* Leaves the record of a dead client, which must be reaped. */
static void leave_a_dead_client(void) {
	plasmid_store *store = open_store(0);
	WELL(plasmid_put_small(store, 10));
	kill(getpid(), SIGKILL);
}

static void verify(void) {
	plasmid_store *store = open_store(1u << 20);
	plasmid_exchange *exchange = plasmid_exchange_of(store);
	plasmid_stats stats;
	WELL(plasmid_reap(store));
	WELL(plasmid_check(store));
	for (uint32_t i = 0; i < SEALED; i++) {
		int bytes = snprintf((char *)exchange->name, PLASMID_NAME_BYTES, "s/%u", i);
		int32_t r = plasmid_peek_name(store, (uint32_t)bytes);
		/* If the destroy was interrupted, this is a new and empty store. */
		if (r == PLASMID_E_NOT_FOUND && i == 0)
			break;
		WELL(r);
		for (int32_t k = 24; k < r / 4 && k < 600; k++)
			CHECK(((uint32_t *)exchange->data)[k] == i);
	}
	WELL(plasmid_stats_of(store, &stats));
	CHECK(stats.leases == 0 && stats.handles == 0 && stats.quarantined_total == 0 && stats.clients == 1);
	CHECK(stats.objects - stats.evictable <= SEALED + stats.evictable); /* pinned, or contained in a cached object */
	/* All pages that the store would write to without reserving them exist. */
	struct stat file;
	CHECK(fstat(store->client->file.fd, &file) == 0 &&
	      (uint64_t)file.st_blocks * 512 >= stats.committed + stats.metadata);
	WELL(plasmid_put_small(store, 5000));
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	exit(0);
}

/* Runs `what` in its own process. Returns true if it ended normally, and false if it was killed. */
static int in_child(void (*what)(void), const char *point, uint32_t nth) {
	int status;
	pid_t pid = fork();
	CHECK(pid >= 0);
	if (pid == 0) {
		if (strcmp(point, "none") != 0)
			CHECK(plasmid_test_crash_at(point, nth) == 0);
		what();
		exit(0);
	}
	CHECK(waitpid(pid, &status, 0) == pid);
	if (WIFEXITED(status) && WEXITSTATUS(status) == 0)
		return 1;
	if (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL)
		return 0;
	fprintf(stderr, "at %s (%u), after %s: status %x\n", point, nth, story, (unsigned)status);
	abort();
}

static void open_and_operate(void) {
	operate(open_store(1u << 20));
}

int main(void) {
	if (plasmid_test_crash_at("none", 0) == PLASMID_E_PLATFORM) {
		printf("skipped: only the presets debug and asan have failpoints\n");
		return 0;
	}
	uint32_t deaths = 0, seconds = 0, sparse = getenv("PLASMID_TEST_QUICK") == NULL ? 3 : 1;
	for (size_t i = 0; i < sizeof OPERATIONS / sizeof OPERATIONS[0]; i++) {
		uint32_t reached = 0;
		for (size_t k = 0; k < sizeof RECOVERIES / sizeof RECOVERIES[0]; k++) {
			for (uint32_t nth = 1; nth <= 41; nth += 1 + nth / sparse) {
				name = fresh_name();
				snprintf(story, sizeof story, "%s %u, %s", OPERATIONS[i], nth, RECOVERIES[k]);
				in_child(initialize, "none", 0);
				in_child(leave_a_dead_client, "none", 0);
				int died = !in_child(open_and_operate, OPERATIONS[i], nth);
				reached += (uint32_t)died;
				deaths += (uint32_t)died;
				seconds += (uint32_t)!in_child(verify, RECOVERIES[k], 1);
				in_child(verify, "none", 0);
				if (plasmid_destroy(DIRECTORY, name) != 0)
					CHECK(died);
				if (!died)
					break;
			}
		}
		if (reached == 0 && strcmp(OPERATIONS[i], "segment:initialized") != 0) {
			fprintf(stderr, "nothing passed %s\n", OPERATIONS[i]);
			return 1;
		}
	}
	printf("%u deaths in operations, %u in what came after\n", deaths, seconds);
	return deaths > 100 && seconds > 50 ? 0 : 1;
}
