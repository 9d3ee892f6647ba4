#include "object/space/stray_pages.h"

#include "object/space/free_pages.h"
#include "object/space/table_pages.h"
#include "object/table/tombstones.h"
#include "segment/client/descriptors.h"
#include "segment/lock/lane_lock.h"
#include "segment/lock/lock.h"
#include "segment/layout/table_offsets.h"

#define ROUNDING_PAGES 64u

uint64_t pm_allocated_bytes(const pm_client *client) {
	pm_file_info info;
	/* Some sandboxes derive the number of blocks from the length. */
	return pm_file_stat(pm_store_fd(client), &info) == 0 && info.allocated < info.bytes ? info.allocated : 0;
}

uint64_t pm_committed_bytes(const pm_client *client) {
	const uint32_t committed = client->super->committed;
	return pm_to_bytes(client, committed - pm_hole_granules(client, 0, committed));
}

uint64_t pm_metadata_bytes(const pm_client *client) {
	const pm_superblock *super = client->super;
	const pm_plan *plan = &client->plan;
	const pm_table_rows rows = {.entries_to = super->entries_reserved,
	                            .nodes_to = super->nodes_reserved,
	                            .promises = super->promises == PM_PROMISES,
	                            .sums = pm_load_relaxed(&super->sums) == PM_SUMS};
	uint64_t bytes = pm_align(sizeof *super, PM_PAGE) + plan->names_at - plan->clients_at;
	pm_range ranges[PM_TABLE_RANGES];
	for (uint32_t i = 0, count = pm_plan_table_ranges(plan, &rows, ranges); i < count; i++)
		bytes += ranges[i].to - ranges[i].from;
	for (uint32_t lane = 0; lane < pm_lane_count(plan); lane++)
		bytes += pm_lane_has_tombstones(client, lane) ? sizeof(pm_lane_tombstones) : 0;
	if (pm_load_relaxed(&super->has_events) != 0 || super->subscribers != 0 || super->event_head != 0)
		bytes += PM_EVENT_CELLS * sizeof(pm_event);
	if (rows.promises)
		bytes += pm_promise_heads(plan->first_objects) * sizeof(uint32_t);
	return bytes + plan->locations_at - plan->spill_at;
}

uint64_t pm_stray_bytes(const pm_client *client) {
	const uint64_t allocated = pm_allocated_bytes(client), known = pm_committed_bytes(client) + pm_metadata_bytes(client);
	return allocated > known + ROUNDING_PAGES * client->plan.page ? allocated - known : 0;
}

void pm_reserving_begin(pm_client *client) {
	pm_add(&client->records[client->slot].reserving, 1);
	pm_unlock(client);
}

int32_t pm_reserving_end(pm_client *client, int32_t result, bool *locked) {
	const int32_t taken = pm_relock(client);
	if (pm_load(&client->refused) == 0) /* otherwise the record may be another client's */
		pm_add(&client->records[client->slot].reserving, UINT32_MAX);
	*locked = taken == 0;
	return taken != 0 ? taken : result;
}

static bool is_anyone_reserving(const pm_client *client) {
	for (uint32_t i = 0; i < client->plan.max_clients; i++) {
		const pm_client_record *record = &client->records[i];
		if (pm_load(&record->state) != PM_CLIENT_FREE && pm_load(&record->reserving) != 0 &&
		    pm_client_alive(client, i, pm_load(&record->epoch)))
			return true;
	}
	return false;
}

int32_t pm_stray_pages_return(pm_client *client, uint32_t *cursor, uint64_t *bytes) {
	const uint64_t before = pm_stray_bytes(client);
	if (before == 0 || is_anyone_reserving(client) || (*cursor == 0 && before == client->strays.remainder))
		return 0;
	int32_t r = *cursor == 0 ? pm_table_pages_punch(client) : 0;
	if (r >= 0)
		r = pm_free_pages_punch_missing(client, cursor);
	const uint64_t after = pm_stray_bytes(client);
	*bytes += after < before ? before - after : 0;
	/* Don't repeat a pass that found nothing. */
	if (r == 0 && *bytes == 0)
		client->strays.remainder = after;
	return r;
}
