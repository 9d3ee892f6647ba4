#include "object/table/name_index.h"

#include <string.h>

#include "base/interrupt.h"
#include "base/failpoint.h"
#include "platform/cpu/atomic.h"
#include "platform/cpu/prefetch.h"
#include "base/mix.h"
#include "base/racy.h"
#include "segment/wait/waiters.h"

#define CHAIN_LOCKED 0x80000000u /* flag in the head of a chain; slots have at most 31 bits */
#define CHAIN_CHECKS 64
#define FIRST_BUCKETS 64u
#define MAX_STEPS 4096u /* bounds lock-free searches, because a writer may briefly create a cycle */
#define SCAN_CHAINS 16u /* chains whose cache misses a scan overlaps */
#define PREFETCHED_LINKS 4u

static uint32_t mask_of(uint32_t buckets) {
	return buckets <= 1 ? 0 : 0xffffffffu >> __builtin_clz(buckets - 1);
}

static uint32_t bucket_of(uint32_t hash, uint32_t buckets) {
	uint32_t mask = mask_of(buckets);
	uint32_t bucket = hash & mask;
	return bucket < buckets ? bucket : bucket & (mask >> 1);
}

/* Returns the bucket that the new bucket `fresh` is split from: the same index without its highest bit. */
static uint32_t split_source(uint32_t fresh) {
	return fresh & ~(1u << (31 - __builtin_clz(fresh)));
}

void pm_index_clear(pm_client *client) {
	pm_superblock *super = client->super;
	uint32_t heads = super->entries_reserved < FIRST_BUCKETS ? super->entries_reserved : FIRST_BUCKETS;
	pm_store_relaxed(&super->name_buckets, heads); /* atomic, because lookups read it without the lock */
	super->names = 0;
	for (uint32_t head = 0; head < heads; head++)
		pm_store_relaxed(&client->names[head], 0);
}

/* Packs the last bytes of a name, up to eight, into one word. Most names are at most that long, so this avoids a call
 * to memcpy. */
static inline uint64_t tail_of(const uint8_t *at, uint32_t bytes) {
	uint32_t first, last;
	if (bytes >= sizeof first) {
		memcpy(&first, at, sizeof first);
		memcpy(&last, at + bytes - sizeof last, sizeof last);
		return (uint64_t)first << 32 | last;
	}
	return bytes == 0 ? 0 : (uint64_t)at[0] << 16 | (uint64_t)at[bytes >> 1] << 8 | at[bytes - 1];
}

/* Hashes eight bytes per multiplication. Keyed with the store's random generation, to prevent crafted collisions. */
static inline __attribute__((always_inline)) uint64_t hash_of(const pm_client *client, const uint8_t *name,
                                                              uint32_t bytes) {
	uint64_t key = client->plan.generation, hash = key ^ (bytes + 0x9e3779b97f4a7c15ull), word;
	for (; bytes > sizeof word; bytes -= (uint32_t)sizeof word, name += sizeof word) {
		memcpy(&word, name, sizeof word);
		hash = pm_mix(word ^ key, hash ^ 0xa0761d6478bd642full);
	}
	hash = pm_mix(tail_of(name, bytes) ^ key, hash ^ 0xe7037ed1a0b428dbull);
	return hash;
}

uint64_t pm_string_hash(const pm_client *client, const uint8_t *text, uint32_t bytes) {
	return hash_of(client, text, bytes);
}

uint32_t pm_name_hash(const pm_client *client, const uint8_t *name, uint32_t bytes) {
	uint64_t hash = hash_of(client, name, bytes);
	return (uint32_t)(hash ^ hash >> 32);
}

/* Returns the number of hash buckets in use. Requires the lock. */
static uint32_t buckets(const pm_client *client) {
	uint32_t count = client->super->name_buckets;
	PM_VERIFY(count > 0 && count <= client->super->entries_reserved);
	return count;
}

static void split_names(pm_client *client) {
	pm_superblock *super = client->super;
	uint32_t fresh = buckets(client), steps = 0;
	uint32_t *from = &client->names[split_source(fresh)];
	pm_fence_release(); /* see may_have_split */
	pm_store_relaxed(&client->names[fresh], 0);
	while (*from != 0) {
		PM_VERIFY(steps++ < super->names);
		pm_entry *entry = pm_entry_linked(client, *from);
		if (bucket_of(entry->name_hash, fresh + 1) != fresh) {
			from = &entry->name_next;
			continue;
		}
		uint32_t slot = *from;
		pm_store_relaxed(from, entry->name_next);
		pm_store_relaxed(&entry->name_next, client->names[fresh]);
		pm_store_relaxed(&client->names[fresh], slot);
	}
	pm_store(&super->name_buckets, fresh + 1);
}

