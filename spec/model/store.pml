/* store.pml - a model of two processes and the slot of one object. It has the lock and its takeover, put, get, pin, eviction, reserved
 * entries, promised objects, waits and wake-ups, reaping and recovery. Each process chooses ROUNDS operations. One of them may be killed
 * between any two steps.
 *
 * Each step between semicolons is one access to shared memory, as in csrc. A d_step or atomic is one compare-and-swap, one system call, or
 * a variable that only the proof uses. The names are those of csrc. The model proves:
 *
 *   - At most one living process has the lock (asserted when it is taken).
 *   - The derived data is right whenever the lock is released (asserted in pm_unlock).
 *   - A sealed object is never dropped or changed while a living process has a handle, or while it has a pin (asserted in `kept`). Only a
 *     copy that another node has as well may be promised again.
 *   - A copy that was read without the lock, and validated, belongs to the requested object (asserted in peek).
 *   - No process waits for ever: a state without a next step is one in which all processes have ended (spin's "invalid end state"). The
 *     time limits of real sleeps are used only if the other process is dead.
 *
 * With PROMISES, processes fetch and drop copies of one object instead of putting others.
 *
 * With RELEASES, they replace the object under its name, and return and reserve its pages. That also proves:
 *
 *   - A replaced object, which stands for any transient one, is gone once nothing keeps it (asserted in pm_unlock).
 *   - Only pages that exist are allocated (asserted in pm_space_take).
 *
 * With HANDOVER, the lock has its queue and may be reserved, and the processes do little but take it. The other variants leave both
 * out, because they would have too many states.
 *
 * MUTANT is the number of a planted error. The tests check that the model finds each of them. */

#define WAITERS 4            /* the lock's high bit */
#define RESERVED_LOCK WAITERS /* no owner, and only for a process that has slept */
#define OWNER(word) ((word & 3) - 1)
#define OTHER (1 - me)
#define PENDING_WAITERS 1
#define PENDING_ALL 2
#ifndef ROUNDS
#define ROUNDS 2
#endif

#define LOST_WAKE 1        /* a waiter registers after its last check */
#define STALE_ORDER 2      /* recovery keeps the damaged order of recency */
#define NO_LIVENESS 3      /* a waiter takes over the lock of a living owner */
#define SAME_VERSION 4     /* the version of a slot does not grow */
#define SEAL_FIRST 5       /* SEALED is published before the bytes are written */
#define PLAIN_TAKE 6       /* a reserved entry is taken by a load and a store */
#define QUIET_UNLOCK 7     /* the release of the lock wakes nobody */
#define EARLY_NOTICE 8     /* waiters are woken before the state changes */
#define REAP_ALL 9         /* a reaper ends the handles of a living process, too */
#define NO_DELIVERY 10     /* the notifications of a critical section are lost */
#define SAME_COPY 11       /* a dropped copy keeps its version */
#define BROKEN_PROMISE 12  /* the end of a draft ends the promise, too */
#define STALE_WAKING 13    /* a waiter sleeps while it counts as woken */
#define ENDLESS_TURN 14    /* long work waits for the turn of a dead process */
#define STALE_VERSION 15   /* recovery keeps a replaced object that nothing keeps */
#define PUNCH_FIRST 16     /* pages are returned before their hole is recorded */
#define STALE_FILL 17      /* a hole counts as filled although it was punched again */
#define STALE_RESERVE 18   /* a lock that is reserved for a dead waiter stays reserved */
#define HEAD_STAYS 19      /* a waiter that was passed over does not return to the queue */
#ifndef MUTANT
#define MUTANT 0
#endif

mtype = { ABSENT, CREATED, RESERVED, TAKEN, SEALED, PROMISED };

