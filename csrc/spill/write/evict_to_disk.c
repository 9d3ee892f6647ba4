#include "heap/heap.h"
#include "spill/write/evict_to_disk.h"

#include <stdlib.h>
#include <string.h>

#include "recovery/verify.h"
#include "base/failpoint.h"
#include "base/error.h"
#include "object/lifecycle/event_log.h"
#include "object/eviction/copies.h"
#include "object/eviction/means.h"
#include "object/lifecycle/lifecycle.h"
#include "object/table/lookup.h"
#include "object/holders/holder_bits.h"
#include "object/table/payload_sum.h"
#include "segment/lock/lock.h"
#include "object/table/spill_location.h"
#include "platform/cpu/atomic.h"
#include "platform/time/clock.h"
#include "platform/threads/futex.h"
#include "base/checksum.h"
#include "object/space/quota.h"
#include "object/space/growth.h"
#include "object/space/space.h"
#include "spill/files/file_table.h"
#include "spill/files/compaction.h"
#include "spill/directories/directory_identity.h"
#include "spill/write/victims.h"
#include "spill/files/file_writer.h"

#define PUBLISH_BATCH 64u /* objects evicted before the lock is released and reacquired */
/* Allocator nodes needed to keep a spilled object's references and name in the heap. */
#define NODES_PER_TRAILER 2u
#define MIN_SPARE_NODES 4u        /* allocator nodes that must be spare for any allocation or free */
#define POLL_NS 10000000u         /* how often a waiter checks that the spilling process is alive */
#define TAKEOVER_NS 1000000000ull /* stop waiting for another spiller after this long; safe even if it resumes */
#define MAX_ATTEMPTS 16u          /* times a pass chooses victims, if readers keep leasing those it chose */
#define MIN_PASS_DIVISOR 16u      /* a spill pass frees at least 1/16 of the capacity, to amortize its scan */

/* ---- one pass at a time ---------------------------------------------------------------------------- */

/* Lets only one process spill at a time. Returns 0 if this process may now run a spill pass, or 1 after waiting for
 * another process's pass to finish. */
static int32_t begin_pass(pm_client *client) {
	uint32_t *busy = &client->spill->busy;
	uint64_t deadline = pm_monotonic_ns() + TAKEOVER_NS;
	for (bool waited = false;; waited = true) {
		uint32_t seen = pm_load(busy);
		bool stale = seen != 0 && (!pm_word_alive(client, seen) || pm_monotonic_ns() > deadline);
		if (seen == 0 && waited)
			return 1;
		if ((seen == 0 || stale) && pm_cas(busy, &seen, client->lock_word))
			return 0;
		if (seen != 0)
			pm_futex_wait(busy, seen, POLL_NS);
	}
}

static void end_pass(pm_client *client) {
	uint32_t own = client->lock_word;
	if (pm_cas(&client->spill->busy, &own, 0))
		pm_futex_wake(&client->spill->busy, INT32_MAX);
}

/* ---- switching an object to SPILLED --------------------------------------------------------------- */

/* Copies the object's references and name (its trailer) to a new extent, because they stay in memory when the payload
 * is spilled. Returns that extent's node, or 0 if the heap is full. */
static uint32_t move_trailer(pm_client *client, pm_entry *entry, uint32_t granules) {
	uint32_t node = pm_space_try_extent(client, granules);
	if (node == 0)
		return 0;
	uint64_t at = pm_references_at(entry->bytes);
	memcpy(client->heap_writable + pm_to_bytes(client, client->nodes[node].start) + pm_within_granule(client, at),
	       pm_payload_writable(client, entry) + at, pm_trailer_bytes(entry));
	return node;
}

/* Used instead of move_trailer when the heap is full. Moves the object's references and name to the front of its own
 * extent, and frees the rest of the extent. The object is already SPILLED, and one atomic write switches it to the new
 * position. pm_can_spill guarantees that the old and new positions do not overlap. */
static uint32_t move_within(pm_client *client, const pm_entry *entry, uint32_t granules) {
	pm_disk_location *location = &client->locations[entry - client->entries];
	uint8_t *to = client->heap_writable + pm_to_bytes(client, entry->start);
	uint64_t at = pm_references_at(entry->bytes);
	PM_ASSERT(pm_to_granules(client, at) >= granules);
	memcpy(to + pm_within_granule(client, at), to + at, pm_trailer_bytes(entry));
	PM_FAILPOINT("spill:moved");
	pm_store(&location->trailer, pm_packed_extent(entry->start, granules));
	pm_heap_shrink(&client->super->heap, client->nodes, entry->node, granules);
	return entry->node;
}

