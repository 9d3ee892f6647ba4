/* file.h - operations on files, by descriptor or by name. */
#ifndef PM_PLATFORM_FILE_H
#define PM_PLATFORM_FILE_H

#include "platform/platform.h"

#define PM_RESERVE_STEP (16u << 20) /* maximum bytes reserved per system call, to bound how long the call blocks */

#define PM_WORKING_DIRECTORY (-100) /* pass as `dir_fd` for the working directory */

/* Flags of pm_file_open. Without flags, it opens an existing file for reading. */
enum pm_open {
	PM_OPEN_WRITE = 1,      /* for reading and writing */
	PM_OPEN_CREATE = 2,     /* creates the file if it does not exist */
	PM_OPEN_EXCLUSIVE = 4,  /* with CREATE: fails with EEXIST if the file exists */
	PM_OPEN_TEMPORARY = 8,  /* creates an unnamed file in directory `path`; may fail with EOPNOTSUPP, EISDIR or EINVAL */
	PM_OPEN_DIRECTORY = 16, /* fails with ENOTDIR unless the path is a directory */
	PM_OPEN_NOFOLLOW = 32,  /* fails with ELOOP if the path is a symbolic link */
	PM_OPEN_NONBLOCK = 64   /* does not block on a FIFO, or on a file held with pm_file_begin_exclusive */
};

enum pm_file_type {
	PM_TYPE_FILE, /* a regular file */
	PM_TYPE_DIRECTORY,
	PM_TYPE_OTHER
};

/* A file's identity. Comparing it detects a descriptor that other code in the process closed by mistake, and whose
 * number now refers to another file. */
typedef struct pm_file_id {
	uint64_t device, inode;
} pm_file_id;

typedef struct pm_file_info {
	pm_file_id id;
	uint64_t bytes;
	uint64_t allocated;  /* bytes of its blocks */
	uint64_t changed_ns; /* Unix time of the last change (ctime); writes through a mapping do not always count */
	uint32_t links;      /* number of hard links */
	uint32_t user;       /* the owner's user ID */
	uint32_t mode;       /* permissions: 9 bits, as in chmod */
	enum pm_file_type type;
} pm_file_info;

int pm_file_stat(int fd, pm_file_info *info);

/* Returns the Unix time at which the file was created, or 0 if the kernel or the file system does not report it. */
uint64_t pm_file_birth_ns(int fd);

/* Like pm_file_stat, by path. Does not follow symbolic links. */
int pm_file_stat_at(int dir_fd, const char *path, pm_file_info *info);

/* Stores the identity of a newly opened descriptor and returns `fd`. Returns -1 with errno if `fd` is -1 or fstat
 * fails; in the latter case it closes `fd`. */
int pm_file_identify(int fd, pm_file_id *id);

/* Returns whether the descriptor still refers to the file `id`. Costs one system call. */
bool pm_file_is(int fd, pm_file_id id);

/* Closes the descriptor if it still refers to the file `id`. */
void pm_file_close(int fd, pm_file_id id);

/* Opens a file close-on-exec. `flags`: enum pm_open. New files get mode 0600 regardless of the umask. The descriptor is
 * always above 2, because the application may start with the standard streams closed. Errors: ENOENT, ENAMETOOLONG,
 * EISDIR (writing to a directory), EMFILE and ENFILE (too many descriptors). */
int pm_file_open(int dir_fd, const char *path, int flags);

/* Reopens a file for reading and writing, with a new open file description. Works for unlinked files too. */
int pm_file_reopen(int fd);

/* Closes the descriptor. Unlike pm_file_close, does not check which file it refers to. */
void pm_fd_close(int fd);

/* Creates a file that is in no file system. Its name appears only in /proc. Returns its descriptor. */
int pm_file_in_memory(const char *name);

/* If `fd` is 0, 1 or 2 (a standard stream's number), moves it to a higher number. Returns the resulting descriptor. If
 * `fd` is -1, returns -1 and preserves errno. */
int pm_file_above_standard(int fd);

