/* A wake socket's name is public, but it accepts only datagrams that start with its key. Empty datagrams are dropped
 * too, because a reader would mistake them for the end of the stream. */
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "platform/sockets/wake_socket.h"
#include "support.h"

static const uint64_t KEY = 0x8123456789abcdefull;

/* Returns the size of the next datagram, or -1 if there is none. */
static ssize_t received(int wake_socket) {
	char bytes[64];
	return recv(wake_socket, bytes, sizeof bytes, MSG_DONTWAIT);
}

static void send_raw(int sender, uint64_t name, const void *bytes, size_t count) {
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int length = snprintf(address.sun_path + 1, sizeof address.sun_path - 1, "plasmid-%016llx", (unsigned long long)name);
	socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)length);
	CHECK(sendto(sender, bytes, count, 0, (struct sockaddr *)&address, size) == (ssize_t)count);
}

int main(void) {
	uint64_t name = 0x600d0000u + (uint64_t)getpid();
	int sender = pm_wake_sender_open(), wake_socket = pm_wake_socket_open(name, KEY);
	CHECK(sender >= 0 && wake_socket >= 0);
	CHECK(pm_wake_socket_open(name, KEY) == -1); /* one socket per name */

	CHECK(received(wake_socket) == -1);
	CHECK(pm_wake_socket_send(sender, name, KEY) && received(wake_socket) == 8 && received(wake_socket) == -1);

	for (int bit = 0; bit < 64; bit++)
		CHECK(pm_wake_socket_send(sender, name, KEY ^ 1ull << bit) && received(wake_socket) == -1);
	for (size_t count = 0; count < 8; count++) {
		send_raw(sender, name, "\x81\x23\x45\x67\x89\xab\xcd\xef", count);
		CHECK(received(wake_socket) == -1);
	}

	/* Without a reader, sending neither blocks nor fails. */
	for (int i = 0; i < 10000; i++)
		CHECK(pm_wake_socket_send(sender, name, KEY));
	CHECK(received(wake_socket) == 8);

	CHECK(!pm_wake_socket_send(sender, name + 1, KEY));
	close(wake_socket);
	CHECK(!pm_wake_socket_send(sender, name, KEY));
	close(sender);
	return 0;
}
