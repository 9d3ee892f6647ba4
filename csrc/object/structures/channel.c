#include "object/structures/channel.h"

#include <string.h>

#include "base/error.h"
#include "base/failpoint.h"
#include "object/structures/channel_prefetch.h"
#include "object/table/object_table.h"
#include "object/structures/session.h"
#include "object/structures/structure.h"
#include "platform/atomic.h"
#include "platform/clock.h"
#include "segment/entry.h"
#include "segment/waiters.h"

/* a woken sender loses the space reserved for its message if it does not retry within this time */
#define WAKE_MS 200u
#define STOPPED_MS 100u /* a receiver that has not consumed its batch after this long is presumed stopped */
#define CHECK_MS 50u    /* interval between checks for dead receivers while messages are flowing */
#define AHEAD 2u        /* prefetch distance, in messages */
/* In channels of at least this capacity, senders are woken only once the channel is mostly empty, because wake-ups are
 * slow. */
#define BATCHED_WAKE_CAPACITY 64u

int32_t pm_channel_of(const plasmid_store *store, uint32_t structure, pm_channel *channel) {
	int32_t r;
	pm_client *client = store->client;
	uint32_t slot = pm_structure_slot(store, structure, &r);
	if (slot == 0)
		return r;
	const pm_entry *entry = pm_entry_at(client, slot);
	pm_channel_memory *memory = (pm_channel_memory *)pm_payload_writable(client, entry);
	if (entry->bytes != PLASMID_CHANNEL_BYTES((uint64_t)entry->references) || entry->references == 0)
		return pm_fail(PLASMID_E_INVALID, "the structure is not a channel");
	*channel = (pm_channel){.client = client,
	                        .slot = slot,
	                        .capacity = entry->references,
	                        .fans_out = memory->header.shared.mode == PLASMID_CHANNEL_FANOUT,
	                        .memory = memory,
	                        .header = &memory->header};
	return 0;
}

/* ---- senders and receivers ----------------------------------------------------------------------------- */

static bool exists(const pm_client *client, const pm_channel_party *party) {
	return pm_session_exists(client, party->slot, party->session);
}

static bool is_own(const plasmid_store *store, const pm_channel_party *party) {
	return party->session != 0 && party->session == store->session_word && party->slot == store->session;
}

static void wake(pm_client *client, pm_channel_party *party, uint32_t now_ms) {
	party->woken_ms = now_ms | 1;
	pm_notify(client, pm_session_key(client, party->slot));
}

static pm_channel_party *party_at(const pm_channel *channel, uint32_t index, bool sends) {
	return sends ? &channel->memory->senders[index - 1] : &channel->memory->receivers[index - 1].party;
}

/* Returns true if this store is the channel's sender (if `sends`) or receiver number `index`. */
static bool has_row(const plasmid_store *store, const pm_channel *channel, uint32_t index, bool sends) {
	return index - 1 < PLASMID_CHANNEL_PARTIES && is_own(store, party_at(channel, index, sends));
}

static void stop_waiting(pm_channel *channel, pm_channel_party *receiver) {
	if (receiver->ticket != 0)
		channel->header->waiting_receivers--;
	receiver->ticket = 0;
}

/* Wakes up to `count` receivers, longest-waiting first. */
static void wake_receivers(pm_channel *channel, uint32_t count) {
	pm_channel_header *header = channel->header;
	uint32_t now_ms = header->waiting_receivers == 0 ? 0 : (uint32_t)pm_monotonic_ms();
	while (count-- > 0 && header->waiting_receivers > 0) {
		pm_channel_party *first = NULL;
		for (uint64_t left = header->present; left != 0; left &= left - 1) {
			pm_channel_party *party = &channel->memory->receivers[__builtin_ctzll(left)].party;
			if (party->ticket != 0 && (first == NULL || party->ticket < first->ticket))
				first = party;
		}
		PM_VERIFY(first != NULL);
		stop_waiting(channel, first);
		if (exists(channel->client, first))
			wake(channel->client, first, now_ms);
		else
			count++;
	}
}

/* Wakes receivers for requeued messages, or all of them if the channel has ended and is drained. */
static void wake_after_return(pm_channel *channel) {
	bool ends = channel->header->shared.ended != 0 && channel->header->shared.ready == 0;
	wake_receivers(channel, ends ? PLASMID_CHANNEL_PARTIES : channel->header->shared.ready);
}

