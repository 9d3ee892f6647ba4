/* released.h - reads and validates stores of released layouts. The algorithms in released.c are frozen.
 *
 * Layout 6 extends layout 5, so a store of either is described as one of layout 6, and one conversion serves both. */
#ifndef PM_PROCESS_MIGRATE_RELEASED_H
#define PM_PROCESS_MIGRATE_RELEASED_H

#include <stdbool.h>

#include "process/migrate/layout6.h"

typedef struct pm_released {
	pm6_superblock super;  /* plan.version is the store's real layout */
	pm5_spill spill;       /* zeros if the store does not spill */
	uint64_t capacity;     /* the heap's current size, in bytes */
	uint64_t file_bytes;   /* the file's current length */
	uint32_t destroyed_at; /* file offset of the superblock's `destroyed` field */
} pm_released;

/* Reads a store's superblock and spill settings, ignoring the mark of an interrupted conversion. Returns 0, VERSION if
 * the layout was never released, BAD_SEGMENT or SYSTEM. On failure, `destroyed_at` is 0 unless the plan is valid. */
int32_t pm_released_read(int fd, const char *path, pm_released *store);

/* Reads the record of a client. Returns 0, or -1 with errno. */
int pm_released_client(int fd, const pm_released *store, uint32_t slot, pm6_client *client);

/* Return whether the checksum of a sealed entry or pin record, of its disk location, or of its promise is right. */
bool pm_released_entry_intact(const pm5_entry *entry);
bool pm_released_location_intact(const pm5_entry *entry, const pm5_location *location);
bool pm_released_promise_intact(const pm5_entry *entry, const pm6_promise *promise);

#endif
