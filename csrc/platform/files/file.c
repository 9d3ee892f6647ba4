#include "platform/files/file.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <time.h>
#include <sys/syscall.h>
#include <linux/memfd.h>
#include <unistd.h>

#include "platform/time/clock.h"
#include "platform/memory/page.h"

#ifndef MADV_POPULATE_WRITE
#define MADV_POPULATE_WRITE 23 /* Linux 5.14 */
#endif

_Static_assert(PM_WORKING_DIRECTORY == AT_FDCWD, "PM_WORKING_DIRECTORY must equal AT_FDCWD");

#define PAGE 4096u
#define LOCK_NAME ".lock"

static void fill_info(const struct stat *from, pm_file_info *info) {
	*info = (pm_file_info){.id = {.device = from->st_dev, .inode = from->st_ino},
	                       .bytes = (uint64_t)from->st_size,
	                       .changed_ns = (uint64_t)from->st_ctim.tv_sec * 1000000000u + (uint64_t)from->st_ctim.tv_nsec,
	                       .allocated = (uint64_t)from->st_blocks * 512,
	                       .links = (uint32_t)from->st_nlink,
	                       .user = from->st_uid,
	                       .mode = from->st_mode & 0777,
	                       .type = S_ISREG(from->st_mode)   ? PM_TYPE_FILE
	                               : S_ISDIR(from->st_mode) ? PM_TYPE_DIRECTORY
	                                                        : PM_TYPE_OTHER};
}

int pm_file_stat(int fd, pm_file_info *info) {
	struct stat from;
	if (fstat(fd, &from) != 0)
		return -1;
	fill_info(&from, info);
	return 0;
}

uint64_t pm_file_birth_ns(int fd) {
	/* glibc 2.17 has neither a wrapper nor struct statx, and musl's struct conflicts with the kernel's header. */
	const uint32_t birth_time = 0x800; /* STATX_BTIME */
	struct {
		uint32_t mask, before[19];
		uint64_t seconds;
		uint32_t nanoseconds, after[41];
	} info = {0};
	_Static_assert(sizeof info == 256, "struct statx");
	if (syscall(SYS_statx, fd, "", AT_EMPTY_PATH, birth_time, &info) != 0 || (info.mask & birth_time) == 0)
		return 0;
	return info.seconds * 1000000000u + info.nanoseconds;
}

int pm_file_stat_at(int dir_fd, const char *path, pm_file_info *info) {
	struct stat from;
	if (fstatat(dir_fd, path, &from, AT_SYMLINK_NOFOLLOW) != 0)
		return -1;
	fill_info(&from, info);
	return 0;
}

int pm_file_in_memory(const char *name) {
	/* glibc 2.17 has no wrapper. */
	return (int)syscall(SYS_memfd_create, name, MFD_CLOEXEC);
}

void pm_fd_close(int fd) {
	int error = errno;
	close(fd);
	errno = error;
}

int pm_file_identify(int fd, pm_file_id *id) {
	struct stat info;
	if (fd < 0)
		return -1;
	if (fstat(fd, &info) != 0) {
		pm_fd_close(fd);
		return -1;
	}
	*id = (pm_file_id){.device = info.st_dev, .inode = info.st_ino};
	return fd;
}

bool pm_file_is(int fd, pm_file_id id) {
	struct stat now;
	if (fstat(fd, &now) != 0)
		return errno != EBADF; /* assume that the file is unchanged unless the descriptor was closed */
	return now.st_dev == id.device && now.st_ino == id.inode;
}

void pm_file_close(int fd, pm_file_id id) {
	int error = errno;
	if (pm_file_is(fd, id))
		close(fd);
	errno = error;
}

int pm_file_above_standard(int fd) {
	if (fd < 0 || fd > STDERR_FILENO)
		return fd;
	int above = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
	pm_fd_close(fd);
	return above;
}

