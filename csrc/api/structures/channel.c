/* channel.c - messages between processes, through a shared structure. */
#include <string.h>

#include "api/store.h"
#include "api/structures/structure.h"
#include "api/wait/watches.h"
#include "base/error.h"
#include "object/structures/channel.h"
#include "object/structures/channel_list.h"
#include "object/structures/channel_prefetch.h"
#include "object/lifecycle/create.h"
#include "object/table/lookup.h"
#include "object/space/space.h"

/* Arranges for this thread to be woken when it can send or receive. A sender has row 0 if the table was full. */
static void await_change(plasmid_store *store, const pm_channel *channel, uint32_t row, bool sends) {
	pm_watch_party(store, channel, row == 0 ? NULL : pm_party_at(channel, row, sends), sends);
	/* Also poll for dead processes: cleaning up after a dead sender or receiver may unblock this thread. */
	if (channel->header->used != 0)
		pm_watch_owners(store->client);
}

static bool is_waiting(const plasmid_store *store, uint32_t sender) {
	return sender != 0 || store->watches.current != 0;
}

/* Rounds a duration up to whole milliseconds. Treats a negative one or NaN as 0. */
static uint64_t whole_ms(double ms) {
	if (!(ms > 0))
		return 0;
	uint64_t whole = (uint64_t)(ms < 0x1p53 ? ms : 0x1p53);
	return whole + ((double)whole < ms);
}

PLASMID_API int32_t plasmid_channel_join(plasmid_store *store, uint32_t structure, uint32_t role) {
	pm_channel channel;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = pm_channel_of(store, structure, &channel);
	if (r == 0)
		r = pm_channel_join(store, &channel, role);
	pm_exit_call(store);
	return r;
}

/* ---- sending ------------------------------------------------------------------------------------------- */

/* Small messages that are sent in one call are packed into one object of up to this size, because an object's overhead
 * would exceed a small message's size. The object is removed once all its messages are consumed. */
#define BUNDLE_BYTES 16384u
#define MSGPACK_BIN16 0xc5

enum may_send {
	FULL = 0,
	YES = 1,
	DISCARDED = 2 /* the message is accepted but not queued */
};

/* Fills *channel and checks whether it has room. Returns an enum may_send, PLASMID_CHANNEL_ENDED or an error. On YES,
 * lowers *count to the number of messages that fit. */
static int32_t may_send(plasmid_store *store, uint32_t structure, uint32_t sender, uint64_t delay_ms,
                        pm_channel *channel, uint32_t *count) {
	int32_t r = pm_channel_of(store, structure, channel);
	if (r == 0 && delay_ms != 0 && channel->fans_out)
		r = pm_fail(PLASMID_E_INVALID, "a fan-out channel cannot delay messages");
	if (r == 0)
		r = pm_channel_space(store, channel, sender);
	if (r <= 0 || r == PLASMID_CHANNEL_ENDED)
		return r;
	if (r == PM_CHANNEL_DISCARDED)
		return DISCARDED;
	*count = (uint32_t)r < *count ? (uint32_t)r : *count;
	return YES;
}

static const plasmid_message *message_at(const plasmid_store *store, uint32_t at) {
	return (const plasmid_message *)(store->exchange->data + at);
}

/* Returns the end offset of the message at offset `at` in the exchange, or 0 if it is out of bounds or too large. */
static uint32_t end_of(const plasmid_store *store, uint32_t at) {
	if (at % 8 != 0 || at > PLASMID_DATA_BYTES - sizeof(plasmid_message))
		return 0;
	uint32_t bytes = (uint32_t)message_at(store, at)->bytes, end = at + (uint32_t)sizeof(plasmid_message) + bytes;
	return bytes < PLASMID_BUFFER_BYTES && end <= PLASMID_DATA_BYTES ? end : 0;
}

/* Consecutive messages in the exchange that are stored as one object. */
typedef struct bundle {
	uint32_t count;
	uint32_t from, to; /* start and end offset of the object's bytes in exchange.data */
} bundle;

