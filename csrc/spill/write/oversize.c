#include "spill/write/oversize.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/failpoint.h"
#include "object/lifecycle/create.h"
#include "base/error.h"
#include "object/lifecycle/lifecycle.h"
#include "object/holders/holder_bits.h"
#include "segment/lock/lock.h"
#include "object/table/lookup.h"
#include "object/table/spill_location.h"
#include "platform/files/file.h"
#include "platform/memory/memory.h"
#include "spill/files/file_table.h"
#include "spill/directories/directories.h"
#include "spill/directories/directory_identity.h"
#include "spill/files/file_format.h"
#include "spill/write/payload_writer.h"
#include "object/holders/token.h"
#include "segment/views/copy_on_write.h"
#include "segment/views/view_mapping.h"

/* ---- begin ----------------------------------------------------------------------------------------- */

/* The common signature of pm_create_begin and pm_create_promised, either of which create_in_file can call. */
typedef int32_t begin_function(pm_client *client, const plasmid_item *item, const pm_object_layout *layout,
                               uint64_t file_offset, uint32_t *slot, bool *locked);

static int32_t create_in_file(pm_client *client, begin_function *begin, const plasmid_item *item,
                              const pm_object_layout *layout, uint32_t *slot, bool *locked) {
	uint64_t at = pm_spill_payload_at(sizeof(pm_spill_header), layout->bytes, client->plan.page);
	int32_t file = pm_file_table_begin(client, at + pm_align(layout->bytes, PM_ALIGNMENT), false);
	if (file == 0)
		return pm_fail(PLASMID_E_SPILL_LIMIT, "all %u files are in use", PM_SPILL_FILES - 1);
	if (file < 0)
		return file;
	int32_t r = begin(client, item, layout, pm_file_offset((uint32_t)file, at), slot, locked);
	if (r == 0)
		pm_file_table_disown(client, (uint32_t)file);
	else if (*locked)
		pm_file_table_finish(client, (uint32_t)file);
	return r;
}

int32_t pm_create_item(pm_client *client, const plasmid_item *item, const pm_object_layout *layout, uint32_t *slot,
                       bool *locked) {
	*locked = true;
	if (!pm_oversize_applies(client, item, layout))
		return pm_create_begin(client, item, layout, 0, slot, locked);
	return create_in_file(client, pm_create_begin, item, layout, slot, locked);
}

int32_t pm_create_promised_item(pm_client *client, const plasmid_item *item, const pm_object_layout *layout,
                                uint32_t *slot, bool *locked) {
	*locked = true;
	if (!pm_oversize_applies(client, item, layout))
		return pm_create_promised(client, item, layout, 0, slot, locked);
	return create_in_file(client, pm_create_promised, item, layout, slot, locked);
}

/* ---- the file -------------------------------------------------------------------------------------- */

/* Returns the file table row of the object's file. Only a lock holder can report corruption, and this runs without the
 * lock. So a corrupt index is just wrapped into range, and the caller's operation then fails on the wrong file. */
static const pm_spill_file *file_of(const pm_client *client, uint32_t slot) {
	return &client->spill_files[pm_file_offset_file(client->locations[slot].file_offset) % PM_SPILL_FILES];
}

static int32_t failed(const pm_client *client, uint32_t slot, const char *what) {
	return pm_directories_failed(client, file_of(client, slot)->number, what);
}

static int open_file(const pm_client *client, uint32_t slot, bool temporary) {
	char path[PM_SPILL_PATH_MAX];
	const pm_spill_file *file = file_of(client, slot);
	pm_directories_file_path(client, file->number, temporary, path);
	return pm_file_open(PM_WORKING_DIRECTORY, path, PM_OPEN_WRITE | PM_OPEN_NOFOLLOW);
}

/* Creates the object's file under its temporary name and with its final length, and reserves all of its disk space. */
static int32_t create_file(pm_client *client, uint32_t slot, int *fd) {
	const pm_spill_file *file = file_of(client, slot);
	const pm_spill_header header = {
			.magic = PM_SPILL_FILE_MAGIC, .bytes = file->number, .generation = client->plan.generation};
	*fd = -1;
	int32_t r = pm_identity_check(client, pm_directories_index(client, file->number));
	if (r != 0)
		return r;
	/* A file that is no longer needed may still exist under this number, so remove it first. */
	char path[PM_SPILL_PATH_MAX];
	pm_directories_file_path(client, file->number, false, path);
	pm_file_remove(PM_WORKING_DIRECTORY, path);
	pm_directories_file_path(client, file->number, true, path);
	*fd = pm_directories_create_file(path);
	if (*fd < 0)
		return failed(client, slot, "creating");
	PM_FAILPOINT("oversize:made");
	if (pm_file_resize(*fd, file->bytes) != 0 || pm_file_write(*fd, &header, sizeof header, 0) != 0)
		return failed(client, slot, "creating");
	/* If the file system cannot preallocate, a full disk shows up as a write error instead. */
	if (pm_file_allocate(*fd, 0, file->bytes) != 0 && errno != EOPNOTSUPP)
		return failed(client, slot, "reserving space in");
	PM_FAILPOINT("oversize:reserved");
	return 0;
}

