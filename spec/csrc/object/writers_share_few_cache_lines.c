/* Two processes take turns in a steady loop, one operation each. Every write to the segment is trapped, and counts as shared
 * if the other process was the last to write that cache line. The test prints the shared lines per operation, with lanes
 * and with the lock alone; docs/internals/benchmark-harness.md bases its prediction for many cores on them.
 *
 * In lanes, only name chains may be shared: their heads, and the links between colliding names. Holder bits and heap nodes
 * are smaller than a line, so whether they are shared depends on the store's history. Lanes must not write them at all. */
#include <signal.h>
#include <stdbool.h>
#include <ucontext.h>

#include "lanes.h"
#include "process/notifier.h"
#include "support.h"

#if defined(__x86_64__) && !defined(PLASMID_DEBUG_CHECK) && !defined(__SANITIZE_ADDRESS__) && \
		!defined(__SANITIZE_THREAD__)

#define LINE 64u
#define TRAP_FLAG 0x100
#define NAMES 16u
#define GARBAGE 128u /* handles that each garbage collection releases */
#define WARM_UP (80u * GARBAGE)
#define MAX_OBJECTS 8192u
#define MAX_LINES (1u << 20)

enum {
	LOCK,
	HEADS,
	LINKS,
	OTHER,
	KINDS
};

/* Shared by the test's processes. */
static struct {
	uint32_t lines[KINDS];
	uint32_t narrow_writes; /* to holder bits and heap nodes */
	uint8_t last_writer[MAX_LINES];
	bool taken_for_link[MAX_LINES]; /* the last writer took the line from the other process to change a link */
} * tally;

static plasmid_store *store;
static uint8_t self; /* 1 or 2 */
static bool counts;

/* ---- trapping writes --------------------------------------------------------------------------------- */

static uint8_t *unprotected[2]; /* an instruction may write to two pages */
static uint32_t unprotected_count;

static int kind_of(uint64_t at) {
	const pm_plan *plan = &store->client->plan;
	if (at / LINE == offsetof(pm_superblock, lock) / LINE)
		return LOCK;
	if (at >= plan->names_at && at < plan->entries_at)
		return HEADS;
	bool in_entry = at >= plan->entries_at && at < plan->holder_bits_at;
	return in_entry && at % sizeof(pm_entry) == offsetof(pm_entry, name_next) ? LINKS : OTHER;
}

/* Records the write, and lets its instruction run alone. */
static void on_write(int signal, siginfo_t *info, void *context) {
	(void)signal;
	const pm_client *client = store->client;
	uint8_t *address = info->si_addr;
	bool in_heap = (uint64_t)(address - client->heap_writable) < pm_capacity(client);
	uint64_t at =
			in_heap ? client->plan.heap_at + (uint64_t)(address - client->heap_writable) : (uint64_t)(address - client->base);
	CHECK(at / LINE < MAX_LINES && unprotected_count < 2);
	uint8_t *last = &tally->last_writer[at / LINE];
	if (*last != 0 && *last != self) {
		tally->lines[tally->taken_for_link[at / LINE] ? LINKS : kind_of(at)] += counts;
		tally->taken_for_link[at / LINE] = kind_of(at) == LINKS;
	}
	tally->narrow_writes += counts && at >= client->plan.holder_bits_at && at < client->plan.events_at;
	*last = self;
	uint8_t *page = unprotected[unprotected_count++] = address - (uintptr_t)address % PM_PAGE;
	CHECK(mprotect(page, PM_PAGE, PROT_READ | PROT_WRITE) == 0);
	((ucontext_t *)context)->uc_mcontext.gregs[REG_EFL] |= TRAP_FLAG;
}

static void on_step(int signal, siginfo_t *info, void *context) {
	(void)signal, (void)info;
	while (unprotected_count > 0)
		CHECK(mprotect(unprotected[--unprotected_count], PM_PAGE, PROT_READ) == 0);
	((ucontext_t *)context)->uc_mcontext.gregs[REG_EFL] &= ~TRAP_FLAG;
}

