#include "spill/write/payload_writer.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/failpoint.h"
#include "platform/files/file.h"
#include "base/racy.h"
#include "segment/layout/object_layout.h"
#include "spill/files/file_format.h"

static int32_t flush(pm_payload_writer *writer) {
	pm_checksum_add(&writer->sum, writer->chunk, writer->count);
	if (writer->count > 0 && pm_file_write(writer->fd, writer->chunk, writer->count, writer->at) != 0)
		return -1;
	PM_FAILPOINT("oversize:chunk");
	writer->at += writer->count;
	writer->count = 0;
	return 0;
}

/* Appends bytes to the file, or zeros if `from` is NULL. Copies them into the writer's buffer first, because the
 * caller's memory may change concurrently and the checksum must match what is written. */
static int32_t add(pm_payload_writer *writer, const uint8_t *from, uint64_t bytes) {
	while (bytes > 0) {
		uint32_t space = PM_SPILL_CHUNK - writer->count, length = bytes < space ? (uint32_t)bytes : space;
		if (from == NULL)
			memset(writer->chunk + writer->count, 0, length);
		else
			pm_racy_copy(writer->chunk + writer->count, from, length);
		from = from == NULL ? NULL : from + length;
		bytes -= length;
		writer->count += length;
		if (writer->count == PM_SPILL_CHUNK && flush(writer) != 0)
			return -1;
	}
	return 0;
}

static uint64_t payload_bytes(const pm_payload_writer *writer) {
	return writer->at + writer->count - writer->begin;
}

static int32_t skip(pm_payload_writer *writer, uint64_t bytes) {
	int32_t r = flush(writer);
	writer->at += bytes;
	return r;
}

static int32_t add_table(pm_payload_writer *writer, const plasmid_item *item) {
	const plasmid_span *spans = (const plasmid_span *)(uintptr_t)item->buffers;
	uint64_t end = pm_table_end(item->inband_bytes, item->buffer_count);
	int32_t r = add(writer, NULL, pm_table_at(item->inband_bytes) - payload_bytes(writer));
	for (uint32_t i = 0; i < item->buffer_count && r == 0; i++) {
		const pm_buffer row = {.offset = pm_buffer_at(end), .bytes = spans[i].bytes};
		end = row.offset + row.bytes;
		r = add(writer, (const uint8_t *)&row, sizeof row);
	}
	return r;
}

static int32_t add_pieces(pm_payload_writer *writer, const plasmid_span *piece, uint64_t bytes) {
	int32_t r = 0;
	for (; bytes > 0 && r == 0; bytes -= piece++->bytes)
		r = add(writer, (const uint8_t *)(uintptr_t)piece->address, piece->bytes);
	return r;
}

static int32_t add_parts(pm_payload_writer *writer, const plasmid_item *item, bool draft, uint64_t *unfilled_at) {
	const plasmid_span *spans = (const plasmid_span *)(uintptr_t)item->buffers;
	bool raw = (item->flags & PLASMID_ITEM_RAW) != 0;
	int32_t r = raw ? skip(writer, item->inband_bytes)
	                : add(writer, (const uint8_t *)(uintptr_t)item->inband, item->inband_bytes);
	if (r == 0 && item->buffer_count > 0)
		r = add_table(writer, item);
	for (uint32_t i = 0; i < item->buffer_count && r == 0; i++) {
		bool empty = raw || spans[i].address == 0;
		r = add(writer, NULL, pm_buffer_at(payload_bytes(writer)) - payload_bytes(writer));
		if (empty && spans[i].bytes > 0 && *unfilled_at == 0)
			*unfilled_at = payload_bytes(writer);
		if (r == 0)
			r = empty && draft ? skip(writer, spans[i].bytes) : add_pieces(writer, pm_first_piece(item, i), spans[i].bytes);
	}
	return r == 0 ? flush(writer) : r;
}

int32_t pm_payload_write(pm_payload_writer *writer, int fd, uint64_t at, const plasmid_item *item, bool draft,
                         uint64_t *unfilled_at) {
	*writer = (pm_payload_writer){.fd = fd, .begin = at, .at = at, .chunk = malloc(PM_SPILL_CHUNK)};
	*unfilled_at = 0;
	if (writer->chunk == NULL) {
		errno = ENOMEM;
		return -1;
	}
	pm_checksum_begin(&writer->sum);
	int32_t r = add_parts(writer, item, draft, unfilled_at);
	free(writer->chunk);
	return r;
}

int32_t pm_payload_checksum(int fd, uint64_t at, uint64_t bytes, uint64_t *sum) {
	uint8_t *chunk = malloc(PM_SPILL_CHUNK);
	pm_checksum checksum;
	int32_t r = chunk == NULL ? -1 : 0;
	pm_checksum_begin(&checksum);
	for (uint64_t done = 0; done < bytes && r == 0; done += PM_SPILL_CHUNK) {
		uint64_t length = bytes - done < PM_SPILL_CHUNK ? bytes - done : PM_SPILL_CHUNK;
		r = pm_file_read(fd, chunk, length, at + done);
		if (r == 0)
			pm_checksum_add(&checksum, chunk, length);
	}
	free(chunk);
	*sum = pm_checksum_end(&checksum);
	return r;
}
