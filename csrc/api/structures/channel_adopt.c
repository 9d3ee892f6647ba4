/* channel_adopt.c - if a channel was created with a default, the first process that passes that option sets it.
 *
 * The rows of a channel are part of its object, so a larger capacity needs a successor: a larger copy with the same row
 * numbers. The old object records its id first, and the move takes effect when the successor takes over the name.
 * pm_channel_of leads the holders of the old object there. */
#include <string.h>

#include "api/store.h"
#include "base/error.h"
#include "base/failpoint.h"
#include "object/lifecycle/create.h"
#include "object/lifecycle/lifecycle.h"
#include "object/space/table_pages.h"
#include "object/structures/channel.h"
#include "object/structures/structure.h"
#include "object/table/lookup.h"
#include "object/table/name_index.h"

/* The options are the first words of plasmid_channel. */
enum option {
	CAPACITY,
	MODE,
	OVERFLOW,
	OPTIONS
};

#define MAX_CAPACITY 65536u

static uint32_t value_of(const pm_channel *channel, enum option option) {
	const plasmid_channel *shared = &channel->header->shared;
	return option == CAPACITY ? shared->capacity : option == MODE ? shared->mode : shared->overflow;
}

/* Returns the bits of the stated options that may be adopted. There are none if one conflicts with a chosen value. */
static uint32_t adoptable(const pm_channel *channel, const uint32_t wanted[OPTIONS], uint32_t stated) {
	const uint32_t unchosen = channel->header->unchosen;
	for (uint32_t i = 0; i < OPTIONS; i++)
		if (((stated & ~unchosen) >> i & 1) != 0 && wanted[i] != value_of(channel, i))
			return 0;
	return stated & unchosen;
}

/* Recalls the messages that receivers could still take without the lock. */
static void recall_batches(pm_channel *channel) {
	pm_channel_begin(channel);
	pm_channel_remove_exited(channel, PM_PROBE_HOLDERS);
	pm_channel_return_others(channel, 0, 0);
	pm_channel_remove_taken(channel);
	pm_channel_finish(channel);
}

/* Fills the draft in `slot` with a copy of the channel, and seals it in the channel's place. */
static void move_to(pm_channel *channel, uint32_t slot) {
	pm_client *client = channel->client;
	pm_entry *entry = pm_entry_at(client, slot);
	pm_channel_memory *memory = (pm_channel_memory *)pm_payload_writable(client, entry);
	pm_name_lookup lookup;
	recall_batches(channel);
	memset(memory, 0, entry->bytes);
	pm_channel_wake_all(channel); /* its waiters watch their rows of the old object */
	memcpy(memory, channel->memory, PLASMID_CHANNEL_BYTES((uint64_t)channel->capacity));
	memory->header.shared.changing = 1; /* its first use links the new rows */
	memory->delivery.charged_order = 0; /* the bound does not include them */
	/* Chosen as part of the move, so that a channel never moves twice. */
	memory->header.shared.capacity = entry->references;
	memory->header.unchosen &= ~(1u << CAPACITY);
	memset(pm_trailer(client, entry), 0, entry->references * sizeof(pm_reference));
	entry->linked = entry->references;
	for (uint32_t row = 1; row <= channel->capacity; row++)
		pm_structure_refer(client, slot, row - 1, pm_channel_message(channel, row));
	pm_ref_of(client, slot, &channel->header->successor);
	PM_FAILPOINT("channel:copied");
	PM_VERIFY(pm_create_may_commit(client, slot, PLASMID_ITEM_REPLACE, &lookup) == 0 && lookup.replaces == channel->slot);
	pm_create_commit(client, slot, &lookup);
	PM_FAILPOINT("channel:moved");
	pm_structure_invalidate_copies(client, slot);
	pm_store(&channel->header->shared.ended, 1); /* makes a holder that cannot follow check whether it was destroyed */
	for (uint32_t row = 1; row <= channel->capacity; row++)
		pm_structure_refer(client, channel->slot, row - 1, 0);
}

