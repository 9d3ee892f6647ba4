/* create.h - creates an object and seals it, in steps that each leave the primary data consistent.
 *
 *   begin    Takes a slot and an extent, fills the entry, publishes CREATED, and reserves the name.
 *            (The payload is written next, with or without the lock, because only its creator sees it.)
 *   retain   Counts the contained refs, some in each critical section.
 *   commit   Writes the checksum, and publishes SEALED, or SPILLED for an oversize object. The object exists from here
 *            on. Its name is bound, and a replaced object loses it.
 *
 * All steps run under the lock. `begin` and `retain` may release it in between: *locked tells whether the caller still
 * has it after an error. */
#ifndef PM_OBJECT_CREATE_H
#define PM_OBJECT_CREATE_H

#include "segment/client.h"
#include "segment/object_layout.h"

/* `file_offset`: the location of its payload on disk (object/spill_location.h); 0: in the heap. */
int32_t pm_create_begin(pm_client *client, const plasmid_item *item, const pm_object_layout *layout,
                        uint64_t file_offset, uint32_t *slot, bool *locked);

/* Like pm_create_begin, for the promised object item->ref, which has its slot. Errors: ALREADY_SEALED; NOT_SEALED: another
 * draft exists, or the view of an earlier one; FREED, LOST. The draft has a lease until pm_draft_lease_end. */
int32_t pm_create_promised(pm_client *client, const plasmid_item *item, const pm_object_layout *layout,
                           uint64_t file_offset, uint32_t *slot, bool *locked);

/* Fills the entry of an allocated slot, except its word. */
void pm_entry_fill(pm_client *client, uint32_t slot, uint32_t node, const plasmid_item *item,
                   const pm_object_layout *layout);

/* Writes the payload of a filled entry that has only in-band bytes, and seals it. It is never CREATED, because nobody can know it before. */
void pm_entry_publish(pm_client *client, uint32_t slot, const void *inband);

/* Like pm_entry_fill, for a reserved entry. Its put sets the number of bytes and the time. */
void pm_entry_fill_reserved(pm_client *client, uint32_t slot, uint32_t node);

/* Returns the destination for the payload of a draft. */
pm_destination pm_destination_of(pm_client *client, uint32_t slot);

/* Maps the warm pages of a destination: see segment/map_for_write.h. */
void pm_destination_map(pm_client *client, const pm_destination *destination);

/* Writes the references of a draft, before pm_retain_children. With or without the lock, as the payload. */
void pm_create_write_references(pm_client *client, uint32_t slot, const plasmid_item *item);

/* Counts the contained refs. Errors: NOT_SEALED, FREED, LOST: a ref cannot be contained. FREED: the draft of a promised
 * object has ended. *locked becomes false if the lock could not be taken again. */
int32_t pm_retain_children(pm_client *client, uint32_t slot, bool *locked);

/* A draft's name, as found in one critical section. */
typedef struct pm_name_claim {
	uint32_t hash;     /* unused without a name */
	uint32_t replaces; /* slot of the object that loses the name, or 0 */
} pm_name_claim;

/* Takes a slot and an extent for a small object with only in-band bytes, and checks its name, whose hash is in `claim`. Returns
 * as pm_create_begin. In the same critical section, the caller calls pm_space_return, or pm_create_write_small and
 * pm_create_commit. The object is never CREATED. */
int32_t pm_create_place(pm_client *client, const plasmid_item *item, const pm_object_layout *layout,
                        pm_name_claim *claim, uint32_t *slot, uint32_t *node, bool *locked);

/* Fills the entry of such an object, except its word, and writes its bytes and its name. */
void pm_create_write_small(pm_client *client, uint32_t slot, uint32_t node, const plasmid_item *item);

/* May this draft be sealed under its name? Returns 0 or NAME_TAKEN. */
int32_t pm_create_may_commit(pm_client *client, uint32_t slot, uint32_t flags, pm_name_claim *claim);

/* Seals the draft, in the critical section of pm_create_may_commit, without another commit in between. */
void pm_create_commit(pm_client *client, uint32_t slot, const pm_name_claim *claim);

#endif
