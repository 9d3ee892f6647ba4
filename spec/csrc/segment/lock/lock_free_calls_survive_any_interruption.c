/* The test steps through each lock-free call, and interrupts it before each of its instructions in turn. Meanwhile, the object is freed and its
 * extent reused, preallocated entries are revoked, or the derived data is rebuilt. The call must still return a right result, and leave the
 * store without a fault. */
#include "lanes.h"
#include "stepper.h"

#include "segment/client/client.h"
#include "segment/lock/lock.h"
#include "recovery/rebuild.h"

#define BYTES 200u
#define SMALL_BYTES 100u /* a 1 MiB store preallocates entries of this size */

static const char *name;
static plasmid_store *store;
static plasmid_ref target;
static uint32_t last_token;

static void open_store(void) {
	plasmid_options options = {.capacity = 1u << 20, .max_objects = 8192, .max_clients = 4};
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
}

static plasmid_ref put_named(uint32_t bytes, const char *label, uint32_t flags) {
	static uint8_t data[4096];
	memset(data, (int)(uint8_t)bytes, sizeof data);
	plasmid_item item = {.inband = (uint64_t)(uintptr_t)data,
	                     .inband_bytes = bytes,
	                     .name = (uint64_t)(uintptr_t)label,
	                     .name_bytes = (uint16_t)strlen(label),
	                     .flags = flags};
	WELL(plasmid_put_many(store, &item, 1));
	last_token = item.token;
	return item.ref;
}

static void put_small(uint32_t bytes) {
	memset(plasmid_exchange_of(store)->data, (int)(uint8_t)bytes, bytes);
	WELL(plasmid_put_small(store, bytes));
}

static plasmid_ref find(const char *label) {
	plasmid_exchange *exchange = plasmid_exchange_of(store);
	memcpy(exchange->name, label, strlen(label));
	WELL(plasmid_find(store, (uint32_t)strlen(label)));
	return exchange->ref;
}

/* A read returns the object or an error, but never incomplete bytes or those of another object. */
static void right_or_gone(int32_t length) {
	const uint8_t *data = plasmid_exchange_of(store)->data;
	if (length == PLASMID_E_FREED || length == PLASMID_E_LOST || length == PLASMID_E_NOT_FOUND)
		return;
	CHECK(length > 0);
	for (int32_t i = 0; i < length; i++)
		CHECK(data[i] == (uint8_t)length);
}

/* ---- calls ------------------------------------------------------------------------------------------ */

/* Without a pin, the object is evictable: a read marks it as used, which other clients can see. */
static uint32_t pinned = PLASMID_ITEM_PIN, target_bytes;

static void initialize(void) {
	open_store();
	target = put_named(target_bytes, "target", pinned);
	if (target_bytes != BYTES)
		WELL(plasmid_forget(store, last_token));
	for (uint32_t i = 0; i < PM_PREALLOCATION_SLOTS + 1; i++)
		put_small(33);
}

static int32_t answer;

static void peek(void) {
	answer = plasmid_peek(store, REF(target));
}

static void was_peeked(void) {
	CHECK(answer < 0 || answer == (int32_t)target_bytes);
	right_or_gone(answer);
}

static void peek_by_name(void) {
	answer = plasmid_peek_name(store, 6);
}

/* The name was rebound meanwhile, so either object is correct. */
static void was_peeked_by_name(void) {
	right_or_gone(answer);
}

static void was_found_by_name(void) {
	WELL(answer);
	right_or_gone(answer);
}

static void state(void) {
	answer = plasmid_state(store, REF(target));
}

static void was_told(void) {
	CHECK(answer == 0 || answer == PLASMID_E_FREED || answer == PLASMID_E_LOST);
}

static void put_preallocated(void) {
	answer = plasmid_put_small(store, 33);
}

static void was_put(void) {
	WELL(answer);
	plasmid_ref ref = plasmid_exchange_of(store)->ref;
	CHECK(plasmid_peek(store, REF(ref)) == 33);
	right_or_gone(33);
}

