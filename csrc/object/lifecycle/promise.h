/* promise.h - promised objects, whose ids are known before their bytes are in this store.
 *
 * Either the object lives in another store (its home), from which this store's server can fetch it, or a local
 * process has yet to create it. A PROMISED entry can have handles, pins and containers, but has no bytes. The draft
 * that fulfils it uses the same slot, so refs stay valid:
 *
 *   (absent) --promise--> PROMISED --create--> CREATED --seal--> SEALED
 *                         ^-- abort, or its creator died --/       /
 *                         ^-- its space is needed ----------------/
 *   PROMISED --no longer retained--> (absent)
 *
 * Each promised object has a row in a separate table, even once it is sealed. The row holds the home, which is
 * primary data, and the links of two derived structures:
 *
 *   the index by id   A ref from another store carries that store's slot, so a lookup that misses in the ref's slot
 *                     falls back to this index.
 *   the lists         Pending requests to the server, and local copies of remote objects. A row is in at most one list.
 *
 * The tables are allocated by the first promise. All functions require the lock unless noted otherwise. */
#ifndef PM_OBJECT_PROMISE_H
#define PM_OBJECT_PROMISE_H

#include "segment/client/client.h"

/* Returns true if the promise tables are allocated. */
static inline bool pm_promises_exist(const pm_client *client) {
	uint32_t mark = pm_load_relaxed(&client->super->promises);
	PM_VERIFY(mark == 0 || mark == PM_PROMISES);
	return mark != 0;
}

/* Returns the slot of the promised object with this id, or 0. */
uint32_t pm_promise_find(const pm_client *client, const uint32_t id[4]);

/* Lock-free form of pm_promise_find; a result of 0 is inconclusive. */
uint32_t pm_promise_find_optimistic(const pm_client *client, const uint32_t id[4]);

/* Returns the checksum that ties a row to its object. */
uint32_t pm_promise_checksum(const pm_entry *entry, const pm_promise *promise);

/* Returns true if the slot's row is in use and belongs to the object in that slot. Safe on corrupt tables. */
bool pm_promise_intact(const pm_client *client, uint32_t slot);

/* The states of a request in object/lifecycle/remote_frees.h. */
enum pm_remote_free {
	PM_FREE_UNREAD = 0x46,
	PM_FREE_READ = 0x72 /* the server also has it in its own memory */
};

/* Returns true if the slot holds such a request. Safe on corrupt tables. */
static inline bool pm_remote_free_pending(const pm_client *client, uint32_t slot) {
	return pm_state_of(pm_entry_at(client, slot)) == PLASMID_FREED && pm_promise_intact(client, slot) &&
	       (client->promises[slot].priority == PM_FREE_UNREAD || client->promises[slot].priority == PM_FREE_READ);
}

/* Returns the row of a promised object. */
pm_promise *pm_promise_at(const pm_client *client, uint32_t slot);

/* Returns true if the object belongs to another node, so that this store has at most a copy. */
bool pm_promise_is_copy(const pm_client *client, uint32_t slot);

/* Returns the node and slot where an object was created, even for a promised object that is lost. For a local object
 * the node is 0, and the slot is also 0 if the process responsible for creating it has exited. */
plasmid_home pm_promise_home(const pm_client *client, uint32_t slot);

/* Creates a PROMISED entry in an allocated slot. */
void pm_promise_create(pm_client *client, uint32_t slot, const uint32_t id[4], const plasmid_home *home);

/* Makes this client responsible for a locally promised object. If the client exits before it is fulfilled, the
 * object is lost. */
void pm_promise_own(pm_client *client, uint32_t slot);

/* Returns true if the client at index `record` is responsible for this unfulfilled promise. */
bool pm_promise_owned_by(const pm_client *client, uint32_t slot, uint32_t record);

/* Removes the row of an object that is being removed. */
void pm_promise_end(pm_client *client, uint32_t slot);

/* Resets an entry's size and extent fields after its bytes have been freed. */
void pm_promise_clear_bytes(pm_entry *entry);

/* Removes the object from its current list, if any, and appends it to `list` unless that is PM_PROMISE_UNLISTED. */
void pm_promise_list(pm_client *client, uint32_t slot, enum pm_promise_list list);

/* Asks this store's server to fetch the object from its home node. */
void pm_promise_request(pm_client *client, uint32_t slot, uint32_t priority);

/* Changes the home of a promised object, which may have arrived already, and wakes the threads waiting for it. */
void pm_promise_redirect(pm_client *client, uint32_t slot, const plasmid_home *home);

/* Records that the object cannot currently be fetched, and wakes its waiters. */
void pm_promise_fail(pm_client *client, uint32_t slot, int32_t code);

/* Reports a change to the server (object/lifecycle/changes.h), if the object belongs to another node. */
void pm_promise_changed(pm_client *client, uint32_t slot);

/* A rebuild clears the index and the lists, and then adds each promised object again. */
void pm_promises_clear(pm_client *client);
void pm_promise_relink(pm_client *client, uint32_t slot);

/* Checks the index and the lists against the number of promised entries. Returns NULL, or a description of the
 * inconsistency. An interruption (base/interrupt.h) is reported as one. */
const char *pm_promises_check(const pm_client *client, uint32_t promised, const uint32_t *interrupt);

#endif
