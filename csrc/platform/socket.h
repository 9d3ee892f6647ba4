/* socket.h - TCP connections to other machines.
 *
 * A thread may wait in these functions while another thread calls pm_socket_interrupt for the same socket. */
#ifndef PM_PLATFORM_SOCKET_H
#define PM_PLATFORM_SOCKET_H

#include "platform/platform.h"

/* The address of a host and a port, as the system writes it. */
typedef struct pm_address {
	uint8_t bytes[28];
	uint32_t length;
} pm_address;

/* Reads an IPv4 or IPv6 address. Returns false if the text is something else, such as a name. */
bool pm_address_parse(const char *host, uint16_t port, pm_address *address);

/* Asks the system for the addresses of a host's name. Returns their number, which is 0 if there are none. It may take
 * many seconds, allocates, and is not async-signal-safe. */
uint32_t pm_address_look_up(const char *host, uint16_t port, pm_address *addresses, uint32_t limit);

/* Finds the connection of this process between `other` and the port `own_port` of this machine. Returns another descriptor for
 * it, which exec closes, or -1. Allocates. */
int pm_socket_find(const pm_address *other, uint16_t own_port);

/* Begins to connect, and does not wait. Returns a descriptor, which exec closes, or -1 with errno: EMFILE, ENFILE,
 * ENOBUFS and ENOMEM mean that this process cannot open another socket. */
int pm_socket_connect(const pm_address *address);

/* Waits until the socket is connected. Returns 0, or -1 with errno. */
int pm_socket_finish_connect(int socket, uint32_t timeout_ms);

/* Sets how long one pm_socket_send or pm_socket_receive may wait without any progress. Returns 0, or -1 with errno. */
int pm_socket_set_timeout(int socket, uint32_t timeout_ms);

/* Lets pm_socket_receive wait until so many bytes have arrived, or the connection ends, or the time is over. Each wake-up of a
 * thread costs as much as a copy of 64 KiB. */
void pm_socket_wake_at(int socket, uint32_t bytes);

/* Sends all bytes. Returns 0, or -1 with errno: EAGAIN after the timeout; EPIPE if the connection has ended. */
int pm_socket_send(int socket, const void *bytes, uint64_t count);

/* Sends all bytes on a socket that may be non-blocking. `more`: others follow at once. One wait for progress takes at most
 * `idle_ms`. Returns like pm_socket_send. */
int pm_socket_send_more(int socket, const void *bytes, uint64_t count, bool more, uint32_t idle_ms);

/* A pipe through which a socket gets the pages of a process instead of a copy of their bytes. Without one, both ends are -1. */
typedef struct pm_page_pipe {
	int ends[2];
} pm_page_pipe;

#define PM_NO_PAGE_PIPE ((pm_page_pipe){{-1, -1}})

/* Returns PM_NO_PAGE_PIPE if the process cannot open one. */
pm_page_pipe pm_page_pipe_open(void);
void pm_page_pipe_close(pm_page_pipe *pipe);

/* Like pm_socket_send_more with `more`, but the system reads the bytes later, at the latest when the other side does. They must not change
 * until then. If the system cannot do that, the pipe is closed and the bytes are copied. SIGPIPE must be blocked. */
int pm_socket_lend(int socket, pm_page_pipe *pipe, const void *bytes, uint64_t count, uint32_t idle_ms);

/* Receives up to `count` bytes, and then up to `more` bytes to `behind`, with one system call. Returns the number of all
 * bytes, or 0 if the connection has ended. Returns -1 with errno: EAGAIN after the timeout. */
int64_t pm_socket_receive(int socket, void *bytes, uint64_t count, void *behind, uint64_t more);

/* Returns whether the connection still exists, and nothing has arrived. */
bool pm_socket_is_quiet(int socket);

/* Ends the connection, so that no thread waits for it any longer. The descriptor stays open. */
void pm_socket_interrupt(int socket);

#endif
