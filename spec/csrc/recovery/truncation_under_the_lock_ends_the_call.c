/* A store's file is truncated while a process changes its tables under the lock: at the start of each table, and after
 * each change that an operation makes. That call and all later ones return DESTROYED, and the process continues. A
 * process that waits for the lock gets the same error. */
#include "lanes.h"
#include "stepper.h"

#include "recovery/verify.h"
#include "segment/client/client.h"
#include "segment/lock/lock.h"
#include "recovery/rebuild.h"

#define POINTS 8u /* truncation points per operation and length, spread over its changes */

/* The test steps only through release code. */
#if defined(PLASMID_DEBUG_CHECK) || defined(__SANITIZE_ADDRESS__)
#define SHIPPED false
#else
#define SHIPPED true
#endif

static const char *name;
static plasmid_store *store;
static uint32_t landed, token;
static bool in_lane; /* the operation runs in the lane instead of under the lock */

static void open_store(void) {
	plasmid_options options = {
			.capacity = 1u << 20, .max_objects = in_lane ? 8192 : 64, .max_clients = 8, .lock_timeout_ms = 60000};
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
}

static int32_t put(uint32_t bytes, const char *label, plasmid_ref *ref, const plasmid_ref *inner, uint32_t flags) {
	static uint8_t data[5000];
	plasmid_item item = {.inband = (uint64_t)(uintptr_t)data,
	                     .inband_bytes = bytes,
	                     .references = (uint64_t)(uintptr_t)inner,
	                     .reference_count = inner != NULL,
	                     .name = (uint64_t)(uintptr_t)label,
	                     .name_bytes = label == NULL ? 0 : (uint16_t)strlen(label),
	                     .flags = flags};
	int32_t r = plasmid_put_many(store, &item, 1);
	*ref = item.ref;
	token = item.token;
	return r;
}

static plasmid_ref inner, outer;

static int32_t replace_small(void) {
	plasmid_ref ref;
	return put(20, "small", &ref, NULL, PLASMID_ITEM_REPLACE);
}

static void initialize(void) {
	open_store();
	WELL(put(300, NULL, &inner, NULL, 0));
	WELL(put(700, "outer", &outer, &inner, PLASMID_ITEM_PIN));
	for (uint32_t i = 0; i < 20; i++) {
		plasmid_ref cache;
		WELL(put(100 + 150 * i, NULL, &cache, NULL, 0));
		WELL(plasmid_forget(store, token));
	}
	for (uint32_t i = 0; in_lane && i < 2 * PM_PREALLOCATION_SLOTS; i++) {
		use_lane(store);
		WELL(replace_small());
		WELL(plasmid_forget(store, token));
	}
}

/* ---- operations ------------------------------------------------------------------------------------ */

static int32_t put_container(void) {
	plasmid_ref ref;
	return put(900, "outer", &ref, &inner, PLASMID_ITEM_REPLACE);
}
static int32_t free_container(void) {
	return plasmid_free(store, REF(outer));
}
static int32_t make_space(void) {
	plasmid_span span = {.bytes = 900u << 10};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
	int32_t r = plasmid_create(store, &item);
	return r == PLASMID_E_STORE_FULL ? 0 : r;
}
static int32_t lease(void) {
	return plasmid_lease(store, REF(outer));
}
static int32_t trim(void) {
	return trim_store(store);
}
static int32_t subscribe(void) {
	return plasmid_subscribe(store, UINT32_MAX, 1);
}
static int32_t rebuild(void) {
	int32_t r = pm_lock(store->client);
	if (r != 0)
		return r;
	r = pm_rebuild(store->client);
	pm_unlock(store->client);
	return r;
}

static const struct operation {
	const char *what;
	int32_t (*act)(void);
} OPERATIONS[] = {{"put", put_container},   {"free", free_container}, {"make room", make_space}, {"trim", trim},
                  {"subscribe", subscribe}, {"rebuild", rebuild},     {"lane", replace_small}};
#define OPERATIONS_COUNT (sizeof OPERATIONS / sizeof OPERATIONS[0])

/* The call that hit the truncation may see zeros. Later calls must do nothing. */
static void all_is_over(void) {
	plasmid_stats stats;
	CHECK(plasmid_stats_of(store, &stats) == PLASMID_E_DESTROYED);
	CHECK(put_container() == PLASMID_E_DESTROYED && lease() == PLASMID_E_DESTROYED);
	CHECK(plasmid_put_small(store, 10) == PLASMID_E_DESTROYED && plasmid_check(store) == PLASMID_E_DESTROYED);
	CHECK(plasmid_drain(store) == PLASMID_E_DESTROYED);
	WELL(plasmid_close(store));
}

/* Where each table begins, and the middle of some. */
static off_t length_of(const pm_superblock *super, uint32_t which) {
	const uint64_t lengths[] = {0,
	                            super->plan.names_at,
	                            super->plan.entries_at,
	                            super->plan.entries_at + PM_PAGE,
	                            super->plan.holder_bits_at,
	                            super->plan.nodes_at,
	                            super->plan.heap_at,
	                            super->plan.heap_at + PM_PAGE};
	return which < sizeof lengths / sizeof lengths[0] ? (off_t)lengths[which] : -1;
}

/* ---- on taking the lock ------------------------------------------------------------------------------ */

