/* create.c - creates drafts (pm_create_begin) and seals them (pm_create_commit). */
#include "object/lifecycle/create.h"

#include <string.h>

#include "segment/layout/entry.h"
#include "base/failpoint.h"
#include "heap/heap.h"
#include "base/error.h"
#include "object/lifecycle/event_log.h"
#include "object/lifecycle/lifecycle.h"
#include "object/table/payload_sum.h"
#include "object/lifecycle/promise.h"
#include "object/holders/holder_bits.h"
#include "object/table/name_index.h"
#include "segment/lock/lock.h"
#include "segment/pages/map_for_write.h"
#include "object/table/lookup.h"
#include "object/eviction/policy.h"
#include "object/table/spill_location.h"
#include "platform/cpu/atomic.h"
#include "platform/time/clock.h"
#include "object/space/quota.h"
#include "object/space/space.h"
#include "object/space/space_queue.h"
#include "object/table/object_table.h"
#include "segment/wait/waiters.h"

#define REFS_PER_SECTION 1024u

/* Returns true if the draft reserves its name at creation rather than at the seal. */
static bool reserves_name(const plasmid_item *item) {
	return item->name_bytes > 0 && (item->flags & PLASMID_ITEM_REPLACE) == 0;
}

/* Initializes an entry, except for its extent and its state word. If `promised` is set, the entry already exists and
 * keeps its id, pins, containment count and transience. Always inlined, because this is most of the work of a small put. */
static inline __attribute__((always_inline)) void fill(pm_client *client, uint32_t slot, uint32_t node,
                                                       const plasmid_item *item, uint64_t bytes, uint32_t made_s,
                                                       bool promised) {
	pm_entry *entry = pm_entry_at(client, slot);
	/* A stale trailer location from the slot's previous object would send the refs and name to the wrong extent. Check
	 * it now, because the refs may be written without the lock. */
	PM_VERIFY(client->locations == NULL || client->locations[slot].trailer == 0);
	/* Lock-free readers may be reading these fields, but they discard the result when they see that `word` has changed.
	 * So a relaxed atomic store per field is enough. */
	if (!promised) {
		uint32_t id[4];
		pm_id_generate(client, id);
		for (int i = 0; i < 4; i++)
			pm_store_relaxed(&entry->id[i], id[i]);
		entry->pins = (item->flags & PLASMID_ITEM_PIN) != 0;
		entry->contained = entry->pin_records = 0;
		entry->name_order = 0;
	}
	PM_EXTENT_OWNER(client->nodes[node]) = slot;
	pm_store_relaxed(&entry->bytes, bytes);
	pm_store_relaxed(&entry->inband, item->inband_bytes);
	pm_store_relaxed(&entry->buffers, item->buffer_count);
	pm_store_relaxed(&entry->references, item->reference_count);
	entry->linked = 0;
	entry->creator_epoch = client->epoch;
	pm_store_relaxed(&entry->name_bytes, (uint16_t)item->name_bytes);
	entry->name_capacity = (uint16_t)item->name_bytes;
	entry->made_s = made_s;
	entry->node = node;
	pm_store_relaxed(&entry->evictable, PM_RETAINED);
	entry->in_drop = 0;
	entry->named = entry->marked = entry->expires = 0;
	entry->promised = promised;
	if (!promised)
		entry->transient = item->name_bytes > 0 || (item->flags & PLASMID_ITEM_TRANSIENT) != 0;
	entry->name_pins = (item->flags & PLASMID_ITEM_PIN_NAME) != 0;
	const pm_extent *extent = &client->nodes[node];
	uint32_t end = extent->start + extent->size, touched = client->super->touched;
	/* `touched` is the end of the part of the heap that has ever been used. Write it only when it changes, because every
	 * reader needs its cache line. */
	if (end > touched) {
		entry->cold = end - (extent->start > touched ? extent->start : touched);
		client->super->touched = end;
		return;
	}
	entry->cold = 0;
	if (pm_to_bytes(client, extent->size) <= PM_PAGE)
		pm_map_page_ahead(client, pm_to_bytes(client, extent->start), pm_to_bytes(client, extent->size));
}

