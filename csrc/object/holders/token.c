#include "object/holders/token.h"

#include <stdlib.h>
#include <string.h>

#include "object/space/private_copy.h"
#include "base/failpoint.h"
#include "base/error.h"
#include "object/lifecycle/event_log.h"
#include "object/lifecycle/lifecycle.h"
#include "object/holders/holder_bits.h"
#include "object/table/object_table.h"
#include "platform/cpu/atomic.h"
#include "platform/memory/memory.h"
#include "platform/cpu/prefetch.h"
#include "segment/lock/postponed.h"
#include "segment/views/view_mapping.h"

#define DRAIN_AHEAD 8u /* prefetch distance, in tokens */
#define CHUNK_BYTES (PM_TOKEN_CHUNK * sizeof(pm_token))

bool pm_tokens_reserve(pm_client *client) {
	uint32_t chunk = client->tokens.high / PM_TOKEN_CHUNK;
	if (chunk >= PM_TOKEN_CHUNKS)
		return false;
	/* Avoid calloc: once a block of this size has been freed, calloc zeroes later ones with memset, which makes all their
	 * pages resident. */
	if (client->tokens.chunks[chunk] == NULL)
		pm_store(&client->tokens.chunks[chunk], (pm_token *)pm_memory_alloc(CHUNK_BYTES, false));
	return client->tokens.chunks[chunk] != NULL;
}

uint32_t pm_token_take(pm_client *client, uint8_t kind, uint32_t slot, uint32_t store) {
	uint32_t token = client->tokens.free;
	if (token != 0) {
		client->tokens.free = pm_token_at(client, token)->next;
		/* Prefetch the next free token. The garbage collector releases thousands at once, so most are no longer in the CPU
		 * cache. */
		if (client->tokens.free != 0)
			pm_prefetch_write(pm_token_at(client, client->tokens.free));
	} else {
		if (!pm_tokens_reserve(client))
			return 0;
		token = client->tokens.high;
		/* Atomic, because api/write/draft.c reads `high` without the lock. */
		pm_store_relaxed(&client->tokens.high, token + 1);
	}
	pm_token *at = pm_token_at(client, token);
	*at = (pm_token){.slot = slot, .store = store, .kind = kind};
	pm_store_relaxed(&client->tokens.live, client->tokens.live + 1);
	return token;
}

static void drop_lease(pm_client *client, uint32_t slot, uint32_t mapping) {
	if (pm_mapping_release(client, slot, mapping) && pm_lease_drop(client, slot))
		pm_update_retention(client, slot);
}

static void drop_handle(pm_client *client, uint32_t slot) {
	if (pm_handle_drop(client, slot))
		pm_update_retention(client, slot);
}

void pm_token_retire(pm_client *client, uint32_t token) {
	pm_token *at = pm_token_at(client, token);
	at->slot = 0;
	if (at->viewed == 0)
		/* atomic, because closing a store reads `live` without the lock */
		pm_store_relaxed(&client->tokens.live, client->tokens.live - 1);
}

void pm_token_keep_view(pm_client *client, uint32_t token) {
	pm_token *at = pm_token_at(client, token);
	at->viewed = at->slot;
	bool oversize = pm_oversize(client, pm_entry_at(client, at->slot));
	if (!oversize && pm_mapping_acquire_draft(client, at->slot, &at->count)) {
		at->flags |= PM_TOKEN_WRITABLE;
	} else if (!oversize) {
		at->count = PM_MAPPING_FIXED;
		pm_lease_add_fixed(client, at->slot);
		return;
	}
	pm_lease_add(client, at->viewed, 1);
}

int32_t pm_token_protect(const pm_client *client, uint32_t token) {
	pm_token *at = pm_token_at(client, token);
	if ((at->flags & PM_TOKEN_WRITABLE) == 0)
		return 0;
	int error = pm_mapping_protect(client, at->viewed, at->count);
	if (error != 0)
		return pm_fail(PLASMID_E_NO_MEMORY, "the draft's pages can't be made read-only: %s", strerror(error));
	at->flags &= (uint8_t)~PM_TOKEN_WRITABLE;
	return 0;
}

