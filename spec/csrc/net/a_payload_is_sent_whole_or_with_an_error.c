/* Threads send payloads over the application's connections, in the format that nodes receive. Connections drop, stall
 * and are closed at any time, and the store's file is truncated. The receiver never gets a corrupt chunk with a valid
 * checksum. */
#include <fcntl.h>

#include "node.h"

#define PAYLOAD (5u * CHUNK + 4321u)
#define CHUNKS (PAYLOAD / CHUNK + 1)
#define MAX_ORDERS 16

static uint8_t *payload;

/* Both ends of a connection. */
typedef struct pair {
	int own, other;
	uint16_t own_port, port;
} pair;

static pair connected(bool six) {
	struct sockaddr_storage address = {0}, near = {0};
	struct sockaddr_in6 *any = (struct sockaddr_in6 *)&address;
	socklen_t length = sizeof address;
	int listener = socket(six ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	pair it;
	address.ss_family = six ? AF_INET6 : AF_INET;
	if (six)
		any->sin6_addr = in6addr_loopback;
	else
		((struct sockaddr_in *)&address)->sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	CHECK(bind(listener, (struct sockaddr *)&address, length) == 0 && listen(listener, 1) == 0);
	CHECK(getsockname(listener, (struct sockaddr *)&address, &length) == 0);
	it.other = socket(address.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	CHECK(connect(it.other, (struct sockaddr *)&address, length) == 0);
	it.own = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
	CHECK(it.own >= 0 && getsockname(it.other, (struct sockaddr *)&near, &length) == 0);
	close(listener);
	/* The port is at the same offset in both address families. */
	it.own_port = ntohs(any->sin6_port);
	it.port = ntohs(((struct sockaddr_in6 *)&near)->sin6_port);
	return it;
}

static void disconnect(pair it) {
	close(it.own);
	close(it.other);
}

static int32_t begin_send(plasmid_store *store, pair on, const char *host, const plasmid_span *parts, uint32_t count,
                          uint64_t *sums, uint64_t offset, uint32_t idle_ms) {
	const plasmid_send order = {
			.host = (uint64_t)(uintptr_t)host,
			.parts = (uint64_t)(uintptr_t)parts,
			.sums = (uint64_t)(uintptr_t)sums,
			.offset = offset,
			.part_count = count,
			.port = on.port,
			.own_port = on.own_port,
			.idle_ms = idle_ms,
	};
	return plasmid_send_begin(store, &order);
}

static int32_t begin_whole(plasmid_store *store, pair on, uint64_t *sums, uint32_t idle_ms) {
	const plasmid_span all = {.address = (uint64_t)(uintptr_t)payload, .bytes = PAYLOAD};
	return begin_send(store, on, "127.0.0.1", &all, 1, sums, 0, idle_ms);
}

/* Returns the transfer's result, and closes it. */
static int32_t end_send(plasmid_store *store, int32_t order, uint64_t *sent) {
	int32_t r;
	CHECK(order > 0);
	while ((r = plasmid_send_poll(store, (uint32_t)order, sent)) == 1)
		wait_for_wake(store);
	WELL(plasmid_send_end(store, (uint32_t)order));
	return r;
}

/* Receives as much of the payload as arrives, on a separate thread. */
typedef struct reader {
	pthread_t thread;
	int socket;
	uint64_t from, bytes, right; /* the payload is valid up to this offset */
} reader;

static bool read_all(int socket, void *to, uint64_t bytes) {
	return recv(socket, to, bytes, MSG_WAITALL) == (ssize_t)bytes;
}

static void *read_payload(void *argument) {
	reader *it = argument;
	uint8_t *chunk = malloc(CHUNK);
	CHECK(chunk != NULL);
	for (it->right = it->from; it->right < it->bytes;) {
		uint64_t sum, expected, rest = it->bytes - it->right, bytes = rest < CHUNK ? rest : CHUNK;
		if (!read_all(it->socket, chunk, bytes))
			break;
		WELL(plasmid_checksum(chunk, bytes, &expected));
		/* The application sends the last one itself. */
		if (bytes < rest && (!read_all(it->socket, &sum, 8) || sum != expected))
			break;
		bool right = memcmp(chunk, payload + it->right, bytes) == 0;
		CHECK(right || bytes == rest);
		it->right += right ? bytes : 0;
		if (bytes == rest)
			break;
	}
	free(chunk);
	return NULL;
}

static void begin_read(reader *it, int socket, uint64_t from, uint64_t bytes) {
	*it = (reader){.socket = socket, .from = from, .bytes = bytes};
	CHECK(pthread_create(&it->thread, NULL, read_payload, it) == 0);
}

static void parts_of_any_size_are_sent(void) {
	plasmid_store *store = open_for_receiving();
	uint64_t seed = 3, sent;
	for (uint32_t turn = 0; turn < scaled(200); turn++) {
		const uint32_t sizes[] = {0, 1, 31, 33, 4096, 100000, CHUNK, CHUNK + 1};
		plasmid_span parts[40];
		uint64_t sums[CHUNKS] = {0}, known, total = 0;
		uint32_t count = 1 + roll(&seed) % 39;
		bool six = turn % 2 == 1;
		for (uint32_t i = 0; i < count; i++) {
			uint64_t bytes = i == 0 ? 77 : sizes[roll(&seed) % (turn % 4 < 2 ? 5 : 8)];
			bytes = bytes < PAYLOAD - total ? bytes : PAYLOAD - total;
			parts[i] = (plasmid_span){.address = (uint64_t)(uintptr_t)payload + total, .bytes = bytes};
			total += bytes;
		}
		uint64_t offset = roll(&seed) % ((total - 1) / CHUNK + 1) * CHUNK;
		pair on = connected(six);
		for (uint32_t again = 0; again < 2; again++) {
			reader other;
			begin_read(&other, on.other, offset, total);
			int32_t order = begin_send(store, on, six ? "::1" : "127.0.0.1", parts, count, sums, offset, 0);
			CHECK(end_send(store, order, &sent) == 0 && sent == total);
			pthread_join(other.thread, NULL);
			CHECK(other.right == total);
		}
		uint64_t last = (total - 1) / CHUNK;
		WELL(plasmid_checksum(payload + last * CHUNK, total - last * CHUNK, &known));
		CHECK(sums[last] == known && (offset == 0 || sums[0] == 0));
		disconnect(on);
	}
	WELL(plasmid_close(store));
}

/* The first thread that needs a checksum computes it for all. */
static void many_connections_share_the_checksums(void) {
	plasmid_store *store = open_for_receiving();
	for (uint32_t turn = 0; turn < scaled(20); turn++) {
		uint64_t sums[CHUNKS] = {0}, sent;
		pair on[MAX_ORDERS + 1];
		reader others[MAX_ORDERS];
		int32_t orders[MAX_ORDERS];
		for (uint32_t i = 0; i < MAX_ORDERS; i++) {
			on[i] = connected(false);
			begin_read(&others[i], on[i].other, 0, PAYLOAD);
			CHECK((orders[i] = begin_whole(store, on[i], sums, 0)) > 0);
		}
		on[MAX_ORDERS] = connected(false);
		CHECK(begin_whole(store, on[MAX_ORDERS], sums, 0) == 0);
		for (uint32_t i = 0; i < MAX_ORDERS; i++) {
			CHECK(end_send(store, orders[i], &sent) == 0);
			pthread_join(others[i].thread, NULL);
			CHECK(others[i].right == PAYLOAD);
		}
		for (uint32_t i = 0; i <= MAX_ORDERS; i++)
			disconnect(on[i]);
	}
	WELL(plasmid_close(store));
}

static void only_a_known_connection_is_used(void) {
	plasmid_store *store = open_for_receiving();
	uint64_t sums[CHUNKS] = {0};
	pair on = connected(false), wrong = on;
	wrong.port ^= 1;
	CHECK(begin_whole(store, wrong, sums, 0) == 0);
	wrong = on;
	wrong.own_port ^= 1;
	CHECK(begin_whole(store, wrong, sums, 0) == 0);
	const plasmid_span all = {.address = (uint64_t)(uintptr_t)payload, .bytes = PAYLOAD}, none = {.bytes = 5};
	CHECK(begin_send(store, on, "127.0.0.2", &all, 1, sums, 0, 0) == 0);
	CHECK(begin_send(store, on, "localhost", &all, 1, sums, 0, 0) == 0);
	CHECK(begin_send(store, on, "127.0.0.1", &none, 1, sums, 0, 0) == PLASMID_E_INVALID);
	CHECK(begin_send(store, on, "127.0.0.1", &all, 1, NULL, 0, 0) == PLASMID_E_INVALID);
	CHECK(begin_send(store, on, "127.0.0.1", &all, 1, sums, 5, 0) == PLASMID_E_INVALID);
	CHECK(begin_send(store, on, "127.0.0.1", &all, 1, sums, 6 * CHUNK, 0) == PLASMID_E_INVALID);
	disconnect(on);
	WELL(plasmid_close(store));
}

static void a_lost_or_silent_node_ends_the_order(void) {
	plasmid_store *store = open_for_receiving();
	uint64_t sums[CHUNKS] = {0}, sent;
	char some[100000];
	for (uint32_t turn = 0; turn < 4; turn++) {
		pair on = connected(false);
		int small = 65536;
		CHECK(setsockopt(on.other, SOL_SOCKET, SO_RCVBUF, &small, sizeof small) == 0);
		CHECK(setsockopt(on.own, SOL_SOCKET, SO_SNDBUF, &small, sizeof small) == 0);
		int32_t order = begin_whole(store, on, sums, turn < 2 ? 100 : 60000);
		CHECK(turn % 2 == 0 || read_all(on.other, some, sizeof some));
		if (turn >= 2)
			close(on.other);
		CHECK(end_send(store, order, &sent) == (turn < 2 ? PLASMID_E_TIMED_OUT : PLASMID_E_NODE_UNAVAILABLE));
		CHECK(sent == 0);
		close(on.own);
		if (turn < 2)
			close(on.other);
	}
	WELL(plasmid_close(store));
}

/* Once a transfer has finished, its memory may be overwritten, and the new contents are never sent. */
static void nothing_is_read_after_the_end(void) {
	uint64_t seed = 9;
	uint8_t *copy = malloc(PAYLOAD);
	CHECK(copy != NULL);
	for (uint32_t turn = 0; turn < scaled(200); turn++) {
		plasmid_store *store = open_for_receiving();
		uint64_t sums[CHUNKS] = {0};
		pair on = connected(false);
		reader other;
		const plasmid_span all = {.address = (uint64_t)(uintptr_t)copy, .bytes = PAYLOAD};
		memcpy(copy, payload, PAYLOAD);
		begin_read(&other, on.other, 0, PAYLOAD);
		int32_t order = begin_send(store, on, "127.0.0.1", &all, 1, sums, 0, 0);
		CHECK(order > 0);
		const struct timespec pause = {.tv_nsec = roll(&seed) % 3000000};
		nanosleep(&pause, NULL);
		if (turn % 3 != 0)
			WELL(plasmid_send_end(store, (uint32_t)order));
		if (turn % 3 != 1)
			WELL(plasmid_close(store));
		memset(copy, 0xee, PAYLOAD);
		shutdown(on.own, SHUT_RDWR);
		pthread_join(other.thread, NULL);
		disconnect(on);
		if (turn % 3 == 1)
			WELL(plasmid_close(store));
	}
	free(copy);
}

#ifndef __SANITIZE_THREAD__ /* TSan reports remapping a truncated file as a race with its readers */
static void a_truncated_store_confirms_no_chunk(void) {
	for (uint32_t turn = 0; turn < scaled(40) + 4; turn++) {
		plasmid_store *store;
		char path[256];
		uint64_t sums[CHUNKS] = {0}, sent;
		const char *name = fresh_name();
		const plasmid_options options = {.capacity = 32u << 20};
		WELL(plasmid_open(DIRECTORY, name, &options, &store));
		snprintf(path, sizeof path, "%s/%s.plasmid", DIRECTORY, name);
		plasmid_span part = {.address = 0, .bytes = PAYLOAD};
		plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&part, .buffer_count = 1};
		WELL(plasmid_create(store, &item));
		memcpy((void *)(uintptr_t)item.room, payload, PAYLOAD);
		const plasmid_span all = {.address = item.room, .bytes = PAYLOAD};
		pair on = connected(false);
		reader other;
		begin_read(&other, on.other, 0, PAYLOAD);
		int32_t order = begin_send(store, on, "127.0.0.1", &all, 1, sums, 0, 0), r;
		CHECK(order > 0);
		const struct timespec pause = {.tv_nsec = turn % 8 * 300000};
		nanosleep(&pause, NULL);
		CHECK(truncate(path, (off_t)(turn % 2 * 8192)) == 0);
		for (uint32_t i = 0; (r = plasmid_send_poll(store, (uint32_t)order, &sent)) == 1; i++) {
			CHECK(i < 20000);
			wait_ms(1);
		}
		CHECK(r == 0 || r == PLASMID_E_DESTROYED || r == PLASMID_E_SYSTEM);
		WELL(plasmid_send_end(store, (uint32_t)order));
		shutdown(on.own, SHUT_RDWR);
		pthread_join(other.thread, NULL);
		CHECK(r != 0 || other.right == PAYLOAD);
		disconnect(on);
		plasmid_release(NULL, (void *)(uintptr_t)item.context);
		plasmid_close(store);
		unlink(path);
	}
}
#endif

/* The connection closes with the parent's descriptors, not with the child's. */
static void a_forked_child_keeps_no_connection(void) {
	plasmid_store *store = open_for_receiving();
	uint64_t sums[CHUNKS] = {0}, sent;
	pair on = connected(false);
	int32_t order = begin_whole(store, on, sums, 0);
	CHECK(order > 0);
	wait_ms(5);
	int stay[2];
	CHECK(pipe(stay) == 0);
	pid_t child = fork();
	if (child == 0) {
		char byte;
		CHECK(plasmid_send_poll(store, (uint32_t)order, &sent) == PLASMID_E_FORKED);
		CHECK(plasmid_send_end(store, (uint32_t)order) == 0);
		close(on.own);
		close(on.other);
		close(stay[1]);
		CHECK(read(stay[0], &byte, 1) == 0);
		_exit(0);
	}
	reader other;
	begin_read(&other, on.other, 0, PAYLOAD);
	CHECK(child > 0 && end_send(store, order, &sent) == 0);
	pthread_join(other.thread, NULL);
	CHECK(other.right == PAYLOAD);
	close(on.own);
	char byte;
	CHECK(recv(on.other, &byte, 1, 0) == 0);
	close(on.other);
	close(stay[0]);
	close(stay[1]);
	int status;
	CHECK(waitpid(child, &status, 0) == child && status == 0);
	WELL(plasmid_close(store));
}

int main(void) {
	uint64_t seed = 1;
	payload = malloc(PAYLOAD);
	CHECK(payload != NULL);
	for (uint32_t i = 0; i < PAYLOAD; i++)
		payload[i] = (uint8_t)roll(&seed);
	parts_of_any_size_are_sent();
	many_connections_share_the_checksums();
	only_a_known_connection_is_used();
	a_lost_or_silent_node_ends_the_order();
	nothing_is_read_after_the_end();
#ifndef __SANITIZE_THREAD__
	a_truncated_store_confirms_no_chunk();
#endif
	a_forked_child_keeps_no_connection();
	free(payload);
	return 0;
}
