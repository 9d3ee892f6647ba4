/* socket.h - TCP connections to other machines.
 *
 * A thread may wait in these functions while another thread calls pm_socket_interrupt for the same socket. */
#ifndef PM_PLATFORM_SOCKET_H
#define PM_PLATFORM_SOCKET_H

#include "platform/platform.h"

/* An IP address and port, as a raw sockaddr. */
typedef struct pm_address {
	uint8_t bytes[28];
	uint32_t length;
} pm_address;

/* Parses a numeric IPv4 or IPv6 address. Returns false for anything else, such as a host name. */
bool pm_address_parse(const char *host, uint16_t port, pm_address *address);

/* Resolves a host name and returns the number of addresses found, possibly 0. May block for many seconds, allocates,
 * and is not async-signal-safe. */
uint32_t pm_address_resolve(const char *host, uint16_t port, pm_address *addresses, uint32_t limit);

/* Creates two connected local sockets, both close-on-exec. Only ends[0] is non-blocking. Returns 0 or -1. */
int pm_socket_pair(int32_t ends[2]);

/* Finds this process's connection between `peer` and the local port `own_port`. Returns a close-on-exec duplicate of
 * its descriptor, or -1. Allocates. */
int pm_socket_find(const pm_address *peer, uint16_t own_port);

/* Starts a non-blocking connect. Returns a close-on-exec descriptor, or -1 with errno; EMFILE, ENFILE, ENOBUFS and
 * ENOMEM indicate a local resource shortage. */
int pm_socket_connect(const pm_address *address);

/* Waits until the socket is connected. Returns 0, or -1 with errno. */
int pm_socket_finish_connect(int socket, uint32_t timeout_ms);

/* Sets how long one pm_socket_send or pm_socket_receive may wait without any progress. Returns 0, or -1 with errno. */
int pm_socket_set_timeout(int socket, uint32_t timeout_ms);

/* Sets SO_RCVLOWAT: pm_socket_receive blocks until `bytes` bytes have arrived, the connection closes or the timeout
 * expires. This saves wake-ups, each of which costs as much as copying 64 KiB. */
void pm_socket_set_low_water(int socket, uint32_t bytes);

/* Sends all bytes. Returns 0, or -1 with errno: EAGAIN on timeout, EPIPE if the connection is closed. */
int pm_socket_send(int socket, const void *bytes, uint64_t count);

/* Like pm_socket_send, for a socket that may be non-blocking. Set `more` if more data follows immediately (MSG_MORE).
 * Times out after `idle_ms` without progress. */
int pm_socket_send_more(int socket, const void *bytes, uint64_t count, bool more, uint32_t idle_ms);

/* A pipe for splicing memory pages to a socket without copying. Both ends are -1 if there is no pipe. */
typedef struct pm_page_pipe {
	int ends[2];
} pm_page_pipe;

#define PM_NO_PAGE_PIPE ((pm_page_pipe){{-1, -1}})

/* Opens a pipe for pm_socket_splice. Returns PM_NO_PAGE_PIPE on failure. */
pm_page_pipe pm_page_pipe_open(void);
void pm_page_pipe_close(pm_page_pipe *pipe);

/* Like pm_socket_send_more with `more` set, but without copying the bytes. The kernel may still read them after this
 * call returns, so they must not change until the peer has received them. If splicing fails, closes the pipe and falls
 * back to copying. The calling thread must have SIGPIPE blocked. */
int pm_socket_splice(int socket, pm_page_pipe *pipe, const void *bytes, uint64_t count, uint32_t idle_ms);

/* Receives up to `count` bytes into `bytes` and up to `extra_bytes` more into `extra`, in one system call. Returns the
 * total received, 0 if the connection is closed, or -1 with errno: EAGAIN on timeout. */
int64_t pm_socket_receive(int socket, void *bytes, uint64_t count, void *extra, uint64_t extra_bytes);

/* Returns whether the connection is still open and has no unread data. */
bool pm_socket_is_idle(int socket);

/* Shuts down the connection, which wakes any thread blocked on it. The descriptor stays open. */
void pm_socket_interrupt(int socket);

#endif
