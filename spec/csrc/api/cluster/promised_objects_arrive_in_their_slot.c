/* A promised object has its slot, handles, pins and containers before its bytes arrive. A draft for it becomes the
 * object that they refer to. Without a draft, the object stays promised as long as anything retains it. */
#include <pthread.h>

#include "promised.h"

#include "segment/client/client.h"

static plasmid_options options = {.capacity = 1u << 20, .max_objects = 4096};
static char name[64];
static plasmid_store *store;

static void a_promise_keeps_its_slot_until_the_seal(void) {
	uint32_t token, again;
	plasmid_ref ref = promise(store, 1, ELSEWHERE, &token), same = promise(store, 1, ELSEWHERE, &again);
	CHECK(same.slot == ref.slot && again != token);
	CHECK(plasmid_peek(store, REF(ref)) == PLASMID_E_NOT_SEALED);
	CHECK(plasmid_lease(store, REF(ref)) == PLASMID_E_NOT_SEALED);
	CHECK(plasmid_state(store, REF(ref)) == PLASMID_E_NOT_SEALED);
	uint32_t sealed = receive(store, ref, 100, 7, NULL, 0);
	CHECK(plasmid_exchange_of(store)->ref.slot == ref.slot);
	CHECK(plasmid_peek(store, REF(ref)) == 100 && plasmid_exchange_of(store)->data[99] == 7);
	plasmid_item item = draft_for(store, ref, 1, NULL, 0);
	CHECK(item.status == PLASMID_E_ALREADY_SEALED);
	WELL(plasmid_forget(store, sealed));
	WELL(plasmid_forget(store, token));
	WELL(plasmid_forget(store, again));
	CHECK(state_of(store, ref) == PLASMID_SEALED); /* evictable */
}

static void an_unkept_promise_ends(void) {
	uint32_t token;
	plasmid_ref ref = promise(store, 2, ELSEWHERE, &token);
	WELL(plasmid_pin(store, REF(ref)));
	WELL(plasmid_forget(store, token));
	CHECK(state_of(store, ref) == PLASMID_PROMISED);
	WELL(plasmid_unpin(store, REF(ref)));
	CHECK(plasmid_state(store, REF(ref)) == PLASMID_E_LOST);
}

static void a_ref_with_a_foreign_slot_finds_the_object(void) {
	uint32_t token;
	plasmid_home home;
	plasmid_ref ref = promise(store, 3, ELSEWHERE, &token), foreign = ref;
	foreign.slot = 1003;
	CHECK(plasmid_state(store, REF(foreign)) == PLASMID_E_NOT_SEALED);
	foreign.slot = 0;
	WELL(plasmid_home_of(store, REF(foreign), &home));
	CHECK(home.node == ELSEWHERE && home.slot == 1003);
	uint32_t sealed = receive(store, foreign, 10, 3, NULL, 0);
	foreign.slot = 5000000;
	CHECK(plasmid_peek(store, REF(foreign)) == 10 && plasmid_exchange_of(store)->ref.slot == ref.slot);
	WELL(plasmid_forget(store, sealed));
	WELL(plasmid_forget(store, token));
	WELL(plasmid_put_small(store, 1));
	ref = plasmid_exchange_of(store)->ref;
	WELL(plasmid_home_of(store, REF(ref), &home));
	CHECK(home.node == 0 && home.slot == ref.slot);
}

static void a_lost_object_keeps_its_home_and_can_be_promised_again(void) {
	uint32_t token, again;
	plasmid_home home;
	plasmid_ref ref = promise(store, 14, ELSEWHERE, &token), foreign = ref;
	WELL(plasmid_fail(store, REF(ref), PLASMID_E_LOST));
	CHECK(plasmid_state(store, REF(ref)) == PLASMID_E_LOST);
	WELL(plasmid_home_of(store, REF(ref), &home));
	CHECK(home.node == ELSEWHERE && home.slot == 1014);
	foreign.slot = 1014;
	CHECK(plasmid_state(store, REF(foreign)) == PLASMID_E_LOST);
	CHECK(promise(store, 14, ELSEWHERE, &again).slot != ref.slot);
	/* The slot in a ref's string is the slot on its home node. It may happen to equal the lost entry's slot. */
	plasmid_remote same = {.ref = ref, .home = {.node = ELSEWHERE, .slot = ref.slot}};
	WELL(plasmid_promise(store, &same, 1));
	CHECK(same.state == PLASMID_PROMISED && same.ref.slot != ref.slot);
	WELL(plasmid_forget(store, same.token));
	WELL(plasmid_forget(store, again));
	WELL(plasmid_forget(store, token));
	ref = promise(store, 15, 0, &token);
	WELL(plasmid_home_of(store, REF(ref), &home));
	CHECK(home.node == 0 && home.slot == ref.slot);
	WELL(plasmid_fail(store, REF(ref), PLASMID_E_LOST));
	WELL(plasmid_home_of(store, REF(ref), &home));
	CHECK(home.node == 0 && home.slot == 0); /* it was never created */
	WELL(plasmid_forget(store, token));
}

