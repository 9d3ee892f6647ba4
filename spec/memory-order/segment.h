/* segment.h - models of the protocols of csrc/segment and csrc/recovery/truncation.c */
#ifndef MEMORY_ORDER_SEGMENT_H
#define MEMORY_ORDER_SEGMENT_H

#include "checker.h"

/* Two threads change the same tables under the lock. The ring of events is such a table. */
struct lock : rl::test_suite<lock, 2> {
	static const int barriers = 2;
	word<int> owner;
	rl::var<int> table;

	void before() {
		store(owner, 0);
		table($) = 0;
	}
	void thread(unsigned) {
		int expected = 0;
		if (!cas(owner, expected, 1, missing == 1 ? rl::mo_relaxed : rl::mo_acq_rel))
			return;
		table($) = table($) + 1;
		exchange(owner, 0, missing == 2 ? rl::mo_relaxed : rl::mo_acq_rel);
	}
};

/* One thread enters its lane, while another takes the lock and settles the lanes. The lane's bit may be set from an
 * earlier use. */
struct lane_lock : rl::test_suite<lane_lock, 2> {
	static const int barriers = 6;
	word<int> owner, lane, bit;
	rl::var<int> table;

	void before() {
		store(owner, 0);
		store(lane, 0);
		store(bit, (int)rl::rand(2));
		table($) = 0;
	}
	void thread(unsigned index) { index == 0 ? use_lane() : use_lock(); }
	bool is_admitted() {
		if (missing != 1)
			fence();
		for (;;) {
			int early = missing == 2 ? load_relaxed(bit) : 0;
			if ((missing == 3 ? load_relaxed(owner) : load(owner)) != 0)
				return false;
			if (missing == 2 ? early : load_relaxed(bit))
				return true;
			set_bits(bit, 1);
			fence();
		}
	}
	void use_lane() {
		int expected = 0;
		cas(lane, expected, 1);
		if (is_admitted()) {
			table($) = table($) + 1;
			RL_ASSERT(set_bits(bit, 0) == 1); /* the lock's next holder will visit the lane */
		}
		exchange(lane, 0, missing == 4 ? rl::mo_relaxed : rl::mo_acq_rel);
	}
	void use_lock() {
		int expected = 0;
		cas(owner, expected, 1);
		if (missing != 5)
			fence();
		int seen = load_relaxed(bit);
		if (seen == 0 || (missing == 6 ? load_relaxed(lane) : load(lane)) == 0) {
			table($) = table($) + 1;
			if (seen != 0)
				bit($).fetch_and(0, rl::mo_seq_cst);
		}
		exchange(owner, 0);
	}
};

/* A thread that was woken finds the lock taken, returns to the queue, and sleeps again while the owner releases the lock.
 * `waking` is still set from its first wake-up, and another waiter has set the waiters bit. */
struct lock_wakeup : rl::test_suite<lock_wakeup, 2> {
	static const int barriers = 2;
	word<int> owner, waking, queued, cell;
	futex sleep;

	void before() {
		store(owner, 1);
		store(waking, 1);
		store(queued, 0);
		store(cell, 0);
		sleep.reset();
	}
	void thread(unsigned index) { index == 0 ? release() : wait(); }
	void release() {
		exchange(owner, 0);
		if (missing != 1)
			fence();
		if (load_relaxed(waking) == 0)
			wake_one();
	}
	void wake_one() {
		exchange(waking, 1);
		fence();
		int expected = 1;
		if (load(queued) == 0 || !cas(queued, expected, 0))
			return;
		add(cell, 1);
		sleep.wake();
	}
	void wait() {
		int seen = load(cell);
		exchange(queued, 1);
		store(waking, 0);
		if (missing != 2)
			fence();
		if (load(owner) != 0)
			sleep.wait(cell, seen);
	}
	void after() { RL_ASSERT(!sleep.asleep($)); }
};

/* The owner reserves the lock for a waiter, which then changes the tables. */
struct lock_handover : rl::test_suite<lock_handover, 2> {
	static const int barriers = 1;
	enum {
		TAKEN = 1,
		RESERVED = 2
	};
	word<int> owner;
	rl::var<int> table;

	void before() {
		store<int>(owner, TAKEN | RESERVED);
		table($) = 0;
	}
	void thread(unsigned index) {
		int expected = RESERVED;
		if (index == 1 && !cas<int>(owner, expected, TAKEN | RESERVED))
			return;
		table($) = table($) + 1;
		if (index == 0)
			missing == 1 ? store_relaxed<int>(owner, RESERVED) : store<int>(owner, RESERVED);
	}
};

/* A thread takes the lock, while another one finds that the file was truncated, and waits until no thread uses the
 * tables. */
struct refusal : rl::test_suite<refusal, 2> {
	static const int barriers = 1;
	word<int> lock_thread, refused;
	bool uses_tables, seen;

	void before() {
		store(lock_thread, 0);
		store(refused, 0);
		uses_tables = seen = false;
	}
	void thread(unsigned index) {
		if (index == 0) {
			store_relaxed(lock_thread, 1);
			uses_tables = load_relaxed(refused) == 0;
			return;
		}
		store(refused, 1);
		if (missing != 1)
			barrier_everywhere();
		seen = load(lock_thread) != 0;
	}
	void after() { RL_ASSERT(seen || !uses_tables); }
};

