#include "net/transfer.h"

#include <string.h>

#include "base/checksum.h"
#include "base/error.h"
#include "net/reader.h"
#include "platform/cpu/atomic.h"
#include "platform/files/file.h"

/* Maximum bytes per socket read. Small enough that the received data is still in the L2 cache when it is
 * checksummed. */
#define PIECE_BYTES (128u << 10)
#define SUM_BYTES sizeof(uint64_t)

/* ---- the connection -------------------------------------------------------------------------------- */

static void disconnect(pm_transfer *transfer) {
	pm_mutex_lock(transfer->mutex);
	int socket = transfer->socket;
	transfer->socket = -1;
	pm_mutex_unlock(transfer->mutex);
	if (socket >= 0)
		pm_fd_close(socket);
}

void pm_transfer_interrupt(pm_transfer *transfer) {
	transfer->interrupted = true;
	if (transfer->socket >= 0)
		pm_socket_interrupt(transfer->socket);
}

/* Starts connecting unless the transfer was interrupted. Sets `transfer->socket` under the mutex, so that a later
 * pm_transfer_interrupt sees the socket and shuts it down. */
static int32_t begin_connect(pm_transfer *transfer, const pm_address *address) {
	pm_mutex_lock(transfer->mutex);
	bool interrupted = transfer->interrupted;
	transfer->socket = interrupted ? -1 : pm_socket_connect(address);
	int error = errno;
	pm_mutex_unlock(transfer->mutex);
	errno = error;
	if (interrupted)
		return pm_fail(PLASMID_E_ABORTED, "the transfer was interrupted");
	if (transfer->socket < 0 && (error == EMFILE || error == ENFILE || error == ENOBUFS || error == ENOMEM))
		return pm_fail_errno("opening a socket");
	return 0;
}

static int32_t connect_to_host(pm_transfer *transfer) {
	int error = 0;
	for (uint32_t i = 0; i < transfer->address_count; i++) {
		int32_t r = begin_connect(transfer, &transfer->addresses[i]);
		if (r != 0)
			return r;
		if (transfer->socket >= 0 && pm_socket_finish_connect(transfer->socket, transfer->connect_ms) == 0)
			return 0;
		error = errno;
		disconnect(transfer);
	}
	return pm_fail(PLASMID_E_NODE_UNAVAILABLE, "connecting failed: %s", error == 0 ? "no address" : strerror(error));
}

static int32_t send_request(const pm_transfer *transfer) {
	if (pm_socket_set_timeout(transfer->socket, transfer->idle_ms) == 0 &&
	    pm_socket_send(transfer->socket, transfer->request, transfer->request_bytes) == 0)
		return 0;
	if (errno == EPIPE)
		return pm_fail(PLASMID_E_NODE_UNAVAILABLE, "connection closed before the request was sent");
	if (errno == EAGAIN)
		return pm_fail(PLASMID_E_TIMED_OUT, "timed out sending the request");
	return pm_fail_errno("sending a request");
}

/* ---- the payload ----------------------------------------------------------------------------------- */

/* A position in the list of memory ranges that receive the payload. */
typedef struct cursor {
	const plasmid_span *span;
	uint64_t at;
} cursor;

/* Returns the number of contiguous bytes at the cursor, which must not be at the end. */
static uint64_t contiguous(cursor *it) {
	while (it->at == it->span->bytes) {
		it->span++;
		it->at = 0;
	}
	return it->span->bytes - it->at;
}

static uint8_t *address_of(const cursor *it) {
	return (uint8_t *)(uintptr_t)it->span->address + it->at;
}

static cursor cursor_at(const plasmid_span *span, uint64_t offset) {
	while (offset > 0 && offset >= span->bytes)
		offset -= span++->bytes;
	return (cursor){.span = span, .at = offset};
}

/* Adds `bytes` bytes to the checksum and advances the cursor. */
static void add(pm_checksum *sum, cursor *from, uint64_t bytes) {
	while (bytes > 0) {
		uint64_t run = contiguous(from);
		run = run < bytes ? run - run % PM_CHECKSUM_STEP : bytes;
		if (run > 0) {
			pm_checksum_add(sum, address_of(from), run);
			from->at += run;
			bytes -= run;
			continue;
		}
		/* The next checksum block spans two destination ranges, so copy it into one buffer first. */
		uint8_t step[PM_CHECKSUM_STEP];
		uint32_t count = 0;
		for (; count < PM_CHECKSUM_STEP && bytes > 0; count++, bytes--, from->at++) {
			contiguous(from);
			step[count] = *address_of(from);
		}
		pm_checksum_add(sum, step, count);
	}
}

static int32_t read_sum(pm_reader *reader, uint64_t *sum) {
	uint8_t bytes[SUM_BYTES];
	for (uint64_t got = 0; got < SUM_BYTES;) {
		int64_t r = pm_reader_read(reader, bytes + got, SUM_BYTES - got, 0);
		if (r <= 0)
			return r < 0 ? (int32_t)r : pm_fail(PLASMID_E_TRANSFER, "the response ends before a checksum");
		got += (uint64_t)r;
	}
	*sum = 0;
	for (uint32_t i = 0; i < SUM_BYTES; i++)
		*sum |= (uint64_t)bytes[i] << 8 * i;
	return 0;
}

