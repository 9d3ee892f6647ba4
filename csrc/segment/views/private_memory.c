#include "segment/views/private_memory.h"

#include <string.h>

#include "segment/views/copy_on_write.h"
#include "segment/views/heap_cover.h"
#include "segment/views/mapping_table.h"
#include "platform/cpu/atomic.h"
#include "platform/memory/memory.h"

static uint8_t *part_at(const pm_client *client, const pm_privatizing *it, const pm_private_part *part) {
	return part->mapping == 0 ? (uint8_t *)(uintptr_t)client->heap + it->offset
	                          : (uint8_t *)pm_mapping_table[part->mapping].address;
}

static uint32_t *cow_state_of(const pm_client *client, uint32_t slot, uint32_t mapping) {
	return mapping == 0 ? &client->views.cow_states[slot] : &pm_mapping_table[mapping].cow_state;
}

/* Locks a mapping against changes by other threads, by setting its state to PENDING. Unlike lock_if_shared in
 * copy_on_write.c, also accepts a mapping that is already copy-on-write, and sets *was_private in that case. */
static void lock_mapping(uint32_t *word, bool *was_private) {
	for (;;) {
		uint32_t seen = pm_load(word);
		*was_private = seen == PM_COW_PRIVATE;
		if (seen != PM_COW_PENDING && pm_cas(word, &seen, PM_COW_PENDING))
			return;
		pm_cow_wait();
	}
}

static void add_part(pm_client *client, pm_privatizing *it, uint32_t mapping, uint32_t cover) {
	pm_private_part *part = &it->parts[it->count++];
	*part = (pm_private_part){.mapping = mapping, .cover = cover};
	lock_mapping(cow_state_of(client, it->slot, mapping), &part->was_private);
	if (mapping != 0)
		pm_mapping_table[mapping].leases++;
	/* Make the pages read-only while they are copied. A thread that writes to them faults, and waits for
	 * pm_privatize_end. */
	if (part->was_private)
		pm_memory_protect(part_at(client, it, part), it->bytes, PM_ACCESS_READ);
}

bool pm_privatize_begin(pm_client *client, uint32_t slot, uint64_t limit, pm_privatizing *it) {
	pm_heap_range of = pm_heap_range_of(client, slot);
	uint32_t mappings[PM_PRIVATE_PARTS], count = 0, end = pm_load(&pm_mapping_end), cover = 0;
	pm_covers_remove_empty(client);
	for (uint32_t i = PM_MAPPINGS_OF_STORES; i < end; i++) {
		if (!pm_mapping_shows_object(&pm_mapping_table[i], client, slot) || pm_mapping_table[i].kind != PM_MAPPING_OBJECT)
			continue;
		if (count == PM_PRIVATE_PARTS - 1)
			return false;
		mappings[count++] = i;
	}
	bool in_heap = client->held.leases[slot] > pm_mapping_leases(client, slot) && pm_cover_of(client, slot) == 0;
	if (client->views.private_bytes + (count + in_heap) * of.bytes > limit)
		return false;
	if (in_heap && (cover = pm_mapping_reserve(PM_MAPPINGS_OF_STORES)) == 0)
		return false;
	*it = (pm_privatizing){.slot = slot, .offset = of.at, .bytes = of.bytes};
	if (in_heap)
		add_part(client, it, 0, cover);
	for (uint32_t i = 0; i < count; i++)
		add_part(client, it, mappings[i], 0);
	return true;
}

bool pm_privatize_copy(const pm_client *client, pm_privatizing *it) {
	for (uint32_t i = 0; i < it->count; i++) {
		pm_private_part *part = &it->parts[i];
		part->copy = pm_memory_alloc(it->bytes, true);
		if (part->copy == NULL)
			return false;
		memcpy(part->copy, part_at(client, it, part), it->bytes);
		if (!part->was_private)
			pm_memory_protect(part->copy, it->bytes, PM_ACCESS_READ);
	}
	return true;
}

/* Replaces the mapping with its private copy in one system call, because other threads may be reading it. If the
 * kernel's limit on mappings is reached, the call fails and the old mapping stays intact. */
static bool replace(pm_client *client, const pm_privatizing *it, pm_private_part *part) {
	void *at = part_at(client, it, part);
	if (pm_memory_move(at, part->copy, it->bytes) != 0)
		return false;
	part->copy = NULL;
	client->views.private_bytes += it->bytes;
	if (part->mapping != 0) {
		pm_store(&pm_mapping_table[part->mapping].kind, PM_MAPPING_PRIVATE);
		return true;
	}
	const pm_mapping cover = {.kind = PM_MAPPING_PRIVATE,
	                          .slot = it->slot,
	                          .address = (uintptr_t)at,
	                          .bytes = it->bytes,
	                          .at = client->plan.heap_at + it->offset,
	                          .client = client};
	pm_mapping_table[part->cover].leases = 0;
	pm_mapping_set(part->cover, &cover);
	pm_store(&pm_mapping_table[part->cover].cow_state, part->was_private ? PM_COW_PRIVATE : PM_COW_SHARED);
	part->cover = 0;
	client->views.covers++;
	return true;
}

bool pm_privatize_finish(pm_client *client, pm_privatizing *it) {
	for (uint32_t i = 0; i < it->count; i++)
		if (!replace(client, it, &it->parts[i]))
			return false;
	return true;
}

void pm_privatize_end(pm_client *client, pm_privatizing *it) {
	for (uint32_t i = 0; i < it->count; i++) {
		pm_private_part *part = &it->parts[i];
		uint32_t *cow_state = cow_state_of(client, it->slot, part->mapping);
		bool moved = part->mapping == 0 ? part->cover == 0 : pm_mapping_table[part->mapping].kind == PM_MAPPING_PRIVATE;
		if (part->copy != NULL)
			pm_memory_free(part->copy, it->bytes);
		if (part->cover != 0)
			pm_mapping_clear(part->cover);
		if (part->was_private && !moved)
			pm_memory_protect(part_at(client, it, part), it->bytes, PM_ACCESS_WRITE);
		if (moved && part->mapping == 0 && !part->was_private)
			pm_cow_count_in_heap(client, 1);
		/* Leave the PENDING state, so that blocked writers retry. If a private copy has replaced the object's part of the
		 * heap mapping, the object counts as copy-on-write there. */
		pm_store(cow_state, part->was_private || (moved && part->mapping == 0) ? PM_COW_PRIVATE : PM_COW_SHARED);
	}
}
