/* heap_cover.h - maps the store's file back over parts of the heap mapping that hold private memory. A *cover* is a
 * private copy of an object, mapped over the object's extent; see view_mapping.h. */
#ifndef PM_SEGMENT_HEAP_COVER_H
#define PM_SEGMENT_HEAP_COVER_H

#include "segment/client/client.h"

/* Returns the mapping-table index of the private copy that is mapped over the object's extent, or 0 if there is
 * none. */
uint32_t pm_cover_of(const pm_client *client, uint32_t slot);

/* Retries mapping the file back over private copies that are no longer used, where an earlier attempt failed. */
void pm_covers_remove_empty(pm_client *client);

/* Replaces the object's private pages in the heap mapping with the shared ones. Call it after the object's last view in
 * that mapping is released. Returns false on failure. */
bool pm_heap_show_file(pm_client *client, uint32_t slot);

/* Remaps the object's pages from the file. If a lock-free reader touched them while they had no backing memory, the
 * fault handler mapped zeros there (recovery/truncation.h). They are backed now, so that cannot happen again. */
bool pm_heap_clear_holes(const pm_client *client, uint32_t slot);

/* Returns true if a private copy of any object is mapped over part of this object's extent. */
bool pm_heap_is_covered(const pm_client *client, uint32_t slot);

#endif