/* ---- what happens meanwhile --------------------------------------------------------------------------- */

static void nothing(void) {}

/* Puts another object in the same slot and extent, under the same name. */
static void replace(void) {
	plasmid_ref old = find("target");
	if (pinned)
		WELL(plasmid_unpin(store, REF(old)));
	WELL(plasmid_free(store, REF(old)));
	for (uint32_t i = 0; i < 4; i++)
		put_small(40 + i);
	put_named(BYTES - 8, "target", PLASMID_ITEM_PIN);
}

/* Its own bytes under another name, and it under that. */
static void rebind(void) {
	put_named(BYTES + 11, "target", PLASMID_ITEM_REPLACE | PLASMID_ITEM_PIN);
}

static void replace_small(const char *label) {
	static uint8_t data[SMALL_BYTES];
	memset(data, SMALL_BYTES, sizeof data);
	plasmid_item item = {.inband = (uint64_t)(uintptr_t)data,
	                     .inband_bytes = SMALL_BYTES,
	                     .name = (uint64_t)(uintptr_t)label,
	                     .name_bytes = (uint16_t)strlen(label),
	                     .flags = PLASMID_ITEM_REPLACE};
	WELL(plasmid_put_many(store, &item, 1));
	WELL(plasmid_forget(store, item.token));
}

/* Replaces it without the lock. Its slot and its extent go to an object in another chain. */
static void recycle(void) {
	use_lane(store);
	for (uint32_t i = 0; i < PM_PREALLOCATION_SLOTS + 2; i++)
		replace_small("other");
	use_lane(store);
	replace_small("target");
	replace_small("other");
	CHECK(store->client->super->lanes != 0);
}

static void rebuild(void) {
	WELL(pm_lock(store->client));
	WELL(pm_rebuild(store->client));
	pm_unlock(store->client);
}

/* Revokes all preallocated entries, and evicts all evictable objects. */
static void take_back(void) {
	plasmid_span span = {.bytes = (1u << 20) - 4096};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
	CHECK(plasmid_create(store, &item) == PLASMID_E_STORE_FULL);
}

/* ---- stepping ------------------------------------------------------------------------------------------ */

static void (*call)(void), (*was_right)(void), (*meanwhile)(void);

static void stepped(void) {
	initialize();
	memcpy(plasmid_exchange_of(store)->name, "target", 6);
	memset(plasmid_exchange_of(store)->data, 33, 33);
	pause_here();
	call();
	pause_here();
	was_right();
	WELL(plasmid_close(store));
}

static void interrupt(void) {
	open_store();
	meanwhile();
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	_exit(0);
}

static void verify(void) {
	plasmid_stats stats;
	open_store();
	WELL(plasmid_check(store));
	WELL(plasmid_stats_of(store, &stats));
	CHECK(stats.clients == 1 && stats.handles == 0 && stats.leases == 0 && stats.quarantined_total == 0);
	for (uint32_t i = 0; i < 100; i++)
		put_small(20);
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	_exit(0);
}

static void in_child(void (*what)(void)) {
	int status;
	pid_t pid = fork();
	CHECK(pid >= 0);
	if (pid == 0)
		what();
	CHECK(waitpid(pid, &status, 0) == pid && status == 0);
}

#define MAX_INSTRUCTIONS 4000u

/* The addresses of the call's instructions, as far as it has been stepped, and the last one that it had not executed before. */
static uintptr_t path[MAX_INSTRUCTIONS];
static uint32_t last_new;

/* Starts the call, and runs it at full speed to `last_new`, so that few steps remain. If it takes another path, it starts again. */
static pid_t start_call(void) {
	name = fresh_name();
	const pid_t pid = start_child(stepped, true);
	path[0] = next_instruction(pid);
	const stopped_threads others = stop_other_threads(pid);
	const bool is_on_path = last_new == 0 || run_to(pid, path[last_new]);
	resume_threads(&others);
	if (is_on_path)
		return pid;
	end_child(pid);
	CHECK(plasmid_destroy(DIRECTORY, name) == 0);
	last_new = 0;
	return start_call();
}