static int system_flags(int flags) {
	return O_CLOEXEC | ((flags & PM_OPEN_WRITE) != 0 ? O_RDWR : O_RDONLY) |
	       ((flags & PM_OPEN_CREATE) != 0 ? O_CREAT : 0) | ((flags & PM_OPEN_EXCLUSIVE) != 0 ? O_EXCL : 0) |
	       ((flags & PM_OPEN_TEMPORARY) != 0 ? O_TMPFILE : 0) | ((flags & PM_OPEN_DIRECTORY) != 0 ? O_DIRECTORY : 0) |
	       ((flags & PM_OPEN_NOFOLLOW) != 0 ? O_NOFOLLOW : 0) | ((flags & PM_OPEN_NONBLOCK) != 0 ? O_NONBLOCK : 0);
}

int pm_file_open(int dir_fd, const char *path, int flags) {
	int fd;
	do
		fd = openat(dir_fd, path, system_flags(flags), 0600);
	while (fd < 0 && errno == EINTR);
	fd = pm_file_above_standard(fd);
	if (fd >= 0 && (flags & PM_OPEN_CREATE) != 0)
		(void)pm_file_make_private(fd); /* the umask may have removed the owner's permissions */
	return fd;
}

/* Formats the /proc/self/fd path of a descriptor. Avoids snprintf in order to be async-signal-safe. */
static void descriptor_path(int fd, char path[32]) {
	static const char prefix[] = "/proc/self/fd/";
	char digits[12];
	size_t end = sizeof prefix - 1, count = 0;
	memcpy(path, prefix, end);
	do
		digits[count++] = (char)('0' + fd % 10);
	while ((fd /= 10) > 0);
	while (count > 0)
		path[end++] = digits[--count];
	path[end] = 0;
}

int pm_file_reopen(int fd) {
	char path[32];
	descriptor_path(fd, path);
	return pm_file_open(AT_FDCWD, path, PM_OPEN_WRITE);
}

int pm_file_make_private(int fd) {
	return fchmod(fd, 0600);
}

int pm_file_resize(int fd, uint64_t bytes) {
	int r;
	do
		r = ftruncate(fd, (off_t)bytes);
	while (r != 0 && errno == EINTR);
	return r;
}

