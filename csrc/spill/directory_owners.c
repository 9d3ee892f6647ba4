#include "spill/directory_owners.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "platform/bytelock.h"
#include "platform/file.h"

#define MAX_PREFIX_BYTES 32u

static int open_file(const char *directory, int flags) {
	char path[PATH_MAX];
	if (snprintf(path, sizeof path, "%s/.store", directory) >= (int)sizeof path)
		return -1;
	return pm_file_open(PM_WORKING_DIRECTORY, path, PM_OPEN_WRITE | PM_OPEN_NOFOLLOW | PM_OPEN_NONBLOCK | flags);
}

void *pm_directory_attach(const char *directory, const char *text) {
	int fd = open_file(directory, text != NULL ? PM_OPEN_CREATE : 0);
	if (fd < 0)
		return NULL;
	/* Lock the `.store` file before writing to it. Other processes treat a non-empty, unlocked file as a sign that the
	 * directory is abandoned, and may remove the directory. */
	void *attached = pm_bytelock_share(fd, 0) == 0 ? pm_bytelock_keep(fd) : NULL;
	if (attached != NULL && text != NULL)
		pm_file_write(fd, text, strlen(text), 0);
	pm_fd_close(fd);
	return attached;
}

void pm_directory_detach(void *attached) {
	if (attached != NULL)
		pm_bytelock_release(attached);
}

bool pm_directory_in_use(const char *directory) {
	int fd = open_file(directory, 0);
	if (fd < 0)
		return false;
	bool any = pm_bytelock_held(fd, 0, 1) != 0;
	pm_fd_close(fd);
	return any;
}

int pm_directory_lock_exclusive(const char *directory, const char *text) {
	char prefix[MAX_PREFIX_BYTES];
	size_t length = strlen(text);
	int fd = open_file(directory, 0);
	if (fd < 0)
		return -1;
	if (pm_bytelock_take(fd, 0) == 0 && pm_file_read(fd, prefix, length, 0) == 0 && memcmp(prefix, text, length) == 0)
		return fd;
	pm_fd_close(fd);
	return -1;
}
