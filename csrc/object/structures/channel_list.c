#include "object/structures/channel_list.h"

#include "base/progress.h"
#include "object/structures/channel.h"
#include "object/structures/channel_isolation.h"
#include "object/structures/channel_timers.h"
#include "object/table/object_table.h"
#include "platform/cpu/atomic.h"

/* Counts the RUNNING messages. The other messages that a receiver holds are all in its batch. */
static uint32_t count_running(const pm_channel *channel) {
	uint32_t count = 0;
	for (uint64_t left = channel->header->present; left != 0; left &= left - 1) {
		const uint32_t index = (uint32_t)__builtin_ctzll(left) + 1;
		const pm_channel_receiver *receiver = &channel->memory->receivers[index - 1];
		uint32_t running = receiver->held;
		PM_VERIFY(receiver->fetched <= PM_CHANNEL_BATCH);
		for (uint32_t i = 0; i < receiver->fetched && running != 0; i++) {
			const uint32_t state = pm_load(&pm_channel_row_at(channel, receiver->batch[i])->state);
			running -= pm_message_owner(state) == index && pm_message_kind(state) != PM_MESSAGE_RUNNING;
		}
		count += running;
	}
	return count;
}

void pm_channel_inspect(pm_channel *channel, plasmid_channel_state *state) {
	const pm_channel_header *header = channel->header;
	pm_channel_begin(channel);
	pm_channel_remove_taken(channel);
	pm_channel_remove_exited(channel, PM_PROBE_ALL);
	pm_channel_run_timers(channel);
	pm_channel_wake_senders(channel);
	const uint32_t first = header->first == 0 ? 0 : pm_channel_message(channel, header->first);
	*state = (plasmid_channel_state){.dropped = header->dropped,
	                                 .length = header->used,
	                                 .receivers = (uint32_t)__builtin_popcountll(header->present),
	                                 .delayed = channel->delivery->delayed,
	                                 .running = count_running(channel),
	                                 .first_sent_s = first == 0 ? 0 : pm_entry_at(channel->client, first)->made_s};
	pm_channel_finish(channel);
}

static void describe(const pm_channel *channel, uint32_t index, uint32_t state, plasmid_queued *to) {
	const pm_client *client = channel->client;
	const pm_channel_row *row = pm_channel_row_at(channel, index);
	const uint32_t message = pm_channel_message(channel, index), failure = pm_channel_failure(channel, index);
	const uint32_t kind = pm_message_kind(state), owner = pm_message_owner(state);
	const pm_entry *entry = pm_entry_at(client, message);
	*to = (plasmid_queued){.order = row->order,
	                       .due_ms = kind == PM_MESSAGE_DELAYED ? row->due_ms : 0,
	                       .bytes = row->part.bytes != 0 ? row->part.bytes : entry->bytes,
	                       .offset = row->part.offset,
	                       .row = index,
	                       .attempts = pm_message_attempts(row) - (kind == PM_MESSAGE_FETCHED),
	                       .sent_s = entry->made_s};
	PM_VERIFY(owner <= PLASMID_CHANNEL_PARTIES);
	if (kind == PM_MESSAGE_RUNNING)
		to->flags = PLASMID_QUEUED_RUNNING | (owner != 0 && pm_isolates(channel, owner) ? PLASMID_QUEUED_LIMITED : 0);
	if ((row->attempts & PM_MESSAGE_SUSPECT) != 0)
		to->flags |= PLASMID_QUEUED_SUSPECT;
	if (row->part.bytes != 0)
		to->flags |= PLASMID_QUEUED_PART;
	pm_ref_of(client, message, &to->ref);
	if (failure != 0)
		pm_ref_of(client, failure, &to->failure);
}

void pm_channel_list(pm_channel *channel, plasmid_channel_query *query, plasmid_queued *to, uint32_t limit) {
	/* This repairs `order` after a crash. */
	pm_channel_begin(channel);
	query->now_ms = pm_channel_now(channel);
	query->order = channel->header->order;
	query->rows = channel->capacity;
	const uint32_t end = query->end < channel->capacity ? query->end : channel->capacity;
	const bool has_any = query->after < query->order && channel->header->used != 0;
	pm_progress_begin(&channel->client->super->progress);
	for (uint32_t before = query->start; has_any && before < end; before++) {
		const pm_channel_row *row = pm_channel_row_at(channel, before + 1);
		const uint32_t state = pm_load(&row->state);
		pm_progress_step();
		if (state == 0 || row->order <= query->after || pm_message_kind(state) == PM_MESSAGE_TAKEN ||
		    !pm_channel_is_readable(channel, before + 1, pm_channel_message(channel, before + 1)))
			continue;
		if (query->count < limit)
			describe(channel, before + 1, state, &to[query->count]);
		query->count++;
	}
	pm_channel_finish(channel);
}
