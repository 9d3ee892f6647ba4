/* limits.h - how often each key was used lately, in a table of fixed size.
 *
 * The time is divided into steps. A key has a row with its uses in the last PM_LIMIT_STEPS steps, each with the time of the last
 * one. All uses of a step expire together, a window after the last. So no window has more uses than the limit, and a use
 * expires at most a step late.
 *
 * A group that is full forgets the key with the fewest uses. It remembers how many uses forgotten keys had at most, and a new key
 * starts with them. So a forgotten key never gets more than its limit, and heavy users stay. */
#ifndef PM_OBJECT_LIMITS_H
#define PM_OBJECT_LIMITS_H

#include "segment/client.h"

#define PM_LIMIT_STEPS 15u
#define PM_LIMIT_LONGEST_MS (1u << 31) /* times are kept modulo 2^32 */

typedef union pm_limit_step {
	struct {
		uint32_t last_ms; /* monotonic time of the last use */
		uint32_t uses;
	};
	uint64_t word; /* both, for one store */
} pm_limit_step;

/* The unused first key of the first group holds the format version minus 1, and in its upper half the lead of the
 * clock: see plasmid_limit_at. */
typedef struct pm_limit_group {
	uint64_t keys[1 + PLASMID_LIMIT_GROUP_KEYS]; /* hashes; 0: the row is free; the first one is unused */
	pm_limit_step rows[1 + PLASMID_LIMIT_GROUP_KEYS]
										[PM_LIMIT_STEPS]; /* the first one has the most uses of forgotten keys */
} pm_limit_group;

_Static_assert(sizeof(pm_limit_group) == PLASMID_LIMIT_GROUP_BYTES, "group");

typedef struct pm_use_request {
	uint64_t key;
	uint32_t uses, limit, window_ms;
	uint64_t fake_ms; /* the time; 0: that of the real clock */
} pm_use_request;

/* Does the work of plasmid_limit on the structure in `slot`. Under the lock. */
bool pm_limit_use(const pm_client *client, uint32_t slot, const pm_use_request *request, plasmid_limited *limited);

#endif
