#include "object/structures/structure.h"

#include <string.h>

#include "base/error.h"
#include "base/failpoint.h"
#include "object/holders/pin.h"
#include "object/lifecycle/lifecycle.h"
#include "object/space/space.h"
#include "object/table/object_table.h"
#include "object/table/lookup.h"
#include "object/table/payload_sum.h"
#include "object/table/spill_location.h"
#include "platform/cpu/atomic.h"

/* A pin lasts longer than it must, so that it is rarely renewed. */
#define PIN_SPARE_SHARE 16u
#define PIN_MIN_SPARE_MS 200u

uint32_t pm_structure_slot(const plasmid_store *store, uint32_t token, int32_t *code) {
	const pm_client *client = store->client;
	const pm_token *at = token != 0 && token < client->tokens.high ? pm_token_at(client, token) : NULL;
	if (at == NULL || at->kind != PM_TOKEN_LEASE || at->slot == 0) {
		*code = pm_fail(PLASMID_E_INVALID, "%u is not the token of a structure", token);
		return 0;
	}
	*code = pm_state_code(pm_state_of(pm_entry_at(client, at->slot)));
	return *code == 0 ? at->slot : 0;
}

void pm_structure_refer(pm_client *client, uint32_t slot, uint32_t index, uint32_t target) {
	pm_entry *entry = pm_entry_at(client, slot);
	PM_VERIFY(index < entry->linked && entry->linked <= entry->references);
	pm_reference *reference = (pm_reference *)pm_trailer(client, entry) + index;
	uint32_t former = pm_reference_slot(client, reference);
	/* Clear the slot first and set it last. A reference with slot 0 is empty, so a crash never leaves a partial one. */
	pm_store(&reference->slot, 0);
	if (target != 0) {
		memcpy(reference->id, pm_entry_at(client, target)->id, sizeof reference->id);
		pm_store(&reference->slot, target);
		pm_entry_at(client, target)->contained++;
		PM_FAILPOINT("refer:published");
		pm_update_retention(client, target);
	}
	if (former != 0 && pm_entry_at(client, former)->contained != 0) {
		pm_entry_at(client, former)->contained--;
		pm_update_retention(client, former);
	}
}

static __attribute__((noinline)) int32_t renew_pin(pm_client *client, uint32_t slot, uint32_t ms, bool *locked) {
	const uint32_t spare_ms = ms / PIN_SPARE_SHARE > PIN_MIN_SPARE_MS ? ms / PIN_SPARE_SHARE : PIN_MIN_SPARE_MS;
	const pm_pin_options terms = {.target = slot, .kind = PM_PIN_NAMED, .ttl_ms = ms + spare_ms};
	uint32_t record;
	uint64_t end_ms;
	int32_t r = pm_space_take_slot(client, &record, locked);
	if (!*locked)
		return r;
	/* The former pin ends last, so that a crash leaves one of them, unless the new one needs its slot. */
	uint32_t former = pm_pin_timed(client, slot, &end_ms);
	if (r != 0) {
		if (former == 0)
			return 0;
		pm_pin_end(client, former);
		former = 0;
		if ((r = pm_space_take_slot(client, &record, locked)) != 0)
			return *locked ? 0 : r;
	}
	if (pm_state_of(pm_entry_at(client, slot)) != PLASMID_SEALED) {
		pm_slot_return(client, record);
		return 0;
	}
	pm_pin_create(client, record, &terms);
	if (former != 0)
		pm_pin_end(client, former);
	return 0;
}

int32_t pm_structure_pin_for(pm_client *client, uint32_t slot, uint32_t ms, bool *locked) {
	uint64_t end_ms;
	pm_pin_timed(client, slot, &end_ms);
	return end_ms > pm_monotonic_bound_ms() + ms ? 0 : renew_pin(client, slot, ms, locked);
}

void pm_structure_invalidate_copies(pm_client *client, uint32_t slot) {
	pm_entry *entry = pm_entry_at(client, slot);
	uint64_t word = pm_load(&entry->word);
	pm_sum_clear(client, slot);
	if (client->locations == NULL)
		return;
	pm_disk_location_clear(client, slot);
	pm_store(&entry->word, pm_word(pm_word_version(word) + 1, pm_word_creator(word), PLASMID_SEALED));
}