static inline void set_extent(pm_client *client, uint32_t slot, uint32_t node) {
	pm_entry *entry = pm_entry_at(client, slot);
	pm_store_relaxed(&entry->start, client->nodes[node].start);
	pm_store_relaxed(&entry->granules, client->nodes[node].size);
	pm_charge(client, entry);
}

void pm_entry_fill(pm_client *client, uint32_t slot, uint32_t node, const plasmid_item *item,
                   const pm_object_layout *layout) {
	fill(client, slot, node, item, layout->bytes, pm_unix_seconds(), false);
	set_extent(client, slot, node);
}

void pm_entry_publish(pm_client *client, uint32_t slot, const void *inband) {
	pm_entry *entry = pm_entry_at(client, slot);
	memcpy(pm_payload_writable(client, entry), inband, entry->inband);
	pm_sum_write_if_wanted(client, slot);
	entry->stamp = pm_recency_tick(client);
	pm_store_relaxed(&entry->check, pm_entry_checksum(entry));
	PM_FAILPOINT("put:filled");
	pm_event_add(client, PLASMID_KIND_SEAL, slot);
	pm_store(&entry->word, pm_word(pm_word_version(pm_load(&entry->word)), client->slot + 1, PLASMID_SEALED));
	PM_FAILPOINT("put:published");
	client->super->sealed_total++;
}

void pm_entry_fill_reserved(pm_client *client, uint32_t slot, uint32_t node) {
	/* A put without the lock cannot set the flag, which shares its byte with bits that a rebuild writes. */
	const plasmid_item nothing = {.flags = PLASMID_ITEM_TRANSIENT};
	fill(client, slot, node, &nothing, 0, 0, false);
	set_extent(client, slot, node);
}

/* Fills the entry of an object larger than the heap. Its payload goes to a file, so its extent holds only its refs and
 * name. */
static void fill_oversize(pm_client *client, uint32_t slot, uint32_t node, const plasmid_item *item,
                          const pm_object_layout *layout, uint64_t file_offset, bool promised) {
	pm_entry *entry = pm_entry_at(client, slot);
	const pm_extent *extent = &client->nodes[node];
	fill(client, slot, node, item, layout->bytes, pm_unix_seconds(), promised);
	pm_store_relaxed(&entry->start, PM_ON_DISK);
	pm_store_relaxed(&entry->granules, layout->granules);
	entry->charged = 0;
	pm_store(&client->locations[slot].trailer, pm_packed_extent(extent->start, extent->size));
	pm_disk_location_set(client, slot, file_offset);
}

pm_destination pm_destination_of(pm_client *client, uint32_t slot) {
	const pm_entry *entry = pm_entry_at(client, slot);
	/* `cold` counts the never-used granules at the end of the extent. No checksum covers it, so it is clamped; a wrong
	 * value then only costs time. */
	const uint32_t granules = entry->granules, cold = entry->cold;
	return (pm_destination){
			.client = client,
			.to = pm_payload_writable(client, entry),
			.at = pm_to_bytes(client, entry->start),
			.cold = pm_to_bytes(client, cold < granules ? granules - cold : 0),
	};
}

/* Writes the name after the payload and the refs. Requires the lock, because name lookups read these bytes. */
static void write_name(pm_client *client, pm_entry *entry, const plasmid_item *item) {
	pm_reference *references = (pm_reference *)pm_trailer(client, entry);
	if (item->name_bytes > 0)
		memcpy(references + item->reference_count, (const void *)(uintptr_t)item->name, item->name_bytes);
}

void pm_create_write_references(pm_client *client, uint32_t slot, const plasmid_item *item) {
	pm_reference *references = (pm_reference *)pm_trailer(client, pm_entry_at(client, slot));
	const plasmid_ref *refs = (const plasmid_ref *)(uintptr_t)item->references;
	for (uint32_t i = 0; i < item->reference_count; i++) {
		memcpy(references[i].id, refs[i].id, sizeof refs[i].id);
		references[i].slot = refs[i].slot;
		references[i].reserved = 0;
	}
}