/* A thread waits for an object. One process seals the object, and another one seals an object of the same bucket. The
 * bucket has the client's bit from an earlier wait. */
struct wait_bucket : rl::test_suite<wait_bucket, 3> {
	static const int barriers = 4;
	word<int> object, other, bucket, blocked, wake;
	futex sleep;

	void before() {
		store(object, 0);
		store(other, 0);
		store(bucket, 1);
		store(blocked, 0);
		store(wake, 0);
		sleep.reset();
	}
	void thread(unsigned index) { index == 0 ? wait() : seal(index == 1 ? object : other); }
	void wait() {
		add(blocked, 1);
		int seen = missing == 1 ? load_relaxed(wake) : load(wake);
		if (load_relaxed(bucket) == 0)
			set_bits(bucket, 1);
		if (missing != 2)
			fence();
		if (load(object) == 0)
			sleep.wait(wake, seen);
	}
	void seal(word<int> &sealed) {
		store(sealed, 1);
		if (missing != 3)
			fence();
		if (load(bucket) == 0)
			return;
		exchange(bucket, 0);
		add(wake, 1);
		if (missing != 4)
			fence();
		if (load(blocked) != 0)
			sleep.wake();
	}
	void after() { RL_ASSERT(!sleep.asleep($)); }
};

/* A thread waits for space, while one process frees some, and another one delivers an earlier notification. */
struct wait_space : rl::test_suite<wait_space, 3> {
	static const int barriers = 2;
	rl::mutex lock;
	rl::var<int> space;
	word<int> watchers, wake;
	futex sleep;

	void before() {
		space($) = 0;
		store(watchers, 0);
		store(wake, 0);
		sleep.reset();
	}
	void thread(unsigned index) { index == 0 ? wait() : index == 1 ? release() : notify(); }
	void wait() {
		int seen = load(wake);
		if (missing != 1)
			store(watchers, 1);
		lock.lock($);
		bool found = space($) != 0;
		lock.unlock($);
		if (missing == 1)
			store(watchers, 1);
		if (missing == 2)
			seen = load(wake);
		if (!found)
			sleep.wait(wake, seen);
	}
	void release() {
		lock.lock($);
		space($) = 1;
		bool watched = load_relaxed(watchers) != 0;
		lock.unlock($);
		if (watched)
			notify();
	}
	void notify() {
		store_relaxed(watchers, 0);
		add(wake, 1);
		sleep.wake();
	}
	void after() { RL_ASSERT(!sleep.asleep($)); }
};

/* A sealer adds the group of an awaited name, while an eviction computes the union of all groups again. */
struct awaited_groups : rl::test_suite<awaited_groups, 2> {
	static const int barriers = 2;
	word<int> groups, any;

	void before() {
		store(groups, 0);
		store(any, 0);
	}
	void thread(unsigned index) {
		int expected = 0;
		if (index == 0) {
			cas(groups, expected, 1);
			if (missing != 1)
				fence();
			set_bits(any, 1);
			return;
		}
		store(any, 0);
		if (missing != 2)
			fence();
		if (load(groups) != 0)
			set_bits(any, 1);
	}
	void after() { RL_ASSERT(load(any) == 1); }
};

/* A fault handler searches the table of mappings, while a row gets another mapping. */
struct mapping_row : rl::test_suite<mapping_row, 2> {
	static const int barriers = 3;
	enum {
		TAKEN,
		OBJECT
	};
	word<int> version, kind, address, bytes;

	void before() {
		store(version, 0);
		store<int>(kind, OBJECT);
		store(address, 1);
		store(bytes, 1);
	}
	void thread(unsigned index) { index == 0 ? replace() : find(); }
	void replace() {
		store<int>(kind, TAKEN);
		store_relaxed(version, load_relaxed(version) + 1);
		if (missing != 1)
			fence();
		store_relaxed(address, 2);
		store_relaxed(bytes, 2);
		if (missing != 2)
			fence_release(); /* in the core, each of the next two stores is a release */
		store_relaxed(version, 2);
		store_relaxed<int>(kind, OBJECT);
	}
	void find() {
		int seen = load(version), seen_kind = load(kind);
		int from = load_relaxed(address), length = load_relaxed(bytes);
		if (missing != 3)
			fence_acquire();
		if (seen_kind == OBJECT && (seen & 1) == 0 && load_relaxed(version) == seen)
			RL_ASSERT(from == length);
	}
};

/* A thread commits pages and leases an object there, while the fault of a reader without the lock maps zeros in their
 * place, because the pages were not there. */
struct removed_pages : rl::test_suite<removed_pages, 2> {
	static const int barriers = 2;
	word<int> committed, hole_seen, hole_faults, zeros;

	void before() {
		store(committed, 0);
		store(hole_seen, 0);
		store(hole_faults, 0);
		store(zeros, 0);
	}
	void thread(unsigned index) { index == 0 ? lease() : fault(); }
	void lease() {
		store(committed, 1);
		if (missing != 1)
			fence();
		if (load(hole_seen) == 0)
			return;
		while (load(hole_faults) != 0)
			rl::yield(1, $);
		store(zeros, 0);
	}
	void fault() {
		store(hole_seen, 1);
		add(hole_faults, 1);
		if (missing != 2)
			fence();
		if (load(committed) == 0)
			store(zeros, 1);
		add(hole_faults, -1);
	}
	void after() { RL_ASSERT(load(zeros) == 0); }
};

#endif
