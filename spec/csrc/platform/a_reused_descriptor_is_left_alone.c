/* Other code in the process closes one of the store's descriptors, and another file reuses its number. The core never
 * touches that file, the store keeps working, and no process mistakes this one for dead. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "support.h"

#include "segment/client/client.h"
#include "recovery/truncation.h"
#include "platform/cpu/atomic.h"

#define VICTIM_BYTES 10000
#define LARGE (3u << 20)

static char name[64];

static plasmid_store *open_store(void) {
	plasmid_options options = {.capacity = 64u << 20, .max_clients = 8, .lock_timeout_ms = 5000};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	return store;
}

/* ---- a file that belongs to the program ---------------------------------------------------------------- */

static int make_victim(void) {
	char bytes[VICTIM_BYTES];
	int fd = memory_file();
	memset(bytes, 'v', sizeof bytes);
	CHECK(fd >= 0 && write(fd, bytes, sizeof bytes) == sizeof bytes);
	return fd;
}

static void check_victim(int fd) {
	char bytes[VICTIM_BYTES + 1];
	struct stat info;
	CHECK(fstat(fd, &info) == 0 && info.st_size == VICTIM_BYTES && info.st_blocks <= 24);
	CHECK(pread(fd, bytes, sizeof bytes, 0) == VICTIM_BYTES);
	for (int i = 0; i < VICTIM_BYTES; i++)
		CHECK(bytes[i] == 'v');
}

/* ---- everything that uses a descriptor ----------------------------------------------------------------- */

static void put_large(plasmid_store *store, uint8_t fill) {
	static uint8_t bytes[LARGE];
	memset(bytes, fill, sizeof bytes);
	plasmid_span span = {.address = (uint64_t)(uintptr_t)bytes, .bytes = sizeof bytes};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1, .flags = PLASMID_ITEM_PIN};
	WELL(plasmid_put_many(store, &item, 1));
	WELL(plasmid_lease(store, REF(item.ref)));
	plasmid_buffer_row row = *(const plasmid_buffer_row *)(uintptr_t)plasmid_exchange_of(store)->rows;
	volatile uint8_t *view = (volatile uint8_t *)(uintptr_t)row.address;
	CHECK(view[0] == fill && view[LARGE - 1] == fill);
	view[5] = (uint8_t)(fill + 1); /* maps the file to give this process private pages */
	CHECK(view[5] == (uint8_t)(fill + 1) && view[6] == fill);
	plasmid_release(NULL, (void *)(uintptr_t)row.context);
	WELL(plasmid_drain(store));
	WELL(plasmid_free(store, REF(item.ref)));
	WELL(plasmid_forget(store, item.token));
}

static void use(plasmid_store *store, uint8_t fill) {
	pm_truncation_check(store->client); /* as the notifier thread does from time to time */
	put_large(store, fill);
	WELL(plasmid_put_small(store, 64));
	int32_t number = plasmid_subscribe(store, ~0u, 0);
	WELL(number);
	WELL(plasmid_unsubscribe(store, (uint32_t)number));
	WELL(trim_store(store));
	CHECK(plasmid_reap(store) == 0);
	WELL(plasmid_check(store));
	CHECK(pm_load(&store->client->super->destroyed) == 0 && pm_load(&store->client->refused) == 0);
}

static void each_number_comes_to_mean_another_file(void) {
	strcpy(name, fresh_name());
	for (int which = 0; which < 5; which++) {
		plasmid_store *store = open_store();
		const pm_client *client = store->client;
		const int numbers[] = {client->file.fd, client->file.lock_fd, client->file.probe_fd, client->file.wake_sender};
		int victim = make_victim();
		use(store, 1);
		for (int i = 0; i < 4; i++)
			if (which == i || which == 4)
				CHECK(numbers[i] > 2 && dup2(victim, numbers[i]) == numbers[i]);
		use(store, 3);
		use(store, 5);
		WELL(plasmid_close(store));
		/* The program's own descriptors are still open. */
		for (int i = 0; i < 4; i++)
			if (which == i || which == 4)
				check_victim(numbers[i]);
		for (int i = 0; i < 4; i++)
			if (which == i || which == 4)
				close(numbers[i]);
		close(victim);
	}
	WELL(plasmid_destroy(DIRECTORY, name));
}

/* A program without standard input and output writes to any file that has their numbers, so the core must not use them. */
static void standard_numbers_are_not_taken(void) {
	int kept[3];
	strcpy(name, fresh_name());
	for (int i = 0; i < 3; i++)
		kept[i] = fcntl(i, F_DUPFD_CLOEXEC, 10);
	for (int i = 0; i < 3; i++)
		close(i);
	plasmid_store *store = open_store();
	use(store, 1);
	bool taken = false;
	for (int i = 0; i < 3; i++)
		taken |= fcntl(i, F_GETFD) >= 0;
	for (int i = 0; i < 3; i++) {
		dup2(kept[i], i);
		close(kept[i]);
	}
	CHECK(!taken);
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

/* A wake-up sent through a connected socket would be data for its peer. */
static void no_wake_goes_through_a_strangers_socket(void) {
	strcpy(name, fresh_name());
	plasmid_store *store = open_store();
	int pair[2];
	char byte;
	CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) == 0);
	CHECK(dup2(pair[0], store->client->file.wake_sender) >= 0);
	int bell = plasmid_wake_fd(store);
	WELL(bell);
	memcpy(plasmid_exchange_of(store)->name, "n", 1);
	WELL(plasmid_watch_name(store, 1));
	plasmid_item item = {
			.inband = (uint64_t)(uintptr_t) "abc", .inband_bytes = 3, .name = (uint64_t)(uintptr_t) "n", .name_bytes = 1};
	WELL(plasmid_put_many(store, &item, 1));
	char rung[8];
	for (int i = 0; i < 5000 && recv(bell, rung, sizeof rung, MSG_DONTWAIT) < 0; i++)
		wait_ms(1);
	CHECK((plasmid_events(store) & PLASMID_EVENT_WAKE) != 0);
	CHECK(read(pair[1], &byte, 1) < 0 && errno == EAGAIN);
	WELL(plasmid_close(store));
	close(bell);
	close(pair[0]);
	close(pair[1]);
	WELL(plasmid_destroy(DIRECTORY, name));
}

