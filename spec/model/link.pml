/* link.pml - a model of one direction of a MessageLink (src/tasks/protocol/message-link.ts). The sender sends MESSAGES
 * numbers through the ring or the channel, and may be killed between any two steps. The receiver stays awake, naps on a
 * futex or sleeps in its event loop whenever it likes. Each step is one access to shared memory. The model proves:
 *
 *   - Messages arrive in order, at most once, and whole.
 *   - When nothing can wake the receiver any more, it has every message that was sent, or published before the kill.
 *   - No message of the ring waits for the end of a nap, unless its sender was killed.
 *
 * Waiting gets use the same hand-over, with a counter for the ring and a datagram for the doorbell. Their receiver never
 * naps, and their sender does not mark it as awake, so here it may skip that step.
 *
 * MUTANT is the number of a planted error. The tests check that the model finds each of them. */

#define NO_GATE 1        /* the ring is used while the channel has unread messages */
#define NO_DRAIN 2       /* a message of the channel is handled before those of the ring */
#define EARLY_COUNT 3    /* a message of the channel counts as read before the ring is emptied */
#define NO_DOORBELL 4    /* the sender does not check whether the receiver is awake */
#define NO_LAST_POLL 5   /* the receiver does not poll after it has announced that it sleeps */
#define PUBLISH_FIRST 6  /* a message is published before it is written */
#define OVERFLOW 7       /* a full ring is written to */
#define NO_POLL_AT_EXIT 8 /* the ring of a dead sender is not read */
#define SKIP_AT_START 9  /* a receiver that starts to poll expects a doorbell for all that is already written */
#define NO_FUTEX_WAKE 10 /* a napping receiver gets a doorbell */
#define BLIND_NAP 11     /* the receiver does not poll after it has announced its nap */
#define STAYS_MARKED 12  /* a receiver that has got a doorbell leaves itself marked as awake */
#ifndef MUTANT
#define MUTANT 0
#endif

#define MESSAGES 4
#define SLOTS 2
#define DOORBELL 0

chan channel = [2 * MESSAGES] of { byte };
byte slots[SLOTS];
byte written, read, channel_read;
mtype = {ASLEEP, AWAKE, NAPPING};
mtype state = ASLEEP;
bool is_in_futex;

byte published; /* the last message that must arrive */
byte delivered;
bool is_dead, has_ended;
bool naps; /* whether this is a link, and not a waiting get */

/* A step of the sender, before which it may be killed. */
#define STEP(work) if :: d_step { work } :: is_dead = true; goto over fi

active proctype sender() {
	byte message = 1, sent;
	bool uses_ring;
	mtype was;
	if
	:: naps = true
	:: skip
	fi;
	do
	:: message > MESSAGES -> break
	:: else ->
		STEP(uses_ring = channel_read == sent || MUTANT == NO_GATE);
		STEP(uses_ring = uses_ring && (written - read < SLOTS || MUTANT == OVERFLOW));
		if
		:: uses_ring ->
#if MUTANT == PUBLISH_FIRST
			STEP(written++; published = message);
			STEP(slots[(written - 1) % SLOTS] = message);
#else
			STEP(slots[written % SLOTS] = message);
			STEP(written++; published = message);
#endif
			STEP(was = state);
			if
			:: was == AWAKE || MUTANT == NO_DOORBELL -> was = AWAKE
			:: was == ASLEEP && MUTANT != NO_DOORBELL && !naps
			:: was != AWAKE && MUTANT != NO_DOORBELL -> STEP(was = state; state = AWAKE)
			fi;
			if
			:: was == AWAKE
			:: was == NAPPING && MUTANT != NO_FUTEX_WAKE -> STEP(is_in_futex = false)
			:: else -> STEP(channel!DOORBELL)
			fi
		:: else -> STEP(channel!message; sent++; published = message)
		fi;
		message++
	od;
over:
	has_ended = true
}

inline deliver(number) {
	d_step { assert(number == delivered + 1); delivered++ }
}

inline poll() {
	count = 0;
	do
	:: count < SLOTS && written != read ->
		taken = slots[read % SLOTS];
		read++;
		deliver(taken);
		count++
	:: else -> break
	od
}

active proctype receiver() {
	byte message, taken, count, polls, skipped;
	bool is_awake, has_seen_exit;
	do
	:: channel?message ->
		if
		:: !is_awake && MUTANT != STAYS_MARKED -> is_awake = true; state = AWAKE
		:: else
		fi;
		if
		:: MUTANT == EARLY_COUNT && message != DOORBELL -> channel_read++
		:: else
		fi;
		if
		:: MUTANT != NO_DRAIN || message == DOORBELL -> poll()
		:: else
		fi;
		if
		:: message != DOORBELL ->
			channel_read = channel_read + (MUTANT != EARLY_COUNT);
			deliver(message)
		:: else
		fi
	:: !is_awake && polls < 2 -> polls++;
		skipped = (MUTANT == SKIP_AT_START -> written : 0);
		is_awake = true;
		state = AWAKE
	:: is_awake && written != read && written != skipped -> poll()
	:: is_awake ->
		if
		:: naps ->
			state = NAPPING;
			if
			:: written == read || MUTANT == BLIND_NAP ->
				is_in_futex = state == NAPPING;
				if
				:: !is_in_futex
				/* The nap times out. */
				:: atomic { is_in_futex && has_ended -> assert(is_dead || written == read); is_in_futex = false }
				:: atomic { is_in_futex && written == read -> is_in_futex = false }
				fi
			:: else
			fi
		:: skip
		fi;
		state = ASLEEP;
		if
		:: written != read && written != skipped && MUTANT != NO_LAST_POLL -> state = AWAKE; poll()
		:: else -> is_awake = false
		fi
	:: is_dead && !has_seen_exit ->
		has_seen_exit = true;
		if
		:: MUTANT != NO_POLL_AT_EXIT -> poll()
		:: else
		fi
	/* It sleeps, the sender has ended, and it would not poll again by itself. */
	:: has_ended && empty(channel) && !is_awake && is_dead == has_seen_exit ->
		assert(delivered == published);
		break
	od
}
