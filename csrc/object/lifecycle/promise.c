#include "object/lifecycle/promise.h"

#include <string.h>

#include "base/failpoint.h"
#include "base/interrupt.h"
#include "base/mix.h"
#include "object/eviction/list.h"
#include "object/lifecycle/changes.h"
#include "object/table/object_table.h"
#include "platform/time/clock.h"
#include "segment/wait/waiters.h"

#define MAX_STEPS 4096u /* bounds lock-free searches, because a writer may briefly create a cycle */

/* ---- the index by id ------------------------------------------------------------------------------- */

/* Returns the hash bucket for an id. The hash is keyed with the store's random generation, to prevent crafted
 * collisions. */
static uint32_t *head_of(const pm_client *client, const uint32_t id[4]) {
	uint64_t hash = pm_mix(((uint64_t)id[0] << 32 | id[1]) ^ client->plan.generation,
	                       ((uint64_t)id[2] << 32 | id[3]) ^ 0xa0761d6478bd642full);
	return &client->promise_heads[hash & (pm_promise_heads(client->plan.first_objects) - 1)];
}

uint32_t pm_promise_find(const pm_client *client, const uint32_t id[4]) {
	if (!pm_promises_exist(client))
		return 0;
	uint32_t slot = *head_of(client, id);
	for (uint32_t steps = 0; slot != 0; slot = client->promises[slot].next) {
		PM_VERIFY(slot <= client->super->entries_reserved && steps++ < client->super->promised);
		if (pm_id_equal(pm_entry_at(client, slot)->id, id))
			return slot;
	}
	return 0;
}

uint32_t pm_promise_find_optimistic(const pm_client *client, const uint32_t id[4]) {
	if (pm_load_relaxed(&client->super->promises) != PM_PROMISES)
		return 0;
	uint32_t slot = pm_load(head_of(client, id)), reserved = pm_load_relaxed(&client->super->entries_reserved);
	for (uint32_t steps = 0; slot != 0 && slot <= reserved && slot <= client->plan.max_objects && steps < MAX_STEPS;
	     steps++) {
		if (pm_id_equal(pm_entry_at(client, slot)->id, id))
			return slot;
		slot = pm_load_relaxed(&client->promises[slot].next);
	}
	return 0;
}

static void add_to_index(pm_client *client, uint32_t slot) {
	uint32_t *head = head_of(client, pm_entry_at(client, slot)->id);
	pm_store_relaxed(&client->promises[slot].next, *head);
	pm_store(head, slot);
	client->super->promised++;
}

static void remove_from_index(pm_client *client, uint32_t slot) {
	uint32_t *from = head_of(client, pm_entry_at(client, slot)->id), steps = 0;
	while (*from != slot) {
		PM_VERIFY(*from != 0 && *from <= client->super->entries_reserved && steps++ < client->super->promised);
		from = &client->promises[*from].next;
	}
	pm_store_relaxed(from, client->promises[slot].next);
	client->super->promised--;
}

/* ---- the lists ------------------------------------------------------------------------------------- */

/* Returns the promise row for a slot number read from a list link, verifying that it is in range. */
static pm_promise *linked(const pm_client *client, uint32_t slot) {
	PM_VERIFY(slot != 0 && slot <= client->super->entries_reserved);
	return &client->promises[slot];
}

static void remove_from_list(pm_client *client, uint32_t slot) {
	pm_promise *promise = &client->promises[slot];
	if (promise->list == PM_PROMISE_UNLISTED)
		return;
	PM_VERIFY(promise->list <= PM_PROMISE_LISTS);
	pm_promise_ends *ends = &client->super->promise_lists[promise->list - 1];
	uint32_t *before = promise->list_prev != 0 ? &linked(client, promise->list_prev)->list_next : &ends->first;
	uint32_t *after = promise->list_next != 0 ? &linked(client, promise->list_next)->list_prev : &ends->last;
	PM_VERIFY(*before == slot && *after == slot);
	pm_store_relaxed(before, promise->list_next);
	*after = promise->list_prev;
	promise->list = PM_PROMISE_UNLISTED;
}

