/* limits.h - a sliding-window rate limiter: a table of fixed size, whose groups can overflow into shards.
 *
 * A key is counted in its row of a group, if it has one. A full group that cannot overflow evicts the key with the fewest
 * uses. Row 0 has the maximum counts of all keys without a row, and new keys start from those. So an evicted key never
 * exceeds its limit, and heavy users stay in the table.
 *
 * A group overflows by moving rows to a shard (limit_shard.h), and adding further keys there. Every use in the shard
 * still raises row 0, so the group alone never undercounts. While it has its shard, it ignores row 0, and starts new keys
 * from the shard's floor, which is 0 unless keys were evicted. That is right only while nothing was evicted into row 0. A
 * use without the shard takes the first free row before it evicts, so the last row is left free and holds a mark. A group
 * without the mark, or whose row 0 has expired, ignores its shard. Losing a shard is therefore safe. */
#ifndef PM_OBJECT_LIMITS_H
#define PM_OBJECT_LIMITS_H

#include "object/structures/limit_rows.h"

/* One hash bucket of the limiter's table. keys[0] never holds a key. In the table's first bucket, the low half of
 * keys[0] is the format version minus 1, and the high half is an offset added to the clock (PLASMID_LIMIT_LEAD_AT). */
typedef struct pm_limit_group {
	uint64_t keys[1 + PLASMID_LIMIT_GROUP_KEYS]; /* hashes; 0: the row is free; the first one is unused */
	pm_limit_step rows[1 + PLASMID_LIMIT_GROUP_KEYS][PM_LIMIT_STEPS];
} pm_limit_group;

_Static_assert(sizeof(pm_limit_group) == PLASMID_LIMIT_GROUP_BYTES, "group");

/* The arguments of plasmid_limit_use. */
typedef struct pm_use_request {
	uint32_t table, overflow; /* slots; overflow 0: the table cannot overflow */
	uint32_t action;          /* enum plasmid_limit_action */
	bool is_final;
	uint64_t key;
	uint32_t uses, limit, window_ms, keys;
	uint64_t fake_ms; /* the current time in tests; 0: use the real clock */
} pm_use_request;

/* Applies a request, and returns like plasmid_limit_use. Requires the lock, and may release it temporarily. Sets *locked
 * to false if it could not be reacquired. */
int32_t pm_limit_use(pm_client *client, const pm_use_request *request, plasmid_limited *limited, bool *locked);

#endif
