#include "object/structures/channel_prefetch.h"

#include "platform/cpu/prefetch.h"
#include "segment/layout/entry.h"

#define LINE 64u
#define MAX_PREFETCH_BYTES 1088u /* the hardware prefetcher handles the rest of a longer message */

static void prefetch_entry(const pm_client *client, uint32_t slot) {
	const char *entry = (const char *)pm_entry_at(client, slot);
	pm_prefetch_write(entry);
	pm_prefetch_write(entry + LINE);
}

uint32_t pm_channel_prefetch_rows(pm_channel *channel, uint32_t limit, uint32_t *rows) {
	uint32_t count = 0, index = pm_channel_first_ready(channel);
	for (; index != 0 && count < limit; index = pm_channel_row_at(channel, index)->next) {
		pm_prefetch_write(pm_channel_reference(channel, index));
		rows[count++] = index;
	}
	for (uint32_t i = 0; i < count; i++)
		prefetch_entry(channel->client, pm_channel_reference(channel, rows[i])->slot);
	return count;
}

void pm_channel_prefetch_message(const pm_channel *channel, uint32_t index) {
	const pm_client *client = channel->client;
	const pm_entry *entry = pm_entry_at(client, pm_channel_message(channel, index));
	if (pm_state_of(entry) != PLASMID_SEALED)
		return;
	const pm_message_part part = pm_channel_row_at(channel, index)->part;
	const uint8_t *from = pm_payload_writable(client, entry) + part.offset;
	uint64_t bytes = part.bytes != 0 ? part.bytes : entry->bytes;
	pm_prefetch_write(&client->nodes[entry->node]);
	for (uint32_t at = 0; at < bytes && at < MAX_PREFETCH_BYTES; at += LINE)
		pm_prefetch_read(from + at);
}

void pm_channel_prefetch_next(const pm_channel *channel, uint32_t slot) {
	const pm_client *client = channel->client;
	uint32_t index = channel->header->free;
	if (index - 1 >= channel->capacity)
		return;
	pm_prefetch_write(pm_channel_row_at(channel, index));
	pm_prefetch_write(&pm_channel_row_at(channel, index)->part);
	pm_prefetch_write(pm_channel_reference(channel, index));
	prefetch_entry(client, client->super->free_slot);
	pm_prefetch_write(&client->nodes[client->super->heap.node_free]);
	/* Consecutive allocations of one size are usually adjacent in the heap. */
	const pm_entry *sent = pm_entry_at(client, slot);
	const uint8_t *next = pm_payload_writable(client, sent) + pm_to_bytes(client, sent->granules);
	for (uint32_t at = 0; at < sent->inband && at < MAX_PREFETCH_BYTES; at += LINE)
		pm_prefetch_write(next + at);
}
