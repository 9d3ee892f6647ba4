#include "object/structures/channel_rows.h"

#include "base/failpoint.h"
#include "base/unwind.h"
#include "object/lifecycle/lifecycle.h"
#include "object/structures/structure.h"
#include "platform/atomic.h"
#include "segment/entry.h"

#define BINS 32

const pm_reference *pm_channel_reference(const pm_channel *channel, uint32_t index) {
	const pm_entry *entry = pm_entry_at(channel->client, channel->slot);
	PM_VERIFY(index - 1 < entry->references);
	return (const pm_reference *)pm_trailer(channel->client, entry) + index - 1;
}

uint32_t pm_channel_message(const pm_channel *channel, uint32_t index) {
	return pm_reference_slot(channel->client, pm_channel_reference(channel, index));
}

/* ---- rebuilding the lists and counts after a crash ----------------------------------------------------- */

/* Merges two lists that are linked by `next`, in the order of arrival. */
static uint32_t merge(pm_channel_row *rows, uint32_t a, uint32_t b) {
	uint32_t first = 0, *end = &first;
	while (a != 0 && b != 0) {
		uint32_t *lower = rows[a - 1].order <= rows[b - 1].order ? &a : &b;
		*end = *lower;
		end = &rows[*lower - 1].next;
		*lower = *end;
	}
	*end = a != 0 ? a : b;
	return first;
}

/* Rebuilds two lists: the rows that hold a message, in order of arrival, and the free rows. Returns the row of the
 * oldest message. */
static uint32_t sort(pm_channel *channel) {
	pm_channel_row *rows = channel->memory->rows;
	uint32_t bins[BINS] = {0}, first = 0;
	channel->header->free = 0;
	for (uint32_t index = channel->capacity; index > 0; index--) {
		pm_channel_row *row = &rows[index - 1];
		if (pm_channel_message(channel, index) == 0) {
			row->state = 0;
			row->next = channel->header->free;
			channel->header->free = index;
			continue;
		}
		uint32_t list = index, bin = 0;
		row->next = 0;
		for (; bins[bin] != 0 && bin < BINS - 1; bin++) {
			list = merge(rows, bins[bin], list);
			bins[bin] = 0;
		}
		bins[bin] = merge(rows, bins[bin], list);
	}
	for (uint32_t bin = 0; bin < BINS; bin++)
		first = merge(rows, first, bins[bin]);
	return first;
}

static void count_parties(pm_channel *channel) {
	pm_channel_header *header = channel->header;
	header->present = header->waiting_receivers = header->shared.waiting_senders = 0;
	for (uint32_t i = 0; i < PLASMID_CHANNEL_PARTIES; i++) {
		pm_channel_receiver *receiver = &channel->memory->receivers[i];
		receiver->held = receiver->next = 0;
		header->shared.waiting_senders += channel->memory->senders[i].session != 0;
		if (receiver->party.session == 0)
			continue;
		header->present |= 1ull << i;
		header->waiting_receivers += receiver->party.ticket != 0;
	}
}

static void remove_unneeded(pm_channel *channel);

static void rebuild(pm_channel *channel) {
	pm_channel_header *header = channel->header;
	count_parties(channel);
	header->used = header->shared.ready = header->last = header->next_ready = 0;
	header->first = sort(channel);
	for (uint32_t index = header->first; index != 0; index = pm_channel_row_at(channel, index)->next) {
		pm_channel_row *row = pm_channel_row_at(channel, index);
		uint32_t state = pm_load(&row->state), owner = pm_message_owner(state);
		row->prev = header->last;
		header->last = index;
		header->used++;
		if (row->order > header->order)
			header->order = row->order;
		if (owner > PLASMID_CHANNEL_PARTIES || (owner == 0) != (state == PM_MESSAGE_READY))
			pm_store(&row->state, state = PM_MESSAGE_READY);
		if (state != PM_MESSAGE_READY) {
			channel->memory->receivers[owner - 1].held++;
			continue;
		}
		header->shared.ready++;
		if (header->next_ready == 0)
			header->next_ready = index;
		row->pending &= header->present;
		for (uint64_t left = row->pending; left != 0; left &= left - 1) {
			pm_channel_receiver *receiver = &channel->memory->receivers[__builtin_ctzll(left)];
			if (receiver->next == 0)
				receiver->next = index;
		}
	}
	if (channel->fans_out)
		remove_unneeded(channel);
}

void pm_channel_begin(pm_channel *channel) {
	if (__builtin_expect(channel->header->shared.changing != 0, 0))
		rebuild(channel);
	pm_store(&channel->header->shared.changing, 1);
	pm_fence_release();
}

void pm_channel_finish(pm_channel *channel) {
	pm_store(&channel->header->shared.changing, 0);
}

/* ---- messages ------------------------------------------------------------------------------------------ */

