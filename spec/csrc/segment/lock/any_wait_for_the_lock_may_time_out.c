/* Another process gets stuck with the lock before an operation's first attempt to take it, then before the second, and so
 * on. The operation waits for one timeout in all, and none of its releases fails. Once the lock is free, everything that
 * it held is released without a further call, and a retry succeeds.
 *
 * Sleeps for the stuck lock only advance this thread's clock. */
#include <sched.h>
#include <signal.h>
#include <sys/prctl.h>

#include "leftovers.h"
#include "spilling.h"

#include "platform/time/clock.h"
#include "segment/lock/lock.h"
#include "segment/lock/lock_queue.h"
#include "segment/lock/postponed.h"

#define TIMEOUT_MS 5000u
#define SLEEP_NS 250000000u
#define MAX_ATTEMPTS 200u
#define OBJECTS 12u
#define WORDS 2000u
#define BATCH 1100u /* more than one critical section */
#define MESSAGES 8u

#define TRY(call)            \
	__extension__({            \
		int32_t tried_ = (call); \
		if (tried_ < 0)          \
			return tried_;         \
		tried_;                  \
	})

static spilling s;
static plasmid_store *store;
static pm_client *client;
static plasmid_ref refs[OBJECTS];
static uint32_t claims, channel, dead_letters;
static uint8_t bytes[CAPACITY + 4096];

/* ---- the stuck process ----------------------------------------------------------------------------- */

static uint32_t neighbor_word;
static __thread uint32_t attempts_left;
static __thread bool is_stuck;
static __thread uint64_t waited_ns;

static void before_attempt(void) {
	if (attempts_left == 0 || --attempts_left != 0)
		return;
	for (uint32_t free = 0; !pm_cas(&client->super->lock, &free, neighbor_word); free = 0)
		sched_yield();
	is_stuck = true;
}

int32_t __real_pm_relock(pm_client *of);
int32_t __wrap_pm_relock(pm_client *of);
int32_t __wrap_pm_relock(pm_client *of) {
	before_attempt();
	return __real_pm_relock(of);
}

int32_t __real_pm_relock_within(pm_client *of, uint64_t timeout_ns);
int32_t __wrap_pm_relock_within(pm_client *of, uint64_t timeout_ns);
int32_t __wrap_pm_relock_within(pm_client *of, uint64_t timeout_ns) {
	before_attempt();
	return __real_pm_relock_within(of, timeout_ns);
}

int32_t __real_pm_relock_briefly(pm_client *of);
int32_t __wrap_pm_relock_briefly(pm_client *of);
int32_t __wrap_pm_relock_briefly(pm_client *of) {
	before_attempt();
	return __real_pm_relock_briefly(of);
}

bool __real_pm_lock_queue_sleep(pm_lock_queue *queue, const pm_lock_ticket *ticket, uint64_t timeout_ns);
bool __wrap_pm_lock_queue_sleep(pm_lock_queue *queue, const pm_lock_ticket *ticket, uint64_t timeout_ns);
bool __wrap_pm_lock_queue_sleep(pm_lock_queue *queue, const pm_lock_ticket *ticket, uint64_t timeout_ns) {
	if (!is_stuck)
		return __real_pm_lock_queue_sleep(queue, ticket, timeout_ns);
	waited_ns += SLEEP_NS;
	return false;
}

/* The clock stands still during a pause, so that a slow machine does not outlast the finding that the lock is stuck. It
 * still ticks on each reading, which ends spins. */
int __real_clock_gettime(clockid_t clock, struct timespec *time);
int __wrap_clock_gettime(clockid_t clock, struct timespec *time);
int __wrap_clock_gettime(clockid_t clock, struct timespec *time) {
	static __thread uint64_t last_ns;
	int r = __real_clock_gettime(clock, time);
	if (clock != CLOCK_MONOTONIC)
		return r;
	last_ns = is_stuck ? last_ns + 10000 : (uint64_t)time->tv_sec * 1000000000u + (uint64_t)time->tv_nsec;
	if (is_stuck)
		*time =
				(struct timespec){(time_t)((last_ns + waited_ns) / 1000000000u), (long)((last_ns + waited_ns) % 1000000000u)};
	return r;
}

