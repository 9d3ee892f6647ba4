#include "object/structures/limits.h"

#include <string.h>

#include "base/failpoint.h"
#include "object/lifecycle/lifecycle.h"
#include "object/structures/limit_overflow.h"
#include "object/table/lookup.h"
#include "platform/time/clock.h"

#define LAST_ROW PLASMID_LIMIT_GROUP_KEYS
#define FIRST_MOVED_ROW 16u /* the rows from here on move to the shard */
#define CRITICAL_ROW 24u    /* they move again when new rows get this close to the mark */
#define MIN_SHARD_CELLS 55u /* 1 KiB with the header */
#define MAX_PAUSE_MS 1000u  /* between searches for expired shards, and between attempts to find room */
#define MAX_ATTEMPTS 8u
/* The share of a shard's cells that may be in use, in eighths. Probes get long beyond these. */
#define LOAD_AFTER_RESIZE 4u
#define LOAD_AFTER_SWEEP 5u
#define LOAD_MAX 6u
#define LOAD_MAX_FOR_KNOWN_KEYS \
	7u /* so that a flood of new keys does not displace them from a shard that cannot grow */

#define NEEDS_ROOM 2 /* result of a request that needs more cells in its shard */

/* The state of one request. All but the first three fields are valid for one critical section. */
typedef struct call {
	pm_client *client;
	const pm_use_request *request;
	plasmid_limited *limited;
	pm_limit_group *groups, *group;
	uint32_t group_count, index;
	uint64_t real_ms;
	pm_instant at;
	pm_shard shard; /* set only if the group overflows */
	uint32_t needs; /* with NEEDS_ROOM: the number of cells */
} call;

/* Returns the fake time `fake_ms`, or the time of the latest use if another thread has recorded a later one. Otherwise
 * the age of that use would be negative and wrap around, so the use would appear expired. */
static uint64_t catch_up(const pm_limit_group *group, uint64_t fake_ms, uint64_t real_ms) {
	uint32_t lag = (uint32_t)(real_ms - fake_ms), latest = 0;
	for (uint32_t row = 0; row <= LAST_ROW && lag < PM_LIMIT_MAX_WINDOW_MS; row++)
		for (uint32_t i = 0; i < PM_LIMIT_STEPS; i++) {
			uint32_t ahead = group->rows[row][i].last_ms - (uint32_t)fake_ms;
			if (group->rows[row][i].uses != 0 && ahead <= lag && ahead > latest)
				latest = ahead;
		}
	return fake_ms + latest;
}

static inline pm_instant instant_of(const call *it, const pm_limit_group *group) {
	const uint64_t fake_ms = it->request->fake_ms;
	return pm_instant_at(fake_ms == 0 ? it->real_ms : catch_up(group, fake_ms, it->real_ms), it->request->window_ms);
}

/* Finds the key's group, and reads the clock. */
static inline void begin(call *it) {
	const pm_entry *entry = pm_entry_at(it->client, it->request->table);
	const uint64_t bytes = entry->bytes < PLASMID_STRUCTURE_BYTES ? entry->bytes : PLASMID_STRUCTURE_BYTES;
	it->groups = (pm_limit_group *)pm_payload_writable(it->client, entry);
	it->group_count = (uint32_t)(bytes / sizeof *it->groups);
	it->index = (uint32_t)(it->request->key >> 32) % it->group_count;
	it->group = &it->groups[it->index];
	it->real_ms = pm_monotonic_ms() + (pm_load_relaxed(&it->groups->keys[0]) >> 32);
	it->at = instant_of(it, it->group);
	it->shard.memory = NULL;
}

static plasmid_limit_overflow *header_of(const call *it) {
	return pm_shards_header(it->client, it->request->overflow);
}

static bool is_recent(const call *it, uint32_t time_ms) {
	return it->at.now_ms - time_ms < (it->at.step_ms < MAX_PAUSE_MS ? it->at.step_ms : MAX_PAUSE_MS);
}

