#include "platform/sockets/wake_socket.h"

#include <errno.h>
#include <linux/filter.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "platform/files/file.h"

#define PREFIX "plasmid-"

static socklen_t address_of(uint64_t name, struct sockaddr_un *address) {
	memset(address, 0, sizeof *address);
	address->sun_family = AF_UNIX;
	/* The leading NUL selects the abstract namespace. Format the name by hand, because snprintf takes microseconds when
	 * its code is not in the CPU cache. */
	char *path = address->sun_path + 1;
	memcpy(path, PREFIX, sizeof PREFIX - 1);
	path += sizeof PREFIX - 1;
	for (int shift = 60; shift >= 0; shift -= 4)
		*path++ = "0123456789abcdef"[name >> shift & 15];
	return (socklen_t)(path - (char *)address);
}

/* Writes the key in big-endian order, because that is how the socket's BPF filter reads it. */
static void write_key(uint64_t key, uint8_t bytes[8]) {
	for (int i = 0; i < 8; i++)
		bytes[i] = (uint8_t)(key >> (56 - 8 * i));
}

static int filter(int fd, uint64_t key) {
	/* This BPF program accepts only datagrams that start with the 8-byte key. It also drops shorter datagrams, because an
	 * out-of-bounds load rejects the packet. */
	struct sock_filter code[] = {
			BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0), BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, (uint32_t)(key >> 32), 0, 3),
			BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 4), BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, (uint32_t)key, 0, 1),
			BPF_STMT(BPF_RET | BPF_K, UINT32_MAX), BPF_STMT(BPF_RET | BPF_K, 0),
	};
	struct sock_fprog program = {.len = sizeof code / sizeof code[0], .filter = code};
	return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof program);
}

int pm_wake_socket_open(uint64_t name, uint64_t key) {
	struct sockaddr_un address;
	socklen_t length = address_of(name, &address);
	int fd = pm_wake_sender_open();
	if (fd >= 0 && filter(fd, key) == 0 && bind(fd, (struct sockaddr *)&address, length) == 0)
		return fd;
	int error = errno;
	if (fd >= 0)
		close(fd);
	errno = error;
	return -1;
}

int pm_wake_sender_open(void) {
	return pm_file_above_standard(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
}

static bool send_key(int fd, uint64_t name, uint64_t key) {
	struct sockaddr_un address;
	socklen_t length = address_of(name, &address);
	uint8_t bytes[8];
	write_key(key, bytes);
	return sendto(fd, bytes, sizeof bytes, MSG_NOSIGNAL | MSG_DONTWAIT, (struct sockaddr *)&address, length) >= 0;
}

bool pm_wake_socket_send(int wake_sender, uint64_t name, uint64_t key) {
	if (send_key(wake_sender, name, key))
		return true;
	/* Either the reader's queue is full, or the sender's buffer is, with datagrams that other readers have left unread. A new
	 * socket's buffer is empty, so its EAGAIN means that the reader has a wake-up pending. */
	const int fresh = errno == EAGAIN ? pm_wake_sender_open() : -1;
	if (fresh < 0)
		return false;
	const bool is_pending = send_key(fresh, name, key) || errno == EAGAIN;
	close(fresh);
	return is_pending;
}

bool pm_wake_socket_drain(int fd) {
	uint8_t bytes[8];
	/* Bounded, because senders may be as fast as this loop. */
	for (int i = 0; i < 64; i++)
		if (recv(fd, bytes, sizeof bytes, MSG_DONTWAIT) < 0)
			return errno == EAGAIN || errno == EINTR;
	return true;
}
