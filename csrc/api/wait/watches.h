/* watches.h - finds the waiters of an event loop that a wake-up concerns.
 *
 * A wake-up says only in which groups and columns of hashes something has changed (segment/wait/waiters.h). So each call
 * that requests a wake-up also records a *watch*: what it saw, in the list of its group and column. After a wake-up, the
 * watches of those lists are compared with shared memory, without the lock, and only the waiters whose watches differ
 * are due.
 *
 * A watch belongs to the waiter between whose plasmid_waiter_begin and plasmid_waiter_end it was made, so no caller
 * has to state what it depends on. Outside of a waiter, nothing is recorded. The table is private to the store's thread. */
#ifndef PM_API_WATCHES_H
#define PM_API_WATCHES_H

#include "object/structures/channel_rows.h"
#include "object/structures/claims.h"
#include "object/table/lookup.h"

/* These record a watch. The caller has armed the store, registered for `hash`, and only then read the state. */
void pm_watch_unbound_name(plasmid_store *store, uint32_t hash);
void pm_watch_bound_name(plasmid_store *store, uint32_t hash, const pm_entry_copy *object);
void pm_watch_unsealed(plasmid_store *store, uint32_t hash, const pm_entry_copy *object);

/* These also arm the store and register it. They require the lock. A thread that has found no room in the structure's
 * table passes NULL, and is only found by the periodic checks. */
void pm_watch_party(plasmid_store *store, const pm_channel *channel, const pm_channel_party *party, bool sends);
void pm_watch_claim(plasmid_store *store, const pm_claim_table *table, uint64_t key, const pm_claim_record *claim);
void pm_watch_events(plasmid_store *store);

/* Arms the store, for a waiter that has to be polled after every wake-up. */
void pm_watch_anything(plasmid_store *store);

void pm_watches_free(plasmid_store *store);

#endif
