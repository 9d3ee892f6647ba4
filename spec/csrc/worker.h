/* worker.h - random calls of one worker on a store: puts of all kinds, names, drafts, promises, gets, leases, pins, frees.
 *
 * Each payload is its own seed, repeated, so a worker can verify every object that it reads. */
#ifndef SPEC_WORKER_H
#define SPEC_WORKER_H

#include "promised.h"

#define KEPT 24
#define NAMES 16u
#define BUFFER_WORDS (48u << 10) /* up to 192 KiB */

typedef struct kept {
	plasmid_ref ref;
	uint64_t context; /* the handle's context; 0: none */
	uint32_t pins;
	plasmid_ref exported; /* the pin; slot 0: there is none */
} kept;

typedef struct worker {
	plasmid_store *store;
	plasmid_exchange *exchange;
	uint64_t random;
	kept objects[KEPT];
	uint32_t *buffer;
	int spills; /* whether the store spills */
} worker;

static inline void worker_begin(worker *w, plasmid_store *store, uint64_t seed) {
	memset(w, 0, sizeof *w);
	w->store = store;
	w->exchange = plasmid_exchange_of(store);
	w->random = seed * 0x9e3779b97f4a7c15ull + 1;
	plasmid_stats stats;
	WELL(plasmid_stats_of(store, &stats));
	w->spills = stats.spill_directories > 0;
	w->buffer = malloc(BUFFER_WORDS * sizeof(uint32_t));
	CHECK(w->buffer != NULL);
}

/* A full store or a race with another worker is expected; any other error is a failure. */
static inline int expected(int32_t r) {
	return r >= 0 || r == PLASMID_E_STORE_FULL || r == PLASMID_E_TABLE_FULL || r == PLASMID_E_FREED ||
	       r == PLASMID_E_LOST || r == PLASMID_E_NOT_FOUND || r == PLASMID_E_NAME_TAKEN || r == PLASMID_E_NOT_SEALED ||
	       r == PLASMID_E_LARGE || r == PLASMID_E_NOT_PINNED || r == PLASMID_E_SPILLED || r == PLASMID_E_SPILL_LIMIT ||
	       r == PLASMID_E_NODE_UNAVAILABLE || r == PLASMID_E_TIMED_OUT;
}

#define ALLOWED(call)          \
	do {                         \
		int32_t allowed_ = (call); \
		if (!expected(allowed_))   \
			WELL(allowed_);          \
	} while (0)

static inline void check_words(const uint32_t *words, uint64_t bytes) {
	for (uint64_t i = 1; i < bytes / 4; i += 1 + bytes / 256)
		CHECK(words[i] == words[0]);
}

static inline kept *any_kept(worker *w) {
	return &w->objects[roll(&w->random) % KEPT];
}

static inline void let_go(worker *w, kept *at) {
	while (at->pins > 0 && at->pins-- > 0)
		ALLOWED(plasmid_unpin(w->store, REF(at->ref)));
	const plasmid_ref *pin = &at->exported;
	int32_t token = pin->slot == 0 ? 0 : plasmid_adopt(w->store, REF(at->ref), pin->slot, pin->id[0], pin->id[1]);
	ALLOWED(token);
	if (token > 0)
		WELL(plasmid_forget(w->store, (uint32_t)token));
	if (at->context != 0)
		plasmid_release(NULL, (void *)(uintptr_t)at->context);
	memset(at, 0, sizeof *at);
}

static inline kept *keep(worker *w, plasmid_ref ref, uint32_t token) {
	kept *at = any_kept(w);
	let_go(w, at);
	at->ref = ref;
	at->context = plasmid_context(w->store, token);
	return at;
}

/* A put found no space. The next one may succeed. */
static inline void make_space(worker *w, int32_t r) {
	if (r == PLASMID_E_STORE_FULL && w->spills)
		ALLOWED(plasmid_spill(w->store, BUFFER_WORDS * sizeof(uint32_t)));
}

static inline void put_small(worker *w) {
	uint32_t seed = roll(&w->random), words = 1 + seed % 100;
	for (uint32_t i = 0; i < words; i++)
		((uint32_t *)w->exchange->data)[i] = seed;
	int32_t r = plasmid_put_small(w->store, words * 4);
	ALLOWED(r);
	CHECK(r != 0);
	make_space(w, r);
	if (r > 0)
		keep(w, w->exchange->ref, (uint32_t)r);
}

/* One of the lifetimes that the packages ask for. Only small objects are pinned, because their pins may never end. */
static inline uint32_t any_lifetime(worker *w, int is_named, uint32_t words) {
	const uint32_t choice = roll(&w->random) % 8;
	if (choice < 3 || (is_named && words > 512))
		return 0;
	if (choice == 3 && words <= 512)
		return PLASMID_ITEM_PIN | PLASMID_ITEM_TRANSIENT;
	return is_named ? PLASMID_ITEM_PIN_NAME : PLASMID_ITEM_TRANSIENT;
}