/* Receives one chunk, and verifies it. */
static int32_t receive_chunk(pm_reader *reader, cursor *at, uint64_t bytes) {
	cursor summed = *at;
	pm_checksum sum;
	uint64_t sent = 0, added = 0, got = 0;
	pm_checksum_begin(&sum);
	while (got < bytes) {
		uint64_t space = contiguous(at), max = bytes - got;
		max = max < space ? max : space;
		max = max < PIECE_BYTES ? max : PIECE_BYTES;
		int64_t r = pm_reader_read(reader, address_of(at), max, got + max == bytes ? SUM_BYTES : 0);
		if (r <= 0)
			return r < 0 ? (int32_t)r : pm_fail(PLASMID_E_TRANSFER, "the response ends before the end of the payload");
		got += (uint64_t)r;
		at->at += (uint64_t)r;
		uint64_t whole = got == bytes ? got : got - got % PM_CHECKSUM_STEP;
		add(&sum, &summed, whole - added);
		added = whole;
	}
	int32_t r = read_sum(reader, &sent);
	if (r != 0)
		return r;
	return sent == pm_checksum_end(&sum) ? 0 : pm_fail(PLASMID_E_TRANSFER, "checksum mismatch in a chunk");
}

/* Fails if the response has data after the payload. A lost connection is not an error here, since the whole payload has
 * arrived. */
static int32_t check_end(pm_reader *reader) {
	uint8_t more;
	int64_t r = pm_reader_read(reader, &more, 1, 0);
	if (r == PLASMID_E_TRANSFER)
		return (int32_t)r;
	return r > 0 ? pm_fail(PLASMID_E_TRANSFER, "the response is longer than the payload") : 0;
}

static int32_t receive_payload(pm_transfer *transfer, pm_reader *reader) {
	uint64_t from = transfer->received, rest = transfer->bytes - from;
	uint64_t expected = rest + (rest + PLASMID_CHUNK_BYTES - 1) / PLASMID_CHUNK_BYTES * SUM_BYTES;
	const pm_response *response = &reader->response;
	if (response->has_length ? response->length != expected : !response->chunked)
		return pm_fail(PLASMID_E_TRANSFER, "the response has %llu bytes instead of %llu",
		               (unsigned long long)response->length, (unsigned long long)expected);
	cursor at = cursor_at(transfer->destinations, from);
	while (rest > 0) {
		uint64_t bytes = rest < PLASMID_CHUNK_BYTES ? rest : PLASMID_CHUNK_BYTES;
		/* While batching, a read blocks until a full batch of bytes has arrived. Turn it off near the end of the payload,
		 * where less than a batch may remain. */
		if (response->has_length && rest > 2 * PLASMID_CHUNK_BYTES)
			pm_reader_begin_batches(reader, transfer->idle_ms);
		else
			pm_reader_end_batches(reader);
		int32_t r = receive_chunk(reader, &at, bytes);
		rest -= bytes;
		/* Count the last chunk as received only after checking that nothing follows it. */
		if (r == 0 && rest == 0)
			r = check_end(reader);
		if (r != 0)
			return r;
		pm_store(&transfer->received, transfer->bytes - rest);
		if (!transfer->proceed(transfer->context))
			return pm_fail(PLASMID_E_ABORTED, "the destination memory is no longer valid");
	}
	return transfer->bytes == from ? check_end(reader) : 0;
}

/* Saves the start of an error response's body for the error message. */
static int32_t read_error(pm_transfer *transfer, pm_reader *reader) {
	int64_t r = 1;
	while (r > 0 && transfer->body_bytes < sizeof transfer->body) {
		r = pm_reader_read(reader, transfer->body + transfer->body_bytes, sizeof transfer->body - transfer->body_bytes, 0);
		transfer->body_bytes += r > 0 ? (uint32_t)r : 0;
	}
	return pm_fail(PLASMID_E_TRANSFER, "the response has status %u", reader->response.status);
}

static int32_t exchange(pm_transfer *transfer, pm_reader *reader) {
	int32_t r = send_request(transfer);
	if (r == 0)
		r = pm_reader_begin(reader, transfer->socket);
	if (r != 0)
		return r;
	uint32_t status = reader->response.status;
	pm_store(&transfer->status, status);
	return status == 200 || status == 206 ? receive_payload(transfer, reader) : read_error(transfer, reader);
}

int32_t pm_transfer_run(pm_transfer *transfer) {
	pm_reader reader;
	reader.begun = reader.ended = false;
	/* The peer sends a large payload without copying it, and keeps the object in memory until the connection closes. So
	 * the connection must be closed afterwards rather than reused. */
	bool is_zero_copy = transfer->bytes - transfer->received >= PLASMID_LENT_BYTES;
	int32_t r = PLASMID_E_NODE_UNAVAILABLE;
	if (transfer->socket >= 0)
		r = exchange(transfer, &reader);
	/* Open a new connection if there was no pooled one, or if the peer had already closed it. */
	if (r == PLASMID_E_NODE_UNAVAILABLE && !reader.begun) {
		disconnect(transfer);
		r = connect_to_host(transfer);
		if (r == 0)
			r = exchange(transfer, &reader);
	}
	if (is_zero_copy || !reader.ended || !pm_reader_may_reuse(&reader))
		disconnect(transfer);
	return r;
}
