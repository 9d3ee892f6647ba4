/* A server can pin every object of a full store for other nodes. The pins outlive the server until their lease runs out.
 * The server learns of changes without scanning the table. */
#include "promised.h"

#define OBJECTS 4096u
#define HOUR_MS 3600000u

static const plasmid_options options = {.capacity = 1u << 20, .max_objects = OBJECTS, .flags = PLASMID_OPEN_LAST_CLOSE};
static plasmid_store *store;
static plasmid_ref refs[OBJECTS];

static uint32_t evictable(void) {
	plasmid_stats stats;
	WELL(plasmid_reap(store));
	WELL(plasmid_stats_of(store, &stats));
	return stats.evictable;
}

typedef struct changes {
	uint32_t rows, pinned;
	plasmid_remote wanted; /* the row of the slot that was asked for */
} changes;

static changes take_changes(uint32_t slot) {
	changes found = {0};
	plasmid_remote rows[40];
	uint32_t cursor[2] = {0, 0};
	do {
		int32_t count = plasmid_changes(store, cursor, rows, 40);
		WELL(count);
		for (int32_t i = 0; i < count; i++) {
			found.rows++;
			found.pinned += (rows[i].kept & PLASMID_KEPT_FOR_PEERS) != 0;
			if (rows[i].ref.slot == slot)
				found.wanted = rows[i];
		}
	} while (cursor[0] != 0 || cursor[1] != 0);
	return found;
}

static void a_full_store_can_be_pinned(void) {
	for (uint32_t i = 0; i < OBJECTS; i++) {
		plasmid_item item = {.inband = (uint64_t)(uintptr_t)&i, .inband_bytes = sizeof i};
		int32_t draft = plasmid_create(store, &item);
		WELL(draft);
		refs[i] = item.ref;
		/* Half of them are pinned before they are sealed. */
		if (i % 2 == 0)
			CHECK(plasmid_track(store, REF(refs[i]), PLASMID_PEER_PIN_SET) == (int32_t)refs[i].slot);
		int32_t token = plasmid_seal(store, (uint32_t)draft);
		WELL(token);
		WELL(plasmid_forget(store, (uint32_t)token));
	}
	CHECK(evictable() == OBJECTS / 2);
	for (uint32_t i = 0; i < OBJECTS; i++)
		WELL(plasmid_track(store, REF(refs[i]), PLASMID_PEER_PIN_SET));
	CHECK(evictable() == 0 && plasmid_put_small(store, 8) == PLASMID_E_TABLE_FULL);
}

static void other_pins_are_independent(void) {
	CHECK(plasmid_unpin(store, REF(refs[0])) == PLASMID_E_NOT_PINNED);
	WELL(plasmid_pin(store, REF(refs[0])));
	WELL(plasmid_unpin(store, REF(refs[0])));
	CHECK(evictable() == 0);
	WELL(plasmid_pin(store, REF(refs[0])));
	WELL(plasmid_track(store, REF(refs[0]), PLASMID_PEER_PIN_CLEAR));
	CHECK(evictable() == 0);
	WELL(plasmid_unpin(store, REF(refs[0])));
	CHECK(evictable() == 1);
}

static void only_changes_are_reported(void) {
	changes found = take_changes(0);
	CHECK(found.rows == OBJECTS && found.pinned == OBJECTS - 1 && take_changes(0).rows == 0);
	WELL(plasmid_evict(store, REF(refs[0])));
	found = take_changes(refs[0].slot);
	CHECK(found.rows <= 16 && found.wanted.ref.slot == refs[0].slot && found.wanted.kept == 0);
	WELL(plasmid_free(store, REF(refs[1000])));
	found = take_changes(refs[1000].slot);
	CHECK(found.rows == 16 && found.wanted.ref.slot == refs[1000].slot && found.wanted.kept == 0);
	CHECK(plasmid_track(store, REF(refs[1000]), PLASMID_PEER_PIN_SET) == PLASMID_E_FREED);
	/* The next object in that slot is not tracked. */
	int32_t token = plasmid_put_small(store, 8);
	WELL(token);
	plasmid_ref next = plasmid_exchange_of(store)->ref;
	WELL(plasmid_free(store, REF(next)));
	WELL(plasmid_forget(store, (uint32_t)token));
	CHECK(take_changes(0).rows == 0);
	uint32_t handle;
	plasmid_ref remote = promise(store, 1, ELSEWHERE, &handle);
	found = take_changes(remote.slot);
	CHECK(found.rows <= 16 && found.wanted.home.node == ELSEWHERE && found.wanted.kept == PLASMID_KEPT_LOCALLY);
	WELL(plasmid_forget(store, handle));
	found = take_changes(remote.slot);
	CHECK(found.wanted.ref.slot == remote.slot && found.wanted.home.node == 0);
}

static void pins_last_until_no_server_returns(void) {
	WELL(plasmid_server(store, PLASMID_SERVER_LEAVE));
	CHECK(evictable() == 0);
	WELL(plasmid_server(store, PLASMID_SERVER_JOIN));
	CHECK(take_changes(0).pinned == OBJECTS - 2);
	WELL(plasmid_renew_peer_pins(store, 1));
	wait_ms(3);
	CHECK(evictable() == 0);
	WELL(plasmid_server(store, PLASMID_SERVER_LEAVE));
	CHECK(evictable() == OBJECTS - 2);
}

int main(void) {
	WELL(plasmid_open(DIRECTORY, fresh_name(), &options, &store));
	WELL(plasmid_server(store, PLASMID_SERVER_JOIN));
	WELL(plasmid_renew_peer_pins(store, HOUR_MS));
	a_full_store_can_be_pinned();
	other_pins_are_independent();
	only_changes_are_reported();
	pins_last_until_no_server_returns();
	WELL(plasmid_verify(store));
	WELL(plasmid_close(store));
	return 0;
}
