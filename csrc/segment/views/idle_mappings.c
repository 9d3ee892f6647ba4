#include "segment/views/idle_mappings.h"

#include "segment/views/mapping_table.h"
#include "platform/cpu/atomic.h"
#include "platform/memory/memory.h"
#include "platform/time/clock.h"

#define IDLE_MS 1000u

static bool is_idle(const pm_mapping_row *row, const pm_client *client) {
	return pm_load(&row->kind) == PM_MAPPING_IDLE && (client == NULL || pm_load_relaxed(&row->client) == client);
}

/* The row may have become another idle mapping since the caller checked it. Unmapping that one does no harm. */
static bool claim(pm_mapping_row *row) {
	uint32_t kind = PM_MAPPING_IDLE;
	return pm_cas(&row->kind, &kind, PM_MAPPING_TAKEN);
}

static bool shows(const pm_mapping_row *row, const pm_client *client, uint64_t at, uint64_t bytes) {
	return pm_load_relaxed(&row->at) == at && pm_load_relaxed(&row->bytes) == bytes &&
	       pm_load_relaxed(&row->client) == client;
}

void pm_idle_mapping_add(pm_client *client, uint32_t index) {
	const uint64_t now = pm_monotonic_ms();
	pm_store_relaxed(&pm_mapping_table[index].idle_since_ms, now);
	pm_store(&pm_mapping_table[index].kind, PM_MAPPING_IDLE);
	pm_fence();
	if (pm_load_relaxed(&client->views.idle_check_ms) == 0)
		pm_store_relaxed(&client->views.idle_check_ms, now + IDLE_MS);
}

uint32_t pm_idle_mapping_take(const pm_client *client, uint64_t at, uint64_t bytes) {
	const uint32_t end = pm_load(&pm_mapping_end);
	for (uint32_t i = PM_MAPPINGS_OF_STORES; i < end; i++) {
		pm_mapping_row *row = &pm_mapping_table[i];
		if (!is_idle(row, client) || !shows(row, client, at, bytes) || !claim(row))
			continue;
		if (shows(row, client, at, bytes))
			return i;
		pm_mapping_unmap(i);
	}
	return 0;
}

uint32_t pm_idle_mapping_evict(uint32_t from) {
	for (uint32_t i = from; i < PM_MAPPINGS; i++) {
		pm_mapping_row *row = &pm_mapping_table[i];
		if (!is_idle(row, NULL) || !claim(row))
			continue;
		pm_memory_free((void *)row->address, row->bytes);
		return i;
	}
	return 0;
}

bool pm_idle_mappings_drop(const pm_client *client) {
	const uint32_t end = pm_load(&pm_mapping_end);
	bool has_any = false;
	for (uint32_t i = PM_MAPPINGS_OF_STORES; i < end; i++) {
		if (!is_idle(&pm_mapping_table[i], client) || !claim(&pm_mapping_table[i]))
			continue;
		pm_mapping_unmap(i);
		has_any = true;
	}
	return has_any;
}

void pm_idle_mappings_expire(pm_client *client) {
	const uint64_t due = pm_load_relaxed(&client->views.idle_check_ms), now = due == 0 ? 0 : pm_monotonic_ms();
	if (due == 0 || now < due)
		return;
	/* Either the scan finds a mapping that is added meanwhile, or its thread finds the 0. */
	pm_store_relaxed(&client->views.idle_check_ms, 0);
	pm_fence();
	const uint32_t end = pm_load(&pm_mapping_end);
	for (uint32_t i = PM_MAPPINGS_OF_STORES; i < end; i++) {
		pm_mapping_row *row = &pm_mapping_table[i];
		if (!is_idle(row, client))
			continue;
		if (pm_load_relaxed(&row->idle_since_ms) + IDLE_MS > now)
			pm_store_relaxed(&client->views.idle_check_ms, now + IDLE_MS);
		else if (claim(row))
			pm_mapping_unmap(i);
	}
}