/* Returns the slot of the object or draft that has the name, or 0. If that is a draft whose creator has died, aborts
 * the draft and returns 0. */
static uint32_t name_owner(pm_client *client, const uint8_t *name, uint32_t bytes, uint32_t hash) {
	uint32_t slot = pm_index_find_name(client, name, bytes, hash);
	const pm_entry *entry = pm_entry_at(client, slot);
	if (slot == 0 || pm_state_of(entry) != PLASMID_CREATED)
		return slot;
	uint32_t creator = pm_word_creator(pm_load(&entry->word)) - 1;
	if (creator == client->slot || pm_client_alive(client, creator, entry->creator_epoch))
		return slot;
	/* The draft's batch may be committed, if its creator has died since this thread took the lock. */
	if (pm_word_batched(pm_load(&entry->word)) && pm_load(&client->super->batch_paused) != 0)
		return slot;
	pm_retire(client, slot, PLASMID_GONE);
	return 0;
}

static int32_t name_taken(const pm_client *client, uint32_t owner, const uint8_t *name, uint32_t bytes) {
	uint64_t word = pm_load(&pm_entry_at(client, owner)->word);
	if (pm_word_state(word) == PLASMID_CREATED) {
		const plasmid_process creator = pm_process_of(client, pm_creator_of(client, word));
		pm_fail(PLASMID_E_NAME_TAKEN, "a draft of process %u%s has reserved the name \"%.*s\" until it is sealed",
		        creator.pid, pm_pid_suffix(creator), (int)bytes, (const char *)name);
		return pm_caused_by(PLASMID_CAUSE_DRAFT, PLASMID_E_NAME_TAKEN);
	}
	return pm_fail(PLASMID_E_NAME_TAKEN, "the name \"%.*s\" is taken", (int)bytes, (const char *)name);
}

/* Fails with NAME_TAKEN if the item needs to reserve a name that is in use. */
static inline int32_t may_reserve(pm_client *client, const plasmid_item *item, uint32_t hash) {
	const uint8_t *name = (const uint8_t *)(uintptr_t)item->name;
	if (!reserves_name(item))
		return 0;
	uint32_t owner = name_owner(client, name, item->name_bytes, hash);
	return owner == 0 ? 0 : name_taken(client, owner, name, item->name_bytes);
}

/* Finds the object that currently has the name, to be replaced. A name reserved by a draft cannot be replaced. */
static inline int32_t may_replace(pm_client *client, const uint8_t *name, uint32_t bytes, pm_name_lookup *lookup) {
	lookup->replaces = name_owner(client, name, bytes, lookup->hash);
	if (lookup->replaces != 0 && pm_state_of(pm_entry_at(client, lookup->replaces)) == PLASMID_CREATED)
		return name_taken(client, lookup->replaces, name, bytes);
	return 0;
}

/* Returns the heap granules needed for the refs and name of an object whose payload stays on disk. */
static uint32_t trailer_granules(const pm_client *client, const plasmid_item *item, const pm_object_layout *layout) {
	uint64_t trailer = item->reference_count * sizeof(pm_reference) + item->name_bytes;
	return trailer == 0 ? 1 : pm_trailer_granules_for(client, layout->bytes, trailer);
}

/* Allocates a slot and a heap extent. If the payload is on disk (`file_offset` is not 0), the extent only needs to hold
 * the refs and name. */
static int32_t take_space(pm_client *client, const plasmid_item *item, const pm_object_layout *layout,
                          uint64_t file_offset, uint32_t *slot, uint32_t *node, bool *locked) {
	if (file_offset == 0)
		return pm_space_take(client, layout->granules, layout->align, slot, node, locked);
	return pm_space_take(client, trailer_granules(client, item, layout), 1, slot, node, locked);
}