static void trap_writes(void) {
	pm_client *client = store->client;
	CHECK(sigaction(SIGSEGV, &(struct sigaction){.sa_sigaction = on_write, .sa_flags = SA_SIGINFO}, NULL) == 0);
	CHECK(sigaction(SIGTRAP, &(struct sigaction){.sa_sigaction = on_step, .sa_flags = SA_SIGINFO}, NULL) == 0);
	CHECK(mprotect(client->base, client->plan.heap_at, PROT_READ) == 0);
	CHECK(mprotect(client->heap_writable, pm_capacity(client), PROT_READ) == 0);
}

/* Objects outlive the trapped part of the loop, so count their creator as the last writer of their lines. */
static void mark_own_objects(void) {
	const pm_client *client = store->client;
	for (uint32_t slot = 1; slot <= client->super->entries_used; slot++) {
		const pm_entry *entry = pm_entry_at(client, slot);
		uint64_t line = (client->plan.entries_at + slot * sizeof *entry) / LINE;
		if (pm_word_creator(entry->word) != client->slot + 1)
			continue;
		tally->last_writer[line] = tally->last_writer[line + 1] = self;
		tally->last_writer[(uint64_t)((uint8_t *)pm_leases_at(client, slot) - client->base) / LINE] = self;
		tally->last_writer[client->plan.heap_at / LINE + entry->start] = self;
	}
}

/* ---- the loops --------------------------------------------------------------------------------------- */

static void drop_later(uint32_t token) {
	static uint32_t garbage[GARBAGE], count;
	garbage[count++] = token;
	if (count < GARBAGE)
		return;
	while (count > 0)
		collect(store, garbage[--count]);
}

static uint32_t put_named(uint32_t step) {
	char name[32];
	plasmid_item item = {.inband = (uint64_t)(uintptr_t) "value",
	                     .inband_bytes = 5,
	                     .name = (uint64_t)(uintptr_t)name,
	                     .name_bytes = (uint16_t)snprintf(name, sizeof name, "own/%u/%u", self, step % NAMES),
	                     .flags = PLASMID_ITEM_REPLACE};
	WELL(plasmid_put_many(store, &item, 1));
	return item.token;
}

static void replace(uint32_t step) {
	drop_later(put_named(step));
}

static void set_cached(uint32_t step) {
	WELL(plasmid_forget(store, put_named(step)));
}

static void put(uint32_t step) {
	(void)step;
	int32_t token = plasmid_put_small(store, 1);
	WELL(token);
	drop_later((uint32_t)token);
}

static void put_without_pin(uint32_t step) {
	(void)step;
	int32_t token = put_evictable(store, 1);
	WELL(token);
	drop_later((uint32_t)token);
}

/* A collection may release the earlier handles between the put and the free. */
static void put_and_free(uint32_t step) {
	static int32_t previous;
	(void)step;
	if (previous == 0)
		WELL(previous = plasmid_put_small(store, 1));
	const int32_t token = plasmid_put_small(store, 1);
	WELL(token);
	drop_later((uint32_t)previous);
	previous = token;
	WELL(plasmid_free(store, REF(plasmid_exchange_of(store)->ref)));
}

/* Releases the handle at once, as `using` does. */
static void put_free_and_dispose(uint32_t step) {
	(void)step;
	int32_t token = plasmid_put_small(store, 1);
	WELL(token);
	WELL(plasmid_free(store, REF(plasmid_exchange_of(store)->ref)));
	collect(store, (uint32_t)token);
	WELL(plasmid_drain(store));
}

static void all_three(uint32_t step) {
	(step % 2 == 0 ? replace : put_and_free)(step / 2);
}

/* ---- taking turns ------------------------------------------------------------------------------------ */

typedef struct loop {
	const char *what;
	void (*operate)(uint32_t step);
	bool evicts; /* which needs the lock, because the store has one eviction order */
} loop;

/* Fills half of the table and frees it in random order, so that neighboring slots end up in different processes. */
static void shuffle_slots(void) {
	static plasmid_ref refs[MAX_OBJECTS / 2];
	uint64_t random = 1;
	for (uint32_t i = 0; i < MAX_OBJECTS / 2; i++) {
		plasmid_item item = {.inband = (uint64_t)(uintptr_t) "value", .inband_bytes = 5};
		WELL(plasmid_put_many(store, &item, 1));
		WELL(plasmid_forget(store, item.token));
		const uint32_t other = roll(&random) % (i + 1);
		refs[i] = refs[other];
		refs[other] = item.ref;
	}
	for (uint32_t i = 0; i < MAX_OBJECTS / 2; i++)
		WELL(plasmid_free(store, REF(refs[i])));
}