PM_RACY void pm_index_prefetch(const pm_client *client, const uint32_t *hashes, uint32_t count) {
	const uint32_t heads = pm_load(&client->super->name_buckets);
	uint32_t slots[2 * PM_PREFETCHED_NAMES];
	if (heads < PM_PREFETCHED_NAMES || heads > client->plan.max_objects)
		return;
	for (uint32_t i = 0; i < count; i++) {
		slots[2 * i] = pm_load_relaxed(&client->names[bucket_of(hashes[i], heads)]) & ~CHAIN_LOCKED;
		slots[2 * i + 1] = pm_load_relaxed(&client->names[split_source(heads + i)]) & ~CHAIN_LOCKED;
	}
	/* The loads of one round don't depend on each other, so their cache misses overlap. */
	for (uint32_t round = 0; round < PREFETCHED_LINKS; round++)
		for (uint32_t i = 0; i < 2 * count; i++)
			if (slots[i] != 0 && slots[i] <= client->plan.max_objects)
				slots[i] = pm_load_relaxed(&pm_entry_at(client, slots[i])->name_next);
}

void pm_index_shrink(pm_client *client, uint32_t count) {
	pm_superblock *super = client->super;
	if (buckets(client) > count)
		pm_notify_all(client); /* see pm_index_lacks */
	for (uint32_t last = buckets(client) - 1; last >= count; last--) {
		const uint32_t first = client->names[last];
		if (first != 0) {
			uint32_t *end = &client->names[split_source(last)];
			for (uint32_t steps = 0; *end != 0; end = &pm_entry_linked(client, *end)->name_next)
				PM_VERIFY(steps++ < super->names);
			pm_store(end, first);
		}
		pm_store(&super->name_buckets, last);
	}
}

void pm_index_add_name(pm_client *client, uint32_t slot, uint32_t hash) {
	pm_superblock *super = client->super;
	pm_entry *entry = pm_entry_at(client, slot);
	PM_ASSERT(!entry->named && entry->name_bytes != 0);
	super->names++;
	if (super->names > super->name_buckets && super->name_buckets < super->entries_reserved)
		split_names(client);
	pm_store_relaxed(&entry->name_hash, hash);
	entry->named = 1;
	uint32_t *head = &client->names[bucket_of(hash, buckets(client))];
	pm_store_relaxed(&entry->name_next, *head);
	pm_store(head, slot);
}

void pm_index_remove_name(pm_client *client, uint32_t slot) {
	pm_entry *entry = pm_entry_at(client, slot);
	if (!entry->named)
		return;
	uint32_t *from = &client->names[bucket_of(entry->name_hash, buckets(client))], steps = 0;
	while (*from != slot) {
		PM_VERIFY(steps++ < client->super->names);
		from = &pm_entry_linked(client, *from)->name_next;
	}
	pm_store_relaxed(from, entry->name_next);
	entry->named = 0;
	client->super->names--;
}

void pm_index_withdraw_name(pm_client *client, uint32_t slot) {
	pm_index_remove_name(client, slot);
	pm_store_relaxed(&pm_entry_at(client, slot)->name_next, PM_NAME_WITHDRAWN);
}

void pm_index_count_names(pm_client *client, uint32_t added) {
	pm_superblock *super = client->super;
	if (added == 0)
		return;
	super->names += added;
	PM_VERIFY(super->names <= super->entries_used);
	while (super->names > super->name_buckets && super->name_buckets < super->entries_reserved)
		split_names(client);
}

static uint32_t *head_of(const pm_client *client, uint32_t hash) {
	return &client->names[bucket_of(hash, buckets(client))];
}

bool pm_chain_lock(pm_client *client, uint32_t hash) {
	uint32_t *head = head_of(client, hash);
	for (int check = 0; check < CHAIN_CHECKS; check++) {
		uint32_t first = pm_load_relaxed(head) & ~CHAIN_LOCKED;
		if (pm_cas(head, &first, first | CHAIN_LOCKED))
			return true;
		pm_relax();
	}
	return false;
}

void pm_chain_unlock(pm_client *client, uint32_t hash) {
	uint32_t *head = head_of(client, hash);
	pm_store(head, pm_load_relaxed(head) & ~CHAIN_LOCKED);
}

