/* channel_rows.h - a channel's storage: one row per message, in order of arrival.
 *
 * A row holds a message if and only if its reference points to an object. The reference and the row's order, state,
 * part and `pending` or `due_ms` are primary data; lists and counts are derived. `changing` is set while derived data is
 * modified, so after a crash the next operation sees it and rebuilds.
 *
 *   READY --receive--> FETCHED --handed to the application--> TAKEN --any later call--> (free)
 *     ^                   |                              \--> RUNNING --settle--------> (free)
 *     \-------------------+--- the receiver exits or fails -----/
 *
 * The public API calls a RUNNING message "leased".
 *
 * A message that is sent or retried with a delay is DELAYED. It waits in a heap, outside the list, and is appended to
 * the list as READY when it is due.
 *
 * A receiver moves a message out of FETCHED with a lock-free compare-and-swap. All other changes require the lock.
 *
 * In a fan-out channel, a message stays READY until every receiver in `pending` has taken it. */
#ifndef PM_OBJECT_CHANNEL_ROWS_H
#define PM_OBJECT_CHANNEL_ROWS_H

#include <stddef.h>

#include "segment/client/client.h"

#define PM_CHANNEL_BATCH 60u

enum pm_message_state {
	PM_MESSAGE_READY = 1,
	PM_MESSAGE_FETCHED = 2,
	PM_MESSAGE_TAKEN = PLASMID_MESSAGE_TAKEN(PM_MESSAGE_FETCHED),
	PM_MESSAGE_RUNNING = PLASMID_MESSAGE_LEASED(PM_MESSAGE_FETCHED),
	PM_MESSAGE_DELAYED = 5
};

/* A flag in a row's `attempts`: see object/structures/channel_isolation.h. */
#define PM_MESSAGE_SUSPECT 0x80000000u

/* A thread that receives, or waits to send. */
typedef struct pm_channel_party {
	uint64_t session;  /* identifies the thread (object/structures/session.h); written last; 0: the row is free */
	uint64_t ticket;   /* position in the waiting line; 0 for a receiver that is not waiting */
	uint32_t slot;     /* slot of the session's draft */
	uint32_t woken_ms; /* time of a wake-up that it has not responded to; 0: none */
} pm_channel_party;

typedef struct pm_channel_receiver {
	pm_channel_party party;
	uint32_t fetched_ms; /* monotonic time at which the batch was fetched */
	uint32_t fetched;    /* number of messages in `batch` */
	uint32_t held;       /* derived: number of messages it holds */
	uint32_t next;       /* derived: in a fan-out channel, the row of its next message */
	/* rows of the last fetched messages; some may since have been removed or requeued */
	uint32_t batch[PM_CHANNEL_BATCH];
} pm_channel_receiver;

/* A message's byte range within an object shared by several small messages. If `bytes` is 0, it is the whole object. */
typedef struct pm_message_part {
	uint32_t offset, bytes;
} pm_message_part;

#define PM_WHOLE_OBJECT ((pm_message_part){0, 0})

typedef struct pm_channel_row {
	uint64_t order;
	union {
		uint64_t pending; /* fan-out mode: one bit per receiver that has yet to take this message */
		uint64_t due_ms;  /* queue mode: when the delay or the attempt ends, on the channel's clock; 0: never */
	};
	union {
		struct {
			uint32_t state;    /* enum pm_message_state in the low byte; above it, the row of the receiver that holds it */
			uint32_t attempts; /* number of deliveries, and PM_MESSAGE_SUSPECT */
		};
		uint64_t word; /* both fields, so that a crash cannot count a delivery that did not happen */
	};
	/* derived: the neighbouring rows in order of arrival; if DELAYED, the next sibling and first child in the heap */
	uint32_t next, prev;
	pm_message_part part;
} pm_channel_row;

