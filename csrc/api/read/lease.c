/* lease.c - reads objects in place, under a lease. Used for large objects and for objects that contain refs. */
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "object/space/private_copy.h"
#include "base/failpoint.h"
#include "segment/layout/entry.h"
#include "base/error.h"
#include "object/lifecycle/lifecycle.h"
#include "process/notifier.h"
#include "object/holders/holder_bits.h"
#include "segment/lock/lock.h"
#include "object/table/lookup.h"
#include "object/eviction/policy.h"
#include "object/table/spill_location.h"
#include "object/space/privatize.h"
#include "object/lifecycle/promise.h"
#include "object/table/object_table.h"
#include "spill/read/read_private.h"
#include "spill/write/oversize.h"
#include "api/store.h"
#include "object/holders/token.h"
#include "segment/client/registry.h"
#include "segment/views/copy_on_write.h"
#include "segment/views/view_mapping.h"
#include "platform/cpu/prefetch.h"

#define MIN_PREFAULT_BYTES (32u << 20) /* objects of at least this size are prefaulted for their reader */
#define MIN_GROUPS 16u                 /* with up to this many refs, each gets its own handle token */
#define MAX_GROUP_REFS 64u             /* maximum number of refs that share one handle token */
#define GROUP_BYTES (64u << 10)        /* maximum total size of the objects that share one handle token */
#define PREFETCH_AHEAD 32u             /* how many refs ahead of the current one to prefetch */
#define REFS_PER_SECTION 8192u         /* refs processed before letting other threads take the lock */

/* The memory that an object's views point to. If both fields are 0, the views point into the heap. */
typedef struct view_source {
	uint32_t mapping; /* a mapping that the caller has leased, or PM_MAPPING_FIXED */
	pm_private_copy *copy;
} view_source;

/* Which spilled objects a call may lease. */
enum spilled_policy {
	NONBLOCKING, /* only objects too large for the heap, and only if their file is already mapped */
	OVERSIZE,    /* only objects too large for the heap, which are read from their file */
	ANY          /* all objects; those that cannot be read in place are copied to private memory */
};

/* Grows *rows to at least `bytes`. The memory belongs to the store and is valid until its next call. */
static int32_t grow_rows(void **rows, uint64_t *have, uint64_t bytes) {
	if (*have >= bytes)
		return 0;
	void *more = realloc(*rows, bytes);
	if (more == NULL)
		return pm_fail(PLASMID_E_NO_MEMORY, "no memory for the rows of an object");
	*rows = more;
	*have = bytes;
	return 0;
}

static int32_t fail_no_view(void) {
	return pm_fail(PLASMID_E_NO_VIEW, "cannot map another view: release some, because this process has too many");
}

/* Returns true if a read of the object needs addresses of its own. In-band bytes are only ever decoded. */
static bool is_separate(const plasmid_store *store, uint32_t slot) {
	return store->separates && pm_entry_at(store->client, slot)->buffers != 0 && pm_load(&store->client->views.trap) == 0;
}

/* Registers one more view of the object and returns its payload address, or NULL if out of memory or mappings. */
static const uint8_t *add_view(pm_client *client, uint32_t slot, const view_source *source, pm_token *at) {
	if (source->copy != NULL) {
		at->copy = pm_private_copy_share(source->copy);
		return source->copy->payload;
	}
	if (source->mapping == PM_MAPPING_FIXED) {
		at->count = PM_MAPPING_FIXED;
		pm_lease_add_fixed(client, slot);
		return pm_mapping_payload(client, slot, PM_MAPPING_FIXED);
	}
	const uint8_t *payload = source->mapping != 0 ? pm_mapping_retain(at->count = source->mapping)
	                                              : pm_mapping_acquire(client, slot, &at->count);
	if (payload != NULL)
		pm_lease_add(client, slot, 1);
	return payload;
}

