/* view_mapping.h - the mappings of parts of a segment in this process.
 *
 *   FILE      the whole file, for reading and writing: for the core
 *   HEAP      the heap, read-only: for views of objects; the pages of a draft are writable
 *   PEEK      the heap again, read-only: for the core's reads without the lock
 *   OBJECT    the extent of one object again, read-only: for a read while HEAP is in use or copy-on-write
 *   DISK      the payload of an oversize object in its file: read-only and private; that of a draft is writable
 *   PRIVATE   a copy of an object's extent in anonymous memory. It replaces an OBJECT mapping, or the object's part of
 *             HEAP (then it is a *cover*), at the same address. The object itself has left the store.
 *
 * A SEPARATE READ (PLASMID_OPEN_SEPARATE_READS) shares no address with another, so a write stays within it. It gets HEAP
 * only if no lease uses the object there, and otherwise an OBJECT or DISK mapping of its own, or a copy.
 *
 * A WRITE THROUGH A VIEW faults. Its object then becomes copy-on-write: its extent is mapped again at the same
 * address, writable and private. The kernel copies each page at its first write, and only this process sees the
 * copies. The object needs a single mapping, of the 65,530 that a process may have, however many of its pages are
 * written to.
 *
 *   SHARED --a fault locks it--> PENDING --mapped--> PRIVATE --its last view ends: mapped as before--> SHARED
 *
 * A DISK mapping is private from the start, and only becomes writable. If its file was truncated, an access raises
 * SIGBUS. Zeros are then mapped there, and the mapping counts as copy-on-write, so that the next get checks the file
 * again.
 *
 * If another thread is already changing the mapping, the faulting thread waits, and repeats its instruction. The
 * next get of the object receives a mapping of its own, which shows the sealed bytes. A write to an OBJECT mapping
 * has the same effect, and the next get receives another one.
 *
 *   HEAP shows private pages of an object  =>  the process has a lease on it
 *
 * So an extent never becomes another object's while private pages hide it: the pages are removed before the lease
 * ends. The exception is a cover. Its extent is free, and a view of another object there gets an OBJECT mapping. The
 * whole extent of an object is mapped again, so the object must own its pages. Smaller objects have no views,
 * because they are copied.
 *
 * The table of mappings may be full, or the kernel's limit reached. A lease then uses a copy instead of an OBJECT or
 * DISK mapping (api/read/lease.c). Written objects in HEAP have no row, but each splits that mapping, so once there
 * are many, separate reads no longer get HEAP.
 *
 * The handler of a fault finds its mapping without a lock: it reads a row of the table between two equal, even
 * versions.
 *
 * This file has the functions for views and drafts. The others are in mapping_table.h, idle_mappings.h,
 * page_tables.h, copy_on_write.h, heap_cover.h and private_memory.h. */
#ifndef PM_SEGMENT_VIEW_MAPPING_H
#define PM_SEGMENT_VIEW_MAPPING_H

#include "segment/client/client.h"

/* Special mapping index: the lease uses the core's writable mapping of the whole file, not a mapping for views. */
#define PM_MAPPING_FIXED UINT32_MAX

/* Returns the address for a new view of the object and sets *mapping (0: HEAP), or returns NULL if no mapping is
 * available. Requires the lock. The caller holds a lease on the object or is about to take one. */
const uint8_t *pm_mapping_acquire(pm_client *client, uint32_t slot, uint32_t *mapping);

/* Returns true if HEAP shows the object's sealed bytes, and no view uses them there. Requires the lock. */
bool pm_heap_is_vacant(const pm_client *client, uint32_t slot);

/* Returns an OBJECT mapping that no view uses, with one lease, for a read of `read_bytes` of the object, or 0 if none is
 * available. The object must own its pages. Requires the lock. */
uint32_t pm_mapping_open_own(pm_client *client, uint32_t slot, uint64_t read_bytes);

/* Returns true if a lease's mapping still shows the object's file: it was not written to, and is not moving to private
 * memory. Requires the lock. */
bool pm_mapping_is_intact(const pm_client *client, uint32_t slot, uint32_t mapping);

/* Registers `address` as a mapping of the file that holds the object in `slot`, with one lease, and takes ownership of
 * the memory. Returns the mapping's index, or 0 if the table is full. If `draft` is set, no other lease will reuse the
 * mapping. Requires the lock. */
uint32_t pm_mapping_add(pm_client *client, uint32_t slot, void *address, uint64_t bytes, bool draft);

/* Returns true if this process has a mapping of the object's file on disk that no view has written to. Requires the
 * lock. */
bool pm_mapping_shows(const pm_client *client, uint32_t slot);

/* Adds a lease to a mapping of the object's file on disk that no view has written to. Returns the mapping's index, or 0
 * if there is none. Requires the lock. */
uint32_t pm_mapping_share(const pm_client *client, uint32_t slot);

/* Returns the address of a mapping that has a lease. */
const uint8_t *pm_mapping_address(uint32_t mapping);

/* Adds another lease to a leased mapping and returns its address. Requires the lock. */
const uint8_t *pm_mapping_retain(uint32_t mapping);

/* From now on, gives each large draft of this process an OBJECT mapping. That is for a runtime in which I/O may still
 * write to a draft's view after the seal. Such a write then fails, or changes a private page that no get shows. */
void pm_mapping_isolate_drafts(void);

/* Makes a large draft writable in a mapping for views, and sets *mapping; the caller then takes the lease. Returns
 * false if the draft must use the core's own mapping instead. Requires the lock. */
bool pm_mapping_acquire_draft(pm_client *client, uint32_t slot, uint32_t *mapping);

/* Returns the address of the object's first byte in the mapping of one of its leases. For PM_MAPPING_FIXED, that is in
 * the core's own mapping. */
uint8_t *pm_mapping_payload(const pm_client *client, uint32_t slot, uint32_t mapping);

/* Makes the draft's pages in this mapping read-only. Returns 0 or an errno. */
int pm_mapping_protect(const pm_client *client, uint32_t slot, uint32_t mapping);

/* Releases a view's mapping. Call it under the lock, before dropping the view's lease. After the object's last view, it
 * also discards any copy-on-write pages. Returns false if that fails; the caller must then keep the lease. */
bool pm_mapping_release(pm_client *client, uint32_t slot, uint32_t mapping);

#endif
