/* Compares plasmid_receive_begin with a plain recv loop that verifies nothing. Both receive the same bytes from the
 * same local sender into the same draft.
 *
 *   receive DIRECTORY MIB ROUNDS   prints both throughputs in GB/s, and the median ratios of speed and CPU time
 */
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "platform/time/clock.h"
#include "plasmid.h"

#define CHUNK PLASMID_CHUNK_BYTES
#define MAX_ROUNDS 1000

static int64_t check(int64_t result, const char *what) {
	if (result >= 0)
		return result;
	fprintf(stderr, "%s failed: %s\n", what, plasmid_detail());
	perror(what);
	exit(1);
}

static void send_all(int fd, const uint8_t *from, uint64_t bytes) {
	for (uint64_t sent = 0; sent < bytes;)
		sent += (uint64_t)check(send(fd, from + sent, bytes - sent > CHUNK ? CHUNK : bytes - sent, MSG_NOSIGNAL), "send");
}

/* Sends the body for each request, preceded by a header if the request is HTTP. */
static void serve(int listener, uint64_t bytes) {
	uint64_t length = bytes + bytes / CHUNK * 8;
	uint8_t *body = malloc(length), *at = body;
	char request[1024], head[128];
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	for (uint64_t i = 0; i < bytes / CHUNK; i++, at += CHUNK + 8) {
		uint64_t sum;
		memset(at, (int)i, CHUNK);
		plasmid_checksum(at, CHUNK, &sum);
		memcpy(at + CHUNK, &sum, 8);
	}
	snprintf(head, sizeof head, "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %llu\r\n\r\n",
	         (unsigned long long)length);
	for (;;) {
		int fd = (int)check(accept(listener, NULL, NULL), "accept");
		check(recv(fd, request, sizeof request, 0), "recv");
		if (request[0] == 'G')
			send_all(fd, (uint8_t *)head, strlen(head));
		send_all(fd, body, length);
		close(fd);
	}
}

static uint64_t plain(uint16_t port, uint8_t *to, uint64_t bytes) {
	struct sockaddr_in address = {
			.sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	uint64_t begin = pm_monotonic_ns(), length = bytes + bytes / CHUNK * 8;
	int fd = (int)check(socket(AF_INET, SOCK_STREAM, 0), "socket");
	check(connect(fd, (struct sockaddr *)&address, sizeof address), "connect");
	check(send(fd, "plain", 5, 0), "send");
	for (uint64_t got = 0; got < length;) {
		uint64_t at = got < bytes ? got : 0, chunk_bytes = bytes - at < CHUNK ? bytes - at : CHUNK;
		got += (uint64_t)check(recv(fd, to + at, chunk_bytes < length - got ? chunk_bytes : length - got, 0), "recv");
	}
	close(fd);
	return pm_monotonic_ns() - begin;
}

static uint64_t verified(plasmid_store *store, uint16_t port, uint8_t *to, uint64_t bytes) {
	static const char request[] = "GET / HTTP/1.1\r\n\r\n";
	plasmid_span span = {.address = (uint64_t)(uintptr_t)to, .bytes = bytes};
	const plasmid_receive what = {.host = (uint64_t)(uintptr_t) "127.0.0.1",
	                              .port = port,
	                              .request = (uint64_t)(uintptr_t)request,
	                              .request_bytes = sizeof request - 1,
	                              .destinations = (uint64_t)(uintptr_t)&span,
	                              .destination_count = 1};
	plasmid_received state;
	uint64_t begin = pm_monotonic_ns();
	uint32_t transfer = (uint32_t)check(plasmid_receive_begin(store, &what), "plasmid_receive_begin");
	while (check(plasmid_receive_poll(store, transfer, &state), "plasmid_receive_poll") == 1) {
		struct pollfd wake = {.fd = plasmid_wake_fd(store), .events = POLLIN};
		char datagram[16];
		check(poll(&wake, 1, 10000), "poll");
		check(recv(wake.fd, datagram, sizeof datagram, 0), "recv");
		plasmid_events(store);
	}
	uint64_t ns = pm_monotonic_ns() - begin;
	check(plasmid_receive_end(store, transfer), "plasmid_receive_end");
	return ns;
}

/* Returns this process's CPU time, which is largely independent of background load. */
static uint64_t cpu_time_ns(void) {
	struct rusage use;
	check(getrusage(RUSAGE_SELF, &use), "getrusage");
	return (uint64_t)(use.ru_utime.tv_sec + use.ru_stime.tv_sec) * 1000000000u +
	       (uint64_t)(use.ru_utime.tv_usec + use.ru_stime.tv_usec) * 1000u;
}

static int compare(const void *a, const void *b) {
	double x = *(const double *)a, y = *(const double *)b;
	return (x > y) - (x < y);
}

int main(int count, char **arguments) {
	if (count != 4) {
		fprintf(stderr, "usage: receive DIRECTORY MIB ROUNDS\n");
		return 2;
	}
	uint64_t bytes = strtoull(arguments[2], NULL, 10) * CHUNK;
	int rounds = atoi(arguments[3]);
	rounds = rounds > MAX_ROUNDS ? MAX_ROUNDS : rounds;
	struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t length = sizeof address;
	int listener = (int)check(socket(AF_INET, SOCK_STREAM, 0), "socket");
	check(bind(listener, (struct sockaddr *)&address, length), "bind");
	check(listen(listener, 8), "listen");
	check(getsockname(listener, (struct sockaddr *)&address, &length), "getsockname");
	pid_t sender = (pid_t)check(fork(), "fork");
	if (sender == 0)
		serve(listener, bytes);

	plasmid_store *store;
	plasmid_options options = {.capacity = bytes + (64u << 20), .flags = PLASMID_OPEN_LAST_CLOSE};
	check(plasmid_open(arguments[1], "receive", &options, &store), "plasmid_open");
	check(plasmid_wake_fd(store), "plasmid_wake_fd");
	plasmid_span span = {.bytes = bytes};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
	check(plasmid_create(store, &item), "plasmid_create");
	uint8_t *to = (uint8_t *)(uintptr_t)item.room;
	uint16_t port = ntohs(address.sin_port);
	static double ratios[MAX_ROUNDS], costs[MAX_ROUNDS];
	plain(port, to, bytes);
	for (int i = 0; i < rounds; i++) {
		uint64_t ns[2], used[2];
		for (int j = 0; j < 2; j++) {
			int ours = (i + j) % 2;
			uint64_t before = cpu_time_ns();
			ns[ours] = ours ? verified(store, port, to, bytes) : plain(port, to, bytes);
			used[ours] = cpu_time_ns() - before;
		}
		ratios[i] = (double)ns[0] / (double)ns[1];
		costs[i] = (double)used[1] / (double)used[0];
		printf("plain %.2f verified %.2f ratio %.3f; CPU time %.2f\n", (double)bytes / (double)ns[0],
		       (double)bytes / (double)ns[1], ratios[i], costs[i]);
	}
	qsort(ratios, (size_t)rounds, sizeof *ratios, compare);
	qsort(costs, (size_t)rounds, sizeof *costs, compare);
	if (rounds > 0)
		printf("median ratio %.3f; CPU time %.2f\n", ratios[rounds / 2], costs[rounds / 2]);
	plasmid_release(NULL, (void *)(uintptr_t)item.context);
	check(plasmid_close(store), "plasmid_close");
	kill(sender, SIGKILL);
	return 0;
}
