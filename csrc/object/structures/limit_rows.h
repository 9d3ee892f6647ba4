/* limit_rows.h - the sliding window of one key of a rate limiter.
 *
 * Time is divided into steps (buckets). A key's row has its use counts for the last PM_LIMIT_STEPS steps, and the time of
 * the last use in each. A step's uses expire together, one window after that last use. So no window exceeds the limit,
 * and a use expires at most one step late. */
#ifndef PM_OBJECT_LIMIT_ROWS_H
#define PM_OBJECT_LIMIT_ROWS_H

#include "platform/cpu/atomic.h"
#include "segment/client/client.h"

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

/* The current time, and the step that it falls into. */
typedef struct pm_instant {
	uint32_t now_ms, window_ms, step_ms;
	uint32_t step_age_ms; /* time since the current step began */
	uint32_t step;
} pm_instant;

static inline pm_instant pm_instant_at(uint64_t now, uint32_t window_ms) {
	/* Size the steps so that a step's uses have expired by the time its index is reused, PM_LIMIT_STEPS steps later. */
	uint32_t step_ms = window_ms / (PM_LIMIT_STEPS - 1) + 1;
	return (pm_instant){.now_ms = (uint32_t)now,
	                    .window_ms = window_ms,
	                    .step_ms = step_ms,
	                    .step_age_ms = (uint32_t)(now % step_ms),
	                    .step = (uint32_t)(now / step_ms % PM_LIMIT_STEPS)};
}

static inline uint32_t pm_step_age(const pm_limit_step *step, const pm_instant *at) {
	return at->now_ms - step->last_ms;
}

/* Returns the step's uses, or 0 if they have expired. */
static inline uint32_t pm_step_uses(const pm_limit_step *step, const pm_instant *at) {
	return pm_step_age(step, at) < at->window_ms ? step->uses : 0;
}

/* Returns the index of the step that began `back` steps before the current one. */
static inline uint32_t pm_step_before(const pm_instant *at, uint32_t back) {
	return back <= at->step ? at->step - back : at->step + PM_LIMIT_STEPS - back;
}

/* Returns the index that a step has in its row. Its uses must not have expired. */
static inline uint32_t pm_step_index(const pm_limit_step *step, const pm_instant *at) {
	return pm_step_before(at, (pm_step_age(step, at) + at->step_ms - 1 - at->step_age_ms) / at->step_ms);
}

/* Writes both fields in one store, so that a crash leaves a valid step. */
static inline void pm_step_set(pm_limit_step *step, uint32_t last_ms, uint32_t uses) {
	const pm_limit_step next = {.last_ms = last_ms, .uses = uses};
	pm_store(&step->word, next.word);
}

static inline uint64_t pm_row_uses(const pm_limit_step *row, const pm_instant *at) {
	uint64_t sum = 0;
#pragma GCC unroll 15
	for (uint32_t i = 0; i < PM_LIMIT_STEPS; i++)
		sum += pm_step_uses(&row[i], at);
	return sum;
}

/* Starts with the newest step, which is the most likely to have uses. */
static inline bool pm_row_has_uses(const pm_limit_step *row, const pm_instant *at) {
	return pm_step_uses(&row[at->step], at) != 0 || pm_row_uses(row, at) != 0;
}

/* Returns the number of steps that have uses. */
static inline uint32_t pm_row_steps(const pm_limit_step *row, const pm_instant *at) {
	uint32_t count = 0;
	for (uint32_t i = 0; i < PM_LIMIT_STEPS; i++)
		count += pm_step_uses(&row[i], at) != 0;
	return count;
}

static inline void pm_row_clear(pm_limit_step *row) {
	for (uint32_t i = 0; i < PM_LIMIT_STEPS; i++)
		pm_step_set(&row[i], 0, 0);
}

static inline void pm_row_add(pm_limit_step *row, uint32_t uses, const pm_instant *at) {
	pm_limit_step *step = &row[at->step];
	bool began = pm_step_uses(step, at) != 0 && pm_step_age(step, at) <= at->step_age_ms;
	pm_step_set(step, at->now_ms, uses + (began ? step->uses : 0));
}

/* Merges `row` into `max`. Afterwards, for every n, the newest n steps of `max` total at least as many uses as those of
 * `row`. Works from the newest step backwards, so that a crash midway never undercounts. */
static inline void pm_row_raise(pm_limit_step *max, const pm_limit_step *row, const pm_instant *at) {
	uint32_t max_uses = 0, row_uses = 0, kept = 0;
	for (uint32_t left = PM_LIMIT_STEPS, i = at->step; left > 0; left--, i = (i == 0 ? PM_LIMIT_STEPS : i) - 1) {
		pm_limit_step *to = &max[i];
		const pm_limit_step *from = &row[i];
		if ((to->uses | from->uses) == 0)
			continue;
		uint32_t a = pm_step_uses(to, at), b = pm_step_uses(from, at), last = to->last_ms;
		if (b != 0 && (a == 0 || pm_step_age(from, at) < pm_step_age(to, at)))
			last = from->last_ms;
		max_uses += a;
		row_uses += b;
		uint32_t both = max_uses > row_uses ? max_uses : row_uses;
		pm_step_set(to, last, both - kept);
		kept = both;
	}
}

/* Returns the time until `uses` uses have expired. */
static inline uint32_t pm_row_time_until(const pm_limit_step *row, uint64_t uses, const pm_instant *at) {
	uint32_t ms = 0;
	uint64_t expired = 0;
	for (uint32_t back = PM_LIMIT_STEPS; back-- > 0 && expired < uses;) {
		const pm_limit_step *step = &row[pm_step_before(at, back)];
		if (pm_step_uses(step, at) == 0)
			continue;
		expired += step->uses;
		ms = at->window_ms - pm_step_age(step, at);
	}
	return ms;
}

#endif
