/* A large batch and the check of a large store release the lock regularly. Both stay correct whatever happens in between: another thread's
 * changes, a rebuild, a death, or a failure to take the lock again. */
#include <pthread.h>

#include "api/store.h"
#include "base/error.h"
#include "no_housekeeping.h"
#include "segment/lock/lock.h"
#include "support.h"

#define BATCH 3000u
#define OBJECTS 24000u

static plasmid_store *store, *other;
static __thread uint32_t gaps;
static __thread void (*in_gap)(void);
static __thread uint32_t failing_gap;
static __thread bool has_waiter;

/* Every call takes the lock here, so the first "gap" is before the call. */
int32_t __real_pm_relock(pm_client *client);
int32_t __wrap_pm_relock(pm_client *client);
int32_t __wrap_pm_relock(pm_client *client) {
	if (++gaps == failing_gap)
		return pm_fail(PLASMID_E_LOCK_TIMEOUT, "injected");
	if (in_gap != NULL)
		in_gap();
	int32_t r = __real_pm_relock(client);
	if (r == 0 && has_waiter)
		pm_or(&client->super->lock, PM_LOCK_WAITERS);
	return r;
}

static plasmid_item items[BATCH];
static char names[BATCH][16];

static int32_t put_batch(plasmid_store *to, uint32_t count, uint32_t first, uint32_t flags) {
	for (uint32_t i = 0; i < count; i++)
		items[i] = (plasmid_item){.inband = (uint64_t)(uintptr_t) "1234",
		                          .inband_bytes = 4,
		                          .name = (uint64_t)(uintptr_t)names[i],
		                          .name_bytes = (uint32_t)snprintf(names[i], sizeof names[i], "n%u", first + i),
		                          .flags = flags};
	gaps = 0;
	return plasmid_put_many(to, items, count);
}

static void forget_batch(void) {
	for (uint32_t i = 0; i < BATCH; i++)
		WELL(plasmid_forget(store, items[i].token));
}

static uint32_t named_objects(void) {
	return store->client->super->names;
}

static void expect_empty(void) {
	plasmid_stats stats;
	WELL(plasmid_drain(store));
	WELL(plasmid_stats_of(store, &stats));
	CHECK(stats.objects == 0 && stats.used == 0 && stats.tokens == 0 && named_objects() == 0);
	WELL(plasmid_check(store));
}

static void damage(void) {
	pm_store(&store->client->super->damaged, 1);
}

static void free_batch(void) {
	for (uint32_t i = 0; i < BATCH; i++)
		WELL(plasmid_free(store, REF(items[i].ref)));
	forget_batch();
}

static uint32_t fatal_gap;

static void die(void) {
	if (gaps == fatal_gap)
		_exit(0);
}

static bool is_found(uint32_t number) {
	return plasmid_find(store, (uint32_t)sprintf((char *)plasmid_exchange_of(store)->name, "n%u", number)) == 0;
}

/* The writer dies while it does not hold the lock, so no waiter for the lock notices. */
static void a_death_in_a_gap_leaves_all_or_none(const char *name, uint32_t all_gaps) {
#ifdef __SANITIZE_THREAD__
	return; /* it does not support new threads after a fork */
#endif
	for (fatal_gap = 2; fatal_gap <= all_gaps; fatal_gap++) {
		int status;
		pid_t pid = fork();
		if (pid == 0) {
			WELL(plasmid_open(DIRECTORY, name, &(plasmid_options){.capacity = 0}, &store));
			in_gap = die;
			put_batch(store, BATCH, 0, PLASMID_ITEM_PIN);
			_exit(1);
		}
		CHECK(waitpid(pid, &status, 0) == pid && status == 0);
		bool is_committed = fatal_gap > all_gaps - BATCH / 1024;
		CHECK(is_found(0) == is_committed && is_found(BATCH - 1) == is_committed);
		WELL(plasmid_reap(store));
		CHECK(named_objects() == (is_committed ? BATCH : 0));
		for (uint32_t i = 0; i < BATCH && is_found(i); i++)
			WELL(plasmid_free(store, REF(plasmid_exchange_of(store)->ref)));
		expect_empty();
	}
}

