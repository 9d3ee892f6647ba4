#include "segment/client/descriptors.h"

#include <errno.h>

#include "base/error.h"
#include "platform/cpu/atomic.h"
#include "platform/sockets/wake_socket.h"
#include "platform/files/bytelock.h"

#define CLOSED (-1) /* descriptor value: closed on purpose when the client detached, so never reopened */
#define LOST (-2)

static int reopen(const pm_client *client) {
	const int ours[] = {pm_load(&client->file.fd), pm_load(&client->file.probe_fd), pm_load(&client->file.lock_fd)};
	pm_file_id id = pm_client_file_id(client);
	int fd = -1;
	for (int i = 0; i < 3 && fd < 0; i++)
		if (ours[i] >= 0 && pm_file_is(ours[i], id))
			fd = pm_file_reopen(ours[i]);
	if (fd < 0)
		fd = pm_file_open(PM_WORKING_DIRECTORY, client->file.path, PM_OPEN_WRITE | PM_OPEN_NOFOLLOW | PM_OPEN_NONBLOCK);
	if (fd >= 0 && pm_file_is(fd, id))
		return fd;
	if (fd >= 0)
		pm_fd_close(fd);
	errno = EBADF;
	return -1;
}

/* Returns the descriptor at `location`, reopening the store's file first if the descriptor no longer refers to it. If
 * threads race to reopen it, only one new descriptor is kept. */
static int checked_fd(const pm_client *client, const int *location) {
	int fd = pm_load(location);
	if (__builtin_expect(fd == CLOSED || pm_file_is(fd, pm_client_file_id(client)), 1))
		return fd;
	int fresh = reopen(client);
	if (fresh < 0 || pm_cas((int *)(uintptr_t)location, &fd, fresh))
		return fresh;
	pm_fd_close(fresh);
	return fd;
}

int pm_store_fd(const pm_client *client) {
	return checked_fd(client, &client->file.fd);
}

int pm_probe_fd(const pm_client *client) {
	return checked_fd(client, &client->file.probe_fd);
}

int pm_wake_sender_fd(const pm_client *client) {
	int fd = pm_load(&client->file.wake_sender);
	if (__builtin_expect(fd == CLOSED || pm_file_is(fd, client->file.wake_sender_id), 1))
		return fd;
	/* Other code in this process closed the socket, so open a new one. The mutex ensures that only one thread does. */
	static pm_mutex mutex = PM_MUTEX_INIT;
	pm_client *own = (pm_client *)(uintptr_t)client;
	pm_mutex_lock(&mutex);
	fd = client->file.wake_sender;
	if (!pm_file_is(fd, client->file.wake_sender_id)) {
		fd = pm_file_identify(pm_wake_sender_open(), &own->file.wake_sender_id);
		if (fd >= 0)
			pm_store(&own->file.wake_sender, fd);
	}
	pm_mutex_unlock(&mutex);
	return fd;
}

int32_t pm_descriptor_lost(const pm_client *client) {
	return pm_fail(
			PLASMID_E_SYSTEM,
			"something in this process closed the descriptors of %s, and that file has since been replaced or removed. Close "
			"the store and open it again",
			client->file.path);
}

int32_t pm_lock_file_keep(pm_client *client) {
	client->file.lock_page = pm_bytelock_keep(client->file.lock_fd);
	return client->file.lock_page != NULL ? 0 : pm_fail_errno("mapping the store's lock file");
}

void pm_lock_file_drop(pm_client *client) {
	if (pm_file_is(client->file.lock_fd, pm_client_file_id(client))) {
		pm_bytelock_drop(client->file.lock_fd, PM_LOCK_BYTES_AT + client->slot);
		pm_bytelock_drop_all(client->file.lock_fd, PM_GATE_AT, PM_MAX_CLIENTS);
	}
	if (client->file.lock_page != NULL)
		pm_bytelock_release(client->file.lock_page);
	client->file.lock_page = NULL;
}

void pm_descriptors_release_spare(pm_client *client) {
	int *spare[] = {&client->file.lock_fd, &client->file.probe_fd};
	for (int i = 0; i < 2; i++) {
		int fd = pm_exchange(spare[i], LOST);
		if (fd >= 0)
			pm_file_close(fd, pm_client_file_id(client));
	}
}

void pm_descriptors_close(pm_client *client) {
	int *files[] = {&client->file.fd, &client->file.lock_fd, &client->file.probe_fd};
	for (int i = 0; i < 3; i++) {
		int fd = *files[i];
		if (fd >= 0)
			pm_file_close(fd, pm_client_file_id(client));
		/* Don't close the same number twice: a descriptor that was reopened may have the number of one that was lost. */
		for (int k = i; k < 3; k++)
			if (*files[k] == fd)
				*files[k] = CLOSED;
	}
	if (client->file.wake_sender >= 0)
		pm_file_close(client->file.wake_sender, client->file.wake_sender_id);
	client->file.wake_sender = CLOSED;
}
