/* lanes.pml - a model of two processes that put under one name, free objects and drop their handles in their lanes
 * (csrc/object/lanes/lane.h), and take handles under the lock. Each process chooses ROUNDS operations. One of them may be
 * killed between any two steps.
 *
 * Each step is one access to shared memory, except that the work under the lock, which store.pml covers, is one d_step. The
 * model proves:
 *
 *   - No living process is in a lane while another one works under the lock.
 *   - Whenever the lock is held, the derived data is right: the index has the one object with the name, the eviction list has
 *     exactly the unreferenced objects, and no replaced object is left without a handle.
 *   - While a living process has a handle on an object, only a free removes it, and its slot is not reused.
 *   - A put that has finished is undone only by a free.
 *   - No process waits forever.
 *
 * MUTANT is the number of a planted error. The tests check that the model finds each of them. */

#define BLIND_LOCK 1       /* the lock's holder does not wait for the lanes */
#define BLIND_LANE 2       /* a lane is entered although the lock is held */
#define EARLY_BIT 3        /* the lane's bit is read before the lock */
#define NO_CHAIN_LOCK 4    /* a chain is changed without its lock */
#define NO_LATCH 5         /* a handle is dropped without the object's latch */
#define NO_DEFER 6         /* a slot is reused in the eviction list without being deferred */
#define NO_REBUILD 7       /* the lane of a dead process is released without a rebuild */
#define UNBIND_FIRST 8     /* the old object loses its name before the new one is sealed */
#define SAME_ORDER 9       /* the new object does not get a greater name order */
#define IGNORE_INLINE 10   /* a lane checks the holder bits, but not the inline handle */
#define REUSE_FREED 11     /* the slot of a freed object is reused although it has a handle */
#define FREE_UNLOCKED 12   /* a free unbinds the name without locking its chain */
#ifndef MUTANT
#define MUTANT 0
#endif
#ifndef ROUNDS
#define ROUNDS 3
#endif

#define SLOTS 3
#define NONE SLOTS
#define OTHER (1 - me)

mtype = { ABSENT, RESERVED, SEALED, FREED };

/* ---- primary data: each process has a preallocated entry, and slot 2 has the name ---- */
mtype state[SLOTS] = { RESERVED, RESERVED, SEALED };
byte creator[SLOTS] = { 0, 1, 0 };
bool has_name[SLOTS] = { false, false, true };
byte order[SLOTS];
byte handles[SLOTS];   /* one bit per process, changed by a load and a store */
byte inline_handle[SLOTS]; /* the process that put the object plus 1, until it drops its handle */

/* ---- derived data ---- */
byte lock;             /* the owner plus 1 */
bool in_lane[2];       /* the lanes' words */
bool lane_bit[2];
bool damaged;
bool chain_locked;
byte chain = 2;
bool latched[SLOTS];
byte deferred[SLOTS];  /* the lane that lists the slot, plus 1 */
bool listed[SLOTS] = { false, false, true };

/* ---- the system, and variables that only the proof uses ---- */
bool alive[2] = true;
bool working[2];       /* it is admitted to its lane */
byte held[2] = NONE;   /* the slot on which it has a handle */
byte finished;         /* the order of the last finished put, or 0 after its object was freed */
bool unbound;          /* the object with the name was freed, and no put has finished since */

#define KEPT(c) (!alive[c] || held[c] == NONE || state[held[c]] == SEALED || state[held[c]] == FREED)
proctype kept() {
end:
	!(KEPT(0) && KEPT(1)) -> assert(false)
}

#define HANDLED(s) (handles[s] != 0 || inline_handle[s] != 0)
#define UNREFERENCED(s) (state[s] == SEALED && !HANDLED(s))

/* ---- under the lock: parts of one d_step ---- */

inline update_retention(s) {
	if
	:: (UNREFERENCED(s) && !has_name[s]) || (state[s] == FREED && !HANDLED(s)) -> state[s] = ABSENT
	:: else
	fi;
	listed[s] = UNREFERENCED(s);
	deferred[s] = 0
}

