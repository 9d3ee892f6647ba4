/* No more threads hold permits than there are permits. Permits are granted in arrival order, and are released by a
 * call, by closing the store, or when their owner is killed. */
#include <signal.h>

#include "contain.h"
#include "support.h"

#include "object/structures/claims.h"
#include "segment/client/client.h"

#define BYTES (PM_CLAIMS_AT + 2 * PLASMID_CLAIM_GROUP * PLASMID_CLAIM_BYTES)
#define MOST 8

static const char *name;

typedef struct party {
	plasmid_store *store;
	uint32_t structure;
	uint32_t row;
	uint64_t token;
} party;

static party join(void) {
	plasmid_options options = {.capacity = 1u << 20, .max_clients = 16};
	plasmid_structure structure = {.bytes = BYTES};
	party one = {0};
	WELL(plasmid_open(DIRECTORY, name, &options, &one.store));
	memcpy(plasmid_exchange_of(one.store)->name, "\xffLjobs", 6);
	int32_t token = plasmid_structure_open(one.store, 6, &structure);
	WELL(token);
	CHECK(structure.bytes == BYTES);
	one.structure = (uint32_t)token;
	return one;
}

static bool claim(party *one, uint32_t key, uint32_t permits, uint32_t limit, uint32_t flags) {
	int32_t r = plasmid_claim(one->store, one->structure, one->row, key, 0, permits, limit, flags);
	const plasmid_claimed *claimed = (const plasmid_claimed *)plasmid_exchange_of(one->store);
	WELL(r);
	one->row = claimed->row;
	if (r == 1) {
		CHECK(claimed->token > one->token);
		one->token = claimed->token;
	}
	return r == 1;
}

static void end(party *one) {
	CHECK(plasmid_claim_end(one->store, one->structure, one->row, 0, 0) == 1);
	CHECK(plasmid_claim_end(one->store, one->structure, one->row, 0, 0) == 0);
	one->row = 0;
}

static void the_first_waiter_is_next(void) {
	party parties[MOST];
	for (int i = 0; i < MOST; i++) {
		parties[i] = join();
		CHECK(claim(&parties[i], 7, 1, 1, PLASMID_CLAIM_WAIT) == (i == 0));
		wait_ms(2 * PLASMID_CLAIM_TURN_MS);
	}
	party other = join();
	CHECK(claim(&other, 8, 1, 1, 0)); /* another key */
	CHECK(plasmid_claim_awaited(other.store, other.structure, other.row) == 0);
	end(&other);
	for (int i = 0; i + 1 < MOST; i++) {
		CHECK(plasmid_claim_awaited(parties[i].store, parties[i].structure, parties[i].row) == 1);
		CHECK(!claim(&other, 7, 1, 1, 0) && other.row == 0);
		end(&parties[i]);
		CHECK(!claim(&other, 7, 1, 1, 0)); /* others have waited longer */
		for (int k = MOST - 1; k > i; k--)
			CHECK(claim(&parties[k], 7, 1, 1, PLASMID_CLAIM_WAIT) == (k == i + 1));
		CHECK(parties[i + 1].token > parties[i].token);
	}
	CHECK(plasmid_claim_awaited(parties[MOST - 1].store, parties[MOST - 1].structure, parties[MOST - 1].row) == 0);
	/* Closing the store releases its claims. */
	WELL(plasmid_close(parties[MOST - 1].store));
	CHECK(claim(&other, 7, 1, 1, 0));
	WELL(plasmid_check(other.store));
	WELL(plasmid_close(other.store));
	for (int i = 0; i + 1 < MOST; i++)
		WELL(plasmid_close(parties[i].store));
}

static void permits_are_counted(void) {
	party parties[MOST];
	for (int i = 0; i < MOST; i++)
		parties[i] = join();
	for (int i = 0; i < 4; i++)
		CHECK(claim(&parties[i], 1, 2, 7, 0) == (i < 3));
	CHECK(!claim(&parties[3], 1, 2, 7, PLASMID_CLAIM_WAIT));
	CHECK(!claim(&parties[4], 1, 1, 7, 0)); /* one permit is free, but another claim waits */
	CHECK(plasmid_claim(parties[0].store, parties[0].structure, 0, 1, 0, 8, 7, 0) == PLASMID_E_INVALID);
	end(&parties[0]);
	CHECK(claim(&parties[3], 1, 2, 7, PLASMID_CLAIM_WAIT));
	for (int i = 0; i < MOST; i++)
		WELL(plasmid_close(parties[i].store));
}

