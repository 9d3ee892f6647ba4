#include "object/structures/limits.h"

#include <string.h>

#include "base/failpoint.h"
#include "platform/atomic.h"
#include "platform/clock.h"

/* The current time, and the time bucket ("step") of the rate limiter's window that it falls into. */
typedef struct instant {
	uint32_t now_ms, window_ms;
	uint32_t step_age_ms; /* time since the current step began */
	uint32_t step;
} instant;

static instant instant_at(uint64_t now, uint32_t window_ms) {
	/* Size the steps so that a step's uses have expired by the time its index is reused, PM_LIMIT_STEPS steps later. */
	uint64_t step_ms = window_ms / (PM_LIMIT_STEPS - 1) + 1;
	return (instant){.now_ms = (uint32_t)now,
	                 .window_ms = window_ms,
	                 .step_age_ms = (uint32_t)(now % step_ms),
	                 .step = (uint32_t)(now / step_ms % PM_LIMIT_STEPS)};
}

/* Returns the fake time `fake_ms`, or the time of the latest use if another thread has recorded a later one. Otherwise
 * the age of that use would be negative and wrap around, so the use would appear expired. */
static uint64_t catch_up(const pm_limit_group *group, uint64_t fake_ms, uint64_t real_ms) {
	uint32_t lag = (uint32_t)(real_ms - fake_ms), latest = 0;
	for (uint32_t row = 0; row <= PLASMID_LIMIT_GROUP_KEYS && lag < PM_LIMIT_MAX_WINDOW_MS; row++)
		for (uint32_t i = 0; i < PM_LIMIT_STEPS; i++) {
			uint32_t ahead = group->rows[row][i].last_ms - (uint32_t)fake_ms;
			if (group->rows[row][i].uses != 0 && ahead <= lag && ahead > latest)
				latest = ahead;
		}
	return fake_ms + latest;
}

static uint32_t age_of(const pm_limit_step *step, const instant *at) {
	return at->now_ms - step->last_ms;
}

static uint32_t uses_of(const pm_limit_step *step, const instant *at) {
	return age_of(step, at) < at->window_ms ? step->uses : 0;
}

/* Returns the step that began `back` steps before the current one. */
static pm_limit_step *step_before(pm_limit_step *row, const instant *at, uint32_t back) {
	return &row[(at->step + PM_LIMIT_STEPS - back) % PM_LIMIT_STEPS];
}

static uint64_t sum_of(const pm_limit_step *row, const instant *at) {
	uint64_t sum = 0;
	for (uint32_t i = 0; i < PM_LIMIT_STEPS; i++)
		sum += uses_of(&row[i], at);
	return sum;
}

/* Writes both fields in one store, so that a crash leaves a valid step. */
static void set_step(pm_limit_step *step, uint32_t last_ms, uint32_t uses) {
	const pm_limit_step next = {.last_ms = last_ms, .uses = uses};
	pm_store(&step->word, next.word);
}

/* Merges the counts of an evicted key (`row`) into `max`, which holds the initial counts for new keys. Afterwards, for
 * every n, the newest n steps of `max` total at least as many uses as those of `row`. Works from the newest step
 * backwards, so that a crash midway never undercounts. */
static void raise(pm_limit_step *max, pm_limit_step *row, const instant *at) {
	uint32_t max_uses = 0, row_uses = 0, kept = 0;
	for (uint32_t back = 0; back < PM_LIMIT_STEPS; back++) {
		pm_limit_step *to = step_before(max, at, back);
		const pm_limit_step *from = step_before(row, at, back);
		uint32_t a = uses_of(to, at), b = uses_of(from, at), last = to->last_ms;
		if (b != 0 && (a == 0 || age_of(from, at) < age_of(to, at)))
			last = from->last_ms;
		max_uses += a;
		row_uses += b;
		uint32_t both = max_uses > row_uses ? max_uses : row_uses;
		set_step(to, last, both - kept);
		kept = both;
	}
}

/* Returns the key's row, or row 0, which has the counts that a new key starts from. */
static pm_limit_step *find_row(pm_limit_group *group, uint64_t key) {
	for (uint32_t i = 1; i <= PLASMID_LIMIT_GROUP_KEYS; i++)
		if (group->keys[i] == key)
			return group->rows[i];
	return group->rows[0];
}

/* Gives a new key a free row, or evicts the key with the fewest uses. */
static pm_limit_step *add_row(pm_limit_group *group, uint64_t key, const instant *at) {
	uint32_t best = 0;
	uint64_t fewest = UINT64_MAX;
	for (uint32_t i = 1; i <= PLASMID_LIMIT_GROUP_KEYS && fewest != 0; i++) {
		uint64_t uses = group->keys[i] == 0 ? 0 : sum_of(group->rows[i], at);
		if (uses < fewest) {
			best = i;
			fewest = uses;
		}
	}
	if (fewest != 0)
		raise(group->rows[0], group->rows[best], at);
	PM_FAILPOINT("limit:raised");
	pm_store(&group->keys[best], 0);
	memcpy(group->rows[best], group->rows[0], sizeof group->rows[0]);
	PM_FAILPOINT("limit:replaced");
	pm_store(&group->keys[best], key);
	return group->rows[best];
}

/* Returns the time until `uses` uses have expired. */
static uint32_t time_until(pm_limit_step *row, uint64_t uses, const instant *at) {
	uint32_t ms = 0;
	uint64_t expired = 0;
	for (uint32_t back = PM_LIMIT_STEPS; back-- > 0 && expired < uses;) {
		const pm_limit_step *step = step_before(row, at, back);
		if (uses_of(step, at) == 0)
			continue;
		expired += step->uses;
		ms = at->window_ms - age_of(step, at);
	}
	return ms;
}

bool pm_limit_use(const pm_client *client, uint32_t slot, const pm_use_request *request, plasmid_limited *limited) {
	const pm_entry *entry = pm_entry_at(client, slot);
	pm_limit_group *groups = (pm_limit_group *)pm_payload_writable(client, entry);
	uint64_t bytes = entry->bytes < PLASMID_STRUCTURE_BYTES ? entry->bytes : PLASMID_STRUCTURE_BYTES;
	uint64_t key = request->key == 0 ? 1 : request->key;
	pm_limit_group *group = &groups[(key >> 32) % (bytes / sizeof *groups)];
	uint64_t now = pm_monotonic_ms() + (pm_load_relaxed(&groups->keys[0]) >> 32);
	const instant at =
			instant_at(request->fake_ms == 0 ? now : catch_up(group, request->fake_ms, now), request->window_ms);
	pm_limit_step *row = find_row(group, key);
	if (row == group->rows[0] && request->action != PM_LIMIT_PEEK)
		row = add_row(group, key, &at);
	if (request->action == PM_LIMIT_RESET)
		for (uint32_t i = 0; i < PM_LIMIT_STEPS; i++)
			set_step(&row[i], 0, 0);
	uint64_t used = sum_of(row, &at), after = used + request->uses;
	if (after > request->limit) {
		limited->remaining = used < request->limit ? request->limit - (uint32_t)used : 0;
		limited->retry_ms = time_until(row, after - request->limit, &at);
		return false;
	}
	if (request->action != PM_LIMIT_TAKE) {
		limited->remaining = request->limit - (uint32_t)used;
		return true;
	}
	pm_limit_step *step = &row[at.step];
	bool began = uses_of(step, &at) != 0 && age_of(step, &at) <= at.step_age_ms;
	set_step(step, at.now_ms, request->uses + (began ? step->uses : 0));
	limited->remaining = request->limit - (uint32_t)after;
	return true;
}