/* Takes the token for one view. The token holds a lease on the object, or a reference to its private copy if `source`
 * has one. Sets *token, and sets *payload to the address of the object's first byte. */
static int32_t lease_view(plasmid_store *store, uint32_t slot, const view_source *source, const uint8_t **payload,
                          uint32_t *token) {
	pm_client *client = store->client;
	*token = pm_token_take(client, source->copy != NULL ? PM_TOKEN_COPY : PM_TOKEN_LEASE, slot, store->index);
	if (*token == 0)
		return pm_fail(PLASMID_E_NO_MEMORY, "no memory for a lease");
	*payload = add_view(client, slot, source, pm_token_at(client, *token));
	if (*payload != NULL)
		return 0;
	pm_token_retire(client, *token);
	pm_token_recycle(client, *token);
	*token = 0;
	return fail_no_view();
}

/* Takes a lease for each non-empty buffer. */
static int32_t lease_buffers(plasmid_store *store, uint32_t slot, const view_source *source, const uint8_t *from) {
	pm_client *client = store->client;
	const pm_entry *entry = pm_entry_at(client, slot);
	const pm_buffer *table = (const pm_buffer *)(from + pm_table_at(entry->inband));
	plasmid_buffer_row *rows = store->rows;
	for (uint32_t i = 0; i < entry->buffers; i++) {
		const uint8_t *payload;
		uint32_t token;
		rows[i].bytes = table[i].bytes;
		if (table[i].bytes == 0)
			continue;
		if (table[i].offset > entry->bytes || table[i].bytes > entry->bytes - table[i].offset)
			return pm_fail(PLASMID_E_CORRUPT, "buffer %u of the object in slot %u lies outside of it", i, slot);
		int32_t r = lease_view(store, slot, source, &payload, &token);
		if (r != 0)
			return r;
		rows[i].address = (uint64_t)(uintptr_t)(payload + table[i].offset);
		rows[i].context = pm_context(client, token);
	}
	return 0;
}

/* Returns how many groups to divide a value's refs into; the refs of a group share one handle token. Groups are few,
 * because the binding must allocate a buffer for each token. The result never decreases as `references` grows. */
static uint32_t group_count(uint32_t references) {
	uint32_t min = references < MIN_GROUPS ? references : MIN_GROUPS;
	uint32_t count = (references + MAX_GROUP_REFS - 1) / MAX_GROUP_REFS;
	return count < min ? min : count;
}

/* Takes a handle on each of the objects in `members`, and returns one token for all of them, or 0 if out of memory. */
static uint32_t retain_group(plasmid_store *store, const uint32_t *members, uint32_t count) {
	pm_client *client = store->client;
	uint32_t token = pm_token_take(client, count == 1 ? PM_TOKEN_HANDLE : PM_TOKEN_GROUP, members[0], store->index);
	if (token != 0 && count > 1) {
		uint32_t *group = malloc(count * sizeof *group);
		if (group == NULL) {
			pm_token_retire(client, token);
			pm_token_recycle(client, token);
			return 0;
		}
		memcpy(group, members, count * sizeof *group);
		pm_token_at(client, token)->group = group;
		pm_token_at(client, token)->count = count;
	}
	for (uint32_t i = 0; token != 0 && i < count; i++)
		pm_handle_add(client, members[i]);
	return token;
}

/* Prefetches the memory needed to take handles on upcoming refs, whose objects may be anywhere in the table. The CPU
 * can load only a few cache lines at once, so this skips an object's holder bits if this process already has a handle
 * on it. */
static inline void prefetch_handles(const pm_client *client, const pm_reference *references, uint32_t i, uint32_t count,
                                    uint32_t used) {
	if (i + PREFETCH_AHEAD < count) {
		uint32_t slot = references[i + PREFETCH_AHEAD].slot;
		pm_prefetch_read(pm_entry_at(client, slot));
		pm_prefetch_write(&client->held.handles[slot]);
	}
	if (i + PREFETCH_AHEAD / 2 < count) {
		uint32_t slot = references[i + PREFETCH_AHEAD / 2].slot;
		if (slot <= used && client->held.handles[slot] == 0)
			pm_prefetch_write(pm_handles_at(client, slot));
	}
}

