#include "segment/pages/chunk_map.h"

_Static_assert((uint64_t)1 << (PM_CHUNKS / (1u << PM_CHUNK_BITS) - 1 + PM_CHUNK_BITS + PM_CHUNK_SHIFT) ==
                   PM_MAX_GRANULES,
               "the chunks cover the largest heap");

pm_chunks pm_chunks_touching(uint32_t from, uint32_t to) {
	to = to < PM_MAX_GRANULES ? to : PM_MAX_GRANULES;
	return from < to ? (pm_chunks){pm_chunk_of(from), pm_chunk_of(to - 1) + 1} : (pm_chunks){0, 0};
}

pm_chunks pm_chunks_within(uint32_t from, uint32_t to) {
	pm_chunks chunks = pm_chunks_touching(from, to);
	if (chunks.first < chunks.end && pm_chunk_start(chunks.first) < from)
		chunks.first++;
	if (chunks.first < chunks.end && pm_chunk_start(chunks.end) > to)
		chunks.end--;
	return chunks;
}

bool pm_chunks_any(const uint64_t *bits, pm_chunks chunks) {
	for (uint32_t chunk = chunks.first; chunk < chunks.end; chunk++)
		if (pm_chunk_test(bits, chunk))
			return true;
	return false;
}

void pm_chunks_assign(uint64_t *bits, pm_chunks chunks, bool value) {
	for (uint32_t chunk = chunks.first; chunk < chunks.end; chunk++)
		if (pm_chunk_test(bits, chunk) != value)
			pm_store(&bits[chunk / 64], pm_load_relaxed(&bits[chunk / 64]) ^ 1ull << chunk % 64);
}

uint32_t pm_hole_granules(const pm_client *client, uint32_t from, uint32_t to) {
	const pm_chunk_map *map = &client->super->chunks;
	if (map->has_marks == 0)
		return 0;
	pm_chunks chunks = pm_chunks_touching(from, to);
	uint32_t granules = 0;
	for (uint32_t chunk = chunks.first; chunk < chunks.end; chunk++) {
		if (pm_load(&map->holes[chunk / 64]) == 0) {
			chunk |= 63;
			continue;
		}
		uint32_t start = pm_chunk_start(chunk), end = pm_chunk_start(chunk + 1);
		if (pm_chunk_test(map->holes, chunk))
			granules += (end < to ? end : to) - (start > from ? start : from);
	}
	return granules;
}

bool pm_granule_missing(const pm_client *client, uint32_t granule) {
	/* A trim lowers `committed` before it clears the bits above it, so read the bit first. */
	return pm_chunks_any(client->super->chunks.holes, pm_chunks_touching(granule, granule + 1)) ||
	       granule >= pm_load(&client->super->committed);
}
