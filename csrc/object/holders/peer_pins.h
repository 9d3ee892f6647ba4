/* peer_pins.h - pins that a cluster node's server holds for other nodes.
 *
 * A peer pin is the bit PM_PEER_PIN of the object's own pin count. It needs no slot or memory, so setting it cannot
 * fail, and one write commits it. Peer pins outlive the server, because its successor needs time to learn what the other
 * nodes hold. They all share one time to live, which the server renews. If it runs out while the store has no server,
 * the next check for dead clients removes them (recovery/reap.c). */
#ifndef PM_OBJECT_PEER_PINS_H
#define PM_OBJECT_PEER_PINS_H

#include "segment/layout/entry.h"

/* Unlike other pins, a peer pin can be set on a draft, because another node may get its ref before it is sealed. */
static inline bool pm_entry_takes_peer_pin(const pm_entry *entry) {
	uint64_t word = pm_load(&entry->word);
	return pm_word_state(word) == PLASMID_CREATED ? !pm_word_preallocated(word) : pm_entry_retainable(entry);
}

/* Sets or clears the peer pin of an object. Requires the lock. */
void pm_peer_pin_set(pm_client *client, uint32_t slot, bool pinned);

/* Restarts the time to live. With a `ttl_ms` of 0, records that no peer pin is left. Lock-free. */
void pm_peer_pins_renew(pm_client *client, uint32_t ttl_ms);

/* Returns true if peer pins may exist although their time to live has run out, and the store has no server that is a
 * node. The result is only a hint without the lock. */
bool pm_peer_pins_expired(const pm_client *client);

#endif