/* Updates the eviction list after a read. A leased object leaves the list. An object that was read without a lease
 * becomes the most recently used. */
static void update_recency(pm_client *client, uint32_t slot) {
	if (!pm_evictable(pm_entry_at(client, slot)))
		return;
	pm_eviction_remove(client, slot);
	pm_update_retention(client, slot);
	if (pm_entry_at(client, slot)->promised)
		pm_promise_changed(client, slot);
}

/* State of the iteration that takes handles on an object's refs. */
typedef struct ref_walk {
	uint32_t slot;
	uint32_t rows; /* number of rows written */
	uint32_t members[MAX_GROUP_REFS], present, first, group;
	uint64_t bytes;
} ref_walk;

/* Takes the handles for the current group and starts a new one. */
static int32_t end_group(plasmid_store *store, ref_walk *walk) {
	if (walk->present == 0)
		return 0;
	uint32_t token = retain_group(store, walk->members, walk->present);
	if (token == 0)
		return pm_fail(PLASMID_E_NO_MEMORY, "no memory for handles");
	((plasmid_reference_row *)store->reference_rows)[walk->first].context = pm_context(store->client, token);
	walk->present = 0;
	walk->bytes = 0;
	walk->group++;
	return 0;
}

/* Takes handles on the next batch of the object's refs, starting at index walk->rows. A batch ends with the first group
 * that brings it to REFS_PER_SECTION refs. */
static int32_t retain_some(plasmid_store *store, ref_walk *walk) {
	pm_client *client = store->client;
	const pm_entry *entry = pm_entry_at(client, walk->slot);
	const pm_reference *references = (const pm_reference *)pm_trailer(client, entry);
	plasmid_reference_row *rows = store->reference_rows;
	uint32_t count = entry->references, groups = group_count(count), used = pm_slots_used(client), from = walk->rows;
	uint32_t part = (uint32_t)((uint64_t)from * groups / count), end = from;
	for (uint32_t i = from; i < count; i++) {
		prefetch_handles(client, references, i, count, used);
		uint32_t target = pm_reference_slot_within(client, &references[i], used);
		const pm_entry *object = pm_entry_at(client, target);
		uint32_t state = pm_state_of(object);
		bool here = target != 0 && (pm_state_sealed(state) || state == PLASMID_FREED || pm_entry_retainable(object));
		if (i == end || (here && walk->bytes + object->bytes > GROUP_BYTES)) {
			int32_t r = end_group(store, walk);
			if (r != 0 || i - from >= REFS_PER_SECTION)
				return r;
		}
		while (i == end)
			end = (uint32_t)((uint64_t)++part * count / groups);
		rows[i] = (plasmid_reference_row){.ref.slot = here ? target : 0, .group = walk->group};
		memcpy(rows[i].ref.id, references[i].id, sizeof references[i].id);
		walk->rows = i + 1;
		if (!here)
			continue;
		if (walk->present == 0)
			walk->first = i;
		walk->members[walk->present++] = target;
		walk->bytes += object->bytes;
	}
	return end_group(store, walk);
}

/* Lets other threads take the lock. Returns an error if the object was freed meanwhile. */
static int32_t yield_lock(pm_client *client, uint32_t slot, bool *locked) {
	pm_unlock(client);
	PM_FAILPOINT("lease:retaining");
	pm_lock_await_handoff(client);
	int32_t r = pm_relock(client);
	*locked = r == 0;
	uint32_t state = pm_state_of(pm_entry_at(client, slot));
	return r != 0 || pm_state_sealed(state) ? r : pm_state_code(state);
}