/* ---- the segment: the slot has an object that nothing keeps, and with PROMISES a copy of another node's object ---- */
byte lock;
bool waking;           /* a woken process is on its way to the lock */
bool starving;         /* the next release reserves the lock */
bool queued[2];        /* its ticket is in the queue; with two processes, the order does not matter */
bool called[2];        /* its cell has changed since it was read */
#ifdef RELEASES
#define HAS_OBJECT false /* instead, the slot is empty, and its pages are in a hole */
#else
#define HAS_OBJECT true
#endif
mtype state = (HAS_OBJECT -> SEALED : ABSENT); /* state, version and creator are one word */
byte version;
byte creator;
byte id;
byte bytes;            /* the payload: the id of the object that it was written for */
#ifdef PROMISES
bool promised = true;  /* another node has the object as well */
#else
bool promised = false;
#endif
bool handle[2];
byte pins;
bool replaced;
bool hole = !HAS_OBJECT;
byte trims;
bool evictable = HAS_OBJECT; /* derived */
bool interest[2];      /* the wait bucket */
byte wake[2];
bool listed[2] = true; /* the records */

/* ---- the system ---- */
bool alive[2] = true;
bool has_pages = HAS_OBJECT;
bool at_lock[2];       /* it sleeps on the futex of its cell */
bool at_wake[2];       /* it sleeps on its own wake word */

/* ---- only for the proof ---- */
byte inside;           /* the process that has the lock, plus 1 */
bool holds[2];
byte held[2];          /* the id of the object on which it has a handle */
byte pinned;           /* the id of the object that has the pins */
bool done[2];

#define HERE ((state == SEALED && bytes == id) || (promised && (state == PROMISED || state == CREATED)))
#define KEPT(c) (!(alive[c] && holds[c]) || (HERE && id == held[c]))
proctype kept() {
end:
	!(KEPT(0) && KEPT(1) && (pins == 0 || (HERE && id == pinned))) -> assert(false)
}

inline enter() {
	assert(inside == 0 || !alive[inside - 1]);
	inside = me + 1
}

/* Computes `evictable` from the primary data. */
#define SETTLED (state == SEALED && !handle[0] && !handle[1] && pins == 0)
inline pm_update_retention() {
#ifdef RELEASES
	if
	:: SETTLED && replaced -> state = ABSENT
	:: else
	fi;
#endif
	evictable = SETTLED;
	if
	:: state == PROMISED && !handle[0] && !handle[1] && pins == 0 -> state = ABSENT
	:: else
	fi
}

/* The draft or the copy of a promised object ends. Another object gets its bytes. */
inline pm_promise_reset() {
#if MUTANT == BROKEN_PROMISE
	state = (state == CREATED -> ABSENT : PROMISED);
#else
	state = PROMISED;
#endif
#if MUTANT != SAME_COPY
	version++;
#endif
	bytes = 99;
	evictable = false
}

/* Notifications are delivered after the release of the lock. A process that dies before has delivered none. */
inline pm_notify() {
	pending = pending | PENDING_WAITERS
}

inline pm_notify_all() {
	pending = pending | PENDING_ALL
}

inline take_bits() {
	d_step { woken = (interest[0] -> 1 : 0) + (interest[1] -> 2 : 0); interest[0] = false; interest[1] = false };
	if
	:: woken & 1 -> d_step { wake[0]++; at_wake[0] = false }
	:: else
	fi;
	if
	:: woken & 2 -> d_step { wake[1]++; at_wake[1] = false }
	:: else
	fi;
	woken = 0
}

inline pm_wake_all() {
	d_step { wake[0]++; at_wake[0] = false };
	d_step { wake[1]++; at_wake[1] = false }
}

inline pm_deliver_wakeups() {
	if
	:: pending & PENDING_WAITERS -> take_bits()
	:: else
	fi;
	if
	:: pending & PENDING_ALL -> pm_wake_all()
	:: else
	fi;
	pending = 0
}

/* Ends the unsealed object and the handle of a dead process. */
inline clear_dead() {
	if
	:: state == CREATED && creator == OTHER && promised -> pm_promise_reset()
	:: state != ABSENT && state != SEALED && state != PROMISED && creator == OTHER && !promised -> state = ABSENT
	:: else
	fi;
	handle[OTHER] = false;
#if MUTANT == REAP_ALL
	handle[me] = false;
#endif
}

