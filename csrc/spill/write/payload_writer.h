/* payload_writer.h - writes the parts of an oversize object to its file, and computes their checksum. */
#ifndef PM_SPILL_PAYLOAD_WRITER_H
#define PM_SPILL_PAYLOAD_WRITER_H

#include <stdbool.h>
#include <stdint.h>

#include "plasmid.h"
#include "base/checksum.h"

typedef struct pm_payload_writer {
	int fd;
	uint8_t *chunk;
	uint64_t begin, at; /* file offsets of the payload's start and of the bytes buffered in `chunk` */
	uint32_t count;
	pm_checksum sum;
} pm_payload_writer;

/* Writes the item's payload at file offset `at`. A buffer whose address is 0 has no data yet and is written as zeros.
 * With `draft`, such a buffer is skipped instead, and `writer->sum` is then not a valid checksum. Sets *unfilled_at to
 * the payload offset of the first such buffer, or to 0. Returns 0, or -1 with errno. */
int32_t pm_payload_write(pm_payload_writer *writer, int fd, uint64_t at, const plasmid_item *item, bool draft,
                         uint64_t *unfilled_at);

/* Computes the checksum of the file range [at, at + bytes). Returns 0, or -1 with errno; errno is unchanged if the file
 * is too short. */
int32_t pm_payload_checksum(int fd, uint64_t at, uint64_t bytes, uint64_t *sum);

#endif