void pm_chain_replace(pm_client *client, uint32_t hash, uint32_t old, uint32_t fresh) {
	uint32_t *head = head_of(client, hash), *link = head;
	uint32_t next = pm_load_relaxed(head) & ~CHAIN_LOCKED;
	for (uint32_t steps = 0; old != 0 && next != old; steps++) {
		PM_VERIFY(steps < client->plan.max_objects);
		link = &pm_entry_linked(client, next)->name_next;
		next = pm_load_relaxed(link);
	}
	if (old != 0)
		next = pm_load_relaxed(&pm_entry_at(client, old)->name_next);
	if (fresh != 0) {
		pm_entry *entry = pm_entry_at(client, fresh);
		pm_store_relaxed(&entry->name_hash, hash);
		pm_store_relaxed(&entry->name_next, next);
		next = fresh;
	}
	pm_store(link, link == head ? next | CHAIN_LOCKED : next);
}

/* Returns the slot that has this name, or 0, searching at most `max` entries of its bucket. If `heap` is NULL, compares
 * only hashes and lengths. */
static inline __attribute__((always_inline)) uint32_t find_name(const pm_client *client, const uint8_t *heap,
                                                                const uint8_t *name, uint32_t bytes, uint32_t hash,
                                                                uint32_t max) {
	const pm_superblock *super = client->super;
	uint32_t heads = pm_load(&super->name_buckets);
	if (heads == 0 || heads > client->plan.max_objects)
		return 0;
	uint32_t slot = pm_load(&client->names[bucket_of(hash, heads)]) & ~CHAIN_LOCKED;
	for (uint32_t steps = 0; slot != 0 && steps < max; steps++) {
		if (slot > client->plan.max_objects)
			return 0;
		const pm_entry *entry = pm_entry_at(client, slot);
		if (pm_load_relaxed(&entry->name_hash) == hash && pm_load_relaxed(&entry->name_bytes) == bytes) {
			if (heap == NULL)
				return slot;
			/* Without the lock, these fields may come from two different objects, so check that the name lies inside the
			 * mapping before reading it. */
			uint64_t at = pm_trailer_at(client, entry) + pm_load_relaxed(&entry->references) * sizeof(pm_reference);
			if (at <= client->size.heap_mapped && bytes <= client->size.heap_mapped - at &&
			    pm_racy_equal(heap + at, name, bytes))
				return slot;
		}
		slot = pm_load_relaxed(&entry->name_next);
	}
	return 0;
}

uint32_t pm_index_find_name(const pm_client *client, const uint8_t *name, uint32_t bytes, uint32_t hash) {
	return find_name(client, client->heap_writable, name, bytes, hash, client->plan.max_objects);
}

uint32_t pm_index_find_name_optimistic(const pm_client *client, const uint8_t *name, uint32_t bytes, uint32_t hash) {
	return find_name(client, client->heap_peek, name, bytes, hash, MAX_STEPS);
}

uint32_t pm_index_guess_name(const pm_client *client, uint32_t bytes, uint32_t hash) {
	return find_name(client, NULL, NULL, bytes, hash, MAX_STEPS);
}

/* Follows a chain, and returns a digest of its entries' slots and words. Returns 0 if one may have the name. */
static inline uint64_t digest_without(const pm_client *client, const uint32_t *head, uint32_t hash) {
	uint64_t digest = 1;
	for (uint32_t slot = pm_load(head) & ~CHAIN_LOCKED, steps = 0; slot != 0; steps++) {
		if (slot > client->plan.max_objects || steps == MAX_STEPS)
			return 0;
		const pm_entry *entry = pm_entry_at(client, slot);
		const uint32_t next = pm_load(&entry->name_next);
		const bool is_equal = pm_load(&entry->name_hash) == hash;
		const uint64_t word = pm_load(&entry->word);
		if (is_equal && (!pm_word_reserves_name(word) || pm_word_batched(word)))
			return 0;
		digest = pm_mix(digest ^ word, slot ^ 0xa0761d6478bd642full) | 2;
		slot = next;
	}
	return digest;
}

/* Returns true if `bucket` may have been split since the index had `before` buckets, or is being split. A split starts
 * when there are more names than buckets, and counts its new bucket last. */
PM_RACY static bool may_have_split(const pm_superblock *super, uint32_t bucket, uint32_t before) {
	const uint32_t size = mask_of(before) + 1, after = pm_load(&super->name_buckets);
	const uint32_t fresh = bucket < size / 2 && bucket + size / 2 >= before ? bucket + size / 2 : bucket + size;
	if (fresh != after)
		return fresh < after;
	return pm_load(&super->names) > after || pm_load(&super->name_buckets) != after;
}

