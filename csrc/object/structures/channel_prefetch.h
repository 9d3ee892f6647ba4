/* channel_prefetch.h - prefetches the next messages of a queue.
 *
 * A message's cache lines were last written by the other process. Fetching one from another CPU chip takes 0.25
 * microseconds, during which this process holds the lock. Prefetching modifies nothing, so wrong guesses are
 * harmless. */
#ifndef PM_OBJECT_CHANNEL_PREFETCH_H
#define PM_OBJECT_CHANNEL_PREFETCH_H

#include "object/structures/channel_rows.h"

/* Collects up to `limit` rows, starting at the first READY one, and prefetches their entries. Returns the count. */
uint32_t pm_channel_prefetch_rows(pm_channel *channel, uint32_t limit, uint32_t *rows);

/* Prefetches the start of a row's message, and the heap node that removing it will free. */
void pm_channel_prefetch_message(const pm_channel *channel, uint32_t index);

/* Prefetches the memory for another message like the one just sent in `slot`, while the application encodes it. */
void pm_channel_prefetch_next(const pm_channel *channel, uint32_t slot);

#endif
