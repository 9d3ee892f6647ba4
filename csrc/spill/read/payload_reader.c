#include "spill/read/payload_reader.h"

#include <errno.h>
#include <string.h>

#include "base/failpoint.h"
#include "base/error.h"
#include "object/table/spill_location.h"
#include "platform/cpu/atomic.h"
#include "platform/files/file.h"
#include "base/checksum.h"
#include "spill/files/file_table.h"
#include "spill/directories/directories.h"
#include "spill/files/file_format.h"
#include "platform/threads/parallel.h"
#include "segment/pages/map_for_write.h"

#define SLICE_BYTES (2u << 20)
#define TRUNCATED (-1)

pm_payload_reader pm_payload_reader_of(const pm_client *client, uint32_t slot, uint8_t *to) {
	const pm_entry *entry = pm_entry_at(client, slot);
	const pm_disk_location *location = &client->locations[slot];
	PM_VERIFY(pm_disk_location_intact(client, slot));
	pm_payload_reader reader = {.slot = slot,
	                            .word = pm_load(&entry->word),
	                            .file_offset = location->file_offset,
	                            .bytes = entry->bytes,
	                            .sum = location->sum,
	                            .to = to};
	memcpy(reader.id, entry->id, sizeof reader.id);
	return reader;
}

static bool header_matches(const pm_client *client, const pm_payload_reader *reader, const pm_spill_header *header) {
	return header->magic == PM_SPILL_OBJECT_MAGIC && header->bytes == reader->bytes &&
	       header->generation == client->plan.generation && memcmp(header->id, reader->id, sizeof header->id) == 0;
}

/* A payload that several threads read. */
typedef struct parallel_read {
	pm_client *client;
	const pm_payload_reader *reader;
	int fd;
	int failure; /* 0, TRUNCATED, or an errno */
	pm_checksum sum;
} parallel_read;

static void read_slice(void *context, uint64_t at, uint64_t bytes, bool is_caller) {
	parallel_read *job = context;
	const pm_payload_reader *reader = job->reader;
	const uint64_t end = at + bytes, from = pm_file_offset_bytes(reader->file_offset);
	pm_checksum sum;
	(void)is_caller;
	if (pm_load_relaxed(&job->failure) != 0)
		return;
	if (reader->is_in_heap)
		pm_map_for_write(job->client, (uint64_t)(reader->to - job->client->heap_writable) + at, bytes);
	pm_checksum_begin(&sum);
	for (; at < end; at += PM_SPILL_CHUNK) {
		uint64_t chunk = end - at < PM_SPILL_CHUNK ? end - at : PM_SPILL_CHUNK;
		errno = 0;
		if (pm_file_read(job->fd, reader->to + at, chunk, from + at) != 0) {
			pm_store_relaxed(&job->failure, errno == 0 ? TRUNCATED : errno);
			return;
		}
		pm_checksum_add(&sum, reader->to + at, chunk);
		PM_FAILPOINT("restore:chunk");
	}
	pm_checksum_merge(&job->sum, &sum, reader->bytes - end);
}

static int32_t read_payload(pm_client *client, const pm_payload_reader *reader, int fd, const char *path) {
	pm_spill_header header;
	uint64_t from = pm_file_offset_bytes(reader->file_offset);
	errno = 0;
	if (pm_file_read(fd, &header, sizeof header, from - sizeof header) != 0)
		return pm_file_table_failed(client, reader->file_offset, path);
	if (!header_matches(client, reader, &header))
		return pm_file_table_damaged(client, reader->file_offset, "which now holds different data at its offset");
	parallel_read job = {.client = client, .reader = reader, .fd = fd};
	pm_checksum_begin(&job.sum);
	pm_parallel(0, reader->bytes, SLICE_BYTES, read_slice, &job);
	errno = job.failure == TRUNCATED ? 0 : job.failure;
	if (job.failure != 0)
		return pm_file_table_failed(client, reader->file_offset, path);
	if (pm_checksum_end(&job.sum) != reader->sum)
		return pm_file_table_damaged(client, reader->file_offset, "whose contents have changed (checksum mismatch)");
	return 0;
}

int32_t pm_payload_read(pm_client *client, pm_payload_reader *reader) {
	char path[PM_SPILL_PATH_MAX];
	for (;;) {
		int fd = pm_file_table_open(client, reader->file_offset, path);
		int32_t r =
				fd < 0 ? pm_file_table_failed(client, reader->file_offset, path) : read_payload(client, reader, fd, path);
		if (fd >= 0)
			pm_fd_close(fd);
		uint64_t now = pm_load(&client->locations[reader->slot].file_offset);
		if (r == 0 || now == reader->file_offset || now == 0)
			return r;
		reader->file_offset = now; /* a compaction has moved the object */
	}
}
