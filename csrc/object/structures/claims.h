/* claims.h - claims: the owners and waiters of each key in a lock or semaphore structure.
 *
 * A claim identifies its thread by a *session* (object/structures/session.h), an empty draft that each store creates
 * along with its first structure. The draft's word changes when its thread or process exits for any reason. A claim
 * is valid only while that word matches the recorded one, so the claims of dead processes need no cleanup.
 *
 * Each claim is one row. Its `session` is written last and cleared first, so a crash never leaves a partial claim.
 *
 * When permits are released, the first waiter is woken, and only a thread that is within its *turn* may take them
 * ahead of it. A turn starts when a thread acquires permits uncontended or as the first waiter, and lasts
 * PLASMID_CLAIM_TURN_MS. Without turns, a thread that takes a lock repeatedly would wait for a wake-up each time. A
 * waiter that does not respond within WAKE_MS is skipped, because its process may be stopped. */
#ifndef PM_OBJECT_CLAIMS_H
#define PM_OBJECT_CLAIMS_H

#include "segment/client/client.h"

typedef struct pm_claim_record {
	uint64_t ticket;  /* a waiter's arrival time, or an owner's fencing token; 0: the row was never used */
	uint64_t session; /* identifies the claiming thread (object/structures/session.h); 0: the row is free */
	uint64_t key;
	uint32_t slot; /* slot of the session's draft */
	uint32_t permits;
	uint32_t since_ms; /* monotonic time at which it started waiting or got the permits */
	uint32_t woken_ms; /* time of a wake-up that the waiter has not responded to; 0: none */
	uint32_t owns;
	uint32_t reserved;
} pm_claim_record;

_Static_assert(sizeof(pm_claim_record) == PLASMID_CLAIM_BYTES, "claim");

#define PM_CLAIMS_AT 64u /* byte offset of the first claim row, after a header that starts with (format version - 1) */

/* After one of its threads has waited for a claim, a process checks for dead clients more often for this long. A thread
 * that keeps waiting retries at least twice in that time, which extends it. */
#define PM_CLAIM_RECENT_NS 1000000000ull

/* The arguments of plasmid_claim. */
typedef struct pm_claim_request {
	uint64_t key;
	uint32_t permits, limit;
	uint32_t row; /* the existing claim's row, or 0 */
	bool waits, joins;
} pm_claim_request;

/* The table of claims inside a lock or semaphore structure. */
typedef struct pm_claim_table {
	pm_claim_record *rows;
	uint32_t count;
	uint32_t slot; /* slot of the structure */
} pm_claim_table;

/* Returns what stands for a key in a wake-up; see pm_notify_topic. */
static inline uint32_t pm_claim_topic(const pm_claim_table *table, uint64_t key) {
	return table->slot + (uint32_t)key;
}

/* Returns the rows of the structure in `slot`; the count is 0 if it is too small. All functions here require the
 * lock. */
pm_claim_table pm_claim_table_of(const pm_client *client, uint32_t slot);

/* Acquires permits for a key, or queues for them; see plasmid_claim. Returns 1 if acquired, 0 if not, or an error. */
int32_t pm_claim_take(plasmid_store *store, const pm_claim_table *table, const pm_claim_request *request,
                      plasmid_claimed *claimed);

/* Returns true if another claim is waiting for the same key as the claim in `row`. */
bool pm_claim_awaited(const plasmid_store *store, const pm_claim_table *table, uint32_t row);

/* Releases `permits` of the claim in `row`, or the whole claim if `permits` is 0; see plasmid_claim_end. */
int32_t pm_claim_release(plasmid_store *store, const pm_claim_table *table, uint32_t row, uint32_t permits,
                         bool wake_all);

/* Returns true if this thread still holds the permits of the claim in `row`. */
bool pm_claim_holds(const plasmid_store *store, const pm_claim_table *table, uint32_t row);

/* Writes up to `limit` claims of live threads to `rows`, and returns the count. */
int32_t pm_claim_list(pm_client *client, const pm_claim_table *table, plasmid_claim_row *rows, uint32_t limit);

#endif
