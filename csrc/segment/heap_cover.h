/* heap_cover.h - restores the file mapping where HEAP has private pages or a cover; see view_mapping.h */
#ifndef PM_SEGMENT_HEAP_COVER_H
#define PM_SEGMENT_HEAP_COVER_H

#include "segment/client.h"

/* Returns the index of the object's cover (the private copy mapped over its extent in HEAP), or 0. */
uint32_t pm_cover_of(const pm_client *client, uint32_t slot);

/* Retries removing the empty covers that the kernel refused to replace earlier. */
void pm_covers_remove_empty(pm_client *client);

/* Restores the file mapping in HEAP after the object's last view there is released. */
bool pm_heap_show_file(pm_client *client, uint32_t slot);

/* Remaps the object's pages from the file. A lock-free reader that touched them while they were trimmed may have left
 * zeros mapped there (recovery/truncation.h). The pages are committed now, so that cannot happen again. */
bool pm_heap_clear_holes(const pm_client *client, uint32_t slot);

/* Returns true if a cover overlaps the object's part of HEAP. */
bool pm_heap_is_covered(const pm_client *client, uint32_t slot);

#endif
