/* A value with a million refs is read, released and closed in short critical sections. A step is a change of the handles or the retention of one
 * object. The linker lets this test count the steps between two releases of the lock (--wrap, see CMakeLists.txt).
 * After each long section, the test acts as a woken thread, for which the caller must wait. */
#include <pthread.h>

#include "object/holders/holder_bits.h"
#include "object/lifecycle/lifecycle.h"
#include "process/notifier.h"
#include "segment/lock/lock.h"
#include "promised.h"

#define REFS 1000000u
#define PUT_AT_ONCE 1000u
#define MAX_STEPS 20000u  /* 1 ms at 50 ns per step, if every step misses the CPU cache */
#define MAX_PROMISES 256u /* each searches the tombstones, which takes 4 us */
#define MANY_STEPS 100u
#define PROMISES 100000u

static uint32_t steps, most, sections;
static __thread uint32_t wakes, turns;
static __thread uint32_t *waking;
static __thread bool is_stopped; /* the woken thread never takes the lock */
static const char *name;
static __thread plasmid_ref to_free; /* freed by another thread after the next section of this one, if it has a slot */

static void *free_list(void *list) {
	const plasmid_ref *ref = list;
	plasmid_options options = {0};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	WELL(plasmid_free(store, REF(*ref)));
	WELL(plasmid_close(store));
	return NULL;
}

void __real_pm_handle_add(pm_client *client, uint32_t slot);
void __wrap_pm_handle_add(pm_client *client, uint32_t slot);
void __wrap_pm_handle_add(pm_client *client, uint32_t slot) {
	__atomic_add_fetch(&steps, 1, __ATOMIC_RELAXED);
	__real_pm_handle_add(client, slot);
}

bool __real_pm_handle_drop(pm_client *client, uint32_t slot);
bool __wrap_pm_handle_drop(pm_client *client, uint32_t slot);
bool __wrap_pm_handle_drop(pm_client *client, uint32_t slot) {
	__atomic_add_fetch(&steps, 1, __ATOMIC_RELAXED);
	return __real_pm_handle_drop(client, slot);
}

void __real_pm_lock_release(pm_client *client);
void __wrap_pm_lock_release(pm_client *client);
void __wrap_pm_lock_release(pm_client *client) {
	uint32_t taken = __atomic_exchange_n(&steps, 0, __ATOMIC_RELAXED);
	if (taken > __atomic_load_n(&most, __ATOMIC_RELAXED))
		__atomic_store_n(&most, taken, __ATOMIC_RELAXED);
	__atomic_add_fetch(&sections, 1, __ATOMIC_RELAXED);
	__real_pm_lock_release(client);
	if (taken >= MANY_STEPS) {
		waking = &client->super->waking;
		__atomic_store_n(waking, 1, __ATOMIC_SEQ_CST);
		wakes++;
	}
	if (to_free.slot == 0 || taken < PUT_AT_ONCE)
		return;
	pthread_t thread;
	CHECK(pthread_create(&thread, NULL, free_list, &to_free) == 0 && pthread_join(thread, NULL) == 0);
	to_free.slot = 0;
}

int __wrap_sched_yield(void);
int __wrap_sched_yield(void) {
	if (waking != NULL && !is_stopped)
		__atomic_store_n(waking, 0, __ATOMIC_SEQ_CST);
	turns += waking != NULL;
	waking = NULL;
	return 0;
}

/* The notifier thread is stopped, because a caller need not yield if that thread has already taken the lock. */
static plasmid_store *open_store(void) {
	plasmid_options options = {.capacity = 512u << 20, .max_objects = REFS + PROMISES + 1000};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	pm_notifier_stop(store->client);
	return store;
}

static void reset_steps(void) {
	wakes = turns = 0;
	waking = NULL;
	__atomic_store_n(&most, 0, __ATOMIC_RELAXED);
	__atomic_store_n(&sections, 0, __ATOMIC_RELAXED);
}

/* Checks the steps of all sections since the last call, in which `count` refs were retained or released. */
static void check_steps(const char *what, uint32_t count) {
	uint32_t all = __atomic_load_n(&sections, __ATOMIC_RELAXED), longest = __atomic_load_n(&most, __ATOMIC_RELAXED);
	printf("%s: %u sections, at most %u steps in one, %u turns after %u wakes\n", what, all, longest, turns, wakes);
	CHECK(longest > 0 && longest <= MAX_STEPS);
	CHECK(all > count / MAX_STEPS);
	CHECK(turns + 1 >= wakes); /* the last section does not yield */
	reset_steps();
}

