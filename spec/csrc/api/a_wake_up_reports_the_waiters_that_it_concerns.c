/* Among thousands of waiters for names, a check reports each one whose name another process has bound, and hardly any
 * other. The lock-free search behind that never denies a bound name, while the index grows and its entries are reused. */
#include <poll.h>
#include <signal.h>

#include "support.h"

#include "object/table/name_index.h"

#define WAITERS 2000u
#define BOUND 400u

static plasmid_store *open_store(const char *name) {
	plasmid_options options = {.capacity = 16u << 20};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	return store;
}

static uint32_t write_name(char *to, const char *kind, uint32_t number) {
	return (uint32_t)sprintf(to, "%s %u", kind, number);
}

static plasmid_ref put(plasmid_store *store, const char *kind, uint32_t number) {
	char name[32];
	plasmid_item item = {.name = (uint64_t)(uintptr_t)name, .name_bytes = write_name(name, kind, number)};
	WELL(plasmid_put_many(store, &item, 1));
	WELL(plasmid_forget(store, item.token));
	return item.ref;
}

/* Binds the first BOUND names of the waiters, between many others that come and go. */
static void write_names(const char *store_name) {
	plasmid_store *store = open_store(store_name);
	for (uint32_t i = 0; i < BOUND; i++) {
		put(store, "awaited", i);
		for (uint32_t k = 0; k < scaled(100); k++) {
			const plasmid_ref other = put(store, "other", i * 100 + k);
			if (k % 2 == 0)
				WELL(plasmid_free(store, REF(other)));
		}
	}
	WELL(plasmid_close(store));
}

/* Returns true if the name is bound. */
static bool poll_waiter(plasmid_store *store, uint32_t *waiter, uint32_t number) {
	*waiter = (uint32_t)plasmid_waiter_begin(store, *waiter);
	CHECK(*waiter != 0);
	const int32_t r = plasmid_watch_name(store, write_name((char *)plasmid_exchange_of(store)->name, "awaited", number));
	WELL(r);
	CHECK(plasmid_waiter_end(store, *waiter, r == 0) == 0);
	return r == 0;
}

static void check_bound_names(const plasmid_store *store, const bool *is_bound) {
	char name[32];
	for (uint32_t i = 0; i < BOUND; i++)
		if (is_bound[i])
			CHECK(
					!pm_index_lacks(store->client, pm_name_hash(store->client, (uint8_t *)name, write_name(name, "awaited", i))));
}

int main(void) {
	const char *name = fresh_name();
	int start[2], status;
	char byte;
	CHECK(pipe(start) == 0);
	const pid_t writer = fork();
	if (writer == 0) {
		close(start[1]);
		CHECK(read(start[0], &byte, 1) == 1);
		write_names(name);
		_exit(0);
	}
	static uint32_t waiters[WAITERS], numbers[4 * WAITERS], due[WAITERS];
	static bool is_bound[WAITERS];
	plasmid_store *store = open_store(name);
	struct pollfd socket = {.fd = plasmid_wake_fd(store), .events = POLLIN};
	for (uint32_t i = 0; i < WAITERS; i++) {
		CHECK(!poll_waiter(store, &waiters[i], i) && waiters[i] < 4 * WAITERS);
		numbers[waiters[i]] = i;
	}
	CHECK(write(start[1], "", 1) == 1);

	uint32_t needless = 0;
	for (uint32_t bound = 0; bound < BOUND;) {
		CHECK(poll(&socket, 1, HANG_MS) == 1 && read(socket.fd, (char[16]){0}, 16) > 0);
		if ((plasmid_events(store) & PLASMID_EVENT_WAKE) == 0)
			continue;
		uint32_t count = 0;
		for (int32_t waiter = plasmid_waiters_check(store, 0); waiter > 0; waiter = plasmid_waiters_next(store))
			due[count++] = numbers[waiter];
		for (uint32_t i = 0; i < count; i++) {
			is_bound[due[i]] = poll_waiter(store, &waiters[due[i]], due[i]);
			CHECK(!is_bound[due[i]] || due[i] < BOUND);
			*(is_bound[due[i]] ? &bound : &needless) += 1;
		}
		check_bound_names(store, is_bound);
	}
	/* A search that meets a change of its chain gives up. */
	CHECK(needless < BOUND);
	CHECK(waitpid(writer, &status, 0) == writer && status == 0);
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
	return 0;
}
