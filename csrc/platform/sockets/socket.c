#include "platform/sockets/socket.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <unistd.h>

#include "platform/time/clock.h"
#include "platform/files/directory.h"
#include "platform/files/file.h"

#define PAGE_PIPE_BYTES (1 << 20)

_Static_assert(sizeof(struct sockaddr_in6) <= sizeof((pm_address *)0)->bytes, "the longest address fits");

static void set_address(pm_address *address, const void *from, size_t length) {
	memcpy(address->bytes, from, length);
	address->length = (uint32_t)length;
}

bool pm_address_parse(const char *host, uint16_t port, pm_address *address) {
	struct sockaddr_in ipv4 = {.sin_family = AF_INET, .sin_port = htons(port)};
	struct sockaddr_in6 ipv6 = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
	if (inet_pton(AF_INET, host, &ipv4.sin_addr) == 1)
		set_address(address, &ipv4, sizeof ipv4);
	else if (inet_pton(AF_INET6, host, &ipv6.sin6_addr) == 1)
		set_address(address, &ipv6, sizeof ipv6);
	else
		return false;
	return true;
}

uint32_t pm_address_resolve(const char *host, uint16_t port, pm_address *addresses, uint32_t limit) {
	const struct addrinfo wanted = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
	struct addrinfo *found;
	uint32_t count = 0;
	char service[8];
	snprintf(service, sizeof service, "%u", port);
	if (getaddrinfo(host, service, &wanted, &found) != 0)
		return 0;
	for (const struct addrinfo *at = found; at != NULL && count < limit; at = at->ai_next)
		if (at->ai_addrlen <= sizeof addresses->bytes)
			set_address(&addresses[count++], at->ai_addr, at->ai_addrlen);
	freeaddrinfo(found);
	return count;
}

/* One endpoint of a connection. IPv4 addresses are stored in IPv4-mapped IPv6 form. */
typedef struct endpoint {
	uint8_t host[16], port[2];
} endpoint;

static endpoint endpoint_of(const void *address) {
	struct sockaddr_storage any;
	struct sockaddr_in ipv4;
	struct sockaddr_in6 ipv6;
	endpoint it = {.host = {[10] = 0xff, [11] = 0xff}};
	memcpy(&any, address, sizeof ipv6);
	if (any.ss_family == AF_INET) {
		memcpy(&ipv4, address, sizeof ipv4);
		memcpy(it.host + 12, &ipv4.sin_addr, 4);
		memcpy(it.port, &ipv4.sin_port, 2);
	} else if (any.ss_family == AF_INET6) {
		memcpy(&ipv6, address, sizeof ipv6);
		memcpy(it.host, &ipv6.sin6_addr, 16);
		memcpy(it.port, &ipv6.sin6_port, 2);
	}
	return it;
}

static bool has_endpoints(int fd, const endpoint *peer, uint16_t own_port) {
	struct sockaddr_storage address = {0};
	socklen_t length = sizeof address;
	if (getpeername(fd, (struct sockaddr *)&address, &length) != 0)
		return false;
	endpoint found = endpoint_of(&address);
	length = sizeof address;
	if (memcmp(&found, peer, sizeof found) != 0 || getsockname(fd, (struct sockaddr *)&address, &length) != 0)
		return false;
	found = endpoint_of(&address);
	return found.port[0] == own_port >> 8 && found.port[1] == (own_port & 0xff);
}

int pm_socket_find(const pm_address *peer, uint16_t own_port) {
	pm_directory *descriptors = pm_directory_open("/proc/self/fd", true);
	const endpoint wanted = endpoint_of(peer->bytes);
	const char *name;
	int found = -1;
	if (descriptors == NULL)
		return -1;
	while (found < 0 && (name = pm_directory_next(descriptors)) != NULL) {
		int fd = atoi(name);
		if (has_endpoints(fd, &wanted, own_port))
			found = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
	}
	pm_directory_close(descriptors);
	return found;
}

int pm_socket_connect(const pm_address *address) {
	struct sockaddr_storage to = {0};
	memcpy(&to, address->bytes, address->length);
	int fd = pm_file_above_standard(socket(to.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)), on = 1;
	if (fd < 0)
		return -1;
	/* A request may span several TCP segments; don't let Nagle's algorithm delay the last one. */
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
	/* EINTR is not a failure, because the connection attempt continues in the background. */
	if (connect(fd, (const struct sockaddr *)&to, address->length) == 0 || errno == EINPROGRESS || errno == EINTR)
		return fd;
	pm_fd_close(fd);
	return -1;
}

int pm_socket_finish_connect(int socket, uint32_t timeout_ms) {
	struct pollfd wait = {.fd = socket, .events = POLLOUT};
	uint64_t until = pm_monotonic_ms() + timeout_ms, now;
	int ready, error = 0;
	socklen_t length = sizeof error;
	do {
		now = pm_monotonic_ms();
		ready = poll(&wait, 1, now < until ? (int)(until - now) : 0);
	} while (ready < 0 && errno == EINTR);
	if (ready == 0)
		errno = ETIMEDOUT;
	if (ready <= 0 || getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &length) != 0)
		return -1;
	errno = error;
	return error == 0 ? fcntl(socket, F_SETFL, 0) : -1;
}

int pm_socket_set_timeout(int socket, uint32_t timeout_ms) {
	const struct timeval limit = {.tv_sec = timeout_ms / 1000, .tv_usec = (suseconds_t)(timeout_ms % 1000) * 1000};
	if (setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit) != 0)
		return -1;
	return setsockopt(socket, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
}

