/* When the heap is full of objects retained only by one process's views, the views move to private memory and the space
 * is freed. The views keep their addresses and bytes while other threads read and write them. An object that anything
 * else retains stays in the store. */
#include <pthread.h>
#include <stdbool.h>

#include "support.h"

#include "segment/client/client.h"

#define BYTES (200u * 1024u)
#define ANY UINT64_MAX

typedef struct view {
	volatile uint8_t *at;
	uint64_t context;
} view;

static const char *name;

static plasmid_store *open_store(void) {
	plasmid_options options = {.capacity = 1u << 20};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	return store;
}

/* Puts an object filled with one byte value. Returns its handle's token, or STORE_FULL. */
static int32_t put(plasmid_store *store, uint8_t value, const char *label, uint32_t flags, plasmid_ref *ref) {
	static __thread uint8_t bytes[BYTES];
	memset(bytes, value, sizeof bytes);
	plasmid_span span = {.address = (uint64_t)(uintptr_t)bytes, .bytes = sizeof bytes};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span,
	                     .buffer_count = 1,
	                     .name = (uint64_t)(uintptr_t)label,
	                     .name_bytes = label == NULL ? 0 : (uint32_t)strlen(label),
	                     .flags = flags};
	int32_t r = plasmid_put_many(store, &item, 1);
	*ref = item.ref;
	return r < 0 ? r : (int32_t)item.token;
}

/* Like put, but makes space as often as necessary. */
static int32_t put_somehow(plasmid_store *store, uint8_t value, plasmid_ref *ref) {
	for (;;) {
		int32_t r = put(store, value, NULL, 0, ref);
		if (r != PLASMID_E_STORE_FULL)
			return r;
		CHECK(plasmid_privatize(store, ANY) > 0);
	}
}

static view get(plasmid_store *store, plasmid_ref ref) {
	WELL(plasmid_lease(store, REF(ref)));
	const plasmid_buffer_row *row = (const plasmid_buffer_row *)(uintptr_t)plasmid_exchange_of(store)->rows;
	return (view){.at = (volatile uint8_t *)(uintptr_t)row->address, .context = row->context};
}

static void let_go(view v) {
	plasmid_release(NULL, (void *)(uintptr_t)v.context);
}

/* Hidden from the thread sanitizer, which treats the system calls that move the pages as writes that race with these
 * reads. */
__attribute__((no_sanitize("thread"), noinline)) static bool shows(view v, uint8_t value) {
	for (uint32_t i = 0; i < BYTES; i += 97)
		if (v.at[i] != value)
			return false;
	return true;
}

__attribute__((no_sanitize("thread"), noinline)) static void set(view v, uint32_t at, uint8_t value) {
	v.at[at] = value;
}

__attribute__((no_sanitize("thread"), noinline)) static uint8_t value_at(view v, uint32_t at) {
	return v.at[at];
}

/* Everything that was moved has its original mapping again, and the whole heap is free. */
static void nothing_is_left(plasmid_store *store) {
	plasmid_stats stats;
	WELL(plasmid_drain(store));
	WELL(plasmid_check(store));
	WELL(plasmid_stats_of(store, &stats));
	CHECK(stats.leases == 0 && store->client->views.covers == 0 && store->client->views.private_bytes == 0);
	plasmid_span span = {.bytes = (1u << 20) - 4096};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
	WELL(plasmid_create(store, &item));
	plasmid_release(NULL, (void *)(uintptr_t)item.context);
	WELL(plasmid_drain(store));
}