inline rebuild() {
	chain = NONE;
	for (i : 0 .. SLOTS - 1) {
		if
		:: state[i] != SEALED || !has_name[i]
		:: else ->
			if
			:: chain == NONE -> chain = i
			:: chain != NONE && order[chain] >= order[i] -> has_name[i] = false; assert(order[chain] > order[i])
			:: else -> has_name[chain] = false; chain = i
			fi
		fi
	}
	for (i : 0 .. SLOTS - 1) {
		handles[i] = handles[i] & ((alive[0] -> 1 : 0) | (alive[1] -> 2 : 0));
		inline_handle[i] = (inline_handle[i] != 0 && alive[inline_handle[i] - 1] -> inline_handle[i] : 0);
		latched[i] = false;
		update_retention(i)
	}
	chain_locked = false;
	damaged = false
}

inline settle() {
	for (i : 0 .. SLOTS - 1) {
		if
		:: deferred[i] != 0 && (seen >> (deferred[i] - 1) & 1) -> update_retention(i)
		:: else
		fi
	}
}

inline verify() {
	assert(!alive[OTHER] || !working[OTHER]);
	assert(!chain_locked);
	assert((chain == NONE -> unbound : state[chain] == SEALED && has_name[chain] && order[chain] >= finished));
	for (i : 0 .. SLOTS - 1) {
		assert(listed[i] == UNREFERENCED(i) && !latched[i] && deferred[i] == 0);
		assert(i == chain || state[i] != SEALED || (!has_name[i] && HANDLED(i)));
		assert(state[i] != FREED || HANDLED(i))
	}
	i = 0
}

inline pm_lock() {
	if
	:: d_step { lock == 0 -> lock = me + 1 }
	:: d_step { lock == OTHER + 1 && !alive[OTHER] -> lock = me + 1 }; damaged = true
	fi;
	seen = (lane_bit[0] -> 1 : 0) | (lane_bit[1] -> 2 : 0);
#if MUTANT != BLIND_LOCK
	if
	:: !(seen >> OTHER & 1) || !in_lane[OTHER]
	:: (seen >> OTHER & 1) && in_lane[OTHER] && !alive[OTHER] ->
#if MUTANT != NO_REBUILD
		damaged = true;
#endif
		in_lane[OTHER] = false
	fi;
#endif
	d_step {
		if
		:: damaged -> rebuild()
		:: else -> settle()
		fi;
		verify()
	};
	d_step { lane_bit[0] = lane_bit[0] && !(seen & 1); lane_bit[1] = lane_bit[1] && !(seen & 2); seen = 0 }
}

/* ---- in a lane ---- */

/* Sets `ok`. A process that is not admitted takes the lock in another round. */
inline pm_lane_try_enter() {
	in_lane[me] = true;
	do
	::
#if MUTANT == EARLY_BIT
		ok = lane_bit[me];
#endif
		if
		:: lock != 0 && MUTANT != BLIND_LANE -> ok = false; break
		:: else
		fi;
		if
		:: atomic { (MUTANT == EARLY_BIT -> ok : lane_bit[me]) -> ok = true; working[me] = true }; break
		:: else -> lane_bit[me] = true
		fi
	od
}

inline pm_lane_leave() {
	d_step { working[me] = false; in_lane[me] = false; slot = 0; fresh = 0; seen = 0; ok = false }
}

inline try_latch() {
	d_step { ok = !latched[slot]; latched[slot] = true }
}

inline pm_chain_lock(skipped) {
	d_step { ok = !chain_locked || skipped; chain_locked = true }
}

inline pm_lane_defer() {
	deferred[slot] = (deferred[slot] == 0 -> me + 1 : deferred[slot])
}

inline update_and_unlatch() {
	seen = (MUTANT != IGNORE_INLINE -> inline_handle[slot] : 0);
	if
	:: (seen != 0 || handles[slot] != 0) && !(MUTANT == REUSE_FREED && state[slot] == FREED)
	:: else ->
		if
		:: state[slot] == SEALED && has_name[slot] -> pm_lane_defer()
		:: else ->
			state[slot] = ABSENT;
			if
			:: listed[slot] && MUTANT != NO_DEFER -> pm_lane_defer()
			:: else
			fi;
			d_step { state[slot] = RESERVED; creator[slot] = me }
		fi
	fi;
	latched[slot] = false
}