/* Called after the deallocator of a draft's view has run, when the bytes can no longer be written. */
static void end_view(pm_client *client, uint32_t token) {
	pm_token *at = pm_token_at(client, token);
	uint32_t slot = at->viewed;
	if (slot == 0)
		return;
	bool is_protected = pm_load(&client->refused) == 0 && pm_token_protect(client, token) == 0;
	at->viewed = 0;
	if (at->slot == 0)
		pm_store_relaxed(&client->tokens.live, client->tokens.live - 1);
	if (is_protected) /* if the pages are still writable, keep the lease so that no other object is placed in them */
		drop_lease(client, slot, at->count);
}

static void free_memory(pm_token *at) {
	if (at->kind == PM_TOKEN_GROUP)
		free(at->group);
	else if (at->kind == PM_TOKEN_COPY)
		pm_private_copy_drop(at->copy);
	at->group = NULL;
}

/* Prefetches the memory that ending a handle will use, because the objects may be anywhere in the table. */
static void prefetch_drop(const pm_client *client, uint32_t slot) {
	const char *entry = (const char *)pm_entry_at(client, slot);
	pm_prefetch_write(entry);
	pm_prefetch_write(entry + 64);
	pm_prefetch_read(pm_handles_at(client, slot));
	pm_prefetch_write(&client->held.handles[slot]);
}

/* Drops one handle on each object of a group. An object's entry is prefetched only if this is the process's last handle
 * on it, because other drops just decrement a count. */
static void drop_group(pm_client *client, const uint32_t *slots, uint32_t count) {
	for (uint32_t i = 0; i < count; i++)
		pm_prefetch_write(&client->held.handles[slots[i]]);
	for (uint32_t i = 0; i < count; i++)
		if (client->held.handles[slots[i]] == 1)
			prefetch_drop(client, slots[i]);
	for (uint32_t i = 0; i < count; i++)
		drop_handle(client, slots[i]);
}

void pm_token_end(pm_client *client, uint32_t token) {
	pm_token *at = pm_token_at(client, token);
	uint32_t slot = at->slot;
	if (slot == 0)
		return;
	pm_token_retire(client, token);
	if (pm_load(&client->refused) != 0) {
		free_memory(at);
		return; /* the store is gone, so nothing can be released in it */
	}
	switch (at->kind) {
	case PM_TOKEN_LEASE:
		drop_lease(client, slot, at->count);
		break;
	case PM_TOKEN_HANDLE:
		drop_handle(client, slot);
		break;
	case PM_TOKEN_UNDO:
		if (pm_state_of(pm_entry_at(client, slot)) == PLASMID_CREATED)
			pm_retire(client, slot, PLASMID_GONE);
		drop_handle(client, slot);
		break;
	case PM_TOKEN_GROUP:
		drop_group(client, at->group, at->count);
		free_memory(at);
		break;
	case PM_TOKEN_COPY:
		free_memory(at);
		break;
	case PM_TOKEN_PREALLOCATION:
		/* Another client may have revoked the entry, and the slot may have another object. */
		if (pm_word_version(pm_load(&pm_entry_at(client, slot)->word)) == at->count)
			pm_preallocation_revoke(client, slot);
		break;
	case PM_TOKEN_SUBSCRIPTION:
		pm_subscription_end(at->subscriber, slot);
		break;
	case PM_TOKEN_DRAFT:
		/* The draft was abandoned: sealing or aborting it would have ended the token already. */
		pm_draft_end(client, slot, at->promised);
		break;
	}
}

void pm_token_end_unconfirmed(pm_client *client, uint32_t token) {
	const pm_token *at = pm_token_at(client, token);
	bool is_view = at->kind == PM_TOKEN_LEASE || at->kind == PM_TOKEN_COPY || at->viewed != 0;
	/* The application has seen the first buffer of a shared token, so that must have been released. */
	if (!is_view || at->buffered == PM_TOKEN_CONFIRMED || pm_load(&at->shares) != 0)
		return;
	end_view(client, token);
	pm_token_end(client, token);
}

static void mark_free(pm_token *at, uint32_t next) {
	PM_ASSERT(at->slot == 0 && at->viewed == 0 && at->kind != PM_TOKEN_FREE);
	at->kind = PM_TOKEN_FREE;
	at->next = next;
}

void pm_token_recycle(pm_client *client, uint32_t token) {
	mark_free(pm_token_at(client, token), client->tokens.free);
	if (client->tokens.free == 0)
		client->tokens.free_tail = token;
	client->tokens.free = token;
}