static void a_container_keeps_what_is_promised(void) {
	uint32_t token;
	plasmid_ref inner = promise(store, 4, ELSEWHERE, &token), foreign = inner;
	foreign.slot = 1004;
	plasmid_item item = {.references = (uint64_t)(uintptr_t)&foreign, .reference_count = 1};
	WELL(plasmid_put_many(store, &item, 1));
	WELL(plasmid_forget(store, token));
	CHECK(state_of(store, inner) == PLASMID_PROMISED);
	WELL(plasmid_lease(store, REF(item.ref)));
	const plasmid_reference_row *row =
			(const plasmid_reference_row *)(uintptr_t)plasmid_exchange_of(store)->reference_rows;
	CHECK(row->ref.slot == inner.slot && row->context != 0);
	plasmid_release(NULL, (void *)(uintptr_t)row->context);
	WELL(plasmid_fail(store, REF(inner), PLASMID_E_LOST));
	CHECK(state_of(store, inner) == PLASMID_PROMISED && plasmid_watch(store, REF(inner)) == PLASMID_E_LOST);
	WELL(plasmid_free(store, REF(item.ref)));
	WELL(plasmid_drain(store));
	CHECK(plasmid_state(store, REF(inner)) == PLASMID_E_LOST);
	WELL(plasmid_forget(store, item.token));
}

static void an_aborted_draft_leaves_the_promise(void) {
	uint32_t token;
	plasmid_ref ref = promise(store, 5, ELSEWHERE, &token);
	plasmid_item item = draft_for(store, ref, 50000, NULL, 0);
	WELL(item.status);
	CHECK(state_of(store, ref) == PLASMID_CREATED && draft_for(store, ref, 1, NULL, 0).status == PLASMID_E_NOT_SEALED);
	WELL(plasmid_abort(store, item.token));
	CHECK(state_of(store, ref) == PLASMID_PROMISED);
	memset((void *)(uintptr_t)item.room, 1, 50000); /* the view still exists, and so do its bytes */
	CHECK(draft_for(store, ref, 1, NULL, 0).status == PLASMID_E_NOT_SEALED);
	plasmid_release(NULL, (void *)(uintptr_t)item.context);
	WELL(plasmid_forget(store, receive(store, ref, 20, 5, NULL, 0)));
	CHECK(plasmid_peek(store, REF(ref)) == 20);
	WELL(plasmid_forget(store, token));
}

static void a_dead_writer_leaves_the_promise(void) {
#ifdef __SANITIZE_THREAD__
	return; /* TSan does not support new threads after a multithreaded process forks */
#endif
	uint32_t token;
	int status;
	plasmid_ref ref = promise(store, 10, ELSEWHERE, &token);
	pid_t pid = fork();
	CHECK(pid >= 0);
	if (pid == 0) {
		plasmid_store *other;
		WELL(plasmid_open(DIRECTORY, name, &options, &other));
		WELL(draft_for(other, ref, 3000, NULL, 0).status);
		_exit(0);
	}
	CHECK(waitpid(pid, &status, 0) == pid && status == 0);
	while (state_of(store, ref) == PLASMID_CREATED)
		WELL(plasmid_reap(store));
	CHECK(state_of(store, ref) == PLASMID_PROMISED);
	WELL(plasmid_forget(store, receive(store, ref, 20, 1, NULL, 0)));
	WELL(plasmid_forget(store, token));
}

static void a_freed_promise_is_freed_for_good(void) {
	uint32_t token;
	plasmid_ref ref = promise(store, 6, ELSEWHERE, &token);
	plasmid_item item = draft_for(store, ref, 40000, NULL, 0);
	WELL(item.status);
	WELL(plasmid_free(store, REF(ref)));
	memset((void *)(uintptr_t)item.room, 1, 40000);
	CHECK(plasmid_seal(store, item.token) == PLASMID_E_FREED);
	WELL(plasmid_abort(store, item.token));
	plasmid_release(NULL, (void *)(uintptr_t)item.context);
	CHECK(plasmid_state(store, REF(ref)) == PLASMID_E_FREED);
	WELL(plasmid_forget(store, token));
	plasmid_remote row = row_of(6, ELSEWHERE);
	CHECK(plasmid_promise(store, &row, 1) == PLASMID_E_FREED && row.status == PLASMID_E_FREED && row.token == 0);
	ref = promise(store, 7, ELSEWHERE, &token);
	WELL(plasmid_free(store, REF(ref)));
	CHECK(plasmid_state(store, REF(ref)) == PLASMID_E_FREED);
	WELL(plasmid_forget(store, token));
}

