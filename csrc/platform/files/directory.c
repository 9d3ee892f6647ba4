#include "platform/files/directory.h"

#include <dirent.h>
#include <string.h>
#include <unistd.h>

#include "platform/files/file.h"

static DIR *listing_of(pm_directory *directory) {
	return (DIR *)(void *)directory;
}

pm_directory *pm_directory_open(const char *path, bool follow) {
	int fd = pm_file_open(PM_WORKING_DIRECTORY, path, PM_OPEN_DIRECTORY | (follow ? 0 : PM_OPEN_NOFOLLOW));
	DIR *listing = fd < 0 ? NULL : fdopendir(fd);
	if (listing == NULL && fd >= 0)
		pm_fd_close(fd);
	return (pm_directory *)(void *)listing;
}

void pm_directory_close(pm_directory *directory) {
	int error = errno;
	closedir(listing_of(directory));
	errno = error;
}

const char *pm_directory_next(pm_directory *directory) {
	const struct dirent *entry;
	do
		entry = readdir(listing_of(directory));
	while (entry != NULL && (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0));
	return entry == NULL ? NULL : entry->d_name;
}

int pm_directory_remove_file(pm_directory *directory, const char *name) {
	return unlinkat(dirfd(listing_of(directory)), name, 0);
}

int pm_directory_remove(const char *path) {
	return rmdir(path);
}