int32_t pm_create_begin(pm_client *client, const plasmid_item *item, const pm_object_layout *layout,
                        uint64_t file_offset, uint32_t *slot, bool *locked) {
	uint32_t node, hash = 0;
	*locked = true;
	if (reserves_name(item))
		hash = pm_name_hash(client, (const uint8_t *)(uintptr_t)item->name, item->name_bytes);
	/* Check the name before evicting anything, and again afterwards, because the lock may have been released in
	 * between. */
	int32_t r = may_reserve(client, item, hash);
	if (r == 0)
		r = take_space(client, item, layout, file_offset, slot, &node, locked);
	if (r != 0)
		return r;
	r = may_reserve(client, item, hash);
	if (r != 0) {
		pm_space_return(client, *slot, node);
		return r;
	}
	if (file_offset == 0)
		pm_entry_fill(client, *slot, node, item, layout);
	else
		fill_oversize(client, *slot, node, item, layout, file_offset, false);
	pm_entry *entry = pm_entry_at(client, *slot);
	write_name(client, entry, item);
	PM_FAILPOINT("create:filled");
	const uint64_t created = pm_word(pm_word_version(pm_load(&entry->word)), client->slot + 1, PLASMID_CREATED);
	pm_store(&entry->word, created | (reserves_name(item) ? PM_WORD_RESERVES_NAME : 0));
	PM_FAILPOINT("create:published");
	if (reserves_name(item))
		pm_index_add_name(client, *slot, hash);
	return 0;
}

int32_t pm_create_place(pm_client *client, const plasmid_item *item, const pm_object_layout *layout,
                        pm_name_lookup *lookup, uint32_t *slot, uint32_t *node, bool *locked) {
	*locked = true;
	int32_t r = may_reserve(client, item, lookup->hash);
	if (r == 0)
		r = pm_space_take(client, layout->granules, layout->align, slot, node, locked);
	if (r != 0 || item->name_bytes == 0)
		return r;
	const uint8_t *name = (const uint8_t *)(uintptr_t)item->name;
	r = reserves_name(item) ? may_reserve(client, item, lookup->hash)
	                        : may_replace(client, name, item->name_bytes, lookup);
	if (r != 0)
		pm_space_return(client, *slot, *node);
	return r;
}

void pm_create_write_small(pm_client *client, uint32_t slot, uint32_t node, const plasmid_item *item) {
	pm_entry *entry = pm_entry_at(client, slot);
	fill(client, slot, node, item, item->inband_bytes, pm_unix_seconds(), false);
	set_extent(client, slot, node);
	uint8_t *payload = pm_payload_writable(client, entry);
	if (item->inband_bytes > 0)
		memcpy(payload, (const void *)(uintptr_t)item->inband, item->inband_bytes);
	if (item->name_bytes > 0)
		memcpy(payload + pm_name_at(item->inband_bytes, 0), (const void *)(uintptr_t)item->name, item->name_bytes);
	pm_sum_write_if_wanted(client, slot);
}

/* ---- the draft of a promised object ---------------------------------------------------------------- */

/* result of may_begin: an evicted copy of the object still holds refs that must be released first */
#define RELEASING 1

/* Finds the promised object. Returns 0 if a draft can be created for it, RELEASING, or an error. */
static int32_t may_begin(pm_client *client, const plasmid_ref *ref, uint32_t *slot) {
	int32_t r;
	*slot = pm_locate(client, ref->slot, ref->id, &r);
	if (*slot == 0)
		return r;
	const pm_entry *entry = pm_entry_at(client, *slot);
	uint32_t state = pm_state_of(entry);
	if (state == PLASMID_PROMISED && entry->in_drop)
		return RELEASING;
	if (state == PLASMID_PROMISED && entry->granules == 0)
		return 0;
	r = pm_state_sealed(state) ? PLASMID_E_ALREADY_SEALED : pm_state_code(state);
	return pm_fail(r, "%s", plasmid_error_message(r));
}

/* Like may_begin, but instead of returning RELEASING, releases the refs of the object's previous copy and checks
 * again. */
static int32_t await_promised(pm_client *client, const plasmid_ref *ref, uint32_t *slot, bool *locked) {
	int32_t r;
	while ((r = may_begin(client, ref, slot)) == RELEASING) {
		PM_VERIFY(client->super->drop_head != 0); /* otherwise this loop would never end */
		pm_release_children(client, REFS_PER_SECTION);
		r = pm_lock_yield(client);
		*locked = r == 0;
		if (r != 0)
			break;
	}
	return r;
}