static void end(plasmid_store *store) {
	nothing_is_left(store);
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

/* A loop always keeps its last views, like an async function does. So 4 of 5 extents are in use at any time. */
static void a_loop_goes_on(void) {
	view views[10] = {0};
	name = fresh_name();
	plasmid_store *store = open_store();
	uint32_t cow_states = scaled(400) + 20;
	for (uint32_t i = 0; i < cow_states; i++) {
		plasmid_ref ref;
		view *old = &views[i % 10];
		if (old->at != NULL) {
			CHECK(shows(*old, (uint8_t)(i - 10)));
			let_go(*old);
		}
		int32_t token = put_somehow(store, (uint8_t)i, &ref);
		WELL(token);
		*old = get(store, ref);
		/* Every third view is written to, before or after its object leaves the store. */
		if (i % 3 == 0)
			set(*old, 1, 250);
		WELL(plasmid_forget(store, (uint32_t)token));
		CHECK(shows(*old, (uint8_t)i));
		if (i >= 9 && (i - 9) % 3 == 0)
			CHECK(value_at(views[(i - 9) % 10], 1) == 250);
		WELL(plasmid_check(store));
	}
	for (uint32_t i = 0; i < 10; i++)
		let_go(views[i]);
	end(store);
}

/* ---- other threads use the views meanwhile -------------------------------------------------------------- */

#define WORKERS 3
static uint32_t over;
static view shared[5];

static void *use(void *argument) {
	uint32_t self = (uint32_t)(uintptr_t)argument;
	for (uint8_t turn = 0; __atomic_load_n(&over, __ATOMIC_ACQUIRE) == 0; turn++)
		for (uint32_t i = 0; i < 5; i++) {
			CHECK(shows(shared[i], (uint8_t)(10 + i)));
			if (i % 2 == 1) {
				/* Each thread has its own byte, between those that are compared. */
				set(shared[i], 4096 * self + 1, turn);
				CHECK(value_at(shared[i], 4096 * self + 1) == turn);
			}
		}
	return NULL;
}

static void others_read_and_write(void) {
	pthread_t threads[WORKERS];
	for (uint32_t round = 0; round < scaled(40); round++) {
		name = fresh_name();
		plasmid_store *store = open_store();
		for (uint32_t i = 0; i < 5; i++) {
			plasmid_ref ref;
			int32_t token = put_somehow(store, (uint8_t)(10 + i), &ref);
			WELL(token);
			shared[i] = get(store, ref);
			WELL(plasmid_forget(store, (uint32_t)token));
		}
		over = 0;
		for (uintptr_t i = 0; i < WORKERS; i++)
			CHECK(pthread_create(&threads[i], NULL, use, (void *)(i + 1)) == 0);
		for (uint32_t i = 0; i < 8; i++) {
			plasmid_ref ref;
			int32_t token = put_somehow(store, (uint8_t)i, &ref);
			WELL(token);
			WELL(plasmid_forget(store, (uint32_t)token));
		}
		__atomic_store_n(&over, 1, __ATOMIC_RELEASE);
		for (uint32_t i = 0; i < WORKERS; i++)
			pthread_join(threads[i], NULL);
		for (uint32_t i = 0; i < 5; i++)
			let_go(shared[i]);
		end(store);
	}
}

/* ---- other holders of an object ------------------------------------------------------------------------- */

static plasmid_ref kept;

static void hold_elsewhere(bool lease, int ready, int done) {
	char byte;
	plasmid_store *store = open_store();
	if (lease)
		get(store, kept);
	else
		WELL(plasmid_retain(store, REF(kept)));
	CHECK(write(ready, "r", 1) == 1 && read(done, &byte, 1) == 0);
	WELL(plasmid_close(store));
	_exit(0);
}

enum keeper {
	BY_REF,
	BY_PIN,
	BY_PINNING_NAME,
	BY_CONTAINER,
	BY_LEASE_ELSEWHERE,
	BY_REF_ELSEWHERE,
	KEEPERS
};

/* One in five objects is retained by more than its view: it stays, and the others are removed. */
static void nothing_else_is_lost(enum keeper by) {
	view views[5];
	plasmid_ref refs[5], more;
	int32_t tokens[5], r;
	int ready[2], done[2], status;
	char byte;
	name = fresh_name();
	plasmid_store *store = open_store();
	uint32_t flags = by == BY_PIN ? PLASMID_ITEM_PIN : by == BY_PINNING_NAME ? PLASMID_ITEM_PIN_NAME : 0;
	for (uint32_t i = 0; i < 5; i++) {
		tokens[i] = put(store, (uint8_t)i, i == 2 ? "kept" : NULL, i == 2 ? flags : 0, &refs[i]);
		WELL(tokens[i]);
		views[i] = get(store, refs[i]);
	}
	kept = refs[2];
	if (by == BY_CONTAINER) {
		plasmid_item item = {.references = (uint64_t)(uintptr_t)&kept, .reference_count = 1, .flags = PLASMID_ITEM_PIN};
		WELL(plasmid_put_many(store, &item, 1));
	}
	pid_t other = 0;
	if (by >= BY_LEASE_ELSEWHERE) {
		CHECK(pipe(ready) == 0 && pipe(done) == 0);
		other = fork();
		if (other == 0) {
			close(done[1]);
			hold_elsewhere(by == BY_LEASE_ELSEWHERE, ready[1], done[0]);
		}
		CHECK(read(ready[0], &byte, 1) == 1);
	}
	for (uint32_t i = 0; i < 5; i++)
		if (i != 2 || by != BY_REF)
			WELL(plasmid_forget(store, (uint32_t)tokens[i]));
	for (uint32_t i = 0; i < 4; i++)
		WELL(put_somehow(store, 77, &more));
	CHECK(put(store, 77, NULL, 0, &more) == PLASMID_E_STORE_FULL && plasmid_privatize(store, ANY) == 0);
	CHECK(plasmid_state(store, REF(kept)) == 0);
	for (uint32_t i = 0; i < 5; i++) {
		CHECK(shows(views[i], (uint8_t)i));
		CHECK(i == 2 || plasmid_state(store, REF(refs[i])) == PLASMID_E_LOST);
		let_go(views[i]);
	}
	if (other != 0) {
		close(done[1]);
		CHECK(waitpid(other, &status, 0) == other && status == 0);
		close(done[0]);
		close(ready[0]);
		close(ready[1]);
	}
	WELL(plasmid_drain(store));
	WELL(plasmid_check(store));
	r = plasmid_close(store);
	WELL(r);
	WELL(plasmid_destroy(DIRECTORY, name));
}

/* Views of a freed object move too, but never beyond the limit. */
static void freed_ones_go_within_the_limit(void) {
	view views[5];
	plasmid_ref refs[5], more;
	name = fresh_name();
	plasmid_store *store = open_store();
	for (uint32_t i = 0; i < 5; i++) {
		int32_t token = put(store, (uint8_t)i, NULL, 0, &refs[i]);
		WELL(token);
		views[i] = get(store, refs[i]);
		WELL(plasmid_free(store, REF(refs[i])));
		if (i % 2 == 0)
			WELL(plasmid_forget(store, (uint32_t)token));
	}
	CHECK(put(store, 9, NULL, 0, &more) == PLASMID_E_STORE_FULL);
	CHECK(plasmid_privatize(store, BYTES) == PLASMID_E_NO_MEMORY && store->client->views.private_bytes == 0);
	CHECK(plasmid_privatize(store, 2 * BYTES) == 1);
	WELL(put(store, 9, NULL, 0, &more));
	CHECK(put(store, 9, NULL, 0, &more) == PLASMID_E_STORE_FULL);
	CHECK(plasmid_privatize(store, 2 * BYTES) == PLASMID_E_NO_MEMORY);
	CHECK(plasmid_state(store, REF(refs[1])) == PLASMID_E_FREED);
	for (uint32_t i = 0; i < 5; i++) {
		CHECK(shows(views[i], (uint8_t)i));
		let_go(views[i]);
	}
	WELL(plasmid_drain(store));
	WELL(plasmid_check(store));
	CHECK(store->client->views.private_bytes == 0 && store->client->views.covers == 0);
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

int main(void) {
	int keepers = KEEPERS;
#ifdef __SANITIZE_THREAD__
	keepers = BY_LEASE_ELSEWHERE; /* under this sanitizer, the child of a multithreaded process can't start threads */
#endif
	for (int by = 0; by < keepers; by++)
		nothing_else_is_lost((enum keeper)by);
	freed_ones_go_within_the_limit();
	a_loop_goes_on();
	others_read_and_write();
	return 0;
}
