/* channel.h - sends and receives messages through a channel; the storage is described in
 * object/structures/channel_rows.h.
 *
 * To preserve order, messages are batched only while there is a single receiver, and a second receiver that joins takes
 * back the unstarted part of the batch.
 *
 * When the channel is full, waiting senders proceed in FIFO order: each has one row reserved ahead of later senders. */
#ifndef PM_OBJECT_CHANNEL_H
#define PM_OBJECT_CHANNEL_H

#include "object/structures/channel_parties.h"

/* Fills *channel from `structure`, the token of an open channel. Returns 0 or an error. All functions in this file
 * require the lock. */
int32_t pm_channel_of(const plasmid_store *store, uint32_t structure, pm_channel *channel);

/* Result of pm_channel_space that tells the sender to discard its message. Either a fan-out channel has no receivers,
 * or a channel that drops on overflow is full of messages that are already being processed. */
#define PM_CHANNEL_DISCARDED (INT32_MAX - 1)

/* Returns how many messages a sender may send now, or PM_CHANNEL_DISCARDED or PLASMID_CHANNEL_ENDED. `sender` is the
 * index from pm_channel_join if the sender is waiting, else 0. If the channel is full and set to drop on overflow,
 * drops its oldest message to make room. */
int32_t pm_channel_space(const plasmid_store *store, pm_channel *channel, uint32_t sender);

/* Enqueues an object, or part of one, and wakes a receiver. The channel must have room. Only a queue allows a delay. */
void pm_channel_send(pm_channel *channel, uint32_t sender, uint32_t message, pm_message_part part, uint64_t delay_ms);

/* Implements plasmid_channel_receive, writing the messages to `to`. */
int32_t pm_channel_receive(const plasmid_store *store, pm_channel *channel, uint32_t index, uint32_t limit, bool waits,
                           uint8_t *to);

/* Acknowledges the message in row `index`, or requeues it after `delay_ms` if `again` is set; see
 * plasmid_channel_settle. */
int32_t pm_channel_settle(const plasmid_store *store, pm_channel *channel, uint32_t receiver, uint32_t index,
                          bool again, uint64_t delay_ms);

/* Implements plasmid_channel_limit_lease. */
int32_t pm_channel_renew(const plasmid_store *store, pm_channel *channel, uint32_t receiver, uint32_t index,
                         uint64_t ms);

/* Implements plasmid_channel_fail. `target` is another queue, or NULL to drop the message. `failure` is a slot, or 0. */
int32_t pm_channel_reject(const plasmid_store *store, pm_channel *channel, uint32_t receiver, uint32_t index,
                          pm_channel *target, uint32_t failure, uint32_t flags);

/* These implement plasmid_channel_move, plasmid_channel_purge and plasmid_channel_restore. */
int32_t pm_channel_move(pm_channel *channel, const plasmid_queued *message, pm_channel *target);
uint32_t pm_channel_purge(pm_channel *channel);
int32_t pm_channel_restore(pm_channel *channel, plasmid_channel_load *load, const plasmid_queued *messages,
                           uint32_t count);

/* Removes the messages that receivers have handed to the application. */
void pm_channel_remove_taken(pm_channel *channel);

/* Checks that `message`, the object of row `index`, is still sealed and that the message lies within it. */
bool pm_channel_is_readable(const pm_channel *channel, uint32_t index, uint32_t message);

#endif