/* Allocates an extent for an object that already has a slot. If this client has a quota or other puts are waiting for
 * space, it must use pm_space_take, the only function that honors those. That also allocates a slot, which is freed
 * again here. */
static int32_t take_extent(pm_client *client, uint32_t granules, uint32_t align, uint32_t *node, bool *locked) {
	uint32_t spare;
	if (client->quota == 0 && !pm_queued(client))
		return pm_space_take_extent(client, granules, align, node, locked);
	int32_t r = pm_space_take(client, granules, align, &spare, node, locked);
	if (r == 0) {
		pm_entry_at(client, spare)->node = 0;
		pm_slot_return(client, spare);
	}
	/* This object already has a slot, so it bypasses the puts that wait for one. Otherwise it could deadlock: they may
	 * get a slot only after it has been written and read. */
	if (r == PLASMID_E_TABLE_FULL && *locked && pm_quota_allows(client, granules))
		return pm_space_take_extent(client, granules, align, node, locked);
	return r;
}

int32_t pm_create_promised(pm_client *client, const plasmid_item *item, const pm_object_layout *layout,
                           uint64_t file_offset, uint32_t *slot, bool *locked) {
	uint32_t node;
	*locked = true;
	if (item->name_bytes > 0 || (item->flags & (PLASMID_ITEM_PIN | PLASMID_ITEM_PIN_NAME)) != 0)
		return pm_fail(PLASMID_E_INVALID, "the draft of a promised object cannot have a name or a pin");
	int32_t r;
	do {
		r = await_promised(client, &item->ref, slot, locked);
		if (r == 0)
			r = file_offset == 0 ? take_extent(client, layout->granules, layout->align, &node, locked)
			                     : take_extent(client, trailer_granules(client, item, layout), 1, &node, locked);
		if (r != 0)
			return r;
		/* The lock may have been released meanwhile. */
		r = may_begin(client, &item->ref, slot);
		if (r != 0)
			pm_heap_free(&client->super->heap, client->nodes, node);
	} while (r == RELEASING);
	if (r != 0)
		return r;
	pm_promise_list(client, *slot, PM_PROMISE_UNLISTED);
	if (file_offset == 0) {
		fill(client, *slot, node, item, layout->bytes, pm_unix_seconds(), true);
		set_extent(client, *slot, node);
	} else {
		fill_oversize(client, *slot, node, item, layout, file_offset, true);
	}
	pm_entry *entry = pm_entry_at(client, *slot);
	PM_FAILPOINT("create:filled");
	pm_store(&entry->word, pm_word(pm_word_version(pm_load(&entry->word)), client->slot + 1, PLASMID_CREATED));
	PM_FAILPOINT("create:published");
	pm_lease_add_fixed(client, *slot);
	return 0;
}

/* ---- the seal -------------------------------------------------------------------------------------- */

/* Retains up to `limit` more of the draft's contained refs. Returns 1 if all are now retained, 0 if another call is
 * needed, or an error. */
static int32_t retain_some(pm_client *client, uint32_t slot, uint32_t limit) {
	pm_entry *entry = pm_entry_at(client, slot);
	pm_reference *references = (pm_reference *)pm_trailer(client, entry);
	while (entry->linked < entry->references && limit-- > 0) {
		pm_reference *reference = &references[entry->linked];
		uint32_t target, hint = reference->slot & ~PLASMID_SLOT_MAY_BE_DEAD;
		int32_t r = pm_locate_retainable(client, hint, reference->id, &target);
		/* A ref from another store also yields LOST, but must be rejected. It has a slot hint and no matching entry. */
		bool dead = r == PLASMID_E_FREED || (r == PLASMID_E_LOST && (hint == 0 || target != 0));
		if (dead && hint != reference->slot) {
			reference->slot = 0;
			entry->linked++;
			continue;
		}
		if (r == 0 && target == slot) /* a promised object cannot contain itself */
			r = PLASMID_E_NOT_SEALED;
		if (r != 0)
			return pm_fail(r, "contained ref %u of %u is not a sealed object of this store", entry->linked,
			               entry->references);
		reference->slot = target;
		pm_entry_at(client, target)->contained++;
		entry->linked++;
		pm_update_retention(client, target);
	}
	return entry->linked == entry->references;
}