static void publish(pm_client *client, uint32_t slot, uint64_t sum) {
	pm_entry *entry = pm_entry_at(client, slot);
	uint32_t own = pm_own_node(client, slot, entry->node);
	uint32_t rest = pm_trailer_granules(client, entry), node = rest == 0 ? 0 : move_trailer(client, entry, rest);
	pm_disk_location *location = &client->locations[slot];
	bool within = rest != 0 && node == 0;
	uint32_t tail = entry->start + pm_to_granules(client, pm_references_at(entry->bytes));
	location->sum = sum;
	pm_store(&location->trailer, rest == 0 ? 0 : pm_packed_extent(within ? tail : client->nodes[node].start, rest));
	pm_uncharge(client, entry);
	PM_FAILPOINT("spill:filled");
	pm_event_add(client, PLASMID_KIND_SPILL, slot);
	pm_store(&entry->word, pm_word(pm_word_version(pm_load(&entry->word)) + 1, pm_word_creator(pm_load(&entry->word)),
	                               PLASMID_SPILLED));
	pm_fence_release(); /* readers must see SPILLED before another object overwrites the bytes */
	PM_FAILPOINT("spill:published");
	if (within)
		node = move_within(client, entry, rest);
	else
		pm_heap_free(&client->super->heap, client->nodes, own);
	entry->node = node;
	if (node != 0)
		PM_EXTENT_OWNER(client->nodes[node]) = slot;
	client->spill->spilled++;
	client->spill->spilled_bytes += entry->bytes;
	client->spill->spilled_total++;
}

/* Marks an object that was chosen for eviction as SPILLED and frees its memory. If its bytes were corrupted in memory,
 * discards it as damaged instead. Returns false, changing nothing, if the object has changed or is in use. Requires the
 * lock. */
static bool try_publish(pm_client *client, const pm_victim *victim, uint32_t file) {
	pm_entry *entry = pm_entry_at(client, victim->slot);
	pm_disk_location *location = &client->locations[victim->slot];
	if (pm_load(&entry->word) != victim->word || entry->start != victim->start || !pm_can_spill(client, victim->slot) ||
	    client->super->heap.spare < MIN_SPARE_NODES)
		return false;
	if (file == 0) {
		if (location->file_offset == 0)
			return false;
		publish(client, victim->slot, location->sum);
		return true;
	}
	if (location->file_offset != 0)
		return false;
	if (!pm_sum_matches(pm_sum_of(client, victim->slot), victim->sum)) {
		pm_quarantine(client, victim->slot);
		return true;
	}
	location->sum = victim->sum;
	location->check = pm_disk_location_checksum(entry, location);
	pm_disk_location_set(client, victim->slot, pm_file_offset(file, victim->at));
	PM_FAILPOINT("spill:placed");
	publish(client, victim->slot, victim->sum);
	return true;
}

static int32_t publish_all(pm_client *client, const pm_victim *victims, uint32_t count, bool clean, uint32_t file) {
	int32_t done = 0;
	for (uint32_t i = 0; i < count;) {
		bool locked;
		int32_t before = done;
		int32_t r = pm_lock(client);
		if (r != 0)
			return r;
		/* Each spilled object needs allocator nodes for the extent that keeps its references and name in memory. If
		 * reserving them fails, continue anyway and evict only as many objects as the existing nodes allow. */
		r = pm_space_reserve_nodes(client, PUBLISH_BATCH * NODES_PER_TRAILER + MIN_SPARE_NODES, &locked);
		if (!locked)
			return r;
		for (uint32_t n = 0; i < count && n < PUBLISH_BATCH; i++)
			if (victims[i].clean == clean) {
				done += try_publish(client, &victims[i], file);
				n++;
			}
		/* Wake the threads that wait for space, but only if something was freed. This thread is waiting for space too, so
		 * waking it without progress would make it retry in a busy loop. */
		if (done > before)
			pm_space_released(client);
		pm_unlock(client);
	}
	return done;
}

/* ---- writing the file ----------------------------------------------------------------------------- */

