/* channel_rows.h - the rows of a channel: one per message, in the order of arrival.
 *
 * A row has a message exactly if its reference refers to an object. That is primary data, like the row's order, state, part and `pending`.
 * Lists and counts are derived. An operation that changes them sets `changing` meanwhile. After a death in between, the next
 * operation finds it set, and computes them again.
 *
 *   READY --receive--> FETCHED --its receiver gives it to the program--> TAKEN  --any later call--> (free)
 *     ^                   |                                         \--> LEASED --settle----------> (free)
 *     \-------------------+--- the receiver ends, or fails -----------------/
 *
 * A receiver changes FETCHED by a compare-and-swap, without the lock. All other changes are made under the lock.
 *
 * In a channel that fans out, a message is READY until all receivers in `pending` have taken it. */
#ifndef PM_OBJECT_CHANNEL_ROWS_H
#define PM_OBJECT_CHANNEL_ROWS_H

#include "segment/client.h"

#define PM_CHANNEL_BATCH 60u

enum pm_message_state {
	PM_MESSAGE_READY = 1,
	PM_MESSAGE_FETCHED = 2,
	PM_MESSAGE_TAKEN = PLASMID_MESSAGE_TAKEN(PM_MESSAGE_FETCHED),
	PM_MESSAGE_LEASED = PLASMID_MESSAGE_LEASED(PM_MESSAGE_FETCHED)
};

/* A thread that receives, or waits to send. */
typedef struct pm_channel_party {
	uint64_t session; /* see object/session.h; stored last; 0: the row is free */
	uint64_t ticket;  /* since when it waits; 0: a receiver that does not wait */
	uint32_t slot;    /* of the session */
	uint32_t woken_ms;
} pm_channel_party;

typedef struct pm_channel_receiver {
	pm_channel_party party;
	uint32_t fetched_ms;              /* monotonic time of its batch */
	uint32_t fetched;                 /* size of its batch */
	uint32_t held;                    /* derived: rows that name it */
	uint32_t next;                    /* derived: when fanning out, its first message */
	uint32_t batch[PM_CHANNEL_BATCH]; /* rows; those that do not name it any more do not count */
} pm_channel_receiver;

/* The bytes of a message in an object that small messages share. Without bytes, the message is the whole object. */
typedef struct pm_message_part {
	uint32_t offset, bytes;
} pm_message_part;

#define PM_WHOLE_OBJECT ((pm_message_part){0, 0})

typedef struct pm_channel_row {
	uint64_t order;
	uint64_t pending;    /* a bit for each receiver that is to take it */
	uint32_t state;      /* enum pm_message_state, and the row of its receiver << 8 */
	uint32_t attempts;   /* how often it was fetched */
	uint32_t next, prev; /* derived */
	pm_message_part part;
} pm_channel_row;

typedef struct pm_channel_header {
	plasmid_channel shared;
	uint64_t order; /* the last order or ticket */
	uint64_t dropped;
	/* derived */
	uint64_t present; /* a bit for each receiver */
	uint32_t used, free, first, last;
	uint32_t next_ready; /* no READY row is before it */
	uint32_t waiting_receivers;
	uint32_t checked_ms; /* monotonic time of the last search for dead receivers */
	uint32_t reserved[11];
} pm_channel_header;

typedef struct pm_channel_memory {
	pm_channel_header header;
	pm_channel_receiver receivers[PLASMID_CHANNEL_PARTIES];
	pm_channel_party senders[PLASMID_CHANNEL_PARTIES];
	uint64_t reserved[80];
	pm_channel_row rows[];
} pm_channel_memory;

_Static_assert(sizeof(pm_channel_memory) == PLASMID_CHANNEL_FIXED, "channel");
_Static_assert(sizeof(pm_channel_row) == PLASMID_CHANNEL_ROW_BYTES, "message");

/* A channel in one critical section. */
typedef struct pm_channel {
	pm_client *client;
	uint32_t slot; /* of the structure */
	uint32_t capacity;
	bool fans_out;
	pm_channel_memory *memory;
	pm_channel_header *header;
} pm_channel;

/* Returns a row by its number, from 1 on. */
static inline pm_channel_row *pm_channel_row_at(const pm_channel *channel, uint32_t index) {
	PM_VERIFY(index - 1 < channel->capacity);
	return &channel->memory->rows[index - 1];
}

/* Returns the row of the receiver that has the message; 0: none. */
static inline uint32_t pm_message_owner(uint32_t state) {
	return state >> 8;
}
static inline uint32_t pm_message_kind(uint32_t state) {
	return state & 0xff;
}

/* Returns the ref to the message in a row. It is not checked. */
const pm_reference *pm_channel_reference(const pm_channel *channel, uint32_t index);

/* Returns the slot of the message in a row, or 0. */
uint32_t pm_channel_message(const pm_channel *channel, uint32_t index);

/* Each change of the lists is between these two. The first computes the derived fields again if that is necessary. */
void pm_channel_begin(pm_channel *channel);
void pm_channel_finish(pm_channel *channel);

/* Adds a sealed object as the last message. There must be a free row. */
void pm_channel_append(pm_channel *channel, uint32_t message, pm_message_part part, uint64_t pending);

/* Ends the message of a row. */
void pm_channel_remove(pm_channel *channel, uint32_t index);

/* Gives a READY message to a receiver. */
void pm_channel_fetch(pm_channel *channel, uint32_t index, uint32_t receiver);

/* Makes a message READY again that a receiver has. Returns false if the receiver has just taken it. `leased`: also if it is LEASED. */
bool pm_channel_return(pm_channel *channel, uint32_t index, bool leased);

/* Returns the first READY row, or 0. */
uint32_t pm_channel_first_ready(pm_channel *channel);

#endif
