/* file.c - an in-memory file system for one process. Paths are flat strings, and opening a directory creates it. */
#include "platform/files/file.h"

#include <stdlib.h>
#include <string.h>

#include "platform/files/bytelock.h"
#include "platform/files/directory.h"
#include "platform/memory/memory.h"
#include "platform/sockets/wake_socket.h"
#include "platform/wasm/host.h"
#include "platform/wasm/pages.h"

#define MAX_DESCRIPTORS 4096
#define FIRST_FD 1000000 /* first descriptor number; higher than any real descriptor */
#define MAX_LOCKS 1024

typedef struct file {
	struct file *next;
	char *path; /* NULL if unlinked */
	uint8_t *bytes;
	uint64_t size, inode;
	uint32_t uses; /* open descriptors plus mappings */
	bool is_directory;
} file;

typedef struct lock {
	uint64_t inode, byte;
	int fd; /* the descriptor that holds the lock; 0 = unused slot */
} lock;

static file *files;
static file *descriptors[MAX_DESCRIPTORS];
static lock locks[MAX_LOCKS];
static uint64_t inodes;

static int fail(int error) {
	errno = error;
	return -1;
}

static file *file_of(int fd) {
	return fd >= FIRST_FD && fd < FIRST_FD + MAX_DESCRIPTORS ? descriptors[fd - FIRST_FD] : NULL;
}

static file *find(const char *path) {
	file *at = files;
	while (at != NULL && (at->path == NULL || strcmp(at->path, path) != 0))
		at = at->next;
	return at;
}

static void free_if_unused(file *target) {
	if (target->uses > 0 || target->path != NULL)
		return;
	file **at = &files;
	while (*at != target)
		at = &(*at)->next;
	*at = target->next;
	pm_pages_free(target->bytes);
	free(target);
}

static file *create_file(char *path, bool is_directory) {
	file *created = calloc(1, sizeof *created);
	if (created == NULL)
		return NULL;
	*created = (file){.next = files, .path = path, .inode = ++inodes, .is_directory = is_directory};
	files = created;
	return created;
}

static int open_file(file *opened) {
	for (int i = 0; i < MAX_DESCRIPTORS; i++) {
		if (descriptors[i] != NULL)
			continue;
		descriptors[i] = opened;
		opened->uses++;
		return FIRST_FD + i;
	}
	free_if_unused(opened);
	return fail(EMFILE);
}

/* Joins a directory and a name. The caller frees the result. */
static char *path_in(int dir_fd, const char *name) {
	const file *in = file_of(dir_fd);
	if (in == NULL || in->path == NULL)
		return strdup(name);
	char *path = malloc(strlen(in->path) + strlen(name) + 2);
	if (path != NULL)
		strcat(strcat(strcpy(path, in->path), "/"), name);
	return path;
}

static void describe(const file *entry, pm_file_info *info) {
	*info = (pm_file_info){.id = {.device = 1, .inode = entry->inode},
	                       .bytes = entry->size,
	                       .links = entry->path != NULL,
	                       .mode = entry->is_directory ? 0700 : 0600,
	                       .type = entry->is_directory ? PM_TYPE_DIRECTORY : PM_TYPE_FILE};
}

int pm_file_stat(int fd, pm_file_info *info) {
	const file *entry = file_of(fd);
	if (entry == NULL)
		return fail(EBADF);
	describe(entry, info);
	return 0;
}

uint64_t pm_file_birth_ns(int fd) {
	(void)fd;
	return 0;
}

int pm_file_stat_at(int dir_fd, const char *name, pm_file_info *info) {
	char *path = path_in(dir_fd, name);
	const file *entry = path == NULL ? NULL : find(path);
	free(path);
	if (entry == NULL)
		return fail(ENOENT);
	describe(entry, info);
	return 0;
}

int pm_file_identify(int fd, pm_file_id *id) {
	pm_file_info info;
	if (fd < 0 || pm_file_stat(fd, &info) != 0)
		return -1;
	*id = info.id;
	return fd;
}