/* Writes the object's header, and renames the file from its temporary name to its final one. */
static int32_t close_file(pm_client *client, uint32_t slot, int fd, uint64_t sum) {
	char from[PM_SPILL_PATH_MAX], to[PM_SPILL_PATH_MAX];
	const pm_entry *entry = pm_entry_at(client, slot);
	const pm_spill_file *file = file_of(client, slot);
	pm_disk_location *location = &client->locations[slot];
	pm_spill_header header = {.magic = PM_SPILL_OBJECT_MAGIC,
	                          .bytes = entry->bytes,
	                          .inband = entry->inband,
	                          .buffers = entry->buffers,
	                          .references = entry->references,
	                          .generation = client->plan.generation};
	memcpy(header.id, entry->id, sizeof header.id);
	location->sum = sum;
	if (pm_file_write(fd, &header, sizeof header, pm_file_offset_bytes(location->file_offset) - sizeof header) != 0)
		return failed(client, slot, "writing to");
	PM_FAILPOINT("oversize:written");
	pm_directories_file_path(client, file->number, true, from);
	pm_directories_file_path(client, file->number, false, to);
	/* A missing temporary file is fine if the final one exists: an earlier attempt to seal the object has renamed it. */
	if (pm_file_rename(from, to) != 0 && (errno != ENOENT || !pm_file_exists(to)))
		return failed(client, slot, "renaming");
	PM_FAILPOINT("oversize:renamed");
	return 0;
}

int32_t pm_oversize_write(pm_client *client, uint32_t slot, const plasmid_item *item) {
	pm_payload_writer writer;
	int fd;
	int32_t r = create_file(client, slot, &fd);
	if (r == 0) {
		uint64_t unfilled_at;
		r = pm_payload_write(&writer, fd, pm_file_offset_bytes(client->locations[slot].file_offset), item, false,
		                     &unfilled_at);
		if (r != 0)
			r = failed(client, slot, "writing to");
		else
			r = close_file(client, slot, fd, pm_checksum_end(&writer.sum));
	}
	if (fd >= 0)
		pm_fd_close(fd);
	return r;
}

/* ---- a draft --------------------------------------------------------------------------------------- */

static int32_t map_draft(pm_client *client, uint32_t slot, int fd, uint64_t unfilled_at, uint8_t **view,
                         uint32_t *mapping) {
	uint64_t bytes = pm_align(pm_entry_at(client, slot)->bytes, PM_PAGE);
	void *at =
			pm_memory_map(fd, pm_file_offset_bytes(client->locations[slot].file_offset), bytes, PM_ACCESS_WRITE, PM_SHARED);
	if (at == NULL)
		return failed(client, slot, "mapping");
	*mapping = pm_mapping_add(client, slot, at, bytes, true);
	if (*mapping == 0) {
		pm_memory_free(at, bytes);
		return pm_fail(PLASMID_E_NO_VIEW, "this process has too many store objects mapped");
	}
	*view = (uint8_t *)at + unfilled_at;
	return 0;
}

int32_t pm_oversize_draft(pm_client *client, uint32_t slot, const plasmid_item *item, uint8_t **view,
                          uint32_t *mapping) {
	pm_payload_writer writer;
	uint64_t at;
	int fd;
	*view = NULL;
	int32_t r = create_file(client, slot, &fd);
	if (r == 0 &&
	    pm_payload_write(&writer, fd, pm_file_offset_bytes(client->locations[slot].file_offset), item, true, &at) != 0)
		r = failed(client, slot, "writing to");
	if ((item->flags & PLASMID_ITEM_RAW) != 0)
		at = 0;
	if (r == 0 && (at != 0 || (item->flags & PLASMID_ITEM_RAW) != 0))
		r = map_draft(client, slot, fd, at, view, mapping);
	if (fd >= 0)
		pm_fd_close(fd);
	return r;
}

int32_t pm_oversize_close(pm_client *client, uint32_t slot) {
	const pm_entry *entry = pm_entry_at(client, slot);
	uint64_t sum;
	if (pm_mapping_was_zeroed(client, slot)) {
		errno = EIO;
		return failed(client, slot, "writing to");
	}
	int fd = open_file(client, slot, true);
	if (fd < 0 && errno == ENOENT)
		fd = open_file(client, slot, false);
	if (fd < 0)
		return failed(client, slot, "opening");
	errno = EIO; /* reported if the file is too short, since a short read does not set errno */
	int32_t r = pm_payload_checksum(fd, pm_file_offset_bytes(client->locations[slot].file_offset), entry->bytes, &sum);
	r = r != 0 ? failed(client, slot, "reading") : close_file(client, slot, fd, sum);
	pm_fd_close(fd);
	return r;
}

void pm_oversize_finish(pm_client *client, uint32_t slot) {
	pm_disk_location *location = &client->locations[slot];
	location->check = pm_disk_location_checksum(pm_entry_at(client, slot), location);
	pm_file_table_complete(client, pm_file_offset_file(location->file_offset));
}

/* ---- map ------------------------------------------------------------------------------------------- */