static plasmid_ref *put_numbers(plasmid_store *store, uint32_t count) {
	plasmid_ref *refs = calloc(count, sizeof *refs);
	plasmid_item *items = calloc(PUT_AT_ONCE, sizeof *items);
	for (uint32_t i = 0; i < count; i += PUT_AT_ONCE) {
		for (uint32_t j = 0; j < PUT_AT_ONCE; j++)
			items[j] = (plasmid_item){.inband = (uint64_t)(uintptr_t) "1234", .inband_bytes = 4, .flags = PLASMID_ITEM_PIN};
		WELL(plasmid_put_many(store, items, PUT_AT_ONCE));
		for (uint32_t j = 0; j < PUT_AT_ONCE; j++) {
			refs[i + j] = items[j].ref;
			WELL(plasmid_forget(store, items[j].token));
		}
	}
	free(items);
	return refs;
}

/* Gets the list. Returns the contexts of its handles, which the caller must release. */
static uint64_t *get(plasmid_store *store, plasmid_ref list, uint32_t count, uint32_t *handles) {
	WELL(plasmid_lease(store, REF(list)));
	const plasmid_exchange *exchange = plasmid_exchange_of(store);
	CHECK(exchange->references == count);
	const plasmid_reference_row *rows = (const plasmid_reference_row *)(uintptr_t)exchange->reference_rows;
	uint64_t *contexts = calloc(count, sizeof *contexts);
	*handles = 0;
	for (uint32_t i = 0; i < count; i++) {
		CHECK(rows[i].ref.slot != 0);
		if (rows[i].context != 0)
			contexts[(*handles)++] = rows[i].context;
	}
	return contexts;
}

static void release(uint64_t *contexts, uint32_t handles) {
	for (uint32_t i = 0; i < handles; i++)
		plasmid_release(NULL, (void *)(uintptr_t)contexts[i]);
	free(contexts);
}

/* Another thread frees the list between two sections of a get, which then fails and leaves no handle. */
static void free_during_get(plasmid_store *store, plasmid_ref list) {
	plasmid_stats stats;
	to_free = list;
	CHECK(plasmid_lease(store, REF(list)) == PLASMID_E_FREED);
	CHECK(to_free.slot == 0);
	WELL(plasmid_drain(store));
	WELL(plasmid_stats_of(store, &stats));
	CHECK(stats.handles == 0 && stats.leases == 0);
	WELL(plasmid_check(store));
}

/* Promises many objects in one call, as for a value with many refs to another node, and asks for them. */
static void promise_many(plasmid_store *store) {
	uint32_t count = scaled(PROMISES), next;
	plasmid_remote *rows = calloc(count, sizeof *rows);
	WELL(plasmid_server(store, PLASMID_SERVER_JOIN));
	for (uint32_t i = 0; i < count; i++)
		rows[i] = row_of(i, ELSEWHERE);
	reset_steps();
	WELL(plasmid_promise(store, rows, count));
	CHECK(__atomic_load_n(&most, __ATOMIC_RELAXED) <= MAX_PROMISES);
	check_steps("promise", count);
	for (uint32_t i = 0; i < count; i++)
		CHECK(rows[i].token != 0 && plasmid_request(store, REF(rows[i].ref), 1) == 1);
	CHECK(plasmid_requests(store, rows, count) == (int32_t)count && rows[count - 1].home.slot == 1000 + count - 1);
	CHECK(plasmid_remotes(store, 1, rows, count, &next) == (int32_t)count);
	free(rows);
}

int main(void) {
	uint32_t count = scaled(REFS) / PUT_AT_ONCE * PUT_AT_ONCE, handles;
	name = fresh_name();
	plasmid_store *store = open_store();
	plasmid_ref *refs = put_numbers(store, count);
	plasmid_item list = {.inband = (uint64_t)(uintptr_t) "list",
	                     .inband_bytes = 4,
	                     .references = (uint64_t)(uintptr_t)refs,
	                     .reference_count = count,
	                     .flags = PLASMID_ITEM_PIN};
	WELL(plasmid_put_many(store, &list, 1));
	reset_steps();

	uint64_t *contexts = get(store, list.ref, count, &handles);
	check_steps("get", count);
	release(contexts, handles);
	WELL(plasmid_drain(store));
	check_steps("release", count);

	is_stopped = true;
	contexts = get(store, list.ref, count, &handles);
	is_stopped = false;
	reset_steps();
	WELL(plasmid_close(store));
	check_steps("close", count);
	release(contexts, handles);

	store = open_store();
	free_during_get(store, list.ref);
	promise_many(store);
	WELL(plasmid_close(store));
	free(refs);
	WELL(plasmid_destroy(DIRECTORY, name));
	return 0;
}