bool pm_file_is(int fd, pm_file_id id) {
	const file *entry = file_of(fd);
	return entry != NULL && entry->inode == id.inode;
}

void pm_file_close(int fd, pm_file_id id) {
	if (pm_file_is(fd, id))
		pm_fd_close(fd);
}

int pm_file_open(int dir_fd, const char *name, int flags) {
	if ((flags & PM_OPEN_TEMPORARY) != 0) {
		file *created = create_file(NULL, false);
		return created == NULL ? fail(ENOMEM) : open_file(created);
	}
	char *path = path_in(dir_fd, name);
	if (path == NULL)
		return fail(ENOMEM);
	file *found = find(path);
	if (found != NULL || (flags & (PM_OPEN_CREATE | PM_OPEN_DIRECTORY)) == 0) {
		free(path);
		if (found != NULL && (flags & PM_OPEN_EXCLUSIVE) != 0)
			return fail(EEXIST);
		return found == NULL ? fail(ENOENT) : open_file(found);
	}
	found = create_file(path, (flags & PM_OPEN_DIRECTORY) != 0);
	if (found == NULL)
		free(path);
	return found == NULL ? fail(ENOMEM) : open_file(found);
}

int pm_file_reopen(int fd) {
	file *entry = file_of(fd);
	return entry == NULL ? fail(EBADF) : open_file(entry);
}

void pm_fd_close(int fd) {
	file *entry = file_of(fd);
	if (entry == NULL)
		return;
	descriptors[fd - FIRST_FD] = NULL;
	entry->uses--;
	free_if_unused(entry);
}

int pm_file_above_standard(int fd) {
	return fd;
}

int pm_file_make_private(int fd) {
	(void)fd;
	return 0;
}

/* Only an empty file can be resized, so a file's size is set once and never changes. */
int pm_file_resize(int fd, uint64_t bytes) {
	file *entry = file_of(fd);
	if (entry == NULL || entry->size != 0)
		return fail(EINVAL);
	entry->bytes = pm_pages_alloc(bytes);
	if (entry->bytes == NULL)
		return fail(ENOSPC);
	entry->size = bytes;
	return 0;
}

uint64_t pm_file_max_bytes(void) {
	return UINT64_MAX;
}

bool pm_file_exists(const char *path) {
	return find(path) != NULL;
}

static int set_path(file *entry, char *path) {
	if (path == NULL)
		return fail(ENOMEM);
	if (find(path) != NULL || entry == NULL) {
		free(path);
		return fail(entry == NULL ? ENOENT : EEXIST);
	}
	free(entry->path);
	entry->path = path;
	return 0;
}

int pm_file_rename(const char *from, const char *to) {
	file *entry = find(from);
	if (entry != NULL)
		pm_file_remove(PM_WORKING_DIRECTORY, to);
	return set_path(entry, strdup(to));
}

int pm_file_link(int dir_fd, const char *from, const char *to) {
	(void)dir_fd, (void)from, (void)to;
	return fail(ENOTSUP); /* never called: callers use it only if PM_OPEN_TEMPORARY fails as unsupported */
}

int pm_file_link_open(int fd, int dir_fd, const char *to) {
	return set_path(file_of(fd), path_in(dir_fd, to));
}

int pm_file_remove(int dir_fd, const char *name) {
	char *path = path_in(dir_fd, name);
	file *entry = path == NULL ? NULL : find(path);
	free(path);
	if (entry == NULL)
		return fail(ENOENT);
	free(entry->path);
	entry->path = NULL;
	free_if_unused(entry);
	return 0;
}

int pm_file_make_directory(const char *directory) {
	(void)directory;
	return 0;
}

int pm_file_directory(const char *directory, bool create) {
	(void)create;
	return pm_file_open(PM_WORKING_DIRECTORY, directory, PM_OPEN_DIRECTORY);
}

int pm_file_lock(int dir_fd, uint64_t timeout_ns) {
	(void)timeout_ns;
	return dir_fd;
}

void pm_file_unlock(int dir_fd, int held) {
	(void)dir_fd, (void)held;
}