/* The mark is taken from the overflow structure's id, so it is valid only for that structure's shards. */
static uint64_t mark_of(const call *it) {
	const uint32_t *id = pm_entry_at(it->client, it->request->overflow)->id;
	return (uint64_t)id[1] << 32 | id[0];
}

static bool overflows(const call *it, const pm_limit_group *group, const pm_instant *at) {
	return it->request->overflow != 0 && group->keys[LAST_ROW] == mark_of(it) && pm_row_has_uses(group->rows[0], at);
}

/* Sets it->shard. Returns the slot of a shard that has to be restored first, or 0. */
static uint32_t find_shard(call *it) {
	if (!overflows(it, it->group, &it->at))
		return 0;
	return pm_shards_find(it->client, it->request->overflow, it->index, &it->shard);
}

/* Frees the shards that their groups ignore, and recounts the size of the others. */
static __attribute__((noinline)) void free_unused_shards(const call *it) {
	uint64_t total = 0;
	for (uint32_t i = 0; i < it->group_count; i++) {
		const uint64_t bytes = pm_shards_bytes(it->client, it->request->overflow, i);
		if (bytes == 0)
			continue;
		const pm_instant at = instant_of(it, &it->groups[i]);
		if (overflows(it, &it->groups[i], &at))
			total += bytes;
		else
			pm_shards_replace(it->client, it->request->overflow, i, 0);
	}
	header_of(it)->bytes = total;
	header_of(it)->checked_ms = it->at.now_ms;
}

/* Answers the request from a key's counts, and returns whether its uses are within the limit. Changes nothing. */
static inline bool decide(const call *it, const pm_limit_step *row) {
	const pm_use_request *request = it->request;
	const uint64_t used = pm_row_uses(row, &it->at), after = used + request->uses;
	if (after > request->limit) {
		it->limited->remaining = used < request->limit ? request->limit - (uint32_t)used : 0;
		it->limited->retry_ms = pm_row_time_until(row, after - request->limit, &it->at);
		return false;
	}
	it->limited->remaining = request->limit - (uint32_t)(request->action == PLASMID_LIMIT_TAKE ? after : used);
	return true;
}

static inline bool apply(const call *it, pm_limit_step *row) {
	if (it->request->action == PLASMID_LIMIT_RESET)
		pm_row_clear(row);
	if (!decide(it, row))
		return false;
	if (it->request->action == PLASMID_LIMIT_TAKE)
		pm_row_add(row, it->request->uses, &it->at);
	return true;
}

/* ---- rows ------------------------------------------------------------------------------------------ */

/* Returns the key's row, or 0. */
static inline uint32_t find_row(const call *it) {
	const uint64_t *keys = it->group->keys, key = it->request->key;
#pragma GCC unroll 31
	for (uint32_t i = 1; i <= LAST_ROW; i++)
		if (keys[i] == key)
			return i;
	return 0;
}

static uint64_t uses_in(const call *it, uint32_t row) {
	return it->group->keys[row] == 0 ? 0 : pm_row_uses(it->group->rows[row], &it->at);
}

/* Returns the first free row up to `last`, or else the one with the fewest uses. */
static uint32_t lightest_row(const call *it, uint32_t last) {
	uint32_t best = 0;
	uint64_t fewest = UINT64_MAX;
	for (uint32_t i = 1; i <= last && fewest != 0; i++) {
		const uint64_t uses = uses_in(it, i);
		if (uses < fewest) {
			best = i;
			fewest = uses;
		}
	}
	return best;
}

/* Gives the key a row that starts with `counts`, evicting the key that has it. */
static pm_limit_step *replace_row(const call *it, uint32_t row, const pm_limit_step *counts) {
	pm_limit_group *group = it->group;
	if (uses_in(it, row) != 0) {
		it->limited->crowded = 1;
		pm_row_raise(group->rows[0], group->rows[row], &it->at);
		if (it->shard.memory != NULL) {
			pm_row_raise(it->shard.memory->floor, group->rows[row], &it->at);
			pm_shard_erase(&it->shard, group->keys[row], &it->at); /* they are older than the row */
		}
	}
	PM_FAILPOINT("limit:raised");
	pm_store(&group->keys[row], 0);
	for (uint32_t i = 0; i < PM_LIMIT_STEPS; i++)
		pm_store(&group->rows[row][i].word, counts[i].word);
	PM_FAILPOINT("limit:replaced");
	pm_store(&group->keys[row], it->request->key);
	return group->rows[row];
}