static pid_t start_neighbor(void) {
	int pipes[2];
	CHECK(pipe(pipes) == 0);
	pid_t pid = fork();
	if (pid == 0) {
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		store = spilling_open(&s);
		CHECK(write(pipes[1], &store->client->lock_word, 4) == 4);
		for (;;)
			pause();
	}
	CHECK(read(pipes[0], &neighbor_word, 4) == 4);
	return pid;
}

/* ---- operations ------------------------------------------------------------------------------------ */

static int32_t put_items(plasmid_item *items, uint32_t count) {
	TRY(plasmid_put_many(store, items, count));
	for (uint32_t i = 0; i < count; i++) {
		WELL(plasmid_discard(store, REF(items[i].ref), 0, 0, 0));
		WELL(plasmid_forget(store, items[i].token));
	}
	return 0;
}

static int32_t put_bytes(uint64_t count) {
	plasmid_span span = {.address = (uint64_t)(uintptr_t)bytes, .bytes = count};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
	return put_items(&item, 1);
}

static int32_t do_put(void) {
	return put_bytes(1200000);
}

static int32_t do_put_oversize(void) {
	return put_bytes(sizeof bytes);
}

/* A retry fails if one of the names is still reserved. */
static int32_t do_put_batch(void) {
	static plasmid_item items[BATCH];
	static uint32_t names[BATCH];
	for (uint32_t i = 0; i < BATCH; i++) {
		names[i] = 0x41414141u + (i & 15) + ((i >> 4 & 15) << 8) + ((i >> 8) << 16);
		items[i] = (plasmid_item){.name = (uint64_t)(uintptr_t)&names[i], .name_bytes = 4};
	}
	TRY(plasmid_put_many(store, items, BATCH));
	attempts_left = 0;
	/* A committed batch succeeds although the lock is stuck. It is completed without a further call. */
	if (is_stuck) {
		pm_store(&client->super->lock, 0);
		while (pm_load(&client->super->batch_paused) != 0)
			wait_ms(1);
		is_stuck = false;
	}
	for (uint32_t i = 0; i < BATCH; i++) {
		WELL(plasmid_forget(store, items[i].token));
		WELL(plasmid_free(store, REF(items[i].ref)));
	}
	return 0;
}

static int32_t draft_of(uint64_t count, bool seals) {
	plasmid_span span = {.bytes = count};
	plasmid_item item = {
			.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1, .name = (uint64_t)(uintptr_t) "draft", .name_bytes = 5};
	uint32_t draft = (uint32_t)TRY(plasmid_create(store, &item));
	int32_t token = seals ? plasmid_seal(store, draft) : 0;
	if (token > 0) {
		WELL(plasmid_discard(store, REF(item.ref), 0, 0, 0));
		WELL(plasmid_forget(store, (uint32_t)token));
	} else {
		WELL(plasmid_abort(store, draft));
	}
	plasmid_release(NULL, (void *)(uintptr_t)item.context);
	WELL(plasmid_finish_releases(store));
	return token;
}

static int32_t do_seal(void) {
	return draft_of(1200000, true);
}

static int32_t do_seal_oversize(void) {
	return draft_of(sizeof bytes, true);
}

static int32_t do_abort(void) {
	return draft_of(100000, false);
}

static int32_t do_fulfil(void) {
	uint32_t token = (uint32_t)TRY(plasmid_promise_new(store));
	const plasmid_ref ref = plasmid_exchange_of(store)->ref;
	int32_t r = plasmid_fulfil(store, REF(ref), 10);
	WELL(plasmid_forget(store, token));
	return r;
}

static int32_t do_export(void) {
	uint32_t token = (uint32_t)TRY(plasmid_put_small(store, 1000));
	const plasmid_ref ref = plasmid_exchange_of(store)->ref;
	int32_t r = plasmid_export(store, REF(ref), PLASMID_EXPORT_OWNED, 0);
	const plasmid_ref pin = r == 0 ? plasmid_exchange_of(store)->ref : (plasmid_ref){0};
	WELL(plasmid_discard(store, REF(ref), pin.slot, pin.id[0], pin.id[1]));
	WELL(plasmid_forget(store, token));
	return r;
}

static int32_t do_subscribe(void) {
	uint32_t number = (uint32_t)TRY(plasmid_subscribe(store, UINT32_MAX, 0));
	WELL(plasmid_unsubscribe(store, number));
	return 0;
}

