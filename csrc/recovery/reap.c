#include "recovery/reap.h"

#include "base/failpoint.h"
#include "object/lifecycle/batch.h"
#include "object/lifecycle/event_log.h"
#include "object/lifecycle/lifecycle.h"
#include "object/holders/holder_bits.h"
#include "segment/lock/lock.h"
#include "object/holders/peer_pins.h"
#include "object/holders/pin.h"
#include "object/lifecycle/promise.h"
#include "object/table/spill_location.h"
#include "object/space/space_queue.h"
#include "platform/cpu/atomic.h"
#include "platform/cpu/prefetch.h"
#include "object/table/object_table.h"
#include "segment/layout/fingerprint.h"
#include "segment/lock/postponed.h"
#include "segment/wait/waiters.h"

#define SLOTS_PER_SECTION 2048u /* slots scanned before the lock is released and reacquired */
#define PREFETCH_DISTANCE 32u   /* slots to prefetch ahead; the table is rarely in the CPU cache */

/* Returns whether `slot` holds a pin. If the client with index `record` owns that pin, also releases it or turns it
 * into a weak pin. */
static bool release_pin(pm_client *client, uint32_t slot, uint32_t record) {
	uint64_t word = pm_load(&pm_entry_at(client, slot)->word);
	if (pm_word_state(word) != PM_PIN)
		return false;
	if (pm_word_creator(word) == record + 1)
		pm_update_retention(client, pm_pin_disown(client, slot));
	return true;
}

static void reap_slot(pm_client *client, uint32_t slot, uint32_t record) {
	if (release_pin(client, slot, record))
		return;
	pm_entry *entry = pm_entry_at(client, slot);
	uint64_t word = pm_load(&entry->word);
	bool held = pm_holder_clear(client, slot, record);
	uint32_t restorer = client->locations == NULL ? 0 : client->locations[slot].restorer;
	if (restorer >> 20 == record + 1 && restorer != client->lock_word) {
		pm_disk_location_cancel_restore(client, slot);
		held = true;
	}
	if (pm_word_state(word) == PLASMID_CREATED && pm_word_creator(word) == record + 1) {
		if (entry->promised)
			pm_promise_reset(client, slot);
		else
			pm_retire(client, slot, PLASMID_GONE);
		if (pm_word_preallocated(word))
			pm_slots_forget_preallocated(client, &client->records[record], 1);
	} else if (pm_promise_owned_by(client, slot, record))
		pm_retire(client, slot, PLASMID_GONE);
	else if (held)
		pm_update_retention(client, slot);
}

/* Returns the two bits of `held_sections` that stand for a slot's section. As in a Bloom filter, others share them. */
static uint64_t section_bits(uint32_t slot) {
	const uint32_t section = (slot - 1) / SLOTS_PER_SECTION;
	return 1ull << section % 32 | 1ull << (32 + section / 32 % 32);
}

static uint64_t held_checksum(const pm_client_record *record, uint64_t sections) {
	return pm_hash_add(pm_hash_add(1, pm_record_identity(record)), sections) | 1;
}

void pm_reap_prepare(pm_client *client) {
	pm_client_record *record = &client->records[client->slot];
	const pm_client_held *held = &client->held;
	/* Neither pins nor a restore that the I/O thread has yet to finish appear in the counts. */
	if (pm_load_relaxed(&client->owns_pins) || pm_load(&client->io_thread) != NULL || pm_reaped_alive(client))
		return;
	uint64_t sections = 0;
	for (uint32_t slot = 1; slot <= client->plan.max_objects; slot++) {
		if (pm_load_relaxed(&held->blocks[slot >> held->block_shift]) == 0)
			slot |= (1u << held->block_shift) - 1;
		else if (pm_load_relaxed(&held->leases[slot]) != 0 || pm_load_relaxed(&held->handles[slot]) != 0)
			sections |= section_bits(slot);
	}
	pm_store(&record->held_sections, sections);
	pm_store(&record->held_check, held_checksum(record, sections));
}

/* Returns the first slot of the next section in which a dead client may hold something, or a slot past `used`. */
static uint32_t skip_sections(const pm_client_record *dead, uint32_t from, uint32_t used) {
	const uint64_t sections = pm_load(&dead->held_sections);
	if (pm_load(&dead->state) != PM_CLIENT_LINGERING || pm_load(&dead->held_check) != held_checksum(dead, sections))
		return from;
	while (from <= used && (sections & section_bits(from)) != section_bits(from))
		from += SLOTS_PER_SECTION;
	return from;
}

