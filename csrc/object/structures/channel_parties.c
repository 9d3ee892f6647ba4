#include "object/structures/channel_parties.h"

#include "base/error.h"
#include "base/failpoint.h"
#include "object/structures/channel_isolation.h"
#include "object/structures/session.h"
#include "platform/cpu/atomic.h"
#include "platform/time/clock.h"

/* In channels of at least this capacity, senders are woken only once the channel is mostly empty, because wake-ups are
 * slow. */
#define BATCHED_WAKE_CAPACITY 64u

bool pm_party_exists(const pm_client *client, const pm_channel_party *party) {
	return pm_session_exists(client, party->slot, party->session);
}

static bool is_own(const plasmid_store *store, const pm_channel_party *party) {
	return party->session != 0 && party->session == store->session_word && party->slot == store->session;
}

static void wake(const pm_channel *channel, pm_channel_party *party, uint32_t now_ms) {
	pm_store(&party->woken_ms, now_ms | 1);
	pm_session_wake(channel->client, party->slot, party->session, channel->slot);
}

pm_channel_party *pm_party_at(const pm_channel *channel, uint32_t index, bool sends) {
	return sends ? &channel->memory->senders[index - 1] : &channel->memory->receivers[index - 1].party;
}

bool pm_channel_has_party(const plasmid_store *store, const pm_channel *channel, uint32_t index, bool sends) {
	return index - 1 < PLASMID_CHANNEL_PARTIES && is_own(store, pm_party_at(channel, index, sends));
}

void pm_channel_stop_waiting(pm_channel *channel, pm_channel_party *receiver) {
	if (receiver->ticket != 0)
		channel->header->waiting_receivers--;
	receiver->ticket = 0;
}

void pm_channel_wake_receivers(pm_channel *channel, uint32_t count) {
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
		pm_channel_stop_waiting(channel, first);
		if (pm_party_exists(channel->client, first))
			wake(channel, first, now_ms);
		else
			count++;
	}
}

void pm_channel_wake_after_return(pm_channel *channel) {
	uint64_t blocked = channel->delivery->blocked & channel->header->present;
	for (; blocked != 0; blocked &= blocked - 1) {
		pm_channel_party *party = &channel->memory->receivers[__builtin_ctzll(blocked)].party;
		if (pm_party_exists(channel->client, party))
			wake(channel, party, (uint32_t)pm_monotonic_ms());
	}
	bool ends = channel->header->shared.ended != 0 && channel->header->shared.ready == 0;
	pm_channel_wake_receivers(channel, ends ? PLASMID_CHANNEL_PARTIES : channel->header->shared.ready);
}

void pm_channel_wake_senders(pm_channel *channel) {
	pm_channel_header *header = channel->header;
	if (header->shared.waiting_senders == 0)
		return;
	const uint32_t limit = pm_channel_limit(channel);
	if (header->used >= limit || (limit >= BATCHED_WAKE_CAPACITY && header->shared.ready > limit / 4))
		return;
	uint32_t space = limit - header->used;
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
		if (next->woken_ms == 0 && pm_party_exists(channel->client, next))
			wake(channel, next, now_ms);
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
		} else if (pm_message_owner(pm_load(&at->state)) == index && !pm_channel_return(channel, row)) {
			if (pm_message_kind(pm_load(&at->state)) == PM_MESSAGE_RUNNING)
				pm_channel_abandon(channel, row);
			else
				pm_channel_remove(channel, row);
		}
		row = next;
	}
	PM_FAILPOINT("channel:leaving");
	pm_channel_stop_waiting(channel, &receiver->party);
	receiver->next = 0;
	channel->header->present &= ~bit;
	pm_store(&receiver->party.session, 0);
}

void pm_channel_remove_exited(pm_channel *channel, enum pm_channel_probe probe) {
	const pm_client *client = channel->client;
	for (uint32_t i = 1; i <= PLASMID_CHANNEL_PARTIES; i++) {
		pm_channel_receiver *receiver = &channel->memory->receivers[i - 1];
		const pm_channel_party *party = &receiver->party;
		bool matters = probe == PM_PROBE_ALL || (probe == PM_PROBE_HOLDERS && (receiver->held != 0 || receiver->next != 0));
		if (party->session != 0 &&
		    (!pm_party_exists(client, party) || (matters && pm_session_dead(client, party->slot, party->session))))
			remove_receiver(channel, i);
		pm_channel_party *sender = &channel->memory->senders[i - 1];
		if (sender->session != 0 && !pm_party_exists(client, sender)) {
			pm_store(&sender->session, 0);
			channel->header->shared.waiting_senders--;
		}
	}
}

