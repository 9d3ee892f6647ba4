#include "object/structures/channel.h"

#include <string.h>

#include "base/error.h"
#include "base/failpoint.h"
#include "base/progress.h"
#include "object/structures/channel_isolation.h"
#include "object/structures/channel_prefetch.h"
#include "object/structures/channel_share.h"
#include "object/structures/channel_timers.h"
#include "object/table/lookup.h"
#include "object/table/object_table.h"
#include "object/structures/structure.h"
#include "platform/cpu/atomic.h"
#include "platform/time/clock.h"
#include "segment/layout/entry.h"
#include "object/holders/holder_bits.h"

/* a woken sender loses the space reserved for its message if it does not retry within this time */
#define WAKE_MS 200u
#define STOPPED_MS 100u /* a receiver that has not consumed its batch after this long is presumed stopped */
#define CHECK_MS 50u    /* interval between checks for dead receivers while messages are flowing */
#define AHEAD 2u        /* prefetch distance, in messages */

static int32_t not_a_channel(void) {
	return pm_fail(PLASMID_E_INVALID, "the structure is not a channel");
}

/* Replaces *channel by its successor; see api/structures/channel_adopt.c. */
static __attribute__((noinline, cold)) int32_t follow_move(pm_channel *channel) {
	pm_client *client = channel->client;
	plasmid_ref *successor = &channel->header->successor;
	uint32_t slot;
	if (pm_entry_at(client, channel->slot)->name_bytes != 0) {
		pm_store(&successor->slot, 0); /* the process died before the move took effect */
		return 0;
	}
	if (pm_locate_sealed(client, successor->slot, successor->id, &slot) != 0)
		return PLASMID_E_FREED;
	if (pm_state_of(pm_entry_at(client, slot)) != PLASMID_SEALED)
		return PLASMID_E_SPILLED;
	if (!pm_leased(client, slot))
		pm_structure_invalidate_copies(client, slot);
	return pm_channel_at(client, slot, channel) ? 0 : not_a_channel();
}

int32_t pm_channel_of(const plasmid_store *store, uint32_t structure, pm_channel *channel) {
	int32_t r;
	uint32_t slot = pm_structure_slot(store, structure, &r);
	if (slot == 0)
		return r;
	if (!pm_channel_at(store->client, slot, channel))
		return not_a_channel();
	return __builtin_expect(channel->header->successor.slot == 0, 1) ? 0 : follow_move(channel);
}

/* ---- sending ------------------------------------------------------------------------------------------- */

/* Removes the messages that a receiver has handed to the application. */
static void remove_taken(pm_channel *channel, uint32_t receiver) {
	pm_channel_receiver *at = &channel->memory->receivers[receiver - 1];
	PM_VERIFY(at->fetched <= PM_CHANNEL_BATCH);
	for (uint32_t i = 0; i < at->fetched; i++) {
		uint32_t state = pm_load(&pm_channel_row_at(channel, at->batch[i])->state);
		if (state == (receiver << 8 | PM_MESSAGE_TAKEN))
			pm_channel_remove(channel, at->batch[i]);
	}
}

void pm_channel_remove_taken(pm_channel *channel) {
	for (uint64_t left = channel->header->present; left != 0; left &= left - 1) {
		uint32_t receiver = (uint32_t)__builtin_ctzll(left) + 1;
		if (channel->memory->receivers[receiver - 1].held != 0)
			remove_taken(channel, receiver);
	}
}

/* Drops the oldest message that the application is not processing, or else the delayed one that is due first. Returns
 * false if there is none. */
static bool drop_oldest(pm_channel *channel) {
	uint32_t index = channel->header->first;
	while (index != 0 && pm_load(&pm_channel_row_at(channel, index)->state) != PM_MESSAGE_READY &&
	       !pm_channel_return(channel, index))
		index = pm_channel_row_at(channel, index)->next;
	if (index == 0 && channel->delivery->delayed == 0)
		return false;
	pm_channel_remove(channel, index != 0 ? index : channel->delivery->first_due);
	channel->header->dropped++;
	return true;
}

/* Counts the senders that have waited longer than `sender`; each has room for one message reserved. Skips senders that
 * ignored a wake-up, because their process may be stopped. */
