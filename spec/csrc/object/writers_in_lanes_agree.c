/* Processes that put, replace and free in their lanes (csrc/object/lanes/lane.h) get the same results as under the lock:
 * while others use the lock, when they are killed or stopped, and when their caches are needed. */
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <sys/prctl.h>

#include "lanes.h"
#include "object/lanes/lane.h"
#include "object/table/object_table.h"
#include "platform/threads/futex.h"
#include "process/notifier.h"
#include "segment/wait/waiters.h"
#include "support.h"

#define WRITERS 4u
#define NAMES 24u
#define HELD 48u
#define FREED 400u

static const char *name;
static plasmid_options options;

/* Shared by the test's processes. */
static struct {
	uint64_t puts, frees, calls;
	uint64_t unnamed; /* unnamed objects that a writer may have put and has not freed yet */
	uint32_t stop;
	plasmid_ref freed[2][FREED];
} * totals;

static plasmid_store *open_store(void) {
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	return store;
}

static void begin(uint32_t flags) {
	name = fresh_name();
	options = (plasmid_options){.capacity = 16u << 20, .max_objects = 8192, .flags = flags, .lock_timeout_ms = 60000};
	memset(totals, 0, sizeof *totals);
}

static void end(plasmid_store *store) {
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

static plasmid_stats stats_of(plasmid_store *store) {
	plasmid_stats stats;
	WELL(plasmid_stats_of(store, &stats));
	return stats;
}

static pid_t start(void (*run)(uint32_t number), uint32_t number) {
	pid_t pid = fork();
	CHECK(pid >= 0);
	if (pid == 0) {
		CHECK(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0);
		run(number);
		_exit(0);
	}
	return pid;
}

static void join(pid_t pid) {
	int status;
	CHECK(waitpid(pid, &status, 0) == pid && status == 0);
}

static void kill_and_wait(pid_t pid) {
	int status;
	CHECK(kill(pid, SIGKILL) == 0 && waitpid(pid, &status, 0) == pid && WIFSIGNALED(status) &&
	      WTERMSIG(status) == SIGKILL);
}

/* ---- values ------------------------------------------------------------------------------------------ */

static uint32_t words_of(uint32_t version) {
	return version % 4 == 0 ? 280 : 2 + version % 3 * 10;
}

static uint32_t write_name(plasmid_store *store, uint32_t key) {
	return (uint32_t)sprintf((char *)plasmid_exchange_of(store)->name, "key/%u", key);
}

/* A value consists of its key and its repeated version. */
static int32_t put(plasmid_store *store, uint32_t key, uint32_t version, uint32_t flags, plasmid_item *item) {
	uint32_t words[280] = {key};
	for (uint32_t i = 1; i < words_of(version); i++)
		words[i] = version;
	*item = (plasmid_item){.inband = (uint64_t)(uintptr_t)words,
	                       .inband_bytes = words_of(version) * 4,
	                       .name = (uint64_t)(uintptr_t)plasmid_exchange_of(store)->name,
	                       .name_bytes = (uint16_t)write_name(store, key),
	                       .flags = flags};
	return plasmid_put_many(store, item, 1);
}

/* Checks the value that was just read, and returns its version. */
static uint32_t version_read(plasmid_store *store, int32_t bytes, uint32_t key) {
	uint32_t words[280];
	WELL(bytes);
	CHECK(bytes >= 8 && (size_t)bytes <= sizeof words);
	memcpy(words, plasmid_exchange_of(store)->data, (size_t)bytes);
	CHECK(words[0] == key && (uint32_t)bytes == words_of(words[1]) * 4);
	for (uint32_t i = 2; i < words_of(words[1]); i++)
		CHECK(words[i] == words[1]);
	return words[1];
}

/* Returns the version under the key, or 0 if it has none. */
static uint32_t get(plasmid_store *store, uint32_t key) {
	int32_t r = plasmid_peek_name(store, write_name(store, key));
	return r == PLASMID_E_NOT_FOUND ? 0 : version_read(store, r, key);
}

/* Replaces one object until the store has preallocated entries of its size. */
static void warm_up(plasmid_store *store, uint32_t key) {
	plasmid_item item;
	use_lane(store);
	for (uint32_t i = 0; i < 2 * PM_PREALLOCATION_SLOTS; i++) {
		WELL(put(store, key, 1, PLASMID_ITEM_REPLACE, &item));
		WELL(plasmid_forget(store, item.token));
	}
	use_lane(store);
	CHECK(pm_slots_preallocated(store->client) > 0);
}

/* ---- random operations ------------------------------------------------------------------------------- */

typedef struct held {
	plasmid_ref ref;
	uint32_t token, key, version;
} held;

typedef struct writer {
	plasmid_store *store;
	uint64_t random;
	uint32_t first_key, version;
	uint32_t own[NAMES]; /* the versions under the keys that only this writer uses */
	held held[HELD];
} writer;

/* An object stays readable while a handle retains it, unless it is freed. */
static void drop(writer *w, held *object) {
	if (object->token == 0)
		return;
	int32_t r = plasmid_peek(w->store, REF(object->ref));
	CHECK(r == PLASMID_E_FREED || version_read(w->store, r, object->key) == object->version);
	if (roll(&w->random) % 2 == 0)
		collect(w->store, object->token);
	else
		WELL(plasmid_forget(w->store, object->token));
	object->token = 0;
}

static bool put_and_hold(writer *w, uint32_t key, uint32_t flags) {
	plasmid_item item;
	int32_t r = put(w->store, key, ++w->version, flags, &item);
	if (r == PLASMID_E_NAME_TAKEN && (flags & PLASMID_ITEM_REPLACE) == 0)
		return false;
	WELL(r);
	pm_add(&totals->puts, 1);
	held *object = &w->held[roll(&w->random) % HELD];
	drop(w, object);
	*object = (held){.ref = item.ref, .token = item.token, .key = key, .version = w->version};
	return true;
}

static bool free_key(writer *w, uint32_t key) {
	if (get(w->store, key) == 0)
		return false;
	const plasmid_ref ref = plasmid_exchange_of(w->store)->ref;
	int32_t r = plasmid_free(w->store, REF(ref));
	CHECK(r == 0 || r == PLASMID_E_FREED || r == PLASMID_E_LOST);
	pm_add(&totals->frees, r == 0);
	return r == 0;
}

/* Keys below NAMES are shared by all writers. Their first half is only ever replaced. */
static void operate(writer *w) {
	const uint32_t choice = roll(&w->random) % 1000, index = roll(&w->random) % NAMES, own = w->first_key + index;
	const uint32_t pins = roll(&w->random) % 4 == 0 ? PLASMID_ITEM_PIN_NAME : 0;
	if (choice < 300) {
		put_and_hold(w, index, PLASMID_ITEM_REPLACE | pins);
		CHECK(get(w->store, index / 2) != 0);
	} else if (choice < 700) {
		put_and_hold(w, own, PLASMID_ITEM_REPLACE | pins);
		w->own[index] = w->version;
	} else if (choice < 720) {
		CHECK(put_and_hold(w, own, 0) == (w->own[index] == 0));
		w->own[index] = w->own[index] == 0 ? w->version : w->own[index];
	} else if (choice < 760) {
		CHECK(free_key(w, own) == (w->own[index] != 0));
		w->own[index] = 0;
	} else if (choice < 800) {
		free_key(w, NAMES / 2 + index / 2);
	} else if (choice < 900) {
		pm_add(&totals->unnamed, 1);
		int32_t token = plasmid_put_small(w->store, 40);
		WELL(token);
		WELL(plasmid_free(w->store, REF(plasmid_exchange_of(w->store)->ref)));
		pm_add(&totals->unnamed, UINT64_MAX);
		collect(w->store, (uint32_t)token);
		pm_add(&totals->puts, 1);
		pm_add(&totals->frees, 1);
	} else if (choice < 910 && get(w->store, index) != 0) {
		int32_t token = plasmid_retain(w->store, REF(plasmid_exchange_of(w->store)->ref));
		if (token > 0)
			collect(w->store, (uint32_t)token);
	} else if (w->own[index] != 0) {
		CHECK(get(w->store, own) == w->own[index]);
	}
}

static void *write_until_stopped(void *argument) {
	const uint32_t number = (uint32_t)(uintptr_t)argument;
	writer w = {.store = open_store(), .random = number + 1, .first_key = (1 + number % (2 * WRITERS)) * NAMES};
	for (uint32_t i = 0; i < NAMES; i++)
		w.own[i] = get(w.store, w.first_key + i); /* left by a writer that was killed */
	while (pm_load(&totals->stop) == 0) {
		use_lane(w.store);
		operate(&w);
		pm_add(&totals->calls, 1);
	}
	WELL(plasmid_close(w.store));
	return NULL;
}

/* The two threads share their process's lane. */
static void write_in_two_threads(uint32_t number) {
	pthread_t thread;
	CHECK(pthread_create(&thread, NULL, write_until_stopped, (void *)(uintptr_t)(2 * number + 1)) == 0);
	write_until_stopped((void *)(uintptr_t)(2 * number));
	CHECK(pthread_join(thread, NULL) == 0);
}

static void await_calls(uint64_t count) {
	for (uint64_t until = pm_load(&totals->calls) + count; pm_load(&totals->calls) < until;) {
		CHECK(waitpid(-1, NULL, WNOHANG) == 0); /* no writer has failed */
		wait_ms(1);
	}
}

/* Frees the objects of writers that were killed between an unnamed put and its free, and returns their count. */
static uint64_t free_unnamed(plasmid_store *store) {
	plasmid_object_row row;
	uint64_t count = 0;
	for (uint32_t cursor = 1; cursor != 0;) {
		const int32_t rows = list_objects(store, cursor, &row, 1, &cursor);
		WELL(rows);
		if (rows == 1 && row.name_bytes == 0) {
			WELL(plasmid_free(store, REF(row.ref)));
			count++;
		}
	}
	return count;
}

static void writers_agree(uint32_t flags, bool kills) {
	plasmid_item item;
	pid_t pids[WRITERS];
	begin(flags);
	plasmid_store *store = open_store();
	for (uint32_t key = 0; key < NAMES; key++, totals->puts++) {
		WELL(put(store, key, 1, 0, &item));
		WELL(plasmid_forget(store, item.token));
	}
	WELL(plasmid_close(store)); /* the thread sanitizer cannot start threads after a fork of several threads */
	for (uint32_t i = 0; i < WRITERS; i++)
		pids[i] = start(write_in_two_threads, i);
	for (uint32_t round = 0; round < (getenv("PLASMID_TEST_QUICK") != NULL ? 12u : 60u); round++) {
		await_calls(scaled(20000));
		if (kills) {
			kill_and_wait(pids[round % WRITERS]);
			pids[round % WRITERS] = start(write_in_two_threads, round + WRITERS);
		}
		store = open_store();
		WELL(plasmid_check(store));
		WELL(plasmid_close(store));
	}
	pm_store(&totals->stop, 1);
	for (uint32_t i = 0; i < WRITERS; i++)
		join(pids[i]);
	store = open_store();
	WELL(plasmid_reap(store));
	CHECK(free_unnamed(store) <= totals->unnamed);
	plasmid_stats stats = stats_of(store);
	CHECK(stats.quarantined_total == 0 && stats.evicted_total == 0 && stats.objects <= (1 + 2 * WRITERS) * NAMES);
	CHECK(kills || (stats.sealed_total == totals->puts && stats.freed_total == totals->frees));
	CHECK(kills || stats.recovered_total == 0);
	printf("%llu calls, %llu recoveries\n", (unsigned long long)totals->calls, (unsigned long long)stats.recovered_total);
	fflush(stdout);
	end(store);
}

/* ---- one case each ----------------------------------------------------------------------------------- */

static void stop_in_lane(uint32_t key) {
	plasmid_store *store = open_store();
	warm_up(store, key);
	CHECK(pm_lane_enter(store) == 0);
	raise(SIGSTOP);
	pm_lane_leave(store->client);
	WELL(plasmid_close(store));
}

/* A process that is stopped in its lane blocks only the calls that need the lock, and the error names it. */
static void a_stopped_writer_is_reported(bool dies) {
	plasmid_item item;
	plasmid_stats stats;
	char text[32];
	int status;
	begin(0);
	pid_t pid = start(stop_in_lane, 1);
	CHECK(waitpid(pid, &status, WUNTRACED) == pid && WIFSTOPPED(status));
	options.lock_timeout_ms = 30;
	plasmid_store *store;
	CHECK(plasmid_open(DIRECTORY, name, &options, &store) == PLASMID_E_LOCK_TIMEOUT);
	snprintf(text, sizeof text, "process %d ", (int)pid);
	CHECK(strstr(plasmid_detail(), text) != NULL);
	if (dies) {
		kill_and_wait(pid);
	} else {
		CHECK(kill(pid, SIGCONT) == 0);
		join(pid);
	}
	options.lock_timeout_ms = 60000;
	store = open_store();
	WELL(plasmid_stats_of(store, &stats));
	CHECK(stats.recovered_total == dies && get(store, 1) == 1);
	WELL(put(store, 1, 2, PLASMID_ITEM_REPLACE, &item));
	end(store);
}

static void a_steady_loop_needs_no_lock(void) {
	plasmid_item item;
	begin(0);
	plasmid_store *store = open_store();
	pm_notifier_stop(store->client); /* it takes the lock for released handles */
	warm_up(store, 1);
	const uint64_t clock = store->client->super->clock;
	for (uint32_t version = 1; version < 12000; version += 12) {
		WELL(put(store, 1, version, PLASMID_ITEM_REPLACE, &item));
		collect(store, item.token);
		CHECK(get(store, 1) == version);
	}
	CHECK(store->client->super->clock == clock && store->client->super->lanes != 0);
	end(store);
}

/* Returns whether the notifier thread left released handles to a lane that has just taken them over. */
static bool leaves_garbage_to_the_lane(plasmid_store *store, bool wakes) {
	plasmid_item items[HELD];
	pm_client *client = store->client;
	const pm_client_tokens *tokens = &client->tokens;
	use_lane(store);
	for (uint32_t i = 0; i < HELD; i++)
		WELL(put(store, 1, 1, PLASMID_ITEM_REPLACE, &items[i]));
	for (uint32_t i = 0; i < HELD; i++)
		collect(store, items[i].token);
	WELL(plasmid_free(store, REF(items[HELD - 1].ref)));           /* ends one of them */
	pm_futex_wake(&client->records[client->slot].notifier_seq, 1); /* as if the thread's sleep had timed out */
	wait_ms(20);
	const bool left = pm_load(&tokens->draining) != 0;
	if (wakes) {
		pm_store_relaxed(&client->notifier.next_drain_ns, UINT64_MAX);
		pm_notifier_wake(client);
	}
	while (pm_load(&tokens->draining) != 0 || pm_load(&tokens->released) != 0)
		wait_ms(5);
	return left;
}

/* The notifier thread ends released handles only once the lane has stopped reusing them, or when it is woken. */
static void garbage_waits_for_the_lane(bool wakes) {
	begin(0);
	plasmid_store *store = open_store();
	warm_up(store, 1);
	for (uint32_t attempt = 0; !leaves_garbage_to_the_lane(store, wakes); attempt++)
		CHECK(attempt < 20); /* this thread may have been descheduled for too long */
	CHECK(stats_of(store).objects == 0);
	end(store);
}

static void a_freed_id_is_remembered(void) {
	plasmid_item items[100];
	begin(0);
	plasmid_store *store = open_store();
	warm_up(store, 1);
	for (uint32_t i = 0; i < 100; i++) {
		WELL(put(store, 2, 1, 0, &items[i]));
		WELL(plasmid_forget(store, items[i].token));
		WELL(plasmid_free(store, REF(items[i].ref)));
	}
	for (uint32_t i = 0; i < 100; i++)
		CHECK(plasmid_peek(store, REF(items[i].ref)) == PLASMID_E_FREED);
	end(store);
}

static void free_in_lane(uint32_t key) {
	plasmid_item item;
	plasmid_store *store = open_store();
	pm_notifier_stop(store->client); /* while it has the lock, frees would not use the lane */
	warm_up(store, key);
	for (uint32_t i = 0; i < FREED; i++) {
		WELL(put(store, key, 1, PLASMID_ITEM_REPLACE, &item));
		WELL(plasmid_free(store, REF(item.ref)));
		collect(store, item.token);
		totals->freed[key][i] = item.ref;
	}
	CHECK(store->client->super->tombstone_cursor == 0);
}

/* The writers die, and the second takes over the lane of the first. */
static void a_freed_id_outlives_its_writer(void) {
	begin(0);
	join(start(free_in_lane, 0));
	join(start(free_in_lane, 1));
	plasmid_store *store = open_store();
	for (uint32_t i = 0; i < 2 * FREED; i++) {
		plasmid_ref ref = totals->freed[i % 2][i / 2];
		CHECK(plasmid_peek(store, REF(ref)) == PLASMID_E_FREED);
		ref.id[i / 32 % 4] ^= 1u << i % 32;
		CHECK(plasmid_peek(store, REF(ref)) == PLASMID_E_LOST);
	}
	end(store);
}

/* A free in a lane moves the extent to another slot, without recording that slot in the heap. */
static void a_moved_extent_is_freed_under_the_lock(void) {
	plasmid_item item;
	begin(0);
	plasmid_store *store = open_store();
	pm_notifier_stop(store->client);
	warm_up(store, 1);
	for (uint32_t i = 0; i < 10; i++) {
		WELL(put(store, 2, 1, 0, &item));
		WELL(plasmid_free(store, REF(item.ref)));
		if (i == 0)
			stats_of(store); /* frees the first extent, so that its slot can take over the next one */
		collect(store, item.token);
	}
	WELL(put(store, 2, 1, 0, &item));
	WELL(plasmid_forget(store, item.token));
	const pm_extent *node = &store->client->nodes[pm_entry_at(store->client, item.ref.slot)->node];
	CHECK(PM_EXTENT_OWNER(*node) == PM_OWNER_UNKNOWN);
	CHECK(pm_owns_node(store->client, item.ref.slot, node) && !pm_owns_node(store->client, item.ref.slot + 1, node));
	WELL(plasmid_check(store));
	pm_store(&store->client->contention, PM_UNCONTENDED);
	WELL(plasmid_free(store, REF(item.ref)));
	CHECK(get(store, 2) == 0 && stats_of(store).recovered_total == 0);
	end(store);
}

static void an_idle_writer_returns_its_cache(void) {
	begin(0);
	plasmid_store *store = open_store();
	warm_up(store, 1);
	pm_store(&store->client->notifier.idle_check_ms, 0);
	while (pm_contended(store->client))
		wait_ms(5);
	CHECK(pm_slots_preallocated(store->client) == 0 && stats_of(store).used == PM_MIN_GRANULE);
	warm_up(store, 1);
	end(store);
}

static void warm_up_and_stop(uint32_t key) {
	warm_up(open_store(), key);
	raise(SIGSTOP);
}

static void a_stopped_writer_loses_its_cache(void) {
	int status;
	begin(0);
	pid_t pid = start(warm_up_and_stop, 1);
	CHECK(waitpid(pid, &status, WUNTRACED) == pid && WIFSTOPPED(status));
	plasmid_store *store = open_store();
	plasmid_span span = {.bytes = options.capacity - 64};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
	WELL(plasmid_put_many(store, &item, 1));
	kill_and_wait(pid);
	end(store);
}

static void a_waiter_is_woken(void) {
	plasmid_item item;
	begin(0);
	plasmid_store *store = open_store();
	const uint32_t *wake = &store->client->records[store->client->slot].wake;
	warm_up(store, 1);
	CHECK(plasmid_watch_name(store, write_name(store, 2)) == 1);
	const uint32_t before = pm_load(wake);
	WELL(put(store, 2, 1, 0, &item));
	CHECK(pm_load(wake) != before && store->client->lanes[0].names == 1);
	end(store);
}

static void a_subscriber_misses_nothing(void) {
	plasmid_item item;
	begin(0);
	plasmid_store *store = open_store();
	warm_up(store, 1);
	WELL(plasmid_subscribe(store, UINT32_MAX, 0));
	const uint64_t first = store->client->super->event_head;
	for (uint32_t i = 0; i < 10; i++) {
		WELL(put(store, 2, 1, 0, &item));
		WELL(plasmid_free(store, REF(item.ref)));
	}
	CHECK(store->client->super->event_head == first + 10 * 2 * 2); /* each event has a cell for its name */
	end(store);
}

int main(void) {
	totals = mmap(NULL, sizeof *totals, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	CHECK(totals != MAP_FAILED);
	a_steady_loop_needs_no_lock();
	garbage_waits_for_the_lane(false);
	garbage_waits_for_the_lane(true);
	a_freed_id_is_remembered();
	a_freed_id_outlives_its_writer();
	a_moved_extent_is_freed_under_the_lock();
	a_waiter_is_woken();
	a_subscriber_misses_nothing();
	an_idle_writer_returns_its_cache();
	a_stopped_writer_is_reported(false);
	a_stopped_writer_is_reported(true);
	writers_agree(0, false);
	writers_agree(PLASMID_OPEN_CHECKSUM, true);
	a_stopped_writer_loses_its_cache(); /* last, because no fork may follow the threads of its large put */
	return 0;
}
