#include "spill/files/file_writer.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/failpoint.h"
#include "base/error.h"
#include "platform/cpu/atomic.h"
#include "platform/files/file.h"
#include "spill/directories/directories.h"
#include "spill/directories/directory_identity.h"

#define BUFFER_BYTES (1u << 20)

static int32_t failed(const pm_client *client, const pm_file_writer *writer, const char *what) {
	return pm_directories_failed(client, writer->number, what);
}

int32_t pm_file_writer_begin(pm_client *client, uint32_t file, pm_file_writer *writer) {
	const pm_spill_file *row = &client->spill_files[file];
	char path[PM_SPILL_PATH_MAX], dead[PM_SPILL_PATH_MAX];
	*writer = (pm_file_writer){.number = row->number};
	int32_t r = pm_identity_check(client, pm_directories_index(client, writer->number));
	if (r != 0)
		return r;
	pm_directories_file_path(client, writer->number, true, path);
	pm_directories_file_path(client, writer->number, false, dead);
	writer->buffer = malloc(BUFFER_BYTES);
	if (writer->buffer == NULL)
		return pm_fail(PLASMID_E_NO_MEMORY, "out of memory while allocating a spill buffer");
	/* If an unreferenced file with this number still exists, overwrite it to reuse its disk blocks. */
	bool reused = pm_file_rename(dead, path) == 0;
	PM_FAILPOINT("spill:again");
	writer->fd = reused ? pm_file_open(PM_WORKING_DIRECTORY, path, PM_OPEN_WRITE | PM_OPEN_NOFOLLOW)
	                    : pm_directories_create_file(path);
	if (writer->fd < 0) {
		free(writer->buffer);
		writer->buffer = NULL; /* prevents a double free in pm_file_writer_abort */
		return failed(client, writer, "creating");
	}
	PM_FAILPOINT("spill:made");
	const pm_spill_header header = {
			.magic = PM_SPILL_FILE_MAGIC, .bytes = writer->number, .generation = client->plan.generation};
	return pm_file_writer_put(client, writer, 0, (const uint8_t *)&header, sizeof header);
}

static int32_t flush(const pm_client *client, pm_file_writer *writer) {
	if (writer->count > 0 && pm_file_write(writer->fd, writer->buffer, writer->count, writer->at) != 0)
		return failed(client, writer, "writing to");
	writer->at += writer->count;
	writer->count = 0;
	return 0;
}

/* Writes large data without copying it into the buffer. Any buffered bytes go out in the same system call, so that the
 * page on which the two meet is not written twice. */
static int32_t put_direct(const pm_client *client, pm_file_writer *writer, uint64_t at, const uint8_t *from,
                          uint64_t bytes) {
	int failure = writer->count == 0
	                  ? pm_file_write(writer->fd, from, bytes, at)
	                  : pm_file_write_both(writer->fd, writer->buffer, writer->count, from, bytes, writer->at);
	writer->at = at + bytes;
	writer->count = 0;
	return failure == 0 ? 0 : failed(client, writer, "writing to");
}

int32_t pm_file_writer_put(const pm_client *client, pm_file_writer *writer, uint64_t at, const uint8_t *from,
                           uint64_t bytes) {
	bool direct = bytes >= PM_FILE_WRITER_DIRECT;
	uint64_t gap = at - (writer->at + writer->count);
	if (gap + (direct ? 0 : bytes) > BUFFER_BYTES - writer->count) {
		int32_t r = flush(client, writer);
		if (r != 0)
			return r;
	}
	if (writer->count == 0) {
		writer->at = at;
		gap = 0;
	}
	memset(writer->buffer + writer->count, 0, gap);
	writer->count += (uint32_t)gap;
	if (direct)
		return put_direct(client, writer, at, from, bytes);
	pm_racy_copy(writer->buffer + writer->count, from, bytes);
	writer->count += (uint32_t)bytes;
	return 0;
}

static void close_writer(pm_file_writer *writer) {
	pm_fd_close(writer->fd);
	free(writer->buffer);
	writer->fd = -1;
	writer->buffer = NULL;
}

void pm_file_writer_abort(const pm_client *client, pm_file_writer *writer) {
	char path[PM_SPILL_PATH_MAX];
	if (writer->buffer == NULL)
		return;
	close_writer(writer);
	pm_directories_file_path(client, writer->number, true, path);
	pm_file_remove(PM_WORKING_DIRECTORY, path);
}

int32_t pm_file_writer_end(const pm_client *client, pm_file_writer *writer, uint64_t bytes) {
	char from[PM_SPILL_PATH_MAX], to[PM_SPILL_PATH_MAX];
	int32_t r = flush(client, writer);
	/* Set the length to `bytes`, which includes padding after the last object, so that it matches the file table. */
	if (r == 0 && pm_file_resize(writer->fd, bytes) != 0)
		r = failed(client, writer, "writing to");
	PM_FAILPOINT("spill:written");
	pm_directories_file_path(client, writer->number, true, from);
	pm_directories_file_path(client, writer->number, false, to);
	if (r == 0 && pm_file_rename(from, to) != 0)
		r = failed(client, writer, "renaming");
	PM_FAILPOINT("spill:renamed");
	if (r != 0)
		pm_file_writer_abort(client, writer);
	else
		close_writer(writer);
	return r;
}
