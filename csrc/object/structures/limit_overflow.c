#include "object/structures/limit_overflow.h"

#include <string.h>

#include "object/eviction/list.h"
#include "object/lifecycle/create.h"
#include "object/lifecycle/lifecycle.h"
#include "object/structures/structure.h"
#include "object/table/name_index.h"
#include "object/table/object_table.h"
#include "segment/layout/entry.h"

#define NAME_SUFFIX_BYTES 17u /* "#" and 16 hexadecimal digits */
#define EVICTABLE_SAMPLE 1024u

static uint32_t shard_at(const pm_client *client, uint32_t overflow, uint32_t index) {
	const pm_reference *references = (const pm_reference *)pm_trailer(client, pm_entry_at(client, overflow));
	const uint32_t slot = pm_reference_slot(client, &references[index]);
	return slot != 0 && pm_state_sealed(pm_state_of(pm_entry_at(client, slot))) ? slot : 0;
}

static uint32_t shard_of(const pm_client *client, uint32_t overflow, uint32_t group) {
	const uint32_t first = shard_at(client, overflow, 2 * group);
	return first != 0 ? first : shard_at(client, overflow, 2 * group + 1);
}

static void release(pm_client *client, uint32_t overflow, uint32_t index) {
	const uint32_t slot = shard_at(client, overflow, index);
	pm_structure_refer(client, overflow, index, 0);
	if (slot == 0)
		return;
	pm_shards_header(client, overflow)->bytes -= pm_entry_at(client, slot)->bytes;
	pm_retire(client, slot, PLASMID_FREED);
}

static pm_shard view_of(const pm_client *client, const pm_entry *entry) {
	return (pm_shard){.memory = (pm_limit_shard *)pm_payload_writable(client, entry),
	                  .size = (uint32_t)((entry->bytes - sizeof(pm_limit_shard)) / sizeof(pm_limit_cell))};
}

uint32_t pm_shards_find(pm_client *client, uint32_t overflow, uint32_t group, pm_shard *shard) {
	const uint32_t slot = shard_of(client, overflow, group);
	pm_entry *entry = pm_entry_at(client, slot);
	*shard = (pm_shard){0};
	if (slot == 0 || pm_state_of(entry) == PLASMID_SPILLED)
		return slot;
	PM_VERIFY(pm_entry_in_bounds(client, entry));
	if (entry->bytes < sizeof(pm_limit_shard) + sizeof(pm_limit_cell) || entry->bytes > PLASMID_STRUCTURE_BYTES)
		return 0;
	/* A process died while replacing the shard. The second one is about to become stale. */
	const uint32_t second = shard_at(client, overflow, 2 * group + 1);
	if (second != 0 && second != slot)
		release(client, overflow, 2 * group + 1);
	/* No process leases a shard, so it can be spilled. Let that happen to idle objects first. */
	if (client->locations != NULL) {
		entry->stamp = pm_recency_tick(client);
		pm_structure_invalidate_copies(client, slot);
	}
	*shard = view_of(client, entry);
	return 0;
}

uint64_t pm_shards_bytes(const pm_client *client, uint32_t overflow, uint32_t group) {
	const uint32_t slot = shard_of(client, overflow, group);
	return slot == 0 ? 0 : pm_entry_at(client, slot)->bytes;
}

/* Estimated from the newest objects, if there are many. */
static uint64_t evictable_granules(const pm_client *client) {
	uint64_t granules = 0;
	uint32_t count = 0;
	for (uint32_t slot = client->super->newest; slot != 0 && count < EVICTABLE_SAMPLE; count++) {
		const pm_entry *entry = pm_entry_linked(client, slot);
		granules += entry->granules;
		slot = entry->list_next;
	}
	return count == 0 ? 0 : granules / count * client->super->evictable;
}

bool pm_shards_has_room(const pm_client *client, uint32_t overflow, uint64_t bytes) {
	const pm_heap *heap = &client->super->heap;
	const uint64_t own = pm_shards_header(client, overflow)->bytes, needed = own + 2 * bytes;
	const uint64_t free = pm_to_bytes(client, heap->maximum - heap->used);
	const bool has_quota = client->quota != 0 && client->quota < heap->maximum;
	if (own + needed > pm_to_bytes(client, has_quota ? client->quota : heap->maximum))
		return false;
	return pm_spills(client) || free >= needed || free + pm_to_bytes(client, evictable_granules(client)) >= needed;
}

/* A shard has the name of its structure with a unique suffix, so that listings attribute it to the limiter and tools do
 * not take it for a value. Returns the name's length. */
static uint32_t write_name(pm_client *client, uint32_t overflow, uint8_t *name) {
	const pm_entry *entry = pm_entry_at(client, overflow);
	const uint32_t max_bytes = PLASMID_NAME_BYTES - NAME_SUFFIX_BYTES;
	uint32_t bytes = entry->name_bytes < max_bytes ? entry->name_bytes : max_bytes, id[4];
	memcpy(name, pm_name_of(client, entry), bytes);
	pm_id_generate(client, id);
	name[bytes++] = '#';
	for (uint32_t i = 0; i < NAME_SUFFIX_BYTES - 1; i++)
		name[bytes++] = (uint8_t) "0123456789abcdef"[id[i / 8] >> i % 8 * 4 & 15];
	return bytes;
}

int32_t pm_shards_allocate(pm_client *client, uint32_t overflow, uint32_t size, uint32_t *draft, pm_shard *shard,
                           bool *locked) {
	uint8_t name[PLASMID_NAME_BYTES];
	const plasmid_item item = {.inband_bytes = (uint32_t)(sizeof(pm_limit_shard) + size * sizeof(pm_limit_cell)),
	                           .name = (uint64_t)(uintptr_t)name,
	                           .name_bytes = write_name(client, overflow, name)};
	pm_object_layout layout;
	int32_t r = pm_object_layout_of(client, &item, &layout);
	if (r == 0)
		r = pm_create_begin(client, &item, &layout, 0, draft, locked);
	if (r != 0)
		return r;
	*shard = view_of(client, pm_entry_at(client, *draft));
	memset(shard->memory, 0, item.inband_bytes);
	return 0;
}

void pm_shards_replace(pm_client *client, uint32_t overflow, uint32_t group, uint32_t draft) {
	const uint32_t current = 2 * group + (shard_at(client, overflow, 2 * group) == 0), spare = current ^ 1;
	release(client, overflow, spare);
	if (draft != 0) {
		pm_name_lookup lookup;
		pm_create_may_commit(client, draft, 0, &lookup);
		pm_create_commit(client, draft, &lookup);
		pm_structure_refer(client, overflow, spare, draft);
		pm_shards_header(client, overflow)->bytes += pm_entry_at(client, draft)->bytes;
	}
	release(client, overflow, current);
}
