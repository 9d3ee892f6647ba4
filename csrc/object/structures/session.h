/* session.h - sessions: empty drafts that represent threads in shared structures.
 *
 * A draft's word changes when its thread or process exits for any reason. A structure records that word, and
 * anything the session owns is valid only while the word is unchanged. */
#ifndef PM_OBJECT_SESSION_H
#define PM_OBJECT_SESSION_H

#include "segment/client/client.h"
#include "segment/lock/lock.h"
#include "segment/wait/waiters.h"

/* Returns true if the session exists. A dead client keeps its session until it is reaped. */
static inline bool pm_session_exists(const pm_client *client, uint32_t slot, uint64_t word) {
	return word != 0 && slot != 0 && slot <= pm_slots_used(client) && pm_load(&pm_entry_at(client, slot)->word) == word;
}

/* Returns true if an existing session's process has died. Costs a system call. */
static inline bool pm_session_dead(const pm_client *client, uint32_t slot, uint64_t word) {
	uint32_t creator = pm_word_creator(word) - 1;
	return creator != client->slot && (creator >= client->plan.max_clients ||
	                                   !pm_client_alive(client, creator, pm_entry_at(client, slot)->creator_epoch));
}

/* Returns the hash for which the session's thread registers while it waits for a structure. */
static inline uint32_t pm_session_key(const pm_client *client, uint32_t slot) {
	return pm_entry_at(client, slot)->id[0];
}

/* Wakes the thread of an existing session, for the structure or key that `topic` stands for. Requires the lock. */
static inline void pm_session_wake(pm_client *client, uint32_t slot, uint64_t word, uint32_t topic) {
	pm_notify_topic(client, pm_word_creator(word) - 1, pm_session_key(client, slot), topic);
}

#endif