/* Takes handles on all of the object's refs in batches, and lets other threads take the lock between batches. A
 * temporary handle keeps the object in the store meanwhile. */
static int32_t retain_in_sections(plasmid_store *store, ref_walk *walk, bool *locked) {
	pm_client *client = store->client;
	uint32_t count = pm_entry_at(client, walk->slot)->references;
	uint32_t token = retain_group(store, &walk->slot, 1);
	if (token == 0)
		return pm_fail(PLASMID_E_NO_MEMORY, "no memory for a handle");
	update_recency(client, walk->slot);
	int32_t r = retain_some(store, walk);
	while (r == 0 && walk->rows < count) {
		r = yield_lock(client, walk->slot, locked);
		if (r == 0)
			r = retain_some(store, walk);
	}
	pm_token_drop(client, token, *locked);
	return r;
}

/* Takes a handle on each object that this object refers to, skipping those that no longer exist. If there are many
 * refs, adjacent ones share a token. */
static int32_t retain_references(plasmid_store *store, ref_walk *walk, bool *locked) {
	uint32_t count = pm_entry_at(store->client, walk->slot)->references;
	if (count == 0)
		return 0;
	return count <= REFS_PER_SECTION ? retain_some(store, walk) : retain_in_sections(store, walk, locked);
}

/* Releases the leases and handles that a failed call has already taken, because its caller never receives them. */
static void end_rows(plasmid_store *store, uint32_t buffers, uint32_t references, bool locked) {
	const plasmid_buffer_row *rows = store->rows;
	const plasmid_reference_row *reference_rows = store->reference_rows;
	for (uint32_t i = 0; i < buffers; i++)
		if (rows[i].context != 0)
			pm_token_drop(store->client, (uint32_t)rows[i].context, locked);
	for (uint32_t i = 0; i < references; i++)
		if (reference_rows[i].context != 0)
			pm_token_drop(store->client, (uint32_t)reference_rows[i].context, locked);
}

/* Leases the object's buffers, takes handles on its refs, and describes both in the exchange. The in-band bytes are
 * copied there if they fit, and leased otherwise. On failure, releases all that it took. */
static int32_t lease_locked(plasmid_store *store, uint32_t slot, const view_source *source, bool *locked) {
	pm_client *client = store->client;
	plasmid_exchange *exchange = store->exchange;
	const pm_entry *entry = pm_entry_at(client, slot);
	PM_VERIFY(pm_state_of(entry) == PLASMID_SEALED ? pm_entry_intact(client, entry)
	                                               : pm_disk_location_intact(client, slot));
	const bool must_copy = source->mapping == PM_MAPPING_FIXED;
	const uint8_t *from = source->copy != NULL                 ? source->copy->payload
	                      : source->mapping != 0 && !must_copy ? pm_mapping_address(source->mapping)
	                                                           : pm_payload(client, entry);
	int32_t r = grow_rows(&store->rows, &store->rows_bytes, entry->buffers * sizeof(plasmid_buffer_row));
	if (r == 0)
		r = grow_rows(&store->reference_rows, &store->reference_rows_bytes,
		              entry->references * sizeof(plasmid_reference_row));
	if (r != 0)
		return r;
	if (entry->buffers > 0)
		memset(store->rows, 0, entry->buffers * sizeof(plasmid_buffer_row));
	exchange->inband = entry->inband;
	exchange->buffers = entry->buffers;
	exchange->references = entry->references;
	exchange->rows = (uint64_t)(uintptr_t)store->rows;
	exchange->reference_rows = (uint64_t)(uintptr_t)store->reference_rows;
	exchange->must_copy = must_copy;
	exchange->inband_at = 0;
	exchange->inband_token = 0;
	if (entry->inband <= PLASMID_DATA_BYTES) {
		memcpy(exchange->data, from, entry->inband);
	} else {
		const uint8_t *payload;
		r = lease_view(store, slot, source, &payload, &exchange->inband_token);
		if (r != 0)
			return r;
		exchange->inband_at = (uint64_t)(uintptr_t)payload;
	}
	uint32_t buffers = entry->buffers;
	ref_walk walk = {.slot = slot};
	r = lease_buffers(store, slot, source, from);
	if (r == 0)
		r = retain_references(store, &walk, locked);
	if (r != 0) {
		end_rows(store, buffers, walk.rows, *locked);
		if (exchange->inband_token != 0)
			pm_token_drop(client, exchange->inband_token, *locked);
		return r;
	}
	update_recency(client, slot);
	return 0;
}