/* The expected size, checksum, position and ID of an object in its file, for verifying the file before it is mapped. */
typedef struct expected {
	uint64_t bytes, sum, file_offset;
	uint32_t id[4];
	bool is_summed; /* this process has verified the checksum for a mapping that it still has */
} expected;

static int32_t verify_file(pm_client *client, int fd, const char *path, const expected *want) {
	pm_spill_header header;
	uint64_t sum = want->sum, at = pm_file_offset_bytes(want->file_offset);
	errno = 0;
	if (pm_file_read(fd, &header, sizeof header, at - sizeof header) != 0 ||
	    (!want->is_summed && pm_payload_checksum(fd, at, want->bytes, &sum) != 0))
		return pm_file_table_failed(client, want->file_offset, path);
	if (header.magic != PM_SPILL_OBJECT_MAGIC || header.bytes != want->bytes ||
	    header.generation != client->plan.generation || memcmp(header.id, want->id, sizeof want->id) != 0)
		return pm_file_table_damaged(client, want->file_offset, "which now holds different data at its offset");
	if (sum != want->sum)
		return pm_file_table_damaged(client, want->file_offset, "whose contents have changed (checksum mismatch)");
	return 0;
}

static int32_t map_file(pm_client *client, const expected *want, void **at) {
	char path[PM_SPILL_PATH_MAX];
	int fd = pm_file_table_open(client, want->file_offset, path);
	if (fd < 0)
		return pm_file_table_failed(client, want->file_offset, path);
	int32_t r = verify_file(client, fd, path, want);
	if (r == 0) {
		*at = pm_memory_map(fd, pm_file_offset_bytes(want->file_offset), pm_align(want->bytes, PM_PAGE), PM_ACCESS_READ,
		                    PM_PRIVATE);
		if (*at == NULL)
			r = pm_fail(PLASMID_E_NO_VIEW, "mapping %s: %s", path, strerror(errno));
	}
	pm_fd_close(fd);
	return r;
}

/* Registers a new mapping of the object's file. The lock was released while the file was mapped, so the object may be
 * gone by now, and the mapping is then unmapped again. */
static int32_t add_mapping(pm_client *client, uint32_t slot, uint64_t word, void *at, uint64_t bytes,
                           uint32_t *mapping) {
	uint64_t now = pm_load(&pm_entry_at(client, slot)->word);
	int32_t r = now == word ? 0 : pm_state_code(pm_word_state(now));
	if (r == 0) {
		*mapping = pm_mapping_add(client, slot, at, bytes, false);
		if (*mapping != 0)
			return 0;
		r = pm_fail(PLASMID_E_NO_VIEW, "this process has too many store objects mapped");
	}
	pm_memory_free(at, bytes);
	return r;
}

/* Maps the object's file for the lease `token`. Releases the lock during I/O, which is safe because the file cannot be
 * removed while the object is leased. */
static int32_t map_object(pm_client *client, uint32_t slot, uint32_t token, bool separate, bool *locked) {
	const pm_entry *entry = pm_entry_at(client, slot);
	uint32_t *mapping = &pm_token_at(client, token)->count;
	uint64_t word = pm_load(&entry->word);
	void *at;
	*locked = true;
	*mapping = separate ? 0 : pm_mapping_share(client, slot);
	if (*mapping != 0)
		return 0;
	expected want = {.bytes = entry->bytes,
	                 .sum = client->locations[slot].sum,
	                 .file_offset = client->locations[slot].file_offset,
	                 .is_summed = pm_mapping_shows(client, slot)};
	memcpy(want.id, entry->id, sizeof want.id);
	pm_unlock(client);
	PM_FAILPOINT("oversize:reading");
	int32_t r = map_file(client, &want, &at);
	int32_t relocked = pm_relock(client);
	*locked = relocked == 0;
	if (r == 0 && relocked == 0)
		return add_mapping(client, slot, word, at, pm_align(want.bytes, PM_PAGE), mapping);
	if (r == 0)
		pm_memory_free(at, pm_align(want.bytes, PM_PAGE));
	else if (r == PLASMID_E_LOST && relocked == 0 && pm_load(&entry->word) == word) {
		/* Before declaring the object lost, check that we read the right file. If the file table row is corrupt, pm_file_of
		 * does not return, and the call that acquired the lock reports the corruption. */
		pm_file_of(client, client->locations[slot].file_offset);
		pm_quarantine(client, slot);
	}
	return relocked != 0 ? relocked : r;
}

int32_t pm_oversize_lease(pm_client *client, uint32_t slot, uint32_t store, bool separate, uint32_t *token,
                          bool *locked) {
	uint32_t acquired = pm_token_take(client, PM_TOKEN_LEASE, slot, store);
	*locked = true;
	*token = 0;
	if (acquired == 0)
		return pm_fail(PLASMID_E_NO_MEMORY, "out of memory while creating a lease");
	pm_lease_add(client, slot, 1);
	int32_t r = map_object(client, slot, acquired, separate, locked);
	if (r == 0)
		*token = acquired;
	else
		pm_token_drop(client, acquired, *locked);
	return r;
}
