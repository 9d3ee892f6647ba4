/* The test steps a thread into its lane. Before each instruction in turn, another process takes the lock, and then a thread
 * that shares the lane finds it busy and sets its bit. The first thread may be admitted only if the holder waits for it. */
#include "lanes.h"
#include "stepper.h"

#include "process/notifier.h"
#include "segment/lock/lock.h"

static const char *name;

static void enter_repeatedly(void) {
	plasmid_options options = {.capacity = 1u << 20, .max_clients = 4};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	pm_notifier_stop(store->client); /* it may take the lock */
	for (;;) {
		bool interrupted;
		pause_here();
		bool entered = pm_lane_try_enter(store->client, &interrupted);
		pause_here();
		if (entered)
			pm_lane_leave(store->client);
	}
}

static void run_to_pause(pid_t pid) {
	int status;
	CHECK(ptrace(PTRACE_CONT, pid, NULL, NULL) == 0 && waitpid(pid, &status, 0) == pid);
	CHECK(WIFSTOPPED(status) && WSTOPSIG(status) == SIGSTOP);
}

/* Returns false if the call has fewer than `nth` instructions. */
static bool interrupt_at(pid_t pid, uint32_t nth, pm_superblock *super, const pm_lane *lane) {
	for (uint32_t i = 0; i < nth; i++)
		if (!step(pid))
			return false;
	super->lock = pm_lock_word(1, 1);
	const bool holder_waits = super->lanes != 0;
	if (lane->lock != 0)
		super->lanes = 1;
	run_to_pause(pid);
	CHECK(holder_waits || lane->lock == 0);
	super->lock = 0;
	run_to_pause(pid);
	super->lanes = 0;
	return true;
}

int main(void) {
#if defined(PLASMID_DEBUG_CHECK) || defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
	printf("skipped: only the release build is stepped, because programs run that one\n");
	return 0;
#endif
	if (!may_step())
		return 0;
	stay_on_one_core();
	name = fresh_name();
	pid_t pid = start_child(enter_repeatedly, true);
	segment_view view;
	CHECK(view_segment(name, &view));
	uint8_t *base = mmap(NULL, view.bytes, PROT_READ | PROT_WRITE, MAP_SHARED, view.fd, 0);
	CHECK(base != MAP_FAILED);
	pm_superblock *super = (void *)base;
	const pm_lane *lane = (void *)(base + super->plan.lanes_at);
	uint32_t points = 0;
	while (interrupt_at(pid, points, super, lane))
		points++;
	CHECK(lane->lock != 0); /* without an interruption, the thread is admitted */
	printf("interrupted within %u instructions\n", points);
	end_child(pid);
	leave_segment(&view);
	WELL(plasmid_destroy(DIRECTORY, name));
	return 0;
}