static uint32_t reserved_rows(const plasmid_store *store, const pm_channel *channel, uint32_t sender) {
	uint32_t count = 0, now_ms = (uint32_t)pm_monotonic_ms();
	const pm_channel_party *senders = channel->memory->senders;
	uint64_t ticket = sender == 0 ? UINT64_MAX : senders[sender - 1].ticket;
	for (uint32_t i = 0; i < PLASMID_CHANNEL_PARTIES; i++)
		count += senders[i].session != 0 && senders[i].ticket < ticket && pm_party_exists(store->client, &senders[i]) &&
		         (senders[i].woken_ms == 0 || (now_ms | 1) - senders[i].woken_ms < WAKE_MS);
	return count;
}

static uint32_t find_space(const plasmid_store *store, pm_channel *channel, uint32_t sender) {
	pm_channel_header *header = channel->header;
	if (sender != 0)
		pm_party_at(channel, sender, true)->woken_ms = 0;
	if (channel->fans_out && header->present == 0)
		return PM_CHANNEL_DISCARDED;
	const uint32_t limit = pm_channel_limit(channel);
	if (header->used >= limit) {
		pm_channel_remove_taken(channel);
		if (header->used >= limit)
			pm_channel_remove_exited(channel, sender != 0 ? PM_PROBE_NONE : PM_PROBE_HOLDERS);
		while (header->used >= limit && header->shared.overflow == PLASMID_CHANNEL_DROP)
			if (!drop_oldest(channel)) {
				header->dropped++;
				return PM_CHANNEL_DISCARDED;
			}
	}
	uint32_t space = header->used < limit ? limit - header->used : 0;
	if (space == 0 || header->shared.waiting_senders == 0)
		return space;
	uint32_t reserved = reserved_rows(store, channel, sender);
	return space > reserved ? space - reserved : 0;
}

int32_t pm_channel_space(const plasmid_store *store, pm_channel *channel, uint32_t sender) {
	if (sender != 0 && !pm_channel_has_party(store, channel, sender, true))
		return pm_fail(PLASMID_E_INVALID, "row %u is not a sender of this store", sender);
	if (channel->header->shared.ended != 0)
		return PLASMID_CHANNEL_ENDED;
	pm_channel_begin(channel);
	uint32_t space = find_space(store, channel, sender);
	pm_channel_finish(channel);
	return (int32_t)space;
}

/* If the message in row `index` is now the first that is due, wakes the receivers so that they shorten their sleep. */
static void wake_if_first_due(pm_channel *channel, uint32_t index) {
	if (channel->delivery->first_due == index)
		pm_channel_wake_receivers(channel, PLASMID_CHANNEL_PARTIES);
}

void pm_channel_send(pm_channel *channel, uint32_t sender, uint32_t message, pm_message_part part, uint64_t delay_ms) {
	pm_channel_begin(channel);
	/* Move the sender to the back of the line for its next message. */
	if (sender != 0)
		pm_party_at(channel, sender, true)->ticket = ++channel->header->order;
	uint32_t index = channel->header->free;
	pm_channel_append(channel, message, part, 0, pm_channel_due(channel, delay_ms));
	if (delay_ms == 0)
		pm_channel_wake_receivers(channel, channel->fans_out ? PLASMID_CHANNEL_PARTIES : 1);
	else
		wake_if_first_due(channel, index);
	pm_channel_finish(channel);
}

/* ---- receiving ----------------------------------------------------------------------------------------- */

/* Returns true if the receiver reads the object in place instead of getting a copy. */
static bool is_in_place(const pm_entry *entry) {
	return pm_state_of(entry) != PLASMID_SEALED || entry->references != 0 || entry->bytes > PLASMID_DATA_BYTES / 2 ||
	       (entry->buffers != 0 && entry->bytes >= PM_LARGE_BYTES);
}

/* Writes a plasmid_message header for row `index` to `to`, followed by the message's bytes if it is small enough to
 * copy. Returns the number of bytes written, or 0 if they do not fit in `space`. */
