/* A waiter for a promised object requests it from the server. The server gets each request once, awaited objects first.
 * Without a server, a waiter learns immediately that the object will not arrive. */
#include "promised.h"

static plasmid_options options = {.capacity = 1u << 20, .max_objects = 4096};
static char name[64];
static plasmid_store *store;

static void only_a_server_that_joined_can_fetch(void) {
	uint64_t node = 0;
	plasmid_remote row = row_of(1, ELSEWHERE);
	CHECK(plasmid_node(store, &node) == 0 && node != 0);
	CHECK(plasmid_promise(store, &row, 1) == PLASMID_E_NODE_UNAVAILABLE && row.token == 0);
	CHECK(plasmid_server(store, PLASMID_SERVER_CLAIM) == 0);
	CHECK(plasmid_promise(store, &row, 1) == PLASMID_E_NODE_UNAVAILABLE);
	CHECK(plasmid_server(store, PLASMID_SERVER_JOIN) == getpid());
	CHECK(plasmid_node(store, &node) == 1);
	row = row_of(1, node); /* this store is its home, and does not have it */
	CHECK(plasmid_promise(store, &row, 1) == PLASMID_E_LOST);
}

static void requests_come_once_and_in_order(void) {
	plasmid_remote rows[8];
	uint32_t tokens[4];
	plasmid_ref refs[4];
	for (uint32_t i = 0; i < 4; i++)
		refs[i] = promise(store, 10 + i, ELSEWHERE, &tokens[i]);
	CHECK(plasmid_watch_requests(store) == 1);
	CHECK(plasmid_request(store, REF(refs[0]), 1) == 1);
	CHECK(plasmid_request(store, REF(refs[1]), 1) == 1);
	CHECK(plasmid_events(store) == PLASMID_EVENT_WAKE);
	CHECK(plasmid_watch_requests(store) == 0);
	for (uint32_t i = 0; i < 3; i++)
		CHECK(plasmid_watch(store, REF(refs[2])) == 1);
	CHECK(plasmid_block(store, REF(refs[1]), 1) == PLASMID_E_TIMED_OUT);
	CHECK(plasmid_requests(store, rows, 2) == 2);
	CHECK(rows[0].ref.slot == refs[2].slot && rows[0].priority == 2 && rows[0].home.slot == 1012 && rows[0].kept == 1);
	CHECK(rows[1].ref.slot == refs[1].slot && rows[1].priority == 2 && rows[1].state == PLASMID_PROMISED);
	CHECK(plasmid_requests(store, rows, 8) == 1);
	CHECK(rows[0].ref.slot == refs[0].slot && rows[0].priority == 1);
	CHECK(plasmid_watch(store, REF(refs[2])) == 1 && plasmid_requests(store, rows, 8) == 0);
	/* A prefetch that somebody begins to wait for is returned again. */
	CHECK(plasmid_watch(store, REF(refs[0])) == 1 && plasmid_requests(store, rows, 8) == 1);
	for (uint32_t i = 0; i < 4; i++)
		WELL(plasmid_forget(store, tokens[i]));
}

static void a_failure_reaches_the_waiters(void) {
	plasmid_remote row;
	uint32_t token;
	plasmid_ref ref = promise(store, 20, ELSEWHERE, &token);
	CHECK(plasmid_watch(store, REF(ref)) == 1 && plasmid_requests(store, &row, 1) == 1);
	WELL(plasmid_fail(store, REF(ref), PLASMID_E_TIMED_OUT));
	CHECK(plasmid_watch(store, REF(ref)) == PLASMID_E_TIMED_OUT);
	CHECK(plasmid_block(store, REF(ref), 1000) == PLASMID_E_TIMED_OUT);
	CHECK(plasmid_requests(store, &row, 1) == 0);
	wait_ms(260);
	CHECK(plasmid_watch(store, REF(ref)) == 1 && plasmid_requests(store, &row, 1) == 1);
	CHECK(plasmid_fail(store, REF(ref), 5) == PLASMID_E_INVALID);
	WELL(plasmid_fail(store, REF(ref), PLASMID_E_FREED));
	CHECK(plasmid_watch(store, REF(ref)) == 0 && plasmid_state(store, REF(ref)) == PLASMID_E_FREED);
	WELL(plasmid_forget(store, token));
	ref = promise(store, 21, ELSEWHERE, &token);
	WELL(plasmid_fail(store, REF(ref), PLASMID_E_LOST));
	CHECK(plasmid_state(store, REF(ref)) == PLASMID_E_LOST);
	WELL(plasmid_forget(store, token));
}

static void changes_and_rows_name_the_remote_objects(void) {
	plasmid_remote rows[8];
	uint32_t token, sealed, next, made_here;
	int32_t before = plasmid_remote_changes(store);
	plasmid_ref ref = promise(store, 30, ELSEWHERE, &token);
	promise(store, 31, 0, &made_here);
	CHECK(plasmid_remote_changes(store) > before);
	CHECK(plasmid_remotes(store, 1, rows, 8, &next) == 1 && next == 0);
	CHECK(rows[0].ref.slot == ref.slot && rows[0].state == PLASMID_PROMISED && rows[0].home.node == ELSEWHERE);
	sealed = receive(store, ref, 5, 5, NULL, 0);
	before = plasmid_remote_changes(store);
	WELL(plasmid_forget(store, token));
	CHECK(plasmid_remote_changes(store) == before);
	WELL(plasmid_forget(store, sealed));
	CHECK(plasmid_remote_changes(store) != before);
	CHECK(plasmid_remotes(store, 1, rows, 8, &next) == 1 && rows[0].kept == 0 && rows[0].state == PLASMID_SEALED);
	before = plasmid_remote_changes(store);
	WELL(plasmid_evict(store, REF(ref)));
	CHECK(plasmid_remote_changes(store) != before && plasmid_remotes(store, 1, rows, 8, &next) == 0);
	WELL(plasmid_forget(store, made_here));
}