/* Like a task that stores its result in one call. */
static void a_promise_without_a_home_is_made_here(void) {
	uint32_t token, words[3] = {5, 6, 7};
	plasmid_ref ref = promise(store, 8, 0, &token);
	CHECK(plasmid_watch(store, REF(ref)) == 1);
	plasmid_span span = {.address = (uint64_t)(uintptr_t)words, .bytes = sizeof words};
	plasmid_item item = {.ref = ref,
	                     .inband = (uint64_t)(uintptr_t)words,
	                     .inband_bytes = 4,
	                     .buffers = (uint64_t)(uintptr_t)&span,
	                     .buffer_count = 1,
	                     .flags = PLASMID_ITEM_REMOTE};
	WELL(plasmid_create(store, &item));
	int32_t sealed = plasmid_seal(store, item.token);
	WELL(sealed);
	CHECK(plasmid_watch(store, REF(ref)) == 0 && plasmid_peek(store, REF(ref)) == 76);
	CHECK(memcmp(plasmid_exchange_of(store)->data + 64, words, sizeof words) == 0);
	WELL(plasmid_forget(store, (uint32_t)sealed));
	WELL(plasmid_forget(store, token));
}

/* Like a task that ran on another node and left its result there. */
static void a_promise_can_move_to_another_node(void) {
	uint32_t token;
	plasmid_home home = {.node = ELSEWHERE, .slot = 5};
	plasmid_remote row;
	plasmid_ref ref = promise(store, 11, 0, &token);
	CHECK(plasmid_watch(store, REF(ref)) == 1 && plasmid_requests(store, &row, 1) == 0);
	WELL(plasmid_redirect(store, REF(ref), &home));
	CHECK(plasmid_watch(store, REF(ref)) == 1 && plasmid_requests(store, &row, 1) == 1);
	CHECK(row.home.node == ELSEWHERE && row.home.slot == 5 && row.priority == 2);
	WELL(plasmid_forget(store, receive(store, ref, 40, 3, NULL, 0)));
	CHECK(plasmid_peek(store, REF(ref)) == 40);
	WELL(plasmid_home_of(store, REF(ref), &home));
	CHECK(home.node == ELSEWHERE && home.slot == 5);
	WELL(plasmid_forget(store, token));
	/* And the other way round. */
	plasmid_ref made = promise(store, 12, ELSEWHERE, &token);
	WELL(plasmid_redirect(store, REF(made), &(plasmid_home){0}));
	CHECK(plasmid_watch(store, REF(made)) == 1 && plasmid_requests(store, &row, 1) == 0);
	WELL(plasmid_forget(store, receive(store, made, 10, 1, NULL, 0)));
	CHECK(plasmid_redirect(store, REF(made), &home) == PLASMID_E_ALREADY_SEALED);
	WELL(plasmid_forget(store, token));
}

static void a_small_object_needs_no_draft(void) {
	int32_t token = plasmid_promise_new(store);
	WELL(token);
	plasmid_ref refs[2] = {plasmid_exchange_of(store)->ref, promise(store, 13, 0, NULL)};
	int32_t codes[2];
	CHECK(plasmid_watch_many(store, refs, 2, codes) == 1 && codes[0] == 1 &&
	      codes[1] == 0); /* nothing retains the second */
	memset(plasmid_exchange_of(store)->data, 5, 4096);
	WELL(plasmid_fulfil(store, REF(refs[0]), 4096));
	CHECK(plasmid_watch(store, REF(refs[0])) == 0 && plasmid_peek(store, REF(refs[0])) == 4096);
	CHECK(plasmid_exchange_of(store)->data[4095] == 5);
	CHECK(plasmid_fulfil(store, REF(refs[0]), 1) == PLASMID_E_ALREADY_SEALED);
	CHECK(plasmid_fulfil(store, REF(refs[1]), 1) == PLASMID_E_LOST);
	CHECK(plasmid_fulfil(store, REF(refs[0]), 4097) == PLASMID_E_INVALID);
	WELL(plasmid_forget(store, (uint32_t)token));
}