static uint32_t cells_to_move(const call *it) {
	uint32_t cells = 0;
	for (uint32_t i = FIRST_MOVED_ROW; i <= LAST_ROW; i++)
		cells += it->group->keys[i] == 0 ? 0 : pm_row_steps(it->group->rows[i], &it->at);
	return cells;
}

/* Moves the later rows to the shard, which has room for them, and sets the mark. The last row goes first: without the
 * mark, what it adds to row 0 applies to all new keys. */
static void move_rows(const call *it) {
	pm_limit_group *group = it->group;
	for (uint32_t i = LAST_ROW; i >= FIRST_MOVED_ROW; i--) {
		if (uses_in(it, i) != 0) {
			pm_limit_step former[PM_LIMIT_STEPS];
			pm_shard_key found;
			pm_shard_read(&it->shard, group->keys[i], &it->at, &found, former);
			for (uint32_t step = 0; step < PM_LIMIT_STEPS; step++)
				pm_shard_write(&it->shard, &found, group->rows[i], step, &it->at);
			pm_row_raise(group->rows[0], group->rows[i], &it->at);
		}
		if (i == LAST_ROW && group->keys[i] == mark_of(it))
			continue;
		pm_store(&group->keys[i], 0);
		if (i == LAST_ROW) {
			pm_row_clear(group->rows[i]);
			pm_store(&group->keys[i], mark_of(it));
		}
	}
}

/* ---- room ------------------------------------------------------------------------------------------ */

/* Returns whether a group with `count` keys may have another. With `keys` set, a group may exceed its share by six
 * standard deviations, so that that many keys fit however they hash. */
static bool is_within_share(const call *it, uint64_t count) {
	const uint64_t keys = it->request->keys, mean = keys / it->group_count + 1;
	const uint64_t excess = count > mean + 3 ? count - mean - 3 : 0;
	return keys == 0 || (count < keys && excess < mean * 36 && excess * excess < mean * 36);
}

static bool may_add_key(const call *it) {
	uint64_t count = it->shard.memory->keys;
	if (is_within_share(it, count + LAST_ROW))
		return true;
	for (uint32_t i = 1; i < LAST_ROW; i++)
		count += uses_in(it, i) != 0;
	return is_within_share(it, count);
}

static bool fits(const pm_shard *shard, uint32_t cells, uint32_t load) {
	return ((uint64_t)shard->memory->used + cells) * 8 <= (uint64_t)shard->size * load;
}

/* Replaces the group's shard with one of `size` cells. If the group has none, it starts to overflow. */
static int32_t resize(call *it, uint32_t size, bool *locked) {
	pm_client *client = it->client;
	const pm_use_request *request = it->request;
	uint32_t draft;
	pm_shard fresh;
	int32_t r = pm_shards_allocate(client, request->overflow, size, &draft, &fresh, locked);
	if (!*locked)
		return r;
	/* The lock may have been released, so everything has to be checked again. */
	const int32_t table = pm_state_code(pm_state_of(pm_entry_at(client, request->table)));
	const int32_t gone = table != 0 ? table : pm_state_code(pm_state_of(pm_entry_at(client, request->overflow)));
	if (gone == 0)
		begin(it);
	if (r != 0)
		return gone != 0 ? gone : r;
	const bool is_readable = gone == 0 && find_shard(it) == 0, is_first = it->shard.memory == NULL;
	if (!is_readable || !fits(&fresh, is_first ? cells_to_move(it) : it->shard.memory->used, LOAD_MAX)) {
		pm_retire(client, draft, PLASMID_GONE);
		return gone;
	}
	if (is_first) {
		memcpy(fresh.memory->floor, it->group->rows[0], sizeof fresh.memory->floor);
		fresh.memory->swept_ms = it->at.now_ms;
	} else {
		pm_shard_copy(&fresh, &it->shard);
	}
	pm_shards_replace(client, request->overflow, it->index, draft);
	it->shard = fresh;
	if (is_first)
		move_rows(it);
	return 0;
}