/* With a name, a buffer, contained refs, or none of them. */
static inline void put_large(worker *w) {
	uint32_t seed = roll(&w->random), words = 1 + roll(&w->random) % (seed % 3 == 0 ? BUFFER_WORDS : 512);
	char name[32];
	plasmid_ref refs[4];
	plasmid_span span = {.address = (uint64_t)(uintptr_t)w->buffer, .bytes = (uint64_t)words * 4};
	plasmid_item item = {.inband = (uint64_t)(uintptr_t)w->buffer,
	                     .inband_bytes = 4,
	                     .buffers = (uint64_t)(uintptr_t)&span,
	                     .buffer_count = seed % 5 != 0,
	                     .references = (uint64_t)(uintptr_t)refs,
	                     .name = (uint64_t)(uintptr_t)name};
	for (uint32_t i = 0; i < words; i++)
		w->buffer[i] = seed;
	for (uint32_t i = 0; i < seed % 4; i++) {
		kept *at = any_kept(w);
		if (at->context != 0)
			refs[item.reference_count++] = at->ref;
	}
	if (seed % 2 == 0) {
		item.name_bytes = (uint32_t)snprintf(name, sizeof name, "n/%u", roll(&w->random) % NAMES);
		item.flags = seed % 8 == 0 ? PLASMID_ITEM_REPLACE : 0;
	}
	item.flags |= any_lifetime(w, item.name_bytes != 0, words);
	int32_t r = plasmid_put_many(w->store, &item, 1);
	ALLOWED(r);
	make_space(w, r);
	if (r == 0)
		keep(w, item.ref, item.token)->pins = (item.flags & PLASMID_ITEM_PIN) != 0;
}

static inline void draft(worker *w) {
	uint32_t seed = roll(&w->random), words = 1 + roll(&w->random) % 20000;
	plasmid_span span = {.bytes = (uint64_t)words * 4};
	plasmid_item item = {.inband = (uint64_t)(uintptr_t)&seed,
	                     .inband_bytes = 4,
	                     .buffers = (uint64_t)(uintptr_t)&span,
	                     .buffer_count = 1,
	                     .flags = any_lifetime(w, 0, words)};
	int32_t r = plasmid_create(w->store, &item);
	ALLOWED(r);
	make_space(w, r);
	if (r < 0)
		return;
	uint32_t *room = (uint32_t *)(uintptr_t)item.room;
	for (uint32_t i = 0; i < words; i++)
		room[i] = seed;
	if (seed % 3 == 0) {
		WELL(plasmid_abort(w->store, (uint32_t)r));
	} else if (seed % 3 == 1) {
		int32_t token = plasmid_seal(w->store, (uint32_t)r);
		WELL(token);
		keep(w, w->exchange->ref, (uint32_t)token)->pins = (item.flags & PLASMID_ITEM_PIN) != 0;
	}
	plasmid_release(NULL,
	                (void *)(uintptr_t)item.context); /* releasing a draft that is neither sealed nor aborted aborts it */
}

/* Writes a promised object, unless another worker does, and seals, aborts, frees or drops its draft. */
static inline void fulfil(worker *w, plasmid_ref ref) {
	uint32_t seed = roll(&w->random), words = 1 + roll(&w->random) % (seed % 4 == 0 ? 16000 : 100);
	plasmid_item item = draft_for(w->store, ref, words * 4, NULL, 0);
	int32_t r = item.status;
	if (r == PLASMID_E_ALREADY_SEALED)
		return;
	ALLOWED(r);
	make_space(w, r);
	if (r < 0)
		return;
	for (uint32_t i = 0; i < words; i++)
		((uint32_t *)(uintptr_t)item.room)[i] = seed;
	if (seed % 16 == 5)
		ALLOWED(plasmid_free(w->store, REF(ref)));
	if (seed % 16 == 6)
		ALLOWED(plasmid_fail(w->store, REF(ref), PLASMID_E_TIMED_OUT));
	r = seed % 8 == 6 ? PLASMID_E_LOST : seed % 8 == 7 ? 0 : plasmid_seal(w->store, item.token);
	ALLOWED(r);
	if (r < 0)
		WELL(plasmid_abort(w->store, item.token));
	if (r > 0)
		keep(w, plasmid_exchange_of(w->store)->ref, (uint32_t)r);
	plasmid_release(NULL, (void *)(uintptr_t)item.context);
}

