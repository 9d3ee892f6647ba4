/* channel_list.h - describes a channel and its messages without consuming them. All functions require the lock. */
#ifndef PM_OBJECT_CHANNEL_LIST_H
#define PM_OBJECT_CHANNEL_LIST_H

#include "object/structures/channel_rows.h"

void pm_channel_inspect(pm_channel *channel, plasmid_channel_state *state);

/* Answers one query of plasmid_channel_list, writing at most `limit` messages to `to`. */
void pm_channel_list(pm_channel *channel, plasmid_channel_query *query, plasmid_queued *to, uint32_t limit);

#endif
