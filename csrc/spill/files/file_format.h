/* file_format.h - the spill file format: a sequence of objects, each preceded by a header.
 *
 *   [file header 64][header 64][payload][pad to 64][header 64][payload] ...
 *
 * Payloads of PM_LARGE_BYTES or more are page-aligned. References and names stay in memory, and so does the checksum,
 * which is known only after the payload has been written. */
#ifndef PM_SPILL_FILE_FORMAT_H
#define PM_SPILL_FILE_FORMAT_H

#include "segment/layout/layout.h"

#define PM_SPILL_FILE_MAGIC 0x31664c4c49505350ull   /* "PSPILLf1" */
#define PM_SPILL_OBJECT_MAGIC 0x316f4c4c49505350ull /* "PSPILLo1" */
#define PM_SPILL_CHUNK (256u << 10) /* bytes per read or write; fits the CPU cache, which speeds up checksumming */

typedef struct pm_spill_header {
	uint64_t magic;
	uint32_t id[4];
	uint64_t bytes; /* payload size; in the header of the whole file, the file's number instead */
	uint32_t inband, buffers, references, zeros[3];
	uint64_t generation; /* random ID of the store that wrote the file */
} pm_spill_header;

_Static_assert(sizeof(pm_spill_header) == 64, "spill header");

/* Returns the file offset for a payload of `bytes`, leaving room for its header after offset `at`. Large payloads are
 * aligned to `page`. Pass the store's page size if the object will be mapped from its file, and PM_PAGE otherwise. */
static inline uint64_t pm_spill_payload_at(uint64_t at, uint64_t bytes, uint32_t page) {
	uint64_t after = pm_align(at, PM_ALIGNMENT) + sizeof(pm_spill_header);
	return bytes >= PM_LARGE_BYTES ? pm_align(after, page) : after;
}

#endif
