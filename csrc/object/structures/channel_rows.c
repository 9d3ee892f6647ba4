#include "object/structures/channel_rows.h"

#include "base/failpoint.h"
#include "base/unwind.h"
#include "object/lifecycle/lifecycle.h"
#include "object/structures/channel_failures.h"
#include "object/structures/structure.h"
#include "object/table/name_index.h"
#include "platform/cpu/atomic.h"
#include "segment/layout/entry.h"

#define BINS 32

bool pm_channel_at(pm_client *client, uint32_t slot, pm_channel *channel) {
	const pm_entry *entry = pm_entry_at(client, slot);
	if (entry->bytes != PLASMID_CHANNEL_BYTES((uint64_t)entry->references) || entry->references == 0)
		return false;
	pm_channel_memory *memory = (pm_channel_memory *)pm_payload_writable(client, entry);
	*channel = (pm_channel){.client = client,
	                        .slot = slot,
	                        .capacity = entry->references,
	                        .fans_out = memory->header.shared.mode == PLASMID_CHANNEL_FANOUT,
	                        .memory = memory,
	                        .header = &memory->header,
	                        .delivery = &memory->delivery};
	return true;
}

const pm_reference *pm_channel_reference(const pm_channel *channel, uint32_t index) {
	const pm_entry *entry = pm_entry_at(channel->client, channel->slot);
	PM_VERIFY(index - 1 < entry->references);
	return (const pm_reference *)pm_trailer(channel->client, entry) + index - 1;
}

uint32_t pm_channel_message(const pm_channel *channel, uint32_t index) {
	return pm_reference_slot(channel->client, pm_channel_reference(channel, index));
}

/* Identifies a message in the failure table. */
static uint32_t tag_of(const pm_channel *channel, uint32_t message, pm_message_part part) {
	const uint32_t *id = pm_entry_at(channel->client, message)->id;
	return (id[0] ^ id[1]) + part.offset;
}

uint32_t pm_channel_failure(const pm_channel *channel, uint32_t index) {
	if (!channel->delivery->has_failures)
		return 0;
	const uint32_t tag = tag_of(channel, pm_channel_message(channel, index), pm_channel_row_at(channel, index)->part);
	return pm_failure_get(channel->client, channel->slot, index, tag);
}

void pm_channel_set_failure(pm_channel *channel, uint32_t index, uint32_t message, pm_message_part part,
                            uint32_t failure) {
	if (failure != 0)
		pm_store(&channel->delivery->has_failures, 1);
	if (channel->delivery->has_failures)
		pm_failure_set(channel->client, channel->slot, index, tag_of(channel, message, part), failure);
}

static uint64_t pending_of(const pm_channel *channel, const pm_channel_row *row) {
	return channel->fans_out ? row->pending : 0;
}

static uint64_t word_of(uint32_t state, uint32_t attempts) {
	return (uint64_t)attempts << 32 | state;
}

/* ---- the heap of delayed messages ---------------------------------------------------------------------- */

/* Joins two heaps, either of which may be empty, and returns the root. */
static uint32_t meld(pm_channel *channel, uint32_t a, uint32_t b) {
	if (a == 0 || b == 0)
		return a | b;
	const pm_channel_row *x = pm_channel_row_at(channel, a), *y = pm_channel_row_at(channel, b);
	bool a_is_first = x->due_ms != y->due_ms ? x->due_ms < y->due_ms : x->order < y->order;
	uint32_t root = a_is_first ? a : b, child = a_is_first ? b : a;
	pm_channel_row_at(channel, child)->next = pm_channel_row_at(channel, root)->prev;
	pm_channel_row_at(channel, root)->prev = child;
	return root;
}

static void push_delayed(pm_channel *channel, uint32_t index) {
	pm_channel_row_at(channel, index)->prev = 0;
	channel->delivery->first_due = meld(channel, channel->delivery->first_due, index);
	channel->delivery->delayed++;
}

