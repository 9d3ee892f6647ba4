/* reader.h - reads an HTTP response from a socket: the head, then the body, decoding chunked encoding if needed.
 *
 * Large reads go directly from the socket into the caller's memory. All functions can fail with TRANSFER (malformed
 * response), NODE_UNAVAILABLE (connection closed early), TIMED_OUT or SYSTEM. */
#ifndef PM_NET_READER_H
#define PM_NET_READER_H

#include "net/response.h"

#define PM_HEAD_BYTES 16384u /* maximum size of a response head */
#define PM_BATCH_BYTES (256u << 10)

typedef struct pm_reader {
	int socket;
	pm_response response;
	uint64_t left;     /* unread bytes of the body or, if it is chunked, of the current HTTP chunk */
	uint32_t chunks;   /* number of HTTP chunks started */
	bool begun;        /* at least one byte has been received */
	bool ended;        /* the whole body was read */
	bool batches;      /* true while reads wait for PM_BATCH_BYTES to arrive, to save wake-ups */
	uint32_t idle_ms;  /* socket timeout to restore when batching ends */
	uint32_t from, to; /* buffer[from, to) holds bytes that were received but not yet consumed */
	char buffer[PM_HEAD_BYTES];
} pm_reader;

/* Reads the head of the next response on the socket. Returns 0 or an error. */
int32_t pm_reader_begin(pm_reader *reader, int socket);

/* Reads up to `bytes` (>= 1) bytes of the body. Returns the number read, 0 at the end of the body, or an error. If the
 * caller will do a small read next, it passes that size as `read_ahead`, and the same system call buffers those
 * bytes. */
int64_t pm_reader_read(pm_reader *reader, void *to, uint64_t bytes, uint64_t read_ahead);

/* Starts batching: the thread is only woken once PM_BATCH_BYTES have arrived, since a wake-up costs as much as copying
 * 64 KiB. The body must have a Content-Length, with at least PM_BATCH_BYTES remaining after each batched read. Batching
 * stops automatically if data arrives slowly. `idle_ms` is the socket timeout to restore afterwards. */
void pm_reader_begin_batches(pm_reader *reader, uint32_t idle_ms);
void pm_reader_end_batches(pm_reader *reader);

/* Returns whether the connection can be used for another request. */
bool pm_reader_may_reuse(const pm_reader *reader);

#endif
