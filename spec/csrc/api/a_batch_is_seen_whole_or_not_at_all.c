/* The test steps through the commit of a batch, and through its recovery. After each instruction, a reader that cannot get the lock finds no
 * old object beside a new one. After each change, a death leaves all of the batch or none. */
#include "spilling.h"
#include "stepper.h"

#include "base/error.h"
#include "object/lifecycle/batch.h"
#include "object/table/name_index.h"
#include "segment/lock/lock.h"

#define LARGE (PM_ITEMS_PER_SECTION + 2)
#define SMALL 4u
#define PARENT 0u /* its client record */

static spilling s;
static plasmid_store *store;
static plasmid_item items[LARGE];
static plasmid_ref old[SMALL];
static uint32_t count, flags;
static bool is_lock_refused;

int32_t __real_pm_relock(pm_client *client), __wrap_pm_relock(pm_client *client);
int32_t __wrap_pm_relock(pm_client *client) {
	return is_lock_refused ? pm_fail(PLASMID_E_LOCK_TIMEOUT, "injected") : __real_pm_relock(client);
}
int32_t __real_pm_relock_within(pm_client *client, uint64_t ns),
		__wrap_pm_relock_within(pm_client *client, uint64_t ns);
int32_t __wrap_pm_relock_within(pm_client *client, uint64_t ns) {
	return is_lock_refused ? pm_fail(PLASMID_E_LOCK_TIMEOUT, "injected") : __real_pm_relock_within(client, ns);
}

/* The second object is larger than the heap, and the third contains the old first one. */
static void put_batch(void) {
	static char names[LARGE][8];
	static uint8_t oversize[CAPACITY + 1];
	for (uint32_t i = 0; i < count; i++)
		items[i] = (plasmid_item){.inband = (uint64_t)(uintptr_t)oversize,
		                          .inband_bytes = i == 1 ? sizeof oversize : 4,
		                          .references = (uint64_t)(uintptr_t)old,
		                          .reference_count = i == 2 && old[0].slot != 0,
		                          .name = (uint64_t)(uintptr_t)names[i],
		                          .name_bytes = (uint32_t)snprintf(names[i], sizeof names[i], "%u", i),
		                          .flags = flags | PLASMID_ITEM_PIN_NAME};
	WELL(plasmid_put_many(store, items, count));
}

static void write_batch(void) {
	store = spilling_open(&s);
	pause_here();
	put_batch();
	pause_here();
}

static void recover(void) {
	pause_here();
	store = spilling_open(&s);
	pause_here();
}

/* Returns 1 if name `i` has the batch's object, 0 if not, or LOCK_TIMEOUT. */
static int32_t is_new(uint32_t i) {
	plasmid_exchange *exchange = plasmid_exchange_of(store);
	int32_t r = plasmid_find(store, (uint32_t)sprintf((char *)exchange->name, "%u", i));
	if (r == PLASMID_E_NOT_FOUND && flags == 0)
		return 0;
	CHECK(r == 0 || r == PLASMID_E_LOCK_TIMEOUT);
	return r != 0 ? r : flags == 0 || memcmp(exchange->ref.id, old[i].id, sizeof old[i].id) != 0;
}

static void read_without_lock(void) {
	bool seen[2] = {false, false};
	is_lock_refused = true;
	for (uint32_t i = 0; i < SMALL; i++) {
		int32_t found = is_new(i), bound = plasmid_is_bound(store, REF(old[i]));
		if (found >= 0)
			seen[found] = true;
		if (bound >= 0)
			seen[!bound] = true;
	}
	is_lock_refused = false;
	CHECK(!seen[0] || !seen[1]);
}

/* Returns whether a death at this point leaves the whole batch. */
static bool survives_death(const segment_view *view) {
	char image[80];
	int status;
	snprintf(image, sizeof image, "%s-image", s.name);
	int parent = copy_segment(view, image, PARENT);
	pid_t pid = fork();
	CHECK(pid >= 0);
	if (pid == 0) {
		uint32_t fresh = 0;
		WELL(plasmid_open(DIRECTORY, image, &(plasmid_options){.capacity = 0}, &store));
		WELL(plasmid_reap(store));
		WELL(plasmid_check(store));
		for (uint32_t i = 0; i < count; i++)
			fresh += (uint32_t)is_new(i);
		CHECK((fresh == 0 || fresh == count) && stats_of(store).quarantined_total == 0);
		_exit(fresh == 0 ? 10 : 11);
	}
	CHECK(waitpid(pid, &status, 0) == pid && WIFEXITED(status) && WEXITSTATUS(status) >= 10);
	close(parent);
	unlink(path_of_store(image));
	return WEXITSTATUS(status) == 11;
}

/* Steps to the process's next pause. Once the batch survives a death, it survives all later ones. */
static void step_through(pid_t pid, const segment_view *view, bool is_committed) {
	shadow last = {0};
	uint32_t points = 0;
	do {
		if (!changed(view, &last))
			continue;
		if (flags != 0)
			read_without_lock();
		if (!is_examined(points++))
			continue;
		bool survives = survives_death(view);
		CHECK(survives || !is_committed);
		is_committed = survives;
	} while (step(pid));
	CHECK(is_committed);
	free(last.bytes);
	end_child(pid);
	printf("%u points\n", points);
}

/* Starts a writer, and stops it before it seals the object `sealed` of its batch, or before the commit if that is -1. */
static pid_t begin(uint32_t size, uint32_t item_flags, int sealed, segment_view *view) {
	count = size;
	flags = item_flags;
	memset(old, 0, sizeof old);
	spilling_begin(&s, 1);
	store = spilling_open(&s);
	if (flags != 0) {
		put_batch();
		for (uint32_t i = 0; i < count; i++)
			old[i] = items[i].ref;
	}
	pid_t pid = start_child(write_batch, true);
	CHECK(view_segment(s.name, view) && run_to(pid, (uintptr_t)pm_batch_commit));
	for (int i = 0; i <= sealed; i++)
		CHECK(step(pid) && run_to(pid, (uintptr_t)pm_create_commit));
	return pid;
}

static void end(segment_view *view) {
	for (uint32_t i = 0; i < count; i++)
		CHECK(is_new(i) == 1);
	leave_segment(view);
	WELL(plasmid_close(store));
	spilling_end(&s);
}

int main(int argument_count, char **arguments) {
#if defined(PLASMID_DEBUG_CHECK) || defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__) || \
		!defined(__x86_64__)
	printf("skipped: only the release build for x86-64 is stepped\n");
	return 0;
#endif
	segment_view view;
	(void)argument_count;
	without_string_instructions(arguments);
	if (!may_step())
		return 0;
	stay_on_one_core();

	step_through(begin(SMALL, PLASMID_ITEM_REPLACE, -1, &view), &view, false);
	end(&view);

	/* It pauses before its last two objects. */
	step_through(begin(LARGE, 0, LARGE - 3, &view), &view, true);
	end(&view);

	end_child(begin(SMALL, PLASMID_ITEM_REPLACE, 1, &view));
	pid_t pid = start_child(recover, true);
	CHECK(run_to(pid, (uintptr_t)pm_batches_recover));
	while (view.super->batch_sealing != 0) {
		CHECK(step(pid));
		read_without_lock();
	}
	CHECK(run_to(pid, (uintptr_t)pm_index_clear));
	while (view.super->damaged != 0) {
		CHECK(step(pid));
		read_without_lock();
	}
	end_child(pid);
	end(&view);
	return 0;
}