int pm_file_is_at(pm_file_id id, int dir_fd, const char *path) {
	pm_file_info info;
	return pm_file_stat_at(dir_fd, path, &info) == 0 && info.id.inode == id.inode;
}

int pm_file_begin_exclusive(int fd) {
	(void)fd;
	return fail(ENOTSUP);
}

void pm_file_end_exclusive(int fd) {
	(void)fd;
}

static uint8_t *bytes_of(int fd, uint64_t from, uint64_t count) {
	const file *entry = file_of(fd);
	return entry == NULL || from > entry->size || count > entry->size - from ? NULL : entry->bytes + from;
}

int pm_file_allocate(int fd, uint64_t from, uint64_t to) {
	uint8_t *at = bytes_of(fd, from, to - from);
	if (at == NULL)
		return fail(EINVAL);
	pm_pages_mark_dirty(at, to - from);
	return 0;
}

int pm_file_reserve(int fd, uint64_t from, uint64_t to) {
	return pm_file_allocate(fd, from, to);
}

int pm_file_punch(int fd, uint64_t from, uint64_t to) {
	uint8_t *at = bytes_of(fd, from, to - from);
	if (at == NULL)
		return fail(EINVAL);
	pm_pages_clear(at, to - from);
	return 0;
}

int pm_file_space(int fd, uint64_t *total, uint64_t *available) {
	(void)fd;
	*total = *available = 0; /* 0 tells the caller that the size is unknown */
	return 0;
}

int pm_file_read(int fd, void *bytes, uint64_t count, uint64_t at) {
	const uint8_t *from = bytes_of(fd, at, count);
	if (from == NULL)
		return fail(EINVAL);
	memcpy(bytes, from, count);
	return 0;
}

int pm_file_write(int fd, const void *bytes, uint64_t count, uint64_t at) {
	uint8_t *to = bytes_of(fd, at, count);
	if (to == NULL)
		return fail(EINVAL);
	pm_pages_mark_dirty(to, count);
	memcpy(to, bytes, count);
	return 0;
}

int pm_file_write_both(int fd, const void *bytes, uint64_t count, const void *suffix, uint64_t suffix_bytes,
                       uint64_t at) {
	return pm_file_write(fd, bytes, count, at) != 0 ? -1 : pm_file_write(fd, suffix, suffix_bytes, at + count);
}

/* ---- mappings -------------------------------------------------------------------------------------- */

void *pm_memory_map(int fd, uint64_t offset, uint64_t bytes, enum pm_access access, enum pm_sharing sharing) {
	uint8_t *at = bytes_of(fd, offset, bytes);
	(void)access;
	if (at == NULL || sharing == PM_PRIVATE) {
		errno = ENOTSUP;
		return NULL;
	}
	file_of(fd)->uses++;
	return at;
}

void pm_memory_free(void *at, uint64_t bytes) {
	(void)bytes;
	for (file *entry = files; entry != NULL; entry = entry->next) {
		if ((uint8_t *)at < entry->bytes || (uint8_t *)at >= entry->bytes + entry->size)
			continue;
		entry->uses--;
		free_if_unused(entry);
		return;
	}
	pm_pages_free(at);
}

/* ---- byte locks, which distinguish the clients within this process --------------------------------------- */

static lock *lock_on(uint64_t inode, uint64_t byte) {
	for (int i = 0; i < MAX_LOCKS; i++)
		if (locks[i].fd != 0 && locks[i].inode == inode && locks[i].byte == byte)
			return &locks[i];
	return NULL;
}

int pm_bytelock_take(int fd, uint64_t byte) {
	const file *entry = file_of(fd);
	const lock *held = entry == NULL ? NULL : lock_on(entry->inode, byte);
	if (entry == NULL || (held != NULL && held->fd != fd))
		return fail(entry == NULL ? EBADF : EAGAIN);
	for (int i = 0; i < MAX_LOCKS && held == NULL; i++)
		if (locks[i].fd == 0) {
			locks[i] = (lock){.inode = entry->inode, .byte = byte, .fd = fd};
			return 0;
		}
	return held != NULL ? 0 : fail(ENOLCK);
}

