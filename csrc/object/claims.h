/* claims.h - claims of threads in a structure: for each key, its owners and waiters.
 *
 * A claim names its owner by a *session*, a draft without bytes that each store makes for its first structure. A draft ends with its
 * thread or process, however that ends, and its word then changes. So a claim counts exactly as long as its session's word is the
 * recorded one, and nothing has to remove the claims of the dead.
 *
 * Each claim is one row. Its `session` is stored last, and cleared first, so a death leaves a whole claim or none.
 *
 * The first waiter is woken when permits become free, and only a thread in its turn may take them before it comes. The turn of a
 * thread begins when it gets permits that nobody else waits for, or as the first waiter, and lasts for PLASMID_CLAIM_TURN_MS.
 * Without turns, a thread that uses a lock many times in a row would wait for a wake-up each time. A waiter that does not come
 * within WAKE_MS is passed over, because its process may be stopped. */
#ifndef PM_OBJECT_CLAIMS_H
#define PM_OBJECT_CLAIMS_H

#include "segment/client.h"

typedef struct pm_claim_record {
	uint64_t ticket;  /* of a waiter: its time of arrival; of an owner: its token; 0: the row was never used */
	uint64_t session; /* word of the owner's session; 0: the row is free */
	uint64_t key;
	uint32_t slot; /* of the session */
	uint32_t permits;
	uint32_t since_ms; /* monotonic time of the arrival, or from when it has the permits */
	uint32_t woken_ms; /* of a waiter: time of a wake-up that it has not answered; 0: none */
	uint32_t owns;
	uint32_t reserved;
} pm_claim_record;

_Static_assert(sizeof(pm_claim_record) == PLASMID_CLAIM_BYTES, "claim");

#define PM_CLAIMS_AT 64u /* after the header, whose first word is the format version minus 1 */

/* For so long after a thread has waited for a claim, its process looks for dead owners often. A waiting thread calls at least
 * twice in this time. */
#define PM_CLAIM_RECENT_NS 1000000000ull

/* The arguments of plasmid_claim. */
typedef struct pm_claim_request {
	uint64_t key;
	uint32_t permits, limit;
	uint32_t row; /* of its claim, or 0 */
	bool waits, joins;
} pm_claim_request;

/* The rows of a structure for claims. */
typedef struct pm_claim_table {
	pm_claim_record *rows;
	uint32_t count;
	uint32_t slot; /* of the structure */
} pm_claim_table;

/* Returns the rows of the structure in `slot`. A count of 0: it is too small. Under the lock, as all functions here. */
pm_claim_table pm_claim_table_of(const pm_client *client, uint32_t slot);

/* As plasmid_claim. */
int32_t pm_claim_take(plasmid_store *store, const pm_claim_table *table, const pm_claim_request *request,
                      plasmid_claimed *claimed);

/* As plasmid_claim_awaited. */
bool pm_claim_awaited(const plasmid_store *store, const pm_claim_table *table, uint32_t row);

/* As plasmid_claim_end. */
int32_t pm_claim_release(plasmid_store *store, const pm_claim_table *table, uint32_t row, uint32_t permits,
                         bool wake_all);

/* As plasmid_claim_holds. */
bool pm_claim_holds(const plasmid_store *store, const pm_claim_table *table, uint32_t row);

/* As plasmid_claims. */
int32_t pm_claim_list(pm_client *client, const pm_claim_table *table, plasmid_claim_row *rows, uint32_t limit);

#endif
