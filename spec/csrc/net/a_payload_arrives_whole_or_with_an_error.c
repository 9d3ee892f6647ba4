/* A node sends payloads of any size and encoding, and corrupts, truncates, delays and extends its responses. A transfer
 * yields either the correct bytes, or an error and the number of valid chunks, from which another transfer resumes. */
#include <sys/resource.h>

#include "node.h"

#define PAYLOAD (3u * CHUNK + 4321u)
#define SUMMED (CHUNK + 8u)
#define SILENCE_MS (scaled(100) == 100 ? 300u : 1500u) /* a busy machine delays the server, too */

static node server;
static plasmid_store *store;
static uint8_t *payload, *memory;
static plasmid_received state;

static answer right(void) {
	return (answer){.payload = payload, .bytes = PAYLOAD, .sent = ALL, .flipped = ALL};
}

/* Receives `bytes` bytes to one destination. */
static int32_t receive(answer how, uint64_t bytes, uint64_t offset, uint32_t idle_ms) {
	plasmid_span to = {.address = (uint64_t)(uintptr_t)memory, .bytes = bytes};
	node_answer(&server, how);
	return end_receive(store, begin_receive(store, &server, &to, 1, offset, idle_ms), &state);
}

static void all_destinations_are_filled_in_both_encodings(void) {
	uint64_t seed = 7;
	for (uint32_t turn = 0; turn < scaled(400); turn++) {
		plasmid_span to[40];
		const uint32_t sizes[] = {0, 1, 31, 33, 4096, 100000, CHUNK, CHUNK + 1};
		answer how = right();
		uint64_t total = 0;
		uint32_t count = roll(&seed) % 40;
		memset(memory, 0xee, PAYLOAD + 1);
		for (uint32_t i = 0; i < count; i++) {
			uint64_t bytes = sizes[roll(&seed) % (turn % 2 == 0 ? 4 : 8)];
			bytes = bytes < PAYLOAD - total ? bytes : PAYLOAD - total;
			to[i] = (plasmid_span){.address = (uint64_t)(uintptr_t)memory + total, .bytes = bytes};
			total += bytes;
		}
		how.bytes = total;
		how.part = roll(&seed) % 2 == 0 ? 0 : 1 + roll(&seed) % (1u << roll(&seed) % 22);
		how.part = how.part != 0 && how.part < total / 5000 ? (uint32_t)(total / 5000) : how.part;
		uint64_t offset = total / CHUNK == 0 ? 0 : roll(&seed) % (total / CHUNK + 1) * CHUNK;
		node_answer(&server, how);
		int32_t r = end_receive(store, begin_receive(store, &server, to, count, offset, 0), &state);
		WELL(r);
		CHECK(r == 0 && state.bytes == total && state.status == 200 && state.body_bytes == 0);
		CHECK(memcmp(memory + offset, payload + offset, total - offset) == 0 && memory[total] == 0xee);
		CHECK(offset == 0 || memory[offset - 1] == 0xee);
	}
}

static void a_wrong_checksum_ends_the_transfer_before_its_chunk(void) {
	for (uint32_t chunk = 0; chunk < 4; chunk++)
		for (uint32_t place = 0; place < 3; place++) {
			uint64_t bytes = chunk < 3 ? CHUNK : PAYLOAD % CHUNK;
			answer how = right();
			how.part = place == 1 ? 70000 : 0;
			how.flipped = (uint64_t)chunk * SUMMED + (place == 0 ? 0 : place == 1 ? bytes - 1 : bytes + 7);
			CHECK(receive(how, PAYLOAD, 0, 0) == PLASMID_E_TRANSFER && state.bytes == (uint64_t)chunk * CHUNK);
			CHECK(receive(right(), PAYLOAD, state.bytes, 0) == 0 && state.bytes == PAYLOAD);
			CHECK(memcmp(memory, payload, PAYLOAD) == 0);
		}
}

/* At each offset around the boundary, and at some in the headers. */
static void an_early_end_leaves_whole_chunks(void) {
	uint64_t head = strlen("HTTP/1.1 200 OK\r\nContent-Length: 3150081\r\n\r\n");
	for (int64_t at = -20; at < 20; at += scaled(100) == 100 ? 1 : 5) {
		answer how = right();
		how.silent = at % 15 == 0;
		int32_t expected = how.silent ? PLASMID_E_TIMED_OUT : PLASMID_E_NODE_UNAVAILABLE;
		uint32_t idle_ms = how.silent ? SILENCE_MS : 0;
		how.sent = head + SUMMED + (uint64_t)at;
		CHECK(receive(how, PAYLOAD, 0, idle_ms) == expected && state.bytes == (at < 0 ? 0 : CHUNK));
		how.sent = (uint64_t)(at + 20);
		CHECK(receive(how, PAYLOAD, 0, idle_ms) == expected && state.bytes == 0 && state.status == 0);
	}
	CHECK(receive(right(), PAYLOAD, 0, 0) == 0);
}

