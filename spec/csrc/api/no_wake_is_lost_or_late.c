/* Every waiter is woken in time, even while the notifier thread is going idle or mapping pages, and when the waiter
 * needs a slot rather than bytes. The process that must wake it may be dead or stopped. Without waiters, no thread
 * polls. */
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include "sleeps.h"
#include "support.h"

#include "segment/client/client.h"
#include "process/notifier.h"
#include "platform/cpu/atomic.h"
#include "segment/client/registry.h"
#include "segment/wait/waiters.h"

#define POPULATE_READ 22
#define AHEAD_MIB 160u

static uint32_t step_ms, steps;

/* Replaces libc's function, to make mapping pages slow. */
int madvise(void *at, size_t bytes, int advice) {
	if (advice == POPULATE_READ && pm_load(&step_ms) > 0) {
		wait_ms(pm_load(&step_ms));
		pm_add(&steps, 1);
	}
	return (int)syscall(SYS_madvise, at, bytes, advice);
}

static plasmid_store *open_store(const char *name, uint64_t capacity, uint32_t objects) {
	plasmid_options options = {.capacity = capacity, .max_objects = objects};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	return store;
}

static plasmid_item draft(plasmid_store *store, uint64_t bytes) {
	static plasmid_span span;
	span = (plasmid_span){.bytes = bytes};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
	WELL(plasmid_create(store, &item));
	return item;
}

/* Acts like an event loop, which reads its events only after its wake socket has received a datagram. */
static bool woken(plasmid_store *store) {
	struct pollfd bell = {.fd = plasmid_wake_fd(store), .events = POLLIN};
	char bytes[16];
	while (poll(&bell, 1, HANG_MS) == 1) {
		CHECK(read(bell.fd, bytes, sizeof bytes) > 0);
		if ((plasmid_events(store) & PLASMID_EVENT_WAKE) != 0)
			return true;
	}
	return false;
}

static bool rests(const pm_client *client, uint32_t ms) {
	for (uint32_t i = 0; i < ms; i++) {
		if (pm_load(&client->records[client->slot].loop_waiting) == 0)
			return true;
		wait_ms(1);
	}
	return false;
}

/* The notifier thread is going idle and checks for waiters while another thread is inside plasmid_open. The awaited
 * object is sealed at that moment. Returns false if the notifier thread was busy with something else. */
static bool seal_while_the_notifier_becomes_idle(plasmid_store *store, uint32_t pause_ms) {
	plasmid_item first = draft(store, 64), second = draft(store, 64);
	CHECK(plasmid_watch(store, REF(first.ref)) == 1);
	WELL(plasmid_seal(store, first.token));
	CHECK(woken(store));
	wait_ms(pause_ms);
	pthread_mutex_lock(&pm_registry_mutex);
	CHECK(plasmid_watch(store, REF(second.ref)) == 1);
	bool rested = rests(store->client, 300);
	WELL(plasmid_seal(store, second.token));
	pthread_mutex_unlock(&pm_registry_mutex);
	CHECK(woken(store));
	return rested;
}

static void a_seal_while_the_notifier_becomes_idle_wakes(plasmid_store *store) {
	uint32_t rested = 0;
	for (uint32_t i = 0; i < 50 && rested < 2; i++)
		rested += seal_while_the_notifier_becomes_idle(store, 10 + i * 10 % 110);
	CHECK(rested > 0);
}

static void the_notifier_rests_after_an_abandoned_wait(plasmid_store *store) {
	plasmid_item item = draft(store, 64);
	CHECK(plasmid_watch(store, REF(item.ref)) == 1);
	WELL(plasmid_unwatch(store));
	wait_ms(250); /* lets earlier activity settle */
	CHECK(rests(store->client, 5000));
	WELL(plasmid_abort(store, item.token));
}

