#include "segment/views/heap_cover.h"

#include "segment/views/copy_on_write.h"
#include "segment/client/descriptors.h"
#include "segment/views/mapping_table.h"
#include "platform/cpu/atomic.h"
#include "platform/memory/memory.h"

/* Remaps the object's pages in the read-only heap mapping from the store's file, replacing any private pages. */
static bool map_file_again(const pm_client *client, uint32_t slot) {
	pm_heap_range of = pm_heap_range_of(client, slot);
	uint64_t page = client->plan.page, from = of.at & ~(page - 1), to = pm_align(of.at + of.bytes, page);
	void *at = (void *)((uintptr_t)client->heap + from);
	return pm_memory_map_at(at, pm_store_fd(client), client->plan.heap_at + from, to - from, PM_ACCESS_READ, PM_SHARED) ==
	       0;
}

/* Discards the object's copy-on-write pages, so that reads see the file's contents again. Unlike remapping, this works
 * even when the process has reached the kernel's limit on the number of mappings. */
static bool drop_private_pages(const pm_client *client, uint32_t slot) {
	pm_heap_range of = pm_heap_range_of(client, slot);
	void *at = (void *)((uintptr_t)client->heap + of.at);
	return pm_memory_protect(at, of.bytes, PM_ACCESS_READ) == 0 && pm_memory_discard(at, of.bytes) == 0;
}

uint32_t pm_cover_of(const pm_client *client, uint32_t slot) {
	uint32_t end = client->views.covers == 0 ? 0 : pm_load(&pm_mapping_end);
	for (uint32_t i = PM_MAPPINGS_OF_STORES; i < end; i++)
		if (pm_mapping_table[i].slot == slot && pm_mapping_table[i].client == client &&
		    pm_mapping_is_cover(&pm_mapping_table[i]))
			return i;
	return 0;
}

/* Replaces a cover (a private copy mapped over part of the heap) with the file mapping. If the kernel refuses, the
 * cover's memory is discarded and pm_covers_remove_empty retries later. */
static void remove_cover(pm_client *client, uint32_t cover) {
	void *at = (void *)pm_mapping_table[cover].address;
	uint64_t bytes = pm_mapping_table[cover].bytes;
	if (pm_mapping_table[cover].slot != 0)
		client->views.private_bytes -= bytes;
	if (pm_memory_map_at(at, pm_store_fd(client), pm_mapping_table[cover].at, bytes, PM_ACCESS_READ, PM_SHARED) != 0) {
		pm_memory_discard(at, bytes);
		pm_mapping_table[cover].slot = 0;
		return;
	}
	pm_mapping_clear(cover);
	client->views.covers--;
}

void pm_covers_remove_empty(pm_client *client) {
	for (uint32_t cover = pm_cover_of(client, 0); cover != 0; cover = pm_cover_of(client, 0)) {
		remove_cover(client, cover);
		if (pm_mapping_table[cover].kind != PM_MAPPING_NONE)
			return;
	}
}

bool pm_heap_show_file(pm_client *client, uint32_t slot) {
	uint32_t cover = pm_cover_of(client, slot);
	if (cover != 0)
		remove_cover(client, cover);
	else if (!map_file_again(client, slot) && !drop_private_pages(client, slot))
		return false;
	pm_cow_count_in_heap(client, -1);
	pm_store(&client->views.cow_states[slot], PM_COW_SHARED);
	return true;
}

bool pm_heap_clear_holes(const pm_client *client, uint32_t slot) {
	if (client->held.leases[slot] != 0)
		return true;
	while (pm_load(&client->truncation.hole_faults) != 0)
		pm_cow_wait();
	return map_file_again(client, slot);
}

bool pm_heap_is_covered(const pm_client *client, uint32_t slot) {
	pm_heap_range of = pm_heap_range_of(client, slot);
	uintptr_t from = (uintptr_t)client->heap + of.at, to = from + of.bytes;
	uint32_t end = client->views.covers == 0 ? 0 : pm_load(&pm_mapping_end);
	for (uint32_t i = PM_MAPPINGS_OF_STORES; i < end; i++)
		if (pm_mapping_table[i].client == client && pm_mapping_table[i].address < to &&
		    from < pm_mapping_table[i].address + pm_mapping_table[i].bytes && pm_mapping_is_cover(&pm_mapping_table[i]))
			return true;
	return false;
}
