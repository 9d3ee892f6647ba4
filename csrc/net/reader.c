#include "net/reader.h"

#include <errno.h>
#include <string.h>

#include "base/error.h"
#include "platform/sockets/socket.h"

#define LINE_BYTES 64u   /* bytes to receive at a time when reading the size lines of a chunked body */
#define BATCH_MS 50u     /* receive timeout while batching; short, so that a stalled sender is detected soon */
#define MAX_TRAILERS 64u /* maximum number of trailer fields after a chunked body */

static int32_t malformed(const char *what) {
	return pm_fail(PLASMID_E_TRANSFER, "the response has %s", what);
}

/* Returns the error for a pm_socket_receive call whose result, `received`, was 0 or -1. */
static int32_t receive_error(int64_t received) {
	if (received == 0)
		return pm_fail(PLASMID_E_NODE_UNAVAILABLE, "connection closed before the response was complete");
	if (errno == EAGAIN)
		return pm_fail(PLASMID_E_TIMED_OUT, "timed out waiting for data");
	return pm_fail_errno("receiving a response");
}

/* Receives up to `max` more bytes into the buffer. */
static int32_t fill(pm_reader *reader, uint32_t max) {
	if (reader->from > 0) {
		reader->to -= reader->from;
		memmove(reader->buffer, reader->buffer + reader->from, reader->to);
		reader->from = 0;
	}
	uint32_t space = PM_HEAD_BYTES - reader->to;
	if (space == 0)
		return malformed("a header that is too long");
	int64_t got = pm_socket_receive(reader->socket, reader->buffer + reader->to, max < space ? max : space, NULL, 0);
	if (got <= 0)
		return receive_error(got);
	reader->to += (uint32_t)got;
	reader->begun = true;
	return 0;
}

/* Reads up to and including the delimiter `end`. Returns the length including the delimiter, or an error. *text is
 * valid until the next read. */
static int32_t read_to(pm_reader *reader, const char *end, uint32_t max, const char **text) {
	for (;;) {
		const char *from = reader->buffer + reader->from;
		const char *at = memmem(from, reader->to - reader->from, end, strlen(end));
		if (at != NULL) {
			uint32_t bytes = (uint32_t)(at - from) + (uint32_t)strlen(end);
			reader->from += bytes;
			*text = from;
			return (int32_t)bytes;
		}
		int32_t r = fill(reader, max);
		if (r != 0)
			return r;
	}
}

int32_t pm_reader_begin(pm_reader *reader, int socket) {
	reader->socket = socket;
	reader->left = 0;
	reader->from = reader->to = reader->chunks = 0;
	reader->begun = reader->ended = reader->batches = false;
	do {
		const char *head;
		int32_t bytes = read_to(reader, "\r\n\r\n", PM_HEAD_BYTES, &head);
		if (bytes < 0)
			return bytes;
		const char *problem = pm_response_parse(head, (uint32_t)bytes, &reader->response);
		if (problem != NULL)
			return malformed(problem);
	} while (reader->response.status < 200); /* skip 1xx interim responses */
	const pm_response *response = &reader->response;
	if (!response->chunked)
		reader->left = response->has_length ? response->length : UINT64_MAX;
	reader->ended = !response->chunked && reader->left == 0;
	return 0;
}

/* Reads the framing before the next HTTP chunk, and the trailers after the last one. */
static int32_t begin_chunk(pm_reader *reader) {
	const char *line;
	int32_t bytes = reader->chunks++ > 0 ? read_to(reader, "\r\n", LINE_BYTES, &line) : 2;
	if (bytes >= 0 && bytes != 2)
		return malformed("an HTTP chunk of the wrong length");
	if (bytes >= 0)
		bytes = read_to(reader, "\r\n", LINE_BYTES, &line);
	if (bytes < 0)
		return bytes;
	const char *end = line + bytes - 2, *extension = memchr(line, ';', (uint32_t)bytes);
	end = extension != NULL ? extension : end;
	while (end > line && (end[-1] == ' ' || end[-1] == '\t'))
		end--;
	if (!pm_number_parse(line, end, 16, &reader->left))
		return malformed("an invalid HTTP chunk size");
	if (reader->left > 0)
		return 0;
	for (uint32_t i = 0; i <= MAX_TRAILERS; i++) {
		bytes = read_to(reader, "\r\n", LINE_BYTES, &line);
		if (bytes < 0)
			return bytes;
		reader->ended = bytes == 2;
		if (reader->ended)
			return 0;
	}
	return malformed("too many trailers");
}

/* Returns how many extra bytes to receive into the reader's buffer, in the system call that reads the caller's
 * `bytes`. */
static uint64_t read_ahead_bytes(const pm_reader *reader, uint64_t bytes, uint64_t read_ahead) {
	uint64_t extra = reader->left - bytes;
	if (extra == 0 && reader->response.chunked)
		return LINE_BYTES;
	extra = extra < read_ahead ? extra : read_ahead;
	return extra < LINE_BYTES ? extra : LINE_BYTES;
}

void pm_reader_begin_batches(pm_reader *reader, uint32_t idle_ms) {
	if (reader->batches || idle_ms <= BATCH_MS)
		return;
	reader->batches = true;
	reader->idle_ms = idle_ms;
	pm_socket_set_timeout(reader->socket, BATCH_MS);
	pm_socket_set_low_water(reader->socket, PM_BATCH_BYTES);
}

void pm_reader_end_batches(pm_reader *reader) {
	if (!reader->batches)
		return;
	reader->batches = false;
	pm_socket_set_low_water(reader->socket, 1);
	pm_socket_set_timeout(reader->socket, reader->idle_ms);
}

/* Wraps pm_socket_receive, and stops batching after a short read or a timeout. */
static int64_t receive(pm_reader *reader, void *to, uint64_t bytes, uint64_t extra) {
	int64_t got = pm_socket_receive(reader->socket, to, bytes, reader->buffer, extra);
	if (!reader->batches || got == 0 || got >= (int64_t)bytes || (got < 0 && errno != EAGAIN))
		return got;
	pm_reader_end_batches(reader);
	return got > 0 ? got : pm_socket_receive(reader->socket, to, bytes, reader->buffer, extra);
}

int64_t pm_reader_read(pm_reader *reader, void *to, uint64_t bytes, uint64_t read_ahead) {
	int32_t r = reader->left == 0 && !reader->ended ? begin_chunk(reader) : 0;
	if (r != 0 || reader->ended)
		return r;
	bytes = bytes < reader->left ? bytes : reader->left;
	uint64_t arrived = reader->to - reader->from;
	if (arrived > 0) {
		bytes = bytes < arrived ? bytes : arrived;
		memcpy(to, reader->buffer + reader->from, bytes);
		reader->from += (uint32_t)bytes;
	} else {
		int64_t got = receive(reader, to, bytes, read_ahead_bytes(reader, bytes, read_ahead));
		/* Without a Content-Length or chunking, the body ends when the connection closes. */
		reader->ended = got == 0 && !reader->response.chunked && !reader->response.has_length;
		if (got <= 0)
			return reader->ended ? 0 : receive_error(got);
		reader->from = 0;
		reader->to = (uint64_t)got > bytes ? (uint32_t)((uint64_t)got - bytes) : 0;
		bytes = (uint64_t)got - reader->to;
	}
	reader->left -= bytes;
	reader->ended = reader->left == 0 && !reader->response.chunked;
	return (int64_t)bytes;
}

bool pm_reader_may_reuse(const pm_reader *reader) {
	const pm_response *response = &reader->response;
	return reader->ended && reader->from == reader->to && !response->closes &&
	       (response->chunked || response->has_length);
}
