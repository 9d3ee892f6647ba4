/* promised.h - shared helpers for the tests of promised objects: a store with a server, promises, and their drafts. */
#ifndef SPEC_PROMISED_H
#define SPEC_PROMISED_H

#include "support.h"

#define ELSEWHERE 0x1234567890abcdefull /* the id of the node that has all remote objects in these tests */

static inline plasmid_remote row_of(uint32_t number, uint64_t node) {
	return (plasmid_remote){.ref.id = {number, 2, 3, 4}, .home = {.node = node, .slot = 1000 + number}};
}

/* Promises an object of another node. Its handle is in *token. */
static inline plasmid_ref promise(plasmid_store *store, uint32_t number, uint64_t node, uint32_t *token) {
	plasmid_remote row = row_of(number, node);
	WELL(plasmid_promise(store, &row, 1));
	CHECK(row.status == 0 && row.token != 0 && row.ref.slot != 0);
	if (token != NULL)
		*token = row.token;
	else
		WELL(plasmid_forget(store, row.token));
	return row.ref;
}

static inline uint32_t state_of(plasmid_store *store, plasmid_ref ref) {
	plasmid_object_row row;
	uint32_t next;
	WELL(list_objects(store, ref.slot, &row, 1, &next));
	return memcmp(row.ref.id, ref.id, sizeof ref.id) == 0 ? row.state : PLASMID_ABSENT;
}

/* Begins the draft of a promised object with `bytes` in-band bytes. */
static inline plasmid_item draft_for(plasmid_store *store, plasmid_ref ref, uint32_t bytes, const plasmid_ref *refs,
                                     uint32_t count) {
	plasmid_item item = {.ref = ref,
	                     .inband_bytes = bytes,
	                     .references = (uint64_t)(uintptr_t)refs,
	                     .reference_count = count,
	                     .flags = PLASMID_ITEM_REMOTE | PLASMID_ITEM_RAW};
	int32_t r = plasmid_create(store, &item);
	item.status = r;
	return item;
}

/* Receives an object whose bytes all are `value`. Returns the token of a handle. */
static inline uint32_t receive(plasmid_store *store, plasmid_ref ref, uint32_t bytes, uint8_t value,
                               const plasmid_ref *refs, uint32_t count) {
	plasmid_item item = draft_for(store, ref, bytes, refs, count);
	WELL(item.status);
	memset((void *)(uintptr_t)item.room, value, bytes);
	int32_t token = plasmid_seal(store, item.token);
	WELL(token);
	plasmid_release(NULL, (void *)(uintptr_t)item.context);
	WELL(plasmid_drain(store));
	return (uint32_t)token;
}

#endif