void pm_channel_append(pm_channel *channel, uint32_t message, pm_message_part part, uint64_t pending) {
	pm_channel_header *header = channel->header;
	uint32_t index = header->free;
	pm_channel_row *row = pm_channel_row_at(channel, index);
	header->free = row->next;
	row->order = ++header->order;
	row->pending = pending;
	row->part = part;
	row->attempts = 0;
	row->next = 0;
	row->prev = header->last;
	pm_store(&row->state, PM_MESSAGE_READY);
	PM_FAILPOINT("channel:filled");
	pm_structure_refer(channel->client, channel->slot, index - 1, message);
	PM_FAILPOINT("channel:sent");
	*(header->last != 0 ? &pm_channel_row_at(channel, header->last)->next : &header->first) = index;
	header->last = index;
	header->used++;
	header->shared.ready++;
	if (header->next_ready == 0)
		header->next_ready = index;
	for (; pending != 0; pending &= pending - 1) {
		pm_channel_receiver *receiver = &channel->memory->receivers[__builtin_ctzll(pending)];
		if (receiver->next == 0)
			receiver->next = index;
	}
}

static void unlink_row(pm_channel *channel, uint32_t index) {
	pm_channel_header *header = channel->header;
	pm_channel_row *row = pm_channel_row_at(channel, index);
	*(row->prev != 0 ? &pm_channel_row_at(channel, row->prev)->next : &header->first) = row->next;
	*(row->next != 0 ? &pm_channel_row_at(channel, row->next)->prev : &header->last) = row->prev;
	if (header->next_ready == index)
		header->next_ready = row->next;
	for (uint64_t left = row->pending; left != 0; left &= left - 1) {
		pm_channel_receiver *receiver = &channel->memory->receivers[__builtin_ctzll(left)];
		if (receiver->next != index)
			continue;
		receiver->next = row->next;
		receiver->fetched = 0; /* so that a late acknowledgment cannot affect a message that reuses the row */
	}
	row->next = header->free;
	header->free = index;
	header->used--;
}

/* Decrements the ready count, or the owning receiver's count, for a row that leaves `state`. */
static void uncount(pm_channel *channel, uint32_t state) {
	uint32_t owner = pm_message_owner(state);
	PM_VERIFY(owner <= PLASMID_CHANNEL_PARTIES);
	if (owner == 0)
		channel->header->shared.ready--;
	else
		channel->memory->receivers[owner - 1].held--;
}

void pm_channel_remove(pm_channel *channel, uint32_t index) {
	pm_client *client = channel->client;
	pm_channel_row *row = pm_channel_row_at(channel, index);
	uint32_t message = pm_channel_message(channel, index);
	pm_structure_refer(client, channel->slot, index - 1, 0);
	PM_FAILPOINT("channel:removed");
	uncount(channel, pm_load(&row->state));
	pm_store(&row->state, 0);
	unlink_row(channel, index);
	/* The object is now unreachable, so remove it without waiting for eviction. Existing views stay valid. */
	const pm_entry *entry = pm_entry_at(client, message);
	if (message != 0 && entry->contained == 0 && pm_state_sealed(pm_state_of(entry)) && !pm_entry_pinned(entry))
		pm_retire(client, message, PLASMID_GONE);
}

/* Removes the fan-out messages that have no pending receivers. */
static void remove_unneeded(pm_channel *channel) {
	for (uint32_t index = channel->header->first, next; index != 0; index = next) {
		next = pm_channel_row_at(channel, index)->next;
		if (pm_channel_row_at(channel, index)->pending == 0)
			pm_channel_remove(channel, index);
	}
}

void pm_channel_fetch(pm_channel *channel, uint32_t index, uint32_t receiver) {
	pm_channel_row *row = pm_channel_row_at(channel, index);
	row->attempts++;
	pm_store(&row->state, receiver << 8 | PM_MESSAGE_FETCHED);
	channel->header->shared.ready--;
	channel->memory->receivers[receiver - 1].held++;
}

bool pm_channel_return(pm_channel *channel, uint32_t index, bool leased) {
	pm_channel_header *header = channel->header;
	pm_channel_row *row = pm_channel_row_at(channel, index);
	uint32_t state = pm_load(&row->state);
	if (pm_message_kind(state) == PM_MESSAGE_FETCHED && pm_cas(&row->state, &state, PM_MESSAGE_READY))
		row->attempts--;
	else if (pm_message_kind(state) == PM_MESSAGE_LEASED && leased)
		pm_store(&row->state, PM_MESSAGE_READY);
	else
		return false;
	uncount(channel, state);
	header->shared.ready++;
	if (header->next_ready == 0 || row->order < pm_channel_row_at(channel, header->next_ready)->order)
		header->next_ready = index;
	return true;
}

uint32_t pm_channel_first_ready(pm_channel *channel) {
	uint32_t index = channel->header->next_ready;
	while (index != 0 && pm_load(&pm_channel_row_at(channel, index)->state) != PM_MESSAGE_READY)
		index = pm_channel_row_at(channel, index)->next;
	return channel->header->next_ready = index;
}
