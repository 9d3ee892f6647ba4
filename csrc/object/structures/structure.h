/* structure.h - shared structures: objects that all processes modify in place, under the lock.
 *
 * A structure is a SEALED object with a reserved name. Every process that has it open holds a lease, so it is
 * neither evicted nor spilled. Its references are mutable; a row with slot 0 is empty. A rebuild counts them like
 * any container's, so even after a crash an object is retained exactly if a row refers to it. */
#ifndef PM_OBJECT_STRUCTURE_H
#define PM_OBJECT_STRUCTURE_H

#include "segment/client/client.h"

/* The first byte of every shared structure's name. It is never valid UTF-8, so it cannot clash with an ordinary
 * name. */
#define PM_STRUCTURE_MARK 0xffu

/* Returns the slot of the structure that a token represents, or 0 with the reason in *code: INVALID, FREED, LOST.
 * Requires the lock. */
uint32_t pm_structure_slot(const plasmid_store *store, uint32_t token, int32_t *code);

/* Points ref number `index` of the structure in `slot` to the object in `target`, or clears the ref if `target` is 0.
 * Requires the lock. */
void pm_structure_refer(pm_client *client, uint32_t slot, uint32_t index, uint32_t target);

/* Pins a structure that this client has open for at least `ms` from now, and for a sixteenth or 200 ms more at most. Does
 * nothing if the object table has no room for the pin. Requires the lock, and may release it temporarily. Returns 0, or
 * LOCK_TIMEOUT with *locked false. */
int32_t pm_structure_pin_for(pm_client *client, uint32_t slot, uint32_t ms, bool *locked);

/* Invalidates the disk copy and the checksum of a structure that is about to be modified. Bumping the version also
 * invalidates a copy that another process is writing right now. */
void pm_structure_invalidate_copies(pm_client *client, uint32_t slot);

#endif