/* Groups up to `max` messages into one object, starting with the already validated message at offset `at`. Several
 * messages get a MessagePack byte array header, so that the object decodes like any other. That header overwrites
 * unused bytes before the first message. */
static bundle bundle_at(plasmid_store *store, uint32_t at, uint32_t max) {
	bundle found = {.count = 1, .from = at + (uint32_t)sizeof(plasmid_message), .to = end_of(store, at)};
	for (bool has_bytes = found.to > found.from; has_bytes && found.count < max; found.count++) {
		uint32_t next = (uint32_t)pm_align(found.to, 8), end = end_of(store, next);
		if (end <= next + sizeof(plasmid_message) || end - found.from > BUNDLE_BYTES)
			break;
		found.to = end;
	}
	if (found.count == 1)
		return found;
	const uint32_t bytes = found.to - found.from;
	const uint8_t head[] = {MSGPACK_BIN16, (uint8_t)(bytes >> 8), (uint8_t)bytes};
	found.from -= sizeof head;
	memcpy(store->exchange->data + found.from, head, sizeof head);
	return found;
}

/* Stores up to *count small messages, starting at *at, in one object, sends them, and advances *at past them.
 * Returns YES with the number sent in *count, or another result of may_send. */
static int32_t send_small(plasmid_store *store, uint32_t structure, uint32_t sender, uint64_t delay_ms, uint32_t *at,
                          uint32_t *count, bool *locked) {
	pm_client *client = store->client;
	pm_channel channel;
	uint32_t slot, node;
	int32_t r = may_send(store, structure, sender, delay_ms, &channel, count);
	if (r != YES)
		return r;
	const bundle all = bundle_at(store, *at, *count);
	const uint32_t bytes = all.to - all.from;
	const plasmid_item item = {.inband_bytes = bytes};
	const pm_object_layout layout = {.bytes = bytes, .granules = pm_inband_granules(client, bytes), .align = 1};
	*count = all.count;
	r = pm_space_take(client, layout.granules, layout.align, &slot, &node, locked);
	if (r != 0)
		return r;
	/* Check for room again, because pm_space_take may have released the lock. */
	r = may_send(store, structure, sender, delay_ms, &channel, count);
	if (r != YES) {
		pm_space_return(client, slot, node);
		return r;
	}
	pm_entry_fill(client, slot, node, &item, &layout);
	pm_entry_publish(client, slot, store->exchange->data + all.from);
	for (uint32_t i = 0; i < *count; i++) {
		const uint32_t start = *at + (uint32_t)sizeof(plasmid_message), end = end_of(store, *at);
		const pm_message_part part = {.offset = start - all.from, .bytes = end - start};
		pm_channel_send(&channel, sender, slot, all.count == 1 ? PM_WHOLE_OBJECT : part, delay_ms);
		*at = (uint32_t)pm_align(end, 8);
	}
	if (all.count == 1)
		pm_channel_prefetch_next(&channel, slot);
	return YES;
}

PLASMID_API int32_t plasmid_channel_send_after(plasmid_store *store, uint32_t structure, uint32_t sender, uint32_t at,
                                               uint32_t count, double delay_ms) {
	uint32_t sent = 0, max = UINT32_MAX;
	bool locked = true;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	for (r = YES; r == YES && sent < count;) {
		uint32_t some = count - sent < max ? count - sent : max;
		r = end_of(store, at) != 0
		        ? send_small(store, structure, sender, whole_ms(delay_ms), &at, &some, &locked)
		        : pm_fail(PLASMID_E_INVALID, "message %u is outside of the exchange, or too large", sent);
		if (r == YES) {
			sent += some;
		} else if (r == DISCARDED) {
			at = (uint32_t)pm_align(end_of(store, at), 8);
			sent++;
			r = YES;
		} else if (r < 0 && locked && some > 1 && max > 1) {
			max = 1; /* the bundle did not fit in the store, but single messages may */
			r = YES;
		}
	}
	pm_channel channel;
	if (locked && r == FULL && is_waiting(store, sender) && pm_channel_of(store, structure, &channel) == 0)
		await_change(store, &channel, sender, true);
	if (locked)
		pm_exit_call(store);
	return sent > 0 || r == YES ? (int32_t)sent : r;
}

