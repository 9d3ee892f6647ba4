/* token.h - tokens: numbers that represent leases, handles and drafts in buffers that JavaScript owns.
 *
 * A token ends once: by its buffer's deallocator, by an early end, or with its store, whichever comes first. It is
 * recycled after the deallocator has run, so a number that the collector still has never gets another meaning.
 *
 *   take --> live --end--> ended --released--> recycled
 *              \------------released-----------^
 *
 * The deallocator may run on any thread at any time, so it only pushes the token on a stack. The next calls with the
 * lock process the stack, a limited number each. */
#ifndef PM_OBJECT_TOKEN_H
#define PM_OBJECT_TOKEN_H

#include "segment/client.h"

/* Number of handles and leases after which a call ends no more of them. It is more than a reservation takes, and others do
 * not wait long for the lock. */
#define PM_DRAIN_BATCH 64u
/* Like PM_DRAIN_BATCH, but for calls that report numbers, or only end handles. */
#define PM_DRAIN_MANY 1024u

/* Returns a new token, or 0 without memory. */
uint32_t pm_token_take(pm_client *client, uint8_t kind, uint32_t slot, uint32_t store);

/* Ends the token, unless it has ended. */
void pm_token_end(pm_client *client, uint32_t token);

/* Marks a token as ended whose lease, handle or draft ended in another way. */
void pm_token_retire(pm_client *client, uint32_t token);

/* Keeps the bytes of a draft until the token is released, even if the draft ends, because its view can write to them.
 * This takes a lease. */
void pm_token_keep_view(pm_client *client, uint32_t token);

/* Makes the draft's pages read-only, if it has its own, after nobody can write to them. 0 or NO_MEMORY. */
int32_t pm_token_protect(const pm_client *client, uint32_t token);

/* Makes the number available again. */
void pm_token_recycle(pm_client *client, uint32_t token);

/* Ends and recycles a token that no buffer has. Without the lock, it releases the token, and the next call with the lock
 * does the rest. */
void pm_token_drop(pm_client *client, uint32_t token, bool locked);

/* Marks a token as released. Deallocators call this, so it takes no lock. `at` is the token with that number. */
static inline void pm_token_push_released(pm_client *client, uint32_t token, pm_token *at) {
	uint32_t head = pm_load_relaxed(&client->released);
	do
		pm_store_relaxed(&at->next, head);
	while (!pm_cas(&client->released, &head, token));
}
static inline void pm_token_released(pm_client *client, uint32_t token) {
	pm_token_push_released(client, token, pm_token_at(client, token));
}

/* Ends and recycles released tokens until there are no more, or they had `budget` handles, leases and drafts. A token may have several handles.
 * Returns their number. */
uint32_t pm_drain_released(pm_client *client, uint32_t budget);

/* Returns the deallocator's argument for a token: the client's number in this process, and the token. From 1 to 2^53 -
 * 1. */
static inline uint64_t pm_context(const pm_client *client, uint32_t token) {
	return (uint64_t)client->index << 32 | token;
}

/* Returns the number of leased objects of which this process has only detached views. */
uint32_t pm_detached_objects(pm_client *client);

/* Frees the memory of all tokens. Returns false if a deallocator that needs one has not run yet. */
bool pm_tokens_free(pm_client *client);

#endif