/* Promises one of a few objects, which all workers know. */
static inline void promise_object(worker *w) {
	uint32_t number = roll(&w->random) % 24;
	plasmid_remote row = row_of(number, number % 3 == 0 ? 0 : ELSEWHERE), taken[4];
	int32_t r = plasmid_promise(w->store, &row, 1);
	ALLOWED(r);
	if (r == PLASMID_E_NODE_UNAVAILABLE)
		ALLOWED(plasmid_server(w->store, PLASMID_SERVER_JOIN));
	if (r < 0)
		return;
	keep(w, row.ref, row.token);
	ALLOWED(plasmid_request(w->store, REF(row.ref), 1 + number % 2));
	if (number % 4 == 0)
		ALLOWED(plasmid_requests(w->store, taken, 4));
	r = number % 8 == 1 ? plasmid_evict(w->store, REF(row.ref)) : 0;
	if (r != PLASMID_E_INVALID)
		ALLOWED(r);
	if (roll(&w->random) % 4 != 0)
		fulfil(w, row.ref);
}

/* Reads an object from memory, restores it, or reads a private copy if there is no space. */
static inline int32_t lease_from_anywhere(worker *w, plasmid_ref ref) {
	int32_t r = plasmid_lease(w->store, REF(ref));
	if (r != PLASMID_E_SPILLED)
		return r;
	r = plasmid_restore(w->store, REF(ref), 20000);
	if (r == PLASMID_E_SPILL_LIMIT || r == PLASMID_E_STORE_FULL)
		return plasmid_lease_private(w->store, REF(ref));
	return r == 0 ? plasmid_lease(w->store, REF(ref)) : r;
}

static inline void look_at(worker *w, plasmid_ref ref) {
	int32_t r = plasmid_peek(w->store, REF(ref));
	ALLOWED(r);
	if (r >= 0)
		check_words((const uint32_t *)w->exchange->data, w->exchange->inband);
	if (r != PLASMID_E_LARGE && r != PLASMID_E_SPILLED)
		return;
	r = lease_from_anywhere(w, ref);
	ALLOWED(r);
	if (r != 0)
		return;
	uint32_t seed = *(const uint32_t *)w->exchange->data;
	uint32_t buffers = w->exchange->buffers, references = w->exchange->references;
	const plasmid_buffer_row *rows = (const plasmid_buffer_row *)(uintptr_t)w->exchange->rows;
	const plasmid_reference_row *others = (const plasmid_reference_row *)(uintptr_t)w->exchange->reference_rows;
	for (uint32_t i = 0; i < buffers; i++) {
		const uint32_t *words = (const uint32_t *)(uintptr_t)rows[i].address;
		CHECK(words[0] == seed);
		check_words(words, rows[i].bytes);
		plasmid_release(NULL, (void *)(uintptr_t)rows[i].context);
	}
	for (uint32_t i = 0; i < references; i++)
		if (others[i].context != 0)
			plasmid_release(NULL, (void *)(uintptr_t)others[i].context);
}

static inline void look_by_name(worker *w) {
	int bytes = snprintf((char *)w->exchange->name, PLASMID_NAME_BYTES, "n/%u", roll(&w->random) % NAMES);
	int32_t r = plasmid_find(w->store, (uint32_t)bytes);
	ALLOWED(r);
	if (r == 0)
		look_at(w, w->exchange->ref);
}

/* The pin lasts until a worker adopts it, or this process exits. */
static inline void export_ref(worker *w, kept *at) {
	int32_t r = plasmid_export(w->store, REF(at->ref), PLASMID_EXPORT_OWNED, roll(&w->random) % 2 == 0 ? 0 : 3600000);
	ALLOWED(r);
	if (r == 0)
		at->exported = w->exchange->ref;
}

static inline void worker_step(worker *w) {
	kept *at = any_kept(w);
	switch (roll(&w->random) % 14) {
	case 0:
	case 1:
	case 2:
		put_small(w);
		break;
	case 3:
		put_large(w);
		break;
	case 4:
		draft(w);
		break;
	case 5:
	case 6:
	case 7:
		if (at->context != 0)
			look_at(w, at->ref);
		break;
	case 8:
		look_by_name(w);
		break;
	case 12:
		promise_object(w);
		break;
	case 9:
		let_go(w, at);
		break;
	case 10:
		if (at->context != 0 && at->pins == 0) {
			int32_t r = plasmid_pin(w->store, REF(at->ref));
			ALLOWED(r);
			at->pins += r == 0;
		}
		break;
	case 11:
		if (at->context != 0 && at->exported.slot == 0)
			export_ref(w, at);
		break;
	default:
		if (at->context != 0 && roll(&w->random) % 4 == 0) {
			ALLOWED(plasmid_free(w->store, REF(at->ref)));
			at->pins = 0;
		}
	}
}

static inline void worker_end(worker *w) {
	for (uint32_t i = 0; i < KEPT; i++)
		let_go(w, &w->objects[i]);
	WELL(plasmid_drain(w->store));
	free(w->buffer);
}

#endif