/* Like pm_token_recycle, but appends to the free list. The garbage collector releases thousands of tokens, roughly in
 * reverse allocation order. Reusing them in that order keeps neighbors together, which the CPU's prefetcher exploits.
 * Prepending would shuffle them more with each collection, because allocations alternate with batches of releases. */
static void recycle_last(pm_client *client, uint32_t token) {
	mark_free(pm_token_at(client, token), 0);
	if (client->tokens.free == 0)
		client->tokens.free = token;
	else
		pm_token_at(client, client->tokens.free_tail)->next = token;
	client->tokens.free_tail = token;
}

static int32_t drop(pm_client *client, const void *arguments) {
	const uint32_t token = *(const uint32_t *)arguments;
	pm_token_end(client, token);
	pm_token_recycle(client, token);
	return 0;
}

void pm_token_drop(pm_client *client, uint32_t token, bool locked) {
	if (locked)
		drop(client, &token);
	else if (pm_load(&client->refused) != 0)
		pm_token_released(client, token); /* the lock will never be taken again */
	else
		pm_postpone(client, drop, &token, sizeof token);
}

/* Prefetches the memory needed to end a token. It was last used before a garbage collection, so it is rarely cached. */
static void prefetch_end(const pm_client *client, uint32_t token) {
	const pm_token *at = pm_token_at(client, token);
	if (at->kind == PM_TOKEN_GROUP)
		pm_prefetch_read(at->group);
	else
		prefetch_drop(client, at->slot);
}

/* Prefetches for the first tokens to drain. Returns the token after them, or 0. */
static uint32_t prefetch_first(const pm_client *client) {
	uint32_t token = client->tokens.draining;
	for (uint32_t i = 0; i < DRAIN_AHEAD && token != 0; i++, token = pm_token_at(client, token)->next)
		prefetch_end(client, token);
	return token;
}

/* Prefetches the heap node of the object a few tokens after `token`, in case that object is removed. Its entry has been
 * prefetched by now. */
static void prefetch_node(const pm_client *client, uint32_t token) {
	for (uint32_t i = 0; i < DRAIN_AHEAD / 2 && token != 0; i++)
		token = pm_token_at(client, token)->next;
	if (token == 0)
		return;
	const pm_token *at = pm_token_at(client, token);
	/* This reads the segment, which may be gone if the token has ended or the client was refused. */
	if (at->kind == PM_TOKEN_HANDLE && at->slot != 0 && pm_load(&client->refused) == 0)
		pm_prefetch_write(&client->nodes[pm_entry_at(client, at->slot)->node]);
}

/* Takes all released tokens off their stack and returns them as a list in release order. That way, the object released
 * first becomes the least recently used. */
static uint32_t take_released(pm_client *client) {
	uint32_t token = pm_exchange(&client->tokens.released, 0), reversed = 0;
	while (token != 0) {
		pm_token *at = pm_token_at(client, token);
		uint32_t next = at->next;
		at->next = reversed;
		reversed = token;
		token = next;
	}
	return reversed;
}

/* Ends and recycles a released token. Returns the number of handles, leases and drafts dropped, at least 1. */
static uint32_t end_released(pm_client *client, uint32_t token) {
	const pm_token *at = pm_token_at(client, token);
	uint32_t ended = at->kind == PM_TOKEN_GROUP && at->slot != 0 ? at->count : 1;
	end_view(client, token);
	pm_token_end(client, token);
	recycle_last(client, token);
	return ended;
}

uint32_t pm_drain_released(pm_client *client, uint32_t limit) {
	uint32_t done = 0, ahead = prefetch_first(client);
	while (done < limit) {
		if (client->tokens.draining == 0) {
			if (pm_load_relaxed(&client->tokens.released) == 0)
				break;
			pm_store_relaxed(&client->tokens.draining, take_released(client));
			/* Another thread may have postponed a release since the lock was taken, and it may need one of these tokens. */
			if (pm_has_postponed(client))
				pm_release_queue_run(client);
			ahead = prefetch_first(client);
		}
		if (ahead != 0) {
			prefetch_end(client, ahead);
			ahead = pm_token_at(client, ahead)->next;
		}
		uint32_t token = client->tokens.draining;
		prefetch_node(client, token);
		pm_store_relaxed(&client->tokens.draining, pm_token_at(client, token)->next);
		done += end_released(client, token);
	}
	return done;
}

