/* A loopback TCP client for server benchmarks, and a minimal server as their baseline.
 *
 *   tcp serve BYTES
 *     Prints its port. Answers "g" with BYTES bytes, and "p" plus BYTES bytes with one byte. One thread per connection.
 *   tcp transfer PORT BYTES REQUEST
 *     Sends the request and a body of BYTES bytes, and reads until the server closes the connection. Prints the
 *     nanoseconds, the bytes received and the HTTP status.
 *   tcp requests PORT CONNECTIONS MS REQUEST
 *     Repeats the request for MS ms, one at a time per connection, and prints the number of complete responses.
 *     They must have a Content-Length and all be the same size.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "platform/time/clock.h"

#define PART (1u << 20)
#define MAX_CONNECTIONS 1024

static char part[PART];

static int check(int result, const char *what) {
	if (result >= 0)
		return result;
	perror(what);
	exit(1);
}

static struct sockaddr_in loopback(int port) {
	return (struct sockaddr_in){
			.sin_family = AF_INET, .sin_port = htons((uint16_t)port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

static int connect_to(int port) {
	int fd = check(socket(AF_INET, SOCK_STREAM, 0), "socket"), on = 1;
	struct sockaddr_in address = loopback(port);
	check(connect(fd, (struct sockaddr *)&address, sizeof address), "connect");
	check(setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on), "TCP_NODELAY");
	return fd;
}

static void send_all(int fd, const char *from, uint64_t bytes) {
	for (uint64_t sent = 0; sent < bytes;)
		sent +=
				(uint64_t)check((int)send(fd, from + sent, bytes - sent > PART ? PART : bytes - sent, MSG_NOSIGNAL), "send");
}

static char *memory;
static uint64_t memory_bytes;

static void *answer(void *connection) {
	int fd = (int)(intptr_t)connection;
	char kind;
	check((int)recv(fd, &kind, 1, 0), "recv");
	for (uint64_t got = 0, bytes = memory_bytes; kind == 'p' && got < bytes;)
		got += (uint64_t)check((int)recv(fd, memory + got, bytes - got > PART ? PART : bytes - got, 0), "recv");
	send_all(fd, memory, kind == 'g' ? memory_bytes : 1);
	close(fd);
	return NULL;
}

static void serve(uint64_t bytes) {
	struct sockaddr_in address = loopback(0);
	socklen_t length = sizeof address;
	int listener = check(socket(AF_INET, SOCK_STREAM, 0), "socket");
	memory = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);
	memory_bytes = bytes;
	if (memory == MAP_FAILED)
		check(-1, "mmap");
	check(bind(listener, (struct sockaddr *)&address, length), "bind");
	check(listen(listener, 8), "listen");
	check(getsockname(listener, (struct sockaddr *)&address, &length), "getsockname");
	printf("%d\n", ntohs(address.sin_port));
	fflush(stdout);
	for (;;) {
		pthread_t thread;
		int fd = check(accept(listener, NULL, NULL), "accept");
		check(-pthread_create(&thread, NULL, answer, (void *)(intptr_t)fd), "pthread_create");
		pthread_detach(thread);
	}
}

static int transfer(int port, uint64_t bytes, const char *request) {
	int fd = connect_to(port);
	char first[13] = "";
	uint64_t received = 0, start = pm_monotonic_ns();
	send_all(fd, request, strlen(request));
	for (uint64_t sent = 0; sent < bytes; sent += PART)
		send_all(fd, part, bytes - sent > PART ? PART : bytes - sent);
	for (int n = 1; n > 0; received += (uint64_t)n) {
		n = check((int)recv(fd, part, PART, 0), "recv");
		if (received == 0)
			memcpy(first, part, 12);
	}
	uint64_t ns = pm_monotonic_ns() - start;
	int status = strncmp(first, "HTTP/1.1 ", 9) == 0 ? atoi(first + 9) : 0;
	printf("%llu %llu %d\n", (unsigned long long)ns, (unsigned long long)received, status);
	return 0;
}

/* Sends the request, and returns the size of the response. */
static uint64_t first_response(int fd, const char *request) {
	char text[65536];
	uint64_t got = 0;
	send_all(fd, request, strlen(request));
	for (;;) {
		int n = check((int)recv(fd, text + got, sizeof text - 1 - got, 0), "recv");
		got += (uint64_t)n;
		text[got] = 0;
		const char *end = strstr(text, "\r\n\r\n"), *length = strcasestr(text, "content-length:");
		if (end != NULL && length != NULL && strncmp(text, "HTTP/1.1 200", 12) == 0) {
			uint64_t all = (uint64_t)(end - text) + 4 + strtoull(length + 15, NULL, 10);
			if (got >= all)
				return all;
		} else if (n == 0 || end != NULL) {
			fprintf(stderr, "the response is wrong: %s\n", text);
			exit(1);
		}
	}
}

static int requests(int port, int connections, uint64_t ms, const char *request) {
	struct pollfd all[MAX_CONNECTIONS];
	uint64_t missing[MAX_CONNECTIONS], size = 0, count = 0;
	for (int i = 0; i < connections; i++) {
		all[i] = (struct pollfd){.fd = connect_to(port), .events = POLLIN};
		missing[i] = size = first_response(all[i].fd, request);
	}
	uint64_t end = pm_monotonic_ns() + ms * 1000000u;
	for (int i = 0; i < connections; i++)
		send_all(all[i].fd, request, strlen(request));
	while (pm_monotonic_ns() < end) {
		check(poll(all, (nfds_t)connections, 0),
		      "poll"); /* busy-poll: sleeping would cost the server a wake-up per response */
		for (int i = 0; i < connections; i++) {
			if (all[i].revents == 0)
				continue;
			int n = check((int)recv(all[i].fd, part, PART, 0), "recv");
			if (n == 0 || (uint64_t)n > missing[i]) {
				fprintf(stderr, "a response is wrong, or the server closed the connection\n");
				return 1;
			}
			missing[i] -= (uint64_t)n;
			if (missing[i] > 0)
				continue;
			count++;
			missing[i] = size;
			send_all(all[i].fd, request, strlen(request));
		}
	}
	printf("%llu\n", (unsigned long long)count);
	return 0;
}

int main(int count, char **args) {
	if (count == 3 && strcmp(args[1], "serve") == 0)
		serve(strtoull(args[2], NULL, 10));
	if (count == 5 && strcmp(args[1], "transfer") == 0)
		return transfer(atoi(args[2]), strtoull(args[3], NULL, 10), args[4]);
	if (count == 6 && strcmp(args[1], "requests") == 0 && atoi(args[3]) <= MAX_CONNECTIONS)
		return requests(atoi(args[2]), atoi(args[3]), strtoull(args[4], NULL, 10), args[5]);
	fprintf(stderr, "see perf/native/programs/tcp.c\n");
	return 2;
}