/* Sweeps the shard, and resizes it if that leaves it too full or mostly empty. Returns 1 if it was resized, 0 if the
 * request has to make do with the present size, or an error. */
static __attribute__((noinline)) int32_t make_room(call *it, bool *locked) {
	const pm_shard *shard = &it->shard;
	uint64_t cells = it->needs, had = 0;
	if (shard->memory != NULL) {
		pm_shard_sweep(shard, &it->at);
		cells += shard->memory->used;
		had = shard->size;
	}
	uint64_t size = cells * 8 / LOAD_AFTER_RESIZE;
	size = size < MIN_SHARD_CELLS ? MIN_SHARD_CELLS : size < PM_SHARD_MAX_CELLS ? size : PM_SHARD_MAX_CELLS;
	if (size == had || (had != 0 && size * 2 > had && fits(shard, it->needs, LOAD_AFTER_SWEEP)))
		return 0;
	if (header_of(it)->refused_ms != 0 && is_recent(it, header_of(it)->refused_ms))
		return 0;
	const bool may_allocate = size < had || it->request->keys != 0 ||
	                          pm_shards_has_room(it->client, it->request->overflow, (size - had) * sizeof(pm_limit_cell));
	const int32_t r = may_allocate ? resize(it, (uint32_t)size, locked) : PLASMID_E_STORE_FULL;
	if (r == 0)
		return 1;
	if (!*locked || r == PLASMID_E_FREED || r == PLASMID_E_LOST)
		return r;
	if (may_allocate && r == PLASMID_E_STORE_FULL && pm_spills(it->client) && !it->request->is_final) {
		it->limited->bytes = (uint32_t)(sizeof(pm_limit_shard) + size * sizeof(pm_limit_cell));
		return r;
	}
	header_of(it)->refused_ms = it->at.now_ms;
	return 0;
}

/* ---- requests -------------------------------------------------------------------------------------- */

/* Handles a request for a key without a row, in a group that does not overflow. */
static int32_t use_in_group(call *it, bool may_grow) {
	const pm_limit_step *initial = it->group->rows[0];
	it->limited->crowded = pm_row_has_uses(initial, &it->at);
	if (it->request->action == PLASMID_LIMIT_PEEK)
		return decide(it, initial);
	const uint32_t row = lightest_row(it, LAST_ROW);
	if (may_grow && uses_in(it, row) != 0 && is_within_share(it, LAST_ROW)) {
		it->needs = cells_to_move(it) + 1;
		return NEEDS_ROOM;
	}
	return apply(it, replace_row(it, row, initial));
}

static int32_t use_in_row(const call *it, const pm_limit_step *counts) {
	return apply(it, replace_row(it, lightest_row(it, LAST_ROW - 1), counts));
}