static void slow_bytes_are_no_silence(void) {
	answer how = right();
	how.bytes = 200;
	how.slice = 10;
	how.pause_ms = 20;
	memset(memory, 0, 200);
	CHECK(receive(how, 200, 0, 400) == 0 && memcmp(memory, payload, 200) == 0);
}

static void a_body_of_another_length_is_refused(void) {
	for (uint32_t part = 0; part < 3; part++) {
		answer how = right();
		how.part = part * 50000;
		how.more = 1;
		CHECK(receive(how, PAYLOAD, 0, 0) == PLASMID_E_TRANSFER && state.bytes < PAYLOAD);
		how.more = 0;
		CHECK(receive(how, PAYLOAD - 1, 0, 0) == PLASMID_E_TRANSFER && state.bytes < PAYLOAD);
		CHECK(receive(how, PAYLOAD + 1, 0, 0) == PLASMID_E_TRANSFER && state.bytes <= 3 * CHUNK);
		CHECK(receive(how, CHUNK, 0, 0) == PLASMID_E_TRANSFER && state.bytes == 0);
	}
}

static void a_malformed_head_is_refused(void) {
	static char long_head[40000];
	const char *heads[] = {
			"HTTP/1.1 200 OK\r\nContent-Length: 18\r\nContent-Length: 18\r\n\r\n",
			"HTTP/1.1 200 OK\r\nContent-Length: 18\r\nTransfer-Encoding: chunked\r\n\r\n",
			"HTTP/1.1 200 OK\r\nContent-Length: +18\r\n\r\n",
			"HTTP/1.1 200 OK\r\nContent-Length: 18446744073709551634\r\n\r\n",
			"HTTP/1.1 200 OK\r\nContent-Length:\r\n\r\n",
			"HTTP/1.1 200 OK\r\nContent-Length : 18\r\n\r\n",
			"HTTP/1.1 200 OK\r\n Content-Length: 18\r\n\r\n",
			"HTTP/1.1 200 OK\r\nTransfer-Encoding: gzip, chunked\r\n\r\n",
			"HTTP/1.1 200 OK\r\n\r\n",
			"HTTP/1.1 2000 OK\r\nContent-Length: 18\r\n\r\n",
			"HTTP/1.1 99 OK\r\nContent-Length: 18\r\n\r\n",
			"HTTP/2 200\r\nContent-Length: 18\r\n\r\n",
			"\r\n\r\n",
			"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n-12\r\n",
			"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n10000000000000012\r\n",
			"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n\r\n",
			"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
			long_head,
	};
	memset(long_head, 'a', sizeof long_head - 1);
	memcpy(long_head, "HTTP/1.1 200 OK\r\nb:", 19);
	answer how = right();
	how.bytes = 10;
	for (uint32_t i = 0; i < sizeof heads / sizeof *heads; i++) {
		how.head = heads[i];
		if (receive(how, 10, 0, 0) != PLASMID_E_TRANSFER || state.bytes != 0) {
			fprintf(stderr, "%.100s\n", heads[i]);
			CHECK(false);
		}
	}
	how.head = "HTTP/1.1 103 Early Hints\r\nLink: a\r\n\r\nHTTP/1.0 206\r\nCONTENT-LENGTH: 018\t\r\n\r\n";
	CHECK(receive(how, 10, 0, 0) == 0 && state.status == 206 && memcmp(memory, payload, 10) == 0);
}

static void an_error_returns_its_status_and_body(void) {
	char text[2001];
	for (uint32_t length = 0; length < sizeof text; length += 250)
		for (uint32_t part = 0; part < 3; part++) {
			answer how = right();
			memset(text, 'x', length);
			text[length] = 0;
			how.error = text;
			how.part = part * 100;
			CHECK(receive(how, 10, 0, 0) == PLASMID_E_TRANSFER && state.status == 404 && state.bytes == 0);
			CHECK(state.body_bytes == (length < PLASMID_BODY_BYTES ? length : PLASMID_BODY_BYTES));
			CHECK(memcmp(state.body, text, state.body_bytes) == 0);
		}
}

static void a_connection_serves_many_requests(void) {
	answer how = right();
	how.bytes = 100;
	CHECK(receive(how, 100, 0, 0) == 0);
	uint32_t accepted = node_count(&server, &server.accepted);
	for (uint32_t i = 0; i < 50; i++) {
		how.part = i % 2 * 50;
		how.error = i % 10 == 5 ? "no" : NULL;
		CHECK(receive(how, 100, 0, 0) == (how.error == NULL ? 0 : PLASMID_E_TRANSFER));
	}
	CHECK(node_count(&server, &server.accepted) == accepted);
	/* The node closes the keep-alive connection each time, immediately or when the next request arrives. */
	how = right();
	how.bytes = 100;
	how.closes = true;
	for (uint32_t i = 0; i < 50; i++) {
		CHECK(receive(how, 100, 0, 0) == 0);
		wait_ms(i % 2);
	}
	how.closes = false;
	CHECK(receive(how, 100, 0, 0) == 0);
	how.sent = 0;
	CHECK(receive(how, 100, 0, 0) == PLASMID_E_NODE_UNAVAILABLE);
}