/* Removes the root and returns it. Melds its children in pairs first, which keeps the amortized cost logarithmic. */
static uint32_t pop_delayed(pm_channel *channel) {
	uint32_t first = channel->delivery->first_due, pairs = 0, root = 0;
	for (uint32_t a = pm_channel_row_at(channel, first)->prev, rest, left = channel->capacity; a != 0; a = rest) {
		PM_VERIFY(left-- > 0);
		uint32_t b = pm_channel_row_at(channel, a)->next;
		rest = b == 0 ? 0 : pm_channel_row_at(channel, b)->next;
		uint32_t pair = meld(channel, a, b);
		pm_channel_row_at(channel, pair)->next = pairs;
		pairs = pair;
	}
	for (uint32_t next; pairs != 0; pairs = next) {
		next = pm_channel_row_at(channel, pairs)->next;
		root = meld(channel, root, pairs);
	}
	channel->delivery->first_due = root;
	channel->delivery->delayed--;
	return first;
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

/* Rebuilds the list of free rows, the heap of delayed messages, and the list of the other messages in order of arrival.
 * Returns the row of the oldest of those. */
static uint32_t sort(pm_channel *channel) {
	pm_channel_row *rows = channel->memory->rows;
	uint32_t bins[BINS] = {0}, first = 0;
	channel->header->free = channel->delivery->first_due = channel->delivery->delayed = 0;
	for (uint32_t index = channel->capacity; index > 0; index--) {
		pm_channel_row *row = &rows[index - 1];
		if (pm_channel_message(channel, index) == 0) {
			row->state = 0;
			row->next = channel->header->free;
			channel->header->free = index;
			continue;
		}
		channel->header->used++;
		if (row->order > channel->header->order)
			channel->header->order = row->order;
		if (row->state == PM_MESSAGE_DELAYED && !channel->fans_out) {
			push_delayed(channel, index);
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
		if (owner > PLASMID_CHANNEL_PARTIES || (owner == 0) != (state == PM_MESSAGE_READY))
			pm_store(&row->state, state = PM_MESSAGE_READY);
		if (state != PM_MESSAGE_READY) {
			channel->memory->receivers[owner - 1].held++;
			continue;
		}
		header->shared.ready++;
		if (header->next_ready == 0)
			header->next_ready = index;
		if (!channel->fans_out)
			continue;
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

/* Adds a READY message to the end of the list. */
static void link_last(pm_channel *channel, uint32_t index) {
	pm_channel_header *header = channel->header;
	pm_channel_row *row = pm_channel_row_at(channel, index);
	row->next = 0;
	row->prev = header->last;
	*(header->last != 0 ? &pm_channel_row_at(channel, header->last)->next : &header->first) = index;
	header->last = index;
	header->shared.ready++;
	if (header->next_ready == 0)
		header->next_ready = index;
	for (uint64_t left = pending_of(channel, row); left != 0; left &= left - 1) {
		pm_channel_receiver *receiver = &channel->memory->receivers[__builtin_ctzll(left)];
		if (receiver->next == 0)
			receiver->next = index;
	}
}

void pm_channel_append(pm_channel *channel, uint32_t message, pm_message_part part, uint32_t attempts,
                       uint64_t due_ms) {
	pm_channel_header *header = channel->header;
	uint32_t index = header->free;
	pm_channel_row *row = pm_channel_row_at(channel, index);
	header->free = row->next;
	row->order = ++header->order;
	if (channel->fans_out)
		row->pending = header->present;
	else
		row->due_ms = due_ms;
	row->part = part;
	pm_store(&row->word, word_of(due_ms == 0 ? PM_MESSAGE_READY : PM_MESSAGE_DELAYED, attempts));
	PM_FAILPOINT("channel:filled");
	pm_structure_refer(channel->client, channel->slot, index - 1, message);
	PM_FAILPOINT("channel:sent");
	header->used++;
	if (due_ms == 0)
		link_last(channel, index);
	else
		push_delayed(channel, index);
}

void pm_channel_promote(pm_channel *channel) {
	uint32_t index = pop_delayed(channel);
	pm_channel_row *row = pm_channel_row_at(channel, index);
	row->order = ++channel->header->order;
	pm_store(&row->state, PM_MESSAGE_READY);
	link_last(channel, index);
}

static void unlink_row(pm_channel *channel, uint32_t index) {
	pm_channel_header *header = channel->header;
	pm_channel_row *row = pm_channel_row_at(channel, index);
	*(row->prev != 0 ? &pm_channel_row_at(channel, row->prev)->next : &header->first) = row->next;
	*(row->next != 0 ? &pm_channel_row_at(channel, row->next)->prev : &header->last) = row->prev;
	if (header->next_ready == index)
		header->next_ready = row->next;
	for (uint64_t left = pending_of(channel, row); left != 0; left &= left - 1) {
		pm_channel_receiver *receiver = &channel->memory->receivers[__builtin_ctzll(left)];
		if (receiver->next != index)
			continue;
		receiver->next = row->next;
		receiver->fetched = 0; /* so that a late acknowledgment cannot affect a message that reuses the row */
	}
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
	if (index == channel->delivery->first_due) {
		pop_delayed(channel);
	} else {
		uncount(channel, pm_load(&row->state));
		unlink_row(channel, index);
	}
	pm_store(&row->state, 0);
	row->next = channel->header->free;
	channel->header->free = index;
	channel->header->used--;
	if (__builtin_expect(channel->delivery->has_failures, 0))
		pm_failure_set(client, channel->slot, index, 0, 0);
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

void pm_channel_offer_all(pm_channel *channel) {
	const pm_channel_header *header = channel->header;
	for (uint32_t index = header->first; index != 0; index = pm_channel_row_at(channel, index)->next)
		pm_channel_row_at(channel, index)->pending = header->present;
	for (uint64_t left = header->present; left != 0; left &= left - 1)
		channel->memory->receivers[__builtin_ctzll(left)].next = header->first;
}

void pm_channel_fetch(pm_channel *channel, uint32_t index, uint32_t receiver) {
	pm_channel_row *row = pm_channel_row_at(channel, index);
	row->due_ms = 0;
	/* Saturate, so that the count cannot overflow into the flag. */
	uint32_t attempts = row->attempts + (pm_message_attempts(row) < PM_MESSAGE_SUSPECT - 1);
	pm_store(&row->word, word_of(receiver << 8 | PM_MESSAGE_FETCHED, attempts));
	channel->header->shared.ready--;
	channel->memory->receivers[receiver - 1].held++;
}

/* Counts a message that has become READY again at its old position in the list. */
static void count_ready(pm_channel *channel, uint32_t index) {
	pm_channel_header *header = channel->header;
	header->shared.ready++;
	if (header->next_ready == 0 ||
	    pm_channel_row_at(channel, index)->order < pm_channel_row_at(channel, header->next_ready)->order)
		header->next_ready = index;
}

bool pm_channel_return(pm_channel *channel, uint32_t index) {
	pm_channel_row *row = pm_channel_row_at(channel, index);
	uint64_t word = pm_load(&row->word);
	uint32_t state = (uint32_t)word;
	if (pm_message_kind(state) != PM_MESSAGE_FETCHED ||
	    !pm_cas(&row->word, &word, word_of(PM_MESSAGE_READY, row->attempts - 1)))
		return false;
	uncount(channel, state);
	count_ready(channel, index);
	return true;
}

void pm_channel_requeue(pm_channel *channel, uint32_t index, uint32_t attempts, uint64_t due_ms) {
	pm_channel_row *row = pm_channel_row_at(channel, index);
	uncount(channel, pm_load(&row->state));
	if (due_ms == 0) {
		pm_store(&row->word, word_of(PM_MESSAGE_READY, attempts));
		count_ready(channel, index);
		return;
	}
	row->due_ms = due_ms;
	row->order = ++channel->header->order;
	pm_store(&row->word, word_of(PM_MESSAGE_DELAYED, attempts));
	unlink_row(channel, index);
	push_delayed(channel, index);
}

uint32_t pm_channel_first_ready(pm_channel *channel) {
	uint32_t index = channel->header->next_ready;
	while (index != 0 && pm_load(&pm_channel_row_at(channel, index)->state) != PM_MESSAGE_READY)
		index = pm_channel_row_at(channel, index)->next;
	return channel->header->next_ready = index;
}

/* ---- recovery of the store ----------------------------------------------------------------------------- */

/* Like pm_channel_at, for a slot that may hold anything. */
static bool find_channel(pm_client *client, uint32_t slot, pm_channel *channel) {
	if (slot - 1 >= pm_slots_used(client))
		return false;
	const pm_entry *entry = pm_entry_at(client, slot);
	if (pm_state_of(entry) != PLASMID_SEALED || entry->references == 0 || entry->name_bytes < 2)
		return false;
	const uint8_t *name = pm_name_of(client, entry);
	return name[0] == PM_STRUCTURE_MARK && name[1] == 'C' && pm_channel_at(client, slot, channel);
}

void pm_channel_finish_restore(pm_channel *channel) {
	pm_channel_delivery *journal = channel->delivery;
	if (journal->restore_row - 1 < channel->capacity && pm_channel_message(channel, journal->restore_row) != 0)
		pm_store(&journal->restored, journal->restoring);
	pm_store(&journal->restore_row, 0);
}

void pm_channel_finish_move(pm_client *client, uint32_t slot) {
	pm_channel source, target;
	if (!find_channel(client, slot, &source) || source.header->shared.version != 0)
		return;
	pm_channel_delivery *journal = source.delivery;
	if (journal->restore_row != 0)
		pm_channel_finish_restore(&source);
	if (journal->move_row == 0)
		return;
	if (journal->move_row <= source.capacity && find_channel(client, journal->move_target_slot, &target) &&
	    journal->move_target_row - 1 < target.capacity && pm_channel_message(&target, journal->move_target_row) != 0) {
		pm_reference *references = (pm_reference *)pm_trailer(client, pm_entry_at(client, slot));
		pm_store(&references[journal->move_row - 1].slot, 0);
	}
	pm_store(&journal->move_row, 0);
}
