/* channel.h - sends and receives messages through a channel, whose rows are in object/channel_rows.h.
 *
 * Senders and receivers are *parties*, which belong to the session of their thread. A receiver that has ended leaves its messages to the others.
 * Only a single receiver gets several messages at a time, and a second one takes back those that it has not begun. So messages arrive in order.
 *
 * If the channel is full, waiting senders go on in the order of arrival: each of them has a place before all later ones. */
#ifndef PM_OBJECT_CHANNEL_H
#define PM_OBJECT_CHANNEL_H

#include "object/channel_rows.h"

/* Finds the channel that a token represents. Returns 0 or an error. Under the lock, as all functions here. */
int32_t pm_channel_of(const plasmid_store *store, uint32_t structure, pm_channel *channel);

/* As plasmid_channel_join and plasmid_channel_leave. */
int32_t pm_channel_join(const plasmid_store *store, pm_channel *channel, bool sends);
void pm_channel_leave(const plasmid_store *store, pm_channel *channel, uint32_t index, bool sends);

/* The message ends at once: nobody is there to receive it, or the channel drops messages and the programs have all others. */
#define PM_CHANNEL_UNHEARD (INT32_MAX - 1)

/* Returns the number of messages that a sender may send now, PM_CHANNEL_UNHEARD or PLASMID_CHANNEL_ENDED. `sender`: its row if it waits,
 * otherwise 0. If the channel drops messages, this ends the oldest one for that. */
int32_t pm_channel_space(const plasmid_store *store, pm_channel *channel, uint32_t sender);

/* Sends an object or a part of it, for which there is space, and wakes a receiver. */
void pm_channel_send(pm_channel *channel, uint32_t sender, uint32_t message, pm_message_part part);

/* As plasmid_channel_receive, with the messages in `to`. */
int32_t pm_channel_receive(const plasmid_store *store, pm_channel *channel, uint32_t index, uint32_t limit, bool waits,
                           uint8_t *to);

/* As plasmid_channel_settle. */
int32_t pm_channel_settle(const plasmid_store *store, pm_channel *channel, uint32_t receiver, uint32_t index,
                          bool again);

void pm_channel_end(pm_channel *channel);

void pm_channel_look(pm_channel *channel, plasmid_channel_state *state);

#endif