static void the_end_of_the_server_fails_its_requests(void) {
#ifdef __SANITIZE_THREAD__
	return; /* TSan does not support new threads after a multithreaded process forks */
#endif
	uint32_t token;
	plasmid_store *other;
	plasmid_ref ref = promise(store, 40, ELSEWHERE, &token);
	int to_child[2], to_parent[2], status;
	char byte = 0;
	CHECK(pipe(to_child) == 0 && pipe(to_parent) == 0);
	CHECK(plasmid_server(store, PLASMID_SERVER_RESIGN) == getpid());
	CHECK(plasmid_watch(store, REF(ref)) == PLASMID_E_NODE_UNAVAILABLE);
	pid_t pid = fork();
	if (pid == 0) {
		WELL(plasmid_open(DIRECTORY, name, &options, &other));
		WELL(plasmid_server(other, PLASMID_SERVER_JOIN));
		CHECK(write(to_parent[1], &byte, 1) == 1 && read(to_child[0], &byte, 1) == 1);
		_exit(0);
	}
	CHECK(read(to_parent[0], &byte, 1) == 1);
	CHECK(plasmid_watch(store, REF(ref)) == 1);
	CHECK(write(to_child[1], &byte, 1) == 1 && waitpid(pid, &status, 0) == pid && status == 0);
	CHECK(plasmid_block(store, REF(ref), 5000) == PLASMID_E_NODE_UNAVAILABLE);
	CHECK(plasmid_server(store, PLASMID_SERVER_JOIN) == 0);
	CHECK(plasmid_watch(store, REF(ref)) == 1);
	CHECK(plasmid_server(store, PLASMID_SERVER_LEAVE) == getpid());
	uint64_t node;
	CHECK(plasmid_node(store, &node) == 0 && plasmid_server(store, PLASMID_SERVER_KEEP) == 0);
	WELL(plasmid_forget(store, token));
}

static void requests_outlast_an_announced_restart(void) {
	uint32_t token, later;
	plasmid_remote rows[4];
	WELL(plasmid_server(store, PLASMID_SERVER_RESIGN));
	CHECK(plasmid_server_restart(store, 60000) == 0);
	WELL(plasmid_server(store, PLASMID_SERVER_JOIN));
	while (plasmid_requests(store, rows, 4) > 0) {
	}
	plasmid_ref ref = promise(store, 50, ELSEWHERE, &token);
	CHECK(plasmid_watch(store, REF(ref)) == 1 && plasmid_requests(store, rows, 4) == 1);
	CHECK(plasmid_server_restart(store, 60000) == 1);
	promise(store, 51, ELSEWHERE, &later);
	CHECK(plasmid_watch(store, REF(ref)) == 1);
	WELL(plasmid_server(store, PLASMID_SERVER_JOIN));
	CHECK(plasmid_requests(store, rows, 4) == 1 && rows[0].ref.slot == ref.slot);
	CHECK(plasmid_server_restart(store, 1) == 1);
	int32_t r;
	while ((r = plasmid_block(store, REF(ref), 100)) == PLASMID_E_TIMED_OUT) {
	}
	CHECK(r == PLASMID_E_NODE_UNAVAILABLE);
	WELL(plasmid_forget(store, token));
	WELL(plasmid_forget(store, later));
}

static void a_missing_object_can_still_arrive_and_change_its_home(void) {
	uint32_t token;
	plasmid_home here = {0}, moved = {.node = ELSEWHERE + 1, .slot = 9}, home;
	WELL(plasmid_server(store, PLASMID_SERVER_JOIN));
	plasmid_ref ref = promise(store, 60, ELSEWHERE, &token);
	WELL(plasmid_missing(store, REF(ref)));
	CHECK(plasmid_watch(store, REF(ref)) == PLASMID_E_LOST && state_of(store, ref) == PLASMID_PROMISED);
	CHECK(plasmid_rehome(store, REF(ref), &here) == PLASMID_E_NOT_SEALED);
	WELL(plasmid_forget(store, receive(store, ref, 30, 9, NULL, 0)));
	WELL(plasmid_rehome(store, REF(ref), &moved));
	WELL(plasmid_check(store));
	WELL(plasmid_home_of(store, REF(ref), &home));
	CHECK(home.node == moved.node && home.slot == moved.slot);
	WELL(plasmid_rehome(store, REF(ref), &here));
	WELL(plasmid_check(store));
	/* Unlike a copy, it cannot be dropped while it is retained. */
	CHECK(plasmid_evict(store, REF(ref)) == PLASMID_E_INVALID);
	CHECK(plasmid_rehome(store, REF(ref), &moved) == PLASMID_E_INVALID);
	WELL(plasmid_forget(store, token));
}

int main(void) {
	snprintf(name, sizeof name, "%s", fresh_name());
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	only_a_server_that_joined_can_fetch();
	requests_come_once_and_in_order();
	a_failure_reaches_the_waiters();
	changes_and_rows_name_the_remote_objects();
	the_end_of_the_server_fails_its_requests();
	requests_outlast_an_announced_restart();
	a_missing_object_can_still_arrive_and_change_its_home();
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
	return 0;
}