/* If the core cannot reopen the file, only calls that need a descriptor fail. Returns false if a core thread checked
 * the file before its descriptors were replaced: another file has its path by then, so the store counts as
 * destroyed. */
static bool a_store_that_was_moved_away_is_an_error(void) {
	char path[256], away[300];
	strcpy(name, fresh_name());
	plasmid_store *store = open_store();
	WELL(plasmid_put_small(store, 64)); /* the store has space for more of these */
	const pm_client *client = store->client;
	int victim = make_victim(), numbers[] = {client->file.fd, client->file.lock_fd, client->file.probe_fd};
	snprintf(path, sizeof path, "%s", client->file.path);
	snprintf(away, sizeof away, "%s.away", path);
	CHECK(rename(path, away) == 0);
	int other = open(path, O_CREAT | O_RDWR | O_CLOEXEC, 0600);
	CHECK(other >= 0);
	for (int i = 0; i < 3; i++)
		CHECK(dup2(victim, numbers[i]) >= 0);
	wait_ms(5); /* lets a check in progress finish */
	bool seen = pm_load(&client->super->destroyed) != 0;
	static uint8_t bytes[LARGE];
	plasmid_span span = {.address = (uint64_t)(uintptr_t)bytes, .bytes = sizeof bytes};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
	if (!seen) {
		CHECK(plasmid_put_many(store, &item, 1) == PLASMID_E_SYSTEM && strstr(plasmid_detail(), "closed the descriptors"));
		WELL(plasmid_put_small(store, 64));
		CHECK(pm_load(&client->super->destroyed) == 0);
	}
	WELL(plasmid_close(store));
	struct stat info;
	CHECK(fstat(other, &info) == 0 && info.st_size == 0 && info.st_blocks == 0);
	for (int i = 0; i < 3; i++) {
		check_victim(numbers[i]);
		close(numbers[i]);
	}
	close(victim);
	close(other);
	CHECK(unlink(path) == 0 && unlink(away) == 0);
	return !seen;
}

/* ---- the process still counts as alive ----------------------------------------------------------------- */

static int said[2], gate[2];

static void await(int from) {
	char byte;
	CHECK(read(from, &byte, 1) == 1);
}

static void hold_the_lock_without_descriptors(void) {
	plasmid_store *store = open_store();
	int null = open("/dev/null", O_RDWR | O_CLOEXEC);
	const int numbers[] = {store->client->file.fd, store->client->file.lock_fd, store->client->file.probe_fd};
	for (int i = 0; i < 3; i++)
		CHECK(dup2(null, numbers[i]) >= 0);
	CHECK(write(said[1], "", 1) == 1);
	await(gate[0]);
	CHECK(write(said[1], "", 1) == 1);
	WELL(plasmid_test_hold_lock(store, 100));
	use(store, 7);
	WELL(plasmid_close(store));
}

static void a_living_owner_keeps_its_lock(void) {
	strcpy(name, fresh_name());
	CHECK(pipe2(said, O_CLOEXEC) == 0 && pipe2(gate, O_CLOEXEC) == 0);
	plasmid_store *store = open_store();
	pid_t owner = fork();
	if (owner == 0) {
		hold_the_lock_without_descriptors();
		_exit(0);
	}
	await(said[0]);
	CHECK(plasmid_reap(store) == 0);
	CHECK(write(gate[1], "", 1) == 1);
	await(said[0]);
	for (int i = 0; i < 40; i++) {
		wait_ms(5);
		WELL(plasmid_put_small(store, 64));
	}
	int status;
	CHECK(waitpid(owner, &status, 0) == owner && status == 0);
	CHECK(store->client->super->recovered == 0 && store->client->super->reaped == 0);
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
	for (int i = 0; i < 2; i++) {
		close(said[i]);
		close(gate[i]);
	}
}

int main(void) {
	each_number_comes_to_mean_another_file();
	standard_numbers_are_not_taken();
	no_wake_goes_through_a_strangers_socket();
	uint32_t attempts = 1;
	while (!a_store_that_was_moved_away_is_an_error())
		CHECK(attempts++ < 10);
#ifdef __SANITIZE_THREAD__
	printf("the child opens a store: its threads may hang in a fork that the thread sanitizer watches\n");
	return 0;
#endif
	a_living_owner_keeps_its_lock();
	return 0;
}
