/* object_layout.h - the layout of the parts of a new object.
 *
 *   [in-band][pad 8][table: {offset, bytes} per buffer][pad 64][buffer][pad 64][buffer]...[pad 8][references][name]
 *   |<----------------------------- payload: `bytes` ------------------------------->|
 *   |<------------------------------------- extent: granules, pages from PM_LARGE_BYTES up ---------------------->| */
#ifndef PM_SEGMENT_OBJECT_LAYOUT_H
#define PM_SEGMENT_OBJECT_LAYOUT_H

#include <stdbool.h>
#include <stdint.h>

#include "segment/pages/bulk_write.h"
#include "segment/client/client.h"

typedef struct pm_object_layout {
	uint64_t bytes;
	uint32_t granules, align;
} pm_object_layout;

/* Computes the layout of an item. Returns 0, INVALID, or STORE_FULL if the object is too large for the store's tables. */
int32_t pm_object_layout_of(const pm_client *client, const plasmid_item *item, pm_object_layout *layout);

/* Returns the size in granules of an object that consists only of `bytes` in-band bytes, fewer than PM_LARGE_BYTES. */
static inline uint32_t pm_inband_granules(const pm_client *client, uint32_t bytes) {
	return bytes == 0 ? 1 : pm_to_granules(client, bytes - 1) + 1;
}

/* Returns true if the item has a part that the caller will fill in later. */
bool pm_item_has_reserved_buffer(const plasmid_item *item);

/* Returns the aligned offset of the next buffer, given the offset at which the previous part ends. */
static inline uint64_t pm_buffer_at(uint64_t end) {
	return pm_align(end, PM_ALIGNMENT);
}
static inline uint64_t pm_table_end(uint64_t inband, uint64_t buffers) {
	return pm_table_at(inband) + buffers * sizeof(pm_buffer);
}

/* Writes only the table of buffers, for an item with PLASMID_ITEM_RAW. `to` is the object's first byte. */
void pm_object_write_table(const plasmid_item *item, uint8_t *to);

/* Writes the item's in-band bytes and buffer table, and copies each buffer that has a source address. Buffers without
 * one are left for the caller to fill, and are zeroed if `zero` is set. Returns the address of the first of those, or
 * NULL. */
uint8_t *pm_object_write(const plasmid_item *item, const pm_destination *destination, bool zero);

/* Returns the first piece of one of the item's buffers. Without PLASMID_ITEM_GATHER, that is the whole buffer. */
static inline const plasmid_span *pm_first_piece(const plasmid_item *item, uint32_t buffer) {
	const plasmid_span *span = (const plasmid_span *)(uintptr_t)item->buffers + buffer;
	bool is_list = (item->flags & PLASMID_ITEM_GATHER) != 0 && span->address != 0;
	return is_list ? (const plasmid_span *)(uintptr_t)span->address : span;
}

#endif
