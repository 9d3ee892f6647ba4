/* chunk_map.h - records which parts of the heap are idle, and which have been returned to the system.
 *
 * The heap is divided into chunks. The first 512 have 4,096 granules (as a rule 256 KiB), and the later ones double in size each time the offset
 * doubles, so that a map of fixed size covers every capacity. A chunk has two bits:
 *
 *   idle   It was free at the last sweep, and nothing has been allocated in it since. Only a hint.
 *   hole   Its pages may have been returned to the system, so they must be reserved before they are written.
 *
 * The hole bit is set before the pages are returned and cleared after they are reserved again. So after a crash, every
 * missing page below superblock.committed is still in a hole, and a rebuild leaves the map alone.
 *
 * Changes require the lock. See object/space/free_pages.h for the policy. */
#ifndef PM_SEGMENT_CHUNK_MAP_H
#define PM_SEGMENT_CHUNK_MAP_H

#include "segment/client/client.h"

#define PM_CHUNK_SHIFT 12u /* log2 of the granules in the smallest chunk */
#define PM_CHUNK_BITS 8u   /* log2 of the number of chunks per doubling of the offset */

/* The chunks [first, end). */
typedef struct pm_chunks {
	uint32_t first, end;
} pm_chunks;

static inline uint32_t pm_chunk_of(uint32_t granule) {
	uint32_t units = granule >> PM_CHUNK_SHIFT;
	uint32_t doublings = 31u - (uint32_t)__builtin_clz(units >> PM_CHUNK_BITS | 1u);
	return (doublings << PM_CHUNK_BITS) + (units >> doublings);
}

/* Returns the first granule of a chunk, which may be PM_CHUNKS for the end of the last one. */
static inline uint32_t pm_chunk_start(uint32_t chunk) {
	uint32_t doublings = chunk >> PM_CHUNK_BITS == 0 ? 0 : (chunk >> PM_CHUNK_BITS) - 1;
	return (chunk - (doublings << PM_CHUNK_BITS)) << doublings << PM_CHUNK_SHIFT;
}

/* These return the chunks that overlap the granules [from, to), and those that lie entirely within them. The granules
 * may come from a corrupt segment, so the result is limited to the map. */
pm_chunks pm_chunks_touching(uint32_t from, uint32_t to);
pm_chunks pm_chunks_within(uint32_t from, uint32_t to);

static inline bool pm_chunk_test(const uint64_t *bits, uint32_t chunk) {
	return (pm_load(&bits[chunk / 64]) >> chunk % 64 & 1) != 0;
}

bool pm_chunks_any(const uint64_t *bits, pm_chunks chunks);
void pm_chunks_assign(uint64_t *bits, pm_chunks chunks, bool value);

/* Returns how many of the granules [from, to) are in holes. */
uint32_t pm_hole_granules(const pm_client *client, uint32_t from, uint32_t to);

/* Returns true if the granule may have no memory behind it. Lock-free and async-signal-safe. */
bool pm_granule_missing(const pm_client *client, uint32_t granule);

#endif