static void a_batch_is_put_whole_or_not_at_all(const char *name) {
	uint32_t all_gaps = 0;
	/* The first batch has more gaps, because the store grows. */
	for (int i = 0; i < 2; i++) {
		WELL(put_batch(store, BATCH, 0, 0));
		all_gaps = gaps;
		free_batch();
	}
	CHECK(all_gaps >= 3 * (BATCH / 1024));
	for (uint32_t gap = 1; gap <= all_gaps; gap++) {
		failing_gap = gap;
		int32_t r = put_batch(store, BATCH, 0, PLASMID_ITEM_PIN);
		failing_gap = 0;
		CHECK(r == (gap > all_gaps - BATCH / 1024 ? 0 : PLASMID_E_LOCK_TIMEOUT));
		if (r == 0) {
			/* It was committed, so even a read that needs no lock otherwise completes it. */
			CHECK(plasmid_peek(other, REF(items[BATCH - 1].ref)) == 4);
			WELL(plasmid_drain(store)); /* the notifier thread may still be rebuilding */
			CHECK(named_objects() == BATCH);
			free_batch();
		}
		expect_empty();
	}
	a_death_in_a_gap_leaves_all_or_none(name, all_gaps);
	WELL(put_batch(store, BATCH, 0, PLASMID_ITEM_PIN));
	forget_batch();
	in_gap = damage;
	WELL(put_batch(store, BATCH, BATCH, 0));
	in_gap = NULL;
	forget_batch();
	/* Its last name is taken, so this one is aborted in several sections. */
	CHECK(put_batch(store, BATCH, 1u - BATCH, 0) == PLASMID_E_NAME_TAKEN && items[BATCH - 1].status != 0);
	CHECK(named_objects() == 2 * BATCH && store->client->super->objects == 2 * BATCH);
	WELL(plasmid_check(store));
}

static uint64_t sealed_before;

static void expect_no_replacement(void) {
	CHECK(store->client->super->sealed_total == sealed_before);
}

static void names_are_replaced_in_one_section(void) {
	sealed_before = store->client->super->sealed_total;
	in_gap = expect_no_replacement;
	WELL(put_batch(store, BATCH, 0, PLASMID_ITEM_REPLACE));
	in_gap = NULL;
	CHECK(gaps >= 2 * (BATCH / 1024));
	forget_batch();
}

static void *change(void *unused) {
	static uint64_t random = 1;
	(void)unused;
	for (uint32_t i = 0; i < 200; i++) {
		WELL(put_batch(other, 1, roll(&random) % (2 * OBJECTS), PLASMID_ITEM_REPLACE));
		WELL(plasmid_forget(other, items[0].token));
	}
	return NULL;
}

static void change_in_another_thread(void) {
	pthread_t thread;
	CHECK(pthread_create(&thread, NULL, change, NULL) == 0 && pthread_join(thread, NULL) == 0);
}

static int32_t check_beside_waiter(int32_t (*check)(plasmid_store *)) {
	has_waiter = true;
	gaps = 0;
	int32_t r = check(store);
	has_waiter = false;
	return r;
}

static void a_check_gives_way(void) {
	pm_client *client = store->client;
	for (uint32_t first = 2 * BATCH; first < OBJECTS; first += BATCH) {
		WELL(put_batch(store, BATCH, first, 0));
		forget_batch();
	}
	gaps = 0;
	WELL(plasmid_check(store));
	CHECK(gaps == 1);
	in_gap = change_in_another_thread;
	WELL(check_beside_waiter(plasmid_check));
	in_gap = NULL;
	CHECK(gaps > OBJECTS / 2048);

	pm_entry *entry = pm_entry_at(client, client->super->newest);
	uint32_t *fields[] = {&entry->check, &entry->list_next, &client->nodes[entry->node].next};
	for (int i = 0; i < 3; i++) {
		*fields[i] ^= 4;
		CHECK(check_beside_waiter(plasmid_check) == PLASMID_E_CORRUPT);
		*fields[i] ^= 4;
		pm_store(&client->super->damaged, 0);
	}
	client->super->evictable++;
	CHECK(check_beside_waiter(plasmid_check_at_once) == PLASMID_E_CORRUPT && gaps == 1);
	WELL(plasmid_check(store));

	failing_gap = 7;
	CHECK(check_beside_waiter(plasmid_check) == PLASMID_E_LOCK_TIMEOUT);
	failing_gap = 0;
	WELL(plasmid_check(store));
}

int main(void) {
	const char *name = fresh_name();
	plasmid_options options = {.capacity = 16u << 20};
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	WELL(plasmid_open(DIRECTORY, name, &options, &other));
	stop_housekeeping(store);
	a_batch_is_put_whole_or_not_at_all(name);
	names_are_replaced_in_one_section();
	a_check_gives_way();
	WELL(plasmid_close(other));
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
	return 0;
}
