/* channel_isolation.h - finds out which message makes a worker crash or hang.
 *
 * A receiver *abandons* a running message if it dies, leaves, or is unresponsive past the message's deadline. Any
 * message that its process held may be the cause. So if there were several, the attempt counts for none of them. Either
 * way they become *suspects*, and a process that holds a suspect holds no other message of the channel. The next
 * failure therefore has a single cause, and counts.
 *
 * Only receivers that joined as PLASMID_CHANNEL_ISOLATING_RECEIVER take part. They fetch one message at a time. */
#ifndef PM_OBJECT_CHANNEL_ISOLATION_H
#define PM_OBJECT_CHANNEL_ISOLATION_H

#include "object/structures/channel_rows.h"

static inline bool pm_isolates(const pm_channel *channel, uint32_t receiver) {
	return (channel->delivery->isolating & pm_receiver_bit(receiver)) != 0;
}

/* Forgets an isolating receiver's last fetch and failure. Call it when the receiver joins or asks for a message. */
void pm_isolation_reset(pm_channel *channel, uint32_t receiver);

/* Returns true if an isolating receiver may fetch the READY message in row `index`. If not, marks it as blocked. */
bool pm_isolation_admit(pm_channel *channel, uint32_t receiver, uint32_t index);

/* Requeues a RUNNING message that its receiver, isolating or not, has abandoned. */
void pm_channel_abandon(pm_channel *channel, uint32_t index);

#endif