static int32_t write_one(pm_client *client, pm_file_writer *writer, pm_victim *victim) {
	const pm_entry *entry = pm_entry_at(client, victim->slot);
	/* Read through the core's own mapping of the heap. The mapping that the application sees may contain private copies
	 * of pages that the application has modified. */
	const uint8_t *payload = client->heap_writable + pm_to_bytes(client, victim->start);
	pm_spill_header header = {.magic = PM_SPILL_OBJECT_MAGIC,
	                          .bytes = victim->bytes,
	                          .inband = pm_load_relaxed(&entry->inband),
	                          .buffers = pm_load_relaxed(&entry->buffers),
	                          .references = pm_load_relaxed(&entry->references),
	                          .generation = client->plan.generation};
	pm_checksum sum;
	for (int i = 0; i < 4; i++)
		header.id[i] = pm_load_relaxed(&entry->id[i]);
	int32_t r = pm_file_writer_put(client, writer, victim->at - sizeof header, (const uint8_t *)&header, sizeof header);
	pm_checksum_begin(&sum);
	for (uint64_t at = 0; r == 0 && at < victim->bytes; at += PM_SPILL_CHUNK) {
		uint64_t bytes = victim->bytes - at < PM_SPILL_CHUNK ? victim->bytes - at : PM_SPILL_CHUNK;
		pm_checksum_add(&sum, payload + at, bytes);
		r = pm_file_writer_put(client, writer, victim->at + at, payload + at, bytes);
	}
	victim->sum = pm_checksum_end(&sum);
	return r;
}

static int32_t write_file(pm_client *client, uint32_t file, pm_victim *victims, uint32_t count, uint64_t bytes) {
	pm_file_writer writer;
	int32_t r = pm_file_writer_begin(client, file, &writer);
	if (r != 0)
		return r;
	for (uint32_t i = 0; i < count && r == 0; i++)
		if (!victims[i].clean)
			r = write_one(client, &writer, &victims[i]);
	if (r == 0)
		return pm_file_writer_end(client, &writer, bytes);
	pm_file_writer_abort(client, &writer);
	return r;
}

static int32_t begin_file(pm_client *client, uint64_t bytes) {
	int32_t r = pm_lock(client);
	if (r != 0)
		return r;
	r = pm_file_table_begin(client, bytes, false);
	pm_unlock(client);
	return r != 0 ? r : pm_fail(PLASMID_E_SPILL_LIMIT, "all %u files are in use", PM_SPILL_FILES - 1);
}

static int32_t complete_file(pm_client *client, uint32_t file) {
	int32_t r = pm_lock(client);
	if (r != 0)
		return r;
	pm_file_table_complete(client, file);
	pm_unlock(client);
	return 0;
}

int32_t pm_spill_drop_copies(pm_client *client) {
	uint32_t used, slot = 1;
	int32_t r;
	do {
		r = pm_lock(client);
		if (r != 0)
			return r;
		used = pm_slots_used(client);
		for (uint32_t steps = 0; slot <= used && steps < 1024; slot++, steps++)
			if (pm_state_of(pm_entry_at(client, slot)) == PLASMID_SEALED)
				pm_disk_location_clear(client, slot);
		pm_unlock(client);
	} while (slot <= used);
	r = pm_file_table_remove_dead(client);
	return r < 0 ? r : pm_spill_compact_for_space(client, pm_load_relaxed(&client->shortage.file_bytes));
}

/* Writes one spill file with those objects in `victims` that have no disk copy yet, then marks them as SPILLED and
 * frees their memory. Returns the number of objects evicted, or an error. */
static int32_t write_out(pm_client *client, pm_victim *victims, uint32_t count, uint64_t bytes) {
	int32_t file = begin_file(client, bytes);
	if (file == PLASMID_E_SPILL_LIMIT && pm_spill_drop_copies(client) >= 0)
		file = begin_file(client, bytes);
	if (file < 0)
		return file;
	PM_FAILPOINT("spill:begun");
	int32_t r = write_file(client, (uint32_t)file, victims, count, bytes);
	if (r == 0)
		r = complete_file(client, (uint32_t)file);
	if (r == 0)
		r = publish_all(client, victims, count, false, (uint32_t)file);
	pm_file_table_release(client, (uint32_t)file);
	return r;
}

/* ---- a pass ---------------------------------------------------------------------------------------- */

/* Returns how many objects, from the start of `victims`, to evict in order to free `wanted` bytes. Those that have no
 * disk copy yet must be written to a file; sets *bytes to the size of that file. */
