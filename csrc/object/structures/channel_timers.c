#include "object/structures/channel_timers.h"

#include "object/structures/channel_isolation.h"
#include "platform/cpu/atomic.h"
#include "platform/time/clock.h"

/* Reads the channel's clock. A store on a disk can outlive a reboot, which restarts the monotonic clock. The channel's
 * clock then continues from its latest reading. */
static uint64_t read_clock(pm_channel_delivery *delivery) {
	uint64_t now_ms = pm_monotonic_ms() + pm_load_relaxed(&delivery->lead_ms) + delivery->reboot_ms;
	if (now_ms < delivery->latest_ms)
		delivery->reboot_ms += delivery->latest_ms - now_ms;
	else
		delivery->latest_ms = now_ms;
	return delivery->latest_ms;
}

/* Returns the earlier of two times, where 0 means never. */
static uint64_t earlier(uint64_t a, uint64_t b) {
	return a != 0 && (b == 0 || a < b) ? a : b;
}

static uint64_t next_due(const pm_channel *channel) {
	uint32_t first = channel->delivery->first_due;
	return first == 0 ? 0 : pm_channel_row_at(channel, first)->due_ms;
}

uint64_t pm_channel_now(pm_channel *channel) {
	return read_clock(channel->delivery);
}

uint64_t pm_channel_due(pm_channel *channel, uint64_t ms) {
	/* The clock is rounded down, so add 1. */
	return ms == 0 ? 0 : read_clock(channel->delivery) + ms + 1;
}

void pm_channel_set_deadline(pm_channel *channel, uint32_t index, uint64_t ms) {
	uint64_t due_ms = pm_channel_due(channel, ms);
	/* Lower the bound first, so that a crash cannot leave a deadline that is never checked. */
	channel->delivery->expiry_ms = earlier(channel->delivery->expiry_ms, due_ms);
	pm_store(&pm_channel_row_at(channel, index)->due_ms, due_ms);
}

static void expire_running(pm_channel *channel, uint64_t now_ms) {
	const pm_channel_header *header = channel->header;
	uint32_t held = header->used - header->shared.ready - channel->delivery->delayed;
	uint64_t expiry_ms = 0;
	for (uint32_t index = header->first; index != 0 && held != 0; index = pm_channel_row_at(channel, index)->next) {
		const pm_channel_row *row = pm_channel_row_at(channel, index);
		uint32_t kind = pm_message_kind(pm_load(&row->state));
		if (kind == PM_MESSAGE_READY)
			continue;
		held--;
		if (kind == PM_MESSAGE_RUNNING && row->due_ms != 0 && row->due_ms <= now_ms)
			pm_channel_abandon(channel, index);
		else
			expiry_ms = earlier(expiry_ms, row->due_ms);
	}
	pm_store(&channel->delivery->expiry_ms, expiry_ms);
}

void pm_channel_run_timers(pm_channel *channel) {
	pm_channel_delivery *delivery = channel->delivery;
	if (delivery->first_due == 0 && delivery->expiry_ms == 0)
		return;
	uint64_t now_ms = read_clock(delivery);
	while (delivery->first_due != 0 && next_due(channel) <= now_ms)
		pm_channel_promote(channel);
	if (delivery->expiry_ms != 0 && delivery->expiry_ms <= now_ms)
		expire_running(channel, now_ms);
}

uint32_t pm_channel_next_timer_ms(pm_channel *channel) {
	uint64_t due_ms = earlier(next_due(channel), channel->delivery->expiry_ms);
	if (due_ms == 0)
		return 0;
	uint64_t now_ms = read_clock(channel->delivery), ms = due_ms > now_ms ? due_ms - now_ms : 1;
	return ms < INT32_MAX ? (uint32_t)ms : INT32_MAX;
}
