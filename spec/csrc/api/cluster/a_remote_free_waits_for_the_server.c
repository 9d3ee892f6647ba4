/* A freed object of another node keeps its slot until the server has delivered the free, unless the table needs the slot. */
#include "promised.h"

#include "api/store.h"

#define OBJECTS 64u

static const plasmid_options options = {.capacity = 1u << 20, .max_objects = OBJECTS, .flags = PLASMID_OPEN_LAST_CLOSE};
static plasmid_store *store;

static plasmid_ref free_remote(uint32_t number) {
	uint32_t handle;
	const plasmid_ref ref = promise(store, number, ELSEWHERE, &handle);
	WELL(plasmid_free(store, REF(ref)));
	WELL(plasmid_forget(store, handle));
	return ref;
}

static bool is_pending(plasmid_ref ref) {
	plasmid_home home;
	return plasmid_home_of(store, REF(ref), &home) == 0 && home.node == ELSEWHERE;
}

static void it_survives_a_rebuild_until_it_is_delivered(void) {
	const plasmid_ref ref = free_remote(1);
	WELL(plasmid_verify(store));
	store->client->super->damaged = 1;
	CHECK(plasmid_track(store, REF(ref), PLASMID_PEER_PIN_CLEAR) == PLASMID_E_FREED);
	CHECK(store->client->super->recovered == 1 && is_pending(ref));
	CHECK(plasmid_track(store, REF(ref), PLASMID_PEER_PIN_FREE_DELIVERED) == PLASMID_E_FREED && !is_pending(ref));
}

static void it_gives_way_in_a_full_table(void) {
	for (uint32_t i = 0; i < 3 * OBJECTS; i++)
		free_remote(10 + i);
	for (uint32_t i = 0; i < OBJECTS; i++)
		WELL(plasmid_put_small(store, 8));
	CHECK(plasmid_put_small(store, 8) == PLASMID_E_TABLE_FULL);
}

int main(void) {
	WELL(plasmid_open(DIRECTORY, fresh_name(), &options, &store));
	WELL(plasmid_server(store, PLASMID_SERVER_JOIN));
	it_survives_a_rebuild_until_it_is_delivered();
	it_gives_way_in_a_full_table();
	WELL(plasmid_verify(store));
	WELL(plasmid_close(store));
	return 0;
}