static int32_t cut_and_act(off_t length, int32_t (*walk)(pm_client *client)) {
	volatile bool cut = false;
	int32_t r = pm_lock(store->client);
	if (r != 0) {
		CHECK(cut);
		return r;
	}
	CHECK(truncate(path_of_store(name), length) == 0);
	cut = true;
	r = walk(store->client);
	pm_unlock(store->client);
	return r;
}

static int32_t check(pm_client *client) {
	return pm_verify(client);
}

static void in_a_hold(uint32_t which, int32_t (*walk)(pm_client *client)) {
	int status;
	name = fresh_name();
	pid_t pid = fork();
	CHECK(pid >= 0);
	if (pid == 0) {
		initialize();
		off_t length = length_of(store->client->super, which);
		bool tables = length <= (off_t)store->client->super->plan.nodes_at;
		int32_t r = cut_and_act(length, walk);
		CHECK(r == PLASMID_E_DESTROYED || !tables);
		all_is_over();
		_exit(0);
	}
	CHECK(waitpid(pid, &status, 0) == pid && status == 0);
	CHECK(unlink(path_of_store(name)) == 0);
}

/* ---- after any change ------------------------------------------------------------------------------- */

static const struct operation *now_stepped;

static void stepped(void) {
	initialize();
	pause_here();
	int32_t r = now_stepped->act();
	pause_here();
	CHECK(r >= 0 || r == PLASMID_E_DESTROYED);
	all_is_over();
	_exit(r < 0 ? 7 : 0);
}

/* A second process waits for the lock, which the first never releases. */
static pid_t neighbour(void) {
	pid_t pid = fork();
	CHECK(pid >= 0);
	if (pid != 0)
		return pid;
	CHECK(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0);
	open_store();
	raise(SIGSTOP);
	CHECK(put_container() == PLASMID_E_DESTROYED);
	all_is_over();
	_exit(0);
}

static void run_on(pid_t pid, int *status) {
	int number = 0;
	do {
		CHECK(ptrace(PTRACE_CONT, pid, NULL, (void *)(intptr_t)number) == 0);
		CHECK(waitpid(pid, status, 0) == pid);
		number = WIFSTOPPED(*status) && WSTOPSIG(*status) != SIGSTOP ? WSTOPSIG(*status) : 0;
	} while (WIFSTOPPED(*status));
}

static bool is_inside(const segment_view *view) {
	const pm_lane *lanes = (const pm_lane *)(view->base + view->super->plan.lanes_at);
	return view->super->lock != 0 || lanes[1].lock != 0; /* the neighbour is client 0 */
}

/* Truncates after the given number of changes under the lock, or never if it is 0. Returns the number of changes. */
static uint32_t step_and_cut(const struct operation *what, uint32_t which, uint32_t change) {
	segment_view view;
	shadow last = {0};
	uint32_t changes = 0;
	int status;
	name = fresh_name();
	now_stepped = what;
	in_lane = what->act == replace_small;
	pid_t other = neighbour();
	CHECK(waitpid(other, &status, WUNTRACED) == other && WIFSTOPPED(status));
	pid_t pid = start_child(stepped, true);
	CHECK(view_segment(name, &view));
	changed(&view, &last);
	off_t length = length_of(view.super, which);
	bool cut = false;
	while (!cut && step_to_change(pid, &view, &last)) {
		if (!is_inside(&view))
			continue;
		changes++;
		cut = changes == change;
	}
	leave_segment(&view);
	free(last.bytes);
	if (cut) {
		kill(other, SIGCONT);
		wait_ms(6);
		CHECK(truncate(path_of_store(name), length) == 0);
		run_on(pid, &status);
		if (!WIFEXITED(status) || (WEXITSTATUS(status) != 0 && WEXITSTATUS(status) != 7))
			fprintf(stderr, "%s: cut to %lld after change %u: status %x\n", what->what, (long long)length, changes,
			        (unsigned)status);
		CHECK(WIFEXITED(status) && (WEXITSTATUS(status) == 0 || WEXITSTATUS(status) == 7));
		landed += WEXITSTATUS(status) == 7;
		CHECK(waitpid(other, &status, 0) == other && status == 0);
	} else {
		end_child(pid);
		end_child(other);
	}
	unlink(path_of_store(name));
	return changes;
}

int main(int count, char **arguments) {
	CHECK(count > 0);
#ifdef __SANITIZE_THREAD__
	printf("skipped: the thread sanitizer counts a new mapping as a write of its thread\n");
	return 0;
#endif
	for (uint32_t which = 0; which < 8; which++) {
		in_a_hold(which, check);
		in_a_hold(which, pm_rebuild);
	}
	if (!SHIPPED)
		return 0;
	uint32_t cuts = 0;
	without_string_instructions(arguments);
	if (!may_step())
		return 0;
	stay_on_one_core();
	for (size_t i = 0; i < OPERATIONS_COUNT; i++) {
		uint32_t changes = step_and_cut(&OPERATIONS[i], 0, 0);
		for (uint32_t k = 0; k < POINTS && k < changes; k++, cuts++)
			step_and_cut(&OPERATIONS[i], k % 8, 1 + (uint32_t)((uint64_t)k * changes / POINTS));
		printf("%-12s %5u changes under the lock\n", OPERATIONS[i].what, changes);
	}
	printf("%u cuts, %u calls ended with DESTROYED\n", cuts, landed);
	CHECK(landed > cuts / 3);
	return 0;
}
