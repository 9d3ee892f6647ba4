#include "object/structures/limit_shard.h"

#include <string.h>

/* The high half of a key selects its group, so the low half selects the cell. */
static uint32_t home_of(const pm_shard *shard, uint64_t key) {
	return (uint32_t)((uint64_t)(uint32_t)key * shard->size >> 32);
}

static uint32_t next_of(const pm_shard *shard, uint32_t index) {
	return index + 1 == shard->size ? 0 : index + 1;
}

static void expire(pm_limit_cell *cell) {
	pm_store(&cell->step.word, 0);
}

/* The old counts go first, so that a crash cannot pass them to the new key. */
static void fill(pm_limit_cell *cell, uint64_t key, pm_limit_step step) {
	expire(cell);
	pm_store(&cell->key, key);
	pm_store(&cell->step.word, step.word);
}

void pm_shard_read(const pm_shard *shard, uint64_t key, const pm_instant *at, pm_shard_key *found, pm_limit_step *row) {
	pm_limit_cell *cells = shard->memory->cells;
	*found = (pm_shard_key){.key = key};
	memset(row, 0, PM_LIMIT_STEPS * sizeof *row);
	for (uint32_t i = home_of(shard, key), left = shard->size; left > 0 && cells[i].key != 0;
	     i = next_of(shard, i), left--) {
		if (cells[i].key != key || pm_step_uses(&cells[i].step, at) == 0)
			continue;
		const uint32_t step = pm_step_index(&cells[i].step, at);
		if (found->cells[step] != NULL) {
			expire(&cells[i]); /* a duplicate, left by a process that died in a sweep */
			continue;
		}
		found->cells[step] = &cells[i];
		found->is_known = true;
		row[step] = cells[i].step;
	}
}

static void add_cell(const pm_shard *shard, uint64_t key, pm_limit_step step, const pm_instant *at) {
	pm_limit_cell *cells = shard->memory->cells;
	for (uint32_t i = home_of(shard, key), left = shard->size; left > 0; i = next_of(shard, i), left--) {
		if (cells[i].key != 0 && pm_step_uses(&cells[i].step, at) != 0)
			continue;
		shard->memory->used += cells[i].key == 0;
		fill(&cells[i], key, step);
		return;
	}
}

void pm_shard_write(const pm_shard *shard, pm_shard_key *found, const pm_limit_step *row, uint32_t step,
                    const pm_instant *at) {
	if (found->cells[step] != NULL) {
		pm_store(&found->cells[step]->step.word, row[step].word);
	} else if (pm_step_uses(&row[step], at) != 0) {
		shard->memory->keys += !found->is_known;
		found->is_known = true;
		add_cell(shard, found->key, row[step], at);
	}
}

void pm_shard_erase(const pm_shard *shard, uint64_t key, const pm_instant *at) {
	pm_limit_step row[PM_LIMIT_STEPS];
	pm_shard_key found;
	pm_shard_read(shard, key, at, &found, row);
	for (uint32_t i = 0; i < PM_LIMIT_STEPS; i++)
		if (found.cells[i] != NULL)
			expire(found.cells[i]);
}

/* Moves the cell at `index` to the first expired cell of its probe, if there is one. Returns whether it is the first
 * cell of its key. */
static bool move_up(const pm_shard *shard, uint32_t index, const pm_instant *at) {
	pm_limit_cell *cells = shard->memory->cells, *cell = &cells[index];
	bool is_first = true;
	for (uint32_t i = home_of(shard, cell->key); i != index; i = next_of(shard, i)) {
		if (pm_step_uses(&cells[i].step, at) == 0) {
			fill(&cells[i], cell->key, cell->step);
			expire(cell);
			break;
		}
		is_first &= cells[i].key != cell->key;
	}
	return is_first;
}

void pm_shard_sweep(const pm_shard *shard, const pm_instant *at) {
	pm_limit_shard *memory = shard->memory;
	pm_limit_cell *cells = memory->cells;
	uint32_t start = 0, used = 0, keys = 0;
	while (start < shard->size - 1 && cells[start].key != 0)
		start++;
	/* No probe crosses an empty cell. After one pass from there, none crosses an expired cell either. */
	for (uint32_t i = next_of(shard, start); i != start; i = next_of(shard, i))
		if (pm_step_uses(&cells[i].step, at) != 0)
			keys += move_up(shard, i, at);
	for (uint32_t i = 0; i < shard->size; i++) {
		if (pm_step_uses(&cells[i].step, at) != 0) {
			used++;
		} else if (cells[i].key != 0) {
			expire(&cells[i]);
			pm_store(&cells[i].key, 0);
		}
	}
	memory->used = used;
	memory->keys = keys;
	memory->swept_ms = at->now_ms;
	memory->is_full = 0;
}

void pm_shard_copy(const pm_shard *to, const pm_shard *from) {
	pm_limit_cell *cells = to->memory->cells;
	uint32_t used = 0;
	memcpy(to->memory, from->memory, sizeof *to->memory);
	for (uint32_t i = 0; i < from->size && used < to->size; i++) {
		const pm_limit_cell *cell = &from->memory->cells[i];
		if (cell->key == 0)
			continue;
		uint32_t index = home_of(to, cell->key);
		while (cells[index].key != 0)
			index = next_of(to, index);
		cells[index] = *cell;
		used++;
	}
	to->memory->used = used;
}