static void a_missing_node_is_unavailable(void) {
	plasmid_span to = {.address = (uint64_t)(uintptr_t)memory, .bytes = 10};
	node gone;
	node_begin(&gone);
	node_end(&gone);
	CHECK(end_receive(store, begin_receive(store, &gone, &to, 1, 0, 0), &state) == PLASMID_E_NODE_UNAVAILABLE);
	CHECK(state.bytes == 0 && state.status == 0);
}

/* There is no pooled connection, and no new socket can be opened. */
static void without_descriptors_there_is_an_error(void) {
	static int taken[4096];
	struct rlimit before, fewer;
	uint32_t count = 0;
	answer how = right();
	how.sent = 0;
	CHECK(receive(how, 100, 0, 0) == PLASMID_E_NODE_UNAVAILABLE);
	how = right();
	how.bytes = 100;
	CHECK(getrlimit(RLIMIT_NOFILE, &before) == 0);
	fewer = (struct rlimit){.rlim_cur = 1024, .rlim_max = before.rlim_max};
	CHECK(setrlimit(RLIMIT_NOFILE, &fewer) == 0);
	while (node_count(&server, &server.open) > 0)
		wait_ms(1);
	while ((taken[count] = dup(0)) >= 0)
		count++;
	CHECK(receive(how, 100, 0, 0) == PLASMID_E_SYSTEM && state.bytes == 0);
	while (count > 0)
		close(taken[--count]);
	CHECK(setrlimit(RLIMIT_NOFILE, &before) == 0);
	CHECK(receive(how, 100, 0, 0) == 0);
}

static void a_wrong_order_is_refused(void) {
	const char *request = "GET / HTTP/1.1\r\n\r\n";
	char long_host[400];
	memset(long_host, 'a', sizeof long_host - 1);
	long_host[399] = 0;
	plasmid_span to[] = {{.address = (uint64_t)(uintptr_t)memory, .bytes = 10}, {.address = 0, .bytes = 0}};
	const plasmid_receive well = {
			.host = (uint64_t)(uintptr_t) "::1",
			.port = 1,
			.request = (uint64_t)(uintptr_t)request,
			.request_bytes = (uint32_t)strlen(request),
			.destinations = (uint64_t)(uintptr_t)to,
			.destination_count = 2,
	};
	for (uint32_t i = 0; i < 10; i++) {
		plasmid_receive wrong = well;
		to[1] = (plasmid_span){.address = 0, .bytes = i == 0 ? 1 : 0};
		if (i == 1)
			wrong.offset = 10;
		if (i == 2)
			wrong.offset = CHUNK;
		if (i == 3)
			wrong.port = 65536;
		if (i == 4)
			wrong.port = 0;
		if (i == 5)
			wrong.host = (uint64_t)(uintptr_t)long_host;
		if (i == 6)
			wrong.request_bytes--;
		if (i == 7)
			wrong.destinations = 0;
		if (i == 8)
			to[1] = (plasmid_span){.address = 1, .bytes = INT64_MAX};
		if (i == 9)
			wrong.host = (uint64_t)(uintptr_t) "";
		CHECK(plasmid_receive_begin(store, &wrong) == PLASMID_E_INVALID);
	}
	CHECK(plasmid_receive_poll(store, 1, &state) == PLASMID_E_INVALID);
	CHECK(plasmid_receive_poll(store, 0, &state) == PLASMID_E_INVALID);
	CHECK(plasmid_receive_end(store, 99) == 0);
}

int main(void) {
	uint64_t seed = 1;
	payload = malloc(PAYLOAD);
	memory = malloc(PAYLOAD + 1);
	CHECK(payload != NULL && memory != NULL);
	for (uint32_t i = 0; i < PAYLOAD; i++)
		payload[i] = (uint8_t)roll(&seed);
	node_begin(&server);
	store = open_for_receiving();
	a_wrong_order_is_refused();
	all_destinations_are_filled_in_both_encodings();
	a_wrong_checksum_ends_the_transfer_before_its_chunk();
	an_early_end_leaves_whole_chunks();
	slow_bytes_are_no_silence();
	a_body_of_another_length_is_refused();
	a_malformed_head_is_refused();
	an_error_returns_its_status_and_body();
	a_connection_serves_many_requests();
	a_missing_node_is_unavailable();
	without_descriptors_there_is_an_error();
	WELL(plasmid_close(store));
	node_end(&server);
	free(payload);
	free(memory);
	return 0;
}
