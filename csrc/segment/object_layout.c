#include "segment/object_layout.h"

#include <stdbool.h>
#include <string.h>

#include "base/error.h"
#include "platform/nontemporal_copy.h"
#include "platform/file.h"
#include "segment/map_for_write.h"

#define COLD_STEP (16u << 20) /* bytes written between checks that the descriptor still refers to our file */
#define MAP_STEP (256u << 10) /* bytes prefaulted per step, small enough for another thread to prefault ahead */
#define COLD_MIN 65536u       /* minimum size for which a file write is cheaper than faulting in new pages */

int32_t pm_object_layout_of(const plasmid_item *item, uint32_t page, pm_object_layout *layout) {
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
	uint64_t unit = large ? page : PM_GRANULE;
	uint64_t granules = pm_align(extent == 0 ? 1 : extent, unit) / PM_GRANULE;
	if (granules > PM_MAX_CAPACITY / PM_GRANULE)
		return pm_fail(PLASMID_E_STORE_FULL, "the object is larger than any store");
	layout->bytes = bytes;
	layout->granules = (uint32_t)granules;
	layout->align = large ? page / PM_GRANULE : 1;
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

/* Writes bytes at `offset` in the object with system calls, to avoid page faults. Returns the number written. */
static uint64_t write_cold(const pm_destination *destination, uint64_t offset, const uint8_t *from, uint64_t bytes) {
	uint64_t done = 0;
	while (done < bytes && pm_file_is(destination->file, destination->file_id)) {
		uint64_t some = bytes - done < COLD_STEP ? bytes - done : COLD_STEP;
		if (pm_file_write(destination->file, from + done, some, destination->at + offset + done) != 0)
			break;
		done += some;
	}
	return done;
}

/* Copies bytes to pages that are already allocated. */
static void write_warm(const pm_destination *destination, uint64_t offset, const uint8_t *from, uint64_t bytes) {
	uint8_t *to = destination->to + offset;
	if (!destination->is_unmapped) {
		pm_copy(to, from, bytes);
		return;
	}
	for (uint64_t done = 0; done < bytes; done += MAP_STEP) {
		uint64_t some = bytes - done < MAP_STEP ? bytes - done : MAP_STEP;
		pm_map_present(to + done, some);
		pm_copy_nontemporal(to + done, from + done, some);
	}
}

/* Writes a buffer at `offset` in the object. */
static void write_buffer(const pm_destination *destination, uint64_t offset, const plasmid_span *span) {
	const uint8_t *from = (const uint8_t *)(uintptr_t)span->address;
	uint64_t warm = destination->cold <= offset ? 0 : destination->cold - offset;
	if (warm >= span->bytes || span->bytes - warm < COLD_MIN)
		warm = span->bytes;
	write_warm(destination, offset, from, warm);
	/* Write never-used pages through the file. If that fails, memcpy the rest, which is safe because the file space is
	 * already allocated. */
	if (warm < span->bytes)
		warm += write_cold(destination, offset + warm, from + warm, span->bytes - warm);
	if (warm < span->bytes)
		memcpy(destination->to + offset + warm, from + warm, span->bytes - warm);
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
	if (destination->is_unmapped)
		pm_map_present(to, item->inband_bytes);
	if (item->inband_bytes > 0)
		memcpy(to, (const void *)(uintptr_t)item->inband, item->inband_bytes);
	for (uint32_t i = 0; i < item->buffer_count; i++) {
		uint64_t at = pm_buffer_at(end);
		end = at + spans[i].bytes;
		table[i] = (pm_buffer){.offset = at, .bytes = spans[i].bytes};
		if (spans[i].address != 0) {
			write_buffer(destination, at, &spans[i]);
			continue;
		}
		if (unwritten == NULL && spans[i].bytes > 0)
			unwritten = to + at;
		if (zero)
			memset(to + at, 0, spans[i].bytes);
	}
	return unwritten;
}
