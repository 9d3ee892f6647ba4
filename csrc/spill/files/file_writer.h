/* file_writer.h - writes a spill file sequentially under a temporary name, then renames it. */
#ifndef PM_SPILL_FILE_WRITER_H
#define PM_SPILL_FILE_WRITER_H

#include "segment/client/client.h"
#include "base/racy.h"
#include "spill/files/file_format.h"

#define PM_FILE_WRITER_DIRECT (256u << 10) /* writes of at least this size bypass the buffer */

typedef struct pm_file_writer {
	int fd;
	uint8_t *buffer; /* coalesces small writes */
	uint64_t at;     /* file offset of the first buffered byte */
	uint32_t count;
	uint64_t number;
	uint64_t generation;
} pm_file_writer;

/* Opens the spill file for row `file` of the file table, creating it or overwriting an unused one. On error (SPILL,
 * NO_MEMORY), nothing is left open. */
int32_t pm_file_writer_begin(pm_client *client, uint32_t file, pm_file_writer *writer);

/* Writes bytes at offset `at`, which must not precede the end of the previous write. Errors: SPILL. */
int32_t pm_file_writer_put(const pm_client *client, pm_file_writer *writer, uint64_t at, const uint8_t *from,
                           uint64_t bytes);

/* Sets the file's length to `bytes`, gives the file its final name and closes it. On error (SPILL), closes and removes
 * the file. */
int32_t pm_file_writer_end(const pm_client *client, pm_file_writer *writer, uint64_t bytes);

/* Closes and removes the file. No-op if it is already closed. */
void pm_file_writer_abort(const pm_client *client, pm_file_writer *writer);

#endif
