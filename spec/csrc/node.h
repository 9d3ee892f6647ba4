/* node.h - a small HTTP server on loopback that answers transfers like another node, optionally with injected
 * faults. */
#ifndef SPEC_NODE_H
#define SPEC_NODE_H

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdbool.h>
#include <sys/socket.h>

#include "support.h"

#define CHUNK PLASMID_CHUNK_BYTES
#define ALL UINT64_MAX

/* How to answer the next requests. */
typedef struct answer {
	const uint8_t *payload;
	uint64_t bytes;
	const char *head;         /* replaces the correct headers */
	const char *error;        /* the body, with the status 404 */
	uint32_t part;            /* maximum chunk size of a chunked body; 0: use a content length */
	uint64_t sent;            /* bytes of the response that are sent */
	uint64_t flipped;         /* position of a damaged byte in the body; ALL: none */
	uint64_t more;            /* extra bytes after the correct body, included in the length */
	uint32_t slice, pause_ms; /* pause after each `slice` bytes */
	bool silent;              /* the connection stays open after the sent bytes */
	bool closes;              /* the connection closes unannounced after a complete response */
} answer;

typedef struct node {
	int listener;
	uint16_t port;
	pthread_t thread;
	pthread_mutex_t mutex;
	answer answer;
	uint32_t accepted, open; /* connections */
} node;

static void put_text(uint8_t *to, uint64_t *at, const char *text) {
	memcpy(to + *at, text, strlen(text));
	*at += strlen(text);
}

/* Returns the body: chunks, each with its checksum. */
static uint8_t *body_of(const answer *how, uint64_t from, uint64_t *bytes) {
	uint64_t rest = how->bytes - from, length = rest + (rest + CHUNK - 1) / CHUNK * 8 + how->more, at = 0;
	uint8_t *body = calloc(1, length + 1);
	CHECK(body != NULL);
	for (uint64_t next; from < how->bytes; from = next) {
		uint64_t sum;
		next = from + CHUNK < how->bytes ? from + CHUNK : how->bytes;
		memcpy(body + at, how->payload + from, next - from);
		WELL(plasmid_checksum(how->payload + from, next - from, &sum));
		memcpy(body + at + (next - from), &sum, 8);
		at += next - from + 8;
	}
	if (how->flipped < length)
		body[how->flipped] ^= 64;
	*bytes = length;
	return body;
}

/* Returns the whole response. */
static uint8_t *response_of(const answer *how, uint64_t from, uint64_t *bytes) {
	uint64_t length = how->error != NULL ? strlen(how->error) : 0, at = 0;
	uint8_t *body = how->error != NULL ? (uint8_t *)strdup(how->error) : body_of(how, from, &length);
	uint64_t parts = how->part == 0 ? 0 : length / how->part + 2;
	uint8_t *all = malloc(length + parts * 32 + 65536);
	char line[256];
	CHECK(all != NULL);
	if (how->part == 0)
		snprintf(line, sizeof line, "Content-Length: %llu\r\n\r\n", (unsigned long long)length);
	else
		snprintf(line, sizeof line, "transfer-encoding:  chunked \r\n\r\n");
	put_text(all, &at,
	         how->head != NULL    ? how->head
	         : how->error != NULL ? "HTTP/1.1 404 Not Found\r\n"
	                              : "HTTP/1.1 200 OK\r\n");
	if (how->head == NULL)
		put_text(all, &at, line);
	for (uint64_t done = 0, part; done < length; done += part) {
		part = how->part == 0 || length - done < how->part ? length - done : how->part;
		snprintf(line, sizeof line, "%llx%s\r\n", (unsigned long long)part, done % 3 == 0 ? "; a=b" : "");
		if (how->part != 0)
			put_text(all, &at, line);
		memcpy(all + at, body + done, part);
		at += part;
		if (how->part != 0)
			put_text(all, &at, "\r\n");
	}
	if (how->part != 0)
		put_text(all, &at, "0\r\nA-Trailer: 1\r\n\r\n");
	free(body);
	*bytes = at;
	return all;
}

/* Reads a request. Returns the offset at which the payload starts, or ALL if the connection has closed. */
static uint64_t next_request(int socket) {
	char text[4096];
	uint32_t length = 0;
	for (;;) {
		ssize_t got = recv(socket, text + length, sizeof text - 1 - length, 0);
		if (got <= 0)
			return ALL;
		length += (uint32_t)got;
		text[length] = 0;
		if (strstr(text, "\r\n\r\n") != NULL)
			break;
	}
	const char *from = strstr(text, "from=");
	return from == NULL ? 0 : strtoull(from + 5, NULL, 10);
}

/* Returns whether all bytes were sent. */
static bool send_slowly(int socket, const answer *how, const uint8_t *from, uint64_t bytes) {
	while (bytes > 0) {
		uint64_t slice = how->slice != 0 && how->slice < bytes ? how->slice : bytes;
		ssize_t sent = send(socket, from, slice, MSG_NOSIGNAL);
		if (sent <= 0)
			return false;
		from += sent;
		bytes -= (uint64_t)sent;
		if (how->pause_ms != 0)
			wait_ms(how->pause_ms);
	}
	return true;
}

typedef struct node_connection {
	node *node;
	int socket;
} node_connection;