static uint32_t choose(const pm_client *client, pm_victim *victims, uint32_t count, uint64_t wanted, uint64_t *bytes) {
	uint64_t freed = 0, end = sizeof(pm_spill_header);
	uint32_t chosen = 0, written = 0;
	for (; chosen < count && freed < wanted; chosen++) {
		pm_victim *victim = &victims[chosen];
		if (!victim->clean) {
			uint64_t at = pm_spill_payload_at(end, victim->bytes, PM_PAGE);
			if (written > 0 && at + victim->bytes > pm_file_table_max_bytes(client))
				break;
			victim->at = at;
			end = at + pm_align(victim->bytes, PM_ALIGNMENT);
			written++;
		}
		freed += pm_to_bytes(client, victim->granules);
	}
	*bytes = written > 0 ? end : 0;
	return chosen;
}

/* Writes the spill file, trying each spill directory in turn until a write succeeds. */
static int32_t write_anywhere(pm_client *client, pm_victim *victims, uint32_t count, uint64_t bytes) {
	/* Check first, so as not to take over the row of a file that this process cannot overwrite or remove. */
	int32_t r = pm_identity_check_any(client);
	if (r != 0)
		return r;
	r = PLASMID_E_SPILL;
	for (uint32_t i = 0; (i == 0 || i < client->plan.spill_directories) && r == PLASMID_E_SPILL; i++)
		r = write_out(client, victims, count, bytes);
	return r;
}

/* Returns 1 if allocating `bytes` more would exceed this client's quota; the caller must then evict the client's own
 * objects. Otherwise returns 0, or LOCK_TIMEOUT. */
static int32_t is_over_quota(pm_client *client, uint64_t bytes) {
	int32_t r = client->quota == 0 ? 0 : pm_lock(client);
	if (r != 0 || client->quota == 0)
		return r;
	r = !pm_quota_allows(client, pm_granules_for(client, bytes));
	pm_unlock(client);
	return r;
}

static int32_t forget_copy(pm_client *client, pm_victim *victim) {
	int32_t r = pm_lock(client);
	if (r != 0)
		return r;
	if (pm_load(&pm_entry_at(client, victim->slot)->word) == victim->word)
		pm_disk_location_clear(client, victim->slot);
	pm_unlock(client);
	victim->clean = false;
	return 0;
}

/* A restart or a cleaner of temporary directories may have removed a file since its objects were restored. Memory then has
 * their only copy, so they must be written again. Returns 0, or LOCK_TIMEOUT. */
static int32_t forget_missing_copies(pm_client *client, pm_victim *victims, uint32_t count) {
	uint32_t file = 0;
	uint64_t length = 0;
	int32_t r = 0;
	for (uint32_t i = 0; i < count && r == 0; i++) {
		if (!victims[i].clean)
			continue;
		const uint64_t file_offset = pm_load(&client->locations[victims[i].slot].file_offset);
		if (pm_file_offset_file(file_offset) != file) {
			file = pm_file_offset_file(file_offset);
			length = pm_file_table_length(client, file_offset);
		}
		if (pm_file_offset_bytes(file_offset) + victims[i].bytes > length)
			r = forget_copy(client, &victims[i]);
	}
	return r;
}

/* Evicts the objects in `victims`, in order, until `wanted` bytes are freed. Returns the number evicted, or an
 * error. */
static int32_t evict_victims(pm_client *client, pm_victim *victims, uint32_t found, uint64_t wanted) {
	uint64_t bytes;
	uint32_t count = choose(client, victims, found, wanted, &bytes);
	int32_t r = forget_missing_copies(client, victims, count);
	if (r != 0)
		return r;
	count = choose(client, victims, count, wanted, &bytes); /* more may have to be written now */
	int32_t clean = publish_all(client, victims, count, true, 0);
	if (clean < 0 || bytes == 0)
		return clean;
	int32_t dirty = write_anywhere(client, victims, count, bytes);
	return dirty >= 0 ? clean + dirty : clean > 0 ? clean : dirty;
}

/* Frees up to `wanted` bytes by dropping local replicas of other nodes' objects. A replica can be fetched again, so it
 * need not be spilled. Returns the number dropped. */
static int32_t drop_copies(pm_client *client, bool own, uint64_t wanted) {
	const pm_heap *heap = &client->super->heap;
	uint64_t freed = 0;
	int32_t dropped = 0;
	for (bool more = true; more && freed < wanted;) {
		int32_t r = pm_lock(client);
		if (r != 0)
			return r;
		uint32_t used = heap->used;
		for (uint32_t n = 0; more && n < PUBLISH_BATCH && freed + pm_to_bytes(client, used - heap->used) < wanted; n++) {
			more = pm_evict_copy(client, own);
			dropped += more;
		}
		freed += pm_to_bytes(client, used - heap->used);
		pm_unlock(client);
	}
	return dropped;
}

