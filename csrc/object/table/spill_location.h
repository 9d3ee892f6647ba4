/* spill_location.h - the location of an object on disk, and the part of it that stays in memory.
 *
 *   file.live == |{slots: their file_offset is in the file}|,  spill.spilled == |{slots: SPILLED}|
 *   spill.disk_bytes == sum of the bytes of all files that are not FREE
 *
 * All functions require the lock, in stores that spill (client->locations is not NULL). */
#ifndef PM_OBJECT_SPILL_LOCATION_H
#define PM_OBJECT_SPILL_LOCATION_H

#include "segment/client/client.h"

static inline uint64_t pm_file_offset(uint32_t file, uint64_t offset) {
	return (uint64_t)file << 48 | offset;
}
static inline uint32_t pm_file_offset_file(uint64_t file_offset) {
	return (uint32_t)(file_offset >> 48);
}
static inline uint64_t pm_file_offset_bytes(uint64_t file_offset) {
	return file_offset & 0xffffffffffffull;
}

/* Returns the bytes that an object takes in a file: its header and its payload, each aligned. */
static inline uint64_t pm_disk_bytes(const pm_entry *entry) {
	return pm_align(entry->bytes, PM_ALIGNMENT) + PM_ALIGNMENT;
}

/* Returns the heap granules that a spilled object needs for its refs and name, or 0 if it has neither. */
uint32_t pm_trailer_granules(const pm_client *client, const pm_entry *entry);

/* Like pm_trailer_granules, given the payload size and the combined size of the refs and name (`trailer`), in bytes. */
uint32_t pm_trailer_granules_for(const pm_client *client, uint64_t payload, uint64_t trailer);
uint64_t pm_trailer_bytes(const pm_entry *entry);

/* Returns the checksum that ties a disk location to its object. It covers the payload's checksum and the entry's
 * immutable fields. */
uint32_t pm_disk_location_checksum(const pm_entry *entry, const pm_disk_location *location);

/* Checks that the location is in a complete file and belongs to this object, and that the entry is unchanged since
 * the seal. */
bool pm_disk_location_intact(const pm_client *client, uint32_t slot);

/* Checks that a spilled object's trailer (its references and name) has an extent inside the heap if and only if it needs
 * one. */
bool pm_trailer_in_heap(const pm_client *client, uint32_t slot);

/* Returns the checksum of a file's number and length. recovery/rebuild.c also uses it to correct a single flipped
 * bit. */
uint32_t pm_file_check(const pm_spill_file *file);

/* Asserts that a row of the spill file table is free or intact. A corrupt row could make the core remove or overwrite
 * the wrong file. Requires the lock. */
static inline void pm_file_verify(const pm_spill_file *file) {
	PM_VERIFY(file->state == PM_FILE_FREE ||
	          (file->check == pm_file_check(file) && (file->live == 0) == (file->live_bytes == 0)));
}

/* Returns the table row of the spill file that `file_offset` points into. Requires the lock. */
static inline pm_spill_file *pm_file_of(const pm_client *client, uint64_t file_offset) {
	PM_VERIFY(pm_file_offset_file(file_offset) != 0 && pm_file_offset_file(file_offset) < PM_SPILL_FILES);
	pm_spill_file *file = &client->spill_files[pm_file_offset_file(file_offset)];
	pm_file_verify(file);
	return file;
}

/* Checks that an oversize object has a large-enough file, complete or still being written. */
bool pm_disk_location_reserved(const pm_client *client, uint32_t slot);

/* Records that the object is now in a file. */
void pm_disk_location_set(pm_client *client, uint32_t slot, uint64_t file_offset);

/* Records that the object no longer needs its file. */
void pm_disk_location_clear(pm_client *client, uint32_t slot);

/* Cancels a restore from disk, and frees the heap extent that the object was being read into. */
void pm_disk_location_cancel_restore(pm_client *client, uint32_t slot);

/* Returns true if a process is restoring the object, in which case its slot must not be reused. */
static inline bool pm_disk_location_restoring(const pm_client *client, uint32_t slot) {
	return client->locations != NULL && client->locations[slot].restorer != 0;
}

/* Marks the object as recently used, so that it is not chosen for spilling soon. Needs no lock. */
static inline void pm_disk_location_touch(const pm_client *client, uint32_t slot, uint64_t word) {
	pm_disk_location *location = &client->locations[slot];
	if (pm_load_relaxed(&location->used_version) == pm_word_version(word) &&
	    pm_load_relaxed(&location->used) >= pm_load_relaxed(&client->spill->mark))
		return;
	pm_store_relaxed(&location->used, pm_load_relaxed(&client->super->clock));
	pm_store_relaxed(&location->used_version, pm_word_version(word));
}

#endif
