/* oversize.h - objects that are larger than the whole heap, or have PLASMID_ITEM_ON_DISK. Each is written directly to its
 * own file and mapped from there.
 *
 *   begin    locked     allocates a file row, a slot, and an extent for the references and name; publishes CREATED
 *                       with the disk location
 *   write    unlocked   creates and preallocates NUMBER.making; writes the parts, or maps it for a draft's view
 *   close    unlocked   computes the checksum, writes the header, renames the file to NUMBER.spill
 *   commit   locked     publishes SPILLED with one atomic write (object/lifecycle/create.h)
 *   map      unlocked   verifies the header and checksum, then maps the bytes read-only and private for as long as
 *                       this process holds a lease (segment/views/view_mapping.h)
 *
 * The object stays SPILLED, since it cannot fit in the heap. Its file holds nothing else and is never compacted. From
 * CREATED on, the file's row has no owner: it lives as long as the object's disk location, which is retained until the
 * last lease is released. */
#ifndef PM_SPILL_OVERSIZE_H
#define PM_SPILL_OVERSIZE_H

#include "segment/client/client.h"
#include "segment/layout/object_layout.h"

/* Returns whether the item gets its own file. Requires the lock. */
static inline bool pm_oversize_applies(const pm_client *client, const plasmid_item *item,
                                       const pm_object_layout *layout) {
	return client->spill != NULL && ((item->flags & PLASMID_ITEM_ON_DISK) != 0 ||
	                                 (pm_spills(client) && layout->granules > pm_heap_granules(client)));
}

/* Like pm_create_begin, but the object may get its own file. Can also fail with SPILL_LIMIT. Requires the lock. */
int32_t pm_create_item(pm_client *client, const plasmid_item *item, const pm_object_layout *layout, uint32_t *slot,
                       bool *locked);

/* The same for pm_create_promised. */
int32_t pm_create_promised_item(pm_client *client, const plasmid_item *item, const pm_object_layout *layout,
                                uint32_t *slot, bool *locked);

/* Writes the item to the CREATED object's file and closes it. Call without the lock. On SPILL, the caller must abort
 * the object. */
int32_t pm_oversize_write(pm_client *client, uint32_t slot, const plasmid_item *item);

/* Creates the file for an unsealed object, and writes the parts of `item` whose data the caller has supplied. If a
 * buffer has no data (address 0), also maps the file so that the caller can fill it in. *view then points to the first
 * such buffer, or to the start of the object with PLASMID_ITEM_RAW, and *mapping identifies the mapping, which holds
 * one lease. Otherwise *view is NULL. Call without the lock. Errors: SPILL, NO_VIEW. */
int32_t pm_oversize_draft(pm_client *client, uint32_t slot, const plasmid_item *item, uint8_t **view,
                          uint32_t *mapping);

/* Finishes a file that pm_oversize_draft created: checksums it, writes the header and gives it its final name. Safe to
 * call again if sealing the object fails. Call without the lock. Errors: SPILL. */
int32_t pm_oversize_close(pm_client *client, uint32_t slot);

/* Marks the object's fully written file as complete in the file table, so that the object can be sealed. Requires the
 * lock. */
void pm_oversize_finish(pm_client *client, uint32_t slot);

/* Leases an object that is larger than the heap and maps it from its file. Called with the lock held, but releases it
 * during I/O; *locked reports whether the lock was reacquired. Errors: FREED, LOST (the file is missing or damaged),
 * SPILL, NO_MEMORY, NO_VIEW. With `separate`, the mapping is one that no other lease has. */
int32_t pm_oversize_lease(pm_client *client, uint32_t slot, uint32_t store, bool separate, uint32_t *token,
                          bool *locked);

/* Returns whether to retry a failed write in another spill directory. New files go to the directories in turn, but
 * other processes' files take turns too, so this allows two attempts per directory. */
static inline bool pm_oversize_may_retry(const pm_client *client, uint32_t tried) {
	return tried + 1 < 2 * client->plan.spill_directories;
}

#endif