inline pm_rebuild() {
	clear_dead();
#if MUTANT == STALE_VERSION
	evictable = SETTLED;
#elif MUTANT != STALE_ORDER
	pm_update_retention();
#endif
	pm_notify_all()
}

#ifdef HANDOVER
#define MAY_SLEEP (!called[me])
#else
#define MAY_SLEEP (lock == seen)
#endif

inline pm_lock() {
	slept = 0;
	do
	:: d_step { lock == 0 || (lock == RESERVED_LOCK && slept != 0) -> lock = (me + 1) | slept; enter() };
		if
		:: slept != 0 -> waking = false
		:: else
		fi;
		break
	:: lock != 0 && (lock != RESERVED_LOCK || slept == 0) ->
#ifdef HANDOVER
		called[me] = false;
#if MUTANT == HEAD_STAYS
		queued[me] = queued[me] || slept == 0;
#else
		queued[me] = true;
#endif
		if
		:: slept != 0 -> starving = true
		:: skip
		fi;
#endif
#if MUTANT == STALE_WAKING
		slept = WAITERS;
#else
		d_step { slept = WAITERS; waking = false };
#endif
		d_step { lock = (lock == 0 -> 0 : lock | WAITERS); seen = lock };
		if
		:: seen == 0
		:: else ->
			d_step { at_lock[me] = MAY_SLEEP; seen = 0 };
			if
			:: !at_lock[me] /* it was woken, or its cell had changed */
#if MUTANT == NO_LIVENESS
			:: at_lock[me] ->
#elif MUTANT == STALE_RESERVE
			:: at_lock[me] && !alive[OTHER] && lock != RESERVED_LOCK ->
#else
			:: at_lock[me] && !alive[OTHER] ->
#endif
				at_lock[me] = false;
				d_step { taken = (lock & 3) != 0; if :: taken -> lock = (me + 1) | WAITERS; enter() :: else fi };
				if
				:: taken -> taken = false; pm_rebuild(); break
				:: else
				fi
			fi
		fi
	od;
	atomic { queued[me] = false; called[me] = false; seen = 0; slept = 0 }
}

/* Sets `seen` to whether a process was woken. */
inline wake_one() {
	waking = true;
#ifdef HANDOVER
	d_step { seen = queued[OTHER]; queued[OTHER] = false };
	if
	:: seen != 0 ->
		called[OTHER] = true;
		d_step { seen = at_lock[OTHER]; at_lock[OTHER] = false }
	:: else
	fi;
#else
	d_step { seen = at_lock[OTHER]; at_lock[OTHER] = false };
#endif
	if
	:: seen == 0 -> waking = false
	:: else
	fi
}

inline pm_unlock() {
	assert(evictable == SETTLED && !(SETTLED && replaced));
#ifdef HANDOVER
	d_step { seen = lock & WAITERS; inside = 0; lock = (seen == 0 -> 0 : lock) };
	if
	:: seen != 0 && starving ->
		starving = false;
		lock = RESERVED_LOCK;
		wake_one();
		d_step { seen = (seen == 0 && lock == RESERVED_LOCK); lock = (seen -> 0 : lock) }
	:: seen != 0 && !starving -> lock = 0
	:: else
	fi;
#else
	d_step { seen = lock & WAITERS; lock = 0; inside = 0 };
#endif
#if MUTANT != QUIET_UNLOCK
	if
	:: seen != 0 && !waking -> wake_one()
	:: else
	fi;
#endif
#if MUTANT != NO_DELIVERY
	pm_deliver_wakeups();
#endif
	pending = 0;
	seen = 0
}

/* Between two sections of long work. The time limit may also end the turn of a process that lives. */
inline pm_lock_await_handoff() {
	if
	:: lock != 0 || !waking
#if MUTANT != ENDLESS_TURN
	:: waking -> waking = false
#endif
	fi
}

