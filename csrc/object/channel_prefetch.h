/* channel_prefetch.h - prefetches the memory of the next messages of a queue.
 *
 * The other side has written every line of a message last. Between two chips, each takes 0.25 microseconds to come, while
 * this side has the lock. Nothing here changes a message, and wrong guesses do no harm. */
#ifndef PM_OBJECT_CHANNEL_PREFETCH_H
#define PM_OBJECT_CHANNEL_PREFETCH_H

#include "object/channel_rows.h"

/* Finds up to `limit` rows from the first READY one on, and prefetches their entries. Returns their number. */
uint32_t pm_channel_prefetch_rows(pm_channel *channel, uint32_t limit, uint32_t *rows);

/* Prefetches the first bytes of the message in a row, and the extent that its end will free. */
void pm_channel_prefetch_message(const pm_channel *channel, uint32_t index);

/* Prefetches the memory for a message like the one that was just sent in `slot`. It comes while the program encodes. */
void pm_channel_prefetch_next(const pm_channel *channel, uint32_t slot);

#endif
