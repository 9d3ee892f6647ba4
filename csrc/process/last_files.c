#include "process/last_files.h"

#include "object/lifecycle/lifecycle.h"
#include "object/table/spill_location.h"
#include "platform/files/file.h"
#include "process/overflow_directory.h"
#include "recovery/reap.h"
#include "segment/layout/entry.h"
#include "segment/lock/lock.h"
#include "segment/settings/settings.h"
#include "spill/directories/directories.h"
#include "spill/files/file_table.h"

#define SLOTS_PER_SECTION 2048u
#define MAX_PASSES 8u /* an object that is both held and contained needs a pass after its container's */

typedef struct progress {
	bool has_files;
	bool has_released; /* another pass may end more */
	uint32_t slot;     /* where the pass continues; 0 at its end */
} progress;

/* Runs `step` under the lock. Returns false instead if another client is active, or if the lock fails. */
static bool run_alone(pm_client *client, void (*step)(pm_client *, progress *), progress *it) {
	if (pm_lock(client) != 0)
		return false;
	const bool applies = client->spill != NULL && !pm_others_active(client);
	if (applies)
		step(client, it);
	pm_unlock(client);
	return applies;
}

/* Removes an object that would end with its holders, as a free does: the views of threads that still run keep their bytes.
 * Returns whether that may have released others. */
static bool end_object(pm_client *client, uint32_t slot) {
	const pm_entry *entry = pm_entry_at(client, slot);
	const uint32_t state = pm_state_of(entry);
	const bool ends = (state == PLASMID_SPILLED || (state == PLASMID_SEALED && pm_entry_transient(entry))) &&
	                  !pm_entry_pinned(entry) && entry->contained == 0;
	const bool is_container = ends && entry->references != 0;
	if (is_container || (ends && client->locations[slot].file_offset != 0))
		pm_retire(client, slot, PLASMID_GONE);
	/* The row of a mapped file lasts as long as the lease, but the mapping does not need the file's name. */
	if ((pm_state_of(entry) == PLASMID_GONE || pm_state_of(entry) == PLASMID_FREED) && pm_oversize(client, entry) &&
	    client->locations[slot].file_offset != 0) {
		char path[PM_SPILL_PATH_MAX];
		pm_directories_file_path(client, pm_file_of(client, client->locations[slot].file_offset)->number, false, path);
		pm_file_remove(PM_WORKING_DIRECTORY, path);
	}
	return is_container;
}

static void end_section(pm_client *client, progress *it) {
	const uint32_t used = pm_slots_used(client);
	for (const uint32_t end = it->slot + SLOTS_PER_SECTION; it->slot < end && it->slot <= used; it->slot++)
		it->has_released |= end_object(client, it->slot);
	while (pm_release_children(client, SLOTS_PER_SECTION))
		it->has_released = true;
	if (it->slot > used)
		it->slot = 0;
}

static void end_objects(pm_client *client) {
	progress it = {.has_released = true};
	if (pm_load_relaxed(&client->owns_pins) && pm_end_own_pins(client) != 0)
		return;
	for (uint32_t pass = 0; pass < MAX_PASSES && it.has_released; pass++)
		for (it = (progress){.slot = 1}; it.slot != 0;)
			if (!run_alone(client, end_section, &it))
				return;
}

static void check_for_files(pm_client *client, progress *it) {
	it->has_files = client->spill->disk_bytes != 0;
}

static void remove_directory(pm_client *client, progress *it) {
	(void)it;
	pm_overflow_remove_if_empty(client);
}

static void remove_files(pm_client *client) {
	progress it = {0};
	if (!run_alone(client, check_for_files, &it) || (it.has_files && pm_reap_dead(client) < 0))
		return;
	if (it.has_files && client->is_exiting)
		end_objects(client);
	if (!it.has_files || pm_file_table_remove_dead(client) >= 0)
		run_alone(client, remove_directory, &it);
}

void pm_last_files_remove(pm_client *client) {
	/* Only its workers may have noticed that the store has overflowed. */
	if ((pm_load(&client->spill) == NULL && !pm_settings_are_stale(client)) || pm_load(&client->refused) != 0 ||
	    pm_is_last_close(&client->plan, client->super))
		return;
	const bool before = pm_waits_briefly;
	pm_waits_briefly = true;
	remove_files(client);
	pm_waits_briefly = before;
}