void pm_promise_list(pm_client *client, uint32_t slot, enum pm_promise_list list) {
	pm_promise *promise = &client->promises[slot];
	remove_from_list(client, slot);
	if (list == PM_PROMISE_UNLISTED)
		return;
	pm_promise_ends *ends = &client->super->promise_lists[list - 1];
	promise->list = (uint8_t)list;
	promise->list_next = 0;
	promise->list_prev = ends->last;
	pm_store_relaxed(ends->last != 0 ? &linked(client, ends->last)->list_next : &ends->first, slot);
	ends->last = slot;
}

/* ---- rows ------------------------------------------------------------------------------------------ */

uint32_t pm_promise_checksum(const pm_entry *entry, const pm_promise *promise) {
	uint64_t sum = pm_mix((uint64_t)entry->id[0] << 32 | entry->id[1], 0x9e3779b97f4a7c15ull);
	sum ^= pm_mix((uint64_t)entry->id[2] << 32 | entry->id[3], 0xa0761d6478bd642full);
	/* For a local promise, `slot` identifies the client that will create the object. That can change, so the checksum
	 * omits it. */
	uint32_t slot = promise->node == 0 ? 0 : promise->slot;
	sum ^= pm_mix(promise->node ^ 0xe7037ed1a0b428dbull, slot ^ 0xd6e8feb86659fd93ull);
	return (uint32_t)(sum ^ sum >> 32) | 1;
}

bool pm_promise_intact(const pm_client *client, uint32_t slot) {
	const pm_promise *promise = &client->promises[slot];
	return pm_load_relaxed(&client->super->promises) == PM_PROMISES && promise->check != 0 &&
	       promise->check == pm_promise_checksum(pm_entry_at(client, slot), promise);
}

pm_promise *pm_promise_at(const pm_client *client, uint32_t slot) {
	PM_VERIFY(pm_promise_intact(client, slot));
	return &client->promises[slot];
}

bool pm_promise_is_copy(const pm_client *client, uint32_t slot) {
	return pm_entry_at(client, slot)->promised && pm_promise_at(client, slot)->node != 0;
}

void pm_promise_changed(pm_client *client, uint32_t slot) {
	if (client->promises[slot].node != 0)
		pm_changes_mark(client, slot);
}

void pm_promise_clear_bytes(pm_entry *entry) {
	/* Lock-free readers may still be reading these fields, so each is stored atomically. */
	pm_store_relaxed(&entry->bytes, 0);
	pm_store_relaxed(&entry->extent, 0);
	pm_store_relaxed(&entry->parts, 0);
	pm_store_relaxed(&entry->references, 0);
	entry->linked = entry->cold = 0;
}

static void fill(pm_client *client, uint32_t slot, const uint32_t id[4]) {
	pm_entry *entry = pm_entry_at(client, slot);
	/* If an object returns to the slot that it has just left, the refs in its containers point to it again. */
	if (!pm_id_equal(entry->id, id))
		entry->contained = 0;
	for (int i = 0; i < 4; i++)
		pm_store_relaxed(&entry->id[i], id[i]);
	pm_promise_clear_bytes(entry);
	entry->creator_epoch = client->epoch;
	entry->stamp = client->super->clock;
	entry->pins = 0;
	entry->name_order = 0;
	pm_store_relaxed(&entry->name_bytes, 0);
	entry->name_capacity = 0;
	entry->made_s = pm_unix_seconds();
	entry->node = entry->pin_records = 0;
	pm_store_relaxed(&entry->evictable, PM_RETAINED);
	entry->in_drop = 0;
	entry->named = entry->charged = entry->marked = entry->name_pins = 0;
	entry->promised = 1;
}