/* Names keep their order within a chain, and a removed entry keeps its link. So a search can only miss a name if an entry
 * on its way is reused meanwhile, which changes that entry's word between two passes, or if the chain is split. */
bool pm_index_lacks(const pm_client *client, uint32_t hash) {
	const uint32_t heads = pm_load(&client->super->name_buckets);
	if (heads == 0 || heads > client->plan.max_objects)
		return false;
	const uint32_t bucket = bucket_of(hash, heads), *head = &client->names[bucket];
	const uint64_t digest = digest_without(client, head, hash);
	if (digest == 0 || (digest != 1 && digest != digest_without(client, head, hash)))
		return false;
	return !may_have_split(client->super, bucket, heads);
}

static uint32_t reversed(uint32_t bits) {
	bits = (bits & 0x55555555u) << 1 | (bits >> 1 & 0x55555555u);
	bits = (bits & 0x33333333u) << 2 | (bits >> 2 & 0x33333333u);
	return __builtin_bswap32((bits & 0x0f0f0f0fu) << 4 | (bits >> 4 & 0x0f0f0f0fu));
}

/* Returns the first cursor beyond the bucket of this one, or 0 after the last bucket. */
static uint32_t next_cursor(uint32_t cursor, uint32_t buckets) {
	uint32_t mask = mask_of(buckets), highest = (mask >> 1) + 1;
	bool is_split = ((reversed(cursor) & mask) | highest) < buckets;
	return (cursor | ~reversed(is_split ? mask : mask >> 1)) + 1;
}

/* Appends the slots of a chain whose reversed hashes are in [first, last]. Returns false if they don't all fit. */
static bool collect(const pm_client *client, uint32_t head, uint32_t first, uint32_t last,
                    uint32_t slots[PLASMID_SCAN_ROWS], uint32_t *count) {
	for (uint32_t slot = head, steps = 0; slot != 0; slot = pm_entry_at(client, slot)->name_next) {
		PM_VERIFY(steps++ < pm_slots_used(client));
		const pm_entry *entry = pm_entry_linked(client, slot);
		pm_prefetch_read(entry);
		const uint32_t position = reversed(entry->name_hash);
		if (position < first || position > last)
			continue;
		if (*count == PLASMID_SCAN_ROWS)
			return false;
		slots[(*count)++] = slot;
	}
	return true;
}

uint32_t pm_index_scan(const pm_client *client, uint32_t *cursor, uint32_t slots[PLASMID_SCAN_ROWS]) {
	uint32_t heads[SCAN_CHAINS], ends[SCAN_CHAINS], chains = 0, at = *cursor, count = 0;
	do {
		heads[chains] = *head_of(client, reversed(at));
		ends[chains++] = at = next_cursor(at, buckets(client));
	} while (at != 0 && chains < SCAN_CHAINS);
	for (uint32_t i = 0; i < chains; i++)
		if (heads[i] != 0)
			pm_prefetch_read(&pm_entry_linked(client, heads[i])->name_next);
	for (uint32_t i = 0; i < chains; i++) {
		const uint32_t before = count;
		uint32_t last = ends[i] - 1;
		/* Under a few keys, similar short names form chains that are longer than a page. Return such a chain in parts. */
		while (!collect(client, heads[i], *cursor, last, slots, &count)) {
			if (i > 0)
				return before;
			PM_VERIFY(last != *cursor);
			last = *cursor + (last - *cursor) / 2;
			count = 0;
		}
		*cursor = last + 1;
		if (*cursor != ends[i])
			break;
	}
	return count;
}

bool pm_index_consistent(const pm_client *client, const uint32_t *interrupt) {
	const pm_superblock *super = client->super;
	uint32_t found = 0;
	if (super->name_buckets > super->entries_reserved)
		return false;
	for (uint32_t i = 0; i < super->name_buckets; i++)
		for (uint32_t slot = client->names[i]; slot != 0; slot = pm_entry_at(client, slot)->name_next) {
			if (slot > super->entries_used || found++ == super->names || pm_interrupted(interrupt))
				return false;
			const pm_entry *entry = pm_entry_at(client, slot);
			if (!entry->named || bucket_of(entry->name_hash, super->name_buckets) != i)
				return false;
		}
	return found == super->names;
}