static uint64_t describe(const pm_channel *channel, uint32_t index, uint32_t message, uint8_t *to, uint64_t space) {
	const pm_client *client = channel->client;
	const pm_entry *entry = pm_entry_at(client, message);
	const pm_channel_row *row = pm_channel_row_at(channel, index);
	const pm_message_part part = row->part;
	bool in_place = is_in_place(entry);
	uint32_t bytes = in_place ? 0 : part.bytes != 0 ? part.bytes : (uint32_t)entry->bytes;
	uint64_t taken = sizeof(plasmid_message) + pm_align(bytes, 8);
	if (taken > space)
		return 0;
	plasmid_message *head = (plasmid_message *)to;
	*head = (plasmid_message){.bytes = (int32_t)bytes, .row = index, .attempts = pm_message_attempts(row) + 1};
	if (!channel->fans_out)
		head->state_at = (uint32_t)((const uint8_t *)&row->state - (const uint8_t *)channel->memory);
	pm_ref_of(client, message, &head->ref);
	if (in_place) {
		head->bytes = pm_state_of(entry) == PLASMID_SPILLED ? PLASMID_E_SPILLED : PLASMID_E_LARGE;
		head->inband = part.bytes;
		head->buffers = part.offset;
		return taken;
	}
	PM_VERIFY(pm_entry_intact(client, entry));
	head->inband = part.bytes != 0 ? part.bytes : entry->inband;
	head->buffers = entry->buffers;
	memcpy(head + 1, pm_payload_writable(client, entry) + part.offset, bytes);
	return taken;
}

bool pm_channel_is_readable(const pm_channel *channel, uint32_t index, uint32_t message) {
	const pm_entry *entry = pm_entry_at(channel->client, message);
	const pm_message_part part = pm_channel_row_at(channel, index)->part;
	if (message == 0 || !pm_state_sealed(pm_state_of(entry)))
		return false;
	return part.bytes == 0 ? part.offset == 0 : entry->buffers == 0 && (uint64_t)part.offset + part.bytes <= entry->bytes;
}

/* Returns the row of a receiver's next message, dropping messages that were lost or freed. */
static uint32_t next_message(pm_channel *channel, uint32_t receiver, uint32_t *message) {
	for (;;) {
		uint32_t index =
				channel->fans_out ? channel->memory->receivers[receiver - 1].next : pm_channel_first_ready(channel);
		if (index == 0)
			return 0;
		*message = pm_channel_message(channel, index);
		if (pm_channel_is_readable(channel, index, *message))
			return index;
		pm_channel_remove(channel, index);
		channel->header->dropped++;
	}
}

/* Records that a receiver has taken a fan-out message. */
static void take_pending(pm_channel *channel, uint32_t index, uint32_t receiver) {
	pm_channel_row *row = pm_channel_row_at(channel, index);
	pm_channel_receiver *at = &channel->memory->receivers[receiver - 1];
	row->pending &= ~(1ull << (receiver - 1));
	if (at->next == index)
		at->next = row->next;
	if (row->pending == 0)
		pm_channel_remove(channel, index);
}

static uint32_t fetch(pm_channel *channel, uint32_t receiver, uint32_t limit, uint8_t *to) {
	pm_channel_receiver *at = &channel->memory->receivers[receiver - 1];
	uint32_t count = 0, message = 0, index;
	uint64_t used = 0;
	uint32_t ahead[PM_CHANNEL_BATCH], known = limit > 1 ? pm_channel_prefetch_rows(channel, limit, ahead) : 0;
	while (count < limit && (index = next_message(channel, receiver, &message)) != 0) {
		if (pm_isolates(channel, receiver) && !pm_isolation_admit(channel, receiver, index))
			break;
		plasmid_message *head = (plasmid_message *)(to + used);
		if (count + AHEAD < known)
			pm_channel_prefetch_message(channel, ahead[count + AHEAD]);
		/* A message that is too large to copy (head->bytes < 0) ends the batch, so that its space is freed promptly. */
		uint64_t bytes = describe(channel, index, message, to + used, PLASMID_DATA_BYTES - used);
		if (bytes == 0)
			break;
		used += bytes;
		at->batch[count++] = index;
		if (!channel->fans_out)
			pm_channel_fetch(channel, index, receiver);
		else if (head->bytes >= 0)
			take_pending(channel, index, receiver);
		head->state = receiver << 8 | PM_MESSAGE_FETCHED;
		PM_FAILPOINT("channel:fetched");
		if (head->bytes < 0)
			break;
	}
	return count;
}

/* Returns true if no more messages can arrive. A message that another receiver holds may still be requeued. */
static bool is_drained(const pm_channel *channel, uint32_t receiver) {
	const pm_channel_header *header = channel->header;
	if (header->shared.ended == 0)
		return false;
	return channel->fans_out || header->used == channel->memory->receivers[receiver - 1].held;
}