/* Takes a token that leases the object in a mapping that no other lease has. */
static int32_t lease_own_mapping(pm_client *client, uint32_t slot, uint32_t store, uint64_t read_bytes,
                                 uint32_t *token) {
	*token = pm_token_take(client, PM_TOKEN_LEASE, slot, store);
	if (*token == 0)
		return pm_fail(PLASMID_E_NO_MEMORY, "no memory for a lease");
	const uint32_t mapping = pm_mapping_open_own(client, slot, read_bytes);
	if (mapping == 0) {
		pm_token_retire(client, *token);
		pm_token_recycle(client, *token);
		return fail_no_view();
	}
	pm_token_at(client, *token)->count = mapping;
	pm_lease_add(client, slot, 1);
	return 0;
}

/* Leases the object in the mapping of `token`, and drops that token. */
static int32_t lease_through(plasmid_store *store, uint32_t slot, uint32_t token, bool *locked) {
	int32_t r = lease_locked(store, slot, &(view_source){.mapping = pm_token_at(store->client, token)->count}, locked);
	pm_token_drop(store->client, token, *locked);
	return r;
}

static int32_t lease_oversize(plasmid_store *store, uint32_t slot, bool *locked) {
	uint32_t token;
	int32_t r = pm_oversize_lease(store->client, slot, store->index, is_separate(store, slot), &token, locked);
	return r != 0 ? r : lease_through(store, slot, token, locked);
}

/* Leases an object in the heap whose ordinary addresses are in use, covered, or must not be written to. */
static int32_t lease_elsewhere(plasmid_store *store, uint32_t slot, bool *locked) {
	pm_client *client = store->client;
	const uint64_t bytes = pm_entry_at(client, slot)->bytes;
	const bool is_small = bytes < PLASMID_MAPPED_BYTES && (client->held.leases[slot] != 0 || pm_cow_is_at_limit(client));
	if (is_small || !pm_mapping_owns_pages(client, slot))
		return lease_locked(store, slot, &(view_source){.mapping = PM_MAPPING_FIXED}, locked);
	uint32_t token;
	int32_t r = lease_own_mapping(client, slot, store->index, bytes, &token);
	return r != 0 ? r : lease_through(store, slot, token, locked);
}

static int32_t lease_copy(plasmid_store *store, uint32_t slot, bool *locked) {
	pm_private_copy *copy;
	int32_t r = pm_spill_read_private(store->client, slot, &copy, locked);
	if (r != 0)
		return r;
	r = lease_locked(store, slot, &(view_source){.copy = copy}, locked);
	pm_private_copy_drop(copy);
	return r;
}

/* Leases an object that is only on disk. Returns SPILLED if `policy` requires the caller to restore it first. */
static int32_t lease_on_disk(plasmid_store *store, uint32_t slot, enum spilled_policy policy, bool *locked) {
	if (!pm_oversize(store->client, pm_entry_at(store->client, slot)))
		return policy == ANY ? lease_copy(store, slot, locked) : PLASMID_E_SPILLED;
	bool allowed = policy != NONBLOCKING || pm_mapping_shows(store->client, slot);
	return allowed ? lease_oversize(store, slot, locked) : PLASMID_E_SPILLED;
}

