/* channel_share.h - limits a channel to a share of the store: see PLASMID_FAIL_WITHIN_SHARE.
 *
 * Measuring a channel visits all of its messages. So the channel keeps an upper bound of its size, and is measured only
 * if that bound is too high, or if a message has arrived in another way. Requires the lock. */
#ifndef PM_OBJECT_CHANNEL_SHARE_H
#define PM_OBJECT_CHANNEL_SHARE_H

#include "object/structures/channel_rows.h"

/* Returns true if the channel stays within its share with one more message, and then adds that to the bound. `failure`
 * may be 0. */
bool pm_channel_charge(pm_channel *channel, uint32_t message, uint32_t failure);

/* Call it once that message has arrived. After a crash in between, the channel is measured again. */
void pm_channel_confirm_charge(pm_channel *channel);

#endif
