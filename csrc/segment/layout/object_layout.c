#include "segment/layout/object_layout.h"

#include <stdbool.h>

#include "base/error.h"

int32_t pm_object_layout_of(const pm_client *client, const plasmid_item *item, pm_object_layout *layout) {
	uint64_t bytes = item->inband_bytes;
	if (item->buffer_count > 0) {
		const plasmid_span *spans = (const plasmid_span *)(uintptr_t)item->buffers;
		bytes = pm_table_end(item->inband_bytes, item->buffer_count);
		for (uint32_t i = 0; i < item->buffer_count; i++) {
			if (spans[i].bytes > PM_MAX_CAPACITY)
				return pm_fail(PLASMID_E_STORE_FULL, "a buffer of %llu bytes is larger than any store",
				               (unsigned long long)spans[i].bytes);
			bytes = pm_buffer_at(bytes) + spans[i].bytes;
			if (bytes > PM_MAX_CAPACITY)
				return pm_fail(PLASMID_E_STORE_FULL, "the object is larger than any store");
		}
	}
	if (item->name_bytes > PLASMID_NAME_BYTES)
		return pm_fail(PLASMID_E_BAD_NAME, "a name can be at most %u bytes long", PLASMID_NAME_BYTES);
	uint64_t extent = pm_name_at(bytes, item->reference_count) + item->name_bytes;
	bool large = extent >= PM_LARGE_BYTES;
	if (extent > pm_to_bytes(client, PM_MAX_GRANULES))
		return pm_fail(PLASMID_E_STORE_FULL, "an object of %llu bytes is larger than this store can ever hold",
		               (unsigned long long)extent);
	layout->bytes = bytes;
	layout->granules = pm_granules_for(client, large ? pm_align(extent, client->plan.page) : extent == 0 ? 1 : extent);
	layout->align = large ? pm_page_granules(client) : 1;
	return 0;
}

bool pm_item_has_reserved_buffer(const plasmid_item *item) {
	const plasmid_span *spans = (const plasmid_span *)(uintptr_t)item->buffers;
	if ((item->flags & PLASMID_ITEM_RAW) != 0)
		return true;
	for (uint32_t i = 0; i < item->buffer_count; i++)
		if (spans[i].address == 0 && spans[i].bytes > 0)
			return true;
	return false;
}

void pm_object_write_table(const plasmid_item *item, uint8_t *to) {
	const plasmid_span *spans = (const plasmid_span *)(uintptr_t)item->buffers;
	pm_buffer *table = (pm_buffer *)(to + pm_table_at(item->inband_bytes));
	uint64_t end = pm_table_end(item->inband_bytes, item->buffer_count);
	for (uint32_t i = 0; i < item->buffer_count; i++) {
		table[i] = (pm_buffer){.offset = pm_buffer_at(end), .bytes = spans[i].bytes};
		end = table[i].offset + table[i].bytes;
	}
}

uint8_t *pm_object_write(const plasmid_item *item, const pm_destination *destination, bool zero) {
	uint8_t *to = destination->to;
	const plasmid_span *spans = (const plasmid_span *)(uintptr_t)item->buffers;
	pm_buffer *table = (pm_buffer *)(to + pm_table_at(item->inband_bytes));
	uint64_t end = pm_table_end(item->inband_bytes, item->buffer_count);
	uint8_t *unwritten = NULL;
	pm_bulk_write(destination, 0, (const uint8_t *)(uintptr_t)item->inband, item->inband_bytes);
	for (uint32_t i = 0; i < item->buffer_count; i++) {
		uint64_t at = pm_buffer_at(end);
		end = at + spans[i].bytes;
		table[i] = (pm_buffer){.offset = at, .bytes = spans[i].bytes};
		if (spans[i].address != 0) {
			for (const plasmid_span *piece = pm_first_piece(item, i); at < end; at += piece++->bytes)
				pm_bulk_write(destination, at, (const uint8_t *)(uintptr_t)piece->address, piece->bytes);
			continue;
		}
		if (unwritten == NULL && spans[i].bytes > 0)
			unwritten = to + at;
		if (zero)
			pm_bulk_write(destination, at, NULL, spans[i].bytes);
	}
	return unwritten;
}
