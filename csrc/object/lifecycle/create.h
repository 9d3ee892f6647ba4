/* create.h - creates and seals an object, in steps that each leave the primary data consistent.
 *
 *   begin    Allocates a slot and an extent, fills the entry, publishes CREATED, and reserves the name.
 *            (The payload is written next, with or without the lock, because only its creator can see it.)
 *   retain   Retains the contained refs, a batch per critical section.
 *   commit   Writes the checksum and publishes SEALED (SPILLED for an oversize object), which makes the object
 *            visible. Binds its name, unbinding any object that it replaces.
 *
 * All steps require the lock. `begin` and `retain` may release it temporarily; after an error, *locked reports
 * whether the caller still holds it. */
#ifndef PM_OBJECT_CREATE_H
#define PM_OBJECT_CREATE_H

#include "segment/client/client.h"
#include "segment/layout/object_layout.h"

/* Allocates a draft for `item` and sets *slot. `file_offset` is the payload's location on disk
 * (object/table/spill_location.h), or 0 if the payload is in the heap. */
int32_t pm_create_begin(pm_client *client, const plasmid_item *item, const pm_object_layout *layout,
                        uint64_t file_offset, uint32_t *slot, bool *locked);

/* Like pm_create_begin, for the promised object item->ref, which already has a slot. The draft holds a lease until
 * pm_draft_lease_end. Errors: ALREADY_SEALED, FREED, LOST, or NOT_SEALED if the object has another draft or a view of
 * an earlier draft still exists. */
int32_t pm_create_promised(pm_client *client, const plasmid_item *item, const pm_object_layout *layout,
                           uint64_t file_offset, uint32_t *slot, bool *locked);

/* Initializes the entry of an allocated slot, but does not publish it by setting its state. */
void pm_entry_fill(pm_client *client, uint32_t slot, uint32_t node, const plasmid_item *item,
                   const pm_object_layout *layout);

/* Writes the payload of a filled entry that has only in-band bytes, and seals it. Skips the CREATED state, because
 * no ref to the object exists yet. */
void pm_entry_publish(pm_client *client, uint32_t slot, const void *inband);

/* Like pm_entry_fill, for a preallocated entry. The put that later uses the entry sets its size and creation time. */
void pm_entry_fill_reserved(pm_client *client, uint32_t slot, uint32_t node);

/* Returns the destination for the payload of a draft. */
pm_destination pm_destination_of(pm_client *client, uint32_t slot);

/* Writes the refs that a draft contains. Call it before pm_retain_children. Needs no lock, because only the creator can
 * see the draft. */
void pm_create_write_references(pm_client *client, uint32_t slot, const plasmid_item *item);

/* Makes the draft retain the objects that its refs point to. Returns NOT_SEALED, FREED or LOST if one of them is in
 * that state, and FREED if the draft is for a promised object that was freed meanwhile. Sets *locked to false if the
 * lock could not be reacquired. */
int32_t pm_retain_children(pm_client *client, uint32_t slot, bool *locked);

/* The result of looking up a draft's name; valid for one critical section. */
typedef struct pm_name_lookup {
	uint32_t hash;     /* unused without a name */
	uint32_t replaces; /* slot of the object that loses the name, or 0 */
} pm_name_lookup;

/* Allocates a slot and an extent for a small object with only in-band bytes, and checks its name, whose hash is in
 * `lookup`. Returns like pm_create_begin. In the same critical section, the caller must call either pm_space_return,
 * or pm_create_write_small and pm_create_commit. The object skips the CREATED state. */
int32_t pm_create_place(pm_client *client, const plasmid_item *item, const pm_object_layout *layout,
                        pm_name_lookup *lookup, uint32_t *slot, uint32_t *node, bool *locked);

/* Initializes the entry that pm_create_place allocated, and writes the object's bytes and name. Does not publish it. */
void pm_create_write_small(pm_client *client, uint32_t slot, uint32_t node, const plasmid_item *item);

/* Checks that the draft can be sealed under its name. Returns 0 or NAME_TAKEN. */
int32_t pm_create_may_commit(pm_client *client, uint32_t slot, uint32_t flags, pm_name_lookup *lookup);

/* Seals the draft. Must follow pm_create_may_commit in the same critical section, with no other commit in between. */
void pm_create_commit(pm_client *client, uint32_t slot, const pm_name_lookup *lookup);

/* Seals any client's draft in the primary data only. For recovery, which then binds the names. */
void pm_create_publish(pm_client *client, uint32_t slot);

#endif