/* Steps on until the call is before its nth instruction. Returns false if it has fewer. */
static bool step_to(pid_t pid, uint32_t nth) {
	CHECK(nth < MAX_INSTRUCTIONS);
	for (uint32_t i = last_new + 1; i <= nth; i++) {
		if (!step(pid))
			return false;
		path[i] = next_instruction(pid);
		uint32_t first = 0;
		while (path[first] != path[i])
			first++;
		last_new = first == i ? i : last_new;
	}
	return true;
}

/* Interrupts the call before its nth instruction. Returns false if it has fewer. */
static bool interrupt_at(uint32_t nth) {
	int status;
	const pid_t pid = start_call();
	const bool there = step_to(pid, nth);
	if (there) {
		in_child(interrupt);
		CHECK(ptrace(PTRACE_CONT, pid, NULL, NULL) == 0 && waitpid(pid, &status, 0) == pid);
		CHECK(WIFSTOPPED(status) && WSTOPSIG(status) == SIGSTOP);
	}
	CHECK(ptrace(PTRACE_CONT, pid, NULL, NULL) == 0 && waitpid(pid, &status, 0) == pid && status == 0);
	in_child(verify);
	CHECK(plasmid_destroy(DIRECTORY, name) == 0);
	return there;
}

static const struct {
	const char *what;
	void (*call)(void), (*was_right)(void), (*meanwhile)(void);
	bool cached;
} PAIRS[] = {
		{"peek, nothing", peek, was_peeked, nothing, false},
		{"peek, replaced", peek, was_peeked, replace, false},
		{"peek, rebuilt", peek, was_peeked, rebuild, false},
		{"peek of cache, evicted", peek, was_peeked, take_back, true},
		{"peek of cache, replaced", peek, was_peeked, replace, true},
		{"peek of cache, rebuilt", peek, was_peeked, rebuild, true},
		{"peek by name, replaced", peek_by_name, was_peeked_by_name, replace, false},
		{"peek by name, rebound", peek_by_name, was_peeked_by_name, rebind, false},
		{"peek by name, rebuilt", peek_by_name, was_peeked_by_name, rebuild, false},
		{"peek, recycled", peek, was_peeked, recycle, true},
		{"peek by name, recycled", peek_by_name, was_found_by_name, recycle, true},
		{"state, replaced", state, was_told, replace, false},
		{"put, taken back", put_preallocated, was_put, take_back, false},
		{"put, rebuilt", put_preallocated, was_put, rebuild, false},
};

int main(int count, char **arguments) {
#if defined(PLASMID_DEBUG_CHECK) || defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
	printf("skipped: only the release build is stepped, because programs run that one\n");
	return 0;
#endif
	without_string_instructions(arguments);
	if (!may_step())
		return 0;
	stay_on_one_core();
	uint32_t stride = getenv("PLASMID_TEST_QUICK") != NULL ? 3 : 1;
	for (size_t i = 0; i < sizeof PAIRS / sizeof PAIRS[0]; i++) {
		if (count > 1 && strcmp(arguments[1], PAIRS[i].what) != 0)
			continue;
		uint32_t points = (uint32_t)i % stride;
		last_new = 0;
		call = PAIRS[i].call;
		pinned = PAIRS[i].cached ? 0 : PLASMID_ITEM_PIN;
		target_bytes = PAIRS[i].meanwhile == recycle ? SMALL_BYTES + 1 : BYTES;
		was_right = PAIRS[i].was_right;
		meanwhile = PAIRS[i].meanwhile;
		while (interrupt_at(points))
			points += stride;
		printf("%-24s interrupted within %u instructions\n", PAIRS[i].what, points);
		fflush(stdout);
	}
	return 0;
}
