/* renamed.c - functions of the first release under their old names. */
#include "base/error.h"
#include "plasmid.h"

#define REF plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d

PLASMID_API int32_t plasmid_hold(REF) {
	return plasmid_retain(store, slot, a, b, c, d);
}
PLASMID_API int32_t plasmid_lease_at_hand(REF) {
	return plasmid_lease_nonblocking(store, slot, a, b, c, d);
}
PLASMID_API int32_t plasmid_lease_apart(REF) {
	return plasmid_lease_private(store, slot, a, b, c, d);
}
PLASMID_API int32_t plasmid_refresh(REF) {
	return plasmid_touch(store, slot, a, b, c, d);
}
PLASMID_API int32_t plasmid_holds(REF, plasmid_hold_row *rows, uint32_t limit) {
	return plasmid_holders_of(store, slot, a, b, c, d, rows, limit);
}
PLASMID_API const uint32_t *plasmid_turned(plasmid_store *store) {
	return plasmid_write_fault_count(store);
}
PLASMID_API int32_t plasmid_stray(plasmid_store *store, plasmid_stray_row *row) {
	return plasmid_next_write_fault(store, row);
}
PLASMID_API int32_t plasmid_spill_out(plasmid_store *store, uint64_t bytes) {
	return plasmid_spill(store, bytes);
}
PLASMID_API int32_t plasmid_restore_look(plasmid_store *store, uint32_t order) {
	return plasmid_restore_poll(store, order);
}
PLASMID_API int32_t plasmid_tidy(plasmid_store *store) {
	return plasmid_compact(store);
}
PLASMID_API int32_t plasmid_wait_room(plasmid_store *store, uint32_t timeout_ms) {
	return plasmid_wait_space(store, timeout_ms);
}
PLASMID_API int32_t plasmid_watch_room(plasmid_store *store) {
	return plasmid_watch_space(store);
}

/* Callers used to pass `leaving` before releasing a draft's view. That is now an error: the view holds its own lease,
 * so it can be released at any time. */
PLASMID_API int32_t plasmid_unview(plasmid_store *store, uint32_t draft, uint32_t leaving) {
	if (leaving != 0)
		return pm_fail(PLASMID_E_INVALID, "plasmid_unview is retired: release the draft's view without calling it");
	return plasmid_attach_buffer(store, draft);
}