/* Leases an object in the heap. Sets *at and *bytes to the heap range to prefault for the reader. */
static int32_t lease_in_heap(plasmid_store *store, uint32_t slot, uint64_t *at, uint64_t *bytes, bool *locked) {
	pm_client *client = store->client;
	const pm_entry *entry = pm_entry_at(client, slot);
	if (client->held.leases[slot] == 0 && entry->bytes >= MIN_PREFAULT_BYTES) {
		*at = pm_to_bytes(client, entry->start);
		*bytes = entry->bytes;
	}
	int32_t r = is_separate(store, slot) && (pm_cow_is_at_limit(client) || !pm_heap_is_vacant(client, slot))
	                ? lease_elsewhere(store, slot, locked)
	                : lease_locked(store, slot, &(view_source){0}, locked);
	if (r == 0 && client->locations != NULL)
		pm_disk_location_touch(client, slot, pm_load(&entry->word));
	return r;
}

/* Copies an in-memory object, releasing the lock during the copy while a lease protects the bytes. */
static int32_t copy_out(pm_client *client, uint32_t slot, uint8_t *to, bool *locked) {
	const pm_entry *entry = pm_entry_at(client, slot);
	const uint8_t *payload = pm_payload(client, entry);
	uint64_t word = pm_load(&entry->word), bytes = entry->bytes;
	pm_lease_add_fixed(client, slot);
	update_recency(client, slot);
	pm_unlock(client);
	PM_FAILPOINT("lease:copying");
	memcpy(to, payload, bytes);
	int32_t r = pm_relock(client);
	*locked = r == 0;
	return r != 0 || pm_load(&entry->word) == word ? r : pm_state_code(pm_state_of(entry));
}

static int32_t lease_heap_copy(plasmid_store *store, uint32_t slot, bool *locked) {
	pm_client *client = store->client;
	uint64_t bytes = pm_entry_at(client, slot)->bytes;
	uint32_t token = pm_token_take(client, PM_TOKEN_LEASE, slot, store->index);
	pm_private_copy *copy = token != 0 ? pm_private_copy_new(bytes) : NULL;
	if (copy == NULL) {
		if (token != 0) {
			pm_token_retire(client, token);
			pm_token_recycle(client, token);
		}
		return pm_fail(PLASMID_E_NO_MEMORY, "no memory for a copy of %llu bytes", (unsigned long long)bytes);
	}
	pm_token_at(client, token)->count = PM_MAPPING_FIXED;
	int32_t r = copy_out(client, slot, copy->payload, locked);
	if (r == 0)
		r = lease_locked(store, slot, &(view_source){.copy = copy}, locked);
	pm_private_copy_drop(copy);
	pm_token_drop(client, token, *locked);
	return r;
}

/* Fallback for when no more views can be mapped: leases a private copy. The object is located again, because the failed
 * attempt may have released the lock. */
static int32_t lease_without_mapping(plasmid_store *store, uint32_t slot, const uint32_t id[4], bool *locked) {
	uint32_t found;
	int32_t r = pm_locate_sealed(store->client, slot, id, &found);
	if (r != 0)
		return r;
	bool on_disk = pm_state_of(pm_entry_at(store->client, found)) == PLASMID_SPILLED;
	return on_disk ? lease_copy(store, found, locked) : lease_heap_copy(store, found, locked);
}

static int32_t lease(plasmid_store *store, uint32_t slot, const uint32_t id[4], enum spilled_policy policy) {
	uint32_t found;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	uint64_t at = 0, bytes = 0;
	bool locked = true;
	r = pm_locate_sealed(store->client, slot, id, &found);
	if (r == 0 && pm_state_of(pm_entry_at(store->client, found)) == PLASMID_SPILLED)
		r = lease_on_disk(store, found, policy, &locked);
	else if (r == 0)
		r = lease_in_heap(store, found, &at, &bytes, &locked);
	else if (r == PLASMID_E_LOST)
		r = pm_fail(r, "%s", plasmid_error_message(r));
	if (r == PLASMID_E_NO_VIEW && policy == ANY && locked) {
		bytes = 0;
		r = lease_without_mapping(store, found, id, &locked);
	}
	if (!locked)
		return r;
	if (r == 0)
		pm_ref_of(store->client, found, &store->exchange->ref);
	pm_exit_call(store);
	if (r == 0 && bytes > 0)
		pm_prefault(store->client, at, bytes);
	return r;
}