PLASMID_API int32_t plasmid_channel_send_object_after(plasmid_store *store, uint32_t structure, uint32_t sender,
                                                      uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                                      double delay_ms) {
	const uint32_t id[4] = {a, b, c, d};
	pm_channel channel;
	uint32_t message, count = 1;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = pm_locate_sealed(store->client, slot, id, &message);
	if (r == 0)
		r = may_send(store, structure, sender, whole_ms(delay_ms), &channel, &count);
	if (r == YES)
		pm_channel_send(&channel, sender, message, PM_WHOLE_OBJECT, whole_ms(delay_ms));
	else if (r == FULL && is_waiting(store, sender))
		await_change(store, &channel, sender, true);
	pm_exit_call(store);
	return r;
}

/* ---- receiving ----------------------------------------------------------------------------------------- */

PLASMID_API int32_t plasmid_channel_receive(plasmid_store *store, uint32_t structure, uint32_t receiver, uint32_t limit,
                                            uint32_t waits) {
	pm_channel channel;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = pm_channel_of(store, structure, &channel);
	if (r == 0)
		r = pm_channel_receive(store, &channel, receiver, limit, waits != 0, store->exchange->data);
	if (r == 0 && waits != 0)
		await_change(store, &channel, receiver, false);
	pm_exit_call(store);
	return r;
}

PLASMID_API int32_t plasmid_channel_look(plasmid_store *store, uint32_t structure) {
	pm_channel channel;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = pm_channel_of(store, structure, &channel);
	if (r == 0)
		pm_channel_inspect(&channel, (plasmid_channel_state *)store->exchange->data);
	pm_exit_call(store);
	return r;
}

/* ---- inspecting, repairing and restoring --------------------------------------------------------------- */

PLASMID_API int32_t plasmid_channel_list(plasmid_store *store, plasmid_channel_query *queries, uint32_t count,
                                         plasmid_queued *messages, uint32_t limit) {
	uint32_t total = 0;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	for (plasmid_channel_query *query = queries; query < queries + count; query++) {
		const uint32_t used = total < limit ? total : limit;
		pm_channel channel;
		query->count = 0;
		query->status = pm_channel_of(store, query->structure, &channel);
		if (query->status == 0)
			pm_channel_list(&channel, query, messages + used, limit - used);
		total = query->count < INT32_MAX - total ? total + query->count : INT32_MAX;
	}
	pm_exit_call(store);
	return (int32_t)total;
}

/* Fills *target with a channel to which messages of `channel` can move. */
static int32_t target_of(const plasmid_store *store, const pm_channel *channel, uint32_t structure,
                         pm_channel *target) {
	int32_t r = pm_channel_of(store, structure, target);
	if (r == 0 && (target->fans_out || target->slot == channel->slot))
		r = pm_fail(PLASMID_E_INVALID, "a message can only move to another queue");
	return r;
}

PLASMID_API int32_t plasmid_channel_move(plasmid_store *store, uint32_t structure, const plasmid_queued *message,
                                         uint32_t target) {
	pm_channel channel, other;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = pm_channel_of(store, structure, &channel);
	if (r == 0)
		r = target_of(store, &channel, target, &other);
	if (r == 0)
		r = pm_channel_move(&channel, message, &other);
	pm_exit_call(store);
	return r;
}

PLASMID_API int32_t plasmid_channel_purge(plasmid_store *store, uint32_t structure) {
	pm_channel channel;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = pm_channel_of(store, structure, &channel);
	if (r == 0)
		r = (int32_t)pm_channel_purge(&channel);
	pm_exit_call(store);
	return r;
}

PLASMID_API int32_t plasmid_channel_restore(plasmid_store *store, uint32_t structure, plasmid_channel_load *load,
                                            const plasmid_queued *messages, uint32_t count) {
	pm_channel channel;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = pm_channel_of(store, structure, &channel);
	if (r == 0)
		r = pm_channel_restore(&channel, load, messages, count);
	pm_exit_call(store);
	return r;
}

