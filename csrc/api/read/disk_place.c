/* disk_place.c - lets a caller read a spilled object from its file, so that it takes no space in the heap. */
#include <string.h>

#include "api/store.h"
#include "base/checksum.h"
#include "object/table/lookup.h"
#include "spill/directories/directories.h"

_Static_assert(sizeof(((plasmid_disk_place *)0)->path) == PM_SPILL_PATH_MAX, "path");
_Static_assert(sizeof(((plasmid_disk_place *)0)->progress) == sizeof(pm_checksum), "progress");

static void describe(const pm_client *client, uint32_t slot, plasmid_disk_place *place, plasmid_ref *refs) {
	PM_VERIFY(pm_disk_location_intact(client, slot) && pm_trailer_in_heap(client, slot));
	const pm_entry *entry = pm_entry_at(client, slot);
	const pm_disk_location *location = &client->locations[slot];
	const pm_reference *references = (const pm_reference *)pm_trailer(client, entry);
	*place = (plasmid_disk_place){.offset = pm_file_offset_bytes(location->file_offset),
	                              .bytes = entry->bytes,
	                              .sum = location->sum,
	                              .inband = entry->inband,
	                              .buffers = entry->buffers,
	                              .references = entry->references};
	pm_directories_file_path(client, pm_file_of(client, location->file_offset)->number, false, place->path);
	for (uint32_t i = 0; i < place->references; i++) {
		refs[i].slot = pm_reference_slot(client, &references[i]);
		memcpy(refs[i].id, references[i].id, sizeof refs[i].id);
	}
}

PLASMID_API int32_t plasmid_disk_place_of(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                          uint32_t d, plasmid_disk_place *place, plasmid_ref *refs, uint32_t limit) {
	pm_client *client = store->client;
	const uint32_t id[4] = {a, b, c, d};
	uint32_t found;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	bool described = pm_locate_sealed(client, slot, id, &found) == 0 &&
	                 pm_state_of(pm_entry_at(client, found)) == PLASMID_SPILLED &&
	                 pm_entry_at(client, found)->references <= limit;
	if (described)
		describe(client, found, place, refs);
	pm_exit_call(store);
	return described;
}

PLASMID_API int32_t plasmid_disk_verify(plasmid_disk_place *place, const void *bytes, uint64_t count) {
	pm_checksum sum;
	memcpy(&sum, place->progress, sizeof sum);
	pm_checksum_add(&sum, bytes, count);
	memcpy(place->progress, &sum, sizeof sum);
	return sum.bytes == place->bytes && pm_checksum_end(&sum) == place->sum;
}
