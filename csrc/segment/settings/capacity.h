/* capacity.h - the heap's size, which plasmid_resize can increase while the store is in use. A capacity that
 * nobody chose can also be lowered, once (segment/settings/settings.h). The file never shrinks.
 *
 *   file      superblock | tables | heap |
 *   mapping   superblock | tables | heap | address space beyond the file |
 *
 * A mapping may be longer than its file, so each process maps the heap up to plan.capacity_limit on open, and no
 * mapping has to move when the file grows. A process with a limited address space maps only the current heap. It
 * notes that in its record, and the store cannot grow while that process has it open.
 *
 * One superblock word holds the size, with its complement as a checksum. Each process caches the size and refreshes
 * it whenever it takes the lock. Lock-free readers only check that they stay inside the mapping. If corruption leads
 * them past the end of the file, they read zeros and retry under the lock (recovery/truncation.h). */
#ifndef PM_SEGMENT_CAPACITY_H
#define PM_SEGMENT_CAPACITY_H

#include "segment/client/client.h"

/* Encodes a size in bytes as the superblock's capacity word. */
static inline uint64_t pm_capacity_word(const pm_plan *plan, uint64_t bytes) {
	uint32_t granules = (uint32_t)(bytes >> plan->granule_shift);
	return (uint64_t)~granules << 32 | granules;
}

/* Decodes a capacity word to a size in bytes. Returns 0 if the word is corrupt or the size is outside the plan's
 * limits. */
uint64_t pm_capacity_of(const pm_plan *plan, uint64_t word);

/* Sets this process's cached capacity. */
void pm_capacity_set(pm_client *client, uint64_t bytes);

/* Call before mapping zeros over a page of the tables (recovery/truncation.h). It invalidates this process's copy of the
 * capacity, so the next thread to take the lock calls pm_capacity_update, which maps the file again. Lanes defer to the
 * lock until then. That way, neither needs a check of its own. Async-signal-safe. */
void pm_table_holes_note(pm_client *client);

/* Refreshes this process's cached capacity from the superblock. If the superblock's value is corrupt, restores it from
 * the allocator's `maximum`. Requires the lock. Returns DESTROYED if the store outgrew this process's mapping while it
 * was being opened; the caller must then reopen it. */
int32_t pm_capacity_update(pm_client *client);

/* Returns how many slots may be in use. That can exceed pm_max_objects, which may have been lowered, and which
 * a store of release 0.3 may have outgrown. */
uint32_t pm_max_slots(const pm_client *client);

/* Returns the length that the file must have. */
uint64_t pm_file_length(const pm_client *client);

/* Returns the length of this process's mapping of the file, which may extend past the file's end. */
uint64_t pm_file_mapped(const pm_client *client);

#endif