static void a_free_slot_wakes_a_waiter_for_space(void) {
	const char *name = fresh_name();
	plasmid_store *store = open_store(name, 8u << 20, 16);
	plasmid_exchange *exchange = plasmid_exchange_of(store);
	int32_t tokens[16];
	for (int i = 0; i < 16; i++) {
		tokens[i] = plasmid_put_small(store, 3);
		WELL(tokens[i]);
		WELL(plasmid_free(store, REF(exchange->ref)));
	}
	CHECK(plasmid_put_small(store, 3) == PLASMID_E_TABLE_FULL);
	WELL(plasmid_watch_space(store));
	CHECK(plasmid_put_small(store, 3) == PLASMID_E_TABLE_FULL);
	WELL(plasmid_forget(store, (uint32_t)tokens[0]));
	CHECK(woken(store));
	WELL(plasmid_put_small(store, 3));
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

static void growth_wakes_a_waiter_for_space(void) {
	const char *name = fresh_name();
	plasmid_store *store = open_store(name, 1u << 20, 16), *other = open_store(name, 0, 0);
	WELL(plasmid_watch_space(store));
	CHECK(plasmid_resize(other, 1u << 20) == 0 && store->client->super->space_watchers == 1);
	WELL(plasmid_resize(other, 2u << 20));
	CHECK(woken(store));
	WELL(plasmid_close(other));
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

static void free_space(plasmid_store *store) {
	WELL(plasmid_put_small(store, 40000));
	WELL(plasmid_free(store, REF(plasmid_exchange_of(store)->ref)));
}

/* Space may become free before the thread that asked for it waits. */
static void space_freed_before_the_wait_counts(void) {
	const char *name = fresh_name();
	plasmid_store *store = open_store(name, 1u << 20, 0), *other = open_store(name, 0, 0);
	WELL(plasmid_request_collection(store));
	free_space(other);
	CHECK(plasmid_wait_space(store, 30000) == 0);
	while (plasmid_wait_space(store, 10) == 0)
		continue; /* woken by its own request, or spuriously */
	/* It also counts while that thread tries again. */
	free_space(other);
	CHECK(plasmid_wait_space(store, 30000) == 0);
	CHECK(plasmid_wait_space(store, 10) == PLASMID_E_TIMED_OUT);
	WELL(plasmid_close(other));
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

/* Runs a second event loop in this process until its thread exits. */
typedef struct second_loop {
	const char *name;
	uint32_t open, over;
	pthread_t thread;
} second_loop;

static void *keep_open(void *argument) {
	second_loop *it = argument;
	plasmid_store *store = open_store(it->name, 0, 0);
	WELL(plasmid_wake_fd(store));
	pm_store(&it->open, 1);
	while (pm_load(&it->over) == 0)
		wait_ms(1);
	WELL(plasmid_close(store));
	return NULL;
}

static void begin_second_loop(second_loop *it, const char *name) {
	*it = (second_loop){.name = name};
	CHECK(pthread_create(&it->thread, NULL, keep_open, it) == 0);
	while (pm_load(&it->open) == 0)
		wait_ms(1);
}

static void end_second_loop(second_loop *it) {
	pm_store(&it->over, 1);
	CHECK(pthread_join(it->thread, NULL) == 0);
}

static uint64_t direct_socket(const plasmid_store *store) {
	return pm_load(&store->client->records[store->client->slot].wake_socket);
}

/* Several stores of one thread share a socket, which others reach directly, until another thread has a socket, too. */
static void all_stores_of_a_loop_are_woken_directly(const char *name, plasmid_store *store) {
	plasmid_store *same = open_store(name, 0, 0), *silent = open_store(name, 0, 0);
	second_loop other;
	WELL(plasmid_wake_fd(same));
	for (int32_t i = 0; i < 20; i++) {
		plasmid_item first = draft(store, 64), second = draft(store, 64);
		CHECK(plasmid_watch(store, REF(first.ref)) == 1 && plasmid_watch(same, REF(second.ref)) == 1);
		CHECK(direct_socket(store) != 0);
		WELL(plasmid_seal(store, i % 2 == 0 ? first.token : second.token));
		CHECK(woken(i % 2 == 0 ? store : same));
		CHECK(plasmid_watch(store, REF(first.ref)) == i % 2 && plasmid_watch(same, REF(second.ref)) == 1 - i % 2);
		if (i % 4 < 2)
			begin_second_loop(&other, name);
		WELL(plasmid_seal(store, i % 2 == 0 ? second.token : first.token));
		CHECK(woken(i % 2 == 0 ? same : store));
		if (i % 4 >= 2)
			continue;
		CHECK(plasmid_watch(store, REF(first.ref)) == 0 && direct_socket(store) == 0);
		end_second_loop(&other);
	}
	/* A wake-up for a store without a socket goes to the other stores, so its first socket receives one in
	 * compensation. */
	plasmid_item last = draft(store, 64), never = draft(store, 64);
	CHECK(plasmid_watch(silent, REF(last.ref)) == 1 && plasmid_watch(store, REF(never.ref)) == 1);
	WELL(plasmid_seal(store, last.token));
	CHECK(woken(silent));
	WELL(plasmid_abort(store, never.token));
	WELL(plasmid_close(silent));
	WELL(plasmid_close(same));
}

static void wake_ups_do_not_wait_for_pages(const char *name, plasmid_store *store, plasmid_item big) {
	/* With two loops, the notifier thread notifies both, and other processes do not send datagrams to them. */
	second_loop other;
	begin_second_loop(&other, name);
	plasmid_item item = draft(store, 64);
	CHECK(plasmid_watch(store, REF(item.ref)) == 1);
	pm_store(&step_ms, 100);
	pm_prefault(store->client, 0, AHEAD_MIB << 20);
	WELL(plasmid_seal(store, big.token));
	while (pm_load(&steps) == 0)
		wait_ms(1);
	WELL(plasmid_seal(store, item.token));
	CHECK(woken(store));
	CHECK(pm_load(&steps) < AHEAD_MIB / 16);
	pm_store(&step_ms, 0);
	end_second_loop(&other);
}

static uint64_t real_bytes(const pm_client *client) {
	struct stat info;
	CHECK(fstat(client->file.fd, &info) == 0);
	return (uint64_t)info.st_blocks * 512;
}

/* The object to be mapped is gone, and its pages were released. */
static void pages_given_back_stay_away(plasmid_store *store) {
	pm_client *client = store->client;
	WELL(trim_store(store));
	uint64_t before = real_bytes(client);
	uint64_t committed = (uint64_t)pm_load(&client->super->committed) * PM_MIN_GRANULE;
	pm_prefault(client, committed, 64u << 20);
	for (uint32_t i = 0; i < 5000 && pm_load(&client->prefault.bytes) != 0; i++)
		wait_ms(1);
	wait_ms(200);
	CHECK(real_bytes(client) <= before + (1u << 20));
}

/* Binds the name after a byte from `go`. Then it dies, or is stopped, after the release of the lock and before it wakes the waiters. */
static void bind_late(const char *name, int go, bool stopped) {
	char byte;
	prctl(PR_SET_PDEATHSIG, SIGKILL); /* a stopped process would outlive a failing test */
	plasmid_store *store = open_store(name, 1u << 20, 0);
	plasmid_item item = {.name = (uint64_t)(uintptr_t) "late", .name_bytes = 4, .flags = PLASMID_ITEM_PIN};
	CHECK(read(go, &byte, 1) == 1);
	WELL(plasmid_test_crash_at(stopped ? "stop:lock:released" : "lock:released", 1));
	WELL(plasmid_put_many(store, &item, 1));
	WELL(plasmid_close(store));
	exit(0);
}

static void *tell_it_soon(void *pipe) {
	wait_ms(20);
	CHECK(write(*(int *)pipe, "!", 1) == 1);
	return NULL;
}

/* Reaping a dead process delivers its wake-ups, and nobody waits for a stopped one to continue. */
static void pending_wake_ups_arrive(bool loop, bool stopped) {
	int go[2], status;
	pthread_t teller;
	const char *name = fresh_name();
	CHECK(pipe(go) == 0);
	pid_t binder = fork();
	CHECK(binder >= 0);
	if (binder == 0)
		bind_late(name, go[0], stopped);
	plasmid_store *store = open_store(name, 1u << 20, 0);
	memcpy(plasmid_exchange_of(store)->name, "late", 4);
	CHECK(plasmid_watch_name(store, 4) == 1);
	CHECK(pthread_create(&teller, NULL, tell_it_soon, &go[1]) == 0);
	if (!loop)
		CHECK(plasmid_block_name(store, 4, FOREVER_MS) == 0);
	CHECK(waitpid(binder, &status, stopped ? WUNTRACED : 0) == binder);
	CHECK(stopped ? WIFSTOPPED(status) : WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
	if (loop)
		CHECK(woken(store));
	if (stopped) {
		CHECK(kill(binder, SIGCONT) == 0);
		CHECK(waitpid(binder, &status, 0) == binder && WIFEXITED(status) && WEXITSTATUS(status) == 0);
	}
	memcpy(plasmid_exchange_of(store)->name, "late", 4);
	CHECK(plasmid_watch_name(store, 4) == 0);
	CHECK(pthread_join(teller, NULL) == 0);
	close(go[0]);
	close(go[1]);
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

/* Creates a draft, reports its ref, and runs until it is killed. */
static void make_draft(const char *name, int out) {
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	plasmid_item item = draft(open_store(name, 1u << 20, 0), 64);
	CHECK(write(out, &item.ref, sizeof item.ref) == sizeof item.ref);
	for (;;)
		pause();
}

static uint32_t *notifier_word;
static uint32_t is_notifier_idle;

/* A sleep of that notifier thread that is longer than the interval of the scan for deaths never times out. */
static uint64_t before_sleep(const uint32_t *word, uint64_t timeout_ns) {
	if (word != pm_load(&notifier_word) || timeout_ns <= 100000000u)
		return timeout_ns;
	pm_store(&is_notifier_idle, 1);
	return FOREVER_MS * 1000000ull;
}

static void a_wait_makes_an_idle_notifier_scan_for_deaths(void) {
	int ref_pipe[2];
	plasmid_ref ref;
	const char *name = fresh_name();
	CHECK(pipe(ref_pipe) == 0);
	pid_t maker = fork();
	CHECK(maker >= 0);
	if (maker == 0)
		make_draft(name, ref_pipe[1]);
	plasmid_store *store = open_store(name, 1u << 20, 0);
	CHECK(read(ref_pipe[0], &ref, sizeof ref) == sizeof ref);
	pm_store(&notifier_word, &store->client->records[store->client->slot].notifier_seq);
	pm_notifier_wake(store->client);
	while (pm_load(&is_notifier_idle) == 0)
		wait_ms(1);
	CHECK(plasmid_watch(store, REF(ref)) == 1);
	wait_ms(5); /* the first scan finds the process alive */
	CHECK(kill(maker, SIGKILL) == 0 && waitpid(maker, NULL, 0) == maker);
	while (plasmid_watch(store, REF(ref)) == 1)
		CHECK(woken(store));
	pm_store(&notifier_word, NULL);
	close(ref_pipe[0]);
	close(ref_pipe[1]);
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

/* Other activity in the process of the waiter. */
enum nuisance {
	LOOP_IS_SLOW,     /* the notifier thread always finds the loop between two waits */
	NOTIFIER_IS_BUSY, /* the notifier thread is woken more often than it checks for dead clients */
	THREAD_IS_WOKEN   /* the same for a blocking thread */
};

typedef struct nuisance_thread {
	pm_client *client;
	enum nuisance kind;
	uint32_t over;
} nuisance_thread;

static void *wake_often(void *argument) {
	nuisance_thread *at = argument;
	while (pm_load(&at->over) == 0) {
		if (at->kind == NOTIFIER_IS_BUSY)
			pm_notifier_wake(at->client);
		else if (at->kind == THREAD_IS_WOKEN)
			pm_wake_own(at->client);
		wait_ms(20);
	}
	return NULL;
}

static void a_death_is_seen_in_time(enum nuisance kind) {
	int ref_pipe[2];
	plasmid_ref ref;
	pthread_t thread;
	const char *name = fresh_name();
	CHECK(pipe(ref_pipe) == 0);
	/* Fork before this process has threads: otherwise a child could not start its own under TSan. */
	pid_t maker = fork();
	CHECK(maker >= 0);
	if (maker == 0)
		make_draft(name, ref_pipe[1]);
	plasmid_store *store = open_store(name, 1u << 20, 0);
	CHECK(read(ref_pipe[0], &ref, sizeof ref) == sizeof ref);
	/* This wait ends, and the notifier thread sees that before the next one begins. */
	memcpy(plasmid_exchange_of(store)->name, "none", 4);
	CHECK(plasmid_watch_name(store, 4) == 1);
	plasmid_events(store);
	pm_notifier_wake(store->client);
	wait_ms(20);
	nuisance_thread nuisance = {.client = store->client, .kind = kind};
	CHECK(pthread_create(&thread, NULL, wake_often, &nuisance) == 0);
	CHECK(kill(maker, SIGKILL) == 0 && waitpid(maker, NULL, 0) == maker);
	if (kind == THREAD_IS_WOKEN) /* the final check at a timeout would also see the death */
		CHECK(plasmid_block(store, REF(ref), FOREVER_MS) == 0);
	for (int i = 0; plasmid_watch(store, REF(ref)) == 1; i++) {
		CHECK(i < 40 && woken(store));
		wait_ms(5);
	}
	pm_store(&nuisance.over, 1);
	CHECK(pthread_join(thread, NULL) == 0);
	close(ref_pipe[0]);
	close(ref_pipe[1]);
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

int main(void) {
	a_wait_makes_an_idle_notifier_scan_for_deaths();
	a_death_is_seen_in_time(LOOP_IS_SLOW);
	a_death_is_seen_in_time(NOTIFIER_IS_BUSY);
	a_death_is_seen_in_time(THREAD_IS_WOKEN);
	if (plasmid_test_crash_at("none", 0) != PLASMID_E_PLATFORM) {
		for (int i = 0; i < 4; i++)
			pending_wake_ups_arrive(i % 2 == 1, i / 2 == 1);
	}
	const char *name = fresh_name();
	plasmid_store *store = open_store(name, 256u << 20, 4096);
	a_seal_while_the_notifier_becomes_idle_wakes(store);
	the_notifier_rests_after_an_abandoned_wait(store);
	all_stores_of_a_loop_are_woken_directly(name, store);
	plasmid_item big = draft(store, AHEAD_MIB << 20);
	plasmid_ref ref = big.ref;
	wake_ups_do_not_wait_for_pages(name, store, big);
	WELL(plasmid_free(store, REF(ref)));
	pages_given_back_stay_away(store);
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
	a_free_slot_wakes_a_waiter_for_space();
	growth_wakes_a_waiter_for_space();
	space_freed_before_the_wait_counts();
	return 0;
}