int32_t pm_channel_receive(const plasmid_store *store, pm_channel *channel, uint32_t index, uint32_t limit, bool waits,
                           uint8_t *to) {
	if (!pm_channel_has_party(store, channel, index, false))
		return pm_fail(PLASMID_E_INVALID, "row %u is not a receiver of this store", index);
	pm_channel_party *party = pm_party_at(channel, index, false);
	pm_channel_receiver *receiver = &channel->memory->receivers[index - 1];
	/* Fetch several messages at once only for the sole receiver of a queue. With several receivers, one could sit idle
	 * while another holds unstarted messages. Fan-out messages count as taken once fetched, so batching would remove them
	 * too early. */
	if (channel->fans_out || pm_isolates(channel, index) ||
	    (channel->header->present & (channel->header->present - 1)) != 0)
		limit = 1;
	limit = limit < PM_CHANNEL_BATCH ? limit : PM_CHANNEL_BATCH;
	uint32_t now_ms = (uint32_t)pm_monotonic_ms();
	pm_channel_begin(channel);
	const bool was_waiting = party->ticket != 0;
	pm_channel_stop_waiting(channel, party);
	party->woken_ms = 0;
	/* Check periodically, so that a dead receiver's messages are redelivered even while there is a backlog. */
	if (now_ms - channel->header->checked_ms >= CHECK_MS) {
		channel->header->checked_ms = now_ms;
		pm_channel_remove_exited(channel, PM_PROBE_HOLDERS);
	}
	pm_channel_run_timers(channel);
	if (pm_isolates(channel, index))
		pm_isolation_reset(channel, index);
	remove_taken(channel, index);
	pm_channel_return_batch(channel, index);
	receiver->fetched = 0;
	uint32_t count = fetch(channel, index, limit, to);
	if (count == 0 && channel->header->used != 0 && !channel->fans_out) {
		pm_channel_remove_taken(channel);
		pm_channel_remove_exited(channel, was_waiting && waits ? PM_PROBE_NONE : PM_PROBE_HOLDERS);
		pm_channel_return_others(channel, index, STOPPED_MS);
		channel->delivery->blocked &= ~pm_receiver_bit(index);
		count = fetch(channel, index, limit, to);
	}
	receiver->fetched = count;
	receiver->fetched_ms = now_ms;
	bool over = count == 0 && is_drained(channel, index);
	if (count == 0)
		*(uint32_t *)to = pm_channel_next_timer_ms(channel);
	/* A blocked receiver stays out of the line, where it would use up the wake-ups for messages that it cannot take. */
	if (count == 0 && !over && waits && (channel->delivery->blocked & pm_receiver_bit(index)) == 0) {
		party->ticket = ++channel->header->order;
		channel->header->waiting_receivers++;
	}
	/* Wake other receivers, because this call may have requeued messages. */
	if (!channel->fans_out)
		pm_channel_wake_receivers(channel, channel->header->shared.ready);
	pm_channel_wake_senders(channel);
	pm_channel_finish(channel);
	return over ? PLASMID_CHANNEL_ENDED : (int32_t)count;
}

/* ---- settling ------------------------------------------------------------------------------------------ */

/* Returns true if the receiver holds the message in row `index` of a queue, and its deadline has not passed. */
static bool holds(pm_channel *channel, uint32_t receiver, uint32_t index) {
	pm_channel_run_timers(channel);
	return pm_message_owner(pm_load(&pm_channel_row_at(channel, index)->state)) == receiver;
}

/* The receiver is evidently alive, so the message is no longer a suspect. */
static void retry(pm_channel *channel, uint32_t index, uint64_t delay_ms) {
	const pm_channel_row *row = pm_channel_row_at(channel, index);
	bool is_unstarted = pm_message_kind(pm_load(&row->state)) == PM_MESSAGE_FETCHED;
	pm_channel_requeue(channel, index, pm_message_attempts(row) - is_unstarted, pm_channel_due(channel, delay_ms));
	wake_if_first_due(channel, index);
}

static void wake_and_finish(pm_channel *channel) {
	pm_channel_wake_after_return(channel);
	pm_channel_wake_senders(channel);
	pm_channel_finish(channel);
}