static void *serve(void *argument) {
	node_connection connection = *(node_connection *)argument;
	node *it = connection.node;
	free(argument);
	for (;;) {
		uint64_t from = next_request(connection.socket), bytes;
		if (from == ALL)
			break;
		pthread_mutex_lock(&it->mutex);
		answer how = it->answer;
		pthread_mutex_unlock(&it->mutex);
		uint8_t *response = response_of(&how, from, &bytes);
		bool cut = how.sent < bytes;
		bool sent = send_slowly(connection.socket, &how, response, cut ? how.sent : bytes);
		free(response);
		char byte;
		if (sent && cut && how.silent)
			sent = recv(connection.socket, &byte, 1, 0) > 0;
		if (!sent || cut || how.closes)
			break;
	}
	close(connection.socket);
	pthread_mutex_lock(&it->mutex);
	it->open--;
	pthread_mutex_unlock(&it->mutex);
	return NULL;
}

static void *listen_for(void *argument) {
	node *it = argument;
	for (;;) {
		int socket = accept4(it->listener, NULL, NULL, SOCK_CLOEXEC), on = 1;
		if (socket < 0)
			return NULL;
		setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
		node_connection *connection = malloc(sizeof *connection);
		CHECK(connection != NULL);
		*connection = (node_connection){.node = it, .socket = socket};
		pthread_mutex_lock(&it->mutex);
		it->accepted++;
		it->open++;
		pthread_mutex_unlock(&it->mutex);
		pthread_t thread;
		CHECK(pthread_create(&thread, NULL, serve, connection) == 0);
		pthread_detach(thread);
	}
}

static inline void node_begin(node *it) {
	struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t length = sizeof address;
	*it = (node){.mutex = PTHREAD_MUTEX_INITIALIZER};
	it->listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	CHECK(it->listener >= 0 && bind(it->listener, (struct sockaddr *)&address, length) == 0);
	CHECK(listen(it->listener, 64) == 0 && getsockname(it->listener, (struct sockaddr *)&address, &length) == 0);
	it->port = ntohs(address.sin_port);
	CHECK(pthread_create(&it->thread, NULL, listen_for, it) == 0);
}

static inline uint32_t node_count(node *it, const uint32_t *field) {
	pthread_mutex_lock(&it->mutex);
	uint32_t count = *field;
	pthread_mutex_unlock(&it->mutex);
	return count;
}

static inline void node_answer(node *it, answer how) {
	pthread_mutex_lock(&it->mutex);
	it->answer = how;
	pthread_mutex_unlock(&it->mutex);
}

/* The clients must have closed their connections, or do so soon. */
static inline void node_end(node *it) {
	shutdown(it->listener, SHUT_RDWR);
	pthread_join(it->thread, NULL);
	close(it->listener);
	for (uint32_t turn = 0; node_count(it, &it->open) > 0; turn++) {
		CHECK(turn < 15000);
		wait_ms(1);
	}
	wait_ms(2); /* lets the last thread exit */
}

/* ---- receiving --------------------------------------------------------------------------------- */

/* Begins a transfer. The request names the offset. */
static inline int32_t begin_receive(plasmid_store *store, const node *from, const plasmid_span *to, uint32_t count,
                                    uint64_t offset, uint32_t idle_ms) {
	char request[128];
	int length = snprintf(request, sizeof request, "GET /object?from=%llu HTTP/1.1\r\nHost: node\r\n\r\n",
	                      (unsigned long long)offset);
	plasmid_receive order = {
			.host = (uint64_t)(uintptr_t) "127.0.0.1",
			.port = from->port,
			.request = (uint64_t)(uintptr_t)request,
			.request_bytes = (uint32_t)length,
			.destinations = (uint64_t)(uintptr_t)to,
			.destination_count = count,
			.offset = offset,
			.idle_ms = idle_ms,
	};
	return plasmid_receive_begin(store, &order);
}

/* Waits as an event loop does, until the store is woken. */
static inline void wait_for_wake(plasmid_store *store) {
	struct pollfd wake = {.fd = plasmid_wake_fd(store), .events = POLLIN};
	char datagram[64];
	CHECK(poll(&wake, 1, 20000) == 1);
	while (recv(wake.fd, datagram, sizeof datagram, MSG_DONTWAIT) > 0) {
	}
	WELL(plasmid_events(store));
}

/* Returns the transfer's result, and closes it. */
static inline int32_t end_receive(plasmid_store *store, int32_t order, plasmid_received *state) {
	int32_t r;
	CHECK(order > 0);
	while ((r = plasmid_receive_poll(store, (uint32_t)order, state)) == 1)
		wait_for_wake(store);
	WELL(plasmid_receive_end(store, (uint32_t)order));
	return r;
}

static inline plasmid_store *open_for_receiving(void) {
	static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards fresh_name */
	plasmid_store *store;
	const plasmid_options options = {.capacity = 32u << 20, .flags = PLASMID_OPEN_LAST_CLOSE};
	pthread_mutex_lock(&mutex);
	WELL(plasmid_open(DIRECTORY, fresh_name(), &options, &store));
	pthread_mutex_unlock(&mutex);
	WELL(plasmid_wake_fd(store));
	return store;
}

#endif
