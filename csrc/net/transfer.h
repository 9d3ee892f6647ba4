/* transfer.h - sends one HTTP request and receives an object's payload into this process's memory.
 *
 * The response body is a sequence of chunks of PLASMID_CHUNK_BYTES (the last may be shorter), each followed by its
 * checksum (base/checksum.h). A chunk is verified while it is still in the CPU cache. Only complete, verified chunks
 * count as received, so a failed transfer can resume from another machine. */
#ifndef PM_NET_TRANSFER_H
#define PM_NET_TRANSFER_H

#include "plasmid.h"
#include "platform/sockets/socket.h"
#include "platform/threads/thread.h"

#define PM_MAX_ADDRESSES 4u /* maximum addresses per host; they are tried in order */

typedef struct pm_transfer {
	/* Inputs, set by the caller. */
	const char *request;
	const plasmid_span *destinations;
	uint64_t bytes; /* total size of the `destinations` ranges */
	uint32_t request_bytes, address_count;
	uint32_t connect_ms, idle_ms;
	pm_address addresses[PM_MAX_ADDRESSES];
	bool (*proceed)(void *context); /* called after each chunk; returning false aborts the transfer */
	void *context;

	/* Another thread may interrupt the connection, so these fields are protected by the caller's mutex. */
	pm_mutex *mutex;
	int socket; /* in: a pooled connection, or -1; out: a reusable connection, or -1 */
	bool interrupted;

	/* Results. Any thread may read `received` and `status` with pm_load. */
	uint64_t received; /* in: offset to resume from; out: end of the verified payload */
	uint32_t status;   /* HTTP status; 0 = no response yet */
	uint32_t body_bytes;
	uint8_t body[PLASMID_BODY_BYTES]; /* the start of the body of an error response */
} pm_transfer;

/* Returns 0 once the whole payload has arrived. Errors: NODE_UNAVAILABLE (could not connect, or the connection closed
 * early), TIMED_OUT (no data for `idle_ms`), TRANSFER (error status, malformed response or checksum mismatch), ABORTED
 * (interrupted), SYSTEM. */
int32_t pm_transfer_run(pm_transfer *transfer);

/* Asks a running transfer to stop. The caller holds the mutex. */
void pm_transfer_interrupt(pm_transfer *transfer);

#endif
