/* draft.c - builds objects in place: create, write into the view, seal or abort. */
#include <string.h>

#include "base/failpoint.h"
#include "object/lifecycle/create.h"
#include "base/error.h"
#include "object/lifecycle/lifecycle.h"
#include "object/table/name_index.h"
#include "object/table/payload_sum.h"
#include "object/lifecycle/promise.h"
#include "object/holders/holder_bits.h"
#include "object/holders/inherited_pins.h"
#include "segment/lock/lock.h"
#include "segment/pages/map_for_write.h"
#include "platform/cpu/atomic.h"
#include "object/table/object_table.h"
#include "spill/write/evict_to_disk.h"
#include "spill/write/oversize.h"
#include "api/store.h"
#include "object/holders/token.h"
#include "segment/views/view_mapping.h"

#define COPY_LOCKED_BYTES 4096u /* up to this size, copying under the lock is cheaper than unlocking for it */
#define FULFILLED_PER_LOCK 64u

/* Prefaults the written pages of a draft that the caller will fill, in the mapping that the caller gets. */
static void map_for_caller(pm_client *client, const pm_token *at, pm_destination *destination) {
	destination->to = pm_mapping_payload(client, at->slot, at->count);
	if (at->count != PM_MAPPING_FIXED)
		pm_map_present(destination->to, destination->cold);
	else if (!pm_seems_mapped_for_write(client, destination->at, destination->cold))
		pm_map_for_write(client, destination->at, destination->cold);
}

/* Copies the item's in-band bytes and buffers into the draft. A buffer without a source address is left for the caller
 * to fill; *view is set to the first such buffer. Aborts the draft on failure. */
static int32_t write(pm_client *client, uint32_t token, const plasmid_item *item, uint8_t **view) {
	pm_token *at = pm_token_at(client, token);
	if (item->reference_count > 0)
		pm_create_write_references(client, at->slot, item);
	if (!pm_oversize(client, pm_entry_at(client, at->slot))) {
		pm_destination destination = pm_destination_of(client, at->slot);
		if (at->buffered)
			map_for_caller(client, at, &destination);
		if ((item->flags & PLASMID_ITEM_RAW) != 0)
			pm_object_write_table(item, *view = destination.to);
		else
			*view = pm_object_write(item, &destination, (item->flags & PLASMID_ITEM_ZERO) != 0);
		return 0;
	}
	int32_t r = pm_oversize_draft(client, at->slot, item, view, &at->count);
	if (r == 0)
		return 0;
	if (pm_run_or_postpone(client, pm_token_release, &token, sizeof token) < 0)
		pm_token_released(client, token);
	return r;
}

/* Recycles the token of a draft that could not be created. */
static int32_t cancel_token(pm_client *client, const void *arguments) {
	const uint32_t token = *(const uint32_t *)arguments;
	pm_token_retire(client, token);
	pm_token_recycle(client, token);
	return 0;
}

/* Creates a draft and returns its token. The token is allocated before the object, so that running out of memory cannot
 * leave an object that no token refers to. */
static int32_t create(plasmid_store *store, plasmid_item *item) {
	pm_client *client = store->client;
	pm_object_layout layout;
	bool locked = true;
	uint32_t slot;
	bool promised = (item->flags & PLASMID_ITEM_REMOTE) != 0;
	int32_t r = pm_object_layout_of(client, item, &layout);
	if (r == 0)
		r = pm_enter_call(store);
	if (r != 0)
		return r;
	uint32_t token = pm_token_take(client, PM_TOKEN_DRAFT, 0, store->index);
	r = token == 0 ? pm_fail(PLASMID_E_NO_MEMORY, "no memory for a draft")
	    : promised ? pm_create_promised_item(client, item, &layout, &slot, &locked)
	               : pm_create_item(client, item, &layout, &slot, &locked);
	if (r != 0) {
		if (token != 0 && !locked)
			pm_postpone(client, cancel_token, &token, sizeof token);
		if (token != 0 && locked)
			cancel_token(client, &token);
		if (locked)
			pm_exit_call(store);
		return r;
	}
	pm_token *at = pm_token_at(client, token);
	at->slot = slot;
	at->flags = (uint8_t)item->flags;
	at->promised = promised ? pm_load(&pm_entry_at(client, slot)->word) : 0;
	at->buffered = pm_item_has_reserved_buffer(item);
	if (at->buffered)
		pm_token_keep_view(client, token);
	item->token = token;
	pm_ref_of(client, slot, &item->ref);
	pm_exit_call(store);

	uint8_t *view;
	r = write(client, token, item, &view);
	if (r != 0)
		return r;
	PM_ASSERT(at->buffered == (view != NULL));
	item->room = (uint64_t)(uintptr_t)view;
	item->context = view != NULL ? pm_context(client, token) : 0;
	item->status = 0;
	return (int32_t)token;
}