/* Handles a request for a key without a row, in a group that overflows. */
static int32_t use_in_shard(call *it, bool may_grow) {
	const pm_shard *shard = &it->shard;
	const pm_instant *at = &it->at;
	const uint32_t action = it->request->action;
	const bool is_blocked = shard->memory->is_full && is_recent(it, shard->memory->swept_ms);
	pm_limit_step counts[PM_LIMIT_STEPS];
	pm_shard_key found;
	may_grow = may_grow && !is_blocked;
	if (it->group->keys[CRITICAL_ROW] != 0 && action != PLASMID_LIMIT_PEEK && !is_blocked) {
		it->needs = cells_to_move(it);
		if (fits(shard, it->needs, LOAD_MAX) && may_add_key(it))
			move_rows(it);
		else if (may_grow)
			return NEEDS_ROOM;
		else
			shard->memory->is_full = 1;
	}
	pm_shard_read(shard, it->request->key, at, &found, counts);
	/* A new key that inherits counts from the floor gets a row. In the shard it could need several cells, and a crash
	 * between those writes would lose some of its counts. */
	if (!found.is_known && pm_row_has_uses(shard->memory->floor, at)) {
		it->limited->crowded = 1;
		if (action == PLASMID_LIMIT_RESET || (action == PLASMID_LIMIT_TAKE && decide(it, shard->memory->floor)))
			return use_in_row(it, shard->memory->floor);
		return decide(it, shard->memory->floor);
	}
	const bool is_allowed = decide(it, counts);
	if (!is_allowed || action != PLASMID_LIMIT_TAKE)
		return is_allowed;
	it->needs = found.cells[at->step] == NULL;
	const bool has_room = it->needs == 0 || (fits(shard, 1, LOAD_MAX) && (found.is_known || may_add_key(it)));
	/* One sweep per window lets the shard shrink. */
	if (may_grow && (!has_room || at->now_ms - shard->memory->swept_ms > at->window_ms))
		return NEEDS_ROOM;
	if (!has_room) {
		shard->memory->is_full = 1;
		if (!found.is_known || !fits(shard, 1, LOAD_MAX_FOR_KNOWN_KEYS))
			return use_in_row(it, counts);
	}
	pm_row_add(counts, it->request->uses, at);
	pm_row_raise(it->group->rows[0], counts, at);
	pm_shard_write(shard, &found, counts, at->step, at);
	return true;
}

/* The slow path, which handles keys without a row, and all resets. */
static __attribute__((noinline)) int32_t use_slowly(call *it, uint32_t row, bool may_grow) {
	const uint32_t spilled = find_shard(it);
	if (spilled != 0 && !it->request->is_final) {
		pm_ref_of(it->client, spilled, &it->limited->ref);
		return PLASMID_E_SPILLED;
	}
	if (it->request->action == PLASMID_LIMIT_RESET && it->shard.memory != NULL)
		pm_shard_erase(&it->shard, it->request->key, &it->at);
	if (row != 0)
		return apply(it, it->group->rows[row]);
	return it->shard.memory != NULL ? use_in_shard(it, may_grow) : use_in_group(it, may_grow && spilled == 0);
}

/* Returns true if the keys of the group may have started from the counts of evicted keys. Those counts expire from the
 * floor no earlier than from the keys that inherited them. */
static __attribute__((noinline)) bool may_have_inherited(call *it) {
	find_shard(it);
	return pm_row_has_uses(it->shard.memory != NULL ? it->shard.memory->floor : it->group->rows[0], &it->at);
}

/* Passes on the result of a request, and flags a rejection that may be due to other keys. */
static inline int32_t flag_if_unsure(call *it, int32_t r) {
	const pm_use_request *request = it->request;
	if (r == 0 && request->action != PLASMID_LIMIT_RESET && (request->overflow == 0 || header_of(it)->crowded != 0))
		it->limited->crowded |= may_have_inherited(it);
	return r;
}

int32_t pm_limit_use(pm_client *client, const pm_use_request *request, plasmid_limited *limited, bool *locked) {
	call it;
	it.client = client;
	it.request = request;
	it.limited = limited;
	begin(&it);
	if (request->overflow != 0 && header_of(&it)->bytes != 0 && !is_recent(&it, header_of(&it)->checked_ms))
		free_unused_shards(&it);
	int32_t r;
	bool may_grow = request->overflow != 0;
	for (uint32_t attempt = 1;; attempt++) {
		const uint32_t row = find_row(&it);
		limited->crowded = 0;
		if (row != 0 && request->action != PLASMID_LIMIT_RESET)
			return flag_if_unsure(&it, apply(&it, it.group->rows[row]));
		r = use_slowly(&it, row, may_grow);
		if (r != NEEDS_ROOM)
			break;
		if ((r = make_room(&it, locked)) < 0)
			return r;
		may_grow = r == 1 && attempt < MAX_ATTEMPTS;
		it.shard.memory = NULL;
	}
	limited->crowded &= request->action == PLASMID_LIMIT_TAKE;
	if (limited->crowded && request->overflow != 0)
		header_of(&it)->crowded++;
	return flag_if_unsure(&it, r);
}
