/* event_log.h - the log of events in a segment, which subscribers in all processes read in order.
 *
 * The log is a ring of cells in the segment. A record takes one cell, and more for its name. Records are written under
 * the lock, and only while there are subscribers. `subscribers` is the sum of the counts in the client records, so
 * reaping a dead client corrects it.
 *
 *   event_tail <= event_head <= event_tail + PM_EVENT_CELLS     in cells, counted since the store was created
 *   the records are in [event_tail, event_head), with consecutive numbers; the last is event_next - 1
 *
 * A record is added just BEFORE the write that commits the operation. If the writer dies in between, only the last
 * record can be wrong. No process has read it, because readers take the lock, and the rebuild removes it. A slow reader
 * finds that its position was overwritten. It continues at the tail, and the sequence numbers show how many events it
 * missed.
 *
 * Puts without the lock (object/space/reservation.h) cannot add records, so there are no reservations while there are
 * subscribers. */
#ifndef PM_OBJECT_EVENT_LOG_H
#define PM_OBJECT_EVENT_LOG_H

#include "segment/client/client.h"
#include "platform/cpu/atomic.h"

static inline bool pm_subscribed(const pm_client *client) {
	return __builtin_expect(pm_load_relaxed(&client->super->subscribers) != 0, 0);
}

/* Logs an event of type `kind` (enum plasmid_event_kind) for the object in `slot`. Waiting subscribers are woken when
 * the lock is released. This is the slow path of pm_event_add. */
void pm_event_append(pm_client *client, uint32_t kind, uint32_t slot);

/* Records an event that is about to happen to the object in the slot. Called under the lock, directly before the write
 * that commits the change. */
static inline void pm_event_add(pm_client *client, uint32_t kind, uint32_t slot) {
	if (pm_subscribed(client))
		pm_event_append(client, kind, slot);
}

/* Records that an object was quarantined. Omits the name, because the entry may be corrupt. */
void pm_event_quarantined(pm_client *client, uint32_t slot);

/* Records the death of the client at index `record`. Call it before the record is freed. */
void pm_event_death(pm_client *client, uint32_t record);

/* Accessors for the event ring. pm_event_at returns the record at position `cell`, pm_event_first the sequence number
 * of the oldest record, and pm_event_cells the number of cells that a record occupies. */
const pm_event *pm_event_at(const pm_client *client, uint64_t cell);
uint64_t pm_event_first(const pm_client *client);
uint32_t pm_event_cells(const pm_event *event);

/* Copies the object name from the event record at ring position `cell` to `name`. */
void pm_event_name(const pm_client *client, uint64_t cell, uint8_t *name);

/* Adds to the number of this client's subscriptions; `count` may be negative. */
void pm_subscribers_add(pm_client *client, int32_t count);

/* Cancels all subscriptions of a dead client. */
void pm_subscribers_drop(pm_client *client, uint32_t record);

/* Cancels one of a store's subscriptions, but does not free the subscription's token. Idempotent. */
void pm_subscription_end(plasmid_store *store, uint32_t number);

/* Cancels all subscriptions of a store that is being closed. */
void pm_subscriptions_end(plasmid_store *store);

/* Returns true if no record refers to a slot above `count`, as a valid ring requires before the table shrinks. Empties
 * the ring if it has no subscribers. */
bool pm_events_release_slots(pm_client *client, uint32_t count);

/* Repairs the ring and the subscriber count after a crash under the lock, before the rebuild uses them. `living`
 * marks the live clients. */
void pm_events_recover(pm_client *client, const uint8_t *living);

/* Checks the ring. Returns NULL, or a description of the inconsistency. */
const char *pm_events_check(const pm_client *client);

#endif
