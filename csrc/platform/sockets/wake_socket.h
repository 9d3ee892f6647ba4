/* wake_socket.h - wakes the event loop of any process with one system call.
 *
 * A wake socket is a datagram socket in the abstract namespace, polled by an event loop. A sender needs its name and
 * its key. Abstract names are visible to all users, so a BPF filter drops every datagram that does not start with the
 * key. */
#ifndef PM_PLATFORM_WAKE_SOCKET_H
#define PM_PLATFORM_WAKE_SOCKET_H

#include "platform/platform.h"

/* Opens a wake socket. Returns its descriptor, or -1 with errno. */
int pm_wake_socket_open(uint64_t name, uint64_t key);

/* Opens a socket that can send to all wake sockets. Returns its descriptor, or -1 with errno. */
int pm_wake_sender_open(void);

/* Wakes the socket's reader. Returns false if the socket is closed or in another network namespace, or for lack of
 * memory or descriptors. */
bool pm_wake_socket_send(int wake_sender, uint64_t name, uint64_t key);

/* Discards the datagrams that have arrived. Returns false if the descriptor is no longer such a socket. */
bool pm_wake_socket_drain(int fd);

#endif