/* Takes an empty slot, evicts an object that nothing keeps, or revokes a reserved entry. Under the lock. */
inline pm_space_take() {
	taken = false;
	if
	:: state == SEALED && evictable -> state = ABSENT; evictable = false
	:: state == RESERVED -> d_step { if :: state == RESERVED -> state = ABSENT :: else fi }
	:: else
	fi;
	if
	:: state == ABSENT && !hole -> d_step { assert(has_pages); taken = true; replaced = false }; promised = false;
#if MUTANT != SAME_VERSION
		version++;
#endif
		id++
	:: else
	fi
}

inline believe() {
	d_step { holds[me] = true; held[me] = id }
}

/* plasmid_put_small without a reserved entry: sealed in the critical section that takes the space. */
inline put_locked() {
	pm_lock();
	pm_space_take();
	if
	:: taken ->
		handle[me] = true;
#if MUTANT == SEAL_FIRST
		d_step { state = SEALED; creator = me };
		bytes = id;
#else
		bytes = id;
		d_step { state = SEALED; creator = me };
#endif
		believe()
	:: else
	fi;
	taken = false;
	pm_unlock()
}

/* plasmid_create and plasmid_seal, with the payload written without the lock in between. */
inline put_draft() {
	pm_lock();
	pm_space_take();
	if
	:: taken -> d_step { state = CREATED; creator = me }
	:: else
	fi;
	pm_unlock();
	if
	:: taken ->
		taken = false;
		bytes = id;
		pm_lock();
		handle[me] = true;
#if MUTANT == EARLY_NOTICE
		take_bits();
		state = SEALED;
#else
		state = SEALED;
		pm_notify();
#endif
		believe();
		pm_unlock()
	:: else
	fi
}

/* pm_preallocation_fill, then pm_preallocation_put without the lock. */
inline put_reserved() {
	pm_lock();
	pm_space_take();
	if
	:: taken -> d_step { state = RESERVED; creator = me; mine = version }
	:: else
	fi;
	pm_unlock();
	if
	:: taken ->
#if MUTANT == PLAIN_TAKE
		taken = (state == RESERVED && creator == me && version == mine);
		if :: taken -> state = TAKEN :: else fi;
#else
		d_step { taken = (state == RESERVED && creator == me && version == mine); if :: taken -> state = TAKEN :: else fi };
#endif
		if
		:: taken ->
			taken = false;
			handle[me] = true;
			bytes = id;
			state = SEALED;
			believe()
		:: else
		fi
	:: else
	fi;
	mine = 0
}

/* Drops a copy that another node has as well, to free its space. */
inline drop_copy() {
	pm_lock();
	if
	:: state == SEALED && promised -> pm_promise_reset(); pm_update_retention()
	:: else
	fi;
	pm_unlock()
}

/* Makes the draft of a promised object, writes it without the lock, and seals or aborts it. */
inline fulfil() {
	pm_lock();
	if
	:: state == PROMISED -> d_step { state = CREATED; creator = me }; taken = true
	:: else
	fi;
	pm_unlock();
	if
	:: taken ->
		taken = false;
		bytes = id;
		pm_lock();
		if
		:: state = SEALED
		:: pm_promise_reset()
		fi;
		pm_update_retention();
		pm_notify();
		pm_unlock()
	:: else
	fi
}

/* Another object takes the name. */
inline replace() {
	pm_lock();
	if
	:: state == SEALED -> replaced = true; pm_update_retention()
	:: else
	fi;
	pm_unlock()
}

inline make_hole() {
	pm_lock();
	if
	:: state == ABSENT && !hole ->
		trims++;
#if MUTANT == PUNCH_FIRST
		has_pages = false;
		hole = true
#else
		hole = true;
		has_pages = false
#endif
	:: else
	fi;
	pm_unlock()
}

