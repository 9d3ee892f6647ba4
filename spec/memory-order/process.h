/* process.h - models of the protocols of csrc/process/notifier.c and csrc/api/wait/wait_calls.c */
#ifndef MEMORY_ORDER_PROCESS_H
#define MEMORY_ORDER_PROCESS_H

#include "checker.h"

/* An event loop begins to wait, while the notifier thread stops because no loop waits. */
struct waiting_loop : rl::test_suite<waiting_loop, 2> {
	static const int barriers = 2;
	word<int> armed, loop_waiting;

	void before() {
		store(armed, 0);
		store(loop_waiting, 1);
	}
	void thread(unsigned index) { index == 0 ? arm() : stop_waiting(); }
	void arm() {
		store(armed, 1);
		if (missing != 1)
			fence();
		if (load(loop_waiting) == 0)
			store(loop_waiting, 1);
	}
	void stop_waiting() {
		store(loop_waiting, 0);
		if (missing != 2)
			fence();
		if (load(armed) != 0)
			store(loop_waiting, 1);
	}
	void after() { RL_ASSERT(load(loop_waiting) == 1); }
};

/* An event loop takes its events, while the notifier thread adds one. A datagram is sent only if none is on its way. */
struct loop_events : rl::test_suite<loop_events, 2> {
	static const int barriers = 1;
	word<int> events, wake_sent;
	bool taken, sent;

	void before() {
		store(events, 0);
		store(wake_sent, 1);
		taken = sent = false;
	}
	void thread(unsigned index) {
		if (index == 0) {
			if (missing != 1)
				store(wake_sent, 0);
			fence();
			taken = exchange(events, 0) != 0;
			if (missing == 1)
				store(wake_sent, 0);
			return;
		}
		set_bits(events, 1);
		sent = exchange(wake_sent, 1) == 0;
	}
	void after() { RL_ASSERT(taken || sent); }
};

/* An event loop handles its datagram, while a waker notes a key and finds that the round has one already. */
struct wake_round : rl::test_suite<wake_round, 2> {
	static const int barriers = 2;
	word<int> keys, round;
	bool taken, sent;

	void before() {
		store(keys, 0);
		store(round, 3);
		taken = sent = false;
	}
	void thread(unsigned index) {
		if (index == 0) {
			exchange(round, 4);
			if (missing != 1)
				fence();
			taken = load(keys) != 0;
			return;
		}
		set_bits(keys, 1);
		if (missing != 2)
			fence();
		sent = load(round) % 2 == 0;
	}
	void after() { RL_ASSERT(taken || sent); }
};

#endif