/* A thread may reacquire the lock ahead of a waiter, but only for a short time. */
static void a_turn_ends(void) {
	party one = join(), other = join();
	uint32_t times = 0;
	CHECK(claim(&one, 0, 1, 1, 0));
	CHECK(!claim(&other, 0, 1, 1, PLASMID_CLAIM_WAIT));
	do {
		end(&one);
		times++;
	} while (claim(&one, 0, 1, 1, 0));
	CHECK(times < 1000000);
	wait_ms(2 * PLASMID_CLAIM_TURN_MS);
	CHECK(!claim(&one, 0, 1, 1, 0));
	CHECK(claim(&other, 0, 1, 1, PLASMID_CLAIM_WAIT));
	WELL(plasmid_close(one.store));
	WELL(plasmid_close(other.store));
}

/* The first waiter is a stopped process, and the owner exits without releasing. */
static void a_stopped_waiter_is_passed_over(void) {
	party owner = join(), stopped = join(), other = join();
	CHECK(claim(&owner, 0, 1, 1, 0));
	CHECK(!claim(&stopped, 0, 1, 1, PLASMID_CLAIM_WAIT));
	CHECK(!claim(&other, 0, 1, 1, PLASMID_CLAIM_WAIT));
	WELL(plasmid_close(owner.store));
	uint32_t tries = 0;
	while (!claim(&other, 0, 1, 1, PLASMID_CLAIM_WAIT)) {
		CHECK(++tries < 1000);
		wait_ms(10);
	}
	CHECK(tries > 0);
	WELL(plasmid_close(stopped.store));
	WELL(plasmid_close(other.store));
}

/* A thread may have more permits than a key has rows. */
static void permits_of_a_thread_share_a_row(void) {
	party one = join(), other = join();
	const uint32_t most = 2 * PLASMID_CLAIM_GROUP;
	for (uint32_t i = 0; i < most; i++) {
		one.row = 0;
		CHECK(claim(&one, 0, 1, most, PLASMID_CLAIM_JOIN));
		CHECK(one.row == 1);
	}
	CHECK(plasmid_claim_holds(one.store, one.structure, 1) == 1);
	CHECK(!claim(&other, 0, 2, most, PLASMID_CLAIM_WAIT | PLASMID_CLAIM_JOIN));
	one.row = 0;
	CHECK(!claim(&one, 0, 1, most, PLASMID_CLAIM_WAIT | PLASMID_CLAIM_JOIN) && one.row == 3);
	CHECK(plasmid_claim_holds(one.store, one.structure, 3) == 0); /* it waits */
	CHECK(plasmid_claim_end(one.store, one.structure, 1, 1, 0) == 1);
	CHECK(!claim(&other, 0, 2, most, PLASMID_CLAIM_WAIT | PLASMID_CLAIM_JOIN));
	CHECK(plasmid_claim_end(one.store, one.structure, 1, 2, 0) == 1);
	CHECK(claim(&other, 0, 2, most, PLASMID_CLAIM_WAIT | PLASMID_CLAIM_JOIN));
	CHECK(claim(&one, 0, 1, most, PLASMID_CLAIM_WAIT | PLASMID_CLAIM_JOIN) && one.row == 1);
	plasmid_claim_row rows[4];
	CHECK(plasmid_claims(one.store, one.structure, rows, 4) == 2);
	CHECK(rows[0].permits == most - 2 && rows[1].permits == 2);
	CHECK(plasmid_claim_end(one.store, one.structure, 1, most - 2, 0) == 1);
	CHECK(plasmid_claim_holds(one.store, one.structure, 1) == 0);
	WELL(plasmid_close(one.store));
	WELL(plasmid_close(other.store));
}