static int32_t do_queue(void) {
	int32_t r = plasmid_queue_try(store, (uint32_t)plasmid_queue(store));
	WELL(plasmid_queue_try(store, 0));
	WELL(plasmid_queue_leave(store));
	return r;
}

static int32_t do_claim(void) {
	CHECK(TRY(plasmid_claim(store, claims, 0, 0, 0, 2, 2, 0)) == 1);
	const uint32_t row = ((const plasmid_claimed *)plasmid_exchange_of(store))->row;
	WELL(plasmid_claim_end(store, claims, row, 1, 0));
	WELL(plasmid_claim_end(store, claims, row, 1, 0));
	return 0;
}

static uint32_t open_channel(const char *name, uint64_t *context) {
	const plasmid_channel header = {.capacity = MESSAGES, .changing = 1};
	plasmid_structure structure = {.bytes = PLASMID_CHANNEL_BYTES(MESSAGES),
	                               .references = MESSAGES,
	                               .first = sizeof header,
	                               .flags = PLASMID_ITEM_PIN_NAME};
	strcpy((char *)plasmid_exchange_of(store)->name, name);
	memcpy(plasmid_exchange_of(store)->data, &header, sizeof header);
	int32_t token = plasmid_structure_open(store, (uint32_t)strlen(name), &structure);
	WELL(token);
	*context = structure.context;
	return (uint32_t)token;
}

static plasmid_channel_state state_of(uint32_t token) {
	WELL(plasmid_channel_look(store, token));
	return *(const plasmid_channel_state *)plasmid_exchange_of(store)->data;
}

static uint32_t own_channel, expected_jobs, expected_dead;
static uint64_t own_context;

static void send_three(void) {
	own_channel = open_channel("\xff-jobs", &own_context);
	for (uint32_t i = state_of(channel).length; i < 3; i++) {
		((plasmid_message *)plasmid_exchange_of(store)->data)->bytes = 1;
		CHECK(send_messages(store, channel, 0, 0, 1) == 1);
	}
	uint32_t receiver = (uint32_t)plasmid_channel_join(store, dead_letters, PLASMID_CHANNEL_RECEIVER);
	while (plasmid_channel_receive(store, dead_letters, receiver, 1, 0) == 1)
		WELL(plasmid_channel_settle(store, dead_letters, receiver,
		                            ((const plasmid_message *)plasmid_exchange_of(store)->data)->row, 0));
	WELL(plasmid_channel_leave(store, dead_letters, receiver, 0));
	expected_jobs = 3;
	expected_dead = 0;
}

static int32_t settle_three(uint32_t receiver) {
	uint32_t rows[3];
	CHECK(TRY(plasmid_channel_receive(store, own_channel, receiver, 3, 0)) == 3);
	for (uint32_t i = 0; i < 3; i++)
		rows[i] = ((const plasmid_message *)(plasmid_exchange_of(store)->data + i * (sizeof(plasmid_message) + 8)))->row;
	/* These must not take the channel's token away from the releases behind them. */
	WELL(plasmid_finish_releases(store));
	WELL(plasmid_finish_releases(store));
	WELL(plasmid_channel_limit_lease(store, own_channel, receiver, rows[0], 1e9));
	WELL(plasmid_channel_settle(store, own_channel, receiver, rows[0], 0));
	WELL(plasmid_channel_retry_after(store, own_channel, receiver, rows[1], 0));
	WELL(reject_message(store, own_channel, receiver, rows[2], dead_letters));
	expected_jobs = expected_dead = 1;
	return 0;
}

/* The channel's token is released last, while the postponed releases still need it. */
static int32_t do_receive(void) {
	int32_t receiver = plasmid_channel_join(store, own_channel, PLASMID_CHANNEL_RECEIVER);
	int32_t r = receiver < 0 ? receiver : settle_three((uint32_t)receiver);
	if (receiver > 0)
		WELL(plasmid_channel_leave(store, own_channel, (uint32_t)receiver, 0));
	plasmid_release(NULL, (void *)(uintptr_t)own_context);
	WELL(plasmid_finish_releases(store));
	return r;
}

static void put_objects(void) {
	for (uint32_t i = 0; i < OBJECTS; i++) {
		if (refs[i].slot != 0)
			plasmid_free(store, REF(refs[i]));
		refs[i] = put_number(store, i, WORDS, i % 2, NULL, 0);
	}
	client->shortage.wanted = 0; /* nothing is spilled after a shortage of slots */
}

