/* heap_map.c - reports where objects lie in the heap, for visualizing fragmentation. */
#include "api/store.h"
#include "object/eviction/list.h"
#include "object/table/object_table.h"
#include "segment/layout/entry.h"
#include "segment/lock/lock.h"

#define MAP_STEP 512u /* slots scanned per call, which bounds the time under the lock */

/* Adds the bytes [at, end) to each part of the heap map that they overlap. Each part covers `size` bytes, except the
 * last. */
static void add_range(uint64_t at, uint64_t end, uint64_t size, bool is_evictable, plasmid_heap_part *parts) {
	while (at < end) {
		uint64_t part = at / size, part_end = (part + 1) * size;
		*(is_evictable ? &parts[part].cache : &parts[part].kept) += (end < part_end ? end : part_end) - at;
		at = part_end;
	}
}

PLASMID_API int32_t plasmid_heap_map(plasmid_store *store, uint32_t cursor, plasmid_heap_part *parts, uint32_t count,
                                     uint32_t *next) {
	pm_client *client = store->client;
	uint32_t granules = pm_heap_granules(client);
	if (count == 0 || count > granules)
		return pm_fail(PLASMID_E_INVALID, "the heap of %u granules cannot have %u parts", granules, count);
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	uint64_t size = pm_align((pm_to_bytes(client, granules) + count - 1) / count, PM_ALIGNMENT);
	uint32_t used = pm_slots_used(client);
	uint32_t slot = cursor == 0 ? 1 : cursor;
	for (uint32_t steps = 0; slot <= used && steps < MAP_STEP; slot++, steps++) {
		const pm_entry *entry = pm_entry_at(client, slot);
		if (entry->node == 0 || !pm_slot_is_object(pm_load(&entry->word)))
			continue;
		const pm_extent *extent = &client->nodes[pm_own_node(client, slot, entry->node)];
		PM_VERIFY((uint64_t)extent->start + extent->size <= granules);
		add_range(pm_to_bytes(client, extent->start), pm_to_bytes(client, extent->start + extent->size), size,
		          pm_evictable(entry), parts);
	}
	*next = slot <= used ? slot : 0;
	pm_exit_call(store);
	return 0;
}