int32_t pm_retain_children(pm_client *client, uint32_t slot, bool *locked) {
	int32_t r;
	if (pm_entry_at(client, slot)->references == 0)
		return 0;
	uint64_t word = pm_load(&pm_entry_at(client, slot)->word);
	while ((r = retain_some(client, slot, REFS_PER_SECTION)) == 0) {
		r = pm_lock_yield(client);
		*locked = r == 0;
		if (r != 0)
			return r;
		/* Another process may have freed this promised object while the lock was released. */
		if (pm_load(&pm_entry_at(client, slot)->word) != word)
			return pm_fail(PLASMID_E_FREED, "the promised object was freed before it was sealed");
	}
	return r < 0 ? r : 0;
}

int32_t pm_create_may_commit(pm_client *client, uint32_t slot, uint32_t flags, pm_name_lookup *lookup) {
	const pm_entry *entry = pm_entry_at(client, slot);
	*lookup = (pm_name_lookup){0};
	if (entry->name_bytes == 0)
		return 0;
	const uint8_t *name = pm_name_of(client, entry);
	lookup->hash = pm_name_hash(client, name, entry->name_bytes);
	return (flags & PLASMID_ITEM_REPLACE) == 0 ? 0 : may_replace(client, name, entry->name_bytes, lookup);
}

static void set_sealed(const pm_client *client, pm_entry *entry, uint32_t creator) {
	uint32_t state = pm_oversize(client, entry) ? PLASMID_SPILLED : PLASMID_SEALED;
	pm_store(&entry->word, pm_word(pm_word_version(pm_load(&entry->word)), creator, state));
}

/* The commit point of a put. The state word is written last, so a crash never leaves an incomplete sealed entry. */
static inline __attribute__((always_inline)) void publish(pm_client *client, uint32_t slot, uint32_t creator) {
	pm_entry *entry = pm_entry_at(client, slot);
	PM_ASSERT(entry->linked == entry->references);
	if (entry->name_bytes > 0)
		entry->name_order = ++client->super->order;
	entry->stamp = pm_recency_tick(client);
	PM_FAILPOINT("seal:filled");
	pm_event_add(client, PLASMID_KIND_SEAL, slot);
	PM_ORDERED(pm_store_relaxed(&entry->check, pm_entry_checksum(entry)), set_sealed(client, entry, creator));
	PM_FAILPOINT("seal:published");
}

void pm_create_publish(pm_client *client, uint32_t slot) {
	publish(client, slot, pm_word_creator(pm_load(&pm_entry_at(client, slot)->word)));
	client->super->sealed_total++;
}

void pm_create_commit(pm_client *client, uint32_t slot, const pm_name_lookup *lookup) {
	pm_entry *entry = pm_entry_at(client, slot);
	publish(client, slot, client->slot + 1);
	if (pm_oversize(client, entry)) {
		client->spill->spilled++;
		client->spill->spilled_bytes += entry->bytes;
	}
	/* Unbind the replaced object. Until then both objects have the name; after a crash, the rebuild picks the one with
	 * the greater name_order. */
	if (lookup->replaces != 0) {
		pm_entry *replaced = pm_entry_at(client, lookup->replaces);
		pm_index_remove_name(client, lookup->replaces);
		pm_store(&replaced->name_bytes, 0);
		PM_FAILPOINT("seal:unbound");
		pm_update_retention(client, lookup->replaces);
	}
	if (entry->name_bytes > 0 && !entry->named)
		pm_index_add_name(client, slot, lookup->hash);
	client->super->sealed_total++;
	if (client->held.handles[slot] == 0) /* otherwise its handle already retains it */
		pm_update_retention(client, slot);
	pm_notify(client, entry->id[0]);
	if (entry->name_bytes > 0)
		pm_notify(client, lookup->hash);
}
