#include "heap/heap.h"
#include "spill/read/restore.h"

#include <string.h>

#include "segment/layout/entry.h"
#include "base/failpoint.h"
#include "base/error.h"
#include "object/lifecycle/event_log.h"
#include "object/lifecycle/lifecycle.h"
#include "segment/lock/lock.h"
#include "object/table/lookup.h"
#include "object/table/payload_sum.h"
#include "object/eviction/policy.h"
#include "object/table/spill_location.h"
#include "platform/cpu/atomic.h"
#include "platform/time/clock.h"
#include "platform/threads/futex.h"
#include "object/space/quota.h"
#include "object/space/space.h"
#include "spill/write/evict_to_disk.h"
#include "spill/read/payload_reader.h"
#include "segment/lock/postponed.h"
#include "segment/wait/waiters.h"

#define POLL_NS 10000000u /* how often a waiter checks that the restoring process is alive */
#define WAIT 1            /* return value: another thread is restoring the object, so wait and retry */

/* ---- begin ----------------------------------------------------------------------------------------- */

/* Checks whether this thread may restore the object. Returns 0 if so, WAIT if another thread is restoring it, or an
 * error. Sets *sealed if no restore is needed. Requires the lock. */
static int32_t may_restore(pm_client *client, uint32_t slot, const uint32_t id[4], uint32_t *found, bool *sealed) {
	int32_t r = pm_locate_sealed(client, slot, id, found);
	/* An object larger than the heap is mapped from its file and never restored, so treat it as already in memory. */
	*sealed = r == 0 && (pm_state_of(pm_entry_at(client, *found)) == PLASMID_SEALED ||
	                     pm_oversize(client, pm_entry_at(client, *found)));
	if (r != 0)
		return pm_fail(r, "the object is not in the store any more");
	if (*sealed)
		return 0;
	/* Check the entry for corruption now, because the caller will evict other objects to make room for the size it
	 * records. */
	PM_VERIFY(pm_disk_location_intact(client, *found) && pm_trailer_in_heap(client, *found));
	uint32_t restorer = client->locations[*found].restorer;
	if (restorer == 0)
		return 0;
	if (restorer == client->lock_word || pm_word_alive(client, restorer))
		return WAIT;
	pm_disk_location_cancel_restore(client, *found);
	return 0;
}

/* Records that this process is restoring the object into the heap extent `node`, and prepares *reader for the read.
 * Requires the lock. */
static void begin_restore(pm_client *client, uint32_t slot, uint32_t node, pm_payload_reader *reader) {
	pm_disk_location *location = &client->locations[slot];
	const pm_extent *extent = &client->nodes[node];
	PM_EXTENT_OWNER(client->nodes[node]) = slot;
	location->target_node = node;
	pm_store(&location->target, pm_packed_extent(extent->start, extent->size));
	PM_FAILPOINT("restore:placed");
	pm_store(&location->restorer, client->lock_word);
	*reader = pm_payload_reader_of(client, slot, client->heap_writable + pm_to_bytes(client, extent->start));
}

/* Tries to become the thread that restores the object. Returns WAIT if another thread is restoring it, or an error.
 * Returns 0 on success, and also (with *sealed set) if no restore is needed. */
static int32_t try_begin_restore(pm_client *client, uint32_t slot, const uint32_t id[4], pm_payload_reader *reader,
                                 bool *sealed) {
	uint32_t found, node = 0;
	bool locked = true;
	int32_t r = pm_lock(client);
	if (r != 0)
		return r;
	r = may_restore(client, slot, id, &found, sealed);
	if (r == 0 && !*sealed) {
		uint32_t granules = pm_entry_at(client, found)->granules;
		r = pm_space_take_extent(client, granules,
		                         pm_to_bytes(client, granules) >= PM_LARGE_BYTES ? pm_page_granules(client) : 1, &node,
		                         &locked);
		if (!locked)
			return r;
	}
	/* Check again: the allocation may have released the lock, and another thread may then have restored the object, freed
	 * it or started restoring it. */
	if (r == 0 && node != 0) {
		r = may_restore(client, slot, id, &found, sealed);
		if (r == 0 && !*sealed)
			begin_restore(client, found, node, reader);
		else
			pm_heap_free(&client->super->heap, client->nodes, node);
	}
	pm_unlock(client);
	return r;
}

/* ---- publish --------------------------------------------------------------------------------------- */

static void publish(pm_client *client, const pm_payload_reader *reader) {
	uint32_t slot = reader->slot;
	pm_entry *entry = pm_entry_at(client, slot);
	pm_disk_location *location = &client->locations[slot];
	uint32_t node = pm_own_node(client, slot, location->target_node), trailer = entry->node;
	uint8_t *to = client->heap_writable + pm_to_bytes(client, pm_packed_extent_start(location->target));
	/* Verify that the payload was read into the recorded target extent, and that the object fits in it. */
	PM_VERIFY(to == reader->to &&
	          pm_packed_extent(client->nodes[node].start, client->nodes[node].size) == location->target &&
	          pm_packed_extent_granules(location->target) >= entry->granules);
	PM_VERIFY(pm_disk_location_intact(client, slot) && pm_trailer_in_heap(client, slot));
	if (location->trailer != 0)
		memcpy(to + pm_references_at(entry->bytes), pm_trailer(client, entry), pm_trailer_bytes(entry));
	pm_store_relaxed(&entry->start, pm_packed_extent_start(location->target));
	pm_store_relaxed(&entry->granules, pm_packed_extent_granules(location->target));
	entry->stamp = pm_recency_tick(client);
	pm_store_relaxed(&entry->check, pm_entry_checksum(entry));
	if (pm_sums_enabled(client))
		pm_sum_set(client, slot, reader->sum);
	PM_FAILPOINT("restore:filled");
	pm_event_add(client, PLASMID_KIND_RESTORE, slot);
	pm_store(&entry->word,
	         pm_word(pm_word_version(pm_load(&entry->word)) + 1, pm_word_creator(pm_load(&entry->word)), PLASMID_SEALED));
	PM_FAILPOINT("restore:published");
	entry->node = node;
	location->target_node = 0;
	pm_store(&location->restorer, 0);
	pm_store(&location->target, 0);
	pm_store(&location->trailer, 0);
	if (trailer != 0)
		pm_heap_free(&client->super->heap, client->nodes, pm_own_node(client, slot, trailer));
	pm_recharge(client, entry);
	client->spill->spilled--;
	client->spill->spilled_bytes -= entry->bytes;
	client->spill->restored_total++;
	pm_update_retention(client, slot);
}

