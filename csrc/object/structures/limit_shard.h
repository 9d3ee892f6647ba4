/* limit_shard.h - a hash table with linear probing, for the keys that overflow one group of a rate limiter.
 *
 * A key has one cell for each step in which it has uses, so most keys need far less than a row. Expired cells are reused
 * by later writes, and emptied by a sweep. All functions require the lock. */
#ifndef PM_OBJECT_LIMIT_SHARD_H
#define PM_OBJECT_LIMIT_SHARD_H

#include "object/structures/limit_rows.h"

typedef struct pm_limit_cell {
	uint64_t key; /* hash; 0: the cell is empty, and ends a probe */
	pm_limit_step step;
} pm_limit_cell;

typedef struct pm_limit_shard {
	pm_limit_step floor[PM_LIMIT_STEPS]; /* the counts of every key that has no cells */
	uint32_t used;                       /* cells that are not empty */
	uint32_t keys;                       /* includes those that have expired since the last sweep */
	uint32_t swept_ms;
	uint32_t is_full; /* a key has found no room since the last sweep */
	uint64_t reserved;
	pm_limit_cell cells[];
} pm_limit_shard;

/* A shard, and its number of cells, which follows from the size of its object. */
typedef struct pm_shard {
	pm_limit_shard *memory; /* NULL: there is none */
	uint32_t size;
} pm_shard;

/* The result of looking up a key in a shard: pointers to its cells. Valid until another key is written. */
typedef struct pm_shard_key {
	uint64_t key;
	pm_limit_cell *cells[PM_LIMIT_STEPS]; /* by step; NULL if the step has no uses */
	bool is_known;                        /* it has at least one cell */
} pm_shard_key;

/* Finds the cells of a key, and writes their counts to `row`. */
void pm_shard_read(const pm_shard *shard, uint64_t key, const pm_instant *at, pm_shard_key *found, pm_limit_step *row);

/* Atomically replaces one step of a key with that of `row`. The shard must have room, if the step has no cell yet. */
void pm_shard_write(const pm_shard *shard, pm_shard_key *found, const pm_limit_step *row, uint32_t step,
                    const pm_instant *at);

/* Expires all cells of a key. */
void pm_shard_erase(const pm_shard *shard, uint64_t key, const pm_instant *at);

/* Empties the expired cells, and recounts `used` and `keys`. A crash may duplicate a cell, but loses none. */
void pm_shard_sweep(const pm_shard *shard, const pm_instant *at);

/* Copies a shard into one that is zeroed, and has more cells than `from` uses. */
void pm_shard_copy(const pm_shard *to, const pm_shard *from);

#endif