int32_t pm_channel_settle(const plasmid_store *store, pm_channel *channel, uint32_t receiver, uint32_t index,
                          bool again, uint64_t delay_ms) {
	if (!pm_channel_has_party(store, channel, receiver, false) || index > channel->capacity)
		return 0;
	int32_t r = 1;
	pm_channel_begin(channel);
	if (index == 0) {
		remove_taken(channel, receiver);
	} else if (channel->fans_out) {
		r = channel->memory->receivers[receiver - 1].fetched != 0 &&
		    (pm_channel_row_at(channel, index)->pending >> (receiver - 1) & 1) != 0;
		if (r != 0)
			take_pending(channel, index, receiver);
	} else if (!holds(channel, receiver, index)) {
		r = 0;
	} else if (again && pm_message_kind(pm_load(&pm_channel_row_at(channel, index)->state)) != PM_MESSAGE_TAKEN) {
		retry(channel, index, delay_ms);
	} else {
		pm_channel_remove(channel, index);
	}
	wake_and_finish(channel);
	return r;
}

int32_t pm_channel_renew(const plasmid_store *store, pm_channel *channel, uint32_t receiver, uint32_t index,
                         uint64_t ms) {
	if (!pm_channel_has_party(store, channel, receiver, false) || index - 1 >= channel->capacity || channel->fans_out)
		return 0;
	pm_channel_begin(channel);
	bool is_held = holds(channel, receiver, index);
	if (is_held)
		pm_channel_set_deadline(channel, index, ms);
	wake_and_finish(channel);
	return is_held;
}

/* Moves the message in row `index` to the end of `target`, which must have room, and gives it `failure` there. Only the
 * reference moves, so this needs no space in the store. */
static void move(pm_channel *channel, uint32_t index, pm_channel *target, uint32_t failure) {
	pm_channel_delivery *journal = channel->delivery;
	const uint32_t message = pm_channel_message(channel, index);
	const pm_message_part part = pm_channel_row_at(channel, index)->part;
	pm_channel_set_failure(target, target->header->free, message, part, failure);
	journal->move_target_slot = target->slot;
	journal->move_target_row = target->header->free;
	pm_store(&journal->move_row, index);
	pm_channel_send(target, 0, message, part, 0);
	pm_channel_remove(channel, index);
	pm_store(&journal->move_row, 0);
}

static int32_t dead_letter(const plasmid_store *store, pm_channel *channel, uint32_t index, pm_channel *target,
                           uint32_t failure) {
	int32_t space = pm_channel_space(store, target, 0);
	if (space == 0 || space == PLASMID_CHANNEL_ENDED) {
		/* Whichever receiver moves the message later needs the failure. */
		if (failure != 0)
			pm_channel_set_failure(channel, index, pm_channel_message(channel, index),
			                       pm_channel_row_at(channel, index)->part, failure);
		return space == 0 ? PLASMID_CHANNEL_FULL : space;
	}
	if (space == PM_CHANNEL_DISCARDED)
		pm_channel_remove(channel, index);
	else
		move(channel, index, target, failure);
	return 1;
}

/* Returns 1 if a queue has room for a message without dropping another, or else FULL or ENDED. */
static int32_t find_free_row(pm_channel *channel) {
	if (channel->header->shared.ended != 0)
		return PLASMID_CHANNEL_ENDED;
	pm_channel_begin(channel);
	if (channel->header->used >= pm_channel_limit(channel))
		pm_channel_remove_taken(channel);
	pm_channel_finish(channel);
	return channel->header->used < pm_channel_limit(channel) ? 1 : PLASMID_CHANNEL_FULL;
}

static int32_t move_within_share(pm_channel *channel, uint32_t index, pm_channel *target, uint32_t failure) {
	const int32_t r = find_free_row(target);
	if (r != 1)
		return r;
	if (!pm_channel_charge(target, pm_channel_message(channel, index), failure))
		return PLASMID_CHANNEL_FULL;
	move(channel, index, target, failure);
	pm_channel_confirm_charge(target);
	return 1;
}

int32_t pm_channel_reject(const plasmid_store *store, pm_channel *channel, uint32_t receiver, uint32_t index,
                          pm_channel *target, uint32_t failure, uint32_t flags) {
	if (!pm_channel_has_party(store, channel, receiver, false) || index - 1 >= channel->capacity || channel->fans_out)
		return 0;
	pm_channel_begin(channel);
	int32_t r = holds(channel, receiver, index);
	if (r != 0 && target != NULL && pm_channel_is_readable(channel, index, pm_channel_message(channel, index))) {
		const uint32_t known = (flags & PLASMID_FAIL_FALLBACK) != 0 ? pm_channel_failure(channel, index) : 0;
		if (known != 0)
			failure = known;
		r = (flags & PLASMID_FAIL_WITHIN_SHARE) != 0 ? move_within_share(channel, index, target, failure)
		                                             : dead_letter(store, channel, index, target, failure);
	} else if (r != 0) {
		pm_channel_remove(channel, index);
		channel->header->dropped++;
	}
	wake_and_finish(channel);
	return r;
}

