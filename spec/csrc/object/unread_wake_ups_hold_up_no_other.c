/* An unread datagram counts against the buffer of the socket that sent it. So a process that has woken a few hundred
 * paused waiters has a full buffer, and must still wake the next ones, and its own event loop. */
#include <poll.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include "api/store.h"
#include "platform/sockets/wake_socket.h"
#include "segment/client/descriptors.h"
#include "segment/wait/waiters.h"
#include "support.h"

#define WAITERS 300u

static char name[64];

static plasmid_store *open_store(void) {
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &(plasmid_options){.capacity = 1u << 20, .max_clients = WAITERS + 1}, &store));
	return store;
}

/* Returns the socket of an event loop that waits for the name. */
static int watch(plasmid_store *store, char letter) {
	const int fd = plasmid_wake_fd(store);
	WELL(fd);
	plasmid_exchange_of(store)->name[0] = (uint8_t)letter;
	WELL(plasmid_watch_name(store, 1));
	return fd;
}

static bool is_woken(int fd) {
	return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, HANG_MS) == 1;
}

/* The default buffer holds 278 datagrams, but a system may have a larger one, and slow builds have fewer waiters. */
static void shrink_buffer(plasmid_store *store) {
	const int bytes = 0;
	CHECK(setsockopt(pm_wake_sender_fd(store->client), SOL_SOCKET, SO_SNDBUF, &bytes, sizeof bytes) == 0);
}

/* It reports its wake-up without reading it, and stays: its exit would free the buffer, and wake all the others. */
static void wait_unread(int report, int end) {
	char byte;
	const int fd = watch(open_store(), 'a');
	CHECK(write(report, "", 1) == 1);
	byte = (char)is_woken(fd);
	CHECK(write(report, &byte, 1) == 1 && read(end, &byte, 1) == 0);
	_exit(0);
}

static void every_paused_waiter_is_woken(void) {
	const uint32_t count = getenv("PLASMID_TEST_QUICK") != NULL ? 16 : scaled(WAITERS);
	int report[2], end[2], status;
	char byte;
	CHECK(pipe(report) == 0 && pipe(end) == 0);
	for (uint32_t i = 0; i < count; i++) {
		const pid_t pid = fork();
		CHECK(pid >= 0);
		if (pid == 0) {
			close(end[1]);
			wait_unread(report[1], end[0]);
		}
		CHECK(read(report[0], &byte, 1) == 1);
	}
	plasmid_store *store = open_store();
	shrink_buffer(store);
	plasmid_item item = {.inband = (uintptr_t) "1", .inband_bytes = 1, .name = (uintptr_t) "a", .name_bytes = 1};
	WELL(plasmid_put_many(store, &item, 1));
	for (uint32_t i = 0; i < count; i++)
		CHECK(read(report[0], &byte, 1) == 1 && byte == 1);
	close(end[1]);
	for (uint32_t i = 0; i < count; i++)
		CHECK(wait(&status) > 0 && status == 0);
	WELL(plasmid_close(store));
}

/* Fills the store's buffer with datagrams to other sockets. */
static void fill_buffer(plasmid_store *store) {
	shrink_buffer(store);
	for (uint64_t i = 0; i < 32; i++) {
		const uint64_t socket = (uint64_t)getpid() << 32 | i;
		CHECK(pm_wake_socket_open(socket, 1) >= 0);
		CHECK(pm_wake_socket_send(pm_wake_sender_fd(store->client), socket, 1));
	}
}

/* Its notifier thread sends the datagram, with the same full buffer, and at first without a descriptor to spare. */
static void the_own_loop_is_woken(void) {
	struct rlimit limit;
	plasmid_store *store = open_store();
	fill_buffer(store);
	const int fd = watch(store, 'b'), lowest_free = dup(fd);
	CHECK(lowest_free >= 0 && close(lowest_free) == 0 && getrlimit(RLIMIT_NOFILE, &limit) == 0);
	CHECK(setrlimit(RLIMIT_NOFILE, &(struct rlimit){(rlim_t)lowest_free, limit.rlim_max}) == 0);
	pm_wake_own(store->client);
	while (pm_load(&store->wake_sent) == 0)
		wait_ms(1);
	wait_ms(20);
	CHECK(setrlimit(RLIMIT_NOFILE, &limit) == 0);
	CHECK(is_woken(fd) && (plasmid_events(store) & PLASMID_EVENT_WAKE) != 0);
	WELL(plasmid_close(store));
}

int main(void) {
	snprintf(name, sizeof name, "%s", fresh_name());
	every_paused_waiter_is_woken();
	the_own_loop_is_woken();
	WELL(plasmid_destroy(DIRECTORY, name));
	return 0;
}