/* Chooses objects and evicts them. Returns the number evicted, or an error. Sets *has_victims if it chose any. */
static int32_t try_pass(pm_client *client, pm_victim *victims, uint64_t wanted, bool *has_victims) {
	*has_victims = false;
	int32_t own = is_over_quota(client, wanted);
	uint64_t share = own > 0 ? pm_to_bytes(client, client->quota) : pm_capacity(client);
	uint64_t min_bytes = share / MIN_PASS_DIVISOR < pm_file_table_max_bytes(client) ? share / MIN_PASS_DIVISOR
	                                                                                : pm_file_table_max_bytes(client);
	if (own < 0)
		return own;
	const uint64_t bytes = wanted > min_bytes ? wanted : min_bytes;
	int32_t found = own > 0 || !pm_spills(client) ? PM_ANY_VICTIMS : pm_victims_for_shortage(client, bytes, victims);
	const bool has_region = found != PM_ANY_VICTIMS;
	int32_t dropped = has_region ? 0 : drop_copies(client, own > 0, wanted);
	if (dropped != 0)
		return dropped;
	if (!has_region)
		found = pm_victims_find(client, own > 0, victims);
	if (found <= 0)
		return found;
	*has_victims = true;
	pm_store(&client->spill->mark, pm_load(&client->super->clock) + 1);
	return evict_victims(client, victims, (uint32_t)found, has_region ? UINT64_MAX : bytes);
}

/* The lock is released between the choice and the eviction, so all victims may have been leased or freed by then. Callers
 * take 0 to mean that the store is full, so choose again. */
static int32_t run_pass(pm_client *client, pm_victim *victims, uint64_t wanted) {
	int32_t r = 0;
	bool has_victims = true;
	for (uint32_t attempt = 0; r == 0 && has_victims && attempt < MAX_ATTEMPTS; attempt++)
		r = try_pass(client, victims, wanted, &has_victims);
	return r;
}

int32_t pm_spill_evict_to_disk(pm_client *client, uint64_t bytes) {
	if (client->spill == NULL)
		return 0;
	int32_t r = begin_pass(client);
	if (r != 0)
		return r;
	PM_FAILPOINT("spill:exclusive");
	pm_victim *victims = malloc(2 * PM_MAX_VICTIMS * sizeof *victims);
	r = victims == NULL ? pm_fail(PLASMID_E_NO_MEMORY, "out of memory while choosing objects to spill")
	                    : run_pass(client, victims, bytes);
	free(victims);
	end_pass(client);
	if (pm_load_relaxed(&client->spill->needs_compaction) != 0)
		pm_spill_compact(client, false);
	return r;
}

/* Looks up an object that is to be spilled. Returns 1 after filling *victim, 0 if the object is already on disk, or an
 * error. */
static int32_t find_object(pm_client *client, uint32_t slot, const uint32_t id[4], pm_victim *victim) {
	uint32_t found;
	int32_t r = pm_lock(client);
	if (r != 0)
		return r;
	r = pm_locate_sealed(client, slot, id, &found);
	bool is_spilled = r == 0 && pm_state_of(pm_entry_at(client, found)) == PLASMID_SPILLED;
	bool can_spill = r == 0 && pm_can_spill(client, found);
	if (can_spill)
		*victim = pm_victim_at(client, found);
	pm_unlock(client);
	if (r != 0 || is_spilled || can_spill)
		return r != 0 ? r : can_spill;
	return pm_fail(PLASMID_E_INVALID,
	               "the object must stay in memory: a process has views of it, or it is too small to spill");
}

int32_t pm_spill_object(pm_client *client, uint32_t slot, const uint32_t id[4]) {
	pm_victim victim;
	int32_t r;
	do /* begin_pass returns 1 if another process ran a pass instead; retry until we may run one. */
		r = begin_pass(client);
	while (r == 1);
	if (r != 0)
		return r;
	r = find_object(client, slot, id, &victim);
	if (r == 1)
		r = evict_victims(client, &victim, 1, 1);
	end_pass(client);
	if (r > 0 && !victim.clean && !pm_sum_matches(victim.known, victim.sum))
		return pm_fail(PLASMID_E_LOST, "its bytes in memory were damaged, so it was quarantined: put it again");
	/* Evicting nothing is not an error: the object may have been leased or released during the write. */
	return r < 0 ? r : 0;
}