/* ---- repairing and restoring --------------------------------------------------------------------------- */

/* Returns true if the message in a row is READY, after taking it back if a receiver has only fetched it. */
static bool make_ready(pm_channel *channel, uint32_t index) {
	return pm_load(&pm_channel_row_at(channel, index)->state) == PM_MESSAGE_READY || pm_channel_return(channel, index);
}

int32_t pm_channel_move(pm_channel *channel, const plasmid_queued *message, pm_channel *target) {
	const uint32_t index = message->row;
	if (index - 1 >= channel->capacity || channel->fans_out)
		return 0;
	pm_channel_begin(channel);
	int32_t r = pm_channel_row_at(channel, index)->order == message->order &&
	            pm_channel_is_readable(channel, index, pm_channel_message(channel, index));
	if (r == 1)
		r = find_free_row(target);
	if (r == 1)
		r = make_ready(channel, index);
	if (r == 1)
		move(channel, index, target, 0);
	wake_and_finish(channel);
	return r;
}

uint32_t pm_channel_purge(pm_channel *channel) {
	pm_channel_begin(channel);
	pm_channel_remove_exited(channel, PM_PROBE_HOLDERS);
	pm_channel_run_timers(channel);
	const uint32_t before = channel->header->used;
	pm_progress_begin(&channel->client->super->progress);
	for (uint32_t index = channel->header->first, next; index != 0; index = next) {
		pm_progress_step();
		next = pm_channel_row_at(channel, index)->next;
		if (make_ready(channel, index))
			pm_channel_remove(channel, index);
	}
	while (channel->delivery->first_due != 0) {
		pm_progress_step();
		pm_channel_remove(channel, channel->delivery->first_due);
	}
	const uint32_t removed = before - channel->header->used;
	wake_and_finish(channel);
	return removed;
}

/* Adds one message of a snapshot to a queue that has room. */
static int32_t restore_message(pm_channel *channel, const plasmid_queued *saved) {
	pm_client *client = channel->client;
	pm_channel_delivery *journal = channel->delivery;
	uint32_t message, failure = 0;
	int32_t r = pm_locate_sealed(client, saved->ref.slot, saved->ref.id, &message);
	if (r == 0 && saved->failure.slot != 0)
		r = pm_locate_sealed(client, saved->failure.slot, saved->failure.id, &failure);
	if (r != 0)
		return r;
	const pm_message_part part = (saved->flags & PLASMID_QUEUED_PART) != 0
	                                 ? (pm_message_part){saved->offset, (uint32_t)saved->bytes}
	                                 : PM_WHOLE_OBJECT;
	const uint32_t suspect = (saved->flags & PLASMID_QUEUED_SUSPECT) != 0 ? PM_MESSAGE_SUSPECT : 0;
	pm_entry_at(client, message)->made_s = saved->sent_s;
	pm_channel_begin(channel);
	const uint32_t index = channel->header->free;
	pm_channel_set_failure(channel, index, message, part, failure);
	journal->restoring = (uint32_t)saved->order;
	pm_store(&journal->restore_row, index);
	pm_channel_append(channel, message, part, (saved->attempts & ~PM_MESSAGE_SUSPECT) | suspect, saved->due_ms);
	pm_channel_finish_restore(channel);
	wake_if_first_due(channel, index);
	wake_and_finish(channel);
	return 0;
}

int32_t pm_channel_restore(pm_channel *channel, plasmid_channel_load *load, const plasmid_queued *messages,
                           uint32_t count) {
	pm_channel_delivery *journal = channel->delivery;
	/* In a store that an earlier release has recovered, the journal may still be open. */
	pm_channel_finish_restore(channel);
	if (journal->snapshot != load->snapshot) {
		pm_store(&journal->restored, 0);
		pm_store(&journal->snapshot, load->snapshot);
	}
	if (channel->header->dropped < load->dropped)
		channel->header->dropped = load->dropped;
	int32_t r = 0;
	for (uint32_t i = 0; r == 0 && i < count && !channel->fans_out && find_free_row(channel) == 1; i++)
		if (messages[i].order > journal->restored)
			r = restore_message(channel, &messages[i]);
	load->restored = journal->restored;
	return r;
}