static void take_turns(const loop *run, const char *name, bool lanes, uint32_t measured, int from, int to) {
	plasmid_options options = {.capacity = 4u << 20, .max_objects = MAX_OBJECTS};
	char turn;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	pm_notifier_stop(store->client); /* it would take the lock at random times, and put the core's signal handlers back */
	for (uint32_t step = 0; step < WARM_UP + GARBAGE + measured; step++) {
		/* While warming up, each turn has the operations of one garbage collection. */
		bool traced = step >= WARM_UP;
		if (traced || step % GARBAGE == 0)
			CHECK(read(from, &turn, 1) == 1);
		if (step == 0 && self == 1)
			shuffle_slots();
		if (step == WARM_UP) {
			mark_own_objects();
			trap_writes();
		}
		if (!lanes)
			pm_store(&store->client->contention, PM_UNCONTENDED);
		else if (step % GARBAGE == 0 && !traced)
			use_lane(store);
		counts = step >= WARM_UP + GARBAGE;
		run->operate(step);
		if (traced || step % GARBAGE == GARBAGE - 1)
			CHECK(write(to, &turn, 1) == 1);
	}
	_exit(0);
}

static void measure(const loop *run, bool lanes) {
	const char *name = fresh_name();
	const uint32_t measured = getenv("PLASMID_TEST_QUICK") != NULL ? GARBAGE : 4 * GARBAGE;
	int pipes[2][2], status;
	memset(tally, 0, sizeof *tally);
	CHECK(pipe(pipes[0]) == 0 && pipe(pipes[1]) == 0 && write(pipes[0][1], "", 1) == 1);
	pid_t pids[2];
	for (self = 1; self <= 2; self++)
		if ((pids[self - 1] = fork()) == 0)
			take_turns(run, name, lanes, measured, pipes[self - 1][0], pipes[2 - self][1]);
	for (int i = 0; i < 2; i++) {
		pid_t pid = wait(&status);
		if (status != 0)
			kill(pids[pid == pids[0]], SIGKILL); /* it would wait for its turn forever */
		CHECK(status == 0);
		close(pipes[i][0]);
		close(pipes[i][1]);
	}
	CHECK(plasmid_destroy(DIRECTORY, name) == 0);
	double per[KINDS];
	for (int kind = 0; kind < KINDS; kind++)
		per[kind] = tally->lines[kind] / (2.0 * measured);
	printf("%-26s %-5s  lock %.2f  chains %.2f  other %.2f  narrow writes %u\n", run->what, lanes ? "lanes" : "lock",
	       per[LOCK], per[HEADS] + per[LINKS], per[OTHER], tally->narrow_writes);
	fflush(stdout);
	if (!lanes)
		CHECK(per[LOCK] > 0);
	else if (run->evicts)
		CHECK(per[LOCK] + per[OTHER] <= 3);
	else
		CHECK(tally->lines[LOCK] + tally->lines[OTHER] + tally->narrow_writes == 0 && per[HEADS] <= 1 && per[LINKS] <= 2);
}

int main(void) {
	static const loop loops[] = {
			{.what = "replace own names", .operate = replace},
			{.what = "set own cache keys", .operate = set_cached},
			{.what = "put and free", .operate = put_and_free},
			{.what = "put, free and dispose", .operate = put_free_and_dispose},
			{.what = "put, replace and free", .operate = all_three},
			{.what = "put and drop", .operate = put},
			{.what = "put into a full store", .operate = put_without_pin, .evicts = true},
	};
	tally = mmap(NULL, sizeof *tally, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	CHECK(tally != MAP_FAILED);
	for (size_t i = 0; i < sizeof loops / sizeof loops[0]; i++) {
		measure(&loops[i], false);
		measure(&loops[i], true);
	}
	return 0;
}

#else

int main(void) {
	printf("skipped: writes are trapped only in the release build for x64\n");
	return 0;
}

#endif