static void wake_senders(pm_channel *channel) {
	pm_channel_header *header = channel->header;
	uint32_t space = channel->capacity - header->used;
	if (header->shared.waiting_senders == 0 || space == 0)
		return;
	if (channel->capacity >= BATCHED_WAKE_CAPACITY && header->shared.ready > channel->capacity / 4)
		return;
	uint32_t now_ms = (uint32_t)pm_monotonic_ms();
	for (uint64_t after = 0; space > 0; space--) {
		pm_channel_party *next = NULL;
		for (uint32_t i = 0; i < PLASMID_CHANNEL_PARTIES; i++) {
			pm_channel_party *party = &channel->memory->senders[i];
			if (party->session != 0 && party->ticket > after && (next == NULL || party->ticket < next->ticket))
				next = party;
		}
		if (next == NULL)
			return;
		after = next->ticket;
		if (next->woken_ms == 0 && exists(channel->client, next))
			wake(channel->client, next, now_ms);
	}
}

/* Removes a receiver. In queue mode, the messages it holds are requeued. In fan-out mode, its unread messages are
 * removed unless another receiver still needs them. */
static void remove_receiver(pm_channel *channel, uint32_t index) {
	pm_channel_receiver *receiver = &channel->memory->receivers[index - 1];
	uint64_t bit = 1ull << (index - 1);
	uint32_t row = channel->fans_out ? receiver->next : receiver->held != 0 ? channel->header->first : 0;
	while (row != 0) {
		pm_channel_row *at = pm_channel_row_at(channel, row);
		uint32_t next = at->next;
		if (channel->fans_out) {
			at->pending &= ~bit;
			if (at->pending == 0)
				pm_channel_remove(channel, row);
		} else if (pm_message_owner(pm_load(&at->state)) == index && !pm_channel_return(channel, row, true)) {
			pm_channel_remove(channel, row);
		}
		row = next;
	}
	PM_FAILPOINT("channel:leaving");
	stop_waiting(channel, &receiver->party);
	receiver->next = 0;
	channel->header->present &= ~bit;
	pm_store(&receiver->party.session, 0);
}

/* Removes the senders and receivers whose threads have exited. Detecting a dead process that is not reaped yet costs a
 * system call. So unless `all` is set, that check is made only for receivers that hold messages. */
static void remove_exited(pm_channel *channel, bool all) {
	const pm_client *client = channel->client;
	for (uint32_t i = 1; i <= PLASMID_CHANNEL_PARTIES; i++) {
		pm_channel_receiver *receiver = &channel->memory->receivers[i - 1];
		const pm_channel_party *party = &receiver->party;
		bool matters = all || receiver->held != 0 || receiver->next != 0;
		if (party->session != 0 &&
		    (!exists(client, party) || (matters && pm_session_dead(client, party->slot, party->session))))
			remove_receiver(channel, i);
		pm_channel_party *sender = &channel->memory->senders[i - 1];
		if (sender->session != 0 && !exists(client, sender)) {
			pm_store(&sender->session, 0);
			channel->header->shared.waiting_senders--;
		}
	}
}

/* Requeues the messages that a receiver has fetched but not yet handed to the application. */
static void return_batch(pm_channel *channel, uint32_t receiver) {
	const pm_channel_receiver *at = &channel->memory->receivers[receiver - 1];
	PM_VERIFY(at->fetched <= PM_CHANNEL_BATCH);
	for (uint32_t i = 0; i < at->fetched && at->held != 0; i++)
		if (pm_message_owner(pm_load(&pm_channel_row_at(channel, at->batch[i])->state)) == receiver)
			pm_channel_return(channel, at->batch[i], false);
}

/* Requeues the batches that other receivers fetched at least `min_age_ms` ago. */
static void return_others(pm_channel *channel, uint32_t receiver, uint32_t min_age_ms) {
	uint32_t now_ms = (uint32_t)pm_monotonic_ms();
	for (uint64_t left = channel->header->present; left != 0; left &= left - 1) {
		uint32_t other = (uint32_t)__builtin_ctzll(left) + 1;
		if (other != receiver && now_ms - channel->memory->receivers[other - 1].fetched_ms >= min_age_ms)
			return_batch(channel, other);
	}
}

