/* restore.h - reads a spilled object back into the heap.
 *
 *   begin     locked     allocates an extent and records it and the reader in the disk location. Other readers wait,
 *                        or take over if this one dies
 *   read      unlocked   reads the header and payload, and verifies the checksum
 *   publish   locked     copies the references and name after the payload, and publishes SEALED with one atomic
 *                        write. The word's version changes, so that lock-free readers notice the new extent
 *
 * The disk copy is retained. Objects are immutable, so spilling the object again needs no write. */
#ifndef PM_SPILL_RESTORE_H
#define PM_SPILL_RESTORE_H

#include "segment/client/client.h"

/* Reads a spilled object back into the heap. Returns 0 once it is in memory. Also returns 0 for an object larger than
 * the heap, which is mapped from its file instead. See plasmid_restore for the errors. */
int32_t pm_spill_restore(pm_client *client, uint32_t slot, const uint32_t id[4], uint64_t timeout_ns);

#endif
