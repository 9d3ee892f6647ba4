#include "spill/directories/directory_owners.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "platform/files/bytelock.h"
#include "platform/files/file.h"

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

bool pm_directory_is_original(const char *directory) {
	int fd = open_file(directory, 0);
	if (fd >= 0)
		pm_fd_close(fd);
	return fd >= 0;
}

bool pm_directory_in_use(const char *directory) {
	int fd = open_file(directory, 0);
	if (fd < 0)
		return errno != ENOENT;
	bool any = pm_bytelock_held(fd, 0, 1) != 0;
	pm_fd_close(fd);
	return any;
}

int pm_directory_lock_exclusive(const char *directory, char *text, size_t capacity) {
	pm_file_info info;
	int fd = open_file(directory, 0);
	if (fd < 0)
		return -1;
	if (pm_bytelock_take(fd, 0) == 0 && pm_file_stat(fd, &info) == 0 && info.bytes < capacity &&
	    pm_file_read(fd, text, info.bytes, 0) == 0) {
		text[info.bytes] = 0;
		return fd;
	}
	pm_fd_close(fd);
	return -1;
}