int32_t pm_channel_join(const plasmid_store *store, pm_channel *channel, bool sends) {
	uint32_t index = 0;
	pm_channel_begin(channel);
	remove_exited(channel, true);
	for (uint32_t i = PLASMID_CHANNEL_PARTIES; i > 0; i--)
		if (party_at(channel, i, sends)->session == 0)
			index = i;
	if (index != 0) {
		pm_channel_party *party = party_at(channel, index, sends);
		party->slot = store->session;
		party->woken_ms = 0;
		party->ticket = sends ? ++channel->header->order : 0;
		if (!sends)
			channel->memory->receivers[index - 1].fetched = 0;
		PM_FAILPOINT("channel:joining");
		pm_store(&party->session, store->session_word);
		if (sends)
			channel->header->shared.waiting_senders++;
		else
			channel->header->present |= 1ull << (index - 1);
		/* Requeue the other receivers' unstarted messages, so that the new receiver does not get later messages ahead of
		 * them. */
		if (!sends && !channel->fans_out)
			return_others(channel, index, 0);
	}
	pm_channel_finish(channel);
	return index != 0 ? (int32_t)index
	                  : pm_fail(PLASMID_E_TABLE_FULL, "the channel has reached its limit of %u receivers",
	                            PLASMID_CHANNEL_PARTIES);
}

