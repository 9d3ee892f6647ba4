/* channel_parties.h - a channel's receivers and waiting senders.
 *
 * They are *parties*, each tied to its thread's session. When a receiver leaves or dies, its messages go to the others.
 * All functions in this file require the lock. */
#ifndef PM_OBJECT_CHANNEL_PARTIES_H
#define PM_OBJECT_CHANNEL_PARTIES_H

#include "object/structures/channel_rows.h"

/* These register this thread in an enum plasmid_channel_role, and unregister it. */
int32_t pm_channel_join(const plasmid_store *store, pm_channel *channel, uint32_t role);
void pm_channel_leave(const plasmid_store *store, pm_channel *channel, uint32_t index, bool sends);

/* Ends the channel, and wakes all parties. */
void pm_channel_end(pm_channel *channel);

/* Wakes all parties. Unlike the other functions that wake some, it calls pm_channel_begin itself. */
void pm_channel_wake_all(pm_channel *channel);

bool pm_party_exists(const pm_client *client, const pm_channel_party *party);

pm_channel_party *pm_party_at(const pm_channel *channel, uint32_t index, bool sends);

/* Returns true if this store is the channel's sender (if `sends`) or receiver number `index`. */
bool pm_channel_has_party(const plasmid_store *store, const pm_channel *channel, uint32_t index, bool sends);

void pm_channel_stop_waiting(pm_channel *channel, pm_channel_party *receiver);

/* Wakes up to `count` receivers, longest-waiting first. */
void pm_channel_wake_receivers(pm_channel *channel, uint32_t count);

/* Wakes the blocked receivers, and receivers for requeued messages, or all if the channel has ended and is drained. */
void pm_channel_wake_after_return(pm_channel *channel);

void pm_channel_wake_senders(pm_channel *channel);

/* Which receivers to check for a dead process that is not reaped yet, at one system call each. */
enum pm_channel_probe {
	PM_PROBE_NONE, /* for the polls of a waiting party, which can rely on the shared scan (recovery/scan.h) */
	PM_PROBE_HOLDERS,
	PM_PROBE_ALL
};

/* Removes the senders and receivers whose threads have exited. */
void pm_channel_remove_exited(pm_channel *channel, enum pm_channel_probe probe);

/* Requeues the messages that a receiver has fetched but not yet handed to the application. */
void pm_channel_return_batch(pm_channel *channel, uint32_t receiver);

/* Requeues the batches that other receivers fetched at least `min_age_ms` ago. */
void pm_channel_return_others(pm_channel *channel, uint32_t receiver, uint32_t min_age_ms);

#endif