inline unbind() {
	if
	:: slot != NONE -> has_name[slot] = false
	:: else
	fi
}

inline put_named() {
	inline_handle[fresh] = me + 1;
	d_step { has_name[fresh] = true; order[fresh] = (slot == NONE -> 0 : order[slot] + (MUTANT != SAME_ORDER)) };
#if MUTANT == UNBIND_FIRST
	unbind();
#endif
	d_step { state[fresh] = SEALED; held[me] = fresh };
	unbind();
	d_step { chain = fresh; finished = order[fresh]; unbound = false }
}

#define OWN(s) (state[s] == RESERVED && creator[s] == me)
#define HAS_ENTRY (OWN(0) || OWN(1) || OWN(2))

inline pm_lane_put() {
	fresh = (OWN(0) -> 0 : (OWN(1) -> 1 : 2));
	pm_chain_lock(MUTANT == NO_CHAIN_LOCK);
	if
	:: ok && chain == NONE -> slot = NONE; put_named(); chain_locked = false
	:: ok && chain != NONE ->
		slot = chain;
		try_latch();
		if
		:: ok -> put_named(); chain_locked = false; update_and_unlatch()
		:: else -> chain_locked = false
		fi
	:: else
	fi
}

inline pm_lane_end_token() {
	slot = held[me];
#if MUTANT != NO_LATCH
	try_latch();
#endif
	if
	:: ok && inline_handle[slot] == me + 1 -> d_step { held[me] = NONE; inline_handle[slot] = 0 }; update_and_unlatch()
	:: ok && inline_handle[slot] != me + 1 ->
		d_step { held[me] = NONE; seen = handles[slot] };
		handles[slot] = seen & ~(1 << me);
		update_and_unlatch()
	:: else
	fi
}

/* Frees the object on which the process has a handle, or else the one with the name. */
inline pm_lane_free() {
	slot = (held[me] != NONE -> held[me] : chain);
	if
	:: slot != NONE -> try_latch()
	:: else -> ok = false
	fi;
	if
	:: !ok
	:: ok && state[slot] != SEALED -> latched[slot] = false
	:: ok && state[slot] == SEALED && !has_name[slot] -> state[slot] = FREED; update_and_unlatch()
	:: ok && state[slot] == SEALED && has_name[slot] ->
		pm_chain_lock(MUTANT == FREE_UNLOCKED);
		if
		:: ok ->
			d_step { state[slot] = FREED; finished = 0; unbound = true };
			chain = NONE;
			unbind();
			chain_locked = false;
			update_and_unlatch()
		:: else -> latched[slot] = false
		fi
	fi
}

inline live() {
	do
	:: round == ROUNDS -> break
	:: else ->
		round++;
		if
		:: held[me] != NONE || HAS_ENTRY ->
			pm_lane_try_enter();
			if
			:: ok && held[me] == NONE -> pm_lane_put()
			:: ok && held[me] != NONE -> pm_lane_end_token()
			:: ok -> pm_lane_free()
			:: else
			fi;
			pm_lane_leave()
		:: true ->
			/* Retains the object with the name, unless it has a handle already. */
			pm_lock();
			d_step {
				verify();
				if
				:: held[me] == NONE && chain != NONE ->
					held[me] = chain; handles[chain] = handles[chain] | 1 << me; listed[chain] = false
				:: else
				fi;
				lock = 0
			}
		fi
	od;
	/* The last lock shows what the lanes have left. */
	pm_lock();
	lock = 0
}

proctype client(bit me) {
	byte round, slot, fresh, seen, i;
	bool ok;
	{ live() } unless { !alive[me] }
}

init {
	atomic { run kept(); run client(0); run client(1) };
	/* The processes are alike, so only the first is killed. */
	if
	:: alive[0] = false
	:: skip
	fi
}
