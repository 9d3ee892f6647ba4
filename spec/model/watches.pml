/* watches.pml - a model of an event loop with two watches in one bucket (csrc/api/wait/watches.c). Two processes each
 * change one of the watched keys. Each may
 * be killed between any two steps. The bucket's group becomes crowded and uncrowded at any time. Each step is one access
 * to shared memory. The model proves that the loop has seen every change once nothing can wake it any more.
 *
 * MUTANT is the number of a planted error. The tests check that the model finds each of them. */

#define COMPARE_FIRST 1 /* the watches are compared before the bit is set again */
#define CLEAR_CROWDED 2 /* a waker clears the bit, and notes only its key */
#define LATE_ROUND 3    /* the next round starts after the keys are taken */
#define BLIND_MARK 4    /* a waker marks a later round as woken */
#define WAKE_FIRST 5    /* a waker sends its datagram before it notes the change */
#define ONLY_KEYS 6     /* a crowded loop ignores its group */
#ifndef MUTANT
#define MUTANT 0
#endif

#ifndef WAKERS
#define WAKERS 2 /* a third, whose key is not watched, takes 76 million states */
#endif
#define WATCHED 3 /* a mask of keys */

byte changed, seen, keys, round, ended;
bool is_registered = true, is_group_woken, is_crowded, has_datagram;

/* A step of a waker, before which it may be killed. */
#define STEP(work) if :: d_step { work } :: goto killed fi

inline note() {
	STEP(keys = keys | (leaves_bit << _pid); is_group_woken = is_group_woken || !leaves_bit)
}

active [WAKERS] proctype waker() {
	bool leaves_bit, has_waiter;
	byte sent_in;
	STEP(changed = changed | 1 << _pid);
	STEP(has_waiter = is_registered);
	if
	:: has_waiter ->
		STEP(leaves_bit = is_crowded);
		STEP(is_registered = is_registered && leaves_bit && MUTANT != CLEAR_CROWDED);
#if MUTANT != WAKE_FIRST
		note();
#endif
		STEP(sent_in = round);
		if
		:: sent_in % 2 == 0 ->
			STEP(has_datagram = true);
			STEP(round = round | (round == sent_in || MUTANT == BLIND_MARK))
		:: else
		fi;
#if MUTANT == WAKE_FIRST
		note()
#endif
	:: else
	fi;
	goto over;
killed:
	/* Reaping it wakes every process for all groups. */
	is_group_woken = true;
	has_datagram = true;
over:
	atomic { ended++; leaves_bit = false; has_waiter = false; sent_in = 0 }
}

inline compare(mask) {
	seen = seen | (changed & mask & 1);
	seen = seen | (changed & mask & 2)
}

active proctype loop() {
	byte taken_keys;
	bool has_group;
	do
	:: has_datagram ->
		has_datagram = false;
#if MUTANT != LATE_ROUND
		round = (round | 1) + 1;
#endif
		d_step { taken_keys = keys; keys = 0 };
		d_step { has_group = is_group_woken && !(is_crowded && MUTANT == ONLY_KEYS); is_group_woken = false };
#if MUTANT == LATE_ROUND
		round = (round | 1) + 1;
#endif
		if
		:: has_group ->
#if MUTANT == COMPARE_FIRST
			compare(WATCHED);
			is_registered = true
#else
			is_registered = true;
			compare(WATCHED)
#endif
		:: else
		fi;
		compare(taken_keys);
		d_step { taken_keys = 0; has_group = false }
	:: ended < WAKERS -> is_crowded = !is_crowded
	:: ended == WAKERS && !has_datagram ->
		assert(seen == (changed & WATCHED));
		break
	od
}
