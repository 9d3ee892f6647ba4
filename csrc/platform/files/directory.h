/* directory.h - directory listing. These functions allocate and are not async-signal-safe. */
#ifndef PM_PLATFORM_DIRECTORY_H
#define PM_PLATFORM_DIRECTORY_H

#include "platform/platform.h"

typedef struct pm_directory pm_directory;

/* Opens a directory for listing. If `path` is a symbolic link, this fails unless `follow` is set. */
pm_directory *pm_directory_open(const char *path, bool follow);
void pm_directory_close(pm_directory *directory);

/* Returns the next entry's name, skipping "." and "..", or NULL at the end. The name is valid until the next call. */
const char *pm_directory_next(pm_directory *directory);

/* Removes a file from the open directory, even if the directory has been renamed or replaced since. */
int pm_directory_remove_file(pm_directory *directory, const char *name);

/* Removes a directory. Fails with ENOTEMPTY unless it is empty. */
int pm_directory_remove(const char *path);

#endif
