/* shorthands.h - the core's general functions, with the arguments that most tests want. */
#ifndef SPEC_SHORTHANDS_H
#define SPEC_SHORTHANDS_H

#include "plasmid.h"

/* Writes rows for up to `limit` objects, starting at slot `cursor` (1 for the first call). Returns the row count and
 * sets *next to the next cursor, or to 0 at the end. */
static inline int32_t list_objects(plasmid_store *store, uint32_t cursor, plasmid_object_row *rows, uint32_t limit,
                                   uint32_t *next) {
	uint32_t count = 0;
	do {
		int32_t r = plasmid_scan(store, 0, NULL, 0, &cursor, rows + count, limit - count);
		if (r < 0)
			return r;
		count += (uint32_t)r;
	} while (cursor != 0 && count < limit);
	*next = cursor;
	return (int32_t)count;
}

static inline int32_t take_uses(plasmid_store *store, uint32_t structure, uint32_t key_bytes, uint32_t uses,
                                uint32_t limit, uint32_t window_ms) {
	return plasmid_limit_use(store, structure, 0, PLASMID_LIMIT_TAKE, key_bytes, uses, limit, window_ms, 0, 0);
}

static inline int32_t send_messages(plasmid_store *store, uint32_t structure, uint32_t sender, uint32_t at,
                                    uint32_t count) {
	return plasmid_channel_send_after(store, structure, sender, at, count, 0);
}

static inline int32_t reject_message(plasmid_store *store, uint32_t structure, uint32_t receiver, uint32_t row,
                                     uint32_t target) {
	return plasmid_channel_fail(store, structure, receiver, row, target, &(plasmid_ref){0}, 1);
}

#endif
