#include "object/structures/channel_share.h"

#include "base/progress.h"
#include "platform/cpu/atomic.h"
#include "segment/layout/entry.h"

#define SHARES 4u     /* the channel gets one of this many equal parts of the store */
#define MAX_DEPTH 64u /* bounds the recursion; more deeply nested objects are not counted */

typedef struct usage {
	double bytes, objects;
} usage;

/* Adds the part `share` of an object, without its contents. */
static void add_own(const pm_client *client, uint32_t slot, double share, usage *sum) {
	const pm_entry *entry = pm_entry_at(client, slot);
	const bool is_in_memory = pm_state_of(entry) == PLASMID_SEALED;
	sum->bytes += share * (double)(is_in_memory ? pm_to_bytes(client, entry->granules) : entry->bytes);
	sum->objects += share;
}

/* Adds an object and its contents. With `divides`, the containers of an object share its size. The contents of a shared
 * object are left out, so that no object's references are visited twice. A pinned one would stay in the store anyway. */
static void add(const pm_client *client, uint32_t slot, bool divides, uint32_t depth, usage *sum) {
	const pm_entry *entry = pm_entry_at(client, slot);
	pm_progress_step();
	if (slot == 0 || (depth > 0 && pm_entry_pinned(entry)))
		return;
	add_own(client, slot, divides && entry->contained > 1 ? 1.0 / entry->contained : 1, sum);
	if (entry->contained > 1 || depth == MAX_DEPTH || pm_state_of(entry) != PLASMID_SEALED)
		return;
	const pm_reference *references = (const pm_reference *)pm_trailer(client, entry);
	for (uint32_t i = 0; i < entry->references; i++)
		add(client, pm_reference_slot(client, &references[i]), divides, depth + 1, sum);
}

static usage measure(const pm_channel *channel) {
	usage sum = {0, 0};
	for (uint32_t index = 1, left = channel->header->used; left > 0 && index <= channel->capacity; index++) {
		const uint32_t message = pm_channel_message(channel, index);
		if (message == 0)
			continue;
		left--;
		add(channel->client, message, true, 0, &sum);
		add(channel->client, pm_channel_failure(channel, index), true, 0, &sum);
	}
	/* The failure table: each section doubles its rows, and is padded to whole pages. */
	for (uint32_t start = 0, end = PLASMID_CHANNEL_FAILURE_ROWS; start < channel->capacity; start = end, end *= 2) {
		sum.bytes += (double)((end - start) * sizeof(pm_reference) + PM_PAGE);
		sum.objects++;
	}
	add_own(channel->client, channel->slot, 1, &sum);
	return sum;
}

static bool fits(const pm_client *client, usage held, usage added) {
	return SHARES * (held.bytes + added.bytes) <= (double)pm_capacity(client) &&
	       SHARES * (held.objects + added.objects) <= pm_max_objects(client);
}

bool pm_channel_charge(pm_channel *channel, uint32_t message, uint32_t failure) {
	pm_client *client = channel->client;
	pm_channel_delivery *bound = channel->delivery;
	usage held = {(double)bound->charged_bytes, bound->charged_objects}, added = {0, 0};
	pm_progress_begin(&client->super->progress);
	add(client, message, false, 0, &added);
	add(client, failure, false, 0, &added);
	const bool is_current = channel->header->used != 0 && bound->charged_order == channel->header->order;
	if (!is_current || !fits(client, held, added))
		held = measure(channel);
	if (!fits(client, held, added))
		return false;
	pm_store(&bound->charged_bytes, (uint64_t)(held.bytes + added.bytes) + 1);
	pm_store(&bound->charged_objects, (uint32_t)(held.objects + added.objects) + 1);
	return true;
}

void pm_channel_confirm_charge(pm_channel *channel) {
	pm_store(&channel->delivery->charged_order, channel->header->order);
}
