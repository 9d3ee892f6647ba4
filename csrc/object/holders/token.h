/* token.h - tokens: numbers that represent leases, handles and drafts in buffers that JavaScript owns.
 *
 * *Ending* a token drops its lease, handle or draft. That happens once: when its buffer is released, on an explicit
 * plasmid_forget, or when its store closes. The number is recycled only after the buffer's deallocator has run, so the
 * garbage collector never holds a reused number.
 *
 *   take --> live --end--> ended --released--> recycled
 *              \------------released-----------^
 *
 * The deallocator may run on any thread at any time, so it only pushes the token on a stack. Later calls process a
 * bounded number of them while they hold the lock. */
#ifndef PM_OBJECT_TOKEN_H
#define PM_OBJECT_TOKEN_H

#include "segment/client/client.h"

/* Maximum number of garbage-collected handles and leases that one call drops. It is larger than a batch of preallocated
 * entries, so that dropping keeps pace with puts, but small enough to hold the lock only briefly. */
#define PM_DRAIN_BATCH 64u
/* A larger limit than PM_DRAIN_BATCH, used by calls that report statistics or do nothing but release handles. */
#define PM_DRAIN_MANY 1024u

/* Allocates memory for the lowest unused token number, if needed. Returns false if out of memory. */
bool pm_tokens_reserve(pm_client *client);

/* Returns a new token, or 0 if out of memory. */
uint32_t pm_token_take(pm_client *client, uint8_t kind, uint32_t slot, uint32_t store);

/* Drops the token's lease, handle or draft. No-op if that has already happened. */
void pm_token_end(pm_client *client, uint32_t token);

/* Ends a view that its thread, which has exited, did not confirm. No-op for other tokens. The token is not recycled,
 * because a buffer may have been created, and its deallocator may have yet to run. */
void pm_token_end_unconfirmed(pm_client *client, uint32_t token);

/* Marks a token as ended after its lease, handle or draft was disposed of by other means. */
void pm_token_retire(pm_client *client, uint32_t token);

/* Takes a lease on a draft for the view through which it is written. The lease lasts until that view is released, even
 * if the draft is aborted, because the view can still write to the bytes. */
void pm_token_keep_view(pm_client *client, uint32_t token);

/* Makes a draft's pages read-only once writing is finished. No-op unless they were made writable for its view. Returns
 * 0 or NO_MEMORY. */
int32_t pm_token_protect(const pm_client *client, uint32_t token);

/* Puts an ended token on the free list, so that its number can be reused. */
void pm_token_recycle(pm_client *client, uint32_t token);

/* Ends and recycles a token that no JavaScript buffer uses. If `locked` is false, that is postponed
 * (segment/lock/postponed.h). */
void pm_token_drop(pm_client *client, uint32_t token, bool locked);

/* Queues a token whose buffer was released. Takes no lock, because buffer deallocators call it. `at` must be
 * pm_token_at(client, token). */
static inline void pm_token_push_released(pm_client *client, uint32_t token, pm_token *at) {
	uint32_t head = pm_load_relaxed(&client->tokens.released);
	do
		pm_store_relaxed(&at->next, head);
	while (!pm_cas(&client->tokens.released, &head, token));
}
static inline void pm_token_released(pm_client *client, uint32_t token) {
	pm_token_push_released(client, token, pm_token_at(client, token));
}

/* Ends and recycles released tokens until none are left or `limit` handles, leases and drafts have been dropped (a
 * token may hold several handles). Returns the number dropped. */
uint32_t pm_drain_released(pm_client *client, uint32_t limit);

/* A pm_release_function that drains a single token. `token` points to the token's number. */
int32_t pm_token_release(pm_client *client, const void *token);

/* For the lane, which ends released tokens itself: pm_released_first returns the next one, or 0, and
 * pm_released_recycle_first recycles that token after it has ended. */
uint32_t pm_released_first(pm_client *client);
void pm_released_recycle_first(pm_client *client);

/* Returns the `context` that plasmid_release receives for a token. It packs the client's index in this process with the
 * token, and is between 1 and 2^53 - 1. */
static inline uint64_t pm_context(const pm_client *client, uint32_t token) {
	return (uint64_t)client->index << 32 | token;
}

/* Marks a view as unused. Lock-free. */
void pm_token_end_use(pm_client *client, uint32_t token);

/* Counts the objects that this process leases only through views whose use has ended; see plasmid_end_use. */
uint32_t pm_unused_objects(pm_client *client);

/* Frees the token table. Returns false if some token's deallocator has yet to run. */
bool pm_tokens_free(pm_client *client);

#endif
