/* limits.h - a sliding-window rate limiter in a fixed-size table.
 *
 * Time is divided into steps (buckets). Each key has a row with its use counts for the last PM_LIMIT_STEPS steps,
 * and the time of the last use in each. A step's uses expire together, one window after that last use. So no window
 * exceeds the limit, and a use expires at most one step late.
 *
 * A full group evicts the key with the fewest uses. It tracks the maximum use counts of evicted keys, and new keys
 * start from those. So an evicted key never exceeds its limit, and heavy users stay in the table. */
#ifndef PM_OBJECT_LIMITS_H
#define PM_OBJECT_LIMITS_H

#include "segment/client.h"

#define PM_LIMIT_STEPS 15u
/* maximum window length, because times are stored in 32 bits and wrap around */
#define PM_LIMIT_MAX_WINDOW_MS (1u << 31)

typedef union pm_limit_step {
	struct {
		uint32_t last_ms; /* monotonic time of the last use */
		uint32_t uses;
	};
	uint64_t word; /* both fields, so that they can be written atomically */
} pm_limit_step;

/* One hash bucket of the limiter's table. keys[0] never holds a key. In the table's first bucket, the low half of
 * keys[0] is the format version minus 1, and the high half is an offset added to the clock (see plasmid_limit_at). */
typedef struct pm_limit_group {
	uint64_t keys[1 + PLASMID_LIMIT_GROUP_KEYS]; /* hashes; 0: the row is free; the first one is unused */
	/* row 0 has the maximum use counts of evicted keys */
	pm_limit_step rows[1 + PLASMID_LIMIT_GROUP_KEYS][PM_LIMIT_STEPS];
} pm_limit_group;

_Static_assert(sizeof(pm_limit_group) == PLASMID_LIMIT_GROUP_BYTES, "group");

typedef enum pm_limit_action {
	PM_LIMIT_TAKE,
	PM_LIMIT_PEEK,
	PM_LIMIT_RESET
} pm_limit_action;

typedef struct pm_use_request {
	pm_limit_action action;
	uint64_t key;
	uint32_t uses, limit, window_ms;
	uint64_t fake_ms; /* the current time in tests; 0: use the real clock */
} pm_use_request;

/* Applies a request to the rate limiter in `slot`. Returns whether the requested uses stay within the limit; see
 * plasmid_limit. Requires the lock. */
bool pm_limit_use(const pm_client *client, uint32_t slot, const pm_use_request *request, plasmid_limited *limited);

#endif