int pm_bytelock_share(int fd, uint64_t byte) {
	return pm_bytelock_take(fd, byte);
}

void pm_bytelock_drop(int fd, uint64_t byte) {
	const file *entry = file_of(fd);
	lock *held = entry == NULL ? NULL : lock_on(entry->inode, byte);
	if (held != NULL && held->fd == fd)
		held->fd = 0;
}

int pm_bytelock_held(int fd, uint64_t byte, uint32_t count) {
	const file *entry = file_of(fd);
	if (entry == NULL)
		return fail(EBADF);
	for (int i = 0; i < MAX_LOCKS; i++)
		if (locks[i].fd != 0 && locks[i].fd != fd && locks[i].inode == entry->inode && locks[i].byte - byte < count)
			return 1;
	return 0;
}

int pm_bytelock_take_all(int fd, uint64_t byte, uint32_t count) {
	/* This need not record the locks, because no other code runs before the caller releases them. */
	return pm_bytelock_held(fd, byte, count) == 0 ? 0 : fail(EAGAIN);
}

/* This need not record the locks either, because only one release can open an in-process store. */
int pm_bytelock_share_all(int fd, uint64_t byte, uint32_t count) {
	(void)fd, (void)byte, (void)count;
	return 0;
}

void pm_bytelock_drop_all(int fd, uint64_t byte, uint32_t count) {
	(void)fd, (void)byte, (void)count;
}

void *pm_bytelock_keep(int fd) {
	return file_of(fd);
}

void pm_bytelock_release(void *mapping) {
	(void)mapping;
}

/* ---- directories ------------------------------------------------------------------------------------- */

struct pm_directory {
	char *path;
	const file *next;
};

pm_directory *pm_directory_open(const char *path, bool follow) {
	(void)follow;
	pm_directory *directory = calloc(1, sizeof *directory);
	if (directory != NULL)
		*directory = (pm_directory){.path = strdup(path), .next = files};
	return directory;
}

void pm_directory_close(pm_directory *directory) {
	free(directory->path);
	free(directory);
}

const char *pm_directory_next(pm_directory *directory) {
	size_t length = strlen(directory->path);
	while (directory->next != NULL) {
		const char *path = directory->next->path;
		directory->next = directory->next->next;
		if (path != NULL && strncmp(path, directory->path, length) == 0 && path[length] == '/')
			return path + length + 1;
	}
	return NULL;
}

int pm_directory_remove_file(pm_directory *directory, const char *name) {
	(void)directory, (void)name;
	return fail(ENOENT);
}

int pm_directory_remove(const char *path) {
	return pm_file_remove(PM_WORKING_DIRECTORY, path);
}

/* Exported to the host: returns the path of the file at `index`, or NULL past the last file. */
__attribute__((visibility("default"))) const char *host_file_path(uint32_t index) {
	for (const file *entry = files; entry != NULL; entry = entry->next)
		if (entry->path != NULL && !entry->is_directory && index-- == 0)
			return entry->path;
	return NULL;
}

/* ---- wake sockets -------------------------------------------------------------------------------------- */

/* A wake socket is modelled as an empty file whose inode number is the socket's name. */
int pm_wake_socket_open(uint64_t name, uint64_t key) {
	(void)key;
	file *created = create_file(NULL, false);
	if (created == NULL)
		return fail(ENOMEM);
	created->inode = name;
	return open_file(created);
}

/* Exported to the host, which owns a wake socket as the event loop owns a native one. */
__attribute__((visibility("default"))) void host_socket_close(int32_t socket) {
	pm_fd_close(socket);
}

int pm_wake_sender_open(void) {
	return pm_wake_socket_open(++inodes, 0);
}

bool pm_wake_socket_send(int wake_sender, uint64_t name, uint64_t key) {
	(void)wake_sender, (void)key;
	for (int i = 0; i < MAX_DESCRIPTORS; i++)
		if (descriptors[i] != NULL && descriptors[i]->inode == name) {
			host_wake(FIRST_FD + i);
			return true;
		}
	return false;
}