/* Moves the channel to an object with `rows` rows, unless that is no longer wanted once there is space for it. */
static int32_t grow(plasmid_store *store, uint32_t structure, const uint32_t wanted[OPTIONS], uint32_t stated,
                    pm_channel *channel, bool *locked) {
	pm_client *client = store->client;
	const pm_entry *old = pm_entry_at(client, channel->slot);
	const uint32_t rows = wanted[CAPACITY];
	uint8_t name[PLASMID_NAME_BYTES];
	PM_VERIFY(old->name_bytes <= sizeof name);
	memcpy(name, pm_name_of(client, old), old->name_bytes);
	const plasmid_item item = {.inband_bytes = PLASMID_CHANNEL_BYTES(rows),
	                           .reference_count = rows,
	                           .name = (uint64_t)(uintptr_t)name,
	                           .name_bytes = old->name_bytes,
	                           .flags = PLASMID_ITEM_PIN_NAME | PLASMID_ITEM_REPLACE};
	pm_object_layout layout;
	uint32_t slot;
	int32_t r = pm_object_layout_of(client, &item, &layout);
	if (r == 0)
		r = pm_create_begin(client, &item, &layout, 0, &slot, locked);
	if (r != 0)
		return r;
	/* The lock may have been released meanwhile. */
	if (pm_channel_of(store, structure, channel) == 0 && (adoptable(channel, wanted, stated) >> CAPACITY & 1) != 0 &&
	    rows > channel->capacity)
		move_to(channel, slot);
	else
		pm_retire(client, slot, PLASMID_GONE);
	return 0;
}

/* Only a queue can change its mode, and only while no message is running or delayed. */
static bool can_have_mode(pm_channel *channel, const uint32_t wanted[OPTIONS], uint32_t options) {
	if ((options >> MODE & 1) == 0 || wanted[MODE] == value_of(channel, MODE))
		return true;
	if (channel->fans_out)
		return false;
	recall_batches(channel);
	return channel->header->used == channel->header->shared.ready;
}

/* Turns a queue into a fan-out channel. Its messages go to the current receivers, or else to the first that joins. */
static void fan_out(pm_channel *channel) {
	pm_channel_header *header = channel->header;
	pm_channel_begin(channel);
	for (uint32_t i = 0; i < PLASMID_CHANNEL_PARTIES; i++)
		channel->memory->receivers[i].fetched = 0;
	pm_channel_offer_all(channel);
	channel->delivery->isolating = channel->delivery->blocked = channel->delivery->expiry_ms = 0;
	pm_store(&header->shared.mode, PLASMID_CHANNEL_FANOUT);
	channel->fans_out = true;
	pm_channel_finish(channel);
}

static void adopt(pm_channel *channel, const uint32_t wanted[OPTIONS], uint32_t options) {
	plasmid_channel *shared = &channel->header->shared;
	const bool has_capacity = (options >> CAPACITY & 1) != 0;
	if ((has_capacity && wanted[CAPACITY] > channel->capacity) || !can_have_mode(channel, wanted, options))
		return;
	if (has_capacity)
		pm_store(&shared->capacity, wanted[CAPACITY]);
	if ((options >> OVERFLOW & 1) != 0)
		pm_store(&shared->overflow, wanted[OVERFLOW]);
	if ((options >> MODE & 1) != 0 && wanted[MODE] == PLASMID_CHANNEL_FANOUT && !channel->fans_out)
		fan_out(channel);
	pm_store(&channel->header->unchosen, channel->header->unchosen & ~options);
	pm_channel_wake_all(channel);
}

PLASMID_API int32_t plasmid_channel_adopt(plasmid_store *store, uint32_t structure, uint32_t capacity, uint32_t mode,
                                          uint32_t overflow, uint32_t stated) {
	const uint32_t wanted[OPTIONS] = {capacity, mode, overflow};
	pm_channel channel;
	bool locked = true;
	if (capacity - 1 >= MAX_CAPACITY || mode > PLASMID_CHANNEL_FANOUT || overflow > PLASMID_CHANNEL_ERROR)
		return pm_fail(PLASMID_E_INVALID, "invalid options for a channel: %u, %u, %u", capacity, mode, overflow);
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = pm_channel_of(store, structure, &channel);
	if (r == 0 && (adoptable(&channel, wanted, stated) >> CAPACITY & 1) != 0 && capacity > channel.capacity &&
	    can_have_mode(&channel, wanted, adoptable(&channel, wanted, stated))) {
		/* If there is no space, nothing is adopted. */
		r = grow(store, structure, wanted, stated, &channel, &locked);
		r = locked ? pm_channel_of(store, structure, &channel) : r;
	}
	if (r == 0)
		adopt(&channel, wanted, adoptable(&channel, wanted, stated));
	if (locked)
		pm_exit_call(store);
	return r;
}