uint64_t pm_file_max_bytes(void) {
	struct rlimit limit;
	return getrlimit(RLIMIT_FSIZE, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY ? limit.rlim_cur : UINT64_MAX;
}

bool pm_file_exists(const char *path) {
	return access(path, F_OK) == 0;
}

int pm_file_rename(const char *from, const char *to) {
	return rename(from, to);
}

int pm_file_link(int dir_fd, const char *from, const char *to) {
	return linkat(dir_fd, from, dir_fd, to, 0);
}

int pm_file_link_open(int fd, int dir_fd, const char *to) {
	char path[32];
	descriptor_path(fd, path);
	return linkat(AT_FDCWD, path, dir_fd, to, AT_SYMLINK_FOLLOW);
}

int pm_file_remove(int dir_fd, const char *path) {
	return unlinkat(dir_fd, path, 0);
}

/* Restores the owner's permissions: a umask such as 0177 would lock the user out of a new directory. */
static int correct_mode(const char *directory) {
	struct stat info;
	if (lstat(directory, &info) != 0)
		return -1;
	if (!S_ISDIR(info.st_mode) || info.st_uid != geteuid() || (info.st_mode & 0700) == 0700)
		return 0;
	return chmod(directory, (info.st_mode & 07777) | 0700);
}

int pm_file_make_directory(const char *directory) {
	return mkdir(directory, 0700) != 0 && errno != EEXIST ? -1 : correct_mode(directory);
}

int pm_file_directory(const char *directory, bool create) {
	if ((create ? pm_file_make_directory(directory) : correct_mode(directory)) != 0)
		return -1;
	int fd = pm_file_open(AT_FDCWD, directory, PM_OPEN_DIRECTORY | PM_OPEN_NOFOLLOW);
	if (fd < 0)
		return -1;
	struct stat info;
	if (fstat(fd, &info) != 0 || info.st_uid != geteuid() || (info.st_mode & 022) != 0) {
		close(fd);
		errno = EPERM;
		return -1;
	}
	return fd;
}

/* Returns the descriptor to flock in order to lock the directory. Any user who can read a directory can flock it, and
 * could thereby block every store in it from opening. So if other users can read the directory, this returns a private
 * lock file inside it instead. */
static int lock_file_of(int dir_fd) {
	struct stat info;
	if (fstat(dir_fd, &info) != 0)
		return -1;
	return (info.st_mode & 044) == 0 ? dir_fd
	                                 : pm_file_open(dir_fd, LOCK_NAME, PM_OPEN_WRITE | PM_OPEN_CREATE | PM_OPEN_NOFOLLOW);
}

int pm_file_lock(int dir_fd, uint64_t timeout_ns) {
	const struct timespec pause = {.tv_nsec = 1000000};
	int fd = lock_file_of(dir_fd);
	if (fd < 0)
		return -1;
	/* Poll instead of blocking: flock has no timeout, and a stopped process could hold the lock forever. */
	for (uint64_t deadline = pm_monotonic_ns() + timeout_ns; flock(fd, LOCK_EX | LOCK_NB) != 0;) {
		if (errno == EWOULDBLOCK && pm_monotonic_ns() < deadline) {
			nanosleep(&pause, NULL);
		} else if (errno != EINTR) {
			int error = errno == EWOULDBLOCK ? ETIMEDOUT : errno;
			if (fd != dir_fd)
				close(fd);
			errno = error;
			return -1;
		}
	}
	return fd;
}

void pm_file_unlock(int dir_fd, int lock) {
	/* Unlock explicitly: closing is not enough if a forked child inherited the descriptor. */
	flock(lock, LOCK_UN);
	if (lock != dir_fd)
		close(lock);
}

int pm_file_is_at(pm_file_id id, int dir_fd, const char *path) {
	struct stat named;
	if (fstatat(dir_fd, path, &named, 0) != 0)
		return errno == ENOENT || errno == ENOTDIR ? 0 : -1;
	return id.inode == named.st_ino && id.device == named.st_dev;
}

/* A sandbox that denies fallocate is treated like a file system without it. */
static int call_fallocate(int fd, int mode, uint64_t from, uint64_t bytes) {
	const int r = fallocate(fd, mode, (off_t)from, (off_t)bytes);
	if (r != 0 && (errno == EPERM || errno == EACCES || errno == ENOSYS))
		errno = EOPNOTSUPP;
	return r;
}

/* Allocates a range without changing the file's length. gVisor does not support FALLOC_FL_KEEP_SIZE. On gVisor, a plain
 * fallocate is used instead, provided that the range is already inside the file. */
static int allocate_once(int fd, uint64_t from, uint64_t bytes) {
	struct stat info;
	if (call_fallocate(fd, FALLOC_FL_KEEP_SIZE, from, bytes) == 0)
		return 0;
	if (errno != EOPNOTSUPP || fstat(fd, &info) != 0)
		return -1;
	if ((uint64_t)info.st_size >= from + bytes)
		return call_fallocate(fd, 0, from, bytes);
	errno = EOPNOTSUPP;
	return -1;
}

static int punch_once(int fd, uint64_t from, uint64_t bytes) {
	return call_fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, from, bytes);
}

/* Applies `once` to the range [from, to) in steps. Before Linux 6.11, tmpfs rolls back a whole fallocate call when a
 * signal arrives. So the step is halved after each interruption, until it is short enough to finish between signals. */
static int in_steps(int (*once)(int fd, uint64_t from, uint64_t bytes), int fd, uint64_t from, uint64_t to) {
	for (uint64_t step = PM_RESERVE_STEP; from < to;) {
		uint64_t bytes = to - from < step ? to - from : step;
		if (once(fd, from, bytes) == 0)
			from += bytes;
		else if (errno != EINTR)
			return -1;
		else if (bytes > PAGE)
			step = (bytes / 2 + PAGE - 1) / PAGE * PAGE;
	}
	return 0;
}

int pm_file_allocate(int fd, uint64_t from, uint64_t to) {
	return in_steps(allocate_once, fd, from, to);
}