typedef struct pm_channel_header {
	plasmid_channel shared;
	uint64_t order; /* the last sequence number given to a message or a waiter */
	uint64_t dropped;
	/* After a crash, the remaining fields are recomputed from the rows. */
	uint64_t present; /* one bit per receiver row that is in use */
	uint32_t used, free, first, last;
	uint32_t next_ready; /* row at which the search for the next READY message starts */
	uint32_t waiting_receivers;
	uint32_t checked_ms; /* monotonic time of the last search for dead receivers */
	uint32_t reserved[5];
	/* The next two fields are primary data, not derived; see api/structures/channel_adopt.c. */
	uint32_t unchosen;     /* one bit per option that nobody has chosen */
	plasmid_ref successor; /* the channel has moved there if this object has lost its name; slot 0: none */
} pm_channel_header;

/* The state of delays, time limits and dead letters. All zero in a channel that has never used them. */
typedef struct pm_channel_delivery {
	/* The channel's clock is the monotonic clock plus these two offsets. */
	uint32_t lead_ms; /* how far tests have advanced fake timers */
	uint32_t unused;
	uint64_t reboot_ms; /* makes up for restarts of the monotonic clock */
	uint64_t latest_ms; /* the clock's latest reading */
	uint64_t expiry_ms; /* no running message times out before this; 0: none has a deadline */
	/* One bit per receiver row: see object/structures/channel_isolation.h. */
	uint64_t isolating;     /* it joined as PLASMID_CHANNEL_ISOLATING_RECEIVER */
	uint64_t holds_suspect; /* the last message that it fetched is a suspect */
	uint64_t excused;       /* its process failed while it held several messages */
	uint64_t blocked;       /* it is waiting for its process to settle a message */
	/* The journal of a move to another channel: see pm_channel_finish_move. */
	uint32_t move_row; /* written last; 0: no move is in progress */
	uint32_t move_target_slot, move_target_row;
	uint32_t delayed;      /* derived: number of DELAYED messages */
	uint32_t first_due;    /* derived: the root of their pairing heap */
	uint32_t has_failures; /* set once a message has had one: see object/structures/channel_failures.h */
	/* The progress of loading a snapshot: see pm_channel_restore. */
	uint64_t snapshot;    /* identifies it */
	uint32_t restored;    /* the number of its last message that has been added */
	uint32_t restore_row; /* written last; if this row has a message, `restoring` has been added too; 0: none */
	uint32_t restoring;
	/* An upper bound of the channel's size: see object/structures/channel_share.h. */
	uint32_t charged_objects;
	uint64_t charged_bytes;
	uint64_t charged_order; /* the bound is valid while this is the header's `order` */
	uint32_t reserved[128];
} pm_channel_delivery;

typedef struct pm_channel_memory {
	pm_channel_header header;
	pm_channel_receiver receivers[PLASMID_CHANNEL_PARTIES];
	pm_channel_party senders[PLASMID_CHANNEL_PARTIES];
	pm_channel_delivery delivery;
	pm_channel_row rows[];
} pm_channel_memory;

_Static_assert(sizeof(pm_channel_memory) == PLASMID_CHANNEL_FIXED, "channel");
_Static_assert(offsetof(pm_channel_memory, delivery.lead_ms) == PLASMID_CHANNEL_LEAD_AT, "lead");
_Static_assert(offsetof(pm_channel_header, unchosen) == PLASMID_CHANNEL_UNCHOSEN_AT, "unchosen");
_Static_assert(offsetof(pm_channel_header, successor) == PLASMID_CHANNEL_SUCCESSOR_AT, "successor");
_Static_assert(sizeof(pm_channel_row) == PLASMID_CHANNEL_ROW_BYTES, "message");

/* Pointers into a channel's shared memory, valid only while the lock is held. */
typedef struct pm_channel {
	pm_client *client;
	uint32_t slot;     /* slot of the channel's structure */
	uint32_t capacity; /* number of rows; see pm_channel_limit */
	bool fans_out;
	pm_channel_memory *memory;
	pm_channel_header *header;
	pm_channel_delivery *delivery;
} pm_channel;