void pm_channel_return_batch(pm_channel *channel, uint32_t receiver) {
	const pm_channel_receiver *at = &channel->memory->receivers[receiver - 1];
	PM_VERIFY(at->fetched <= PM_CHANNEL_BATCH);
	for (uint32_t i = 0; i < at->fetched && at->held != 0; i++)
		if (pm_message_owner(pm_load(&pm_channel_row_at(channel, at->batch[i])->state)) == receiver)
			pm_channel_return(channel, at->batch[i]);
}

void pm_channel_return_others(pm_channel *channel, uint32_t receiver, uint32_t min_age_ms) {
	uint32_t now_ms = (uint32_t)pm_monotonic_ms();
	for (uint64_t left = channel->header->present; left != 0; left &= left - 1) {
		uint32_t other = (uint32_t)__builtin_ctzll(left) + 1;
		if (other != receiver && now_ms - channel->memory->receivers[other - 1].fetched_ms >= min_age_ms)
			pm_channel_return_batch(channel, other);
	}
}

int32_t pm_channel_join(const plasmid_store *store, pm_channel *channel, uint32_t role) {
	bool sends = role == PLASMID_CHANNEL_SENDER;
	uint32_t index = 0;
	pm_channel_begin(channel);
	pm_channel_remove_exited(channel, true);
	for (uint32_t i = PLASMID_CHANNEL_PARTIES; i > 0; i--)
		if (pm_party_at(channel, i, sends)->session == 0)
			index = i;
	if (index != 0) {
		pm_channel_party *party = pm_party_at(channel, index, sends);
		party->slot = store->session;
		party->woken_ms = 0;
		party->ticket = sends ? ++channel->header->order : 0;
		if (!sends) {
			channel->memory->receivers[index - 1].fetched = 0;
			channel->delivery->isolating &= ~pm_receiver_bit(index);
			if (role == PLASMID_CHANNEL_ISOLATING_RECEIVER && !channel->fans_out)
				channel->delivery->isolating |= pm_receiver_bit(index);
			pm_isolation_reset(channel, index);
		}
		PM_FAILPOINT("channel:joining");
		pm_store(&party->session, store->session_word);
		if (sends)
			channel->header->shared.waiting_senders++;
		else
			channel->header->present |= 1ull << (index - 1);
		/* Requeue the other receivers' unstarted messages, so that the new receiver does not get later messages ahead of
		 * them. */
		if (!sends && !channel->fans_out)
			pm_channel_return_others(channel, index, 0);
		/* Without receivers, a fan-out channel has only the messages from when it was a queue. */
		if (!sends && channel->fans_out && channel->header->present == pm_receiver_bit(index))
			pm_channel_offer_all(channel);
	}
	pm_channel_finish(channel);
	return index != 0 ? (int32_t)index
	                  : pm_fail(PLASMID_E_TABLE_FULL, "the channel has reached its limit of %u receivers",
	                            PLASMID_CHANNEL_PARTIES);
}

void pm_channel_leave(const plasmid_store *store, pm_channel *channel, uint32_t index, bool sends) {
	if (!pm_channel_has_party(store, channel, index, sends))
		return;
	pm_channel_begin(channel);
	if (sends) {
		pm_store(&pm_party_at(channel, index, true)->session, 0);
		channel->header->shared.waiting_senders--;
	} else {
		remove_receiver(channel, index);
		pm_channel_wake_after_return(channel);
	}
	pm_channel_wake_senders(channel);
	pm_channel_finish(channel);
}

void pm_channel_end(pm_channel *channel) {
	pm_store(&channel->header->shared.ended, 1);
	pm_channel_wake_all(channel);
}

void pm_channel_wake_all(pm_channel *channel) {
	pm_channel_begin(channel);
	pm_channel_wake_receivers(channel, PLASMID_CHANNEL_PARTIES);
	uint32_t now_ms = (uint32_t)pm_monotonic_ms();
	for (uint32_t i = 0; i < PLASMID_CHANNEL_PARTIES; i++)
		if (pm_party_exists(channel->client, &channel->memory->senders[i]))
			wake(channel, &channel->memory->senders[i], now_ms);
	pm_channel_finish(channel);
}