/* Allocates the range's pages by faulting them in. Their bytes do not change, so other processes may use them
 * meanwhile. */
static int populate(int fd, uint64_t from, uint64_t to) {
	for (from &= ~(pm_page_bytes() - 1); from < to;) {
		uint64_t bytes = to - from < PM_RESERVE_STEP ? to - from : PM_RESERVE_STEP;
		void *at = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, (off_t)from);
		if (at == MAP_FAILED)
			return -1;
		int r = madvise(at, bytes, MADV_POPULATE_WRITE), error = errno == EFAULT ? ENOSPC : errno;
		munmap(at, bytes);
		if (r == 0)
			from += bytes;
		else if (error != EINTR) {
			errno = error == EINVAL ? EOPNOTSUPP : error;
			return -1;
		}
	}
	return 0;
}

int pm_file_begin_exclusive(int fd) {
	/* When another process opens the file, the kernel signals this one. The default signal, SIGIO, would
	 * terminate this process, so request SIGURG, which is ignored by default. */
	if (fcntl(fd, F_SETSIG, SIGURG) != 0)
		return -1;
	return fcntl(fd, F_SETLEASE, F_WRLCK);
}

void pm_file_end_exclusive(int fd) {
	fcntl(fd, F_SETLEASE, F_UNLCK);
}

int pm_file_reserve(int fd, uint64_t from, uint64_t to) {
	if (pm_file_allocate(fd, from, to) == 0)
		return 0;
	return errno == EOPNOTSUPP ? populate(fd, from, to) : -1;
}

int pm_file_punch(int fd, uint64_t from, uint64_t to) {
	return in_steps(punch_once, fd, from, to);
}

int pm_file_space(int fd, uint64_t *total, uint64_t *available) {
	struct statvfs info;
	if (fstatvfs(fd, &info) != 0)
		return -1;
	*total = (uint64_t)info.f_blocks * info.f_frsize;
	*available = (uint64_t)info.f_bavail * info.f_frsize;
	return 0;
}

int pm_file_read(int fd, void *bytes, uint64_t count, uint64_t at) {
	unsigned char *to = bytes;
	while (count > 0) {
		ssize_t got = pread(fd, to, count, (off_t)at);
		if (got < 0 && errno == EINTR)
			continue;
		if (got <= 0)
			return -1;
		to += got;
		at += (uint64_t)got;
		count -= (uint64_t)got;
	}
	return 0;
}

int pm_file_write(int fd, const void *bytes, uint64_t count, uint64_t at) {
	const unsigned char *from = bytes;
	while (count > 0) {
		ssize_t written = pwrite(fd, from, count, (off_t)at);
		if (written < 0 && errno == EINTR)
			continue;
		if (written <= 0)
			return -1;
		from += written;
		at += (uint64_t)written;
		count -= (uint64_t)written;
	}
	return 0;
}

int pm_file_write_both(int fd, const void *bytes, uint64_t count, const void *suffix, uint64_t suffix_bytes,
                       uint64_t at) {
	struct iovec both[2] = {{(void *)(uintptr_t)bytes, count}, {(void *)(uintptr_t)suffix, suffix_bytes}};
	ssize_t written;
	do
		written = pwritev(fd, both, 2, (off_t)at);
	while (written < 0 && errno == EINTR);
	if (written <= 0)
		return -1;
	uint64_t done = (uint64_t)written;
	if (done < count) {
		if (pm_file_write(fd, (const unsigned char *)bytes + done, count - done, at + done) != 0)
			return -1;
		done = count;
	}
	return pm_file_write(fd, (const unsigned char *)suffix + (done - count), count + suffix_bytes - done, at + done);
}

char *pm_file_read_text(const char *path, char *text, size_t capacity) {
	int fd = pm_file_open(PM_WORKING_DIRECTORY, path, 0);
	memset(text, 0, capacity);
	if (fd >= 0) {
		pm_file_read(fd, text, capacity - 1, 0); /* fails at the end of the file */
		pm_fd_close(fd);
	}
	return text;
}