/* Reserves the pages without the lock. */
inline fill_holes() {
	pm_lock();
	d_step { taken = hole; mine = trims };
	pm_unlock();
	if
	:: taken ->
		taken = false;
		has_pages = true;
		pm_lock();
		if
#if MUTANT == STALE_FILL
		:: hole = false
#else
		:: trims == mine -> hole = false
		:: else
#endif
		fi;
		pm_unlock()
	:: else
	fi;
	mine = 0
}

inline get() {
	pm_lock();
	if
	:: state == SEALED -> handle[me] = true; evictable = false; believe()
	:: else
	fi;
	pm_unlock()
}

/* Copies the object without the lock, and validates the copy. */
inline peek() {
	d_step { taken = (state == SEALED); mine = version; wanted = id };
	if
	:: taken ->
		copied = bytes;
		d_step { taken = (state == SEALED && version == mine) };
		assert(!taken || copied == wanted);
		taken = false;
		copied = 0
	:: else
	fi;
	d_step { mine = 0; wanted = 0 }
}

inline let_go() {
	pm_lock();
	holds[me] = false;
	handle[me] = false;
	pm_update_retention();
	pm_unlock();
	pm_lock_await_handoff()
}

inline pin() {
	pm_lock();
	if
	:: state == SEALED && pins == 0 -> d_step { pins = 1; pinned = id }; evictable = false
	:: state == SEALED && pins != 0 -> d_step { pins = 0; pinned = 0 }; pm_update_retention()
	:: else
	fi;
	pm_unlock()
}

/* Waits until a CREATED object is sealed or gone. */
inline await() {
	d_step { taken = (state == CREATED && creator == OTHER); mine = version };
	do
	:: !taken -> break
	:: taken ->
		seen = wake[me];
#if MUTANT == LOST_WAKE
		taken = (state == CREATED && version == mine);
		interest[me] = true;
#else
		interest[me] = true;
		taken = (state == CREATED && version == mine);
#endif
		if
		:: taken ->
			at_wake[me] = (wake[me] == seen);
			if
			:: !at_wake[me]
			:: at_wake[me] && !alive[OTHER] -> at_wake[me] = false; pm_reap()
			fi
		:: else
		fi
	od;
	seen = 0;
	mine = 0
}

inline pm_reap() {
	if
	:: !alive[OTHER] && listed[OTHER] ->
		pm_lock();
		clear_dead();
		pm_update_retention();
		listed[OTHER] = false;
		pm_notify_all();
		pm_unlock()
	:: else
	fi
}

proctype client(bit me) {
	byte round, seen, slept, mine, wanted, copied, woken, pending;
	bool taken;
	{
		do
		:: round < ROUNDS ->
			round++;
			if
			:: let_go()
#ifdef HANDOVER
#elif defined(RELEASES)
			:: fill_holes(); put_locked()
			:: fill_holes(); make_hole()
			:: replace()
#else
			:: get()
			:: peek()
#ifdef PROMISES
			:: drop_copy()
			:: fulfil()
#else
			:: put_locked()
			:: put_draft()
			:: put_reserved()
#endif
			:: pin()
			:: await()
#endif
			:: pm_reap()
			fi
		:: round == ROUNDS -> break
		od;
		done[me] = true
	} unless { !alive[me] }
}

/* Kills at most one process, at any moment. */
proctype death() {
	if
	:: alive[0] = false
	:: alive[1] = false
	:: true
	fi
}

/* After the end of both processes, a survivor finds a consistent store. */
#define OVER(c) (done[c] || !alive[c])
proctype survivor() {
	OVER(0) && OVER(1);
	if
	:: alive[0] && !alive[1] -> run last(0)
	:: alive[1] && !alive[0] -> run last(1)
	:: else
	fi
}

proctype last(bit me) {
	byte seen, slept, mine, woken, pending;
	bool taken;
	pm_lock();
	pm_unlock();
	pm_reap();
	assert(!handle[OTHER] && !listed[OTHER]);
	assert(state == ABSENT || state == SEALED || state == PROMISED || creator == me);
	assert(state != SEALED || bytes == id)
}

init {
	atomic { run client(0); run client(1); run death(); run survivor(); run kept() }
}