void pm_socket_set_low_water(int socket, uint32_t bytes) {
	int low_water = (int)bytes;
	setsockopt(socket, SOL_SOCKET, SO_RCVLOWAT, &low_water, sizeof low_water);
}

/* Returns whether the error means that the connection is lost or the peer is unreachable. */
static bool is_disconnect(int error) {
	const int ends[] = {EPIPE,    ECONNRESET,  ECONNABORTED, ECONNREFUSED, ETIMEDOUT,   ENOTCONN,
	                    ENETDOWN, ENETUNREACH, ENETRESET,    EHOSTDOWN,    EHOSTUNREACH};
	for (size_t i = 0; i < sizeof ends / sizeof *ends; i++)
		if (error == ends[i])
			return true;
	return false;
}

int pm_socket_send(int socket, const void *bytes, uint64_t count) {
	const uint8_t *from = bytes;
	while (count > 0) {
		ssize_t sent = send(socket, from, count, MSG_NOSIGNAL);
		if (sent < 0 && errno == EINTR)
			continue;
		if (sent < 0) {
			errno = is_disconnect(errno) ? EPIPE : errno;
			return -1;
		}
		from += sent;
		count -= (uint64_t)sent;
	}
	return 0;
}

/* Waits until the socket is writable. Returns false on timeout or error. */
static bool wait_for_space(int socket, uint32_t idle_ms) {
	struct pollfd wait = {.fd = socket, .events = POLLOUT};
	int ready;
	do
		ready = poll(&wait, 1, (int)idle_ms);
	while (ready < 0 && errno == EINTR);
	return ready > 0;
}

int pm_socket_send_more(int socket, const void *bytes, uint64_t count, bool more, uint32_t idle_ms) {
	const uint8_t *from = bytes;
	while (count > 0) {
		ssize_t sent = send(socket, from, count, MSG_NOSIGNAL | MSG_DONTWAIT | (more ? MSG_MORE : 0));
		if (sent >= 0) {
			from += sent;
			count -= (uint64_t)sent;
		} else if (errno == EAGAIN && !wait_for_space(socket, idle_ms)) {
			errno = EAGAIN;
			return -1;
		} else if (errno != EAGAIN && errno != EINTR) {
			errno = is_disconnect(errno) ? EPIPE : errno;
			return -1;
		}
	}
	return 0;
}

int pm_socket_pair(int32_t ends[2]) {
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
		return -1;
	(void)fcntl(ends[0], F_SETFL, O_NONBLOCK); /* cannot fail on a new socket */
	return 0;
}

pm_page_pipe pm_page_pipe_open(void) {
	pm_page_pipe pipe;
	if (pipe2(pipe.ends, O_CLOEXEC | O_NONBLOCK) != 0)
		return PM_NO_PAGE_PIPE;
	/* Discard a pipe that got the descriptor of a closed stdin, stdout or stderr. Otherwise the application's output
	 * could end up in the connection. */
	if (pipe.ends[0] <= STDERR_FILENO)
		pm_page_pipe_close(&pipe);
	else
		fcntl(pipe.ends[0], F_SETPIPE_SZ, PAGE_PIPE_BYTES); /* failure is harmless: a smaller pipe works too */
	return pipe;
}

void pm_page_pipe_close(pm_page_pipe *pipe) {
	for (int i = 0; i < 2; i++)
		if (pipe->ends[i] >= 0)
			pm_fd_close(pipe->ends[i]);
	*pipe = PM_NO_PAGE_PIPE;
}

int pm_socket_splice(int socket, pm_page_pipe *pipe, const void *bytes, uint64_t count, uint32_t idle_ms) {
	const uint8_t *from = bytes;
	for (ssize_t piped = 0; count > 0 && pipe->ends[0] >= 0;) {
		struct iovec rest = {.iov_base = (void *)(uintptr_t)from, .iov_len = count};
		piped = piped > 0 ? piped : vmsplice(pipe->ends[1], &rest, 1, 0);
		ssize_t sent = piped > 0 ? splice(pipe->ends[0], NULL, socket, NULL, (size_t)piped, SPLICE_F_MORE) : 0;
		if (sent > 0) {
			from += sent;
			count -= (uint64_t)sent;
			piped -= sent;
		} else if (sent == 0 || (errno != EAGAIN && errno != EINTR)) {
			pm_page_pipe_close(pipe); /* fall back to copying, which also detects a closed connection */
		} else if (errno == EAGAIN && !wait_for_space(socket, idle_ms)) {
			errno = EAGAIN;
			return -1;
		}
	}
	return pm_socket_send_more(socket, from, count, true, idle_ms);
}

int64_t pm_socket_receive(int socket, void *bytes, uint64_t count, void *extra, uint64_t extra_bytes) {
	struct iovec parts[] = {{.iov_base = bytes, .iov_len = count}, {.iov_base = extra, .iov_len = extra_bytes}};
	ssize_t got;
	do
		got = extra_bytes == 0 ? recv(socket, bytes, count, 0) : readv(socket, parts, 2);
	while (got < 0 && errno == EINTR);
	return got < 0 && is_disconnect(errno) ? 0 : got;
}

bool pm_socket_is_idle(int socket) {
	char byte;
	return recv(socket, &byte, 1, MSG_PEEK | MSG_DONTWAIT) < 0 && errno == EAGAIN;
}

void pm_socket_interrupt(int socket) {
	int error = errno;
	shutdown(socket, SHUT_RDWR);
	errno = error;
}