int32_t pm_reap(pm_client *client, uint32_t record, uint32_t epoch) {
	pm_superblock *super = client->super;
	pm_client_record *dead = &client->records[record];
	for (uint32_t from = 1; from != 0;) {
		if (from > 1)
			pm_lock_await_handoff(client);
		int32_t r = pm_lock(client);
		if (r != 0)
			return r;
		/* Stop if a new client has taken over the record, or if the record is already free because another process finished
		 * this cleanup or the client closed normally. */
		if (pm_load(&dead->epoch) != epoch || pm_load(&dead->state) == PM_CLIENT_FREE) {
			pm_unlock(client);
			return 0;
		}
		/* The dead client looked alive when the lock was taken, if a new process is just taking over its record. */
		if (pm_batch_abandon(client, record)) {
			pm_unlock(client);
			continue;
		}
		/* Wake all waiters before the first batch, so that those waiting for work that the dead client had begun can take
		 * it over without waiting for the whole scan. */
		if (from == 1)
			pm_notify_all(client);
		uint32_t used = pm_slots_used(client);
		from = skip_sections(dead, from, used);
		uint32_t to = used < from + SLOTS_PER_SECTION ? used + 1 : from + SLOTS_PER_SECTION;
		for (uint32_t slot = from; slot < to; slot++) {
			pm_prefetch_read(&pm_entry_at(client, slot + PREFETCH_DISTANCE)->word);
			reap_slot(client, slot, record);
		}
		PM_FAILPOINT("reap:swept");
		from = to > used ? 0 : to;
		if (from == 0) {
			super->reaped++;
			pm_subscribers_drop(client, record);
			if (pm_load(&dead->state) != PM_CLIENT_LINGERING)
				pm_event_death(client, record);
			if (client->spill != NULL)
				pm_store(&client->spill->needs_compaction, 1); /* the dead client may have left a partial spill file */
			pm_store(&dead->preallocated, 0);                /* the count may be wrong if the client died while updating it */
			pm_queue_drop(client, record);
			pm_store(&dead->awaited_groups, 0);
			pm_store_relaxed(&super->servers, super->servers + (dead->serves != 0));
			pm_store_relaxed(&dead->serves, 0);
			pm_store(&dead->state, PM_CLIENT_FREE);
			/* Wake threads that wait for space, or for an object that the dead client had not finished writing. */
			pm_notify_all(client);
		}
		pm_unlock(client);
	}
	return 0;
}

/* Releases this client's pins and promises in one section of the table. Returns the next slot, or 0 at the end. */
static uint32_t end_own_pins_from(pm_client *client, uint32_t from) {
	uint32_t used = pm_slots_used(client), to = used < from + SLOTS_PER_SECTION ? used + 1 : from + SLOTS_PER_SECTION;
	for (uint32_t slot = from; slot < to; slot++)
		if (!release_pin(client, slot, client->slot) && pm_promise_owned_by(client, slot, client->slot))
			pm_retire(client, slot, PLASMID_GONE);
	pm_store_relaxed(&client->owns_pins, to <= used);
	return to <= used ? to : 0;
}

static int32_t end_remaining_pins(pm_client *client, const void *arguments) {
	for (uint32_t from = *(const uint32_t *)arguments; from != 0; pm_add(&client->super->progress, 1))
		from = end_own_pins_from(client, from);
	return 0;
}

int32_t pm_end_own_pins(pm_client *client) {
	for (uint32_t from = 1; from != 0;) {
		if (from > 1)
			pm_lock_await_handoff(client);
		int32_t r = pm_lock(client);
		if (r != 0)
			return r == PLASMID_E_LOCK_TIMEOUT ? pm_postpone(client, end_remaining_pins, &from, sizeof from) : r;
		from = end_own_pins_from(client, from);
		pm_unlock(client);
	}
	return 0;
}

/* Releases expired pins, which may unblock a thread that is waiting for space. */
static int32_t release_expired_pins(pm_client *client) {
	if (!pm_pins_due(client))
		return 0;
	int32_t r = pm_lock(client);
	if (r != 0)
		return r;
	pm_end_due_pins(client);
	pm_unlock(client);
	return 0;
}

/* Releases the pins that a former server held for other nodes, unless a new server takes them over meanwhile. */
static int32_t release_peer_pins(pm_client *client) {
	for (uint32_t from = 1; pm_peer_pins_expired(client); from += SLOTS_PER_SECTION) {
		if (from > 1)
			pm_lock_await_handoff(client);
		int32_t r = pm_lock(client);
		if (r != 0)
			return r;
		if (pm_peer_pins_expired(client)) {
			uint32_t used = pm_slots_used(client), slot = from;
			for (; slot < from + SLOTS_PER_SECTION && slot <= used; slot++)
				if (pm_entry_takes_peer_pin(pm_entry_at(client, slot)))
					pm_peer_pin_set(client, slot, false);
			if (slot > used)
				pm_peer_pins_renew(client, 0);
		}
		pm_unlock(client);
	}
	return 0;
}

int32_t pm_reap_dead(pm_client *client) {
	int32_t reaped = 0;
	for (uint32_t i = 0; i < client->plan.max_clients; i++) {
		uint32_t epoch = pm_load(&client->records[i].epoch);
		if (i == client->slot || pm_load(&client->records[i].state) == PM_CLIENT_FREE || pm_client_alive(client, i, epoch))
			continue;
		int32_t r = pm_reap(client, i, epoch);
		if (r != 0)
			return r;
		reaped++;
	}
	int32_t r = release_expired_pins(client);
	if (r == 0)
		r = release_peer_pins(client);
	return r != 0 ? r : reaped;
}

int32_t pm_reap_dead_briefly(pm_client *client) {
	const bool before = pm_waits_briefly;
	pm_waits_briefly = true;
	const int32_t r = pm_reap_dead(client);
	pm_waits_briefly = before;
	return r;
}