typedef struct finished_read {
	pm_payload_reader reader;
	int32_t result;
} finished_read;

/* Finishes a restore of this process. If the read from disk succeeded, marks the object as in memory (SEALED). Returns
 * 0, WAIT to retry, or an error. Requires the lock. */
static int32_t finish_restore(pm_client *client, const void *arguments) {
	const finished_read *read = arguments;
	const pm_payload_reader *reader = &read->reader;
	int32_t r = read->result;
	pm_disk_location *location = &client->locations[reader->slot];
	pm_entry *entry = pm_entry_at(client, reader->slot);
	uint32_t hash = entry->id[0];
	bool ours = location->restorer == client->lock_word;
	bool same = pm_load(&entry->word) == reader->word;
	if (ours && same && r == 0 && location->target_node != 0) {
		publish(client, reader);
	} else if (ours) {
		pm_disk_location_cancel_restore(client, reader->slot);
		if (same && r == PLASMID_E_LOST) {
			/* Before declaring the object lost, check that we read the right file. If the file table row is corrupt,
			 * pm_file_of does not return, and the call that acquired the lock reports the corruption. */
			pm_file_of(client, location->file_offset);
			pm_quarantine(client, reader->slot);
		} else {
			pm_update_retention(client, reader->slot);
		}
		/* Report a read error only if the object is unchanged; if it was freed meanwhile, its file may have been reused. In
		 * all other cases retry. A successful read ends up here if crash recovery reclaimed the destination extent. */
		r = same && r != 0 ? r : WAIT;
	} else {
		r = WAIT;
	}
	pm_notify(client, hash);
	pm_space_released(client);
	return r;
}

/* Calls finish_restore, given the result of the read. Every other reader of the object waits until that has run. */
static int32_t end_restore(pm_client *client, const pm_payload_reader *reader, int32_t result) {
	const finished_read read = {.reader = *reader, .result = result};
	int32_t r = pm_lock(client);
	if (r == PLASMID_E_LOCK_TIMEOUT)
		pm_postpone(client, finish_restore, &read, sizeof read);
	if (r != 0)
		return r;
	r = finish_restore(client, &read);
	pm_unlock(client);
	return r;
}

/* ---- the whole restore ----------------------------------------------------------------------------- */

static void wait_for_reader(pm_client *client, uint32_t hash) {
	uint32_t *blocked = &client->records[client->slot].blocked, *wake = &client->records[client->slot].wake;
	pm_add(blocked, 1);
	uint32_t seen = pm_load(wake);
	pm_wait_register(client, hash);
	pm_futex_wait(wake, seen, POLL_NS);
	pm_add(blocked, UINT32_MAX);
}

/* Returns the error to report when spilling other objects made no room for a restore. */
static int32_t no_space(int32_t evicted, uint64_t bytes) {
	if (evicted == PLASMID_E_SPILL)
		return PLASMID_E_SPILL_LIMIT; /* report a failing disk like a full one, so that callers handle both alike */
	if (evicted < 0)
		return evicted;
	return pm_fail(PLASMID_E_STORE_FULL, "there is no space to restore a spilled object of %llu bytes",
	               (unsigned long long)bytes);
}

int32_t pm_spill_restore(pm_client *client, uint32_t slot, const uint32_t id[4], uint64_t timeout_ns) {
	uint64_t deadline = pm_monotonic_ns() + timeout_ns;
	for (;;) {
		pm_payload_reader reader;
		bool sealed = false;
		int32_t r = try_begin_restore(client, slot, id, &reader, &sealed);
		if (sealed)
			return 0;
		if (r == 0) {
			PM_FAILPOINT("restore:begun");
			reader.is_in_heap = true;
			r = end_restore(client, &reader, pm_payload_read(client, &reader));
			if (r <= 0)
				return r;
		} else if (r == PLASMID_E_STORE_FULL || r == PLASMID_E_NO_SPACE) {
			uint64_t bytes = pm_load_relaxed(&pm_entry_at(client, slot)->bytes);
			/* A store that only overflows makes no room, so the caller reads the object into its own memory. */
			int32_t evicted = pm_spills(client) ? pm_spill_evict_to_disk(client, bytes) : PLASMID_E_SPILL;
			if (evicted <= 0)
				return no_space(evicted, bytes);
		} else if (r == WAIT) {
			wait_for_reader(client, id[0]);
		} else {
			return r;
		}
		if (pm_monotonic_ns() > deadline)
			return pm_fail(PLASMID_E_TIMED_OUT, "the object was not restored within %llu ms",
			               (unsigned long long)(timeout_ns / 1000000u));
	}
}