static void spill_objects(void) {
	put_objects();
	while (plasmid_spill(store, CAPACITY) > 0) {
	}
}

static void free_most_objects(void) {
	spill_objects();
	for (uint32_t i = 1; i < OBJECTS; i++)
		WELL(plasmid_free(store, REF(refs[i])));
}

static int32_t do_spill(void) {
	return plasmid_spill(store, CAPACITY);
}

static int32_t do_restore(void) {
	return plasmid_restore(store, REF(refs[0]), 60000);
}

static int32_t do_lease_private(void) {
	TRY(plasmid_lease_private(store, REF(refs[0])));
	check_leased(store, 0, WORDS);
	WELL(plasmid_finish_releases(store));
	return 0;
}

static int32_t do_compact(void) {
	return plasmid_compact(store);
}

static int32_t do_check(void) {
	return plasmid_check(store);
}

static int32_t do_trim(void) {
	return trim_store(store);
}

/* Each ref that is not in the store needs the lock. */
static int32_t do_look_up_many(void) {
	const plasmid_ref missing[3] = {{.id = {1}}, {.id = {2}}, {.id = {3}}};
	int32_t codes[3];
	uint32_t shapes[6];
	WELL(plasmid_states(store, missing, 3, codes));
	WELL(plasmid_peek_many(store, missing, 3, codes, shapes));
	return codes[2] == PLASMID_E_LOST ? 0 : codes[2];
}

static int32_t do_open_and_close(void) {
	plasmid_store *other;
	TRY(plasmid_open(DIRECTORY, s.name, &s.options, &other));
	int32_t r = plasmid_promise_new(other);
	const uint64_t context = r > 0 ? plasmid_context(other, (uint32_t)r) : 0;
	plasmid_close(other);
	if (r > 0)
		plasmid_release(NULL, (void *)(uintptr_t)context);
	return r;
}

static void nothing(void) {}

static const struct {
	const char *what;
	void (*prepare)(void);
	int32_t (*run)(void);
} OPERATIONS[] = {{"put", nothing, do_put},
                  {"put, larger than the store", nothing, do_put_oversize},
                  {"put a batch", nothing, do_put_batch},
                  {"seal", nothing, do_seal},
                  {"seal, larger than the store", nothing, do_seal_oversize},
                  {"abort", nothing, do_abort},
                  {"fulfil", nothing, do_fulfil},
                  {"export", nothing, do_export},
                  {"subscribe", nothing, do_subscribe},
                  {"queue for space", nothing, do_queue},
                  {"claim", nothing, do_claim},
                  {"receive", send_three, do_receive},
                  {"spill", put_objects, do_spill},
                  {"restore", spill_objects, do_restore},
                  {"lease, private", spill_objects, do_lease_private},
                  {"compact", free_most_objects, do_compact},
                  {"check", nothing, do_check},
                  {"trim", nothing, do_trim},
                  {"look up many", nothing, do_look_up_many},
                  {"open and close", nothing, do_open_and_close}};

/* ---- what may be left ------------------------------------------------------------------------------ */

static uint32_t tokens;

static bool holds_more(void) {
	return pm_has_postponed(client) || pm_load(&client->late) != 0 || (uint32_t)plasmid_tokens(store) != tokens;
}

static bool owns_a_file(void) {
	bool owns = false;
	CHECK(pm_lock(client) == 0);
	for (uint32_t i = 1; i < PM_SPILL_FILES; i++)
		owns |= client->spill_files[i].state != PM_FILE_FREE && client->spill_files[i].owner == client->lock_word;
	pm_unlock(client);
	return owns;
}

/* The I/O thread may be compacting, so a file may have an owner for a moment. */
static void wait_while(bool (*condition)(void)) {
	for (uint32_t ms = 0; condition(); ms++) {
		CHECK(ms < 30000);
		wait_ms(1);
	}
}

