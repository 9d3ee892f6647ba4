/* link.pml - a model of one direction of a MessageLink (src/tasks/protocol/message-link.ts). The sender sends MESSAGES
 * numbers through the ring or the channel, and may be killed between any two steps. The receiver starts and stops polling
 * whenever it likes. Each step is one access to shared memory. The model proves:
 *
 *   - Messages arrive in order, at most once, and whole.
 *   - When nothing can wake the receiver any more, it has every message that was sent, or published before the kill.
 *
 * Waiting gets use the same hand-over, with a counter for the ring and a datagram for the doorbell. Their sender does
 * not check the flag before it writes, so here it may skip that step.
 *
 * MUTANT is the number of a planted error. The tests check that the model finds each of them. */

#define NO_GATE 1        /* the ring is used while the channel has unread messages */
#define NO_DRAIN 2       /* a message of the channel is handled before those of the ring */
#define EARLY_COUNT 3    /* a message of the channel counts as read before the ring is emptied */
#define NO_DOORBELL 4    /* the sender does not check again whether the receiver polls */
#define NO_LAST_POLL 5   /* the receiver does not poll after it has cleared its flag */
#define PUBLISH_FIRST 6  /* a message is published before it is written */
#define OVERFLOW 7       /* a full ring is written to */
#define NO_POLL_AT_EXIT 8 /* the ring of a dead sender is not read */
#define SKIP_AT_START 9  /* a receiver that starts to poll expects a doorbell for all that is already written */
#ifndef MUTANT
#define MUTANT 0
#endif

#define MESSAGES 5
#define SLOTS 2
#define DOORBELL 0

chan channel = [2 * MESSAGES] of { byte };
byte slots[SLOTS];
byte written, read, channel_read;
bool is_polled;

byte published; /* the last message that must arrive */
byte delivered;
bool is_dead, has_ended;

/* A step of the sender, before which it may be killed. */
#define STEP(work) if :: d_step { work } :: is_dead = true; goto over fi

active proctype sender() {
	byte message = 1, sent;
	bool uses_ring;
	do
	:: message > MESSAGES -> break
	:: else ->
		if
		:: STEP(uses_ring = is_polled)
		:: uses_ring = true
		fi;
		STEP(uses_ring = uses_ring && (channel_read == sent || MUTANT == NO_GATE));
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
			STEP(uses_ring = is_polled || MUTANT == NO_DOORBELL);
			if
			:: !uses_ring -> STEP(channel!DOORBELL)
			:: else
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
	bool has_seen_exit;
	do
	:: channel?message ->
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
	:: !is_polled && polls < 3 -> polls++;
		skipped = (MUTANT == SKIP_AT_START -> written : 0);
		is_polled = true
	:: is_polled && written != read && written != skipped -> poll()
	:: is_polled ->
		is_polled = false;
		if
		:: MUTANT != NO_LAST_POLL && written != skipped -> poll()
		:: else
		fi
	:: is_dead && !has_seen_exit ->
		has_seen_exit = true;
		if
		:: MUTANT != NO_POLL_AT_EXIT -> poll()
		:: else
		fi
	/* It sleeps, the sender has ended, and it would not poll again by itself. */
	:: has_ended && empty(channel) && !is_polled && is_dead == has_seen_exit ->
		assert(delivered == published);
		break
	od
}