void pm_channel_leave(const plasmid_store *store, pm_channel *channel, uint32_t index, bool sends) {
	if (!has_row(store, channel, index, sends))
		return;
	pm_channel_begin(channel);
	if (sends) {
		pm_store(&party_at(channel, index, true)->session, 0);
		channel->header->shared.waiting_senders--;
	} else {
		remove_receiver(channel, index);
		wake_after_return(channel);
	}
	wake_senders(channel);
	pm_channel_finish(channel);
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

static void remove_all_taken(pm_channel *channel) {
	for (uint64_t left = channel->header->present; left != 0; left &= left - 1) {
		uint32_t receiver = (uint32_t)__builtin_ctzll(left) + 1;
		if (channel->memory->receivers[receiver - 1].held != 0)
			remove_taken(channel, receiver);
	}
}

/* Drops the oldest message that the application is not processing. Returns false if there is none. */
static bool drop_oldest(pm_channel *channel) {
	for (uint32_t index = channel->header->first; index != 0; index = pm_channel_row_at(channel, index)->next) {
		uint32_t state = pm_load(&pm_channel_row_at(channel, index)->state);
		if (state != PM_MESSAGE_READY && !pm_channel_return(channel, index, false))
			continue;
		pm_channel_remove(channel, index);
		channel->header->dropped++;
		return true;
	}
	return false;
}

/* Counts the senders that have waited longer than `sender`; each has room for one message reserved. Skips senders that
 * ignored a wake-up, because their process may be stopped. */
static uint32_t reserved_rows(const plasmid_store *store, const pm_channel *channel, uint32_t sender) {
	uint32_t count = 0, now_ms = (uint32_t)pm_monotonic_ms();
	const pm_channel_party *senders = channel->memory->senders;
	uint64_t ticket = sender == 0 ? UINT64_MAX : senders[sender - 1].ticket;
	for (uint32_t i = 0; i < PLASMID_CHANNEL_PARTIES; i++)
		count += senders[i].session != 0 && senders[i].ticket < ticket && exists(store->client, &senders[i]) &&
		         (senders[i].woken_ms == 0 || (now_ms | 1) - senders[i].woken_ms < WAKE_MS);
	return count;
}

static uint32_t find_space(const plasmid_store *store, pm_channel *channel, uint32_t sender) {
	pm_channel_header *header = channel->header;
	if (sender != 0)
		party_at(channel, sender, true)->woken_ms = 0;
	if (channel->fans_out && header->present == 0)
		return PM_CHANNEL_DISCARDED;
	if (header->used == channel->capacity) {
		remove_all_taken(channel);
		if (header->used == channel->capacity)
			remove_exited(channel, false);
		if (header->used == channel->capacity && header->shared.overflow == PLASMID_CHANNEL_DROP && !drop_oldest(channel)) {
			header->dropped++;
			return PM_CHANNEL_DISCARDED;
		}
	}
	uint32_t space = channel->capacity - header->used;
	if (space == 0 || header->shared.waiting_senders == 0)
		return space;
	uint32_t reserved = reserved_rows(store, channel, sender);
	return space > reserved ? space - reserved : 0;
}

int32_t pm_channel_space(const plasmid_store *store, pm_channel *channel, uint32_t sender) {
	if (sender != 0 && !has_row(store, channel, sender, true))
		return pm_fail(PLASMID_E_INVALID, "row %u is not a sender of this store", sender);
	if (channel->header->shared.ended != 0)
		return PLASMID_CHANNEL_ENDED;
	pm_channel_begin(channel);
	uint32_t space = find_space(store, channel, sender);
	pm_channel_finish(channel);
	return (int32_t)space;
}

void pm_channel_send(pm_channel *channel, uint32_t sender, uint32_t message, pm_message_part part) {
	pm_channel_begin(channel);
	/* Move the sender to the back of the line for its next message. */
	if (sender != 0)
		party_at(channel, sender, true)->ticket = ++channel->header->order;
	pm_channel_append(channel, message, part, channel->fans_out ? channel->header->present : 0);
	wake_receivers(channel, channel->fans_out ? PLASMID_CHANNEL_PARTIES : 1);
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
	*head = (plasmid_message){.bytes = (int32_t)bytes, .row = index, .attempts = row->attempts + 1};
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

/* Checks that the row's object is still sealed and that the message lies within it. */
static bool is_readable(const pm_channel *channel, uint32_t index, uint32_t message) {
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
		if (is_readable(channel, index, *message))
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
	if (!has_row(store, channel, index, false))
		return pm_fail(PLASMID_E_INVALID, "row %u is not a receiver of this store", index);
	pm_channel_party *party = party_at(channel, index, false);
	pm_channel_receiver *receiver = &channel->memory->receivers[index - 1];
	/* Fetch several messages at once only for the sole receiver of a queue. With several receivers, one could sit idle
	 * while another holds unstarted messages. Fan-out messages count as taken once fetched, so batching would remove them
	 * too early. */
	if (channel->fans_out || (channel->header->present & (channel->header->present - 1)) != 0)
		limit = 1;
	limit = limit < PM_CHANNEL_BATCH ? limit : PM_CHANNEL_BATCH;
	uint32_t now_ms = (uint32_t)pm_monotonic_ms();
	pm_channel_begin(channel);
	stop_waiting(channel, party);
	/* Check periodically, so that a dead receiver's messages are redelivered even while there is a backlog. */
	if (now_ms - channel->header->checked_ms >= CHECK_MS) {
		channel->header->checked_ms = now_ms;
		remove_exited(channel, false);
	}
	remove_taken(channel, index);
	return_batch(channel, index);
	receiver->fetched = 0;
	uint32_t count = fetch(channel, index, limit, to);
	if (count == 0 && channel->header->used != 0 && !channel->fans_out) {
		remove_all_taken(channel);
		remove_exited(channel, false);
		return_others(channel, index, STOPPED_MS);
		count = fetch(channel, index, limit, to);
	}
	receiver->fetched = count;
	receiver->fetched_ms = now_ms;
	bool over = count == 0 && is_drained(channel, index);
	if (count == 0 && !over && waits) {
		party->ticket = ++channel->header->order;
		channel->header->waiting_receivers++;
	}
	/* Wake other receivers, because this call may have requeued messages. */
	if (!channel->fans_out)
		wake_receivers(channel, channel->header->shared.ready);
	wake_senders(channel);
	pm_channel_finish(channel);
	return over ? PLASMID_CHANNEL_ENDED : (int32_t)count;
}

int32_t pm_channel_settle(const plasmid_store *store, pm_channel *channel, uint32_t receiver, uint32_t index,
                          bool again) {
	if (!has_row(store, channel, receiver, false) || index > channel->capacity)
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
	} else if (pm_message_owner(pm_load(&pm_channel_row_at(channel, index)->state)) != receiver) {
		r = 0;
	} else if (!again || !pm_channel_return(channel, index, true)) {
		pm_channel_remove(channel, index);
	}
	wake_after_return(channel);
	wake_senders(channel);
	pm_channel_finish(channel);
	return r;
}

void pm_channel_end(pm_channel *channel) {
	pm_store(&channel->header->shared.ended, 1);
	pm_channel_begin(channel);
	wake_receivers(channel, PLASMID_CHANNEL_PARTIES);
	uint32_t now_ms = (uint32_t)pm_monotonic_ms();
	for (uint32_t i = 0; i < PLASMID_CHANNEL_PARTIES; i++)
		if (exists(channel->client, &channel->memory->senders[i]))
			wake(channel->client, &channel->memory->senders[i], now_ms);
	pm_channel_finish(channel);
}

void pm_channel_inspect(pm_channel *channel, plasmid_channel_state *state) {
	pm_channel_begin(channel);
	remove_all_taken(channel);
	remove_exited(channel, true);
	wake_senders(channel);
	*state = (plasmid_channel_state){.dropped = channel->header->dropped,
	                                 .length = channel->header->used,
	                                 .receivers = (uint32_t)__builtin_popcountll(channel->header->present)};
	pm_channel_finish(channel);
}