static void examine(void) {
	wait_while(holds_more);
	wait_while(owns_a_file);
	plasmid_claim_row row;
	CHECK(plasmid_claims(store, claims, &row, 1) == 0 && pm_load(&client->super->queued) == 0);
	const plasmid_channel_state jobs = state_of(channel);
	CHECK(jobs.receivers == 0 && jobs.length == expected_jobs && state_of(dead_letters).length == expected_dead);
	const plasmid_stats stats = stats_of(store);
	CHECK(stats.subscribers == 0 && stats.quarantined_total == 0);
	check_number(store, refs[0], 0, WORDS);
	WELL(plasmid_drain(store));
	WELL(plasmid_check(store));
}

/* Returns the number of attempts that the operation makes. */
static uint32_t pause_at_each_attempt_of(size_t k) {
	for (uint32_t nth = 1;; nth++) {
		CHECK(nth < MAX_ATTEMPTS);
		OPERATIONS[k].prepare();
		waited_ns = 0;
		attempts_left = nth;
		int32_t r = OPERATIONS[k].run();
		attempts_left = 0;
		if (!is_stuck) {
			WELL(r);
			examine();
			return nth - 1;
		}
		if (getenv("PLASMID_TEST_SAY") != NULL)
			printf("%s, attempt %u: %d after %u ms\n", OPERATIONS[k].what, nth, r, (uint32_t)(waited_ns / 1000000u));
		CHECK(r >= 0 || (r == PLASMID_E_LOCK_TIMEOUT && strstr(plasmid_detail(), "has held the lock") != NULL));
		CHECK(waited_ns < TIMEOUT_MS * 1500000ull);
		(void)plasmid_detail();
		is_stuck = false;
		pm_store(&client->super->lock, 0);
		examine();
	}
}

static bool is_attached(void) {
	return mappings_of(s.name) != 0;
}

/* The last close of a process also ends its pins, its promises and its role as the server. */
static void the_last_close_finishes_later(void) {
	for (uint32_t nth = 1, was_stuck = 1; was_stuck != 0; nth++) {
		store = spilling_open(&s);
		client = store->client;
		uint32_t *lock = &client->super->lock, token = (uint32_t)put_evictable(store, 1000);
		const plasmid_ref ref = plasmid_exchange_of(store)->ref;
		WELL(plasmid_export(store, REF(ref), PLASMID_EXPORT_OWNED, 0));
		WELL(plasmid_forget(store, token));
		WELL(plasmid_server(store, PLASMID_SERVER_CLAIM));
		attempts_left = nth;
		plasmid_close(store);
		attempts_left = 0;
		was_stuck = is_stuck;
		CHECK(was_stuck != 0 || nth > 3);
		is_stuck = false;
		if (was_stuck != 0)
			pm_store(lock, 0); /* the client is still attached, because it has something to release */
		wait_while(is_attached);
		store = spilling_open(&s);
		CHECK(plasmid_unpin(store, REF(ref)) == PLASMID_E_NOT_PINNED && stats_of(store).clients == 2);
		for (uint32_t i = 0; i < store->client->plan.max_clients; i++)
			CHECK(pm_load(&store->client->records[i].serves) == 0);
		WELL(plasmid_check(store));
		WELL(plasmid_close(store));
		wait_while(is_attached);
	}
}

int main(void) {
	uint64_t context;
	spilling_begin(&s, 1);
	s.options.lock_timeout_ms = TIMEOUT_MS;
	pid_t neighbor = start_neighbor();
	the_last_close_finishes_later();
	store = spilling_open(&s);
	client = store->client;
	plasmid_structure structure = {.bytes = 64 + PLASMID_CLAIM_GROUP * PLASMID_CLAIM_BYTES};
	memcpy(plasmid_exchange_of(store)->name, "\xff-lock", 6);
	claims = (uint32_t)plasmid_structure_open(store, 6, &structure);
	channel = open_channel("\xff-jobs", &context);
	dead_letters = open_channel("\xff-dead", &context);
	put_objects();
	tokens = (uint32_t)plasmid_tokens(store);
	uint32_t attempts = 0;
	for (size_t k = 0; k < sizeof OPERATIONS / sizeof OPERATIONS[0]; k++)
		attempts += pause_at_each_attempt_of(k);
	printf("the lock was stuck at %u attempts\n", attempts);
	CHECK(attempts > 80);
	kill(neighbor, SIGKILL);
	CHECK(waitpid(neighbor, NULL, 0) == neighbor);
	WELL(plasmid_close(store));
	spilling_end(&s);
	return 0;
}
