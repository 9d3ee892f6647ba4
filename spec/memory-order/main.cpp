/* main.cpp - checks all models, and prints for each: its name, the number of runs, and the barriers that it does not need.
 * With an argument, it prints the runs that fail. */
#include "objects.h"
#include "process.h"
#include "segment.h"

#include <iostream>
#include <ostream>

int missing;
static bool verbose;

/* Returns the number of runs, or 0 if one of them failed. */
template <class Model> static unsigned long long run() {
	std::ostream ignored(nullptr); /* Relacy replaces operator new, so that a string cannot collect its output */
	rl::test_params params;
	/* All runs of three threads are too many. The sample is the same each time. */
	params.search_type = Model::params::thread_count == 2 ? rl::sched_full : rl::sched_random;
	params.iteration_count = 50000;
	params.output_stream = verbose ? &std::cerr : &ignored;
	params.progress_stream = &ignored;
	return rl::simulate<Model>(params) ? params.stop_iteration : 0;
}

template <class Model> static void check(const char *name) {
	missing = 0;
	std::cout << name << " " << run<Model>();
	for (missing = 1; missing <= Model::barriers; missing++)
		if (run<Model>() != 0)
			std::cout << " " << missing;
	std::cout << std::endl;
}

int main(int count, char **) {
	verbose = count > 1;
	check<read_without_lock>("read_without_lock");
	check<put_without_lock>("put_without_lock");
	check<tombstone>("tombstone");
	check<eviction_mark>("eviction_mark");
	check<released_tokens>("released_tokens");
	check<lock>("lock");
	check<lane_lock>("lane_lock");
	check<lane_latch>("lane_latch");
	check<lock_wakeup>("lock_wakeup");
	check<lock_handover>("lock_handover");
	check<refusal>("refusal");
	check<wait_bucket>("wait_bucket");
	check<wait_space>("wait_space");
	check<awaited_groups>("awaited_groups");
	check<mapping_row>("mapping_row");
	check<removed_pages>("removed_pages");
	check<waiting_loop>("waiting_loop");
	check<loop_events>("loop_events");
	check<wake_round>("wake_round");
}