static __attribute__((unused)) void a_killed_owner_has_no_claim(void) {
	party waiter = join();
	int pipes[2], status;
	uint8_t byte = 0;
	CHECK(pipe(pipes) == 0);
	pid_t pid = fork();
	CHECK(pid >= 0);
	if (pid == 0) {
		party owner = join();
		CHECK(claim(&owner, 1, 1, 1, 0));
		CHECK(write(pipes[1], &byte, 1) == 1);
		pause();
	}
	CHECK(read(pipes[0], &byte, 1) == 1);
	CHECK(!claim(&waiter, 1, 1, 1, PLASMID_CLAIM_WAIT));
	plasmid_claim_row rows[4];
	CHECK(plasmid_claims(waiter.store, waiter.structure, rows, 4) == 2);
	CHECK(rows[0].pid == (uint32_t)pid && rows[0].owns == 1 && rows[1].owns == 0 && rows[0].key == 1);
	kill(pid, SIGKILL);
	CHECK(waitpid(pid, &status, 0) == pid);
	CHECK(claim(&waiter, 1, 1, 1, PLASMID_CLAIM_WAIT)); /* before anyone has reaped the owner */
	close(pipes[0]);
	close(pipes[1]);
	WELL(plasmid_close(waiter.store));
}

static void wrong_arguments_are_refused(void) {
	party one = join();
	plasmid_structure structure = {.bytes = 64};
	CHECK(claim(&one, 1, 1, 1, 0));
	CHECK(plasmid_claim(one.store, one.structure, one.row, 1, 0, 1, 1, 0) == PLASMID_E_INVALID); /* it has its permit */
	CHECK(plasmid_claim(one.store, one.structure, 9999, 1, 0, 1, 1, 0) == PLASMID_E_INVALID);
	CHECK(plasmid_claim(one.store, 9999, 0, 1, 0, 1, 1, 0) == PLASMID_E_INVALID);
	CHECK(plasmid_claim_end(one.store, one.structure, 9999, 0, 0) == 0);
	CHECK(contain_object(one.store, one.structure, 0, 0, 0, 0, 0, 0) == PLASMID_E_INVALID); /* it has no references */
	memcpy(plasmid_exchange_of(one.store)->name, "text", 4);
	CHECK(plasmid_structure_open(one.store, 4, &structure) == PLASMID_E_INVALID);
	memcpy(plasmid_exchange_of(one.store)->name, "\xffnew", 4);
	structure.bytes = 0;
	CHECK(plasmid_structure_open(one.store, 4, &structure) == PLASMID_E_NOT_FOUND);
	WELL(plasmid_close(one.store));
}

/* An object stays as long as the structure refers to it. */
static void a_structure_contains_objects(void) {
	party one = join();
	plasmid_stats stats;
	plasmid_structure structure = {.bytes = 64, .references = 3, .flags = PLASMID_ITEM_PIN_NAME};
	memcpy(plasmid_exchange_of(one.store)->name, "\xffqueue", 6);
	int32_t token = plasmid_structure_open(one.store, 6, &structure);
	WELL(token);
	CHECK(structure.made == 1);
	int32_t handle = put_evictable(one.store, 10);
	WELL(handle);
	plasmid_ref ref = plasmid_exchange_of(one.store)->ref;
	WELL(contain_object(one.store, (uint32_t)token, 2, REF(ref)));
	WELL(plasmid_forget(one.store, (uint32_t)handle));
	WELL(plasmid_check(one.store));
	WELL(plasmid_stats_of(one.store, &stats));
	uint32_t evictable = stats.evictable;
	WELL(contain_object(one.store, (uint32_t)token, 2, 0, 0, 0, 0, 0));
	WELL(plasmid_check(one.store));
	WELL(plasmid_stats_of(one.store, &stats));
	CHECK(stats.evictable == evictable + 1);
	WELL(contain_object(one.store, (uint32_t)token, 0, REF(ref)));
	WELL(plasmid_free(one.store, REF(structure.ref)));
	WELL(plasmid_check(one.store));
	CHECK(contain_object(one.store, (uint32_t)token, 0, REF(ref)) == PLASMID_E_FREED);
	plasmid_release(NULL, (void *)(uintptr_t)structure.context);
	WELL(plasmid_drain(one.store));
	WELL(plasmid_check(one.store));
	WELL(plasmid_close(one.store));
}

int main(void) {
	void (*const tests[])(void) = {
			the_first_waiter_is_next,        permits_are_counted,         a_turn_ends, a_stopped_waiter_is_passed_over,
			permits_of_a_thread_share_a_row,
#ifndef __SANITIZE_THREAD__ /* it does not support new threads after a fork */
			a_killed_owner_has_no_claim,
#endif
			wrong_arguments_are_refused,     a_structure_contains_objects};
	for (size_t i = 0; i < sizeof tests / sizeof tests[0]; i++) {
		name = fresh_name();
		tests[i]();
		WELL(plasmid_destroy(DIRECTORY, name));
	}
	return 0;
}
