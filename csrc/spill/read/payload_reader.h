/* payload_reader.h - reads the payload of a spilled object from its file, and verifies it. */
#ifndef PM_SPILL_PAYLOAD_READER_H
#define PM_SPILL_PAYLOAD_READER_H

#include "segment/client/client.h"

typedef struct pm_payload_reader {
	uint32_t slot, id[4];
	uint64_t word, file_offset, bytes, sum;
	uint8_t *to;
	bool is_in_heap; /* whether `to` is in the writable heap mapping, whose pages are then prefaulted */
} pm_payload_reader;

/* Builds a read request for a SPILLED object. Requires the lock. */
pm_payload_reader pm_payload_reader_of(const pm_client *client, uint32_t slot, uint8_t *to);

/* Reads the payload and verifies its header and checksum. Runs without the lock, so the object may move to another file
 * or be freed meanwhile. Errors: LOST (the file is missing or damaged), SPILL (a system call failed, or this process
 * cannot see the directory). */
int32_t pm_payload_read(pm_client *client, pm_payload_reader *reader);

#endif
