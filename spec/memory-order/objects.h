/* objects.h - models of the protocols of csrc/object and csrc/api/read/read.c */
#ifndef MEMORY_ORDER_OBJECTS_H
#define MEMORY_ORDER_OBJECTS_H

#include "checker.h"

/* A reader copies an object without the lock, while another thread removes it and reuses its slot and its bytes.
 * `state` is the version of a sealed object, or 0. */
struct read_without_lock : rl::test_suite<read_without_lock, 2> {
	static const int barriers = 5;
	word<int> state, bytes, payload;

	void before() {
		store(state, 1);
		store(bytes, 1);
		store(payload, 1);
	}
	void thread(unsigned index) { index == 0 ? replace() : read(); }
	void replace() {
		store(state, 0);
		if (missing != 1)
			fence_release();
		store_relaxed(bytes, 2);
		store_relaxed(payload, 2);
		missing == 2 ? store_relaxed(state, 2) : store(state, 2);
	}
	void read() {
		int seen = missing == 3 ? load_relaxed(state) : load(state);
		int length = load_relaxed(bytes);
		if (missing != 4)
			fence_acquire();
		if (seen == 0 || load_relaxed(state) != seen)
			return;
		RL_ASSERT(length == seen);
		int copy = load_relaxed(payload);
		if (missing != 5)
			fence_acquire();
		if (load_relaxed(state) == seen)
			RL_ASSERT(copy == seen);
	}
};

/* A put fills a reserved entry without the lock, while the owner of the lock takes the entry back, or retains the new
 * object. The put records its handle inline, or, if its client's index does not fit, in the word that has the other's bit. */
struct put_without_lock : rl::test_suite<put_without_lock, 2> {
	static const int barriers = 3;
	enum {
		PREALLOCATED,
		TAKEN,
		GONE,
		SEALED
	};
	word<int> state, inline_handle, holders;
	rl::var<int> payload;
	bool retained;

	void before() {
		store<int>(state, PREALLOCATED);
		store(inline_handle, 0);
		store(holders, 0);
		payload($) = 0;
		retained = false;
	}
	void thread(unsigned index) { index == 0 ? put() : use(); }
	void put() {
		int expected = PREALLOCATED;
		if (missing == 1) {
			if (load(state) != PREALLOCATED)
				return;
			store<int>(state, TAKEN);
		} else if (!cas<int>(state, expected, TAKEN)) {
			return;
		}
		if (rl::rand(2) == 0)
			store(inline_handle, 1);
		else
			store(holders, load_relaxed(holders) | 1);
		payload($) = 1;
		missing == 2 ? store_relaxed<int>(state, SEALED) : store<int>(state, SEALED);
	}
	void use() {
		int expected = PREALLOCATED;
		if (cas<int>(state, expected, GONE)) {
			payload($) = 2;
			return;
		}
		if ((missing == 3 ? load_relaxed(state) : load(state)) != SEALED)
			return;
		RL_ASSERT(payload($) == 1 && handles() == 1);
		store(holders, load_relaxed(holders) | 2);
		retained = true;
	}
	int handles() { return load_relaxed(inline_handle) | load_relaxed(holders); }
	void after() { RL_ASSERT(!retained || handles() == 3); }
};

/* A lane frees an object and reuses its slot, while a reader looks the object up. A reader that does not find the object
 * must find its tombstone, or it would report a freed object as lost. */
struct tombstone : rl::test_suite<tombstone, 2> {
	static const int barriers = 2;
	word<int> id, digest;

	void before() {
		store(id, 1);
		store(digest, 0);
	}
	void thread(unsigned index) { index == 0 ? free_and_reuse() : look_up(); }
	void free_and_reuse() {
		store_relaxed(digest, 1);
		if (missing != 1)
			fence_release();
		store_relaxed(id, 2);
	}
	void look_up() {
		if (load_relaxed(id) == 1)
			return;
		if (missing != 2)
			fence_acquire();
		RL_ASSERT(load_relaxed(digest) == 1);
	}
};

/* Two lanes change the same entry under its latch, or the same chain under the bit in its head. Both words have other
 * bits, which the owner changes and keeps. */
struct lane_latch : rl::test_suite<lane_latch, 2> {
	static const int barriers = 2;
	enum {
		LATCHED = 1,
		DEFERRED = 2
	};
	word<int> latch;
	rl::var<int> entry;

	void before() {
		store(latch, 0);
		entry($) = 0;
	}
	void thread(unsigned) {
		int seen = load_relaxed(latch) & DEFERRED;
		if (!cas<int>(latch, seen, seen | LATCHED, missing == 1 ? rl::mo_relaxed : rl::mo_acq_rel))
			return;
		RL_ASSERT((seen == DEFERRED) == (entry($) != 0));
		entry($) = 1;
		store_relaxed<int>(latch, LATCHED | DEFERRED);
		int released = load_relaxed(latch) & DEFERRED;
		missing == 2 ? store_relaxed(latch, released) : store(latch, released);
	}
};

/* A reader marks an object as used, while the owner of the lock makes it unevictable. */
struct eviction_mark : rl::test_suite<eviction_mark, 2> {
	static const int barriers = 1;
	enum {
		KEPT,
		EVICTABLE,
		MARKED
	};
	word<int> evictable;

	void before() { store<int>(evictable, EVICTABLE); }
	void thread(unsigned index) {
		int expected = EVICTABLE;
		if (index == 0)
			store_relaxed<int>(evictable, KEPT);
		else if (missing != 1)
			cas<int>(evictable, expected, MARKED);
		else if (load_relaxed(evictable) == EVICTABLE)
			store_relaxed<int>(evictable, MARKED);
	}
	void after() { RL_ASSERT(load(evictable) == KEPT); }
};

/* Two deallocators release tokens, while the owner of the lock takes all released ones and reuses their memory. */
struct released_tokens : rl::test_suite<released_tokens, 3> {
	static const int barriers = 2;
	word<int> released, next[3];
	rl::var<int> memory[3];

	void before() {
		store(released, 0);
		for (int i = 0; i < 3; i++) {
			store(next[i], 0);
			memory[i]($) = 0;
		}
	}
	void thread(unsigned index) { index == 0 ? take_all() : push((int)index); }
	void push(int token) {
		memory[token]($) = 1;
		int head = load_relaxed(released);
		do
			store_relaxed(next[token], head);
		while (!cas(released, head, token, missing == 1 ? rl::mo_relaxed : rl::mo_acq_rel));
	}
	void take_all() {
		int token = exchange(released, 0, missing == 2 ? rl::mo_relaxed : rl::mo_acq_rel);
		for (; token != 0; token = load_relaxed(next[token]))
			memory[token]($) = 2;
	}
};

#endif