PLASMID_API int32_t plasmid_create(plasmid_store *store, plasmid_item *item) {
	int32_t r = create(store, item);
	/* SPILL_LIMIT means that the object is too large for the heap, and that its file would exceed the disk limit. Free
	 * disk space by dropping the disk copies of objects that are also in memory, then retry. */
	if (r == PLASMID_E_SPILL_LIMIT && pm_spill_drop_copies(store->client) >= 0)
		r = create(store, item);
	for (uint32_t tried = 1; r == PLASMID_E_SPILL && pm_oversize_may_retry(store->client, tried); tried++)
		r = create(store, item);
	return r;
}

/* Sets *at to the token with the number `draft`. Errors: NOT_DRAFT, ALREADY_SEALED. Requires the lock. */
static int32_t draft_of(plasmid_store *store, uint32_t draft, pm_token **at) {
	pm_client *client = store->client;
	if (draft == 0 || draft >= client->tokens.high)
		return pm_fail(PLASMID_E_NOT_DRAFT, "%u is not a token", draft);
	*at = pm_token_at(client, draft);
	if ((*at)->kind != PM_TOKEN_DRAFT || (*at)->store != store->index)
		return pm_fail(PLASMID_E_NOT_DRAFT, "token %u is not a draft of this store", draft);
	if ((*at)->slot == 0)
		return pm_fail(PLASMID_E_ALREADY_SEALED, "the draft was sealed or aborted");
	return 0;
}

PLASMID_API int32_t plasmid_attach_buffer(plasmid_store *store, uint32_t draft) {
	if (draft == 0 || draft >= pm_load_relaxed(&store->client->tokens.high))
		return pm_fail(PLASMID_E_NOT_DRAFT, "%u is not a token", draft);
	pm_token *at = pm_token_at(store->client, draft);
	if (at->kind != PM_TOKEN_DRAFT)
		return pm_fail(PLASMID_E_NOT_DRAFT, "token %u is not a draft", draft);
	pm_store(&at->buffered, PM_TOKEN_BUFFERED);
	return 0;
}

PLASMID_API int32_t plasmid_is_protected_at_seal(plasmid_store *store, uint32_t draft) {
	if (draft == 0 || draft >= pm_load_relaxed(&store->client->tokens.high))
		return 0;
	const pm_token *at = pm_token_at(store->client, draft);
	return at->kind == PM_TOKEN_DRAFT && at->count != PM_MAPPING_FIXED;
}

/* Invalidates the draft's token. If the draft has a view, the token's number can be reused only after the view's
 * deallocator has run. */
static void retire(pm_client *client, uint32_t draft, pm_token *at) {
	pm_token_retire(client, draft);
	if (!at->buffered)
		pm_token_recycle(client, draft);
}

/* Returns FREED or LOST if the draft is for a promised object that another process has removed in the meantime, else
 * 0. */
static int32_t check_promised(const pm_client *client, const pm_token *at) {
	const pm_entry *entry = pm_entry_at(client, at->slot);
	if (at->promised == 0 || pm_load(&entry->word) == at->promised)
		return 0;
	int32_t r = pm_state_of(entry) == PLASMID_FREED ? PLASMID_E_FREED : PLASMID_E_LOST;
	return pm_fail(r, "the promised object was freed or lost before it was sealed");
}

/* Finishes the file of a draft that is too large for the heap: computes its checksum and renames it. Releases the lock
 * during that work. */
static int32_t close_oversize(plasmid_store *store, uint32_t draft, pm_token **at, bool *locked) {
	pm_client *client = store->client;
	uint32_t slot = (*at)->slot;
	pm_name_lookup lookup;
	int32_t r = pm_create_may_commit(client, slot, (*at)->flags, &lookup);
	if (r != 0)
		return r;
	pm_exit_call(store);
	r = pm_oversize_close(client, slot);
	int32_t taken = pm_relock(client);
	*locked = taken == 0;
	if (taken != 0 || r != 0)
		return taken != 0 ? taken : r;
	return draft_of(store, draft, at);
}

/* Makes the draft's pages read-only before other processes can read them. If the caller is about to seal the draft
 * (`sealed`), also computes its checksum. Needs no lock, because only the thread that created a draft uses it. */
static int32_t protect(const plasmid_store *store, uint32_t draft, bool sealed) {
	if (draft == 0 || draft >= pm_load_relaxed(&store->client->tokens.high) || pm_usable(store) != 0)
		return 0; /* the caller reports the error */
	const pm_token *at = pm_token_at(store->client, draft);
	bool ours = at->kind == PM_TOKEN_DRAFT && at->store == store->index && at->slot != 0;
	int32_t r = ours ? pm_token_protect(store->client, draft) : 0;
	if (ours && sealed && r == 0)
		pm_sum_write_if_wanted(store->client, at->slot);
	return r;
}

/* Releases the draft's lease after a promised object was sealed. If the object is a copy of another node's object, also
 * adds it to the list of copies that can be dropped to free space. */
static void end_promised(pm_client *client, uint32_t slot) {
	if (pm_promise_is_copy(client, slot) && pm_state_of(pm_entry_at(client, slot)) == PLASMID_SEALED)
		pm_promise_list(client, slot, PM_PROMISE_COPIES);
	pm_draft_lease_end(client, slot);
}