/* ---- releases ------------------------------------------------------------------------------------------ */

typedef struct channel_call {
	int32_t (*step)(const struct channel_call *call, pm_channel *channel);
	plasmid_store *store;
	uint32_t structure;
	uint32_t party; /* the row of the receiver or sender */
	uint32_t row;   /* the row of the message */
	uint32_t target;
	uint64_t ms;
	plasmid_ref failure;
	uint32_t flags; /* enum plasmid_fail_flag */
	bool again, sends;
} channel_call;

static int32_t run_step(pm_client *client, const void *arguments) {
	(void)client;
	const channel_call *call = arguments;
	pm_channel channel;
	int32_t r = pm_channel_of(call->store, call->structure, &channel);
	return r != 0 ? r : call->step(call, &channel);
}

static int32_t release(plasmid_store *store, uint32_t structure, channel_call call) {
	call.store = store;
	call.structure = structure;
	return pm_release_call(store, run_step, &call, sizeof call);
}

static int32_t leave(const channel_call *call, pm_channel *channel) {
	pm_channel_leave(call->store, channel, call->party, call->sends);
	return 0;
}

PLASMID_API int32_t plasmid_channel_leave(plasmid_store *store, uint32_t structure, uint32_t row, uint32_t sends) {
	return release(store, structure, (channel_call){.step = leave, .party = row, .sends = sends != 0});
}

static int32_t settle(const channel_call *call, pm_channel *channel) {
	return pm_channel_settle(call->store, channel, call->party, call->row, call->again, call->ms);
}

PLASMID_API int32_t plasmid_channel_settle(plasmid_store *store, uint32_t structure, uint32_t receiver, uint32_t row,
                                           uint32_t again) {
	return release(store, structure, (channel_call){.step = settle, .party = receiver, .row = row, .again = again != 0});
}

PLASMID_API int32_t plasmid_channel_retry_after(plasmid_store *store, uint32_t structure, uint32_t receiver,
                                                uint32_t row, double delay_ms) {
	const channel_call call = {.step = settle, .party = receiver, .row = row, .again = true, .ms = whole_ms(delay_ms)};
	return release(store, structure, call);
}

static int32_t renew(const channel_call *call, pm_channel *channel) {
	return pm_channel_renew(call->store, channel, call->party, call->row, call->ms);
}

PLASMID_API int32_t plasmid_channel_limit_lease(plasmid_store *store, uint32_t structure, uint32_t receiver,
                                                uint32_t row, double ms) {
	return release(store, structure, (channel_call){.step = renew, .party = receiver, .row = row, .ms = whole_ms(ms)});
}

static int32_t reject(const channel_call *call, pm_channel *channel) {
	if (call->target == 0)
		return pm_channel_reject(call->store, channel, call->party, call->row, NULL, 0, 0);
	pm_channel other;
	uint32_t failure;
	if (call->failure.slot == 0 || pm_locate_sealed(channel->client, call->failure.slot, call->failure.id, &failure) != 0)
		failure = 0;
	int32_t r = target_of(call->store, channel, call->target, &other);
	return r != 0 ? r : pm_channel_reject(call->store, channel, call->party, call->row, &other, failure, call->flags);
}

PLASMID_API int32_t plasmid_channel_fail(plasmid_store *store, uint32_t structure, uint32_t receiver, uint32_t row,
                                         uint32_t target, const plasmid_ref *failure, uint32_t flags) {
	const channel_call call = {
			.step = reject, .party = receiver, .row = row, .target = target, .failure = *failure, .flags = flags};
	return release(store, structure, call);
}

static int32_t end_channel(const channel_call *call, pm_channel *channel) {
	(void)call;
	pm_channel_end(channel);
	return 0;
}

PLASMID_API int32_t plasmid_channel_end(plasmid_store *store, uint32_t structure) {
	return release(store, structure, (channel_call){.step = end_channel});
}