int32_t pm_token_release(pm_client *client, const void *token) {
	end_released(client, *(const uint32_t *)token);
	return 0;
}

uint32_t pm_released_first(pm_client *client) {
	if (client->tokens.draining == 0 && pm_load_relaxed(&client->tokens.released) != 0) {
		pm_store_relaxed(&client->tokens.draining, take_released(client));
		pm_store_relaxed(&client->tokens.lane_batches, client->tokens.lane_batches + 1);
	}
	return client->tokens.draining;
}

void pm_released_recycle_first(pm_client *client) {
	uint32_t token = client->tokens.draining, next = pm_token_at(client, token)->next;
	pm_store_relaxed(&client->tokens.draining, next);
	recycle_last(client, token);
	if (next == 0)
		return;
	prefetch_end(client, next);
	pm_prefetch_write(pm_token_at(client, pm_token_at(client, next)->next));
}

/* A bit of `unused_tokens` stands for a run of 64 tokens, and for every 4,096th run after it. */
#define UNUSED_RUN 64u
#define UNUSED_BITS 4096u

void pm_token_end_use(pm_client *client, uint32_t token) {
	const uint32_t bit = token / UNUSED_RUN % UNUSED_BITS;
	pm_store_relaxed(&pm_token_at(client, token)->ended_use, 1);
	pm_or(&client->unused_tokens[bit / 64], 1ull << bit % 64);
}

typedef struct slot_list {
	uint32_t *slots;
	uint32_t count, capacity;
} slot_list;

/* Appends the slots of the unused views that a bit stands for. Returns false if there are none. */
static bool list_unused(const pm_client *client, uint32_t bit, slot_list *list) {
	bool has_any = false;
	for (uint32_t run = bit * UNUSED_RUN; run < client->tokens.high; run += UNUSED_BITS * UNUSED_RUN) {
		for (uint32_t token = run == 0 ? 1 : run; token < run + UNUSED_RUN && token < client->tokens.high; token++) {
			const pm_token *at = pm_token_at(client, token);
			const uint32_t slot = at->kind == PM_TOKEN_LEASE ? at->slot : at->kind == PM_TOKEN_DRAFT ? at->viewed : 0;
			if (slot == 0 || pm_load_relaxed(&at->ended_use) == 0)
				continue;
			has_any = true;
			if (list->count == list->capacity) {
				uint32_t *slots = realloc(list->slots, (2 * (size_t)list->capacity + UNUSED_RUN) * sizeof *slots);
				if (slots == NULL)
					return true;
				*list = (slot_list){slots, list->count, 2 * list->capacity + UNUSED_RUN};
			}
			list->slots[list->count++] = slot;
		}
	}
	return has_any;
}

static int compare_slots(const void *a, const void *b) {
	const uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
	return (x > y) - (x < y);
}

/* The count is computed on demand, because maintaining it would require the lock whenever a view is released. */
uint32_t pm_unused_objects(pm_client *client) {
	slot_list list = {0};
	for (uint32_t word = 0; word < UNUSED_BITS / 64; word++) {
		uint64_t *filter = &client->unused_tokens[word];
		for (uint64_t left = pm_load(filter) == 0 ? 0 : pm_exchange(filter, 0); left != 0; left &= left - 1)
			if (list_unused(client, word * 64 + (uint32_t)__builtin_ctzll(left), &list))
				pm_or(filter, left & -left);
	}
	if (list.slots == NULL)
		return 0;
	qsort(list.slots, list.count, sizeof *list.slots, compare_slots);
	uint32_t objects = 0;
	for (uint32_t i = 0, views = 0; i < list.count; i++) {
		views = i > 0 && list.slots[i] == list.slots[i - 1] ? views + 1 : 1;
		objects += views == client->held.leases[list.slots[i]];
	}
	free(list.slots);
	return objects;
}

bool pm_tokens_free(pm_client *client) {
	for (uint32_t token = 1; token < client->tokens.high; token++)
		if (pm_token_at(client, token)->kind != PM_TOKEN_FREE)
			return false;
	client->tokens.high = 1;
	client->tokens.free = 0;
	for (uint32_t i = 0; i < PM_TOKEN_CHUNKS; i++) {
		if (client->tokens.chunks[i] != NULL)
			pm_memory_free(client->tokens.chunks[i], CHUNK_BYTES);
		client->tokens.chunks[i] = NULL;
	}
	return true;
}