void pm_promise_create(pm_client *client, uint32_t slot, const uint32_t id[4], const plasmid_home *home) {
	pm_entry *entry = pm_entry_at(client, slot);
	pm_promise *promise = &client->promises[slot];
	fill(client, slot, id);
	entry->transient = home->node == 0;
	promise->node = home->node;
	promise->slot = home->slot;
	promise->list = PM_PROMISE_UNLISTED;
	promise->priority = 0;
	promise->failure = 0;
	promise->check = pm_promise_checksum(entry, promise);
	PM_FAILPOINT("promise:filled");
	pm_store(&entry->word, pm_word(pm_word_version(pm_load(&entry->word)), 0, PLASMID_PROMISED));
	PM_FAILPOINT("promise:published");
	add_to_index(client, slot);
	pm_promise_changed(client, slot);
}

void pm_promise_own(pm_client *client, uint32_t slot) {
	pm_promise *promise = pm_promise_at(client, slot);
	PM_ASSERT(promise->node == 0);
	promise->slot = client->slot + 1;
	pm_store_relaxed(&client->owns_pins, true);
}

bool pm_promise_owned_by(const pm_client *client, uint32_t slot, uint32_t record) {
	const pm_entry *entry = pm_entry_at(client, slot);
	if (!entry->promised || (pm_state_of(entry) != PLASMID_PROMISED && pm_state_of(entry) != PLASMID_CREATED))
		return false;
	const pm_promise *promise = pm_promise_at(client, slot);
	return promise->node == 0 && promise->slot == record + 1;
}

void pm_promise_end(pm_client *client, uint32_t slot) {
	remove_from_list(client, slot);
	remove_from_index(client, slot);
	pm_promise_changed(client, slot);
	pm_promise *promise = &client->promises[slot];
	promise->failed_ms = promise->check;
	pm_store(&promise->check, 0);
	pm_entry_at(client, slot)->promised = 0;
}

/* Returns true if the slot holds a promised object that was lost, and its removed promise row still has valid contents.
 * pm_promise_end moves the row's checksum to `failed_ms` so that this can be checked. */
static bool is_lost(const pm_client *client, uint32_t slot) {
	const pm_promise *promise = &client->promises[slot];
	const pm_entry *entry = pm_entry_at(client, slot);
	return pm_state_of(entry) == PLASMID_GONE && pm_promises_exist(client) && promise->check == 0 &&
	       promise->failed_ms == pm_promise_checksum(entry, promise);
}

plasmid_home pm_promise_home(const pm_client *client, uint32_t slot) {
	const pm_promise *promise = &client->promises[slot];
	bool lost = is_lost(client, slot);
	if (pm_promise_is_copy(client, slot) || (lost && promise->node != 0))
		return (plasmid_home){.node = promise->node, .slot = promise->slot};
	return (plasmid_home){.slot = lost && pm_entry_at(client, slot)->bytes == 0 ? 0 : slot};
}

/* ---- requests -------------------------------------------------------------------------------------- */

void pm_promise_request(pm_client *client, uint32_t slot, uint32_t priority) {
	pm_promise *promise = pm_promise_at(client, slot);
	pm_promise_list(client, slot, priority > 1 ? PM_PROMISE_AWAITED : PM_PROMISE_PREFETCHED);
	promise->priority = (uint8_t)priority;
	promise->server = client->super->servers;
	promise->failure = 0;
	pm_notify_server(client);
}

void pm_promise_redirect(pm_client *client, uint32_t slot, const plasmid_home *home) {
	pm_promise *promise = pm_promise_at(client, slot);
	bool is_copy = home->node != 0 && pm_state_of(pm_entry_at(client, slot)) == PLASMID_SEALED;
	pm_promise_list(client, slot, is_copy ? PM_PROMISE_COPIES : PM_PROMISE_UNLISTED);
	promise->priority = 0;
	promise->failure = 0;
	/* A crash between these writes leaves a bad checksum, and recovery then drops the object. That is acceptable: the
	 * caller is handing over or taking over the duty to create the object, so its death could lose the object anyway. */
	promise->node = home->node;
	promise->slot = home->slot;
	PM_FAILPOINT("promise:redirected");
	promise->check = pm_promise_checksum(pm_entry_at(client, slot), promise);
	pm_changes_mark(client, slot);
	pm_notify(client, pm_entry_at(client, slot)->id[0]);
}

