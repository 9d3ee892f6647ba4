/* channel_timers.h - the delays of a queue's messages, and the deadlines of those that are running.
 *
 * No thread runs the timers. Calls on the channel apply those that have expired, and a waiting receiver learns how long
 * it may sleep. */
#ifndef PM_OBJECT_CHANNEL_TIMERS_H
#define PM_OBJECT_CHANNEL_TIMERS_H

#include "object/structures/channel_rows.h"

/* Reads the channel's clock, in milliseconds. */
uint64_t pm_channel_now(pm_channel *channel);

/* Returns the time on the channel's clock at which at least `ms` will have passed, or 0 if `ms` is 0. */
uint64_t pm_channel_due(pm_channel *channel, uint64_t ms);

/* Sets the time limit of the message that a receiver holds in row `index` to `ms` from now. */
void pm_channel_set_deadline(pm_channel *channel, uint32_t index, uint64_t ms);

/* Makes the messages READY whose delay is over or whose deadline has passed. */
void pm_channel_run_timers(pm_channel *channel);

/* Returns the milliseconds until the next timer expires: at least 1, or 0 if there is none. */
uint32_t pm_channel_next_timer_ms(pm_channel *channel);

#endif