/* Sets the file's mode to 0600. */
int pm_file_make_private(int fd);

/* Truncates the file, or extends it with zeros. */
int pm_file_resize(int fd, uint64_t bytes);

/* Returns this process's file size limit (`ulimit -f`) in bytes. */
uint64_t pm_file_max_bytes(void);

bool pm_file_exists(const char *path);

/* Renames a file, replacing `to` if it exists. Fails with ENOENT if `from` is missing. */
int pm_file_rename(const char *from, const char *to);

/* Creates a hard link `to` to the file `from` in the same directory. Fails with EEXIST if `to` exists. */
int pm_file_link(int dir_fd, const char *from, const char *to);

/* Creates a hard link to an open file, which may be unnamed. Fails with EEXIST if `to` exists. */
int pm_file_link_open(int fd, int dir_fd, const char *to);

int pm_file_remove(int dir_fd, const char *path);

/* Creates a directory with mode 0700, regardless of the umask, unless it exists. Returns 0, or -1 with errno. */
int pm_file_make_directory(const char *directory);

/* Opens a directory, creating it first if `create` is set. It must not be a symbolic link, must be owned by this user,
 * and must not be writable by others. Returns a descriptor, or -1 with errno: EPERM for a wrong owner or mode. */
int pm_file_directory(const char *directory, bool create);

/* Acquires an advisory lock on a directory. Returns a descriptor for pm_file_unlock, which may be `dir_fd` itself, or
 * -1 with errno: ETIMEDOUT after `timeout_ns`. The kernel releases the lock if the process dies. */
int pm_file_lock(int dir_fd, uint64_t timeout_ns);
void pm_file_unlock(int dir_fd, int lock);

/* Returns 1 if `path` (relative to `dir_fd`) refers to the file `id`, 0 if not, or -1 if that cannot be determined. */
int pm_file_is_at(pm_file_id id, int dir_fd, const char *path);

/* Acquires exclusive use of the file, with F_SETLEASE. Any process that opens the file then blocks until
 * pm_file_end_exclusive, for at most 45 s. Returns 0, or -1 with errno: EAGAIN if the file is open anywhere else; any
 * other value means that F_SETLEASE is unsupported. */
int pm_file_begin_exclusive(int fd);
void pm_file_end_exclusive(int fd);

/* Allocates space for the range [from, to), so that later writes to it cannot fail. Each system call allocates at most
 * PM_RESERVE_STEP bytes. Returns 0, or -1 with errno: ENOSPC, or EOPNOTSUPP if fallocate is missing or denied. */
int pm_file_allocate(int fd, uint64_t from, uint64_t to);

/* Like pm_file_allocate, but works on any file system: without fallocate, it reserves the space by faulting pages
 * in. */
int pm_file_reserve(int fd, uint64_t from, uint64_t to);

/* Punches a hole: frees the range [from, to), which then reads as zeros. Returns -1 with EOPNOTSUPP, changing nothing,
 * if the file system does not support it. */
int pm_file_punch(int fd, uint64_t from, uint64_t to);

/* Gets the total and available bytes of the file system that contains `fd`. Returns 0 or -1. */
int pm_file_space(int fd, uint64_t *total, uint64_t *available);

/* Reads exactly `count` bytes. Returns 0, or -1 on an error or a short file. */
int pm_file_read(int fd, void *bytes, uint64_t count, uint64_t at);

/* Writes `count` bytes followed by `suffix_bytes` bytes of `suffix`, normally in one system call. Returns 0 or -1. */
int pm_file_write_both(int fd, const void *bytes, uint64_t count, const void *suffix, uint64_t suffix_bytes,
                       uint64_t at);

/* Writes exactly `count` bytes. Returns 0 or -1. */
int pm_file_write(int fd, const void *bytes, uint64_t count, uint64_t at);

/* Reads the start of a file into `text` and returns it as a string, which is empty if that fails. */
char *pm_file_read_text(const char *path, char *text, size_t capacity);

#endif