/* Fills *channel from the structure in `slot`. Returns false if that does not have the size of a channel. */
bool pm_channel_at(pm_client *client, uint32_t slot, pm_channel *channel);

/* Returns how many messages the channel may hold. It has more rows if it has adopted a smaller capacity. */
static inline uint32_t pm_channel_limit(const pm_channel *channel) {
	const uint32_t limit = channel->header->shared.capacity;
	return limit - 1 < channel->capacity ? limit : channel->capacity;
}

/* Returns a receiver's bit in the masks of receivers. */
static inline uint64_t pm_receiver_bit(uint32_t receiver) {
	return 1ull << (receiver - 1);
}

/* Returns a row by its 1-based index. */
static inline pm_channel_row *pm_channel_row_at(const pm_channel *channel, uint32_t index) {
	PM_VERIFY(index - 1 < channel->capacity);
	return &channel->memory->rows[index - 1];
}

/* Returns the row of the receiver that holds the message, or 0. */
static inline uint32_t pm_message_owner(uint32_t state) {
	return state >> 8;
}
static inline uint32_t pm_message_kind(uint32_t state) {
	return state & 0xff;
}
static inline uint32_t pm_message_attempts(const pm_channel_row *row) {
	return row->attempts & ~PM_MESSAGE_SUSPECT;
}

/* Returns the ref to the object that holds a row's message, without checking that the object still exists. */
const pm_reference *pm_channel_reference(const pm_channel *channel, uint32_t index);

/* Returns the slot of the message in a row, or 0. */
uint32_t pm_channel_message(const pm_channel *channel, uint32_t index);

/* Returns the slot of the failure of the message in row `index`, or 0. */
uint32_t pm_channel_failure(const pm_channel *channel, uint32_t index);

/* Sets the failure of a message that is in row `index`, or is about to be. A `failure` of 0 clears the row's. */
void pm_channel_set_failure(pm_channel *channel, uint32_t index, uint32_t message, pm_message_part part,
                            uint32_t failure);

/* Call these before and after every change to the lists. pm_channel_begin rebuilds the derived fields if an earlier
 * change was interrupted. */
void pm_channel_begin(pm_channel *channel);
void pm_channel_finish(pm_channel *channel);

/* Adds a sealed object as the last message, in row `header->free`, which must not be 0. In a queue, a `due_ms` other
 * than 0 delays the message. */
void pm_channel_append(pm_channel *channel, uint32_t message, pm_message_part part, uint32_t attempts, uint64_t due_ms);

/* Makes the DELAYED message that is due first READY. There must be one. */
void pm_channel_promote(pm_channel *channel);

/* Removes the message in a row. Of the DELAYED ones, only the one that is due first can be removed. */
void pm_channel_remove(pm_channel *channel, uint32_t index);

/* Makes all messages pending for all receivers, as in a fan-out channel. They must be READY. */
void pm_channel_offer_all(pm_channel *channel);

/* Assigns a READY message to a receiver. */
void pm_channel_fetch(pm_channel *channel, uint32_t index, uint32_t receiver);

/* Requeues a FETCHED message. Returns false if the receiver has already handed it to the application. */
bool pm_channel_return(pm_channel *channel, uint32_t index);

/* Requeues a message that its receiver cannot change concurrently, and sets its `attempts`. A `due_ms` other than 0
 * delays it. */
void pm_channel_requeue(pm_channel *channel, uint32_t index, uint32_t attempts, uint64_t due_ms);

/* Returns the first READY row, or 0. */
uint32_t pm_channel_first_ready(pm_channel *channel);

/* Counts the message that pm_channel_restore was adding, if it has arrived. */
void pm_channel_finish_restore(pm_channel *channel);

/* A move adds a message to the target and then removes it from the source. If the object in `slot` is a channel whose
 * move was interrupted between these steps, removes the message. The store's recovery calls this before it counts
 * references, so no process ever sees the message in both channels. It also calls pm_channel_finish_restore, before a
 * receiver can take that message. */
void pm_channel_finish_move(pm_client *client, uint32_t slot);

#endif
