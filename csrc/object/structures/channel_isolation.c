#include "object/structures/channel_isolation.h"

#include "platform/cpu/atomic.h"

/* Returns the isolating receivers of `receiver`'s process that hold messages. */
static uint64_t holders_in_process(const pm_channel *channel, uint32_t receiver) {
	const pm_channel_receiver *receivers = channel->memory->receivers;
	uint32_t process = pm_word_creator(receivers[receiver - 1].party.session);
	uint64_t holders = 0;
	for (uint64_t left = channel->delivery->isolating & channel->header->present; left != 0; left &= left - 1) {
		uint32_t i = (uint32_t)__builtin_ctzll(left);
		if (receivers[i].held != 0 && pm_word_creator(receivers[i].party.session) == process)
			holders |= 1ull << i;
	}
	return holders;
}

static bool several_are_running(const pm_channel *channel, uint64_t receivers) {
	uint32_t count = 0, index = channel->header->first;
	for (; index != 0 && count < 2; index = pm_channel_row_at(channel, index)->next) {
		uint32_t state = pm_load(&pm_channel_row_at(channel, index)->state), owner = pm_message_owner(state);
		count += pm_message_kind(state) == PM_MESSAGE_RUNNING && owner - 1 < PLASMID_CHANNEL_PARTIES &&
		         (receivers & pm_receiver_bit(owner)) != 0;
	}
	return count > 1;
}

void pm_isolation_reset(pm_channel *channel, uint32_t receiver) {
	channel->delivery->excused &= ~pm_receiver_bit(receiver);
	channel->delivery->blocked &= ~pm_receiver_bit(receiver);
}

bool pm_isolation_admit(pm_channel *channel, uint32_t receiver, uint32_t index) {
	pm_channel_delivery *delivery = channel->delivery;
	uint64_t bit = pm_receiver_bit(receiver), holders = holders_in_process(channel, receiver);
	bool is_suspect = (pm_channel_row_at(channel, index)->attempts & PM_MESSAGE_SUSPECT) != 0;
	if ((is_suspect ? holders : holders & delivery->holds_suspect) != 0) {
		delivery->blocked |= bit;
		return false;
	}
	delivery->holds_suspect = is_suspect ? delivery->holds_suspect | bit : delivery->holds_suspect & ~bit;
	return true;
}

/* The verdict is stored for all of the process's receivers, because the message that is requeued last would otherwise
 * appear to have been alone. */
static bool is_excused(pm_channel *channel, uint32_t receiver) {
	if ((channel->delivery->excused & pm_receiver_bit(receiver)) != 0)
		return true;
	uint64_t holders = holders_in_process(channel, receiver);
	if (!several_are_running(channel, holders))
		return false;
	channel->delivery->excused |= holders;
	return true;
}

void pm_channel_abandon(pm_channel *channel, uint32_t index) {
	const pm_channel_row *row = pm_channel_row_at(channel, index);
	uint32_t receiver = pm_message_owner(pm_load(&row->state)), attempts = row->attempts;
	PM_VERIFY(receiver - 1 < PLASMID_CHANNEL_PARTIES);
	if (pm_isolates(channel, receiver))
		attempts = (pm_message_attempts(row) - is_excused(channel, receiver)) | PM_MESSAGE_SUSPECT;
	pm_channel_requeue(channel, index, attempts, 0);
}