PLASMID_API int32_t plasmid_seal(plasmid_store *store, uint32_t draft) {
	/* A condition set by plasmid_put_if applies to this call only, even if the call fails. */
	const bool conditional = store->condition.given;
	store->condition.given = false;
	pm_client *client = store->client;
	pm_token *at;
	pm_name_lookup lookup;
	bool locked = true;
	int32_t r = protect(store, draft, true);
	if (r == 0)
		r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = draft_of(store, draft, &at);
	if (r == 0 && pm_oversize(client, pm_entry_at(client, at->slot)))
		r = close_oversize(store, draft, &at, &locked);
	if (!locked)
		return r;
	if (r == 0)
		r = check_promised(client, at);
	if (r == 0)
		r = pm_retain_children(client, at->slot, &locked);
	if (!locked)
		return r;
	if (r == 0)
		r = pm_create_may_commit(client, at->slot, at->flags, &lookup);
	if (r == 0 && conditional) {
		const pm_entry *entry = pm_entry_at(client, at->slot);
		r = pm_check_put_condition(store, pm_name_of(client, entry), entry->name_bytes);
	}
	if (r == 0) {
		uint32_t slot = at->slot;
		uint32_t token = pm_token_take(client, PM_TOKEN_HANDLE, slot, store->index);
		if (token == 0) {
			r = pm_fail(PLASMID_E_NO_MEMORY, "no memory for a handle");
		} else {
			pm_handle_add(client, slot);
			if (pm_oversize(client, pm_entry_at(client, slot)))
				pm_oversize_finish(client, slot);
			if (conditional && store->condition.updates)
				pm_inherit_pins(client, slot, lookup.replaces);
			pm_create_commit(client, slot, &lookup);
			if (at->promised != 0)
				end_promised(client, slot);
			retire(client, draft, at);
			pm_ref_of(client, slot, &store->exchange->ref);
			r = (int32_t)token;
		}
	}
	pm_exit_call(store);
	return r;
}

/* Writes and seals a small promised object. Requires the lock. Sets *locked to false if it released the lock and could
 * not take it again. */
static int32_t fulfil(pm_client *client, const plasmid_ref *ref, const uint8_t *from, uint32_t bytes, bool *locked) {
	if (bytes > COPY_LOCKED_BYTES)
		return pm_fail(PLASMID_E_INVALID, "a promised object of %u bytes needs a draft", bytes);
	const plasmid_item item = {
			.ref = *ref, .inband = (uint64_t)(uintptr_t)from, .inband_bytes = bytes, .flags = PLASMID_ITEM_REMOTE};
	const pm_name_lookup nameless = {0};
	pm_object_layout layout;
	uint32_t found;
	int32_t r = pm_object_layout_of(client, &item, &layout);
	if (r == 0)
		r = pm_create_promised(client, &item, &layout, 0, &found, locked);
	if (r != 0)
		return r;
	memcpy(pm_payload_writable(client, pm_entry_at(client, found)), from, bytes);
	pm_sum_write_if_wanted(client, found);
	pm_create_commit(client, found, &nameless);
	end_promised(client, found);
	return 0;
}

PLASMID_API int32_t plasmid_fulfil(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                   uint32_t bytes) {
	const plasmid_ref ref = {.slot = slot, .id = {a, b, c, d}};
	bool locked = true;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = fulfil(store->client, &ref, store->exchange->data, bytes, &locked);
	if (locked)
		pm_exit_call(store);
	return r;
}

PLASMID_API int32_t plasmid_fulfil_many(plasmid_store *store, const plasmid_ref *refs, const int32_t *lengths,
                                        const uint8_t *payload, uint32_t count, int32_t *codes) {
	for (uint32_t i = 0; i < count; i++)
		codes[i] = PLASMID_E_NOT_SEALED;
	bool locked = true;
	int32_t r = pm_enter_call(store);
	for (uint32_t i = 0; r == 0 && i < count; i++) {
		if (lengths[i] < 0)
			continue;
		codes[i] = fulfil(store->client, &refs[i], payload, (uint32_t)lengths[i], &locked);
		payload += lengths[i];
		if (!locked)
			r = codes[i];
		else if (i % FULFILLED_PER_LOCK == FULFILLED_PER_LOCK - 1)
			r = pm_lock_yield(store->client);
	}
	if (r == 0)
		pm_exit_call(store);
	return r;
}

typedef struct abort_call {
	plasmid_store *store;
	uint32_t draft;
} abort_call;

static int32_t abort_draft(pm_client *client, const void *arguments) {
	const abort_call *call = arguments;
	pm_token *at;
	int32_t r = draft_of(call->store, call->draft, &at);
	if (r != 0)
		return r;
	uint32_t slot = at->slot;
	uint64_t promised = at->promised;
	retire(client, call->draft, at);
	pm_draft_end(client, slot, promised);
	return 0;
}

PLASMID_API int32_t plasmid_abort(plasmid_store *store, uint32_t draft) {
	const abort_call call = {.store = store, .draft = draft};
	int32_t r = protect(store, draft, false);
	return r != 0 ? r : pm_release_call(store, abort_draft, &call, sizeof call);
}