/* More objects than one critical section creates. */
static void small_objects_arrive_together(void) {
	enum {
		COUNT = 150,
		SKIPPED = 3,
		LARGE = 70,
		LOST = 128
	};
	static uint8_t payload[2 * COUNT + 4097];
	plasmid_ref refs[COUNT];
	uint32_t tokens[COUNT];
	int32_t lengths[COUNT], codes[COUNT];
	uint8_t *at = payload;
	for (uint32_t i = 0; i < COUNT; i++) {
		refs[i] = promise(store, 100 + i, ELSEWHERE, &tokens[i]);
		lengths[i] = i == SKIPPED ? -1 : i == LARGE ? 4097 : 2;
		if (i != SKIPPED)
			at = (uint8_t *)memset(at, (int)i, (size_t)lengths[i]) + lengths[i];
	}
	WELL(plasmid_fail(store, REF(refs[LOST]), PLASMID_E_LOST));
	WELL(plasmid_fulfil_many(store, refs, lengths, payload, COUNT, codes));
	CHECK(codes[SKIPPED] == PLASMID_E_NOT_SEALED && codes[LARGE] == PLASMID_E_INVALID && codes[LOST] == PLASMID_E_LOST);
	for (uint32_t i = 0; i < COUNT; i++) {
		if (i != SKIPPED && i != LARGE && i != LOST)
			CHECK(codes[i] == 0 && plasmid_peek(store, REF(refs[i])) == 2 && plasmid_exchange_of(store)->data[1] == i);
		WELL(plasmid_forget(store, tokens[i]));
	}
}

static void *receive_later(void *ref) {
	plasmid_store *other;
	WELL(plasmid_open(DIRECTORY, name, &options, &other));
	wait_ms(50);
	WELL(plasmid_forget(other, receive(other, *(const plasmid_ref *)ref, 30, 9, NULL, 0)));
	WELL(plasmid_close(other));
	return NULL;
}

static void a_waiter_wakes_at_the_seal(void) {
	uint32_t token;
	pthread_t thread;
	plasmid_ref ref = promise(store, 9, ELSEWHERE, &token);
	CHECK(pthread_create(&thread, NULL, receive_later, &ref) == 0);
	CHECK(plasmid_block(store, REF(ref), 5000) == 0);
	CHECK(plasmid_peek(store, REF(ref)) == 30);
	pthread_join(thread, NULL);
	WELL(plasmid_forget(store, token));
}

static void a_lost_object_that_returns_to_its_slot_is_still_contained(void) {
	uint32_t token, inner_token;
	plasmid_ref inner = promise(store, 9131, 0, &inner_token), ref = promise(store, 9130, ELSEWHERE, &token);
	WELL(plasmid_forget(store, receive(store, ref, 30, 9, &inner, 1)));
	WELL(plasmid_fail(store, REF(inner), PLASMID_E_LOST));
	WELL(plasmid_forget(store, inner_token));
	CHECK(promise(store, 9131, 0, &inner_token).slot == inner.slot);
	WELL(plasmid_check(store));
	WELL(plasmid_forget(store, token));
	WELL(plasmid_forget(store, inner_token));
}

#ifndef PLASMID_DEBUG_CHECK /* that build aborts when it detects the corruption */
/* The queue of containers that release their refs is damaged, and lacks this one. */
static void a_copy_outside_its_queue_is_received_again(void) {
	uint32_t token, inner_token;
	plasmid_ref inner = promise(store, 31, ELSEWHERE, &inner_token), ref = promise(store, 30, ELSEWHERE, &token);
	WELL(plasmid_forget(store, receive(store, ref, 30, 9, &inner, 1)));
	store->client->super->drop_tail = inner.slot;
	WELL(plasmid_evict(store, REF(ref)));
	CHECK(draft_for(store, ref, 30, &inner, 1).status == PLASMID_E_CORRUPT);
	WELL(plasmid_forget(store, receive(store, ref, 30, 9, &inner, 1)));
	WELL(plasmid_forget(store, token));
	WELL(plasmid_forget(store, inner_token));
}
#endif

int main(void) {
	snprintf(name, sizeof name, "%s", fresh_name());
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	WELL(plasmid_server(store, PLASMID_SERVER_JOIN));
	a_promise_keeps_its_slot_until_the_seal();
	an_unkept_promise_ends();
	a_ref_with_a_foreign_slot_finds_the_object();
	a_lost_object_keeps_its_home_and_can_be_promised_again();
	a_container_keeps_what_is_promised();
	an_aborted_draft_leaves_the_promise();
	a_dead_writer_leaves_the_promise();
	a_freed_promise_is_freed_for_good();
	a_promise_without_a_home_is_made_here();
	a_promise_can_move_to_another_node();
	a_small_object_needs_no_draft();
	small_objects_arrive_together();
	a_waiter_wakes_at_the_seal();
	a_lost_object_that_returns_to_its_slot_is_still_contained();
#ifndef PLASMID_DEBUG_CHECK
	a_copy_outside_its_queue_is_received_again();
#endif
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
	return 0;
}