PLASMID_API int32_t plasmid_lease(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d) {
	const uint32_t id[4] = {a, b, c, d};
	return lease(store, slot, id, OVERSIZE);
}

PLASMID_API int32_t plasmid_lease_nonblocking(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                              uint32_t d) {
	const uint32_t id[4] = {a, b, c, d};
	return lease(store, slot, id, NONBLOCKING);
}

PLASMID_API int32_t plasmid_lease_private(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                          uint32_t d) {
	const uint32_t id[4] = {a, b, c, d};
	return lease(store, slot, id, ANY);
}

PLASMID_API void plasmid_copy(void *to, const void *from, double bytes) {
	memcpy(to, from, (size_t)bytes);
}

/* Takes another lease on the object of `source`. Returns its token, or 0. */
static uint32_t lease_again(pm_client *client, const pm_token *source, uint64_t read_bytes, bool *locked) {
	const uint32_t slot = source->slot;
	const pm_entry *entry = pm_entry_at(client, slot);
	uint32_t token = 0;
	/* An object that moves to private memory loses its extent, so a new mapping would soon show another object. */
	if (slot == 0 || !pm_mapping_is_intact(client, slot, source->count))
		return 0;
	if (pm_load(&client->views.trap) != 0) {
		token = pm_token_take(client, PM_TOKEN_LEASE, slot, source->store);
		if (token == 0)
			return 0;
		if (source->count != 0)
			pm_mapping_retain(pm_token_at(client, token)->count = source->count);
		pm_lease_add(client, slot, 1);
		return token;
	}
	if (pm_oversize(client, entry))
		return pm_state_of(entry) == PLASMID_SPILLED &&
		               pm_oversize_lease(client, slot, source->store, true, &token, locked) == 0
		           ? token
		           : 0;
	if (!pm_mapping_owns_pages(client, slot))
		return 0;
	return lease_own_mapping(client, slot, source->store, read_bytes, &token) == 0 ? token : 0;
}

PLASMID_API int32_t plasmid_lease_range(double context, const void *at, double bytes, double *view) {
	pm_client *client = pm_registry_at((uint32_t)((uint64_t)context >> 32));
	if (client == NULL || pm_load(&client->refused) != 0 ||
	    (bytes < PLASMID_MAPPED_BYTES && pm_load(&client->views.trap) == 0))
		return 0;
	const pm_token *source = pm_token_at(client, (uint32_t)(uint64_t)context);
	if (source->kind != PM_TOKEN_LEASE || pm_lock(client) != 0)
		return 0;
	bool locked = true;
	pm_drain_released(client, PM_DRAIN_BATCH);
	const uint32_t token = lease_again(client, source, (uint64_t)bytes, &locked);
	if (token != 0) {
		const ptrdiff_t offset = (const uint8_t *)at - pm_mapping_payload(client, source->slot, source->count);
		view[0] = (double)(uintptr_t)(pm_mapping_payload(client, source->slot, pm_token_at(client, token)->count) + offset);
		view[1] = (double)pm_context(client, token);
	}
	if (locked)
		pm_unlock(client);
	return token != 0;
}

PLASMID_API int32_t plasmid_privatize(plasmid_store *store, uint64_t limit) {
	bool locked = true;
	int32_t r = pm_enter_call(store);
	if (r != 0)
		return r;
	r = pm_privatize(store->client, store->index, limit, &locked);
	if (locked)
		pm_exit_call(store);
	return r;
}
