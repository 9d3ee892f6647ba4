#include "segment/layout/entry.h"

bool pm_entry_in_heap(const pm_client *client, const pm_entry *entry) {
	return entry->granules > 0 && (uint64_t)entry->start + entry->granules <= client->super->committed;
}

/* The entry may be corrupt, so the arithmetic here must not overflow for any field values. */
bool pm_entry_fits(const pm_client *client, const pm_entry *entry) {
	uint64_t extent = pm_to_bytes(client, entry->granules), bytes = pm_load_relaxed(&entry->bytes);
	uint64_t table_end = entry->buffers == 0 ? 0 : pm_table_at(entry->inband) + entry->buffers * sizeof(pm_buffer);
	return bytes <= extent && entry->inband <= bytes && table_end <= bytes &&
	       pm_name_at(bytes, entry->references) + entry->name_capacity <= extent &&
	       entry->name_capacity <= PLASMID_NAME_BYTES &&
	       (entry->name_bytes == 0 || entry->name_bytes == entry->name_capacity) && entry->linked <= entry->references;
}

/* A large object must own whole pages, because a write through a view makes a private copy of them. */
static bool owns_pages_if_large(const pm_client *client, const pm_entry *entry) {
	bool large = pm_name_at(entry->bytes, entry->references) + entry->name_capacity >= PM_LARGE_BYTES;
	return !large || ((entry->start | entry->granules) & (pm_page_granules(client) - 1)) == 0;
}

bool pm_entry_in_bounds(const pm_client *client, const pm_entry *entry) {
	return pm_entry_in_heap(client, entry) && pm_entry_fits(client, entry) && owns_pages_if_large(client, entry);
}