void pm_promise_fail(pm_client *client, uint32_t slot, int32_t code) {
	pm_promise *promise = pm_promise_at(client, slot);
	pm_promise_list(client, slot, PM_PROMISE_UNLISTED);
	promise->priority = 0;
	promise->failure = (int16_t)code;
	promise->failed_ms = (uint32_t)pm_monotonic_ms();
	pm_notify(client, pm_entry_at(client, slot)->id[0]);
}

/* ---- rebuild and check ----------------------------------------------------------------------------- */

void pm_promises_clear(pm_client *client) {
	pm_superblock *super = client->super;
	super->promised = 0;
	memset(super->promise_lists, 0, sizeof super->promise_lists);
	for (uint32_t i = 0; super->promises != 0 && i < pm_promise_heads(client->plan.first_objects); i++)
		pm_store_relaxed(&client->promise_heads[i], 0);
}

void pm_promise_relink(pm_client *client, uint32_t slot) {
	pm_promise *promise = &client->promises[slot];
	promise->list = PM_PROMISE_UNLISTED;
	promise->priority = pm_remote_free_pending(client, slot) ? PM_FREE_UNREAD : 0;
	promise->failure = 0;
	add_to_index(client, slot);
	if (pm_state_of(pm_entry_at(client, slot)) == PLASMID_SEALED && promise->node != 0)
		pm_promise_list(client, slot, PM_PROMISE_COPIES);
}

/* Returns the number of rows in a list, or UINT32_MAX if it is broken. */
static uint32_t count_list(const pm_client *client, uint32_t list, const uint32_t *interrupt) {
	const pm_promise_ends *ends = &client->super->promise_lists[list - 1];
	uint32_t count = 0, last = 0;
	for (uint32_t slot = ends->first; slot != 0; last = slot, slot = client->promises[slot].list_next) {
		if (slot > client->super->entries_used || count++ == client->super->promised || pm_interrupted(interrupt))
			return UINT32_MAX;
		uint32_t state = pm_state_of(pm_entry_at(client, slot));
		if (client->promises[slot].list != list || client->promises[slot].list_prev != last ||
		    state != (list == PM_PROMISE_COPIES ? PLASMID_SEALED : PLASMID_PROMISED))
			return UINT32_MAX;
	}
	return last == ends->last ? count : UINT32_MAX;
}

const char *pm_promises_check(const pm_client *client, uint32_t promised, const uint32_t *interrupt) {
	const pm_superblock *super = client->super;
	uint32_t found = 0, listed = 0, copies = 0;
	if (super->promised != promised)
		return "the count of promised objects is wrong";
	if (super->promises == 0)
		return NULL;
	for (uint32_t i = 0; i < pm_promise_heads(client->plan.first_objects); i++)
		for (uint32_t slot = client->promise_heads[i]; slot != 0; slot = client->promises[slot].next) {
			if (slot > super->entries_used || found++ == promised || pm_interrupted(interrupt) ||
			    !pm_entry_at(client, slot)->promised ||
			    head_of(client, pm_entry_at(client, slot)->id) != &client->promise_heads[i])
				return "the index of promised objects is broken";
			listed += client->promises[slot].list != PM_PROMISE_UNLISTED;
			copies += client->promises[slot].node != 0 && pm_state_of(pm_entry_at(client, slot)) == PLASMID_SEALED;
		}
	if (found != promised)
		return "the index of promised objects is incomplete";
	for (uint32_t list = 1; list <= PM_PROMISE_LISTS; list++) {
		uint32_t count = count_list(client, list, interrupt);
		if (count == UINT32_MAX || (list == PM_PROMISE_COPIES && count != copies))
			return "a list of promised objects is broken";
		listed -= count;
	}
	return listed == 0 ? NULL : "a promised object is missing from its list";
}
