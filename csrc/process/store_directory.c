#include "process/store_directory.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/error.h"
#include "platform/files/file.h"
#include "segment/client/descriptors.h"

const char *pm_store_file_name(const pm_client *client) {
	return strrchr(client->file.path, '/') + 1;
}

void pm_store_directory_unlock(const pm_store_directory *at) {
	pm_file_unlock(at->dir_fd, at->lock);
	pm_fd_close(at->dir_fd);
}

/* Opens the parent directory of the store's file. */
static int open_directory(const pm_client *client) {
	char *name = strndup(client->file.path, (size_t)(strrchr(client->file.path, '/') - client->file.path));
	int dir_fd = name == NULL ? -1 : pm_file_open(PM_WORKING_DIRECTORY, name, PM_OPEN_DIRECTORY);
	free(name);
	return dir_fd;
}

bool pm_store_directory_try_lock(pm_client *client, uint64_t timeout_ns, pm_store_directory *at) {
	at->dir_fd = open_directory(client);
	if (at->dir_fd < 0 && (errno == EMFILE || errno == ENFILE)) {
		/* Out of descriptors: close the client's spare ones and retry, so that the store can still be destroyed. */
		pm_descriptors_release_spare(client);
		at->dir_fd = open_directory(client);
	}
	if (at->dir_fd < 0)
		return false;
	at->lock = pm_file_lock(at->dir_fd, timeout_ns);
	if (at->lock >= 0)
		return true;
	int error = errno;
	pm_fd_close(at->dir_fd);
	errno = error;
	return false;
}

int32_t pm_store_directory_lock(pm_client *client, pm_store_directory *at) {
	if (pm_store_directory_try_lock(client, client->lock_timeout_ns, at))
		return 0;
	if (errno != ETIMEDOUT)
		return pm_fail_errno("locking the store's directory");
	return pm_fail(PLASMID_E_LOCK_TIMEOUT,
	               "a process that is creating or destroying a store has held the directory lock for more than %llu ms: "
	               "is it stopped?",
	               (unsigned long long)(client->lock_timeout_ns / 1000000u));
}

bool pm_store_is_linked(const pm_client *client, int dir_fd) {
	return pm_file_is_at(pm_client_file_id(client), dir_fd, pm_store_file_name(client)) == 1;
}
